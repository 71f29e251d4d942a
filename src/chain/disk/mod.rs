//! The archive's store on disk: one redb file, `chain.redb`, in the node's data directory.
//!
//! Every batch is one durable transaction with redb's quick repair. After a crash the store therefore opens at once,
//! with the last batch whole. After an I/O error, such as a full disk, redb rejects all operations until the file is
//! reopened. The next call reopens it, so the store works again as soon as the disk does.
//!
//! *Invariants.* The store does not interpret keys and values. redb locks the file, so one process uses it at a time.

#[cfg(any(unix, windows))]
mod cow_file;
mod errors;
mod shrink;
#[cfg(test)]
mod tests;

pub use errors::OpenError;
pub use redb::StorageBackend;

use crate::archive::{
    Batch, Entries, Entry, KeyRange, Order, Removal, Store, StoreSnapshot, Table, Visit,
    store::StoreError,
};
use errors::{Failure, guarded, is_io, open_error, store_error};
use parking_lot::{RwLock, RwLockWriteGuard};
use redb::{
    Builder, CursorError, Database, DatabaseError, Error, ReadTransaction, ReadableDatabase,
    ReadableTable as _, TableDefinition, TableHandle, WriteTransaction,
};
use std::{
    io,
    ops::Bound,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
};

/// The name of the file in the data directory.
pub const FILE_NAME: &str = "chain.redb";
/// The format that this version reads and writes.
const FORMAT: u32 = 1;
/// The table with the format, which also identifies the file as Praline's.
const FORMAT_TABLE: TableDefinition<'_, &str, u32> = TableDefinition::new("praline_chain");
const FORMAT_KEY: &str = "format";
/// The memory for pages. redb's default is up to 1 GiB.
const CACHE_BYTES: usize = 16 << 20;

type Bytes = &'static [u8];
type Opener = Box<dyn Fn() -> Result<Database, DatabaseError> + Send + Sync>;

/// The largest file without a commit, bytes.
#[cfg(any(unix, windows))]
const NEW_FILE_BYTES_MAX: u64 = 8 << 20;

/// Empties a file whose creation was interrupted. redb writes the first bytes last, and refuses a file without them.
#[cfg(any(unix, windows))]
fn empty_unfinished(path: &Path) -> io::Result<()> {
    use std::{fs::OpenOptions, io::Read as _};
    let mut file = match OpenOptions::new().read(true).write(true).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        file => file?,
    };
    let mut beginning = [0xff; 9];
    if file.metadata()?.len() > NEW_FILE_BYTES_MAX || file.read(&mut beginning)? < beginning.len() {
        return Ok(());
    }
    if beginning == [0; 9] {
        tracing::info!(path = %path.display(), "creating the chain's store again");
        file.set_len(0)?;
    }
    Ok(())
}

/// A store in a redb file, which is reopened after an I/O error.
#[derive(derive_more::Debug)]
#[debug("ChainStore({})", path.display())]
pub struct ChainStore {
    path: PathBuf,
    opener: Opener,
    /// The database; `None` between an I/O error and the next successful opening.
    database: RwLock<Option<Database>>,
    /// The highest number of entries since the file was opened or compacted.
    most_entries: AtomicU64,
}

impl ChainStore {
    /// Opens the store in an existing data directory, or creates one there.
    #[cfg(any(unix, windows))]
    pub fn open(data_dir: &Path) -> Result<Self, OpenError> {
        let path = data_dir.join(FILE_NAME);
        empty_unfinished(&path).map_err(|error| OpenError::Io {
            path: path.clone(),
            error,
        })?;
        let file = path.clone();
        let opener = move || Builder::new().set_cache_size(CACHE_BYTES).create(&file);
        let store = Self::open_with(path, Box::new(opener))?;
        // A new file is durable only when its directory is synced.
        sync_directory(data_dir).map_err(|error| OpenError::Io {
            path: store.path.clone(),
            error,
        })?;
        Ok(store)
    }

    /// Opens the existing store of a stopped node without changing its file. Writes, such as the repair after a crash,
    /// stay in memory.
    #[cfg(any(unix, windows))]
    pub fn open_read_only(data_dir: &Path) -> Result<Self, OpenError> {
        let path = data_dir.join(FILE_NAME);
        let file = path.clone();
        let opener = move || {
            let file = cow_file::CowFile::open(&file)?;
            let mut builder = Builder::new();
            builder.set_cache_size(CACHE_BYTES);
            builder.create_with_backend(file)
        };
        Self::open_with(path, Box::new(opener))
    }

    /// Opens the store on another kind of file, or creates one there. `file`: opens it, also again after an I/O error.
    pub fn open_on<B: StorageBackend>(
        name: &Path,
        file: impl Fn() -> io::Result<B> + Send + Sync + 'static,
    ) -> Result<Self, OpenError> {
        let opener = move || {
            let mut builder = Builder::new();
            builder.set_cache_size(CACHE_BYTES);
            builder.create_with_backend(file()?)
        };
        Self::open_with(name.to_owned(), Box::new(opener))
    }

