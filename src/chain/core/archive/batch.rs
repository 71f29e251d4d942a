//! Collects the changes of one write to a store.

use super::{
    packed::pack,
    store::{StoreError, Table},
};
use std::sync::{Arc, OnceLock};

/// The number of a key's bytes that one round of the sort compares.
const ROUND_BYTES: usize = 7;

/// Changes that are written together. The last change of a key counts.
#[derive(Debug, Default)]
pub struct Batch {
    removals: Vec<Removal>,
    tables: [Arc<TableChanges>; Table::COUNT],
}

/// The changes of one table, in the order in which they were made. There may be millions, so they share one buffer.
#[derive(Clone, Debug, Default)]
pub(super) struct TableChanges {
    bytes: Vec<u8>,
    changes: Vec<Change>,
    /// The result of [`Self::order`], which the archives that share these changes compute once.
    order: OnceLock<Vec<usize>>,
}

/// The place of a key in the buffer. Its value follows it, up to the next key.
#[derive(Clone, Debug)]
struct Change {
    start: usize,
    key_length: u32,
    is_removal: bool,
}

impl TableChanges {
    fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.order.take();
        self.changes.push(Change {
            start: self.bytes.len(),
            key_length: key.len() as u32,
            is_removal: value.is_none(),
        });
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
    }

    fn key(&self, index: usize) -> &[u8] {
        let change = &self.changes[index];
        &self.bytes[change.start..][..change.key_length as usize]
    }

    fn value(&self, index: usize) -> Option<&[u8]> {
        let (change, next) = (&self.changes[index], self.changes.get(index + 1));
        let start = change.start + change.key_length as usize;
        let end = next.map_or(self.bytes.len(), |next| next.start);
        (!change.is_removal).then(|| &self.bytes[start..end])
    }

    /// Returns the index of each key's last change, in the order of the keys.
    fn order(&self) -> Vec<usize> {
        let all = 0..self.changes.len();
        let keys = all.clone().map(|index| self.key(index));
        if keys.is_sorted_by(|key, next| key < next) {
            return all.collect();
        }
        let mut order = Vec::with_capacity(all.len());
        let mut changes: Vec<_> = all.map(|index| (0, index)).collect();
        self.sort(&mut changes, 0, &mut order);
        order
    }

    /// Does that for changes whose keys share `depth` bytes. Each index gets its key's next bytes as a number, because
    /// a comparison that follows the index waits for memory.
    fn sort(&self, changes: &mut [(u64, usize)], depth: usize, order: &mut Vec<usize>) {
        for (number, index) in &mut *changes {
            let rest = &self.key(*index)[depth..];
            let (mut bytes, length) = ([0; ROUND_BYTES + 1], rest.len().min(ROUND_BYTES));
            bytes[..length].copy_from_slice(&rest[..length]);
            // A key that ends here precedes one that continues with zeros.
            bytes[ROUND_BYTES] = length as u8;
            *number = u64::from_be_bytes(bytes);
        }
        changes.sort_unstable();
        for tied in changes.chunk_by_mut(|change, next| change.0 == next.0) {
            let (_, last) = tied[tied.len() - 1];
            if tied.len() > 1 && self.key(last).len() >= depth + ROUND_BYTES {
                self.sort(tied, depth + ROUND_BYTES, order);
            } else {
                order.push(last);
            }
        }
    }
}

/// Names the entries of other tables that belong to an entry, by its key and value.
pub(crate) type Dependents = fn(&[u8], &[u8]) -> Result<Vec<(Table, Vec<u8>)>, StoreError>;

/// The removal of all entries of a table above a key, with their dependents.
#[derive(Clone, Debug)]
pub struct Removal {
    /// The table.
    pub table: Table,
    /// The last key that stays.
    pub above: Vec<u8>,
    /// Names what is removed with an entry.
    pub dependents: Dependents,
}

impl Removal {
    /// The number of entries that a store removes at a time. There may be millions of them.
    pub const STEP: usize = 1024;
    /// The number of dependents after which a step ends.
    pub const DEPENDENTS_MAX: usize = 1 << 16;
}

impl Batch {
    pub(super) fn table(&mut self, table: Table) -> &mut Arc<TableChanges> {
        &mut self.tables[table as usize]
    }

    /// Sets a key.
    #[allow(clippy::needless_pass_by_value)] // every caller has just encoded the value
    pub fn put(&mut self, table: Table, key: &[u8], value: Vec<u8>) {
        Arc::make_mut(self.table(table)).push(key, Some(&pack(table, &value)));
    }

    /// Removes a key if it exists.
    pub fn delete(&mut self, table: Table, key: &[u8]) {
        Arc::make_mut(self.table(table)).push(key, None);
    }

    /// Removes all entries of a table above a key, before all other changes.
    pub fn remove_above(&mut self, table: Table, above: &[u8], dependents: Dependents) {
        self.removals.push(Removal {
            table,
            above: above.to_vec(),
            dependents,
        });
    }

    /// Returns whether the batch changes nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.removals.is_empty() && self.tables.iter().all(|table| table.changes.is_empty())
    }

    /// Returns the removals, which precede the changes.
    pub fn removals(&self) -> &[Removal] {
        &self.removals
    }

    /// Returns the changes of one table in the order of the keys. The values are compressed as a
    /// store keeps them, and `None` removes a key.
    pub fn changes(&self, table: Table) -> impl Iterator<Item = (&[u8], Option<&[u8]>)> {
        let table = &self.tables[table as usize];
        let order = table.order.get_or_init(|| table.order()).iter().copied();
        order.map(|index| (table.key(index), table.value(index)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, option, prelude::*};
    use std::collections::BTreeMap;

    /// Generates keys that repeat, and that end or differ on both sides of a round's end.
    fn key() -> impl Strategy<Value = Vec<u8>> {
        let shared = prop_oneof![Just(0), Just(ROUND_BYTES - 2), 0..3 * ROUND_BYTES];
        (shared, vec(0_u8..3, 0..4)).prop_map(|(shared, rest)| [vec![0; shared], rest].concat())
    }

    proptest! {
        #[test]
        fn the_last_change_of_each_key_counts(mut changes in vec((key(), option::of(vec(any::<u8>(), 0..3))), 0..100), in_order: bool) {
            if in_order {
                changes.sort_by(|change, next| change.0.cmp(&next.0));
            }
            let (mut batch, mut model) = (Batch::default(), BTreeMap::new());
            for (key, value) in &changes {
                match value {
                    Some(value) => batch.put(Table::Meta, key, value.clone()),
                    None => batch.delete(Table::Meta, key),
                }
                model.insert(&key[..], value.as_deref());
            }
            prop_assert_eq!(batch.is_empty(), model.is_empty());
            prop_assert!(batch.changes(Table::Meta).eq(model));
            prop_assert_eq!(batch.changes(Table::Codes).count(), 0);
        }
    }
}
