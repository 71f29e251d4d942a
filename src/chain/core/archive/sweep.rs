//! Deletes the history before the horizon from the store, a step at a time.
//!
//! A snapshot before the horizon keeps its block, and the versions from that block up to its own. Of the versions after
//! it, it keeps only the first previous value of each key: that takes the next state that is kept back to its own. A
//! fork keeps the same since its beginning, because its reads ask whether a key has ever changed.
//!
//! *Invariants.* Only what the stored checkpoint does not need is deleted, so a crash between two steps is harmless.
//! The result depends on that checkpoint alone, not on the steps, so the backups of all members are equal.

use super::{
    Archive, ArchiveSnapshot, RevertPoint,
    encoding::{
        Changed, account_history_key, corrupt, decode_block, decode_place, decode_places,
        decode_u64, decode_value, encode_places, slot_history_key,
    },
    horizon::{Horizon, Retention},
    rows::{keys_of_block, next_rows},
    store::{Batch, Store, StoreError, Table},
};
use alloy::primitives::{Address, U256, map::HashSet};
use std::{mem, sync::Arc};

/// What the stored checkpoint needs, and how much of the rest is deleted.
#[derive(Default)]
pub(super) struct Sweeper {
    horizon: Horizon,
    /// The snapshots before the horizon, ascending.
    snapshots: Arc<Vec<RevertPoint>>,
    forked_at: Option<u64>,
    done: Done,
}

/// The progress of the deletion. Starting again is always correct.
#[derive(Default)]
struct Done {
    /// The lowest block that was not looked at.
    next_block: u64,
    /// The lowest block that may still have pruned transactions.
    next_whole: u64,
    /// The highest version that was looked at.
    version: u64,
    /// The version of the last snapshot before it, or else that of the fork.
    base: Option<u64>,
    /// The accounts that have changed since `base`.
    accounts: HashSet<Address>,
    /// The slots that have changed since `base`.
    slots: HashSet<(Address, U256)>,
}

impl Archive {
    /// Deletes some of the pruned history, of what ended branches have kept, and of ended chains. Returns whether more may be left. Each
    /// flush does one such step.
    pub fn sweep(&self) -> Result<bool, StoreError> {
        let _one = self.flushing.lock();
        Ok(self.sweep_step()? | self.sweep_nested()?)
    }

    /// Returns whether the store has no pruned history left.
    pub fn is_swept(&self) -> bool {
        self.sweeper
            .try_lock()
            .is_some_and(|sweeper| !sweeper.has_work())
    }

    /// Flushes, deletes all pruned history, and returns a snapshot of the rest.
    pub fn swept_snapshot(&self) -> Result<ArchiveSnapshot, StoreError> {
        let _one = self.flushing.lock();
        self.write_layers()?;
        while self.sweep_step()? | self.sweep_nested()? {}
        self.snapshot()
    }

    /// Does one step. The caller holds the `flushing` lock.
    pub(super) fn sweep_step(&self) -> Result<bool, StoreError> {
        if self.inherited_bytes.is_some() {
            return Ok(false);
        }
        let has_copies = self.attic.clear_some(&*self.store)? | self.sweep_ended()?;
        let mut sweeper = self.sweeper.lock();
        if !sweeper.has_work() {
            return Ok(has_copies);
        }
        self.attic
            .save_before(&self.store, &sweeper.horizon, &sweeper.snapshots)?;
        // After an error, the sweep starts again.
        let mut done = mem::take(&mut sweeper.done);
        let mut batch = Batch::default();
        // Both change the index of transactions, and neither sees the other's batch.
        if sweeper.first_block(&done) < sweeper.horizon.block {
            sweeper.delete_blocks(&*self.store, &mut done, &mut batch)?;
        } else {
            sweeper.delete_transactions(&*self.store, &mut done, &mut batch)?;
        }
        sweeper.delete_versions(&*self.store, &mut done, &mut batch)?;
        if !batch.is_empty() {
            self.store.write(&batch)?;
        }
        sweeper.done = done;
        Ok(has_copies || sweeper.has_work())
    }
}

impl Sweeper {
    /// Follows a checkpoint that was just stored, after this revert.
    pub(super) fn follow(&mut self, chain: &dyn Retention, revert: Option<RevertPoint>) {
        let horizon = chain.horizon();
        let snapshots = chain.snapshots_below(horizon.state_block);
        let is_undone = |point: RevertPoint| {
            point.version < self.done.version || point.block_number <= self.done.next_block
        };
        if revert.is_some_and(is_undone) || !snapshots.starts_with(self.snapshots.as_slice()) {
            self.done = Done::default();
        }
        let stays = revert.map_or(u64::MAX, |point| point.block_number);
        self.done.next_whole = self.done.next_whole.min(stays);
        (self.horizon, self.snapshots) = (horizon, Arc::new(snapshots));
        self.forked_at = chain.forked_at();
    }

    fn has_work(&self) -> bool {
        self.first_block(&self.done) < self.horizon.block
            || self.done.next_whole < self.horizon.transaction_block
            || self.done.version < self.horizon.version
    }

    fn first_block(&self, done: &Done) -> u64 {
        done.next_block.max(self.horizon.origin.saturating_add(1))
    }

    fn keeps_block(&self, number: u64) -> bool {
        let snapshots = &self.snapshots;
        let of_snapshot = snapshots.binary_search_by_key(&number, |point| point.block_number);
        !self.horizon.hides(number) || of_snapshot.is_ok()
    }

