//! Shows an observer the transactions of this node's clients, and lets the observers of members exchange messages.
//!
//! *Invariant.* Of all members, only the one that has received a transaction shows it, and only when it is first mined.

use crate::shared::Shared;
use alloy::primitives::{B256, map::B256Map};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use praline_chain::{Chain, block::BlockRecord, command::Outcome, state::State, view::View};
use praline_types::RequestId;
use std::sync::{Arc, OnceLock, Weak};

/// The number of sent transactions that may wait for their block. Beyond it, the older half is forgotten.
const WAITING_MAX: usize = 131_072;

/// A block with transactions that were sent to this node. Its values outlive a revert, and the end of a branch.
#[derive(Debug)]
pub struct Mined {
    /// The block.
    pub block: Arc<BlockRecord>,
    /// The indexes of those transactions, in order.
    pub indexes: Vec<usize>,
    /// The state on which the block was executed.
    pub state: State,
    /// The chain after the block's entry.
    pub view: View,
}

/// Measures what the clients of a node execute.
pub trait Observer: Send + Sync {
    /// Receives a block before any client can see it. The call must not block.
    fn mined(&self, mined: Mined);
    /// Responds to the observer of another member.
    fn respond(self: Arc<Self>, message: String) -> BoxFuture<'static, String>;
}

/// The observer of a chain, with the transactions that it has not seen in a block yet.
#[derive(Default)]
pub(crate) struct Observed {
    observer: OnceLock<Weak<dyn Observer>>,
    /// The log index at which each was sent.
    waiting: Mutex<B256Map<u64>>,
}

impl Observed {
    pub(crate) fn set(&self, observer: Weak<dyn Observer>) {
        self.observer.get_or_init(|| observer);
    }

    pub(crate) fn observer(&self) -> Option<Arc<dyn Observer>> {
        self.observer.get()?.upgrade()
    }

    fn sent(&self, hash: B256, is_own: bool, index: u64) {
        let mut waiting = self.waiting.lock();
        if !is_own {
            // It was sent here before a revert.
            waiting.remove(&hash);
            return;
        }
        if waiting.len() >= WAITING_MAX {
            let mut ages: Vec<u64> = waiting.values().copied().collect();
            let middle = *ages.select_nth_unstable(WAITING_MAX / 2).1;
            waiting.retain(|_, sent| *sent > middle);
        }
        waiting.insert(hash, index);
    }

    /// Returns the indexes of a block's transactions that were sent here.
    fn take_own(&self, block: &BlockRecord) -> Vec<usize> {
        let mut waiting = self.waiting.lock();
        let transactions = block.transactions.iter().enumerate();
        let own =
            transactions.filter(|(_, transaction)| waiting.remove(transaction.hash()).is_some());
        own.map(|(index, _)| index).collect()
    }
}

impl Shared {
    /// Shows an entry to the observer. The archive has the entry, and the head is still the chain before it.
    pub(crate) fn show(
        &self,
        after: &Arc<Chain>,
        blocks: &[Arc<BlockRecord>],
        answers: &[(RequestId, Outcome)],
    ) {
        let Some(observer) = self.observed.observer() else {
            return;
        };
        for (request, outcome) in answers {
            if let Outcome::Transaction(hash) = outcome {
                let is_own = self.outcomes.contains(request);
                self.observed.sent(*hash, is_own, after.last_entry().index);
            }
        }
        for block in blocks {
            if let Some(mined) = self.mined(after, block, self.observed.take_own(block)) {
                observer.mined(mined);
            }
        }
    }

    /// Keeps what is needed to run some transactions of a new block again, if there are any.
    pub(crate) fn mined(
        &self,
        after: &Arc<Chain>,
        block: &Arc<BlockRecord>,
        indexes: Vec<usize>,
    ) -> Option<Mined> {
        if indexes.is_empty() {
            return None;
        }
        let (before, version) = (self.head(), block.version.saturating_sub(1));
        let state = if before.version() == version {
            before.state().clone()
        } else {
            self.archive
                .rewind(after.state(), after.version(), version)
                .inspect_err(|error| tracing::warn!(%error, "cannot read the state before a block"))
                .ok()?
        };
        Some(Mined {
            block: Arc::clone(block),
            indexes,
            state,
            view: View::new(Arc::clone(after), Arc::clone(&self.archive), 0),
        })
    }
}
