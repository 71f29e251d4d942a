//! Generates the clients' load: `client` executes an operation, and `writes` and `contracts` build its write.
//!
//! *Invariant.* Each operation is recorded in the history before it is sent, and its response when it arrives.

pub(crate) mod baselines;
pub(crate) mod chains;
pub(crate) mod client;
pub(crate) mod contracts;
pub(crate) mod habits;
mod writes;
