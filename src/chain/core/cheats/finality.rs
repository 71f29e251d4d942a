//! Determines which blocks are `safe` and `finalized`.
//!
//! By default both are the head, because a majority has committed it. With epochs they follow one and two epochs
//! behind, as in anvil, and they can be halted as on a network that has lost a third of its validators.
//!
//! *Invariant.* Neither goes back while the chain grows, whatever happens to the settings.

#[cfg(test)]
mod tests;

use crate::Chain;
use serde::{Deserialize, Serialize};

/// How `safe` and `finalized` follow the head.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finality {
    /// The blocks of an epoch; 0: every block is final at once.
    pub slots_in_an_epoch: u64,
    /// Whether both blocks stay where they are.
    pub is_halted: bool,
    /// The safe block at the last change of the settings.
    safe: u64,
    /// The finalized block at that time.
    finalized: u64,
}

impl Finality {
    pub(crate) fn new(slots_in_an_epoch: u64) -> Self {
        Self {
            slots_in_an_epoch,
            ..Self::default()
        }
    }

    /// Accounts for a new block. A block that replaces a finalized one after a revert does not inherit its finality.
    pub(crate) fn add_block(&mut self, number: u64) {
        let parent = number.saturating_sub(1);
        self.safe = self.safe.min(parent);
        self.finalized = self.finalized.min(parent);
    }
}

impl Chain {
    /// Returns the number of the `safe` block.
    pub fn safe_number(&self) -> u64 {
        self.epochs_behind(1, self.settings.finality.safe)
    }

    /// Returns the number of the `finalized` block.
    pub fn finalized_number(&self) -> u64 {
        self.epochs_behind(2, self.settings.finality.finalized)
    }

    fn epochs_behind(&self, epochs: u64, reached: u64) -> u64 {
        let (head, finality) = (self.head.header.number, self.settings.finality);
        let due = if finality.is_halted {
            reached
        } else {
            head.saturating_sub(finality.slots_in_an_epoch.saturating_mul(epochs))
        };
        due.max(reached).max(self.spec.genesis.number).min(head)
    }

    pub(super) fn set_finality(&mut self, slots_in_an_epoch: Option<u64>, halted: Option<bool>) {
        let before = self.settings.finality;
        self.settings.finality = Finality {
            slots_in_an_epoch: slots_in_an_epoch.unwrap_or(before.slots_in_an_epoch),
            is_halted: halted.unwrap_or(before.is_halted),
            safe: self.safe_number(),
            finalized: self.finalized_number(),
        };
    }
}
