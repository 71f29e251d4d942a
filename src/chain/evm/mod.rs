//! Executes transactions, blocks and calls in the EVM. Only this module uses revm's and alloy-evm's execution.
//!
//! *Invariants.*
//! - Every run is a pure function of chain spec, header, state and transactions. Callers provide clocks and flags.
//! - Blocks, calls, simulations and traces take their environment from `environment`, so a prediction has the rules of
//!   the block that would follow it. `call` and `simulate` list where they differ on purpose.
//! - Only `execute` returns changes that become part of a chain. All other runs discard theirs.
//! - A block of the log runs without this node's limits and cannot be cancelled, so all nodes get the same result.
//! - A failed read of the state aborts the run. It never counts as zero, nor as a failed transaction.

mod block_access_list;
mod block_start;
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
