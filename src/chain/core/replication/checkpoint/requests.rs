//! Stores what clients' requests leave in a chain: their outcomes in pages, and each pushed value in an entry of its
//! own. A flush writes the pages and values that have changed.
//!
//! *Invariant.* These entries never leave their store, because members count the ages of outcomes differently. Peers
//! and backups get a checkpoint that has all of it ([`ArchiveSnapshot::whole_checkpoint`]), as every version reads it.

use super::{CheckpointError, decode, encode, malformed};
use crate::{
    archive::{Archive, ArchiveSnapshot, Batch, KeyRange, REQUESTS, Store, StoreError, Table},
    replication::{
        kv::{KvEntries, KvEntry},
        session::{Session, Sessions},
    },
};
use alloy::primitives::keccak256;
use praline_types::RequestId;
use serde::{Deserialize, Serialize};
use std::ops::Bound;

/// The number of consecutive ages in a page, with which it takes about 3 kB.
const PAGE_AGES: u64 = 64;

/// The bytes that follow [`REQUESTS`] in a key. A page's number follows, or the hash of a value's key.
const PAGE: u8 = b'p';
const SUMMARY: u8 = b's';
const VALUE: u8 = b'v';

/// What a store has.
#[derive(Default, Serialize, Deserialize)]
struct Summary {
    /// The version of the chain.
    version: u64,
    value_count: usize,
    /// Ascending.
    pages: Vec<Page>,
}

/// Identifies the content of a page: an age is never used again, so a page only loses outcomes, or gains newer ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Page {
    last_age: u64,
    count: u8,
}

impl Page {
    fn number(self) -> u64 {
        self.last_age / PAGE_AGES
    }

    fn key(self) -> Vec<u8> {
        key(PAGE, &self.number().to_be_bytes())
    }
}

fn key(kind: u8, rest: &[u8]) -> Vec<u8> {
    [REQUESTS, &[kind], rest].concat()
}

fn pages_of(ages: impl Iterator<Item = u64>) -> Vec<Page> {
    let mut pages: Vec<Page> = Vec::new();
    for last_age in ages {
        let same = pages.pop_if(|page| page.number() == last_age / PAGE_AGES);
        let count = same.map_or(0, |page| page.count).saturating_add(1);
        pages.push(Page { last_age, count });
    }
    pages
}

fn bytes(value: &impl Serialize) -> Result<Vec<u8>, StoreError> {
    postcard::to_vec(value).map_err(|error| StoreError::Backend(error.to_string()))
}

/// Adds the changes to `batch` that give `store` the outcomes and values of a chain with this version.
pub(super) fn write(
    (sessions, values): (&Sessions, &KvEntries),
    version: u64,
    store: &dyn Store,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let stored = store.get(Table::Meta, &key(SUMMARY, &[]))?;
    let stored = stored.map(|stored| postcard::from_bytes::<Summary>(&stored));
    let stored = stored.transpose().map_err(|error| StoreError::Corrupt {
        table: Table::Meta.name(),
        problem: format!("the summary of the requests: {error}"),
    })?;
    for (name, entry) in values.written_after(stored.as_ref().map(|stored| stored.version)) {
        let key = key(VALUE, keccak256(name).as_slice());
        batch.put(Table::Meta, &key, bytes(&(name, entry))?);
    }
    let mut pages = stored.unwrap_or_default().pages;
    if pages.last().map(|page| page.last_age) != sessions.ages().next_back() {
        let before = std::mem::replace(&mut pages, pages_of(sessions.ages()));
        // A page that is written again replaces its deletion.
        for page in lacking(&before, &pages) {
            batch.delete(Table::Meta, &page.key());
        }
        for page in lacking(&pages, &before) {
            let outcomes = sessions.of_ages(page.number() * PAGE_AGES..=page.last_age);
            batch.put(Table::Meta, &page.key(), bytes(&outcomes)?);
        }
    }
    let summary = Summary {
        version,
        value_count: values.len(),
        pages,
    };
    batch.put(Table::Meta, &key(SUMMARY, &[]), bytes(&summary)?);
    Ok(())
}

/// Returns those of `pages` that are not among `others`.
fn lacking(pages: &[Page], others: &[Page]) -> impl Iterator<Item = Page> {
    let pages = pages.iter().copied();
    pages.filter(|page| others.binary_search(page).is_err())
}

/// The outcomes and values of a store.
#[derive(Default)]
pub(super) struct Requests {
    /// Each outcome with its age, oldest first.
    pub(super) outcomes: Vec<(u64, RequestId, Session)>,
    /// Ordered by key.
    pub(super) values: Vec<(String, KvEntry)>,
}

/// Reads the outcomes and values that belong to the checkpoint with this version.
pub(super) fn read(archive: &Archive, version: u64) -> Result<Requests, CheckpointError> {
    read_from(|range| archive.checkpoint_parts(range), version)
}

fn read_from(
    entries: impl FnOnce(KeyRange<'_>) -> Result<Vec<(Vec<u8>, Vec<u8>)>, StoreError>,
    version: u64,
) -> Result<Requests, CheckpointError> {
    let end = key(u8::MAX, &[]);
    let (mut requests, mut summary) = (Requests::default(), None);
    for (key, value) in entries((Bound::Included(REQUESTS), Bound::Excluded(&end[..])))? {
        match key.get(REQUESTS.len()).copied() {
            Some(PAGE) => {
                let mut page: Vec<_> = postcard::from_bytes(&value).map_err(malformed)?;
                requests.outcomes.append(&mut page);
            }
            Some(VALUE) => {
                let value = postcard::from_bytes(&value).map_err(malformed)?;
                requests.values.push(value);
            }
            _ => summary = Some(postcard::from_bytes::<Summary>(&value).map_err(malformed)?),
        }
    }
    let is_complete = summary.is_some_and(|summary| {
        (summary.version, summary.value_count) == (version, requests.values.len())
            && summary.pages == pages_of(requests.outcomes.iter().map(|(age, ..)| *age))
    });
    if !is_complete {
        return Err(malformed(
            "the stored outcomes of requests and pushed values are not those of the checkpoint",
        ));
    }
    requests.values.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(requests)
}

impl ArchiveSnapshot {
    /// Returns the checkpoint of this snapshot's chain with the outcomes of requests and the pushed values, which a
    /// store keeps apart.
    pub fn whole_checkpoint(&self, checkpoint: &[u8]) -> Result<Vec<u8>, CheckpointError> {
        let (mut wire, fork) = decode(checkpoint)?;
        if !std::mem::take(&mut wire.lacks_requests) {
            return Ok(checkpoint.to_vec());
        }
        let requests = read_from(|range| self.checkpoint_parts(range), wire.version)?;
        let outcomes = requests.outcomes.into_iter();
        wire.sessions = outcomes.map(|(_, id, session)| (id, session)).collect();
        wire.kv_entries = requests.values;
        encode(&wire, fork.as_ref()).map_err(malformed)
    }
}

#[cfg(test)]
mod tests;
