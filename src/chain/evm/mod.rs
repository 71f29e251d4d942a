//! Executes transactions, blocks and calls in the EVM. Only this module uses revm's and alloy-evm's execution.

mod block_access_list;
pub mod bundle;
pub mod call;
mod cancel;
mod console;
#[cfg(feature = "native-crypto")]
mod crypto;
mod dao;
mod database;
pub mod ecrecover;
pub(crate) mod environment;
pub mod execute;
pub(crate) mod given_transactions;
pub(crate) mod intrinsic;
mod low_gas;
mod overlay_database;
pub(crate) mod precompiles;
pub mod simulate;
pub(crate) mod strict;
mod system_calls;
pub mod time_limit;
pub mod trace;
pub mod witness;
