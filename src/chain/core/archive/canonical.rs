//! Snapshots for backups, which are equal on all nodes with the same chain.
//!
//! Two nodes with the same chain may store different bytes. The indexes after a revert depend on earlier flushes, and a
//! restarted node still has the codes of reverted contracts. A canonical snapshot therefore leaves out the indexes,
//! which are rebuilt. It contains only codes that an account has or had, and not the version that added a code. A code
//! that came as a fact of a fork may be stored or not, so the snapshot always has it.

use super::{
    Archive, Nest,
    attic::is_in_attic,
    encoding::{Changed, corrupt, decode_account, decode_block, encode_place},
    flush::{put_blobs, put_block},
    packed::unpack,
    snapshot::{
        ArchiveSnapshot, Chunks, entries as entries_of_chunks, is_checkpoint, is_of_requests,
    },
    store::{Batch, Entries, Entry, StoreError, StoreSnapshot, Table},
};
use crate::facts::Facts;
use alloy::primitives::{B256, keccak256, map::HashMap};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// Returns the entries of a canonical snapshot with this checkpoint. The hashes of all codes are held in memory.
pub(super) fn entries(
    source: &dyn StoreSnapshot,
    checkpoint: Vec<u8>,
) -> Result<Entries, StoreError> {
    let mut codes: BTreeSet<B256> = BTreeSet::new();
    for entry in source.entries_of(&[Table::Accounts, Table::AccountHistory])? {
        let (table, _, value) = entry?;
        codes.extend(decode_account(table, &value)?.map(|account| account.code_hash));
    }
    let mut of_facts = BTreeMap::new();
    for entry in source.entries_of(&[Table::Facts])? {
        let facts = postcard::from_bytes::<Facts>(&entry?.2);
        let facts = facts.map_err(|error| corrupt(Table::Facts, error.to_string()))?;
        of_facts.extend(facts.codes.into_iter().map(|code| (keccak256(&code), code)));
    }
    of_facts.retain(|hash, _| codes.remove(hash));
    let of_facts = of_facts.into_iter();
    let of_facts = of_facts.map(|(hash, code)| Ok((Table::Codes, hash.to_vec(), code.to_vec())));
    let canonical = move |entry: Result<Entry, StoreError>| match entry {
        Ok((Table::Codes, key, _)) if !codes.contains(&key[..]) => None,
        Ok((Table::Changes, key, value)) => Some(Changed::decode(&value).map(|mut changed| {
            changed.codes.clear();
            (Table::Changes, key, changed.encode())
        })),
        Ok((table, key, _)) if is_checkpoint(table, &key) => {
            Some(Ok((table, key, checkpoint.clone())))
        }
        entry => Some(entry),
    };
    let primary = source.entries_of(&Table::PRIMARY)?;
    let primary = primary.filter(|entry| !is_in_attic(entry));
    Ok(Box::new(primary.filter_map(canonical).chain(of_facts)))
}

impl ArchiveSnapshot {
    /// Returns the chunks of the canonical snapshot, which is equal on every node with the same
    /// chain. `checkpoint` must have the [whole](Self::whole_checkpoint) chain, and replaces the
    /// stored one, which has values of this node. The named chains that are `listed` follow as this
    /// node stores them, and their checkpoints pass through `convert`.
    pub fn backup_chunks(
        &self,
        checkpoint: Vec<u8>,
        listed: impl Fn(u64) -> bool + Send + 'static,
        convert: impl Fn(u64, &[u8]) -> Result<Vec<u8>, StoreError> + Send + 'static,
    ) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let entries = entries(&*self.source, checkpoint).map_err(io::Error::other)?;
        let entries = entries.filter(|entry| !is_of_requests(entry));
        let entries = entries.filter_map(move |entry| match entry {
            Ok(entry) => Nest::backed_up(entry, &listed, &convert),
            error => Some(error),
        });
        Ok(Box::new(Chunks::new(Box::new(entries))))
    }

    /// Does the same for any checkpoint, and so keeps this node's entries of requests.
    pub fn canonical_chunks(
        &self,
        checkpoint: Vec<u8>,
    ) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let entries = entries(&*self.source, checkpoint);
        Ok(Box::new(Chunks::new(entries.map_err(io::Error::other)?)))
    }
}

impl Archive {
    /// Replaces all data by a snapshot from [`super::ArchiveSnapshot::canonical_chunks`], like [`Archive::install`].
    /// `checkpoint` turns the snapshot's checkpoint into this node's.
    pub fn install_canonical(
        &self,
        chunks: impl Iterator<Item = io::Result<Vec<u8>>>,
        mut checkpoint: impl FnMut(Vec<u8>) -> Result<Vec<u8>, StoreError>,
    ) -> Result<(), StoreError> {
        let mut places = Places::default();
        let indexed = entries_of_chunks(chunks).flat_map(|entry| match entry {
            Err(error) => vec![Err(error)],
            Ok((table, key, value)) if is_checkpoint(table, &key) => {
                vec![checkpoint(value).map(|value| (table, key, value))]
            }
            Ok(entry) => indexed(entry, &mut places),
        });
        // The index has the oldest transaction that carries a blob.
        let mut blobs = BTreeSet::new();
        let mut indexed = indexed.filter(|entry| match entry {
            Ok((Table::Blobs, hash, _)) => blobs.insert(hash.clone()),
            _ => true,
        });
        self.replace(&mut indexed)
    }
}

/// The encoded places of the transactions so far, newest first.
type Places = HashMap<B256, Vec<u8>>;

/// Returns an entry and the index entries that are derived from it.
fn indexed((table, key, value): Entry, places: &mut Places) -> Vec<Result<Entry, StoreError>> {
    if !Table::PRIMARY.contains(&table) {
        return vec![Err(StoreError::DamagedSnapshot(format!(
            "it holds entries of `{}`, which are not part of a backup",
            table.name()
        )))];
    }
    if table != Table::Blocks {
        return vec![Ok((table, key, value))];
    }
    let block = match decode_block(&value) {
        Ok(block) if key == block.header.number.to_be_bytes() => block,
        Ok(block) => {
            let problem = format!(
                "block {} has the position of another one",
                block.header.number
            );
            return vec![Err(corrupt(Table::Blocks, problem))];
        }
        Err(error) => return vec![Err(error)],
    };
    let mut batch = Batch::default();
    put_block(&block, &mut batch);
    put_blobs(&block, &mut batch);
    for (index, transaction) in block.transactions.iter().enumerate() {
        let all = places.entry(*transaction.hash()).or_default();
        all.splice(..0, encode_place(block.header.number, index));
        batch.put(Table::Transactions, &transaction.hash()[..], all.clone());
    }
    let mut all = Vec::new();
    for table in Table::ALL {
        all.extend(batch.changes(table).filter_map(|(key, value)| {
            Some(unpack(table, value?).map(|value| (table, key.to_vec(), value.into_owned())))
        }));
    }
    all
}
