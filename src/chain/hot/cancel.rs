//! Cancellation of long executions, for clients that have disconnected and for timeouts.
//!
//! The caller sets a flag, and the EVM checks it at every jump and call. This layer therefore needs no clock.

use crate::limits::LimitsInForce;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// A flag that cancels the executions of one request. Clones share it.
///
/// A node creates it with [`CancelFlag::within`], which attaches the request's limits.
#[derive(Clone, Debug)]
pub struct CancelFlag(Option<Arc<(AtomicBool, LimitsInForce)>>);

/// The flag of executions that are never cancelled, such as committed blocks. It has the default limits.
pub static NEVER_CANCELLED: CancelFlag = CancelFlag(None);

impl CancelFlag {
    /// Creates a flag that is not set, with the default limits.
    pub fn new() -> Self {
        Self::carrying(LimitsInForce::Default)
    }

    /// Creates a flag that is not set, and that carries these limits.
    pub(crate) fn carrying(limits: LimitsInForce) -> Self {
        Self(Some(Arc::new((false.into(), limits))))
    }

    /// Returns the limits that the flag carries.
    pub(crate) fn carried(&self) -> &LimitsInForce {
        self.0
            .as_ref()
            .map_or(&LimitsInForce::Default, |flag| &flag.1)
    }

    /// Cancels the executions that have this flag or a clone of it.
    pub fn cancel(&self) {
        if let Some(flag) = &self.0 {
            flag.0.store(true, Ordering::Relaxed);
        }
    }

    /// Returns whether the execution must stop.
    #[inline]
    pub fn is_cancelled(&self) -> bool {
        self.0
            .as_ref()
            .is_some_and(|flag| flag.0.load(Ordering::Relaxed))
    }

    /// Returns whether the flag can be set at all.
    pub fn can_be_cancelled(&self) -> bool {
        self.0.is_some()
    }
}

impl Default for CancelFlag {
    fn default() -> Self {
        Self::new()
    }
}
