//! `anvil_rollback`, `anvil_reorg` and `anvil_reset`.
//!
//! A rollback makes an older block the head. It restores the state on which the next block was built, with the cheats
//! between the two. As in anvil, the transactions of the removed blocks do not return to the pool. The pool, the
//! settings and the clock's offset stay. Snapshots that were taken later become invalid.
//!
//! A reorg is a rollback and as many new blocks in one log entry. Each new block has the timestamp of the replaced one
//! plus one second. It therefore always has another hash, and the clocks of the two branches are alike.
//!
//! A reset restores the chain's start: the genesis block, its state and the config's settings, without pool and
//! snapshots. Keys and values of `cluster_push`, the outcomes of requests and the record of starts belong to the
//! cluster and stay.

#[cfg(test)]
mod tests;

use super::snapshot::Snapshots;
use crate::{
    Chain, Head, Rejection,
    archive::{
        RevertPoint, StateChanges,
        store::{Order, StoreError},
    },
    block::HASHES,
    block::{BlockRecord, RecentAncestors},
    history::{History, blocks},
};
use alloy::primitives::U256;
use std::sync::Arc;

pub use crate::limits::defaults::REORG_DEPTH_MAX;

/// The effect of a rollback on the cheats between the block that stays and the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LaterCheats {
    /// The cheats stay, as in anvil.
    Kept,
    /// The cheats are removed, as in entries of release 9bdc5ad.
    Removed,
}

/// A rollback that cannot be done.
#[derive(Debug, thiserror::Error)]
pub enum RewindError {
    /// The chain refuses it.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Chain {
    /// Returns the block that becomes the head, or the reason why the rollback is not possible. `what` names the
    /// operation in error messages.
    pub fn rollback_target(
        &self,
        depth: u64,
        what: &str,
        history: &dyn History,
    ) -> Result<Arc<BlockRecord>, RewindError> {
        let height = self.head.header.number;
        let first = self.spec.genesis.number;
        let number = height
            .checked_sub(depth)
            .filter(|number| *number >= first.min(height));
        let refuse = |message: String| RewindError::Rejected(Rejection::InvalidValue(message));
        let Some(number) = number else {
            return Err(refuse(format!(
                "{what} depth must not exceed current chain height: current height {height}, depth {depth}"
            )));
        };
        let first_kept = history.horizon().first_state_block();
        if depth > 0 && number < first_kept {
            return Err(refuse(format!(
                "pruned history unavailable: the chain cannot go back to block {number}, because states are kept from \
                 block {first_kept} on"
            )));
        }
        let block = history.block(number)?.ok_or_else(|| {
            refuse(format!(
                "block {number} is not in the chain; choose a smaller depth"
            ))
        })?;
        if block.has_state() || block.hash == self.head.hash {
            return Ok(block);
        }
        Err(refuse(format!(
            "the state of block {number} is not known: it came from a dump without historical states"
        )))
    }

    /// Returns the chain after a rollback, on which a reorg builds, without the changes for the archive.
    pub fn rolled_back(
        &self,
        depth: u64,
        cheats: LaterCheats,
        history: &dyn History,
    ) -> Result<Self, RewindError> {
        let mut next = self.clone();
        next.version += 1;
        next.roll_back(depth, cheats, history, &mut StateChanges::default())?;
        Ok(next)
    }

    /// Makes the block `depth` below the head the new head; 0 changes nothing. `self.version` is already incremented.
    pub(crate) fn roll_back(
        &mut self,
        depth: u64,
        cheats: LaterCheats,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), RewindError> {
        if depth == 0 {
            return Ok(());
        }
        let target = self.rollback_target(depth, "Rollback", history)?;
        let state_version = match cheats {
            LaterCheats::Kept => last_version(&target, history)?,
            LaterCheats::Removed => target.version,
        };
        changes.add_later_facts(&self.state, state_version);
        self.state = history.state(&self.state, self.version - 1, state_version)?;
        self.state.settle();
        self.pool.follow_all(&self.state);
        changes.revert = Some(RevertPoint {
            block_number: target.header.number,
            version: state_version,
        });
        self.set_older_head(&target, history)?;
        self.snapshots.remove_after(state_version);
        Ok(())
    }

