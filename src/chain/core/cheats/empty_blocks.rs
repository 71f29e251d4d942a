//! Adds a range of empty blocks to the chain, in a time that does not depend on its length.
//!
//! As in Hardhat, these blocks are not executed: they keep the state, the base fee and the difficulty. So they pay no
//! rewards, and the contracts of EIP-2935 and EIP-4788 do not record them.

#[cfg(test)]
mod tests;

use crate::{
    Chain, Rejection,
    archive::StateChanges,
    block::{BlockRecord, EmptyRange, HASHES, RecentAncestors},
};
use alloy::{
    consensus::Header,
    primitives::{U256, keccak256},
};
use std::sync::Arc;

impl Chain {
    /// Returns how many of `wanted` empty blocks a range may have. It ends before the rules change.
    pub fn empty_blocks_room(&self, wanted: u64, interval_seconds: u64) -> u64 {
        let (head, forks) = (&self.head.header, &self.spec.forks);
        let rules_after = |count: u64| {
            let seconds = count.saturating_mul(interval_seconds);
            let work = head.difficulty.saturating_mul(U256::from(count));
            let total = self.head.total_difficulty.saturating_add(work);
            forks.rules(
                head.number.saturating_add(count),
                head.timestamp.saturating_add(seconds),
                forks.is_merged_after(total.saturating_sub(head.difficulty)),
            )
        };
        // The DAO's rule holds for one block, which a binary search would miss.
        let next_fork = forks.blocks().into_iter().find(|at| *at > head.number);
        let before_fork = next_fork.map_or(u64::MAX, |at| at - head.number - 1);
        let (rules, mut low, mut high) = (rules_after(0), 0, wanted.min(before_fork));
        while low < high {
            let middle = high - (high - low) / 2;
            if rules_after(middle) == rules {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        low
    }

    /// Makes the last block of a new range the head.
    pub(crate) fn add_empty_blocks(
        &mut self,
        count: u64,
        interval_seconds: u64,
        proposed_at_ms: u64,
        changes: &mut StateChanges,
    ) -> Result<(), Rejection> {
        self.check_room(count)?;
        let parent = &self.head.header;
        let seconds = count.checked_mul(interval_seconds).filter(|_| count > 0);
        if seconds.is_none_or(|seconds| parent.timestamp.checked_add(seconds).is_none()) {
            return Err(self.past_end());
        }
        let first = Header {
            state_root: self.state.root(),
            difficulty: parent.difficulty,
            ..self.next_header(parent.timestamp + interval_seconds)
        };
        let range = EmptyRange {
            first: first.number,
            parent_hash: first.parent_hash,
            interval_seconds,
            seed: keccak256(first.hash_slow()),
        };
        let last = range.block(&first, parent.number + count, self.version + 1);
        // A snapshot of this head must have a later version than the blocks, so that a rollback among them removes it.
        self.version += 2;
        self.set_next_head(&last, proposed_at_ms);
        changes.blocks.push(Arc::new(last));
        Ok(())
    }

    /// Updates the parts of the head that depend on the blocks of a range before its last one.
    pub(crate) fn pass_range(&mut self, last: &BlockRecord) {
        let Some(range) = last.range else { return };
        let number = last.header.number;
        let reached = number.saturating_sub(HASHES);
        let kept = self.hashes.range(reached..).map(|(at, hash)| (*at, *hash));
        let passed = (range.first.max(reached)..number).map(|at| (at, range.hash(at)));
        self.hashes = kept.chain(passed).collect();
        let head = Arc::make_mut(&mut self.head);
        let work = U256::from(number - range.first).saturating_mul(last.header.difficulty);
        head.total_difficulty = head.total_difficulty.saturating_add(work);
        let newest = number.saturating_sub(RecentAncestors::DEPTH)..number;
        for block in newest.filter_map(|at| last.in_range(at)) {
            head.ancestors = head.ancestors.with(block.hash, &block.header, &[]);
        }
    }
}
