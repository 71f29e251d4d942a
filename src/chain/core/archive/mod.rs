//! The archive: blocks, receipts, indexes, and every earlier value of accounts and slots.
//!
//! Readers see appended data at once, from memory. [`Archive::flush`] writes it later, with the newest checkpoint, in
//! one durable transaction. Until then the replicated log keeps the writes safe: after a crash, the entries since the
//! last checkpoint are applied again.
//!
//! The value of a key at version *v* is the one before its first change in a version above *v*. Without such a change
//! it is the head's value. Versions increase and are never reused, not even after `evm_revert`. A stored change of a
//! reverted version is therefore still correct for every version that is left. The next flush deletes it.
//!
//! A pruned chain has a [`Horizon`]. Reads before it fail, and `sweep.rs` deletes their data in the background.
//!
//! Only versions that a block or a snapshot names are read, so `repeated.rs` leaves out the changes between them.
//!
//! *Invariants.* One caller appends, while any number of readers read and one thread flushes. No lock is held during
//! disk I/O. No read returns a mix of two histories: after a revert below the read's head, it fails with
//! [`StoreError::Stale`].

mod attic;
mod batch;
mod blocks;
mod branch;
mod cache;
mod canonical;
mod codes;
mod encoding;
mod flush;
mod history;
mod hold;
pub(crate) mod horizon;
mod layer;
mod lent;
mod load;
mod memory;
mod nested;
pub(crate) mod packed;
mod remembered;
mod repeated;
mod replaced;
mod rewound;
mod rows;
mod snapshot;
mod spare;
pub(crate) mod store;
mod sweep;
#[cfg(test)]
pub(crate) mod tests;
mod traces;
mod twins;

pub use attic::BRANCH_KEPT_BLOCKS;
pub use blocks::RemovedBlocks;
pub use codes::UnusedCodes;
pub use horizon::{Horizon, Retention};
pub use memory::MemoryStore;
pub use nested::{Nest, NestedStore};
pub use remembered::{CodeWatcher, ContractsChange, REMEMBERED_BYTES_MAX, RememberedSize};
pub use snapshot::ArchiveSnapshot;
pub(crate) use snapshot::REQUESTS;
pub use store::{
    Batch, Entries, Entry, KeyRange, Order, Removal, Store, StoreError, StoreSnapshot, Table, Visit,
};
pub use twins::SharedRows;

use crate::{
    block::BlockRecord,
    facts::Facts,
    pending::PendingBlock,
    state::{State, StateDiff},
};
use alloy::primitives::B256;
use cache::{BlockCache, BorrowedCache};
use layer::{Head, Layer, Lookup};
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::{
    collections::VecDeque,
    io, iter, mem,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

/// The approximate number of unflushed bytes above which [`Archive::append`] flushes before it returns.
pub const MAX_PENDING_BYTES: usize = 256 << 20;
/// The size up to which a checkpoint may be written for any small change.
const SMALL_CHECKPOINT_BYTES: usize = 64 << 10;
/// The time after which a small change is flushed even with a large checkpoint.
pub const MAX_FLUSH_DELAY: Duration = Duration::from_secs(30);
/// The number of newest states that are kept whole for fast reads, at most one per version.
const MAX_RECENT_STATES: usize = 64;
/// The number of accounts and slots in which the recent states may differ, which bounds their memory.
const MAX_RECENT_CHANGES: usize = 32_768;
/// The number of reverted ranges of versions that are kept apart. Older ones are merged.
const MAX_REVERTED_RANGES: usize = 1024;

/// The changes of one applied entry, as the archive stores them.
#[derive(Clone, Debug, Default)]
pub struct StateChanges {
    /// The version of the chain after these changes.
    pub version: u64,
    /// The point to which the archive is reverted before the other changes.
    pub revert: Option<RevertPoint>,
    /// The previous values of everything that changed in the versions after `revert`: one diff per version, ascending.
    /// Version 0 (the genesis) is stored without previous values.
    pub diffs: Vec<(u64, StateDiff)>,
    /// New blocks, ascending.
    pub blocks: Vec<Arc<BlockRecord>>,
    /// The log index of the entry, which is stored with its blocks; 0 for the genesis block.
    pub log_index: u64,
    /// Other hashes that identify transactions, each with the transaction's own hash.
    pub aliases: Vec<(B256, B256)>,
    /// Facts of a fork whose keys were added to the state's trie or removed from it, each with its version.
    pub facts: Vec<(u64, Arc<Facts>)>,
    /// Hashes of transactions that may have called Solidity's console. They are not stored.
    pub console_callers: Vec<B256>,
}

/// The point to which a revert goes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RevertPoint {
    /// The last block that stays.
    pub block_number: u64,
    /// The last version that stays. Versions are never reused.
    pub version: u64,
}

