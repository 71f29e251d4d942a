//! A store in memory, for `--ephemeral`, tests and browsers.

mod pages;

use super::{
    packed::{pack, unpack},
    store::{
        Batch, Entries, Entry, KeyRange, Order, Removal, Store, StoreError, StoreSnapshot, Table,
        Visit,
    },
};
use pages::Pages;
use parking_lot::RwLock;
use std::{borrow::Cow, fmt, ops::Bound, sync::Arc};

/// The tables as persistent maps, so that a clone is a snapshot.
#[derive(Clone, Default)]
struct Tables([Pages; Table::COUNT]);

/// A store in memory.
#[derive(Debug, Default)]
pub struct MemoryStore {
    tables: RwLock<Tables>,
}

impl fmt::Debug for Tables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Tables({} entries)",
            self.0.iter().map(Pages::len).sum::<usize>()
        )
    }
}

impl Tables {
    fn remove_above(&mut self, removal: &Removal) -> Result<(), StoreError> {
        let (table, pages) = (removal.table, self.0[removal.table as usize].clone());
        let above = (Bound::Excluded(&removal.above[..]), Bound::Unbounded);
        let mut remove = |key: &[u8], value: &[u8]| {
            self.0[table as usize].remove(key);
            for (table, dependent) in (removal.dependents)(key, &unpack(table, value)?)? {
                self.0[table as usize].remove(&dependent);
            }
            Ok(())
        };
        let mut entries = pages.range(above, Order::Ascending);
        entries.try_for_each(|(key, value)| remove(&key, value))
    }
}

fn scan(
    (table, pages): (Table, &Pages),
    range: KeyRange<'_>,
    order: Order,
    visit: Visit<'_>,
) -> Result<(), StoreError> {
    for (key, value) in pages.range(range, order) {
        if visit(&key, &unpack(table, value)?).is_break() {
            break;
        }
    }
    Ok(())
}

impl Store for MemoryStore {
    fn is_in_memory(&self) -> bool {
        true
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.tables.read().get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        // Clone the table, so that no lock is held during the visits.
        let pages = self.tables.read().0[table as usize].clone();
        scan((table, &pages), range, order, visit)
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let mut tables = self.tables.write();
        for removal in batch.removals() {
            tables.remove_above(removal)?;
        }
        for table in Table::ALL {
            let pages = &mut tables.0[table as usize];
            for (key, value) in batch.changes(table) {
                match value {
                    Some(value) => pages.insert(key, value),
                    None => pages.remove(key),
                }
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        Ok(Arc::new(self.tables.read().clone()))
    }

    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        let mut tables = Tables::default();
        for entry in entries {
            let (table, key, value) = entry?;
            tables.0[table as usize].insert(&key, &pack(table, &value));
        }
        *self.tables.write() = tables;
        Ok(())
    }
}

impl StoreSnapshot for Tables {
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        scan((table, &self.0[table as usize]), range, order, visit)
    }

    fn entries(&self) -> Result<Entries, StoreError> {
        self.entries_of(&Table::ALL)
    }

    fn entries_of(&self, tables: &[Table]) -> Result<Entries, StoreError> {
        let maps = tables
            .iter()
            .map(|table| (*table, self.0[*table as usize].clone()));
        let maps: Vec<_> = maps.collect();
        Ok(Box::new(maps.into_iter().flat_map(|(table, pages)| {
            let entries = pages.into_entries();
            entries.map(move |(key, value)| Ok((table, key, unpack(table, &value)?.into_owned())))
        })))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let value = self.0[table as usize].get(key);
        value
            .map(|value| unpack(table, value).map(Cow::into_owned))
            .transpose()
    }
}
