//! Collects the changes of one write to a store.

use super::store::{StoreError, Table};

/// Changes that are written together. The last change of a key counts.
#[derive(Debug, Default)]
pub struct Batch {
    removals: Vec<Removal>,
    tables: [TableChanges; Table::COUNT],
}

/// The changes of one table, in the order in which they were made. There may be millions, so they share one buffer.
#[derive(Debug, Default)]
struct TableChanges {
    bytes: Vec<u8>,
    changes: Vec<Change>,
}

/// The place of a key in the buffer. Its value follows it, up to the next key.
#[derive(Debug)]
struct Change {
    start: usize,
    key_length: u32,
    is_removal: bool,
}

impl TableChanges {
    fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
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
    /// Sets a key.
    #[allow(clippy::needless_pass_by_value)] // a released signature
    pub fn put(&mut self, table: Table, key: &[u8], value: Vec<u8>) {
        self.tables[table as usize].push(key, Some(&value));
    }

    /// Removes a key if it exists.
    pub fn delete(&mut self, table: Table, key: &[u8]) {
        self.tables[table as usize].push(key, None);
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

    /// Returns the changes of one table in the order of the keys; `None` removes a key.
    pub fn changes(&self, table: Table) -> impl Iterator<Item = (&[u8], Option<&[u8]>)> {
        let table = &self.tables[table as usize];
        // The sort is stable, so the last change of a key comes first. It takes one pass if the keys came in order.
        let mut order: Vec<usize> = (0..table.changes.len()).rev().collect();
        order.sort_by_key(|index| table.key(*index));
        order.dedup_by_key(|index| table.key(*index));
        let order = order.into_iter();
        order.map(|index| (table.key(index), table.value(index)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, option, prelude::*};
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn the_last_change_of_each_key_counts(changes in vec((vec(0_u8..3, 0..4), option::of(vec(any::<u8>(), 0..3))), 0..100)) {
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