/// The part of a chain that is stored beside accounts, storage and code. It is encoded when it is written.
pub trait Checkpoint: Send + Sync {
    /// Encodes the checkpoint.
    fn encode(&self) -> Vec<u8>;

    /// Encodes the checkpoint without what [`Self::write_parts`] stores.
    fn encode_without_parts(&self) -> Vec<u8> {
        self.encode()
    }

    /// Adds the large parts that `store` lacks to `batch`, as entries of [`Table::Meta`], and deletes outdated ones.
    fn write_parts(&self, _store: &dyn Store, _batch: &mut Batch) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns what the chain needs of its history; `None`: all of it.
    fn retention(&self) -> Option<&dyn Retention> {
        None
    }
}

/// Stores the history of a chain, and serves reads of it.
#[derive(derive_more::Debug)]
#[debug("Archive({:?})", store)]
pub struct Archive {
    store: Arc<dyn Store>,
    inner: RwLock<Inner>,
    cache: Arc<Mutex<BlockCache>>,
    /// The cache of the archive of which this one is a [pinned](Self::pinned) copy.
    borrowed_cache: Option<BorrowedCache>,
    /// Held during writes to the store.
    flushing: Mutex<()>,
    /// The state in the store, once it was loaded or written. A flush writes its differences from the head.
    stored_state: Mutex<Option<State>>,
    /// The number of reverts and installed snapshots. It changes under `inner`'s lock only.
    epoch: AtomicU64,
    /// The size of the last checkpoint, which each flush writes anew.
    checkpoint_bytes: AtomicUsize,
    /// The unflushed bytes with which a branch began; `None`: this archive is no branch.
    inherited_bytes: Option<usize>,
    pending_block: PendingBlock,
    replaced: Mutex<replaced::ReplacedBlocks>,
    /// The store of a branch, which also has its horizon.
    hold: Option<Arc<hold::Hold>>,
    attic: Arc<attic::Attic>,
    sweeper: Mutex<sweep::Sweeper>,
    /// Whether the store is known to have no entries of named chains that have ended.
    lacks_ended: AtomicBool,
    shared_rows: std::sync::OnceLock<SharedRows>,
    /// See [`Self::lend_state`].
    lent_state: Mutex<Option<State>>,
    /// The archives of the named chains in memory, which are swept with this one.
    nested: Mutex<Vec<std::sync::Weak<Self>>>,
    trace_cache: Mutex<traces::TraceCache>,
    remembered: remembered::Remembered,
}

/// The data in memory above the store.
#[derive(Clone, Default)]
struct Inner {
    active: Layer,
    frozen: Option<Arc<Layer>>,
    /// Reverted versions, ascending.
    reverted: VecDeque<Range<u64>>,
    /// The epoch that began with the last installed snapshot. Older readers get [`StoreError::Stale`].
    installed: u64,
    recent: VecDeque<Recent>,
    rewound: rewound::Rewound,
    horizon: Horizon,
    /// The chain's version after the last entry that removed blocks or versions.
    reverted_at: u64,
    /// The chain's version after the last entry that moved the horizon.
    pruned_at: u64,
    /// The bytes of all codes that were appended since the start.
    code_bytes: u64,
}

/// The whole state at a recent version.
#[derive(Clone)]
struct Recent {
    version: u64,
    state: State,
    /// The number of keys in which it differs from the state before.
    changed_keys: usize,
}

