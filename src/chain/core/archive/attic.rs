//! Keeps what branches still read after the main chain has deleted or replaced it.
//!
//! The attic is a range of keys in the table `Meta`. It has numbered copies, each with the entries of some blocks and
//! versions. Snapshots and backups leave it out, and a copy is deleted when no branch reads it, also after a restart.
//!
//! *Invariant.* Only the holder of the archive's `flushing` lock writes or deletes copies.

use super::{
    Archive, RevertPoint,
    encoding::{Changed, decode_block},
    hold::{Border, Held, Hold},
    horizon::Horizon,
    nested::inner_key,
    rows::{STEP_ROWS, keys_of_block, keys_of_version, next_rows},
    store::{Batch, Entries, Entry, Order, Store, StoreError, Table},
};
use crate::block::HASHES;
use parking_lot::Mutex;
use std::{
    collections::BTreeSet,
    ops::{Bound, ControlFlow},
    sync::{Arc, Weak},
};

/// The beginning of the attic's keys. It sorts behind all other keys of its table.
const PREFIX: &[u8] = b"\xffattic";
/// The number of blocks before its beginning that a branch keeps, with their states, when the main chain is pruned.
pub const BRANCH_KEPT_BLOCKS: u64 = HASHES;

/// Returns the key of an entry in a copy.
pub(super) fn attic_key(copy: u64, table: u8, key: &[u8]) -> Vec<u8> {
    [PREFIX, &copy.to_be_bytes()[..], &[table][..], key].concat()
}

/// Returns whether an entry is in the attic, or in that of a named chain.
pub(super) fn is_in_attic(entry: &Result<Entry, StoreError>) -> bool {
    matches!(entry, Ok((Table::Meta, key, _)) if is_attic_key(key))
}

/// Does the same for a key of [`Table::Meta`].
pub(super) fn is_attic_key(key: &[u8]) -> bool {
    let inner = inner_key(key).filter(|(_, table, _)| *table == Table::Meta as u8);
    inner.map_or(key, |(.., key)| key).starts_with(PREFIX)
}

/// The branches of a store, and their copies.
#[derive(Debug, Default)]
pub(super) struct Attic {
    holds: Mutex<Vec<Weak<Hold>>>,
    /// The copies in the store; `None` before the first look.
    stored: Mutex<Option<BTreeSet<u64>>>,
}

impl Attic {
    /// Adds a branch. `held` runs under the lock with which copies are announced, so that the branch misses none.
    pub(super) fn add(
        self: &Arc<Self>,
        store: &Arc<dyn Store>,
        held: impl FnOnce() -> Held,
    ) -> Arc<Hold> {
        let mut holds = self.holds.lock();
        let hold = Arc::new(Hold {
            store: Arc::clone(store),
            attic: Arc::clone(self),
            held: Mutex::new(held()),
        });
        if holds.len() == holds.capacity() {
            holds.retain(|hold| hold.strong_count() > 0);
        }
        holds.push(Arc::downgrade(&hold));
        hold
    }

    fn each(&self, mut visit: impl FnMut(&mut Held)) {
        self.holds.lock().retain(|hold| {
            let hold = hold.upgrade();
            hold.map(|hold| visit(&mut hold.held.lock())).is_some()
        });
    }

    /// Saves what branches read from `border` on, before it is deleted or replaced.
    pub(super) fn save_from(&self, store: &dyn Store, border: Border) -> Result<(), StoreError> {
        let mut end = Border::default();
        self.each(|held| end = end.highest(held.shared));
        if end.exceeds(border) {
            let copy = self.copy(store, border, end)?;
            self.each(|held| held.detach(border, copy));
        }
        Ok(())
    }

    /// Prepares the branches for the deletion of what is before `horizon`, except for `snapshots`. Their horizons
    /// follow it as far as they may, and the rest is saved.
    pub(super) fn save_before(
        self: &Arc<Self>,
        store: &Arc<dyn Store>,
        horizon: &Horizon,
        snapshots: &Arc<Vec<RevertPoint>>,
    ) -> Result<(), StoreError> {
        self.each(|held| {
            held.swept.version = held.swept.version.max(horizon.version);
            held.swept.snapshots = Arc::clone(snapshots);
            let stripped = horizon.transaction_block.min(held.shared.block);
            held.horizon.transaction_block = held.horizon.transaction_block.max(stripped);
        });
        loop {
            let mut behind = None;
            self.each(|held| {
                if held.can_follow(horizon) {
                    held.horizon = Horizon {
                        transaction_block: held.horizon.transaction_block,
                        ..horizon.clone()
                    };
                } else if behind.is_none() && held.is_reached_by(horizon) {
                    behind = Some(held.clone());
                }
            });
            let Some(before) = behind else {
                return Ok(());
            };
            let after = self.moved(store, &before, horizon)?;
            self.each(|held| {
                if *held == before {
                    held.clone_from(&after);
                }
            });
        }
    }

    /// Returns a branch's hold after the main chain is pruned up to `horizon`.
    fn moved(
        self: &Arc<Self>,
        store: &Arc<dyn Store>,
        held: &Held,
        horizon: &Horizon,
    ) -> Result<Held, StoreError> {
        let history = Archive::over(Arc::new(Hold {
            store: Arc::clone(store),
            attic: Arc::clone(self),
            held: Mutex::new(held.clone()),
        }));
        let (last, mut held) = (held.last_horizon(), held.clone());
        let (block, state_block) = (horizon.block.min(last), horizon.state_block.min(last));
        held.horizon = held.horizon.advanced(block, state_block, &history)?;
        let mut border = Border::TOP;
        if horizon.block > held.horizon.block {
            border.block = held.horizon.block;
        }
        if horizon.version > held.horizon.version {
            border.version = held.horizon.version + 1;
        }
        if held.shared.exceeds(border) {
            let copy = self.copy(&**store, border, held.shared)?;
            held.detach(border, copy);
        }
        Ok(held)
    }

