//! Caches the tail of the log in memory.
//!
//! *Invariants.* Entry indexes are contiguous. Entries that are not durable yet are never evicted. Durable ones are
//! evicted oldest first when the size limit is exceeded.

use crate::type_config::{Entry, EntryContent};
use praline_types::LogIndex;
use praline_types::memory::BUDGET;
use std::collections::VecDeque;

/// The approximate size of an entry without its payload, in bytes.
const ENTRY_OVERHEAD_BYTES: usize = 96;

/// The last entries of a log.
#[derive(Debug)]
pub struct EntryWindow {
    entries: VecDeque<Entry>,
    bytes: usize,
    limit_bytes: usize,
    /// The index after the last durable entry.
    durable_end: LogIndex,
}

impl EntryWindow {
    /// Creates an empty window that keeps up to `limit_bytes` of durable entries. With `usize::MAX` the window is the
    /// whole log.
    pub fn new(limit_bytes: usize) -> Self {
        Self {
            entries: VecDeque::new(),
            bytes: 0,
            limit_bytes,
            durable_end: 0,
        }
    }

    /// Returns the index of the first entry.
    pub fn first(&self) -> Option<LogIndex> {
        self.entries.front().map(|entry| entry.log_id.index)
    }

    /// Returns the last entry.
    pub fn last(&self) -> Option<&Entry> {
        self.entries.back()
    }

    /// Adds an entry. If it does not directly follow the last one, the window is cleared first.
    pub fn push(&mut self, entry: Entry) {
        let follows = self
            .last()
            .is_none_or(|last| last.log_id.index + 1 == entry.log_id.index);
        if !follows {
            self.clear();
        }
        self.bytes += cost(&entry);
        self.entries.push_back(entry);
    }

    /// Marks the entries before `end` as durable, and evicts the oldest ones while the limit is exceeded.
    pub fn set_durable(&mut self, end: LogIndex) {
        self.durable_end = self.durable_end.max(end);
        let limit_bytes = match self.limit_bytes {
            usize::MAX => usize::MAX,
            bytes => BUDGET.cache_bytes(bytes).max(bytes / 16),
        };
        while self.bytes > limit_bytes && self.first().is_some_and(|first| first < self.durable_end)
        {
            self.pop_front();
        }
    }

    /// Copies the entries of `start..end` that are in the window, up to `limit_bytes`, but at least one. Payloads are
    /// shared.
    pub fn read(&self, start: LogIndex, end: LogIndex, limit_bytes: usize, into: &mut Vec<Entry>) {
        let Some(first) = self.first() else { return };
        let skip = usize::try_from(start.saturating_sub(first)).unwrap_or(usize::MAX);
        let mut bytes = 0usize;
        for entry in self.entries.iter().skip(skip) {
            if entry.log_id.index >= end {
                break;
            }
            bytes = bytes.saturating_add(cost(entry));
            if bytes > limit_bytes && !into.is_empty() {
                break;
            }
            into.push(entry.clone());
        }
    }

    /// Drops the entries from `index` on.
    pub fn truncate_from(&mut self, index: LogIndex) {
        while self.last().is_some_and(|last| last.log_id.index >= index) {
            if let Some(entry) = self.entries.pop_back() {
                self.bytes -= cost(&entry);
            }
        }
        self.durable_end = self.durable_end.min(index);
    }

    /// Drops the entries up to and including `index`.
    pub fn purge_through(&mut self, index: LogIndex) {
        while self.first().is_some_and(|first| first <= index) {
            self.pop_front();
        }
    }

    fn pop_front(&mut self) {
        if let Some(entry) = self.entries.pop_front() {
            self.bytes -= cost(&entry);
        }
    }

    fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
    }
}

/// Returns the approximate size of an entry.
pub(crate) fn cost(entry: &Entry) -> usize {
    ENTRY_OVERHEAD_BYTES
        + match &entry.payload {
            EntryContent::Normal(payload) => payload.0.len(),
            EntryContent::Blank | EntryContent::Membership(_) => 0,
        }
}
