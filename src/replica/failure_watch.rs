//! Hands a write the blocks in which its transactions have failed, at the moment they are applied.
//!
//! A look-up after the write could miss them, because another client can revert in between.

use crate::{observer::Mined, shared::Shared};
use parking_lot::Mutex;
use praline_chain::{Chain, block::BlockRecord, command::Outcome};
use praline_types::RequestId;
use std::sync::{Arc, Weak};

/// What an entry has answered, and its blocks with the indexes of their failed transactions.
#[derive(Debug)]
struct AppliedEntry {
    outcomes: Vec<Outcome>,
    failures: Vec<Arc<Mined>>,
    has_automine: bool,
}

/// The entries that this node has applied since a write began. They are freed with this value.
#[derive(Debug, Default)]
pub struct FailureWatch(Mutex<Vec<Arc<AppliedEntry>>>);

impl FailureWatch {
    /// Returns the blocks with failures that a write with this outcome may have mined. `None`: its
    /// entry was not seen, because it belongs to an earlier attempt or has arrived in a checkpoint.
    pub fn failures_up_to(&self, outcome: &Outcome) -> Option<Vec<Arc<Mined>>> {
        let entries = self.0.lock();
        let own = entries
            .iter()
            .position(|entry| entry.outcomes.contains(outcome))?;
        // With automine, a transaction's block can follow the entry that has admitted it.
        let may_follow = entries[own].has_automine && matches!(outcome, Outcome::Transaction(_));
        let seen = if may_follow {
            &entries[..]
        } else {
            &entries[..=own]
        };
        Some(
            seen.iter()
                .flat_map(|entry| entry.failures.clone())
                .collect(),
        )
    }
}

/// The watches of the writes in progress.
#[derive(Default)]
pub(crate) struct FailureWatches(Mutex<Vec<Weak<FailureWatch>>>);

impl FailureWatches {
    pub(crate) fn begin(&self) -> Arc<FailureWatch> {
        let (watch, mut all) = (Arc::default(), self.0.lock());
        all.retain(|watch| watch.strong_count() > 0);
        all.push(Arc::downgrade(&watch));
        watch
    }
}

impl Shared {
    /// Shows an entry to the watches, at the same moment as [`Self::show`] does to the observer.
    pub(crate) fn show_failures(
        &self,
        after: &Arc<Chain>,
        blocks: &[Arc<BlockRecord>],
        answers: &[(RequestId, Outcome)],
    ) {
        let watches: Vec<_> = match &self.failure_watches.0.lock()[..] {
            [] => return,
            watches => watches.iter().filter_map(Weak::upgrade).collect(),
        };
        if watches.is_empty() {
            return;
        }
        let failures = blocks.iter().filter_map(|block| {
            let has_failed = |index: &usize| !block.receipts[*index].receipt.status();
            let indexes = (0..block.receipts.len()).filter(has_failed).collect();
            self.mined(after, block, indexes).map(Arc::new)
        });
        let entry = Arc::new(AppliedEntry {
            outcomes: answers.iter().map(|(_, outcome)| outcome.clone()).collect(),
            failures: failures.collect(),
            has_automine: after.settings().automine,
        });
        for watch in watches {
            watch.0.lock().push(Arc::clone(&entry));
        }
    }
}
