//! Schedules the one task that prefetches the facts of pooled transactions before their block is
//! due.

use parking_lot::Mutex;
use std::sync::Arc;

/// The state of that task.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pooled(Arc<Mutex<Work>>);

#[derive(Debug, Default)]
struct Work {
    is_running: bool,
    /// Whether the pool has changed since the task last looked at it.
    is_due: bool,
}

impl Pooled {
    /// Records a change of the pool. Returns whether the task has to be started.
    pub(crate) fn note_change(&self) -> bool {
        let mut work = self.0.lock();
        work.is_due = true;
        !std::mem::replace(&mut work.is_running, true)
    }

    /// Returns whether the task makes another pass. Otherwise it must end.
    pub(crate) fn begin_pass(&self) -> bool {
        let mut work = self.0.lock();
        work.is_running = std::mem::take(&mut work.is_due);
        work.is_running
    }
}
