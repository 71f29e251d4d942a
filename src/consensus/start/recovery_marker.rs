//! Marks a member that recovers from the loss of its log.
//!
//! *Invariant.* The marker is durable before the member receives the first entry of its new log, and is removed when
//! the member has the whole log. So after a crash in between, a partial log is not mistaken for a complete one.

use std::{fmt, io};

/// Stores whether this member is recovering.
pub trait RecoveryMarker: Send + Sync + fmt::Debug + 'static {
    /// Returns whether the marker is set.
    fn is_set(&self) -> bool;
    /// Sets or removes the marker, durably.
    fn set(&self, recovering: bool) -> io::Result<()>;
}

/// Stores nothing, for in-memory logs.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoMarker;

impl RecoveryMarker for NoMarker {
    fn is_set(&self) -> bool {
        false
    }

    fn set(&self, _recovering: bool) -> io::Result<()> {
        Ok(())
    }
}