impl Archive {
    /// Creates an archive over a store, which is empty or holds an older archive.
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self {
            store,
            inner: RwLock::default(),
            cache: Arc::default(),
            borrowed_cache: None,
            flushing: Mutex::default(),
            stored_state: Mutex::default(),
            epoch: AtomicU64::new(0),
            checkpoint_bytes: AtomicUsize::new(0),
            inherited_bytes: None,
            pending_block: PendingBlock::default(),
            replaced: Mutex::default(),
            hold: None,
            attic: Arc::default(),
            sweeper: Mutex::default(),
            lacks_ended: AtomicBool::new(false),
            shared_rows: std::sync::OnceLock::new(),
            lent_state: Mutex::default(),
            nested: Mutex::default(),
            trace_cache: Mutex::default(),
            remembered: remembered::Remembered::default(),
        }
    }

    /// Appends the changes of an entry; `head` is the state after it. Readers see them at once. They are on disk after
    /// the next [`Archive::flush`], which this method calls if more than [`MAX_PENDING_BYTES`] are unflushed. Returns
    /// the kept blocks that `revert` removed, or `None` if they are too large. If that flush fails, the changes
    /// are appended all the same.
    pub fn append(
        &self,
        changes: &StateChanges,
        head: &State,
        checkpoint: Arc<dyn Checkpoint>,
    ) -> Result<Option<RemovedBlocks>, StoreError> {
        let removed = match changes.revert {
            Some(point) => self.blocks_above(point.block_number)?,
            None => Some(Vec::new()),
        };
        let cut = changes
            .revert
            .map(|point| self.last_records(point.block_number));
        let (last_records, their_log_index) = cut.transpose()?.unwrap_or_default();
        if changes.revert.is_some() {
            self.pending_block.clear();
        }
        let diffs = self.first_changes(changes, checkpoint.retention())?;
        let head = Head {
            state: head.clone(),
            version: changes.version,
            checkpoint,
        };
        let pending = {
            let mut inner = self.write();
            if let Some(point) = changes.revert {
                self.epoch.fetch_add(1, Ordering::AcqRel);
                inner.reverted_at = changes.version;
                inner.revert(point, changes.first_version());
                if let Some(hold) = &self.hold {
                    hold.revert(point, changes, &last_records, head.checkpoint.retention());
                }
                let mut cache = self.cache.lock();
                cache.remove_above(point.block_number);
                for block in last_records {
                    inner.active.add_block(&block, their_log_index);
                    cache.insert(block);
                }
            }
            if let Some(chain) = head.checkpoint.retention() {
                let horizon = chain.horizon();
                if !horizon.begins_as(&inner.horizon) {
                    inner.pruned_at = changes.version;
                }
                inner.horizon = horizon;
            }
            inner.keep_recent(changes, &head.state);
            let codes = changes
                .diffs
                .iter()
                .flat_map(|(_, diff)| diff.codes.values());
            inner.code_bytes += codes.map(|code| code.len() as u64).sum::<u64>();
            inner
                .active
                .add(changes, diffs.as_ref().unwrap_or(&changes.diffs), head);
            inner.pending_bytes()
        };
        self.remembered.report_codes(changes);
        if !changes.blocks.is_empty() {
            let mut cache = self.cache.lock();
            changes
                .blocks
                .iter()
                .for_each(|block| cache.insert(Arc::clone(block)));
        }
        if pending > MAX_PENDING_BYTES && self.inherited_bytes.is_none() {
            self.flush()?;
        }
        Ok(removed)
    }

    /// Returns whether blocks or versions were removed after the chain had this version. A read of that chain may then
    /// have mixed two histories, unless it used a [pinned](Self::pinned) archive for which this is `false`.
    pub fn is_reverted_since(&self, version: u64) -> bool {
        self.read().reverted_at > version
    }

    /// Returns whether the horizon has moved after the chain had this version.
    pub fn is_pruned_since(&self, version: u64) -> bool {
        self.read().pruned_at > version
    }

    /// Returns the cache of the pending block, which all readers of the chain share.
    pub fn pending_block(&self) -> &PendingBlock {
        &self.pending_block
    }

    /// Returns the approximate number of unflushed bytes.
    pub fn pending_bytes(&self) -> usize {
        self.read().pending_bytes()
    }

    /// Flushes if enough data is pending. A large checkpoint is written only with at least as much other data, or after
    /// [`MAX_FLUSH_DELAY`]. `waited`: the time since the last flush. Returns whether it flushed.
    pub fn flush_if_due(&self, waited: Duration) -> Result<bool, StoreError> {
        let checkpoint_bytes = self.checkpoint_bytes.load(Ordering::Relaxed);
        let is_due = checkpoint_bytes <= SMALL_CHECKPOINT_BYTES
            || self.pending_bytes() >= checkpoint_bytes
            || waited >= MAX_FLUSH_DELAY;
        if is_due {
            self.flush()?;
        }
        Ok(is_due)
    }

    /// Writes everything that was appended, and the newest checkpoint, in one durable transaction. The data stays
    /// readable meanwhile. After an error, the next flush writes it. A step of [`Archive::sweep`] follows.
    pub fn flush(&self) -> Result<(), StoreError> {
        let _one = self.flushing.lock();
        self.write_layers()?;
        self.sweep_step().map(drop)
    }

    /// Writes the layers. The caller holds the `flushing` lock.
    fn write_layers(&self) -> Result<(), StoreError> {
        // The rest of a failed flush.
        let left = self.read().frozen.clone();
        if let Some(left) = left {
            self.write_layer(&left)?;
        }
        let layer = {
            let mut inner = self.write();
            if inner.active.head.is_none() {
                return Ok(());
            }
            let layer = Arc::new(mem::take(&mut inner.active));
            inner.frozen = Some(Arc::clone(&layer));
            layer
        };
        self.write_layer(&layer)
    }

    fn write_layer(&self, layer: &Layer) -> Result<(), StoreError> {
        if let Some(head) = &layer.head {
            let checkpoint = head.checkpoint.encode_without_parts();
            let bytes = checkpoint.len();
            let stored = self.stored_state.lock().clone();
            let mut batch = flush::batch(
                layer,
                head,
                checkpoint,
                &*self.store,
                stored,
                self.shared_rows.get(),
            )?;
            head.checkpoint.write_parts(&*self.store, &mut batch)?;
            if self.inherited_bytes.is_none() {
                self.attic.save_from(&*self.store, layer.replaces_from())?;
            }
            (self.remembered).add_to(&mut batch, head.version, &*self.store)?;
            self.store.write(&batch)?;
            self.lacks_ended.store(false, Ordering::Relaxed);
            *self.stored_state.lock() = Some(head.state.clone());
            self.remembered.written(head.version);
            if let Some(chain) = head.checkpoint.retention() {
                self.sweeper.lock().follow(chain, layer.revert);
            }
            self.checkpoint_bytes.store(bytes, Ordering::Relaxed);
        }
        let written = self.write().frozen.take();
        // Free the memory after the lock is released.
        drop(written);
        Ok(())
    }

    /// Returns a snapshot of the data on disk, without what was appended since the last flush. Its content is read only
    /// with its chunks. As long as it exists, deleted and replaced data keeps its disk space.
    pub fn snapshot(&self) -> Result<ArchiveSnapshot, StoreError> {
        Ok(ArchiveSnapshot::new(self.store.snapshot()?))
    }

    /// Replaces all data by a snapshot from [`ArchiveSnapshot::chunks`], atomically, also in a crash. Unflushed data is
    /// lost. [`Archive::load`] then returns the new state, and older heads are invalid.
    pub fn install(
        &self,
        chunks: impl Iterator<Item = io::Result<Vec<u8>>>,
    ) -> Result<(), StoreError> {
        self.replace(&mut snapshot::entries(chunks))
    }

    /// Installs a snapshot if `check` accepts its checkpoint. Otherwise nothing changes.
    pub fn install_checked(
        &self,
        chunks: impl Iterator<Item = io::Result<Vec<u8>>>,
        mut check: impl FnMut(&[u8]) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut checked = snapshot::entries(chunks).map(|entry| {
            let (table, key, value) = entry?;
            if snapshot::is_checkpoint(table, &key) {
                check(&value)?;
            }
            Ok((table, key, value))
        });
        self.replace(&mut checked)
    }

    fn replace(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        let _one = self.flushing.lock();
        let mut entries = entries.chain(self.attic.save_all(&*self.store)?);
        // Readers would otherwise see a mix of two histories.
        let before = {
            let mut inner = self.write();
            self.epoch.fetch_add(1, Ordering::AcqRel);
            self.cache.lock().clear();
            (
                mem::replace(&mut inner.reverted, iter::once(0..u64::MAX).collect()),
                mem::replace(&mut inner.reverted_at, u64::MAX),
            )
        };
        *self.stored_state.lock() = None;
        let installed = self
            .store
            .replace_all(&mut entries)
            .and_then(|()| self.stored_version());
        let mut inner = self.write();
        match installed {
            Ok(version) => {
                *inner = Inner {
                    reverted: iter::once(0..version.unwrap_or(0)).collect(),
                    reverted_at: version.unwrap_or(0),
                    installed: self.epoch.fetch_add(1, Ordering::AcqRel) + 1,
                    // It is nearer to the new one than none is, until the chain is restored.
                    horizon: inner.horizon.clone(),
                    ..Inner::default()
                };
                self.cache.lock().clear();
                *self.sweeper.lock() = sweep::Sweeper::default();
                self.remembered.replaced();
                self.lacks_ended.store(false, Ordering::Relaxed);
                Ok(())
            }
            Err(error) => {
                (inner.reverted, inner.reverted_at) = before;
                Err(error)
            }
        }
    }

    fn read(&self) -> RwLockReadGuard<'_, Inner> {
        self.inner.read()
    }

    fn write(&self) -> RwLockWriteGuard<'_, Inner> {
        self.inner.write()
    }
}

