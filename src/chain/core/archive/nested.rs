//! Keeps the tables of named chains in the main chain's store, as ranges of keys in [`Table::Meta`].
//!
//! So a named chain has no file, and the snapshots and backups of the main chain contain it.
//!
//! ```text
//! "chains/" number table key       an entry of a chain
//! "chains/" number 0xff            the size of its entries
//! "chains/" u64::MAX number        a chain that has ended, and whose entries are still to be deleted
//! ```

use super::{
    Archive,
    attic::is_attic_key,
    encoding::{corrupt, decode_u64, meta},
    packed::unpack,
    rows::STEP_ROWS,
    snapshot,
    store::{
        Batch, Entries, Entry, KeyRange, Order, Store, StoreError, StoreSnapshot, Table, Visit,
    },
};
use parking_lot::RecursiveRwLock;
use std::{
    collections::{BTreeMap, VecDeque},
    ops::{Bound, ControlFlow},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

const PREFIX: &[u8] = b"chains/";
/// Takes the place of a table in the key of a chain's size. It sorts behind the chain's entries.
const SIZE: u8 = 0xff;
/// Takes the place of a chain's number in the keys of ended chains.
const ENDED: u64 = u64::MAX;

fn outer_key(number: u64, table: u8, key: &[u8]) -> Vec<u8> {
    [PREFIX, &number.to_be_bytes(), &[table], key].concat()
}

/// Returns the chain, the table and the key of an entry in the outer store.
pub(super) fn inner_key(key: &[u8]) -> Option<(u64, u8, &[u8])> {
    let (number, rest) = key.strip_prefix(PREFIX)?.split_first_chunk()?;
    let (table, key) = rest.split_first()?;
    Some((u64::from_be_bytes(*number), *table, key))
}

/// Reads a range of the outer store's [`Table::Meta`].
type OuterScan<'a> = &'a dyn Fn(KeyRange<'_>, Visit<'_>) -> Result<(), StoreError>;

fn scan(
    outer: OuterScan<'_>,
    (number, table): (u64, Table),
    range: KeyRange<'_>,
    visit: Visit<'_>,
) -> Result<(), StoreError> {
    let bound = |bound: Bound<&[u8]>, open| match bound {
        Bound::Unbounded => open,
        bound => bound.map(|key| outer_key(number, table as u8, key)),
    };
    let [first, next] = [0, 1].map(|step| outer_key(number, table as u8 + step, &[]));
    let skipped = first.len();
    let bounds = [
        bound(range.0, Bound::Included(first)),
        bound(range.1, Bound::Excluded(next)),
    ];
    let [start, end] = bounds
        .each_ref()
        .map(|bound| bound.as_ref().map(Vec::as_slice));
    let mut unpacked = Ok(());
    outer((start, end), &mut |key, value| match unpack(table, value) {
        Ok(value) => visit(&key[skipped..], &value),
        Err(error) => {
            unpacked = Err(error);
            ControlFlow::Break(())
        }
    })?;
    unpacked
}

fn unpacked(table: Table, stored: Option<&[u8]>) -> Result<Option<Vec<u8>>, StoreError> {
    let value = stored.map(|stored| unpack(table, stored));
    Ok(value.transpose()?.map(Into::into))
}

/// The store of a named chain.
#[derive(Debug)]
pub struct NestedStore {
    outer: Arc<dyn Store>,
    number: u64,
    bytes: AtomicU64,
    /// Locked during each access, so that none follows [`Self::close`].
    is_closed: RecursiveRwLock<bool>,
}

impl NestedStore {
    /// Returns the size of the stored keys and values, without what branches hold.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the stored checkpoint; `None` before the first flush.
    pub fn checkpoint(&self) -> Result<Option<Vec<u8>>, StoreError> {
        self.get(Table::Meta, meta::CHECKPOINT)
    }

    /// Lets all further accesses fail, because the range may get another writer.
    pub fn close(&self) {
        *self.is_closed.write() = true;
    }

    /// Returns whether [`Self::close`] was called.
    pub fn is_closed(&self) -> bool {
        *self.is_closed.read()
    }

    /// Deletes all entries. A crash may have left those of a chain whose creation is applied again.
    pub fn clear(&self) -> Result<(), StoreError> {
        while delete_some(&*self.outer, self.number, Batch::default())? {}
        self.bytes.store(0, Ordering::Relaxed);
        Ok(())
    }

    fn open<T>(&self, access: impl FnOnce() -> Result<T, StoreError>) -> Result<T, StoreError> {
        // The visitor of a scan may read, too.
        let is_closed = self.is_closed.read();
        if *is_closed {
            Err(StoreError::Stale)
        } else {
            access()
        }
    }

    /// Returns the changes of a batch by their outer keys, with its removals spelled out.
    fn changes(&self, batch: &Batch) -> Result<BTreeMap<Vec<u8>, Option<Vec<u8>>>, StoreError> {
        let mut changes = BTreeMap::new();
        let key_of = |table: Table, key: &[u8]| outer_key(self.number, table as u8, key);
        for removal in batch.removals() {
            let above = (Bound::Excluded(&removal.above[..]), Bound::Unbounded);
            (self as &dyn Store).each(removal.table, above, |key, value| {
                changes.insert(key_of(removal.table, key), None);
                for (table, key) in (removal.dependents)(key, value)? {
                    changes.insert(key_of(table, &key), None);
                }
                Ok(())
            })?;
        }
        for table in Table::ALL {
            for (key, value) in batch.changes(table) {
                changes.insert(key_of(table, key), value.map(<[u8]>::to_vec));
            }
        }
        Ok(changes)
    }
}

impl Store for NestedStore {
    fn is_in_memory(&self) -> bool {
        self.outer.is_in_memory()
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let key = outer_key(self.number, table as u8, key);
        unpacked(
            table,
            self.open(|| self.outer.get(Table::Meta, &key))?.as_deref(),
        )
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let outer: OuterScan<'_> =
            &|range, visit| self.outer.scan(Table::Meta, range, order, visit);
        self.open(|| scan(outer, (self.number, table), range, visit))
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        self.open(|| {
            let (before, mut outer, mut bytes) =
                (self.outer.snapshot()?, Batch::default(), self.bytes());
            for (key, value) in self.changes(batch)? {
                if !is_attic_key(&key) {
                    let size = |value: Option<&Vec<u8>>| {
                        value.map_or(0, |value| (key.len() + value.len()) as u64)
                    };
                    let old = before.get(Table::Meta, &key)?;
                    bytes = (bytes + size(value.as_ref())).saturating_sub(size(old.as_ref()));
                }
                match value {
                    Some(value) => outer.put(Table::Meta, &key, value),
                    None => outer.delete(Table::Meta, &key),
                }
            }
            // A snapshot keeps the pages that the write frees.
            drop(before);
            outer.put(
                Table::Meta,
                &outer_key(self.number, SIZE, &[]),
                bytes.to_be_bytes().into(),
            );
            self.outer.write(&outer)?;
            self.bytes.store(bytes, Ordering::Relaxed);
            Ok(())
        })
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        let (outer, number) = (self.open(|| self.outer.snapshot())?, self.number);
        Ok(Arc::new(NestedSnapshot { outer, number }))
    }

    fn replace_all(
        &self,
        _entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        Err(StoreError::Backend(
            "a named chain is replaced with the main chain".to_owned(),
        ))
    }
}

#[derive(Clone, Debug)]
struct NestedSnapshot {
    outer: Arc<dyn StoreSnapshot>,
    number: u64,
}

impl NestedSnapshot {
    /// Returns the entries of a table, which are read a step at a time.
    fn rows(self, table: Table) -> impl Iterator<Item = Result<Entry, StoreError>> + Send {
        let (mut rows, mut start) = (VecDeque::<Entry>::new(), Some(Bound::<Vec<u8>>::Unbounded));
        std::iter::from_fn(move || {
            if rows.is_empty() {
                let from = start.take()?;
                let range = (from.as_ref().map(Vec::as_slice), Bound::Unbounded);
                let read = self.scan(table, range, Order::Ascending, &mut |key, value| {
                    rows.push_back((table, key.to_vec(), value.to_vec()));
                    until(rows.len(), STEP_ROWS)
                });
                if let Err(error) = read {
                    return Some(Err(error));
                }
                start = rows.back().map(|(_, key, _)| Bound::Excluded(key.clone()));
            }
            rows.pop_front().map(Ok)
        })
    }
}

impl StoreSnapshot for NestedSnapshot {
    fn entries(&self) -> Result<Entries, StoreError> {
        self.entries_of(&Table::ALL)
    }

    fn entries_of(&self, tables: &[Table]) -> Result<Entries, StoreError> {
        let tables: Vec<_> = tables
            .iter()
            .map(|table| self.clone().rows(*table))
            .collect();
        Ok(Box::new(tables.into_iter().flatten()))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let key = outer_key(self.number, table as u8, key);
        unpacked(table, self.outer.get(Table::Meta, &key)?.as_deref())
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let outer: OuterScan<'_> =
            &|range, visit| self.outer.scan(Table::Meta, range, order, visit);
        scan(outer, (self.number, table), range, visit)
    }
}

fn until(count: usize, most: usize) -> ControlFlow<()> {
    if count < most {
        ControlFlow::Continue(())
    } else {
        ControlFlow::Break(())
    }
}

/// Deletes some entries of a chain, and returns whether there were any. `last` is written if there were none.
fn delete_some(store: &dyn Store, number: u64, last: Batch) -> Result<bool, StoreError> {
    let [first, size] = [0, SIZE].map(|table| outer_key(number, table, &[]));
    let range = (Bound::Included(&first[..]), Bound::Included(&size[..]));
    let (mut batch, mut count) = (Batch::default(), 0);
    store.scan(Table::Meta, range, Order::Ascending, &mut |key, _| {
        batch.delete(Table::Meta, key);
        count += 1;
        until(count, 8 * STEP_ROWS)
    })?;
    let batch = if count > 0 { batch } else { last };
    if !batch.is_empty() {
        store.write(&batch)?;
    }
    Ok(count > 0)
}

/// The place of the named chains in a store.
#[derive(Clone, Debug)]
pub struct Nest(Arc<dyn Store>);

impl Nest {
    /// Opens the store of a chain. Only one of a number may write.
    pub fn store(&self, number: u64) -> Result<Arc<NestedStore>, StoreError> {
        let size = self.0.get(Table::Meta, &outer_key(number, SIZE, &[]))?;
        let bytes = size
            .map(|size| decode_u64(Table::Meta, &size))
            .transpose()?;
        Ok(Arc::new(NestedStore {
            outer: Arc::clone(&self.0),
            number,
            bytes: bytes.unwrap_or_default().into(),
            is_closed: RecursiveRwLock::default(),
        }))
    }

    /// Records with a batch of the outer store that a chain has ended. [`Archive::sweep`] then deletes its entries.
    pub fn end(number: u64, batch: &mut Batch) {
        batch.put(
            Table::Meta,
            &outer_key(ENDED, 0, &number.to_be_bytes()),
            Vec::new(),
        );
    }

    /// Returns the checkpoints in the chunks of a snapshot, each with the number of its chain; `None` is the main chain.
    pub fn checkpoints(
        chunks: impl Iterator<Item = std::io::Result<Vec<u8>>>,
    ) -> impl Iterator<Item = Result<(Option<u64>, Vec<u8>), StoreError>> {
        let checkpoint =
            |(table, key, value): Entry| match inner_key(&key).filter(|_| table == Table::Meta) {
                Some((number, inner, meta::CHECKPOINT)) if inner == Table::Meta as u8 => {
                    Some((Some(number), value))
                }
                _ => snapshot::is_checkpoint(table, &key).then_some((None, value)),
            };
        snapshot::entries(chunks).filter_map(move |entry| entry.map(checkpoint).transpose())
    }

    /// Returns an entry of the outer store for a backup, unless its chain is not `listed`. A chain's checkpoint passes
    /// through `convert`.
    pub(super) fn backed_up(
        (table, key, value): Entry,
        listed: &dyn Fn(u64) -> bool,
        convert: &impl Fn(u64, &[u8]) -> Result<Vec<u8>, StoreError>,
    ) -> Option<Result<Entry, StoreError>> {
        match inner_key(&key).filter(|_| table == Table::Meta) {
            Some((number, ..)) if !listed(number) => None,
            Some((number, inner, meta::CHECKPOINT)) if inner == Table::Meta as u8 => {
                Some(convert(number, &value).map(|value| (table, key, value)))
            }
            _ => Some(Ok((table, key, value))),
        }
    }
}

impl Archive {
    /// Returns the place of the named chains in this archive's store.
    pub fn nest(&self) -> Nest {
        Nest(Arc::clone(&self.store))
    }

    /// Returns the archive of a named chain, whose pruned history [`Self::sweep`] deletes, too.
    pub fn open_nested(&self, store: Arc<NestedStore>) -> Arc<Self> {
        let (archive, mut nested) = (Arc::new(Self::new(store)), self.nested.lock());
        nested.retain(|other| other.strong_count() > 0);
        nested.push(Arc::downgrade(&archive));
        archive
    }

    /// Does a step for the first named chain that needs one, and returns whether more may be left.
    pub(super) fn sweep_nested(&self) -> Result<bool, StoreError> {
        let nested = self.nested.lock().clone();
        for archive in nested.iter().filter_map(std::sync::Weak::upgrade) {
            match archive.sweep() {
                // The store of a chain that has left the memory is closed.
                Ok(false) | Err(StoreError::Stale) => {}
                result => return result,
            }
        }
        Ok(false)
    }

    /// Returns whether the store has all that was appended.
    pub fn is_flushed(&self) -> bool {
        self.read().layers().all(|layer| layer.head.is_none())
    }

    /// Deletes some entries of chains that have ended, and returns whether more may be left. The caller holds the
    /// `flushing` lock.
    pub(super) fn sweep_ended(&self) -> Result<bool, StoreError> {
        if self.lacks_ended.load(Ordering::Relaxed) {
            return Ok(false);
        }
        let [first, end] = [0, 1].map(|table| outer_key(ENDED, table, &[]));
        let (range, mut found) = (
            (Bound::Included(&first[..]), Bound::Excluded(&end[..])),
            None,
        );
        self.store
            .scan(Table::Meta, range, Order::Ascending, &mut |key, _| {
                found = Some(key.to_vec());
                ControlFlow::Break(())
            })?;
        let Some(key) = found else {
            self.lacks_ended.store(true, Ordering::Relaxed);
            return Ok(false);
        };
        let (.., number) = inner_key(&key).ok_or_else(|| corrupt(Table::Meta, "a key is cut"))?;
        let mut last = Batch::default();
        last.delete(Table::Meta, &key);
        delete_some(&*self.store, decode_u64(Table::Meta, number)?, last)?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
