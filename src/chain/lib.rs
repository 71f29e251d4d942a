//! The dev chain as a pure function of commands, and the runs that read it.
//!
//! This crate only joins `core/` and `runs/` under the paths that the other members import.

pub use praline_chain_core::*;

/// Chains as JSON in anvil's format.
pub mod dump {
    pub use praline_chain_core::dump::*;
    pub use praline_chain_runs::trace::write_traced;
}

/// Executes blocks, calls, simulations and traces.
pub mod evm {
    pub use praline_chain_core::evm::{ecrecover, execute, time_limit};
    pub use praline_chain_runs::{bundle, call, simulate, trace, witness};
}