    fn delete_blocks(
        &self,
        store: &dyn Store,
        done: &mut Done,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let numbers = self.first_block(done)..self.horizon.block;
        let rows = next_rows(store, Table::Blocks, numbers)?;
        done.next_block = rows.last().map_or(self.horizon.block, |row| row.0 + 1);
        for (number, value) in rows {
            if !self.keeps_block(number) {
                batch.delete(Table::Blocks, &number.to_be_bytes());
                self.delete_keys(keys_of_block(&decode_block(&value)?), store, batch)?;
            }
        }
        Ok(())
    }

    /// Writes blocks again without their transactions.
    fn delete_transactions(
        &self,
        store: &dyn Store,
        done: &mut Done,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let end = self.horizon.transaction_block;
        let rows = next_rows(store, Table::Blocks, done.next_whole..end)?;
        done.next_whole = rows.last().map_or(end, |row| row.0 + 1);
        for (number, value) in rows {
            let block = decode_block(&value)?;
            if !block.transactions.is_empty() {
                let mut keys = keys_of_block(&block);
                keys.retain(|(table, _)| ![Table::BlockNumbers, Table::LogIndexes].contains(table));
                self.delete_keys(keys, store, batch)?;
                batch.put(
                    Table::Blocks,
                    &number.to_be_bytes(),
                    block.stripped().encode(),
                );
            }
        }
        Ok(())
    }

    /// Deletes entries of indexes, unless a kept block needs them, too.
    fn delete_keys(
        &self,
        keys: Vec<(Table, Vec<u8>)>,
        store: &dyn Store,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let is_whole =
            |number| self.keeps_block(number) && number >= self.horizon.transaction_block;
        for (table, key) in keys {
            let Some(value) = store.get(table, &key)? else {
                continue;
            };
            let is_needed = match table {
                Table::Transactions => {
                    let mut places = decode_places(&value)?;
                    places.retain(|(number, _)| is_whole(*number));
                    let is_needed = !places.is_empty();
                    batch.put(table, &key, encode_places(places));
                    is_needed
                }
                Table::Blobs => is_whole(decode_place(&value)?.0),
                Table::BlockNumbers => self.keeps_block(decode_u64(table, &value)?),
                _ => false,
            };
            if !is_needed {
                batch.delete(table, &key);
            }
        }
        Ok(())
    }

    fn delete_versions(
        &self,
        store: &dyn Store,
        done: &mut Done,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let versions = done.version + 1..self.horizon.version + 1;
        let rows = next_rows(store, Table::Changes, versions)?;
        done.version = rows.last().map_or(self.horizon.version, |row| row.0);
        // The next snapshot, by its index, with the last version before its block.
        let mut next: Option<(usize, u64)> = None;
        for (version, value) in rows {
            let snapshots = &self.snapshots;
            let index = snapshots.partition_point(|point| point.version < version);
            if next.is_none_or(|(known, _)| known != index) {
                next = Some((index, first_version(snapshots.get(index), store)?));
            }
            if next.is_some_and(|(_, first)| version > first) {
                continue;
            }
            let base = snapshots[..index].last().map(|point| point.version);
            let base = base.or(self.forked_at.filter(|first| *first < version));
            if mem::replace(&mut done.base, base) != base {
                (done.accounts, done.slots) = (HashSet::default(), HashSet::default());
            }
            let changed = Changed::decode(&value)?;
            let left = self.fold(version, &changed, store, done, batch)?;
            if left == Changed::default() {
                batch.delete(Table::Changes, &version.to_be_bytes());
            } else if left != changed {
                batch.put(Table::Changes, &version.to_be_bytes(), left.encode());
            }
        }
        Ok(())
    }

    /// Deletes the previous values of a version that are not the first since `done.base`, and returns the others.
    fn fold(
        &self,
        version: u64,
        changed: &Changed,
        store: &dyn Store,
        done: &mut Done,
        batch: &mut Batch,
    ) -> Result<Changed, StoreError> {
        let (has_base, mut left) = (done.base.is_some(), Changed::default());
        for address in changed.accounts.iter().copied() {
            if has_base && done.accounts.insert(address) {
                left.accounts.push(address);
            } else {
                let key = account_history_key(address, version);
                batch.delete(Table::AccountHistory, &key);
            }
        }
        for (index, (address, slot)) in changed.slots.iter().copied().enumerate() {
            let stays = has_base && done.slots.insert((address, slot));
            left.slots.extend(stays.then_some((address, slot)));
            if let Some(value) = changed.values.get(index) {
                left.values.extend(stays.then_some(*value));
                continue;
            }
            let key = slot_history_key(address, slot, version);
            // Only a fork reads these values by key.
            if stays && self.forked_at.is_some() {
                continue;
            }
            if stays {
                let value = store.get(Table::SlotHistory, &key)?;
                let missing = || corrupt(Table::SlotHistory, "a value is missing");
                let value = decode_value(Table::SlotHistory, &value.ok_or_else(missing)?)?;
                left.values.push(value);
            }
            batch.delete(Table::SlotHistory, &key);
        }
        Ok(left)
    }
}

/// Returns the lowest version that a snapshot keeps whole; without a snapshot, the highest number.
fn first_version(snapshot: Option<&RevertPoint>, store: &dyn Store) -> Result<u64, StoreError> {
    let Some(snapshot) = snapshot else {
        return Ok(u64::MAX);
    };
    let block = store.get(Table::Blocks, &snapshot.block_number.to_be_bytes())?;
    let block = block.map(|bytes| decode_block(&bytes)).transpose()?;
    let first = block.and_then(|block| block.first_version());
    Ok(first.unwrap_or(snapshot.version))
}
