//! Runs calls or transactions one after the other, under the limits of a trace, and discards their changes.
//!
//! *Invariant.* All functions here are pure: the same context and bundle give the same result.

mod calls;
mod failures;
mod transactions;

pub use calls::{CallBundle, call_many};
pub use transactions::{BundleResult, BundleTransactionResult, call_bundle};
#[doc(hidden)]
pub use {calls::call_many_noting, failures::Failures, transactions::call_bundle_noting};
