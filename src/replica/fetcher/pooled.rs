//! Queues pooled transactions, whose facts are prefetched before their block is due.

use parking_lot::Mutex;
use std::{collections::VecDeque, sync::Arc};

/// The most calls that wait for a prediction. The reads of the rest are found by executing them.
const CALLS_MAX: usize = 64;

/// The work of the one task that fetches for the pool.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pooled(Arc<Mutex<Work>>);

#[derive(Debug, Default)]
struct Work {
    is_running: bool,
    /// Whether the pool has changed since the task last looked at it.
    is_due: bool,
    /// The new transactions as calls (JSON objects), to predict their reads.
    calls: VecDeque<String>,
}

impl Pooled {
    /// Records a change of the pool. Returns whether the task has to be started.
    pub(crate) fn add(&self, call: Option<String>) -> bool {
        let mut work = self.0.lock();
        if work.calls.len() < CALLS_MAX {
            work.calls.extend(call);
        }
        work.is_due = true;
        !std::mem::replace(&mut work.is_running, true)
    }

    /// Returns the calls of the task's next pass; `None`: the task ends.
    pub(crate) fn next(&self) -> Option<VecDeque<String>> {
        let mut work = self.0.lock();
        work.is_running = std::mem::take(&mut work.is_due);
        work.is_running.then(|| std::mem::take(&mut work.calls))
    }
}
