//! Reads the state between two transactions of a block.

use super::{TraceError, TracedBlock, limits::TraceLimits, replay::Replay};
use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use praline_chain_core::state::AccountInfo;
use revm::Database as _;
use std::collections::BTreeMap;

/// A page of an account's storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StorageRange {
    /// The hash, the number and the value of each slot, ordered by hash.
    pub slots: Vec<(B256, U256, U256)>,
    /// The first hash of the next page; `None` after the last slot.
    pub next: Option<B256>,
}

/// Replays the first `count` transactions of a block.
fn after<'a>(
    block: &TracedBlock<'a>,
    count: usize,
    limits: TraceLimits<'_>,
) -> Result<Replay<'a>, TraceError> {
    limits.stopwatch.restart();
    let mut replay = Replay::new(block)?;
    // Listing slots needs all of them in the database itself, so no kept replay is used.
    replay.run_all(&block.transactions[..count], limits)?;
    Ok(replay)
}

fn index_of(block: &TracedBlock<'_>, index: u64, end: usize) -> Result<usize, TraceError> {
    let place = usize::try_from(index).unwrap_or(usize::MAX);
    if place >= end {
        return Err(block.no_transaction(index));
    }
    Ok(place)
}

/// Returns an account and its code after a transaction (`debug_accountInfoAt`, reth).
pub fn account_after(
    block: &TracedBlock<'_>,
    index: u64,
    address: Address,
    limits: TraceLimits<'_>,
) -> Result<Option<(AccountInfo, Bytes)>, TraceError> {
    let index = index_of(block, index, block.transactions.len())?;
    let mut replay = after(block, index + 1, limits)?;
    let (_, database) = replay.parts();
    let state = |error: praline_chain_core::evm::overlay_database::DatabaseError| {
        TraceError::State(error.0)
    };
    let Some(account) = database.basic(address).map_err(state)? else {
        return Ok(None);
    };
    let code = if account.is_empty_code_hash() {
        Bytes::new()
    } else {
        let code = database.code_by_hash(account.code_hash).map_err(state)?;
        code.original_bytes()
    };
    let info = AccountInfo {
        nonce: account.nonce,
        balance: account.balance,
        code_hash: account.code_hash,
    };
    Ok(Some((info, code)))
}

/// Returns up to `limit` slots of an account before a transaction, from the hash `first` on (`debug_storageRangeAt`,
/// geth). `stored`: the account's slots before the block, in the order of their hashes; only a page of them is read.
pub fn storage_before(
    block: &TracedBlock<'_>,
    index: u64,
    address: Address,
    stored: impl Iterator<Item = (U256, U256)>,
    (first, limit): (B256, usize),
    limits: TraceLimits<'_>,
) -> Result<StorageRange, TraceError> {
    // As in geth, index 0 is valid in a block without transactions, too.
    let index = index_of(block, index, block.transactions.len().max(1))?;
    let mut replay = after(block, index, limits)?;
    let (_, database) = replay.parts();
    let mut slots: BTreeMap<B256, (U256, U256)> = BTreeMap::new();
    let hash = |slot: U256| keccak256(slot.to_be_bytes::<32>());
    for (slot, value) in database.known_slots(address) {
        slots.insert(hash(slot), (slot, value));
    }
    if !database.is_emptied(address) {
        // The block may have removed as many as it has touched.
        let most = limit.saturating_add(slots.len() + 1);
        let stored = stored.map(|(slot, value)| (hash(slot), (slot, value)));
        for (key, slot) in stored.skip_while(|(key, _)| *key < first).take(most) {
            slots.entry(key).or_insert(slot);
        }
    }
    slots.retain(|key, (_, value)| *key >= first && !value.is_zero());
    let next = slots.keys().nth(limit).copied();
    let page = slots.into_iter().take(limit);
    Ok(StorageRange {
        slots: page
            .map(|(key, (slot, value))| (key, slot, value))
            .collect(),
        next,
    })
}
