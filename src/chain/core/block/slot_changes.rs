//! Remembers which transaction of a block has changed which slot. The archive has only the changes
//! of whole blocks, so a failed check would otherwise execute a block again to name a writer.
//!
//! *Invariant.* This is a cache, and a reader can always rebuild an entry from its block.

use super::BlockRecord;
use alloy::primitives::{Address, B256, U256};
use praline_types::memory::BUDGET;
use revm::state::EvmState;
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The limits on what a chain and its branches keep together. `docs/limits.md` states them.
const BLOCKS_MAX: usize = 256;
const BYTES_MAX: usize = 2 << 20;

/// The change of a slot by a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct SlotChange {
    /// The transaction's index in its block.
    pub transaction: usize,
    pub address: Address,
    pub slot: U256,
    pub before: U256,
    pub after: U256,
}

impl SlotChange {
    /// Lists the changes in the outcome of the transaction with an index.
    pub fn all_in(outcome: &EvmState, transaction: usize) -> impl Iterator<Item = Self> {
        outcome.iter().flat_map(move |(address, account)| {
            account
                .changed_storage_slots()
                .map(move |(slot, value)| Self {
                    transaction,
                    address: *address,
                    slot: *slot,
                    before: value.original_value,
                    after: value.present_value,
                })
        })
    }

    /// Appends a transaction's changes, but stops once the list is too long to be kept.
    pub(crate) fn record(list: &mut Vec<Self>, outcome: &EvmState, transaction: usize) {
        let room = BYTES_MAX / size_of::<Self>() + 1 - list.len();
        list.extend(Self::all_in(outcome, transaction).take(room));
    }
}

/// The changes of the blocks that were executed last.
#[derive(Default, derive_more::Debug)]
#[debug("SlotChangeCache")]
pub struct SlotChangeCache(Mutex<VecDeque<CachedBlock>>);

struct CachedBlock {
    version: u64,
    hash: B256,
    changes: Arc<[SlotChange]>,
}

impl SlotChangeCache {
    /// Returns all changes by a block's transactions in their order, if they are kept.
    pub fn get(&self, block: &BlockRecord) -> Option<Arc<[SlotChange]>> {
        let blocks = self.blocks();
        let cached = blocks.iter().rfind(|cached| cached.hash == block.hash)?;
        Some(Arc::clone(&cached.changes))
    }

    /// Keeps all changes by a block's transactions, if they fit.
    pub fn insert(&self, block: &BlockRecord, changes: &[SlotChange]) {
        let Some(room) = BUDGET
            .cache_bytes(BYTES_MAX)
            .checked_sub(size_of_val(changes))
        else {
            return;
        };
        let mut blocks = self.blocks();
        // The pending block is built many times, which must not push the mined ones out.
        blocks.retain(|cached| cached.version != block.version);
        let bytes_of = |cached: &CachedBlock| size_of_val(&*cached.changes);
        let mut bytes: usize = blocks.iter().map(bytes_of).sum();
        while (bytes > room || blocks.len() >= BLOCKS_MAX)
            && let Some(oldest) = blocks.pop_front()
        {
            bytes -= bytes_of(&oldest);
        }
        blocks.push_back(CachedBlock {
            version: block.version,
            hash: block.hash,
            changes: changes.into(),
        });
    }

    fn blocks(&self) -> MutexGuard<'_, VecDeque<CachedBlock>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
