//! A store in memory, for `--ephemeral`, tests and browsers.

use super::store::{
    Batch, Entries, Entry, KeyRange, Order, Removal, Store, StoreError, StoreSnapshot, Table, Visit,
};
use parking_lot::RwLock;
use std::{fmt, ops::Bound, sync::Arc};

type Map = imbl::OrdMap<Arc<[u8]>, Arc<[u8]>>;

/// The tables as persistent maps, so that a clone is a snapshot.
#[derive(Clone, Default)]
struct Tables([Map; Table::COUNT]);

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
            self.0.iter().map(Map::len).sum::<usize>()
        )
    }
}

impl Tables {
    fn remove_above(&mut self, removal: &Removal) -> Result<(), StoreError> {
        let map = self.0[removal.table as usize].clone();
        let above = (Bound::Excluded(&removal.above[..]), Bound::Unbounded);
        for (key, value) in map.range::<_, [u8]>(above) {
            self.0[removal.table as usize].remove(key);
            for (table, dependent) in (removal.dependents)(key, value)? {
                self.0[table as usize].remove(&dependent[..]);
            }
        }
        Ok(())
    }
}

fn scan(map: &Map, range: KeyRange<'_>, order: Order, visit: Visit<'_>) {
    let mut visit = |(key, value): (&Arc<[u8]>, &Arc<[u8]>)| visit(key, value);
    let mut entries = map.range::<_, [u8]>(range);
    let _ = match order {
        Order::Ascending => entries.try_for_each(&mut visit),
        Order::Descending => entries.rev().try_for_each(&mut visit),
    };
}

impl Store for MemoryStore {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.tables.read().0[table as usize]
            .get(key)
            .map(|value| value.to_vec()))
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        // Clone the table, so that no lock is held during the visits.
        let map = self.tables.read().0[table as usize].clone();
        scan(&map, range, order, visit);
        Ok(())
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let mut tables = self.tables.write();
        for removal in batch.removals() {
            tables.remove_above(removal)?;
        }
        for table in Table::ALL {
            let map = &mut tables.0[table as usize];
            for (key, value) in batch.changes(table) {
                match value {
                    Some(value) => map.insert(key.into(), value.into()),
                    None => map.remove(key),
                };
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
            tables.0[table as usize].insert(key.into(), value.into());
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
        scan(&self.0[table as usize], range, order, visit);
        Ok(())
    }

    fn entries(&self) -> Result<Entries, StoreError> {
        self.entries_of(&Table::ALL)
    }

    fn entries_of(&self, tables: &[Table]) -> Result<Entries, StoreError> {
        let maps = tables
            .iter()
            .map(|table| (*table, self.0[*table as usize].clone()));
        let maps: Vec<_> = maps.collect();
        Ok(Box::new(maps.into_iter().flat_map(|(table, map)| {
            map.into_iter()
                .map(move |(key, value)| Ok((table, key.to_vec(), value.to_vec())))
        })))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let value = self.0[table as usize].get(key);
        Ok(value.map(|value| value.to_vec()))
    }
}
