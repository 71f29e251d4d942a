//! Turns a layer into changes of the tables.

use super::{
    RevertPoint,
    encoding::{
        Changed, account_history_key, blob_key, corrupt, decode_block, decode_hash, decode_place,
        decode_places, encode_account, encode_place, encode_places, encode_value, meta,
        slot_history_key, slot_key, version_of,
    },
    layer::{Head, Layer},
    rows::keys_of_version,
    store::{Batch, KeyRange, Store, StoreError, Table},
};
use crate::{
    block::BlockRecord,
    state::{State, Update},
};
use alloy::primitives::{B256, map::B256Set};
use std::ops::Bound;

/// Returns the changes that bring `store` up to date with `layer`, whose newest chain is `head` with this checkpoint.
/// `stored`: the state in the store, if it is known.
pub(super) fn batch(
    layer: &Layer,
    head: &Head,
    checkpoint: Vec<u8>,
    store: &dyn Store,
    stored: Option<State>,
    shared: Option<&super::SharedRows>,
) -> Result<Batch, StoreError> {
    let mut batch = Batch::default();
    let state = &head.state;
    if let Some(point) = layer.revert {
        remove_blocks(point, store, &mut batch)?;
        remove_changes(point, &mut batch);
    }
    for hash in layer.transaction_hashes() {
        let older = places_left(hash, layer.revert, store)?;
        let places = encode_places(layer.places(hash).chain(older));
        batch.put(Table::Transactions, &hash[..], places);
    }
    for block in layer.blocks.values().rev() {
        put_blobs(block, &mut batch);
        keep_older_blobs(block, layer.revert, store, &mut batch)?;
    }
    for (alias, hash) in &layer.aliases {
        batch.put(Table::Transactions, &alias[..], hash.to_vec());
    }
    for (number, index) in &layer.log_indexes {
        let index = index.to_be_bytes().to_vec();
        batch.put(Table::LogIndexes, &number.to_be_bytes(), index);
    }
    put_codes(state, stored.as_ref(), store, &mut batch)?;
    // A reset may remove millions of keys, which a store does without a list of them.
    let is_reset = layer.revert.is_some_and(|point| point.version == 0);
    let stored = stored.filter(|_| !is_reset);
    batch.put(Table::Meta, meta::STATE_ROOT, state.root().to_vec());
    let encode = |batch: &mut Batch| {
        for block in layer.blocks.values() {
            put_block(block, batch);
        }
        put_state(state, stored.clone(), batch);
        put_history(layer, batch);
    };
    match shared.zip(stored.as_ref()) {
        Some((shared, stored)) => shared.fill(&mut batch, layer, [stored, state], encode),
        None => encode(&mut batch),
    }
    put_facts(layer, state, store, &mut batch)?;
    super::traces::put(layer, store, &mut batch)?;
    batch.put(Table::Meta, meta::CHECKPOINT, checkpoint);
    batch.put(
        Table::Meta,
        meta::VERSION,
        head.version.to_be_bytes().to_vec(),
    );
    Ok(batch)
}

/// Stores the values that each version has replaced.
fn put_history(layer: &Layer, batch: &mut Batch) {
    for (address, versions) in &layer.accounts {
        for (version, before) in versions {
            let key = account_history_key(*address, *version);
            batch.put(Table::AccountHistory, &key, encode_account(*before));
        }
    }
    for ((address, slot), versions) in &layer.slots {
        for (version, before) in versions {
            let key = slot_history_key(*address, *slot, *version);
            batch.put(Table::SlotHistory, &key, encode_value(*before));
        }
    }
    for (version, changed) in &layer.changes {
        batch.put(Table::Changes, &version.to_be_bytes(), changed.encode());
    }
}

/// Stores new facts, and removes those of an earlier fork.
fn put_facts(
    layer: &Layer,
    state: &State,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let first = state.forked_at().unwrap_or(u64::MAX);
    let end = first.to_be_bytes();
    let older = (Bound::Unbounded, Bound::Excluded(&end[..]));
    store.each(Table::Facts, older, |key, _| {
        batch.delete(Table::Facts, key);
        Ok(())
    })?;
    for (version, facts) in layer.facts.range(first..) {
        let bytes = postcard::to_vec(&**facts);
        let bytes = bytes.map_err(|error| corrupt(Table::Facts, error.to_string()))?;
        batch.put(Table::Facts, &version.to_be_bytes(), bytes);
    }
    Ok(())
}

/// Stores the keys in which a state differs from the stored one, or else replaces that whole.
fn put_state(state: &State, stored: Option<State>, batch: &mut Batch) {
    if stored.is_none() {
        for table in [Table::Accounts, Table::Slots] {
            batch.remove_above(table, &[], |_, _| Ok(Vec::new()));
        }
    }
    state.updates_since(&stored.unwrap_or_default(), |update| match update {
        Update::Account(address, None) => batch.delete(Table::Accounts, &address[..]),
        Update::Account(address, info) => {
            batch.put(Table::Accounts, &address[..], encode_account(info));
        }
        Update::Slot(address, slot, value) if value.is_zero() => {
            batch.delete(Table::Slots, &slot_key(address, slot));
        }
        Update::Slot(address, slot, value) => {
            batch.put(Table::Slots, &slot_key(address, slot), encode_value(value));
        }
    });
}

