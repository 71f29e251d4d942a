//! Tracks whether a filter or a subscription owes its client the removal of logs.

use praline_chain::block::BlockRecord;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The lowest block of which a client has received logs, and not their removal.
#[derive(Debug)]
pub(super) struct Delivered(AtomicU64);

impl Default for Delivered {
    fn default() -> Self {
        Self(AtomicU64::new(u64::MAX))
    }
}

impl Delivered {
    pub(super) fn new(lowest: u64) -> Self {
        Self(AtomicU64::new(lowest))
    }

    pub(super) fn lowest(&self) -> u64 {
        self.0.load(Relaxed)
    }

    /// Records a log that is sent. Blocks are removed from the highest one down.
    pub(super) fn note(&self, block: &BlockRecord, removed: bool) {
        let number = block.header.number;
        if !removed {
            self.0.fetch_min(number, Relaxed);
        } else if number <= self.0.load(Relaxed) {
            self.0.store(u64::MAX, Relaxed);
        }
    }

    /// Returns whether the client has logs whose removal cannot be reported if pruned blocks leave the chain.
    pub(super) fn has_logs(&self) -> bool {
        self.0.load(Relaxed) != u64::MAX
    }
}
