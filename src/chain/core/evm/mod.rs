//! Executes blocks in the EVM. Its hidden modules are what `praline-chain-runs` shares with it.
//!
//! *Invariants.*
//! - Every run is a pure function of chain spec, header, state and transactions. Callers provide clocks and flags.
//! - Blocks, calls, simulations and traces take their environment from `environment`, so a prediction has the rules of
//!   the block that would follow it.
//! - A block of the log runs without this node's limits and cannot be cancelled, so all nodes get the same result.
//! - A failed read of the state aborts the run. It never counts as zero, nor as a failed transaction.

pub mod block_access_list;
pub(crate) mod block_start;
pub mod console;
#[cfg(feature = "native-crypto")]
mod crypto;
mod dao;
pub mod ecrecover;
pub mod environment;
pub mod execute;
pub mod given_transactions;
pub mod intrinsic;
pub mod overlay_database;
pub mod precompiles;
pub mod strict;
pub mod system_calls;

/// Limits the time and the memory for executing a block while it is built.
pub mod time_limit {
    pub use praline_chain_hot::time_limit::{CHANGES, TimeLimit};
}
