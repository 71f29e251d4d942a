//! Changes the tables of the file, within a transaction.

use super::{definition, errors::Failure, keys::Keys};
use crate::archive::{
    Batch, Entry, Removal, StoreError, Table,
    packed::{pack, unpack},
};
use redb::{CursorError, ReadableTable as _, WriteTransaction};
use std::{borrow::Cow, iter, ops::Bound};

/// The number of keys from which a cursor pays off.
const RUN_KEYS_MIN: usize = 32;

/// Writes the changes of one table. A run of keys between two stored ones, such as the numbers of new blocks or the
/// slots of a new contract, goes through a cursor, which is three times as fast.
pub(super) fn write_changes(
    transaction: &WriteTransaction,
    keys: Keys,
    table: Table,
    batch: &Batch,
) -> Result<(), Failure> {
    let changes = batch.changes(table);
    let mut changes = changes
        .map(|(key, value)| (keys.pack(table, key), value))
        .peekable();
    if changes.peek().is_none() {
        return Ok(());
    }
    let mut stored = transaction.open_table(definition(table))?;
    while let Some((first, _)) = changes.peek() {
        let next = stored.range(&**first..)?.next().transpose()?;
        let next = next.map(|(key, _)| key.value().to_vec());
        let is_in_gap =
            |(key, _): &(Cow<'_, [u8]>, _)| next.as_deref().is_none_or(|next| **key < *next);
        let some: Vec<_> = changes.by_ref().take(RUN_KEYS_MIN).collect();
        if some.last().is_some_and(is_in_gap) {
            let mut gap = stored.lower_bound_mut(Bound::Included(&*some[0].0))?;
            let rest = iter::from_fn(|| changes.next_if(is_in_gap));
            for (key, value) in some.into_iter().chain(rest) {
                if let Some(value) = value {
                    gap.insert_before(&*key, value)?;
                }
            }
            gap.close()?;
        } else {
            for (key, value) in some {
                match value {
                    Some(value) => stored.insert(&*key, value)?,
                    None => stored.remove(&*key)?,
                };
            }
        }
    }
    Ok(())
}

/// Writes entries in any order. Runs of ascending keys of one table, as in a peer's snapshot, go through a cursor.
pub(super) fn write_entries(
    transaction: &WriteTransaction,
    keys: Keys,
    entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
) -> Result<(), Failure> {
    let mut entries = entries.peekable();
    while let Some(entry) = entries.next() {
        let (table, key, value) = entry?;
        let mut stored = transaction.open_table(definition(table))?;
        stored.insert(&*keys.pack(table, &key), &*pack(table, &value))?;
        let mut end = stored.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
        while let Some(Ok((next_table, key, value))) = entries.peek()
            && *next_table == table
        {
            match end.insert_before(&*keys.pack(table, key), &*pack(table, value)) {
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
pub(super) fn remove_some(
    transaction: &WriteTransaction,
    keys: Keys,
    removal: &Removal,
) -> Result<bool, Failure> {
    let (mut removed, mut dependents) = (Vec::new(), Vec::new());
    {
        let mut stored = transaction.open_table(definition(removal.table))?;
        let last = keys.pack(removal.table, &removal.above);
        let above = (Bound::Excluded(&*last), Bound::Unbounded);
        for entry in stored.range(above)?.take(Removal::STEP) {
            let (key, value) = entry?;
            let value = unpack(removal.table, value.value())?;
            let plain = keys.unpack(removal.table, key.value());
            dependents.extend((removal.dependents)(&plain, &value)?);
            removed.push(key.value().to_vec());
            // A full block has thousands.
            if dependents.len() > Removal::DEPENDENTS_MAX {
                break;
            }
        }
        for key in &removed {
            stored.remove(&key[..])?;
        }
    }
    dependents.sort_unstable_by_key(|(table, _)| *table as usize);
    for of_table in dependents.chunk_by(|entry, next| entry.0 == next.0) {
        let mut stored = transaction.open_table(definition(of_table[0].0))?;
        for (table, key) in of_table {
            stored.remove(&*keys.pack(*table, key))?;
        }
    }
    Ok(!removed.is_empty())
}
