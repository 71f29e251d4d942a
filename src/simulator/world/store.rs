//! Stores the chain on a simulated disk. A batch is atomic, and is durable when the write returns.

use super::{
    disk::{Disk, POWER_LOSS},
    executor::Owner,
};
use praline_chain::archive::{
    Batch, Entry, KeyRange, MemoryStore, Order, Store, StoreError, StoreSnapshot, Table, Visit,
};
use std::sync::Arc;

/// The store as seen by one process.
#[derive(Debug)]
pub(crate) struct SimStore {
    pub(crate) tables: Arc<MemoryStore>,
    pub(crate) disk: Disk,
    pub(crate) owner: Owner,
}

/// Returns a copy of the tables.
pub(crate) fn copy(tables: &MemoryStore) -> Result<Arc<MemoryStore>, StoreError> {
    let copy = MemoryStore::default();
    copy.replace_all(&mut tables.snapshot()?.entries()?)?;
    Ok(Arc::new(copy))
}

fn failed(error: impl std::fmt::Display) -> StoreError {
    StoreError::Backend(error.to_string())
}

impl SimStore {
    fn readable(&self) -> Result<(), StoreError> {
        self.disk.read_allowed(self.owner).map_err(failed)
    }

    fn done(is_reported: bool) -> Result<(), StoreError> {
        if is_reported {
            Ok(())
        } else {
            Err(failed(POWER_LOSS))
        }
    }
}

impl Store for SimStore {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.readable()?;
        self.tables.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.readable()?;
        self.tables.scan(table, range, order, visit)
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let is_reported = self.disk.write_allowed(self.owner).map_err(failed)?;
        self.tables.write(batch)?;
        Self::done(is_reported)
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        self.readable()?;
        self.tables.snapshot()
    }

    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        let is_reported = self.disk.write_allowed(self.owner).map_err(failed)?;
        self.tables.replace_all(entries)?;
        Self::done(is_reported)
    }
}