impl StateChanges {
    /// Adds the facts that came after a version to which the state reverts. They may enter its trie only now.
    pub(crate) fn add_later_facts(&mut self, state: &State, version: u64) {
        let later = state.facts().filter(|(learned, _)| *learned > version);
        self.facts.extend(later);
    }

    /// Returns the lowest version after the revert. The genesis block has version 0, also if it is stored again.
    fn first_version(&self) -> u64 {
        let diffs = self.diffs.iter().map(|(version, _)| *version);
        let blocks = self.blocks.iter().map(|block| block.version);
        let versions = diffs.chain(blocks).filter(|version| *version > 0);
        versions.fold(self.version, u64::min)
    }
}

/// Returns the last version below a layer that the layer does not revert.
fn last_kept_version(layer: &Layer) -> u64 {
    layer.revert.map_or(u64::MAX, |point| point.version)
}

impl Inner {
    /// Returns the layers, the lower one first.
    fn layers(&self) -> impl Iterator<Item = &Layer> {
        self.frozen.as_deref().into_iter().chain([&self.active])
    }

    /// Returns the layers, each with its last version up to `until` that the layer above does not revert. A fork has no
    /// values from before it, so a reader of the genesis block must not meet those of a fork that was reset.
    fn layers_until(&self, until: u64) -> impl Iterator<Item = (&Layer, u64)> {
        let of_frozen = until.min(last_kept_version(&self.active));
        let frozen = self.frozen.as_deref();
        let frozen = frozen.into_iter().map(move |layer| (layer, of_frozen));
        frozen.chain([(&self.active, until)])
    }