    /// Copies the blocks and versions between two borders, and returns the number of the copy.
    fn copy(&self, store: &dyn Store, from: Border, to: Border) -> Result<u64, StoreError> {
        let copy = self.with_stored(store, |stored| {
            let copy = stored.last().map_or(0, |last| last + 1);
            stored.insert(copy);
            copy
        })?;
        let (mut blocks, mut versions) = (from.block..to.block, from.version..to.version);
        loop {
            let (mut batch, mut keys) = (Batch::default(), Vec::new());
            let mut put = |table: Table, key: &[u8], value: Vec<u8>| {
                batch.put(Table::Meta, &attic_key(copy, table as u8, key), value);
            };
            let before = (blocks.start, versions.start);
            for (number, value) in next_rows(store, Table::Blocks, blocks.clone())? {
                keys.extend(keys_of_block(&decode_block(&value)?));
                put(Table::Blocks, &number.to_be_bytes(), value);
                blocks.start = number + 1;
            }
            for (version, value) in next_rows(store, Table::Changes, versions.clone())? {
                keys.extend(keys_of_version(version, &Changed::decode(&value)?));
                put(Table::Changes, &version.to_be_bytes(), value);
                versions.start = version + 1;
            }
            if before == (blocks.start, versions.start) {
                return Ok(copy);
            }
            for (table, key) in keys {
                if let Some(value) = store.get(table, &key)? {
                    put(table, &key, value);
                }
            }
            store.write(&batch)?;
        }
    }

    /// Deletes some entries of copies that no branch reads, and returns whether there were such copies.
    pub(super) fn clear_some(&self, store: &dyn Store) -> Result<bool, StoreError> {
        let mut unread = self.with_stored(store, |stored| stored.clone())?;
        if !unread.is_empty() {
            self.each(|held| {
                for copy in held.copies.iter().filter_map(|segment| segment.copy) {
                    unread.remove(&copy);
                }
            });
        }
        let (mut batch, mut room, mut cleared) = (Batch::default(), 8 * STEP_ROWS, Vec::new());
        for copy in &unread {
            let (start, end) = (attic_key(*copy, 0, &[]), attic_key(copy + 1, 0, &[]));
            let range = (Bound::Included(&start[..]), Bound::Excluded(&end[..]));
            store.scan(Table::Meta, range, Order::Ascending, &mut |key, _| {
                batch.delete(Table::Meta, key);
                room -= 1;
                if room > 0 {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                }
            })?;
            if room == 0 {
                break;
            }
            cleared.push(*copy);
        }
        if !batch.is_empty() {
            store.write(&batch)?;
        }
        self.with_stored(store, |stored| {
            stored.retain(|copy| !cleared.contains(copy));
        })?;
        Ok(!unread.is_empty())
    }

    /// Saves all that branches read, and returns the entries that must be in a store that replaces this one.
    pub(super) fn save_all(&self, store: &dyn Store) -> Result<Entries, StoreError> {
        self.save_from(store, Border::default())?;
        if self.with_stored(store, |stored| stored.is_empty())? {
            return Ok(Box::new(std::iter::empty()));
        }
        let entries = store.snapshot()?.entries_of(&[Table::Meta])?;
        let is_own = |(_, key, _): &Entry| key.starts_with(PREFIX);
        Ok(Box::new(
            entries.filter(move |entry| entry.as_ref().map_or(true, is_own)),
        ))
    }

    fn with_stored<T>(
        &self,
        store: &dyn Store,
        action: impl FnOnce(&mut BTreeSet<u64>) -> T,
    ) -> Result<T, StoreError> {
        let mut stored = self.stored.lock();
        if stored.is_none() {
            *stored = Some(stored_copies(store)?);
        }
        Ok(action(stored.get_or_insert_default()))
    }
}

/// Returns the numbers of the copies in a store.
fn stored_copies(store: &dyn Store) -> Result<BTreeSet<u64>, StoreError> {
    let mut copies = BTreeSet::new();
    loop {
        let start = attic_key(copies.last().map_or(0, |last| last + 1), 0, &[]);
        let (range, mut found) = ((Bound::Included(&start[..]), Bound::Unbounded), None);
        store.scan(Table::Meta, range, Order::Ascending, &mut |key, _| {
            let number = key.strip_prefix(PREFIX).and_then(<[u8]>::first_chunk::<8>);
            found = number.map(|number| u64::from_be_bytes(*number));
            ControlFlow::Break(())
        })?;
        let Some(copy) = found else {
            return Ok(copies);
        };
        copies.insert(copy);
    }
}

impl Held {
    /// Returns the highest block to which the branch's horizon moves.
    fn last_horizon(&self) -> u64 {
        self.top.block.saturating_sub(BRANCH_KEPT_BLOCKS)
    }

    /// Returns whether a later horizon of the main chain is one of the branch, too.
    fn can_follow(&self, horizon: &Horizon) -> bool {
        let own = &self.horizon;
        horizon.state_block <= self.last_horizon()
            && horizon.state_block < self.shared.block
            && horizon.version < self.shared.version
            && horizon.origin == own.origin
            && horizon.block >= own.block
            && horizon.state_block >= own.state_block
            && horizon.version >= own.version
    }

    /// Returns whether the branch reads anything in the tables that is before `horizon`.
    fn is_reached_by(&self, horizon: &Horizon) -> bool {
        let first_block = self.horizon.block.max(horizon.origin.saturating_add(1));
        first_block < horizon.block.min(self.shared.block)
            || self.horizon.version < horizon.version.min(self.shared.version.saturating_sub(1))
    }
}
