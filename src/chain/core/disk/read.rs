//! Reads the tables of the file, as they were when a transaction began.

use super::{
    Bytes, definition,
    errors::{Failure, guarded, store_error},
    keys::Keys,
};
use crate::archive::{
    Entries, KeyRange, Order, StoreError, StoreSnapshot, Table, Visit, packed::unpack,
};
use redb::{ReadOnlyTable, ReadTransaction, ReadableTable as _};
use std::{path::PathBuf, sync::OnceLock};

/// An open table.
pub(super) struct TableReader {
    stored: ReadOnlyTable<Bytes, Bytes>,
    table: Table,
    keys: Keys,
}

impl TableReader {
    pub(super) fn open(
        transaction: &ReadTransaction,
        table: Table,
        keys: Keys,
    ) -> Result<Self, Failure> {
        let stored = transaction.open_table(definition(table))?;
        Ok(Self {
            stored,
            table,
            keys,
        })
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Failure> {
        let Some(value) = self.stored.get(&*self.keys.pack(self.table, key))? else {
            return Ok(None);
        };
        Ok(Some(unpack(self.table, value.value())?.into_owned()))
    }

    pub(super) fn scan(
        &self,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), Failure> {
        let (table, keys) = (self.table, self.keys);
        let bounds = [range.0, range.1].map(|bound| bound.map(|key| keys.pack(table, key)));
        let [start, end] = bounds
            .each_ref()
            .map(|bound| bound.as_ref().map(|key| &**key));
        let mut entries = self.stored.range((start, end))?;
        let mut next = || match order {
            Order::Ascending => entries.next(),
            Order::Descending => entries.next_back(),
        };
        while let Some(entry) = next() {
            let (key, value) = entry?;
            let key = keys.unpack(table, key.value());
            if visit(&key, &unpack(table, value.value())?).is_break() {
                break;
            }
        }
        Ok(())
    }
}

/// A read transaction.
#[derive(derive_more::Debug)]
#[debug("Snapshot({})", path.display())]
pub(super) struct Snapshot {
    path: PathBuf,
    /// Opening a table takes half as long as a read.
    tables: [OnceLock<Box<TableReader>>; Table::COUNT],
    transaction: ReadTransaction,
    keys: Keys,
}

impl Snapshot {
    pub(super) fn new(path: PathBuf, transaction: ReadTransaction, keys: Keys) -> Self {
        Self {
            path,
            tables: Default::default(),
            transaction,
            keys,
        }
    }

    fn read<T>(
        &self,
        table: Table,
        read: impl FnOnce(&TableReader) -> Result<T, Failure>,
    ) -> Result<T, StoreError> {
        let open = &self.tables[table as usize];
        let result = guarded(|| {
            if let Some(reader) = open.get() {
                return read(reader);
            }
            let reader = TableReader::open(&self.transaction, table, self.keys)?;
            read(open.get_or_init(|| Box::new(reader)))
        });
        result.map_err(|failure| store_error(&self.path, failure))
    }
}

impl StoreSnapshot for Snapshot {
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.read(table, |reader| reader.scan(range, order, visit))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.read(table, |reader| reader.get(key))
    }

    fn entries(&self) -> Result<Entries, StoreError> {
        self.entries_of(&Table::ALL)
    }

    fn entries_of(&self, wanted: &[Table]) -> Result<Entries, StoreError> {
        let mut tables = Vec::new();
        for table in wanted.iter().copied() {
            let range = self.read(table, |reader| Ok(reader.stored.range_owned(..)?))?;
            tables.push((table, range));
        }
        let (path, keys) = (self.path.clone(), self.keys);
        let entries = tables
            .into_iter()
            .flat_map(|(table, range)| range.map(move |entry| (table, entry)));
        Ok(Box::new(entries.map(move |(table, entry)| match entry {
            Ok((key, value)) => {
                let value = unpack(table, value.value())?.into_owned();
                Ok((table, keys.unpack(table, key.value()).into_owned(), value))
            }
            Err(error) => Err(store_error(&path, error.into())),
        })))
    }
}
