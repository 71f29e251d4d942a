//! The standard namespaces: `eth_*`, `net_*`, `web3_*` and `txpool_*`.

mod block_access_lists;
pub(crate) mod blocks;
mod bundles;
pub(crate) mod call;
pub(super) mod call_defaults;
mod conditional;
mod config;
mod deposits;
pub(crate) mod fees;
pub(crate) mod filters;
mod gas_key;
mod net;
mod pipelined;
mod sign;
mod simulate;
mod state;
mod subscribe;
pub(crate) mod transactions;
mod txpool;
pub(crate) mod waiting;
pub(crate) mod web3;
mod whole_transactions;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[
    block_access_lists::METHODS,
    blocks::METHODS,
    bundles::METHODS,
    call::METHODS,
    conditional::METHODS,
    config::METHODS,
    fees::METHODS,
    filters::METHODS,
    net::METHODS,
    sign::METHODS,
    simulate::METHODS,
    state::METHODS,
    subscribe::METHODS,
    transactions::METHODS,
    txpool::METHODS,
    web3::METHODS,
];
