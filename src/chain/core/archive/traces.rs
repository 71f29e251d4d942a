//! Keeps encoded call traces by block number: those that dumps have brought, and a cache of those that dumps have needed.
//!
//! Loaded traces are entries of [`Table::Meta`], so snapshots and backups have them. Reverts and pruning remove them with
//! their blocks. Each value begins with its block's hash, which its reader checks.

use super::{
    Archive,
    layer::Layer,
    store::{Batch, Store, StoreError, Table},
};
use alloy::primitives::Bytes;
use praline_types::memory::BUDGET;
use std::{collections::BTreeMap, ops::Bound};

/// The start of the keys, before the block's number.
const PREFIX: &[u8] = b"traces/";
/// The memory of the cache, bytes. Later blocks are not cached: each dump reads all blocks, so evictions gain nothing.
const CACHE_BYTES_MAX: usize = 64 << 20;
/// The memory of a cached block beside its traces, bytes.
const ENTRY_BYTES: usize = 100;

/// The traces of blocks that were executed again for a dump.
#[derive(Default)]
pub(super) struct TraceCache {
    blocks: BTreeMap<u64, Bytes>,
    pub(super) bytes: usize,
}

pub(super) fn key(number: u64) -> Vec<u8> {
    [PREFIX, &number.to_be_bytes()].concat()
}

impl Archive {
    /// Adds the traces of an entry, by block number. They are written with the changes that are appended next.
    pub fn add_traces(&self, blocks: &[(u64, Bytes)]) {
        let mut inner = self.write();
        for (number, traces) in blocks {
            inner.active.bytes += traces.len();
            inner.active.traces.insert(*number, traces.clone());
        }
    }

    /// Returns the traces that a dump has brought for a block.
    pub fn loaded_traces(&self, number: u64) -> Result<Option<Bytes>, StoreError> {
        {
            let inner = self.read();
            let layers = [Some(&inner.active), inner.frozen.as_deref()];
            for layer in layers.into_iter().flatten() {
                let found = layer.traces.get(&number);
                if found.is_some()
                    || layer
                        .revert
                        .is_some_and(|point| number > point.block_number)
                {
                    return Ok(found.cloned());
                }
            }
        }
        Ok(self.store.get(Table::Meta, &key(number))?.map(Bytes::from))
    }

    /// Returns the cached traces of a block, or of one that it has replaced.
    pub fn cached_traces(&self, number: u64) -> Option<Bytes> {
        self.trace_cache.lock().blocks.get(&number).cloned()
    }

    /// Caches the traces of a block, if there is room. Branches, of which there may be thousands, have none.
    pub fn cache_traces(&self, number: u64, traces: Bytes) {
        let mut cache = self.trace_cache.lock();
        if let Some(replaced) = cache.blocks.remove(&number) {
            cache.bytes -= ENTRY_BYTES + replaced.len();
        }
        let bytes = cache.bytes + ENTRY_BYTES + traces.len();
        if bytes <= BUDGET.cache_bytes(CACHE_BYTES_MAX) && self.inherited_bytes.is_none() {
            cache.blocks.insert(number, traces);
            cache.bytes = bytes;
        }
    }

    /// Brings the caches of this chain and of its named chains down to their present limits.
    pub fn trim_caches(&self) {
        let nested = self.nested.lock().clone();
        for archive in nested.iter().filter_map(std::sync::Weak::upgrade) {
            archive.trim_caches();
        }
        self.cache.lock().trim();
        let mut traces = self.trace_cache.lock();
        if traces.bytes > BUDGET.cache_bytes(CACHE_BYTES_MAX) {
            *traces = TraceCache::default();
        }
    }

    /// Removes the cached traces of blocks that are not among `numbers`.
    pub fn keep_cached_traces(&self, numbers: &std::ops::RangeInclusive<u64>) {
        let mut cache = self.trace_cache.lock();
        cache.blocks.retain(|number, _| numbers.contains(number));
        let sizes = cache.blocks.values();
        cache.bytes = sizes.map(|traces| ENTRY_BYTES + traces.len()).sum();
    }
}

/// Removes the stored traces of reverted blocks, and stores those of the layer.
pub(super) fn put(layer: &Layer, store: &dyn Store, batch: &mut Batch) -> Result<(), StoreError> {
    if let Some(point) = layer.revert {
        let (stays, end) = (key(point.block_number), key(u64::MAX));
        let reverted = (Bound::Excluded(&stays[..]), Bound::Included(&end[..]));
        store.each(Table::Meta, reverted, |key, _| {
            batch.delete(Table::Meta, key);
            Ok(())
        })?;
    }
    for (number, traces) in &layer.traces {
        batch.put(Table::Meta, &key(*number), traces.to_vec());
    }
    Ok(())
}
