//! Cancellation of long executions, for clients that have disconnected and for timeouts.
//!
//! The caller sets a flag, and the EVM checks it at every jump and call. This layer therefore needs no clock.

use crate::limits::{DEFAULT, NodeLimits};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// A flag that cancels executions, with the limits at which they abort themselves. Clones share it.
#[derive(Clone, Debug)]
pub struct CancelFlag(Option<Arc<(AtomicBool, Option<Arc<NodeLimits>>)>>);

/// The flag of executions that are never cancelled, such as committed blocks.
pub static NEVER_CANCELLED: CancelFlag = CancelFlag(None);

impl CancelFlag {
    /// Creates a flag that is not set.
    pub fn new() -> Self {
        Self(Some(Arc::default()))
    }

    /// Does the same with a node's own limits.
    pub fn within(limits: &Arc<NodeLimits>) -> Self {
        Self(Some(Arc::new((false.into(), Some(Arc::clone(limits))))))
    }

    /// Returns the limits of the executions.
    pub fn limits(&self) -> &NodeLimits {
        let own = self.0.as_ref().and_then(|flag| flag.1.as_deref());
        own.unwrap_or(&DEFAULT)
    }

    /// Cancels the executions that have this flag or a clone of it.
    pub fn cancel(&self) {
        if let Some(flag) = &self.0 {
            flag.0.store(true, Ordering::Relaxed);
        }
    }

    /// Returns whether the execution must stop.
    pub fn is_cancelled(&self) -> bool {
        self.0
            .as_ref()
            .is_some_and(|flag| flag.0.load(Ordering::Relaxed))
    }

    /// Returns whether the flag can be set at all.
    pub(crate) fn can_be_cancelled(&self) -> bool {
        self.0.is_some()
    }
}

impl Default for CancelFlag {
    fn default() -> Self {
        Self::new()
    }
}
