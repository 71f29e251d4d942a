//! Marks a member that recovers from the loss of its log.
//!
//! *Invariant.* The marker is on the disk before the member receives the first entry of its new log, and is removed
//! when the member has the whole log. So after a crash in between, the member does not take a part of the log for all
//! of it.

use std::{fmt, io};

/// Stores whether this member is recovering.
pub trait RecoveryMarker: Send + Sync + fmt::Debug + 'static {
    /// Returns whether the marker is set.
    fn is_set(&self) -> bool;
    /// Sets or removes the marker, durably.
    fn set(&self, recovering: bool) -> io::Result<()>;
}

/// Stores nothing, for logs that end with the process.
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
