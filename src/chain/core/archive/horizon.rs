//! Says where the kept history of a chain begins, and what stays from before that.
//!
//! *Invariant.* Reads depend on the horizon alone, never on how much of the older history is deleted already. The main
//! chain's horizon follows from the log, so all members refuse the same reads and rollbacks.

use super::{
    Archive, RevertPoint,
    store::{Order, StoreError},
};
use crate::{
    block::{BlockRecord, HASHES},
    history::History,
};
use alloy::primitives::{B256, Bytes};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The beginning of a chain's kept history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Horizon {
    /// The block with which the chain began. It always stays, because tools identify a chain by it.
    pub(crate) origin: u64,
    /// The block from which on all blocks are kept.
    pub(crate) block: u64,
    /// The block from which on all states are kept; never below `block`.
    pub(crate) state_block: u64,
    /// The version from which on all states are kept.
    pub(crate) version: u64,
    /// The hashes that BLOCKHASH reaches from `block`, ascending; zero for a block that the chain never had.
    pub(crate) hashes: Bytes,
    /// The block from which on blocks keep their transactions, receipts and logs.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) transaction_block: u64,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// What a chain needs of its archive.
pub trait Retention {
    /// Returns the beginning of the kept history.
    fn horizon(&self) -> Horizon;

    /// Returns the points of the snapshots whose block is below `number`, ascending.
    fn snapshots_below(&self, number: u64) -> Vec<RevertPoint>;

    /// Returns the hash of the head or of one of the 256 blocks before it, and zero for any other.
    fn recent_hash(&self, number: u64) -> B256;

    /// Returns the version with which the chain's fork began.
    fn forked_at(&self) -> Option<u64>;

    /// Returns the number of the head, and the version of the newest snapshot or 0. With `None`, every version is kept.
    fn newest(&self) -> Option<(u64, u64)> {
        None
    }
}

impl Horizon {
    /// Returns the horizon of a chain that has all its history.
    pub(crate) fn at(origin: u64) -> Self {
        Self {
            origin,
            block: origin,
            state_block: origin,
            ..Self::default()
        }
    }

    /// Returns the block from which on all blocks are kept.
    pub fn first_block(&self) -> u64 {
        self.block
    }

    /// Returns the block from which on all transactions, receipts and logs are kept.
    pub fn first_transaction_block(&self) -> u64 {
        self.transaction_block.max(self.block)
    }

    /// Fails if a block is served without transactions that it had.
    pub fn check_whole(&self, block: &BlockRecord) -> Result<(), StoreError> {
        let has_lost = block.header.number < self.transaction_block
            && !block.header.transaction_root_is_empty();
        check(!has_lost, self.transaction_block)
    }

    /// Returns a block as it is served.
    pub(super) fn served(&self, block: Arc<BlockRecord>) -> Arc<BlockRecord> {
        if block.header.number < self.transaction_block && !block.transactions.is_empty() {
            return Arc::new(block.stripped());
        }
        block
    }

    /// Returns whether two horizons keep the same blocks and states.
    pub(super) fn begins_as(&self, other: &Self) -> bool {
        let first = |horizon: &Self| {
            (
                horizon.block,
                horizon.state_block,
                horizon.transaction_block,
            )
        };
        first(self) == first(other)
    }

    /// Returns the block from which on all states are kept.
    pub fn first_state_block(&self) -> u64 {
        self.state_block
    }

    /// Returns whether a block is pruned.
    pub fn hides(&self, number: u64) -> bool {
        self.origin < number && number < self.block
    }

    /// Fails if one of the blocks from `from` to `to` is pruned.
    pub fn check_blocks(&self, from: u64, to: u64) -> Result<(), StoreError> {
        let lowest = from.max(self.origin.saturating_add(1));
        check(lowest > to || !self.hides(lowest), self.block)
    }

    /// Fails if the state after a block is pruned.
    pub fn check_state(&self, number: u64) -> Result<(), StoreError> {
        let is_kept = number >= self.state_block || number < self.origin;
        check(is_kept, self.state_block)
    }

    /// Fails if the state of a version is pruned.
    pub(crate) fn check_version(&self, version: u64) -> Result<(), StoreError> {
        check(version >= self.version, self.state_block)
    }

    /// Returns the hash of a pruned block that BLOCKHASH reaches from a kept one.
    pub(crate) fn hash(&self, number: u64) -> Option<B256> {
        let before = self.block.checked_sub(number)?.checked_sub(1)?;
        let mut hashes = self.hashes.rchunks_exact(B256::len_bytes());
        let hash = B256::from_slice(hashes.nth(usize::try_from(before).ok()?)?);
        (!hash.is_zero()).then_some(hash)
    }

