//! Stores the fatal error that stopped a node.

use std::sync::{Arc, OnceLock};

/// The first error after which the node must not continue. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct Failure(Arc<OnceLock<String>>);

impl Failure {
    /// Stores an error, unless there is one already.
    pub(super) fn set(&self, reason: String) {
        let _ = self.0.set(reason);
    }

    /// Returns the error.
    pub(super) fn get(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }
}
