//! Stores each snapshot of `evm_snapshot` once, in an entry of its own, and restores the snapshots.
//!
//! An entry has only the block hashes that the snapshot before it lacks. Its key names both snapshots, and ids are never
//! reused, so the value of a key never changes. A flush therefore adds and deletes keys, and rewrites nothing.

use super::{
    CheckpointError, HeadHashes, WireHead, WireSnapshot, head, malformed, pool, wire_head,
};
use crate::{
    ForkBase,
    archive::{Archive, Batch, KeyRange, Store, StoreError, Table},
    cheats::snapshot::{NextBlock, Snapshot, Snapshots},
    state::State,
};
use alloy::primitives::{B256, Bytes};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, ops::Bound};

/// The key in `Meta` of the next id and the number of the stored snapshots. Each change of the snapshots changes one.
const SUMMARY: &[u8] = b"snapshots";
/// The start of a snapshot's key in `Meta`. Its id follows, and that of the snapshot before it, or 0.
const PREFIX: &[u8] = b"snapshot/";
const ENTRIES: KeyRange<'static> = (Bound::Included(PREFIX), Bound::Excluded(b"snapshot0"));

type Hashes = imbl::OrdMap<u64, B256>;

/// A snapshot as its entry stores it.
#[derive(Serialize, Deserialize)]
struct StoredSnapshot {
    head: WireHead,
    increased_to: Option<u64>,
    head_hashes: Option<HeadHashes>,
    hashes: HashChanges,
    pool: Bytes,
    next_block: NextBlock,
    version: u64,
}

/// The changes that turn one snapshot's block hashes into those of the next.
#[derive(Serialize, Deserialize)]
struct HashChanges {
    /// The hashes below this number are removed.
    first: u64,
    /// Further numbers whose hashes are removed.
    removed: Vec<u64>,
    added: Vec<(u64, B256)>,
}

impl HashChanges {
    fn between(before: &Hashes, after: &Hashes) -> Self {
        let first = after.get_min().map_or(0, |(number, _)| *number);
        let kept = before.range(first..).map(|(number, _)| *number);
        let added = after.iter().map(|(number, hash)| (*number, *hash));
        Self {
            first,
            removed: kept.filter(|number| !after.contains_key(number)).collect(),
            added: added
                .filter(|(number, hash)| before.get(number) != Some(hash))
                .collect(),
        }
    }

    /// Changes the hashes in place, so that they share the rest with their clones.
    fn apply(&self, hashes: &mut Hashes) {
        let older = hashes.range(..self.first).map(|(number, _)| *number);
        for number in older.collect::<Vec<_>>().iter().chain(&self.removed) {
            hashes.remove(number);
        }
        hashes.extend(self.added.iter().copied());
    }
}

fn key(id: u64, previous_id: u64) -> Vec<u8> {
    [PREFIX, &id.to_be_bytes(), &previous_id.to_be_bytes()].concat()
}

fn summary(next_id: u64, count: usize) -> Vec<u8> {
    [next_id.to_be_bytes(), (count as u64).to_be_bytes()].concat()
}

/// Adds the changes to `batch` that give `store` the entries of these snapshots, and of no others.
pub(super) fn write(
    snapshots: &Snapshots,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let summary = summary(snapshots.next_id, snapshots.live.len());
    if store.get(Table::Meta, SUMMARY)?.as_ref() == Some(&summary) {
        return Ok(());
    }
    batch.put(Table::Meta, SUMMARY, summary);
    let mut outdated = BTreeSet::new();
    store.each(Table::Meta, ENTRIES, |key, _| {
        outdated.insert(key.to_vec());
        Ok(())
    })?;
    let mut previous = (0, &Hashes::new());
    for (id, snapshot) in &snapshots.live {
        let key = key(*id, previous.0);
        if !outdated.remove(&key) {
            batch.put(Table::Meta, &key, encode(snapshot, previous.1)?);
        }
        previous = (*id, &snapshot.hashes);
    }
    for key in outdated {
        batch.delete(Table::Meta, &key);
    }
    Ok(())
}

