//! The runs of the EVM that change no chain: calls, estimates, simulations, bundles, traces and witnesses.
//!
//! *Invariants.*
//! - Every run is a pure function of chain spec, header, state and transactions. Callers provide clocks and flags.
//! - Runs take their environment from the core, so a prediction has the rules of the block that would follow it. `call`
//!   and `simulate` list where they differ on purpose.
//! - A failed read of the state aborts the run. It never counts as zero, nor as a failed transaction.

pub mod bundle;
pub mod call;
mod cancel;
mod database;
mod low_gas;
pub mod simulate;
#[cfg(test)]
mod tests;
pub mod trace;
pub mod witness;
