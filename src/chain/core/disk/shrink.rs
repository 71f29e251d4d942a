//! Returns the free space of the file to the file system. redb reuses free pages, but only cuts off those at the end.

#[cfg(test)]
mod tests;

use super::{
    ChainStore, definition,
    errors::{Failure, guarded, is_io, store_error},
};
use crate::archive::{StoreError, Table};
use redb::{
    CompactionError, CompactionMode, Database, ReadableDatabase as _, ReadableTableMetadata as _,
};
use std::sync::atomic::Ordering;

/// The largest number of entries that a running node moves. Reads wait meanwhile.
const MOVED_ENTRIES_MAX: u64 = 100_000;
/// The factor by which the entries must have decreased, as after a reset.
const DECREASE: u64 = 4;
/// The size below which a file is left as it is.
const FILE_BYTES_MIN: u64 = 4 << 20;

impl ChainStore {
    /// Moves all data to the beginning of the file, and cuts off the rest. Returns `false` if a read is in progress.
    /// After a crash before the next write, the repair reads the whole file.
    pub fn compact(&self) -> Result<bool, StoreError> {
        // Reads nest, so a writer that waited for the lock would block them forever.
        let Some(mut slot) = self.database.try_write() else {
            return Ok(false);
        };
        let Some(database) = slot.as_mut() else {
            return Ok(false);
        };
        let result = guarded(|| match database.compact(CompactionMode::Balanced) {
            Err(CompactionError::TransactionInProgress) => Ok(false),
            Err(error) => Err(error.into()),
            Ok(_) => Ok(true),
        });
        if matches!(&result, Err(Failure::Redb(error)) if is_io(error)) {
            *slot = None;
        }
        result.map_err(|failure| store_error(&self.path, failure))
    }

    /// Runs a write, and compacts the file if few of its entries are left.
    pub(super) fn shrinking(
        &self,
        write: impl FnOnce(&Database) -> Result<(), Failure>,
    ) -> Result<(), StoreError> {
        self.run(|database| {
            self.most_entries
                .fetch_max(entries(database)?, Ordering::Relaxed);
            write(database)
        })?;
        // The write is durable, whatever happens here.
        if let Err(error) = self.compact_if_due() {
            tracing::warn!(%error, "cannot return free space to the file system");
        }
        Ok(())
    }

    fn compact_if_due(&self) -> Result<(), StoreError> {
        let left = self.run(entries)?;
        let is_large =
            || std::fs::metadata(&self.path).is_ok_and(|file| file.len() >= FILE_BYTES_MIN);
        if left <= MOVED_ENTRIES_MAX
            && left * DECREASE <= self.most_entries.load(Ordering::Relaxed)
            && is_large()
            && self.compact()?
        {
            self.most_entries.store(left, Ordering::Relaxed);
        }
        Ok(())
    }
}

fn entries(database: &Database) -> Result<u64, Failure> {
    let (transaction, mut count) = (database.begin_read()?, 0);
    for table in Table::ALL {
        count += transaction.open_table(definition(table))?.len()?;
    }
    Ok(count)
}