    /// Returns the last version up to `until` in the store that the layers do not revert.
    fn stored_until(&self, until: u64) -> u64 {
        self.layers().map(last_kept_version).fold(until, u64::min)
    }

    /// Returns a block of the layers. The upper layer takes precedence.
    fn block(&self, number: u64) -> Lookup<Arc<BlockRecord>> {
        match self.active.block(number) {
            Lookup::Below => self
                .frozen
                .as_ref()
                .map_or(Lookup::Below, |layer| layer.block(number)),
            found => found,
        }
    }

    fn pending_bytes(&self) -> usize {
        self.layers().map(|layer| layer.bytes).sum()
    }

    fn revert(&mut self, point: RevertPoint, first_version: u64) {
        self.active.revert(point);
        self.recent.retain(|recent| recent.version <= point.version);
        self.rewound.revert(point.version);
        // Ranges above the point are contained in the new one.
        self.reverted
            .retain(|reverted| reverted.start <= point.version);
        self.reverted.push_back(point.version + 1..first_version);
        if self.reverted.len() > MAX_REVERTED_RANGES
            && let Some(oldest) = self.reverted.pop_front()
            && let Some(next) = self.reverted.front_mut()
        {
            next.start = oldest.start;
        }
    }

    /// Keeps the state of this version for fast reads.
    fn keep_recent(&mut self, changes: &StateChanges, state: &State) {
        let count = |(_, diff): &(u64, StateDiff)| diff.accounts.len() + diff.storage.len();
        let changed_keys = changes.diffs.iter().map(count).sum();
        self.recent.push_back(Recent {
            version: changes.version,
            state: state.clone(),
            changed_keys,
        });
        // The oldest state keeps the values alive that the next one changed.
        let mut held: usize = self
            .recent
            .iter()
            .skip(1)
            .map(|recent| recent.changed_keys)
            .sum();
        while self.recent.len() > MAX_RECENT_STATES || held > MAX_RECENT_CHANGES {
            self.recent.pop_front();
            held -= self.recent.front().map_or(0, |recent| recent.changed_keys);
        }
    }

    fn is_reverted(&self, version: u64) -> bool {
        self.reverted
            .iter()
            .any(|reverted| reverted.contains(&version))
    }
}
