//! Runs calls or transactions one after the other, under the limits of a trace, and discards their changes.
//!
//! *Invariant.* All functions here are pure: the same context and bundle give the same result.

mod calls;
mod failures;
mod transactions;

pub use calls::{CallBundle, call_many};
pub use failures::Failures;
pub use transactions::{BundleResult, BundleTransactionResult, call_bundle};