    /// Returns the pruned block with this hash, among those whose hashes are kept.
    pub(super) fn number_of(&self, hash: B256) -> Option<u64> {
        let hashes = self.hashes.rchunks_exact(B256::len_bytes());
        let mut numbered = (0..self.block).rev().zip(hashes);
        let (number, _) = numbered.find(|(_, kept)| *kept == hash.as_slice())?;
        (self.hides(number) && !hash.is_zero()).then_some(number)
    }

    /// Returns the horizon at later blocks of the chain in `history`. Neither block goes back.
    pub(crate) fn advanced(
        &self,
        block: u64,
        state_block: u64,
        history: &dyn History,
    ) -> Result<Self, StoreError> {
        let mut next = self.clone();
        if block > self.block {
            // `earliest` must name a block, also if the chain has a gap there.
            let first = block_from(block, history)?;
            let first = first.map_or(block, |first| first.header.number);
            next.move_to(first, |number| {
                history.block_hash(number).map(Option::unwrap_or_default)
            })?;
        }
        next.state_block = state_block.max(self.state_block).max(next.block);
        if next.state_block > self.state_block {
            let first = block_from(next.state_block, history)?;
            let version = first.and_then(|first| first.first_version());
            next.version = self.version.max(version.unwrap_or(0));
        }
        Ok(next)
    }

    /// Returns the horizon after a revert to a block and a version that may be before it. `hash` has the hashes of the
    /// chain after the revert.
    pub(crate) fn lowered(&self, block: u64, version: u64, hash: impl Fn(u64) -> B256) -> Self {
        let mut next = self.clone();
        if block < self.block {
            let Ok(()) = next.move_to(block, |number| {
                Ok::<_, std::convert::Infallible>(hash(number))
            });
        }
        next.state_block = self.state_block.min(block);
        next.version = self.version.min(version);
        next.transaction_block = self.transaction_block.min(block.saturating_add(1));
        next
    }

    /// Sets hashes of the blocks before the first kept one.
    pub(crate) fn add_hashes(&mut self, hash: impl Fn(u64) -> Option<B256>) {
        let known = self.clone();
        let Ok(()) = self.move_to(known.block, |number| {
            Ok::<_, std::convert::Infallible>(
                hash(number)
                    .or_else(|| known.hash(number))
                    .unwrap_or_default(),
            )
        });
    }

    fn move_to<E>(&mut self, block: u64, hash: impl Fn(u64) -> Result<B256, E>) -> Result<(), E> {
        let mut hashes = Vec::new();
        for number in block.saturating_sub(HASHES).max(self.origin)..block {
            hashes.extend_from_slice(hash(number)?.as_slice());
        }
        (self.block, self.hashes) = (block, hashes.into());
        Ok(())
    }
}

fn check(is_kept: bool, first_block: u64) -> Result<(), StoreError> {
    if is_kept {
        return Ok(());
    }
    Err(StoreError::Pruned { first_block })
}

/// Returns the block with this number, or the first one after a gap.
pub(crate) fn block_from(
    number: u64,
    history: &dyn History,
) -> Result<Option<Arc<BlockRecord>>, StoreError> {
    if let Some(block) = history.block(number)? {
        return Ok(Some(block));
    }
    match history.nearest_block(number, Order::Ascending)? {
        Some(next) => history.block(next),
        None => Ok(None),
    }
}

impl BlockRecord {
    /// Returns the block without its transactions and receipts. Its header and its hash stay.
    pub(super) fn stripped(&self) -> Self {
        Self {
            transactions: Vec::new(),
            receipts: Vec::new(),
            access_list: None,
            ..self.clone()
        }
    }

    /// Returns the version on which the block was executed, which its traces need; `None` if its state is unknown.
    pub(crate) fn first_version(&self) -> Option<u64> {
        self.has_state().then(|| self.version.saturating_sub(1))
    }
}

impl Archive {
    /// Returns the beginning of the kept history.
    pub fn horizon(&self) -> Horizon {
        match &self.hold {
            Some(hold) => hold.horizon(),
            None => self.read().horizon.clone(),
        }
    }

    /// Takes over what the chain of the stored checkpoint needs, after [`Archive::load`].
    pub(crate) fn resume(&self, chain: &dyn Retention) {
        self.write().horizon = chain.horizon();
        self.sweeper.lock().follow(chain, None);
    }
}