fn encode(snapshot: &Snapshot, previous: &Hashes) -> Result<Vec<u8>, StoreError> {
    let mut head = wire_head(&snapshot.head);
    let stored = StoredSnapshot {
        increased_to: head.increased_to,
        head_hashes: head.hashes.take(),
        head,
        hashes: HashChanges::between(previous, &snapshot.hashes),
        pool: snapshot.pool.encode().into(),
        next_block: snapshot.next_block,
        version: snapshot.version,
    };
    postcard::to_vec(&stored).map_err(|error| StoreError::Backend(error.to_string()))
}

/// A decoded snapshot without its state. `wire.hashes` is empty.
pub(super) struct Decoded {
    id: u64,
    wire: WireSnapshot,
    hashes: Hashes,
}

/// Reads the snapshots from their entries, oldest first, and checks that none is missing.
pub(super) fn read(archive: &Archive, next_id: u64) -> Result<Vec<Decoded>, CheckpointError> {
    let mut list: Vec<Decoded> = Vec::new();
    let mut hashes = Hashes::new();
    for (stored_key, value) in archive.checkpoint_parts(ENTRIES)? {
        let id = stored_key[PREFIX.len()..].first_chunk().copied();
        let id = id.map_or(0, u64::from_be_bytes);
        if stored_key != key(id, list.last().map_or(0, |previous| previous.id)) {
            return Err(malformed(format!("the snapshot before {id} is missing")));
        }
        let stored: StoredSnapshot = postcard::from_bytes(&value).map_err(malformed)?;
        stored.hashes.apply(&mut hashes);
        let wire = WireSnapshot {
            head: WireHead {
                increased_to: stored.increased_to,
                hashes: stored.head_hashes,
                ..stored.head
            },
            hashes: Vec::new(),
            pool: stored.pool,
            next_block: stored.next_block,
            version: stored.version,
        };
        let hashes = hashes.clone();
        list.push(Decoded { id, wire, hashes });
    }
    let stored = archive.checkpoint_parts((Bound::Included(SUMMARY), Bound::Included(SUMMARY)))?;
    if stored != [(SUMMARY.to_vec(), summary(next_id, list.len()))] {
        return Err(malformed(
            "the stored snapshots are not those of the checkpoint",
        ));
    }
    Ok(list)
}

/// Returns the snapshots that a checkpoint itself has, with shared block hashes.
pub(super) fn share(list: Vec<(u64, WireSnapshot)>) -> Vec<Decoded> {
    let mut hashes = Hashes::new();
    let decode = |(id, mut wire): (u64, WireSnapshot)| {
        let own = std::mem::take(&mut wire.hashes).into_iter().collect();
        HashChanges::between(&hashes, &own).apply(&mut hashes);
        let hashes = hashes.clone();
        Decoded { id, wire, hashes }
    };
    list.into_iter().map(decode).collect()
}

/// Restores the states of the snapshots from the newest to the oldest, so that they share their common parts. Those
/// whose block is below `first_state_block` stay in the archive.
pub(super) fn restore(
    list: Vec<Decoded>,
    state: &State,
    (version, first_state_block): (u64, u64),
    (archive, fork): (&Archive, Option<&ForkBase>),
    price_bump_percent: u64,
) -> Result<imbl::OrdMap<u64, Snapshot>, CheckpointError> {
    let mut live = imbl::OrdMap::new();
    let (mut state, mut version) = (state.clone(), version);
    for Decoded { id, wire, hashes } in list.into_iter().rev() {
        let head = head(&wire.head, fork)?;
        let is_loaded = head.header.number >= first_state_block;
        let pool = if is_loaded {
            state = archive.rewind_unchecked(&state, version, wire.version)?;
            version = wire.version;
            pool(&wire.pool, &state, price_bump_percent)?
        } else {
            let pool = crate::pool::Pool::decode(&wire.pool).map_err(malformed)?;
            pool.with_price_bump(price_bump_percent)
        };
        let snapshot = Snapshot {
            head,
            hashes,
            state: is_loaded.then(|| state.clone()),
            pool,
            next_block: wire.next_block,
            version: wire.version,
        };
        live.insert(id, snapshot);
    }
    Ok(live)
}

#[cfg(test)]
mod tests;
