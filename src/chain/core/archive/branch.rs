//! Branches of an archive: copies in constant time, which live in memory.
//!
//! A branch reads the original's store through a hold (`hold.rs`), under copies of the layers, and never flushes. So
//! later changes of the original do not affect it, and both share all code. Only pruning does: a branch loses old
//! history with the main chain, except for the last [`super::BRANCH_KEPT_BLOCKS`] blocks before it began.

use super::{
    Archive, Inner, RevertPoint, StateChanges,
    cache::{BlockCache, BorrowedCache},
    encoding::decode_u64,
    hold::{Border, Held, Hold, Swept},
    horizon::Retention,
    layer::Layer,
    store::{Batch, Entry, KeyRange, Order, Store, StoreError, StoreSnapshot, Table, Visit},
};
use crate::block::BlockRecord;
use parking_lot::{Mutex, RwLock};
use std::{
    mem,
    ops::{Bound, ControlFlow},
    sync::Arc,
};

/// The memory for a branch's decoded blocks, bytes. There may be thousands of branches.
const CACHE_BYTES: usize = 256 << 10;

impl Archive {
    /// Returns a copy with everything that was appended. What it needs of the store is deleted after its end. No
    /// snapshot may be installed during the call.
    pub fn branch(&self) -> Result<Self, StoreError> {
        // A flush drops its layer under the write lock, so the layers have all that the store lacks.
        let inner = self.read();
        let hold = if let Some(hold) = &self.hold {
            hold.attic.add(&hold.store, || hold.held.lock().clone())
        } else {
            let reverts = inner.layers().filter_map(|layer| layer.revert);
            let top = reverts
                .map(Border::above)
                .fold(self.stored_top()?, Border::lowest);
            self.attic.add(&self.store, || Held {
                horizon: inner.horizon.clone(),
                top,
                shared: top,
                copies: Vec::new(),
                swept: Swept::default(),
            })
        };
        let mut branch = Self::over(hold).under(Inner::clone(&inner));
        branch.remembered = self.remembered.beside();
        Ok(branch)
    }

    /// Returns a copy for one long read, which not even pruning affects. As long as it exists, data that this archive
    /// deletes or replaces keeps its disk space.
    pub fn pinned(&self) -> Result<Self, StoreError> {
        let locked = self.read();
        let mut inner = Inner::clone(&locked);
        let snapshot = self.store.snapshot()?;
        let borrowed_cache = BorrowedCache::of(&self.cache);
        drop(locked);

        if let Some(hold) = &self.hold {
            inner.horizon = hold.horizon();
        }
        Ok(Self {
            borrowed_cache: Some(borrowed_cache),
            ..Self::new(Arc::new(ReadOnly(snapshot))).under(inner)
        })
    }

    /// Returns the archive of a branch, without layers.
    pub(super) fn over(hold: Arc<Hold>) -> Self {
        Self {
            hold: Some(Arc::clone(&hold)),
            ..Self::new(hold)
        }
    }

    /// Returns this archive under the layers of another one.
    fn under(self, mut inner: Inner) -> Self {
        inner.installed = 0;
        if inner.frozen.is_none() {
            // With a new active layer, appends need not copy the shared ones.
            inner.frozen = Some(Arc::<Layer>::new(mem::take(&mut inner.active)));
        }
        Self {
            inherited_bytes: Some(inner.pending_bytes()),
            inner: RwLock::new(inner),
            cache: Arc::new(Mutex::new(BlockCache::with_bytes(CACHE_BYTES))),
            ..self
        }
    }

    /// Returns the border above everything in the store.
    fn stored_top(&self) -> Result<Border, StoreError> {
        let (all, mut last) = ((Bound::Unbounded, Bound::Unbounded), None);
        self.store
            .scan(Table::Blocks, all, Order::Descending, &mut |key, _| {
                last = Some(decode_u64(Table::Blocks, key));
                ControlFlow::Break(())
            })?;
        let above = |last: Option<u64>| last.map_or(0, |last| last.saturating_add(1));
        Ok(Border {
            block: above(last.transpose()?),
            version: above(self.stored_version()?),
        })
    }

    /// Returns whether this is the archive of a branch.
    pub fn is_branch(&self) -> bool {
        self.hold.is_some()
    }

    /// Returns whether what is appended stays in the memory of this process.
    pub fn is_in_memory(&self) -> bool {
        self.is_branch() || self.store.is_in_memory()
    }

    /// Returns the approximate memory of what a branch has added to its history, bytes; 0 for another archive.
    pub fn branch_bytes(&self) -> usize {
        let inherited = self.inherited_bytes;
        inherited.map_or(0, |bytes| self.pending_bytes().saturating_sub(bytes))
    }
}

impl Hold {
    /// Follows a revert of the branch. `added_again` has its new head if that is pruned, and `chain` is the branch after it.
    pub(super) fn revert(
        &self,
        point: RevertPoint,
        changes: &StateChanges,
        added_again: &[Arc<BlockRecord>],
        chain: Option<&dyn Retention>,
    ) {
        let mut held = self.held.lock();
        held.release(Border::above(point));
        let Some(chain) = chain else { return };
        held.horizon = if point.version == 0 {
            chain.horizon()
        } else {
            // The blocks of a dump may follow a gap.
            let loaded = changes.blocks.first().filter(|block| block.from_dump);
            let first = loaded.map_or(point.block_number, |block| block.first_number());
            let hash = |number| chain.recent_hash(number);
            // A snapshot keeps the state before its block, too.
            let head = added_again
                .last()
                .filter(|_| loaded.is_none() && held.swept.spares(point.version));
            let version = head
                .filter(|head| held.horizon.hides(head.header.number))
                .and_then(|head| head.first_version());
            let mut lowered = held
                .horizon
                .lowered(first, version.unwrap_or(point.version), hash);
            if loaded.is_some() {
                lowered.transaction_block = lowered.transaction_block.min(first);
            }
            lowered
        };
    }
}

/// A read-only store over a snapshot.
#[derive(Debug)]
pub(super) struct ReadOnly(pub(super) Arc<dyn StoreSnapshot>);

pub(super) fn refusal() -> StoreError {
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
