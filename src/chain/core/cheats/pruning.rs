//! Bounds a chain's history: `--keep-history`.
//!
//! The leader compares the chain with its config, and proposes an entry that moves the [`Horizon`]. So the horizon is a
//! part of the chain, and each member deletes what is before it in its own time.

mod jumps;
#[cfg(test)]
mod tests;

use crate::{
    Chain, Rejection,
    archive::{Horizon, Retention, RevertPoint, StoreError, horizon::block_from},
    block::HASHES,
    command::{Cheat, Extension},
    history::History,
};
use alloy::primitives::B256;
use std::collections::BTreeMap;

pub use crate::spec::history::{HistoryOptions, KeepHistory, Window, WindowError};
pub use jumps::Jump;

/// The horizon waits until it can move by this part of the kept blocks, so that few entries are needed.
const STEPS_PER_WINDOW: u64 = 256;

impl Chain {
    /// Returns the block from which on all blocks, receipts and logs are kept.
    pub fn first_kept_block(&self) -> u64 {
        Retention::horizon(self).first_transaction_block()
    }

    /// Returns the next entry that prunes what `keep` does not ask for; `None` if that is too little. The blocks from
    /// `finalized` on stay, with their states.
    pub fn due_pruning(
        &self,
        keep: KeepHistory,
        history: &dyn History,
    ) -> Result<Option<Extension>, StoreError> {
        let horizon = Retention::horizon(self);
        let epochs = self.settings.finality.slots_in_an_epoch.saturating_mul(2);
        let last_start = self
            .finalized_number()
            .min(self.head.header.number.saturating_sub(epochs));
        let start = |window, lowest: u64| {
            let start = self.window_start(window, lowest, history)?;
            Ok::<_, StoreError>(start.min(last_start).max(lowest))
        };
        let first_block = start(keep.blocks, horizon.block)?;
        let first_state_block = start(keep.states, horizon.state_block)?;
        let head = self.head.header.number;
        let is_due = |next: u64, now: u64| {
            next > now && next - now > head.saturating_sub(next) / STEPS_PER_WINDOW
        };
        if is_due(first_block, horizon.block) || is_due(first_state_block, horizon.state_block) {
            return Ok(Some(Extension::Prune {
                first_block,
                first_state_block,
            }));
        }
        let whole = horizon.first_transaction_block();
        let first_block = self.window_start(keep.transactions, whole, history)?;
        Ok(is_due(first_block, whole).then_some(Extension::PruneTransactions { first_block }))
    }

    /// Returns the first block of a window, from `lowest` on.
    fn window_start(
        &self,
        window: Option<Window>,
        lowest: u64,
        history: &dyn History,
    ) -> Result<u64, StoreError> {
        let head = &self.head.header;
        let start = match window {
            None => lowest,
            Some(Window::Blocks(count)) => head.number.saturating_sub(count.saturating_sub(1)),
            Some(Window::Seconds(seconds)) => {
                let time = head.timestamp.saturating_sub(seconds);
                // The blocks from before the time was set back stay until a later block is old enough.
                let first = lowest.max(self.appendix.times_ascend_from.unwrap_or(0));
                let (mut low, mut high) = (first, head.number);
                while low < high {
                    let middle = low + (high - low) / 2;
                    let block = block_from(middle, history)?;
                    if block.is_some_and(|block| block.header.timestamp < time) {
                        low = middle + 1;
                    } else {
                        high = middle;
                    }
                }
                if low == first { lowest } else { low }
            }
        };
        Ok(start.max(lowest))
    }

    /// Moves the horizon to these blocks, at most to the head.
    pub(crate) fn prune(
        &mut self,
        block: u64,
        state_block: u64,
        history: &dyn History,
    ) -> Result<(), StoreError> {
        let (head, horizon) = (self.head.header.number, Retention::horizon(self));
        let horizon = horizon.advanced(block.min(head), state_block.min(head), history)?;
        self.snapshots.unload_below(horizon.state_block);
        self.appendix.horizon = Some(horizon);
        Ok(())
    }

    /// Gives up the transactions before a block, at most before the head.
    pub(crate) fn prune_transactions(&mut self, block: u64) {
        let mut horizon = Retention::horizon(self);
        horizon.transaction_block = horizon
            .transaction_block
            .max(block.min(self.head.header.number));
        self.appendix.horizon = Some(horizon);
    }

