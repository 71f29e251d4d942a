//! Tests the methods on whole clusters.

mod amsterdam;
mod cheats;
mod execution_apis;
pub(crate) mod methods;
