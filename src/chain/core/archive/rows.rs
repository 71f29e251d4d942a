//! Finds the entries of the tables that belong to a block or a version, for code that moves or deletes them.

use super::{
    encoding::{Changed, account_history_key, blob_key, slot_history_key, version_of},
    store::{Order, Store, StoreError, Table},
};
use crate::block::BlockRecord;
use std::ops::{Bound, ControlFlow, Range};

/// The number of entries that are moved or deleted in one transaction.
pub(super) const STEP_ROWS: usize = 2048;
/// The size of their values.
const STEP_BYTES: usize = 4 << 20;

/// An entry of a table whose keys are numbers.
pub(super) type Row = (u64, Vec<u8>);

/// Returns the first entries with numbers in a range, as many as one step takes.
pub(super) fn next_rows(
    store: &dyn Store,
    table: Table,
    numbers: Range<u64>,
) -> Result<Vec<Row>, StoreError> {
    if numbers.is_empty() {
        return Ok(Vec::new());
    }
    let (start, end) = (numbers.start.to_be_bytes(), numbers.end.to_be_bytes());
    let range = (Bound::Included(&start[..]), Bound::Excluded(&end[..]));
    let (mut rows, mut bytes) = (Vec::new(), 0);
    store.scan(table, range, Order::Ascending, &mut |key, value| {
        rows.push(version_of(table, key).map(|number| (number, value.to_vec())));
        bytes += value.len();
        if rows.len() < STEP_ROWS && bytes < STEP_BYTES {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    rows.into_iter().collect()
}

/// Returns the keys of the index entries that name a block. Other blocks may share those of transactions and blobs.
pub(super) fn keys_of_block(block: &BlockRecord) -> Vec<(Table, Vec<u8>)> {
    let number = block.header.number;
    let mut keys = vec![
        (Table::BlockNumbers, block.hash.to_vec()),
        (Table::LogIndexes, number.to_be_bytes().to_vec()),
    ];
    if !block.header.logs_bloom.is_zero() {
        keys.push((Table::Blooms, number.to_be_bytes().to_vec()));
    }
    if block.from_dump && !block.transactions.is_empty() {
        keys.push((Table::Meta, super::traces::key(number)));
    }
    for transaction in &block.transactions {
        keys.push((Table::Transactions, transaction.hash().to_vec()));
        for hash in transaction.sidecar_hashes() {
            keys.push((Table::Blobs, hash.to_vec()));
            keys.push((Table::Blobs, blob_key(hash, number)));
        }
    }
    keys
}

/// Returns the keys of the previous values of a version.
pub(super) fn keys_of_version(version: u64, changed: &Changed) -> Vec<(Table, Vec<u8>)> {
    let accounts = changed.accounts.iter().map(|address| {
        let key = account_history_key(*address, version);
        (Table::AccountHistory, key.to_vec())
    });
    let slots = changed.slots.iter().map(|(address, slot)| {
        let key = slot_history_key(*address, *slot, version);
        (Table::SlotHistory, key.to_vec())
    });
    accounts.chain(slots).collect()
}
