//! Branches of an archive: copies in constant time, which live in memory.
//!
//! A branch reads a snapshot of the store, under copies of the layers, and never flushes. So later changes of the
//! original do not affect it, and both share all code.

use super::{
    Archive, Inner,
    cache::BlockCache,
    layer::Layer,
    store::{Batch, Entry, KeyRange, Order, Store, StoreError, StoreSnapshot, Table, Visit},
};
use parking_lot::{Mutex, RwLock};
use std::{mem, sync::Arc};

/// The memory for a branch's decoded blocks, bytes. There may be thousands of branches.
const CACHE_BYTES: usize = 256 << 10;

impl Archive {
    /// Returns a copy with everything that was appended. As long as it exists, data that this archive deletes or
    /// replaces keeps its disk space. No snapshot may be installed during the call.
    pub fn branch(&self) -> Result<Self, StoreError> {
        let (mut inner, snapshot) = {
            // A flush drops its layer under the write lock, so the layers have all that the snapshot lacks.
            let inner = self.read();
            (Inner::clone(&inner), self.store.snapshot()?)
        };
        inner.installed = 0;
        if inner.frozen.is_none() {
            // With a new active layer, appends need not copy the shared ones.
            inner.frozen = Some(Arc::<Layer>::new(mem::take(&mut inner.active)));
        }
        Ok(Self {
            inherited_bytes: Some(inner.pending_bytes()),
            inner: RwLock::new(inner),
            cache: Mutex::new(BlockCache::with_bytes(CACHE_BYTES)),
            ..Self::new(Arc::new(ReadOnly(snapshot)))
        })
    }

    /// Returns the approximate memory of what a branch has added to its history, bytes; 0 for another archive.
    pub fn branch_bytes(&self) -> usize {
        let inherited = self.inherited_bytes;
        inherited.map_or(0, |bytes| self.pending_bytes().saturating_sub(bytes))
    }
}

/// A read-only store over a snapshot.
#[derive(Debug)]
struct ReadOnly(Arc<dyn StoreSnapshot>);

fn refusal() -> StoreError {
    StoreError::Backend("a branch lives in memory, and is never stored".to_owned())
}

impl Store for ReadOnly {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.0.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.0.scan(table, range, order, visit)
    }

    fn write(&self, _batch: &Batch) -> Result<(), StoreError> {
        Err(refusal())
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        Ok(Arc::clone(&self.0))
    }

    fn replace_all(
        &self,
        _entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        Err(refusal())
    }
}
