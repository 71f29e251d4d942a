//! What the simulated clients do.

pub(crate) mod client;
pub(crate) mod contracts;
mod writes;