    /// Takes the hashes of the blocks before `block` from a pruned dump. The chain's own may be of another history.
    pub(crate) fn add_earlier_hashes(&mut self, block: u64, hashes: &[B256]) {
        let numbered = (self.spec.genesis.number + 1..block)
            .rev()
            .zip(hashes.iter().rev().copied());
        let earlier: BTreeMap<u64, B256> = numbered.collect();
        let head = self.head.header.number;
        for (number, hash) in earlier.range(head.saturating_sub(HASHES)..head) {
            if hash.is_zero() {
                self.hashes.remove(number);
            } else {
                self.hashes.insert(*number, *hash);
            }
        }
        if let Some(horizon) = &mut self.appendix.horizon {
            horizon.add_hashes(|number| earlier.get(&number).copied());
        }
    }

    /// Lowers the horizon after a revert, if that has gone back to the chain's start or to a snapshot before it.
    pub(crate) fn revert_horizon(
        &mut self,
        point: RevertPoint,
        history: &dyn History,
    ) -> Result<(), StoreError> {
        let Some(horizon) = self.appendix.horizon.take().filter(|_| point.version > 0) else {
            return Ok(());
        };
        let number = point.block_number;
        self.appendix.horizon = Some(if number < horizon.state_block {
            let block = history.snapshot_block(number)?;
            let version = block.and_then(|block| block.first_version());
            let version = version.unwrap_or(point.version);
            horizon.lowered(number, version, |number| self.recent_hash(number))
        } else {
            Horizon {
                transaction_block: horizon.transaction_block.min(number + 1),
                ..horizon
            }
        });
        Ok(())
    }

    /// Lowers the horizon to the first block of a dump.
    pub(crate) fn load_horizon(&mut self, number: u64) {
        if let Some(horizon) = &mut self.appendix.horizon {
            *horizon = horizon.lowered(number, u64::MAX, |_| B256::ZERO);
            horizon.transaction_block = horizon.transaction_block.min(number);
        }
    }

    /// Returns whether a cheat is a revert that reads its state from the archive.
    pub fn reverts_to_pruned(&self, cheat: &Cheat) -> bool {
        let Cheat::Revert { id } = cheat else {
            return false;
        };
        let snapshot = self.snapshot(*id);
        snapshot.is_some_and(|snapshot| snapshot.state.is_none())
    }

    /// Refuses a revert to a snapshot whose block or state is deleted. That happens in a branch, to a snapshot that it
    /// has inherited and the main chain has given up.
    pub fn check_kept(&self, cheat: &Cheat, history: &dyn History) -> Result<(), Rejection> {
        let Cheat::Revert { id } = cheat else {
            return Ok(());
        };
        let Some(snapshot) = self.snapshot(*id) else {
            return Ok(());
        };
        let number = snapshot.head.header.number;
        let lacks_state = snapshot.state.is_none() && !history.keeps_snapshot(snapshot.version);
        let lacks_block =
            history.horizon().hides(number) && matches!(history.snapshot_block(number), Ok(None));
        if lacks_state || lacks_block {
            return Err(Rejection::InvalidValue(format!(
                "pruned history unavailable: the main chain has given up snapshot {id} of block {number}"
            )));
        }
        Ok(())
    }
}

impl Retention for Chain {
    fn horizon(&self) -> Horizon {
        let horizon = self.appendix.horizon.clone();
        horizon.unwrap_or_else(|| Horizon::at(self.spec.genesis.number))
    }

    fn snapshots_below(&self, number: u64) -> Vec<RevertPoint> {
        let points = self.snapshots.live.values().map(|snapshot| RevertPoint {
            block_number: snapshot.head.header.number,
            version: snapshot.version,
        });
        points
            .take_while(|point| point.block_number < number)
            .collect()
    }

    fn recent_hash(&self, number: u64) -> B256 {
        Chain::recent_hash(self, number)
    }

    fn forked_at(&self) -> Option<u64> {
        self.state.forked_at()
    }

    fn newest(&self) -> Option<(u64, u64)> {
        let snapshot = self.snapshots.live.get_max();
        Some((
            self.head.header.number,
            snapshot.map_or(0, |(_, snapshot)| snapshot.version),
        ))
    }
}