pub(super) fn put_block(block: &BlockRecord, batch: &mut Batch) {
    let number = block.header.number;
    let key = number.to_be_bytes();
    batch.put(Table::Blocks, &key, block.encode());
    batch.put(Table::BlockNumbers, &block.hash[..], key.to_vec());
    if !block.header.logs_bloom.is_zero() {
        batch.put(Table::Blooms, &key, block.header.logs_bloom.to_vec());
    }
}

/// Returns the stored places of a transaction that remain after a revert.
fn places_left(
    hash: &B256,
    revert: Option<RevertPoint>,
    store: &dyn Store,
) -> Result<Vec<(u64, usize)>, StoreError> {
    let stored = store.get(Table::Transactions, &hash[..])?;
    let mut places = decode_places(&stored.unwrap_or_default())?;
    places.retain(|(number, _)| revert.is_none_or(|point| *number <= point.block_number));
    Ok(places)
}

/// Adds the block's blobs to their index.
pub(super) fn put_blobs(block: &BlockRecord, batch: &mut Batch) {
    let number = block.header.number;
    for (index, transaction) in block.transactions.iter().enumerate() {
        for hash in transaction.sidecar_hashes() {
            batch.put(Table::Blobs, &hash[..], encode_place(number, index));
            let key = blob_key(hash, number);
            batch.put(Table::Blobs, &key, encode_place(number, index));
        }
    }
}

/// Indexes each blob under the oldest transaction that carries it, which a revert removes last.
fn keep_older_blobs(
    block: &BlockRecord,
    revert: Option<RevertPoint>,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let blobs = block
        .transactions
        .iter()
        .flat_map(|transaction| transaction.sidecar_hashes());
    for hash in blobs {
        let Some(place) = store.get(Table::Blobs, &hash[..])? else {
            continue;
        };
        let (number, _) = decode_place(&place)?;
        let is_left = revert.is_none_or(|point| number <= point.block_number);
        if is_left && number < block.header.number {
            batch.put(Table::Blobs, &hash[..], place);
        }
    }
    Ok(())
}

/// Removes the blocks above the point, with what belongs to them.
fn remove_blocks(
    point: RevertPoint,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let last = point.block_number.to_be_bytes();
    batch.remove_above(Table::Blocks, &last, |_, value| {
        let block = decode_block(value)?;
        let transactions = block.transactions.iter();
        let hashes = transactions
            .map(|transaction| (Table::Transactions, transaction.envelope.tx_hash().to_vec()));
        let number = (Table::BlockNumbers, block.hash.to_vec());
        Ok(hashes.chain([number]).collect())
    });
    for table in [Table::Blooms, Table::LogIndexes] {
        batch.remove_above(table, &last, |_, _| Ok(Vec::new()));
    }
    // An older block may have a transaction, too.
    let mut removed = Vec::new();
    store.each(Table::Blocks, above(&last), |_, value| {
        let transactions = decode_block(value)?.transactions;
        removed.extend(transactions.iter().map(|transaction| *transaction.hash()));
        Ok(())
    })?;
    for hash in removed {
        let left = places_left(&hash, Some(point), store)?;
        if !left.is_empty() {
            batch.put(Table::Transactions, &hash[..], encode_places(left));
        }
    }
    // An older block may have the blob, too.
    let all = (Bound::Unbounded, Bound::Unbounded);
    store.each(Table::Blobs, all, |hash, place| {
        if decode_place(place)?.0 > point.block_number {
            batch.delete(Table::Blobs, hash);
        }
        Ok(())
    })
}

/// Removes the history above the point.
fn remove_changes(point: RevertPoint, batch: &mut Batch) {
    let last = point.version.to_be_bytes();
    batch.remove_above(Table::Changes, &last, |key, value| {
        let version = version_of(Table::Changes, key)?;
        Ok(keys_of_version(version, &Changed::decode(value)?))
    });
}

/// Gives the store the codes of a state, and no others.
fn put_codes(
    state: &State,
    stored: Option<&State>,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let mut known = B256Set::default();
    match stored {
        Some(stored) if stored.shares_codes_with(state) => return Ok(()),
        Some(stored) => known.extend(stored.code_hashes()),
        None => store.each(
            Table::Codes,
            (Bound::Unbounded, Bound::Unbounded),
            |hash, _| {
                known.insert(decode_hash(Table::Codes, hash)?);
                Ok(())
            },
        )?,
    }
    for (hash, code) in state.codes().filter(|(hash, _)| !known.remove(*hash)) {
        batch.put(Table::Codes, &hash[..], code.to_vec());
    }
    for hash in known {
        batch.delete(Table::Codes, &hash[..]);
    }
    Ok(())
}

/// Returns the range of all keys above `last`, in a table whose keys are numbers.
fn above(last: &[u8; 8]) -> KeyRange<'_> {
    (Bound::Excluded(&last[..]), Bound::Unbounded)
}
