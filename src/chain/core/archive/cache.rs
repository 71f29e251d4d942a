//! Caches the most recently used blocks in decoded form.

use crate::block::BlockRecord;
use alloy::primitives::{B256, map::HashMap};
use parking_lot::Mutex;
use praline_types::memory::BUDGET;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// The largest number of blocks.
const MAX_BLOCKS: usize = 1024;
/// The approximate memory limit.
const MAX_BYTES: usize = 32 << 20;

/// A bounded cache that evicts the least recently used block.
pub(super) struct BlockCache {
    blocks: HashMap<u64, Cached>,
    numbers: HashMap<B256, u64>,
    /// Block numbers by the time of their last use.
    uses: BTreeMap<u64, u64>,
    clock: u64,
    pub(super) bytes: usize,
    max_bytes: usize,
    /// The number of times that its blocks may have been replaced by others.
    generation: u64,
}

/// Reads the cache of another archive, for as long as that has replaced no block.
pub(super) struct BorrowedCache {
    cache: Weak<Mutex<BlockCache>>,
    generation: u64,
}

impl BorrowedCache {
    pub(super) fn of(cache: &Arc<Mutex<BlockCache>>) -> Self {
        Self {
            cache: Arc::downgrade(cache),
            generation: cache.lock().generation,
        }
    }

    pub(super) fn get(&self, number: u64) -> Option<Arc<BlockRecord>> {
        let cache = self.cache.upgrade()?;
        let mut cache = cache.lock();
        if cache.generation != self.generation {
            return None;
        }
        cache.get(number)
    }
}

struct Cached {
    block: Arc<BlockRecord>,
    used: u64,
    bytes: usize,
}

impl Default for BlockCache {
    fn default() -> Self {
        Self::with_bytes(MAX_BYTES)
    }
}

impl BlockCache {
    pub(super) fn with_bytes(max_bytes: usize) -> Self {
        Self {
            blocks: HashMap::default(),
            numbers: HashMap::default(),
            uses: BTreeMap::new(),
            clock: 0,
            bytes: 0,
            max_bytes,
            generation: 0,
        }
    }

    pub(super) fn get(&mut self, number: u64) -> Option<Arc<BlockRecord>> {
        let cached = self.blocks.get_mut(&number)?;
        self.clock += 1;
        self.uses.remove(&cached.used);
        self.uses.insert(self.clock, number);
        cached.used = self.clock;
        Some(Arc::clone(&cached.block))
    }

    pub(super) fn number(&self, hash: &B256) -> Option<u64> {
        self.numbers.get(hash).copied()
    }

    pub(super) fn insert(&mut self, block: Arc<BlockRecord>) {
        let number = block.header.number;
        self.remove(number);
        self.clock += 1;
        let bytes = block.size_estimate();
        self.bytes += bytes;
        self.uses.insert(self.clock, number);
        self.numbers.insert(block.hash, number);
        self.blocks.insert(
            number,
            Cached {
                block,
                used: self.clock,
                bytes,
            },
        );
        self.trim();
    }

    /// Evicts blocks until the cache is within its present limits.
    pub(super) fn trim(&mut self) {
        // Decoding a large block takes long, so the last one stays in any case.
        while self.blocks.len() > MAX_BLOCKS
            || (self.bytes > BUDGET.cache_bytes(self.max_bytes) && self.blocks.len() > 1)
        {
            let Some((_, oldest)) = self.uses.pop_first() else {
                return;
            };
            self.remove(oldest);
        }
    }

    pub(super) fn remove_above(&mut self, number: u64) {
        self.generation += 1;
        let above: Vec<u64> = self
            .blocks
            .keys()
            .copied()
            .filter(|other| *other > number)
            .collect();
        for number in above {
            self.remove(number);
        }
    }

    pub(super) fn clear(&mut self) {
        *self = Self {
            generation: self.generation + 1,
            ..Self::with_bytes(self.max_bytes)
        };
    }

    fn remove(&mut self, number: u64) {
        if let Some(cached) = self.blocks.remove(&number) {
            self.uses.remove(&cached.used);
            self.numbers.remove(&cached.block.hash);
            self.bytes -= cached.bytes;
        }
    }
}

#[cfg(test)]
mod tests;
