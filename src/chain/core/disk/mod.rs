//! The archive's store on disk: one redb file, `chain.redb`, in the node's data directory.
//!
//! Every batch is one durable transaction with redb's quick repair. After a crash the store therefore opens at once,
//! with the last batch whole. After an I/O error, such as a full disk, redb rejects all operations until the file is
//! reopened. The next call reopens it, so the store works again as soon as the disk does.
//!
//! *Invariants.* Keys and values leave the store as they came. redb locks the file, so one process uses it at a time.

#[cfg(any(unix, windows))]
mod cow_file;
mod errors;
mod keys;
mod read;
mod shrink;
#[cfg(test)]
mod tests;
#[cfg(any(unix, windows))]
mod unsynced;
mod write;

pub use errors::OpenError;
pub use redb::{BackendError, StorageBackend};

use crate::archive::{
    Batch, Entry, KeyRange, Order, Store, StoreSnapshot, Table, Visit, store::StoreError,
};
use errors::{Failure, guarded, is_io, open_error, store_error};
use keys::Keys;
use parking_lot::{RwLock, RwLockWriteGuard};
use praline_types::memory::BUDGET;
use read::{Snapshot, TableReader};
use redb::{
    Builder, Database, DatabaseError, Error, ReadableDatabase, ReadableTable as _, TableDefinition,
    TableHandle, WriteTransaction,
};
use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
};
use write::{remove_some, write_changes, write_entries};

/// The name of the file in the data directory.
pub const FILE_NAME: &str = "chain.redb";
/// The format of a new file, which has short keys.
const FORMAT: u32 = 3;
/// The format in which an older file continues. Format 1 has no packed values, so it only needs this number.
const FORMAT_WITH_PLAIN_KEYS: u32 = 2;
/// The table with the format, which also identifies the file as Praline's.
const FORMAT_TABLE: TableDefinition<'_, &str, u32> = TableDefinition::new("praline_chain");
const FORMAT_KEY: &str = "format";
/// The memory for pages, beside the system's cache of the file. redb's default is up to 1 GiB.
const CACHE_BYTES: usize = 8 << 20;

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
    keys: Keys,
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
        if praline_types::volatile::is_volatile(data_dir) {
            return Self::open_on(&path, move || unsynced::Unsynced::open(&file));
        }
        let opener = move || {
            Builder::new()
                .set_cache_size(page_cache_bytes())
                .create(&file)
        };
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
            builder.set_cache_size(page_cache_bytes());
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
            builder.set_cache_size(page_cache_bytes());
            builder.create_with_backend(file()?)
        };
        Self::open_with(name.to_owned(), Box::new(opener))
    }

    fn open_with(path: PathBuf, opener: Opener) -> Result<Self, OpenError> {
        let (database, keys) = opened(&path, &opener)?;
        Ok(Self {
            path,
            opener,
            keys,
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
            *database = Some(
                opened
                    .map_err(|error| StoreError::Backend(error.to_string()))?
                    .0,
            );
        }
        Ok(())
    }
}

impl Drop for ChainStore {
    fn drop(&mut self) {
        // redb commits once more when it closes a file, and that can reach a damaged page which no read has touched.
        let database = self.database.get_mut().take();
        let closed = guarded(|| {
            drop(database);
            Ok(())
        });
        if let Err(failure) = closed {
            let error = store_error(&self.path, failure);
            tracing::error!(%error, "failed to close the chain's store");
        }
    }
}

const fn definition(table: Table) -> TableDefinition<'static, Bytes, Bytes> {
    TableDefinition::new(table.name())
}

/// Opens the file and checks its format. A new or older file gets its format, and the tables that it lacks.
fn opened(path: &Path, opener: &Opener) -> Result<(Database, Keys), OpenError> {
    guarded(|| {
        let database = opener().map_err(Error::from)?;
        let format = stored_format(&database)?;
        if let Some(found) = format.filter(|format| !(1..=FORMAT).contains(format)) {
            return Err(Failure::Format(found));
        }
        let (next_format, keys) = match format {
            None | Some(FORMAT) => (FORMAT, Keys::Short),
            Some(_) => (FORMAT_WITH_PLAIN_KEYS, Keys::Plain),
        };
        if format != Some(next_format) {
            write_durably(&database, |transaction| {
                transaction
                    .open_table(FORMAT_TABLE)?
                    .insert(FORMAT_KEY, next_format)?;
                for table in Table::ALL {
                    transaction.open_table(definition(table))?;
                }
                Ok(())
            })?;
        }
        Ok((database, keys))
    })
    .map_err(|failure| open_error(path, failure))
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
    let table = transaction.open_table(FORMAT_TABLE)?;
    let format = table.get(FORMAT_KEY)?;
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

#[cfg(unix)]
fn sync_directory(directory: &Path) -> io::Result<()> {
    std::fs::File::open(directory)?.sync_all()
}

#[cfg(windows)]
fn sync_directory(_directory: &Path) -> io::Result<()> {
    Ok(())
}

impl Store for ChainStore {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.run(|database| TableReader::open(&database.begin_read()?, table, self.keys)?.get(key))
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.run(|database| {
            TableReader::open(&database.begin_read()?, table, self.keys)?.scan(range, order, visit)
        })
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        self.shrinking(|database| {
            write_durably(database, |transaction| {
                for removal in batch.removals() {
                    while remove_some(transaction, self.keys, removal)? {}
                }
                for table in Table::ALL {
                    write_changes(transaction, self.keys, table, batch)?;
                }
                Ok(())
            })
        })
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        let transaction = self.run(|database| Ok(database.begin_read()?))?;
        Ok(Arc::new(Snapshot::new(
            self.path.clone(),
            transaction,
            self.keys,
        )))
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
                write_entries(transaction, self.keys, entries)
            })
        })
    }
}

/// Returns the size of redb's cache. It cannot change while a file is open, so it keeps room for
/// the upper levels of the trees.
fn page_cache_bytes() -> usize {
    BUDGET.cache_bytes(CACHE_BYTES).max(CACHE_BYTES / 4)
}