    fn open_with(path: PathBuf, opener: Opener) -> Result<Self, OpenError> {
        let database = opened(&path, &opener)?;
        Ok(Self {
            path,
            opener,
            database: RwLock::new(Some(database)),
            most_entries: AtomicU64::new(0),
        })
    }

    fn database_mut(&self) -> RwLockWriteGuard<'_, Option<Database>> {
        self.database.write()
    }

    /// Runs an operation, after reopening the file if the last one ended in an I/O error.
    fn run<T>(
        &self,
        operation: impl FnOnce(&Database) -> Result<T, Failure>,
    ) -> Result<T, StoreError> {
        if self.database.read().is_none() {
            self.reopen()?;
        }
        let result = match &*self.database.read() {
            Some(database) => guarded(|| operation(database)),
            // Another thread has had an I/O error since the check above.
            None => Err(Error::PreviousIo.into()),
        };
        if matches!(&result, Err(Failure::Redb(error)) if is_io(error)) {
            *self.database_mut() = None;
        }
        result.map_err(|failure| store_error(&self.path, failure))
    }

    fn reopen(&self) -> Result<(), StoreError> {
        let mut database = self.database_mut();
        if database.is_none() {
            let opened = opened(&self.path, &self.opener);
            *database = Some(opened.map_err(|error| StoreError::Backend(error.to_string()))?);
        }
        Ok(())
    }
}

const fn definition(table: Table) -> TableDefinition<'static, Bytes, Bytes> {
    TableDefinition::new(table.name())
}

/// Opens the file, checks its format, and creates missing tables.
fn opened(path: &Path, opener: &Opener) -> Result<Database, OpenError> {
    guarded(|| {
        let database = opener().map_err(Error::from)?;
        let format = stored_format(&database)?;
        if matches!(format, None | Some(FORMAT)) && lacks_tables(&database)? {
            write_durably(&database, |transaction| {
                transaction
                    .open_table(FORMAT_TABLE)?
                    .insert(FORMAT_KEY, FORMAT)?;
                for table in Table::ALL {
                    transaction.open_table(definition(table))?;
                }
                Ok(())
            })?;
        }
        match format {
            None | Some(FORMAT) => Ok(database),
            Some(found) => Err(Failure::Format(found)),
        }
    })
    .map_err(|failure| open_error(path, failure))
}

/// Returns whether tables are missing, as in a file of an older version.
fn lacks_tables(database: &Database) -> Result<bool, Failure> {
    let there = database.begin_read()?.list_tables()?.count();
    Ok(there <= Table::COUNT)
}

/// Returns the format of the file; `None` for a new file.
fn stored_format(database: &Database) -> Result<Option<u32>, Failure> {
    let transaction = database.begin_read()?;
    let tables: Vec<_> = transaction.list_tables()?.collect();
    if tables.is_empty() {
        return Ok(None);
    }
    if tables
        .iter()
        .all(|table| table.name() != FORMAT_TABLE.name())
    {
        return Err(Failure::Foreign);
    }
    let format = transaction.open_table(FORMAT_TABLE)?.get(FORMAT_KEY)?;
    format
        .map(|format| Some(format.value()))
        .ok_or(Failure::Foreign)
}

/// Runs one transaction, which is durable as a whole when this returns, or has no effect.
fn write_durably(
    database: &Database,
    write: impl FnOnce(&WriteTransaction) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut transaction = database.begin_write()?;
    transaction.set_quick_repair(true);
    // A dropped transaction is rolled back.
    write(&transaction)?;
    Ok(transaction.commit()?)
}

/// Writes the changes of one table. Keys above all stored ones, such as the numbers of new blocks, are appended through
/// a cursor, which is three times as fast.
fn write_changes(
    transaction: &WriteTransaction,
    table: Table,
    batch: &Batch,
) -> Result<(), Failure> {
    let mut changes = batch.changes(table).peekable();
    if changes.peek().is_none() {
        return Ok(());
    }
    let mut stored = transaction.open_table(definition(table))?;
    let last = stored.last()?.map(|(key, _)| key.value().to_vec());
    while let Some((key, value)) = changes.next_if(|(key, _)| Some(*key) <= last.as_deref()) {
        match value {
            Some(value) => stored.insert(key, value)?,
            None => stored.remove(key)?,
        };
    }
    let mut end = stored.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
    for (key, value) in changes {
        if let Some(value) = value {
            end.insert_before(key, value)?;
        }
    }
    Ok(end.close()?)
}

/// Writes entries in any order. Runs of ascending keys of one table, as in a peer's snapshot, go through a cursor.
fn write_entries(
    transaction: &WriteTransaction,
    entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
) -> Result<(), Failure> {
    let mut entries = entries.peekable();
    while let Some(entry) = entries.next() {
        let (table, key, value) = entry?;
        let mut stored = transaction.open_table(definition(table))?;
        stored.insert(&key[..], &value[..])?;
        let mut end = stored.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
        while let Some(Ok((next_table, key, value))) = entries.peek()
            && *next_table == table
        {
            match end.insert_before(&key[..], &value[..]) {
                Err(CursorError::UnorderedKey) => break,
                inserted => inserted?,
            }
            entries.next();
        }
        end.close()?;
    }
    Ok(())
}

