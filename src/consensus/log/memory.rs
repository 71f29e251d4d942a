//! Keeps the log in memory: for `--ephemeral`, tests, simulations and browsers.
//!
//! *Invariant.* The log behaves like the durable one in `disk`, but is lost when the process exits.

use super::entries::EntryWindow;
use crate::{
    config::MAX_APPEND_BYTES,
    type_config::{Entry, LogId, TypeConfig, Vote},
};
use openraft::{
    AsyncRuntime, LogState, OptionalSend, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};
use parking_lot::Mutex;
use std::{
    fmt::Debug,
    io,
    ops::{Bound, RangeBounds},
    sync::Arc,
};

#[derive(Debug)]
struct Inner {
    window: EntryWindow,
    purged: Option<LogId>,
    vote: Option<Vote>,
    committed: Option<LogId>,
}

/// A log in memory. Clones share it. The purge after each checkpoint bounds its size.
#[derive(Clone, Debug)]
pub struct MemoryLog(Arc<Mutex<Inner>>);

impl MemoryLog {
    /// Returns an empty log.
    pub fn new() -> Self {
        Self(Arc::new(Mutex::new(Inner {
            window: EntryWindow::new(usize::MAX),
            purged: None,
            vote: None,
            committed: None,
        })))
    }
}

impl Default for MemoryLog {
    fn default() -> Self {
        Self::new()
    }
}

/// Returns the entries if the first one is at `start`, and otherwise none. openraft may request purged entries for a
/// follower that is about to get a snapshot, and would mistake a later entry for the one at `start`.
pub fn from_start(entries: Vec<Entry>, start: u64) -> Vec<Entry> {
    match entries.first() {
        Some(first) if first.log_id.index == start => entries,
        _ => Vec::new(),
    }
}

/// Returns the range as a half-open one.
pub fn half_open(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(end) => end.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    (start, end)
}

impl<RT: AsyncRuntime> RaftLogReader<TypeConfig<RT>> for MemoryLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        let (start, end) = half_open(&range);
        let mut entries = Vec::new();
        self.0
            .lock()
            .window
            .read(start, end, usize::MAX, &mut entries);
        Ok(entries)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        let mut entries = Vec::new();
        self.0
            .lock()
            .window
            .read(start, end, MAX_APPEND_BYTES, &mut entries);
        Ok(from_start(entries, start))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.0.lock().vote)
    }
}

impl<RT: AsyncRuntime> RaftLogStorage<TypeConfig<RT>> for MemoryLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig<RT>>, io::Error> {
        let inner = self.0.lock();
        Ok(LogState {
            last_purged_log_id: inner.purged,
            last_log_id: inner
                .window
                .last()
                .map(|entry| entry.log_id)
                .or(inner.purged),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        self.0.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.0.lock().committed = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.0.lock().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig<RT>>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        {
            let mut inner = self.0.lock();
            for entry in entries {
                inner.window.push(entry);
            }
        }
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        let from = last.map_or(0, |last| last.index + 1);
        let mut inner = self.0.lock();
        if let Some(committed) = inner.committed.filter(|committed| committed.index >= from) {
            return Err(io::Error::other(format!(
                "cannot remove the entries from {from} on: those up to {} are committed",
                committed.index
            )));
        }
        inner.window.truncate_from(from);
        Ok(())
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        let mut inner = self.0.lock();
        inner.window.purge_through(log_id.index);
        inner.purged = Some(log_id);
        Ok(())
    }
}
