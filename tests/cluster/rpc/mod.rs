//! Tests the methods on whole clusters.

mod amsterdam;
mod batches;
mod cheats;
mod clocks_and_order;
mod estimates;
mod execution_apis;
mod frameworks;
mod habits;
mod imitated_evm;
pub(crate) mod methods;
mod personas;
mod races;