    /// Makes an older block the head, without changing the state.
    pub(crate) fn set_older_head(
        &mut self,
        block: &BlockRecord,
        history: &dyn History,
    ) -> Result<(), StoreError> {
        self.head = Arc::new(Head {
            header: block.header.clone(),
            hash: block.hash,
            total_difficulty: self.total_difficulty_at(block, history)?,
            ancestors: ancestors_at(block, history)?,
            built_at_ms: 0,
            increased_to: None,
        });
        self.cut_hashes(history)
    }

    /// Returns the sum of difficulties up to a block below the head.
    pub(crate) fn total_difficulty_at(
        &self,
        block: &BlockRecord,
        history: &dyn History,
    ) -> Result<U256, StoreError> {
        let mut total = self.head.total_difficulty;
        // Blocks after the merge have no difficulty.
        if self.head.header.difficulty.is_zero() && block.header.difficulty.is_zero() {
            return Ok(total);
        }
        let first = block.header.number + 1;
        // Only the chain's first block is followed by pruned ones.
        if history.horizon().hides(first) {
            return Ok(block.header.difficulty);
        }
        for removed in blocks(history, first..=self.head.header.number, Order::Ascending) {
            let removed = removed?;
            let count = removed.header.number - removed.first_number().max(first) + 1;
            let work = removed.header.difficulty.saturating_mul(U256::from(count));
            total = total.saturating_sub(work);
        }
        Ok(total)
    }

    /// Updates the hashes that BLOCKHASH reaches after a revert of the head.
    fn cut_hashes(&mut self, history: &dyn History) -> Result<(), StoreError> {
        let head = self.head.header.number;
        // The archive may have a first block from before a fork.
        let first = self.spec.genesis.number;
        let lowest = head.saturating_sub(HASHES).max(first);
        let (mut hashes, _) = self.hashes.split(&(head + 1));
        hashes.insert(head, self.head.hash);
        for number in lowest..head {
            if !hashes.contains_key(&number)
                && let Some(hash) = history.block_hash(number)?
            {
                hashes.insert(number, hash);
            }
        }
        self.hashes = hashes;
        Ok(())
    }

    /// Restores the chain's start. `self.version` is already incremented.
    pub(crate) fn reset(
        &mut self,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), StoreError> {
        let (fresh, genesis) = Self::genesis(Arc::clone(self.configured_spec()));
        changes.facts.extend(self.state.facts());
        let number = fresh.head.header.number;
        changes.revert = Some(RevertPoint {
            block_number: number,
            version: 0,
        });
        // A loaded dump may have replaced the genesis block.
        let first = history.block(number)?;
        if first.is_none_or(|first| first.hash != fresh.genesis_hash || first.version != 0) {
            changes.blocks.extend(genesis.blocks);
        }
        *self = Self {
            snapshots: Snapshots {
                next_id: self.snapshots.next_id,
                ..Snapshots::default()
            },
            sessions: self.sessions.clone(),
            kv_entries: self.kv_entries.clone(),
            tokens: self.tokens.clone(),
            startup: self.startup,
            appendix: self.appendix.clone(),
            version: self.version,
            position: self.position,
            last_entry: self.last_entry,
            ..fresh
        };
        Ok(())
    }
}

/// Returns the last version of the state before the block after this one.
fn last_version(block: &BlockRecord, history: &dyn History) -> Result<u64, StoreError> {
    let next = history.block(block.header.number + 1)?;
    Ok(block.last_version(next.map(|next| next.state_version())))
}

/// Returns the newest proof-of-work blocks up to `block`.
fn ancestors_at(block: &BlockRecord, history: &dyn History) -> Result<RecentAncestors, StoreError> {
    let mut ancestors = RecentAncestors::default();
    if block.header.difficulty.is_zero() {
        return Ok(ancestors);
    }
    let oldest = block
        .header
        .number
        .saturating_sub(RecentAncestors::DEPTH - 1);
    for number in oldest..block.header.number {
        if let Some(block) = history.block(number)? {
            ancestors = ancestors.with(block.hash, &block.header, &block.ommers);
        }
    }
    Ok(ancestors.with(block.hash, &block.header, &block.ommers))
}
