//! The cheats of anvil, Hardhat, ganache and Tenderly.

mod anvil;
mod blobs;
mod dump;
mod erc20;
mod evm;
pub(crate) mod info;
mod mocks;
pub(crate) mod outcome;
mod refresh;
mod rewind;
mod snapshots;
mod tenderly;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[
    anvil::METHODS,
    blobs::METHODS,
    dump::METHODS,
    erc20::METHODS,
    evm::METHODS,
    info::METHODS,
    mocks::METHODS,
    rewind::METHODS,
    snapshots::METHODS,
    tenderly::METHODS,
];
