//! The interface of a disk for the archive: ordered tables of bytes with atomic writes.
//!
//! *Invariants.* The keys of a table have one length, except in `Meta` and `Blobs`. Numbers in keys are big-endian, so
//! bytes and numbers have the same order. Only the archive interprets keys and values.

pub use super::batch::{Batch, Removal};
pub use crate::store_error::StoreError;

use std::{
    fmt,
    ops::{Bound, ControlFlow, RangeBounds},
    sync::Arc,
};

/// The tables. Their numbers are part of the snapshot format, their names part of the format on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Table {
    /// Number → block.
    Blocks = 0,
    /// Block hash → number.
    BlockNumbers = 1,
    /// Transaction hash → number of its block, index in it.
    Transactions = 2,
    /// Number → bloom of the block's logs; blocks without logs are left out.
    Blooms = 3,
    /// Address → account, at the head.
    Accounts = 4,
    /// Address, slot → value at the head.
    Slots = 5,
    /// Hash → code.
    Codes = 6,
    /// Address, version → the account before that version.
    AccountHistory = 7,
    /// Address, slot, version → the value before that version.
    SlotHistory = 8,
    /// Version → the keys that it changed.
    Changes = 9,
    /// The checkpoint and properties of the whole store.
    Meta = 10,
    /// Versioned hash of a blob (EIP-4844) → the place of a transaction with this blob, as in `Transactions`. Each
    /// block with the blob also has an entry under the hash and its number.
    Blobs = 11,
    /// Number → index of the log entry with the block.
    LogIndexes = 12,
    /// Version → values of the upstream network that it added, on a fork.
    Facts = 13,
}

impl Table {
    /// The number of tables.
    pub const COUNT: usize = 14;
    /// All tables, in the order of their numbers.
    pub const ALL: [Self; Self::COUNT] = [
        Self::Blocks,
        Self::BlockNumbers,
        Self::Transactions,
        Self::Blooms,
        Self::Accounts,
        Self::Slots,
        Self::Codes,
        Self::AccountHistory,
        Self::SlotHistory,
        Self::Changes,
        Self::Meta,
        Self::Blobs,
        Self::LogIndexes,
        Self::Facts,
    ];

    /// The tables that cannot be derived from others. The rest are indexes of blocks.
    pub const PRIMARY: [Self; 10] = [
        Self::Blocks,
        Self::Accounts,
        Self::Slots,
        Self::Codes,
        Self::AccountHistory,
        Self::SlotHistory,
        Self::Changes,
        Self::Meta,
        Self::LogIndexes,
        Self::Facts,
    ];

    /// Returns the name on disk.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Blocks => "blocks",
            Self::BlockNumbers => "block_numbers",
            Self::Transactions => "transactions",
            Self::Blooms => "blooms",
            Self::Accounts => "accounts",
            Self::Slots => "slots",
            Self::Codes => "codes",
            Self::AccountHistory => "account_history",
            Self::SlotHistory => "slot_history",
            Self::Changes => "changes",
            Self::Meta => "meta",
            Self::Blobs => "blobs",
            Self::LogIndexes => "log_indexes",
            Self::Facts => "facts",
        }
    }
}

/// A key and its value in a table.
pub type Entry = (Table, Vec<u8>, Vec<u8>);

/// Bounds of a scan.
pub type KeyRange<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// A callback that receives a key and its value. Returning `Break` ends the scan.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

/// The direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Lowest key first.
    Ascending,
    /// Highest key first.
    Descending,
}

/// An ordered store of bytes, which is called from several threads at once.
pub trait Store: Send + Sync + fmt::Debug {
    /// Returns the value of a key.
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;

    /// Passes the entries of a range to `visit` until it breaks. One scan sees one consistent state of the table.
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError>;

    /// Writes the whole batch or nothing. The data is durable when the call returns.
    fn write(&self, batch: &Batch) -> Result<(), StoreError>;

    /// Returns a snapshot of all tables. It costs nothing until it is read. As long as it exists, deleted and replaced
    /// data keeps its disk space.
    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError>;

    /// Replaces all data by these entries. After an error or a crash nothing has changed.
    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError>;

    /// Returns whether the data takes the memory of this process.
    fn is_in_memory(&self) -> bool {
        false
    }
}

impl dyn Store + '_ {
    /// Passes the entries of a range to `visit`, lowest key first, until it fails.
    pub(crate) fn each(
        &self,
        table: Table,
        range: KeyRange<'_>,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut outcome = Ok(());
        self.scan(table, range, Order::Ascending, &mut |key, value| {
            outcome = visit(key, value);
            if outcome.is_ok() {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        outcome
    }
}

/// A consistent view of a whole store.
pub trait StoreSnapshot: Send + Sync + fmt::Debug {
    /// Returns all entries, table by table, in the order of the keys.
    fn entries(&self) -> Result<Entries, StoreError>;

    /// Returns the entries of some tables.
    fn entries_of(&self, tables: &[Table]) -> Result<Entries, StoreError> {
        let tables = tables.to_vec();
        let wanted = move |entry: &Result<Entry, StoreError>| match entry {
            Ok((table, ..)) => tables.contains(table),
            Err(_) => true,
        };
        Ok(Box::new(self.entries()?.filter(wanted)))
    }

    /// Returns the value of a key.
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        for entry in self.entries_of(&[table])? {
            let (_, found, value) = entry?;
            if found == key {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// Passes the entries of a range to `visit` until it breaks. The default reads the whole table, and holds the
    /// range in memory.
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let mut selected = Vec::new();
        for entry in self.entries_of(&[table])? {
            let (_, key, value) = entry?;
            if RangeBounds::<[u8]>::contains(&range, key.as_slice()) {
                selected.push((key, value));
            }
        }
        if order == Order::Descending {
            selected.reverse();
        }
        for (key, value) in &selected {
            if visit(key, value).is_break() {
                break;
            }
        }
        Ok(())
    }
}

/// An iterator over the entries of a store.
pub type Entries = Box<dyn Iterator<Item = Result<Entry, StoreError>> + Send>;