/// Removes the next entries of a removal, and returns whether there were any.
fn remove_some(transaction: &WriteTransaction, removal: &Removal) -> Result<bool, Failure> {
    let (mut keys, mut dependents) = (Vec::new(), Vec::new());
    {
        let mut stored = transaction.open_table(definition(removal.table))?;
        let above = (Bound::Excluded(&removal.above[..]), Bound::Unbounded);
        for entry in stored.range::<&[u8]>(above)?.take(Removal::STEP) {
            let (key, value) = entry?;
            dependents.extend((removal.dependents)(key.value(), value.value())?);
            keys.push(key.value().to_vec());
            // A full block has thousands.
            if dependents.len() > Removal::DEPENDENTS_MAX {
                break;
            }
        }
        for key in &keys {
            stored.remove(&key[..])?;
        }
    }
    dependents.sort_unstable_by_key(|(table, _)| *table as usize);
    for of_table in dependents.chunk_by(|entry, next| entry.0 == next.0) {
        let mut stored = transaction.open_table(definition(of_table[0].0))?;
        for (_, key) in of_table {
            stored.remove(&key[..])?;
        }
    }
    Ok(!keys.is_empty())
}

#[cfg(unix)]
fn sync_directory(directory: &Path) -> io::Result<()> {
    std::fs::File::open(directory)?.sync_all()
}

#[cfg(windows)]
fn sync_directory(_directory: &Path) -> io::Result<()> {
    Ok(())
}

fn scan(
    transaction: &ReadTransaction,
    table: Table,
    range: KeyRange<'_>,
    order: Order,
    visit: Visit<'_>,
) -> Result<(), Failure> {
    let table = transaction.open_table(definition(table))?;
    let mut entries = table.range::<&[u8]>(range)?;
    let mut next = || match order {
        Order::Ascending => entries.next(),
        Order::Descending => entries.next_back(),
    };
    while let Some(entry) = next() {
        let (key, value) = entry?;
        if visit(key.value(), value.value()).is_break() {
            break;
        }
    }
    Ok(())
}

impl Store for ChainStore {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.run(|database| {
            let table = database.begin_read()?.open_table(definition(table))?;
            Ok(table.get(key)?.map(|value| value.value().to_vec()))
        })
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.run(|database| scan(&database.begin_read()?, table, range, order, visit))
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        self.shrinking(|database| {
            write_durably(database, |transaction| {
                for removal in batch.removals() {
                    while remove_some(transaction, removal)? {}
                }
                for table in Table::ALL {
                    write_changes(transaction, table, batch)?;
                }
                Ok(())
            })
        })
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        let transaction = self.run(|database| Ok(database.begin_read()?))?;
        Ok(Arc::new(Snapshot {
            path: self.path.clone(),
            transaction,
        }))
    }

    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        self.shrinking(|database| {
            write_durably(database, |transaction| {
                for table in Table::ALL {
                    transaction.delete_table(definition(table))?;
                    transaction.open_table(definition(table))?;
                }
                write_entries(transaction, entries)
            })
        })
    }
}

/// A read transaction, which sees the tables as they were when it began.
#[derive(derive_more::Debug)]
#[debug("Snapshot({})", path.display())]
struct Snapshot {
    path: PathBuf,
    transaction: ReadTransaction,
}

impl StoreSnapshot for Snapshot {
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        guarded(|| scan(&self.transaction, table, range, order, visit))
            .map_err(|failure| store_error(&self.path, failure))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        guarded(|| {
            let table = self.transaction.open_table(definition(table))?;
            Ok(table.get(key)?.map(|value| value.value().to_vec()))
        })
        .map_err(|failure| store_error(&self.path, failure))
    }

    fn entries(&self) -> Result<Entries, StoreError> {
        self.entries_of(&Table::ALL)
    }

    fn entries_of(&self, wanted: &[Table]) -> Result<Entries, StoreError> {
        let mut tables = Vec::new();
        for table in wanted.iter().copied() {
            let range = guarded(|| {
                Ok(self
                    .transaction
                    .open_table(definition(table))?
                    .range::<&[u8]>(..)?)
            });
            tables.push((
                table,
                range.map_err(|failure| store_error(&self.path, failure))?,
            ));
        }
        let path = self.path.clone();
        let entries = tables
            .into_iter()
            .flat_map(|(table, range)| range.map(move |entry| (table, entry)));
        Ok(Box::new(entries.map(move |(table, entry)| match entry {
            Ok((key, value)) => Ok((table, key.value().to_vec(), value.value().to_vec())),
            Err(error) => Err(store_error(&path, error.into())),
        })))
    }
}
