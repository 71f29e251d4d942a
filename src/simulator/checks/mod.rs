//! The properties that every run must have.

mod archives;
pub(crate) mod convergence;
pub(crate) mod history;
pub(crate) mod invariants;
mod linearizable;
pub(crate) mod responses;
mod trials;
