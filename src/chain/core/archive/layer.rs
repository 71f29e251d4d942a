//! Appended data that is not on disk yet.
//!
//! At most two layers are above the store. The *active* one receives appends. The *frozen* one is being written, and
//! stays readable until it is on disk. A read of a block tries the active layer, the frozen layer and the store, in
//! this order. A read of an old value takes the lowest version of all three.
//!
//! A layer is a persistent value, so that a branch copies it in constant time.

use super::{Checkpoint, RevertPoint, StateChanges, encoding::Changed, hold::Border};
use crate::{
    block::BlockRecord,
    facts::Facts,
    persistent::take_above,
    state::{AccountInfo, State, StateDiff},
};
use alloy::primitives::{Address, B256, Bytes, U256};
use imbl::OrdMap;
use std::sync::Arc;

/// The approximate memory of a changed key, bytes.
const KEY_BYTES: usize = 100;
/// The approximate memory of a previous value, bytes.
const VERSION_BYTES: usize = 150;

/// The newest chain of a layer, which is written with it.
#[derive(Clone)]
pub(super) struct Head {
    pub(super) state: State,
    pub(super) version: u64,
    pub(super) checkpoint: Arc<dyn Checkpoint>,
}

/// Previous values by version, ascending.
pub(super) type Versions<T> = Vec<(u64, T)>;

/// Unflushed blocks and previous values, with the indexes to read them.
#[derive(Clone, Default)]
pub(super) struct Layer {
    /// The point to which everything below this layer is reverted.
    pub(super) revert: Option<RevertPoint>,
    pub(super) blocks: OrdMap<u64, Arc<BlockRecord>>,
    /// The indexes of the log entries with the blocks.
    pub(super) log_indexes: OrdMap<u64, u64>,
    numbers: OrdMap<B256, u64>,
    /// The newest place of each transaction.
    transactions: OrdMap<B256, (u64, usize)>,
    /// The older places of transactions that several blocks have, ascending.
    repeated: OrdMap<B256, Vec<(u64, usize)>>,
    blobs: OrdMap<B256, (u64, usize)>,
    /// Other hashes of transactions, each with the transaction's own hash.
    pub(super) aliases: OrdMap<B256, B256>,
    /// The previous values of accounts. An account without any was changed and then reverted, or changed in version 0,
    /// before which there are no reads.
    pub(super) accounts: OrdMap<Address, Versions<Option<AccountInfo>>>,
    /// The same for slots.
    pub(super) slots: OrdMap<(Address, U256), Versions<U256>>,
    pub(super) changes: OrdMap<u64, Arc<Changed>>,
    /// Facts of a fork, by the version that brought them.
    pub(super) facts: OrdMap<u64, Arc<Facts>>,
    /// The call traces that dumps have brought, by block.
    pub(super) traces: OrdMap<u64, Bytes>,
    /// The newest chain; `None` if nothing was appended.
    pub(super) head: Option<Head>,
    /// The approximate size in memory.
    pub(super) bytes: usize,
}

/// The result of a search for a block in a layer.
pub(super) enum Lookup<T> {
    Found(T),
    /// The block is not in the chain, whatever the layers below hold.
    Absent,
    Below,
}

impl Layer {
    /// Adds the changes of an entry, except its revert, with `diffs` in place of its own.
    pub(super) fn add(&mut self, changes: &StateChanges, diffs: &[(u64, StateDiff)], head: Head) {
        for (version, diff) in diffs {
            self.add_diff(*version, diff);
        }
        for block in &changes.blocks {
            self.add_block(block, changes.log_index);
        }
        for (version, facts) in &changes.facts {
            self.add_facts(*version, facts);
        }
        self.bytes += changes.aliases.len() * 64;
        self.aliases.extend(changes.aliases.iter().copied());
        self.head = Some(head);
    }

    fn add_diff(&mut self, version: u64, diff: &StateDiff) {
        let keys_before = self.accounts.len() + self.slots.len();
        for (address, before) in &diff.accounts {
            add_version(&mut self.accounts, *address, version, *before);
        }
        for (key, before) in &diff.storage {
            add_version(&mut self.slots, *key, version, *before);
        }
        self.bytes += (self.accounts.len() + self.slots.len() - keys_before) * KEY_BYTES;
        // The head has the codes, and a flush takes them from there.
        self.bytes += diff.codes.values().map(|code| code.len()).sum::<usize>();
        if version > 0 && !(diff.accounts.is_empty() && diff.storage.is_empty()) {
            let changed = Changed {
                accounts: diff.accounts.keys().copied().collect(),
                slots: diff.storage.keys().copied().collect(),
                ..Changed::default()
            };
            self.bytes += previous_bytes(&changed);
            self.changes.insert(version, Arc::new(changed));
        }
    }

    /// Adds facts. They were true in every version, so they have no previous values.
    fn add_facts(&mut self, version: u64, facts: &Arc<Facts>) {
        self.bytes += 2 * facts.size();
        self.facts.insert(version, Arc::clone(facts));
    }

    pub(super) fn add_block(&mut self, block: &Arc<BlockRecord>, log_index: u64) {
        let number = block.header.number;
        self.log_indexes.insert(number, log_index);
        self.bytes += block.size_estimate();
        self.numbers.insert(block.hash, number);
        for (index, transaction) in block.transactions.iter().enumerate() {
            let hash = *transaction.envelope.tx_hash();
            if let Some(older) = self.transactions.insert(hash, (number, index)) {
                self.repeated.entry(hash).or_default().push(older);
            }
            for hash in transaction.sidecar_hashes() {
                // Index the oldest transaction with the blob, which a revert removes last.
                self.blobs.entry(*hash).or_insert((number, index));
            }
        }
        self.blocks.insert(number, Arc::clone(block));
    }

    /// Removes everything above the point, here and in the layers below.
    pub(super) fn revert(&mut self, point: RevertPoint) {
        take_above(&mut self.log_indexes, point.block_number);
        let mut freed = 0;
        for (_, traces) in take_above(&mut self.traces, point.block_number) {
            freed += traces.len();
        }
        for (number, block) in take_above(&mut self.blocks, point.block_number) {
            assert_eq!(number, block.header.number);
            freed += block.size_estimate();
            self.numbers.remove(&block.hash);
            for transaction in &block.transactions {
                let hash = transaction.envelope.tx_hash();
                match self.repeated.get_mut(hash).and_then(Vec::pop) {
                    Some(older) => self.transactions.insert(*hash, older),
                    None => self.transactions.remove(hash),
                };
                for hash in transaction.sidecar_hashes() {
                    if self
                        .blobs
                        .get(hash)
                        .is_some_and(|location| location.0 == number)
                    {
                        self.blobs.remove(hash);
                    }
                }
            }
        }
        for (_, changed) in take_above(&mut self.changes, point.version) {
            freed += previous_bytes(&changed);
            for address in &changed.accounts {
                truncate(self.accounts.get_mut(address), point.version);
            }
            for key in &changed.slots {
                truncate(self.slots.get_mut(key), point.version);
            }
        }
        self.bytes = self.bytes.saturating_sub(freed);
        self.revert = Some(match self.revert {
            None => point,
            Some(before) => RevertPoint {
                block_number: before.block_number.min(point.block_number),
                version: before.version.min(point.version),
            },
        });
    }

    /// Returns the border from which on this layer deletes or replaces what is below it.
    pub(super) fn replaces_from(&self) -> Border {
        let mut border = self.revert.map_or(Border::TOP, Border::above);
        if let Some((first, _)) = self.blocks.get_min() {
            border.block = border.block.min(*first);
        }
        border
    }

    pub(super) fn block(&self, number: u64) -> Lookup<Arc<BlockRecord>> {
        let found = self.blocks.get_next(&number).and_then(|(at, block)| {
            if *at == number {
                Some(Arc::clone(block))
            } else {
                block.in_range(number).map(Arc::new)
            }
        });
        match (found, self.revert) {
            (Some(block), _) => Lookup::Found(block),
            (None, Some(point)) if number > point.block_number => Lookup::Absent,
            (None, _) => Lookup::Below,
        }
    }

    /// Returns the number of a block in this layer.
    pub(super) fn number(&self, hash: &B256) -> Option<u64> {
        self.numbers.get(hash).copied()
    }

    /// Returns the place of a transaction in this layer that carries a blob.
    pub(super) fn blob(&self, hash: &B256) -> Option<(u64, usize)> {
        self.blobs.get(hash).copied()
    }

    /// Returns the places of a transaction in this layer, newest first.
    pub(super) fn places(&self, hash: &B256) -> impl Iterator<Item = (u64, usize)> + use<'_> {
        let older = self.repeated.get(hash).into_iter().flatten().rev();
        self.transactions
            .get(hash)
            .into_iter()
            .chain(older)
            .copied()
    }

    /// Returns the hashes of the transactions in this layer.
    pub(super) fn transaction_hashes(&self) -> impl Iterator<Item = &B256> {
        self.transactions.keys()
    }
}

/// Returns the approximate memory of a version's previous values.
fn previous_bytes(changed: &Changed) -> usize {
    (changed.accounts.len() + changed.slots.len()) * VERSION_BYTES
}

/// Adds a previous value. Most keys change once in a layer, and take one search here; the map's `entry` takes three.
fn add_version<K: Ord + Copy, T: Copy>(
    keys: &mut OrdMap<K, Versions<T>>,
    key: K,
    version: u64,
    before: T,
) {
    let new = (version > 0).then_some((version, before));
    if let Some(mut versions) = keys.insert(key, new.as_slice().to_vec()) {
        versions.extend(new);
        keys.insert(key, versions);
    }
}

fn truncate<T>(versions: Option<&mut Versions<T>>, last: u64) {
    if let Some(versions) = versions {
        let stay = versions.partition_point(|(version, _)| *version <= last);
        versions.truncate(stay);
    }
}

/// Returns the first version after `after` and up to `until`, with the value before it.
pub(super) fn first_after<T: Copy>(
    versions: Option<&Versions<T>>,
    after: u64,
    until: u64,
) -> Option<(u64, T)> {
    let versions = versions?;
    let first = versions.get(versions.partition_point(|(version, _)| *version <= after))?;
    (first.0 <= until).then_some(*first)
}
