//! Stores the contracts that a cluster remembers: their artifacts and sources, as texts under their hashes.
//!
//! They are entries of [`Table::Meta`] below one prefix, so snapshots and backups have them, and nothing that removes
//! history touches them. They are no part of a [`crate::Chain`] or its checkpoint, and this crate does not read the texts.
//!
//! | key after the prefix | value |
//! | --- | --- |
//! | `size` | the numbers of [`RememberedSize`] |
//! | `list/`, position | the hash of a contract |
//! | `contract/`, hash | its text |
//! | `source/`, hash | a source's text |
//!
//! *Invariant.* A change is written with the first checkpoint that includes its entry, so equal checkpoints go with
//! equal contracts.

#[cfg(test)]
mod tests;

use super::{
    Archive, StateChanges,
    encoding::{corrupt, decode_hash},
    store::{Batch, Store, StoreError, Table},
};
use crate::rejection::Rejection;
use alloy::primitives::{B256, Bytes, keccak256};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::Bound, sync::Arc};

/// The limit on all remembered artifacts and sources, bytes.
pub const REMEMBERED_BYTES_MAX: u64 = 512 << 20;

const PREFIX: &[u8] = b"contracts/";
/// The first key after all those with the prefix.
const END: &[u8] = b"contracts0";
const SIZE: &[u8] = b"size";
const LIST: &[u8] = b"list/";
const CONTRACT: &[u8] = b"contract/";
const SOURCE: &[u8] = b"source/";

/// A change of the remembered contracts. It is a format of the log, so new variants go to the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContractsChange {
    /// Adds the texts that are new.
    Remember {
        /// Source files.
        sources: Vec<String>,
        /// Contracts, which name their sources by hash.
        contracts: Vec<String>,
    },
    /// Removes all.
    Forget,
}

/// How much is remembered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RememberedSize {
    /// How often all was removed. While this stays the same, the list of contracts only grows.
    pub generation: u64,
    /// The number of contracts.
    pub contracts: u64,
    /// The length of all texts.
    pub bytes: u64,
}

/// Receives each code that comes onto a chain, or `None` if all its codes deserve a new look. It must not block.
pub type CodeWatcher = Box<dyn Fn(Option<&Bytes>) + Send + Sync>;

/// The part of an archive for remembered contracts.
#[derive(Default)]
pub(super) struct Remembered {
    memory: Mutex<Memory>,
    /// Shared with the branches.
    watcher: Arc<Mutex<Option<CodeWatcher>>>,
}

#[derive(Default)]
struct Memory {
    /// The changes that are not stored yet, the oldest first.
    steps: Vec<Arc<Step>>,
    /// `None` until it is read.
    size: Option<RememberedSize>,
    /// The number of installed snapshots.
    installs: u64,
}

/// The effect of one change.
struct Step {
    /// The chain's version after its entry.
    version: u64,
    /// Whether it removes all earlier entries.
    forgets: bool,
    entries: BTreeMap<Vec<u8>, Vec<u8>>,
    size: RememberedSize,
}

fn key(kind: &[u8], name: &[u8]) -> Vec<u8> {
    [PREFIX, kind, name].concat()
}

impl Remembered {
    /// Returns the part of a branch, which reports its codes to the same watcher. The contracts are the main chain's.
    pub(super) fn beside(&self) -> Self {
        Self {
            memory: Mutex::default(),
            watcher: Arc::clone(&self.watcher),
        }
    }

    /// Reports the codes that an entry has added.
    pub(super) fn report_codes(&self, changes: &StateChanges) {
        let created = (changes.diffs.iter()).flat_map(|(_, diff)| diff.codes.values());
        let fetched = changes.facts.iter().flat_map(|(_, facts)| &facts.codes);
        for code in created.chain(fetched) {
            self.report(Some(code));
        }
    }

    fn report(&self, code: Option<&Bytes>) {
        if let Some(watcher) = &*self.watcher.lock() {
            watcher(code);
        }
    }

    /// Adds the changes up to a version to a flush.
    pub(super) fn add_to(
        &self,
        batch: &mut Batch,
        version: u64,
        store: &dyn Store,
    ) -> Result<(), StoreError> {
        let mut steps = self.memory.lock().steps.clone();
        steps.retain(|step| step.version <= version);
        let last_removal = steps.iter().rposition(|step| step.forgets);
        if last_removal.is_some() {
            let all = (Bound::Included(PREFIX), Bound::Excluded(END));
            store.each(Table::Meta, all, |key, _| {
                batch.delete(Table::Meta, key);
                Ok(())
            })?;
        }
        let kept = steps.iter().skip(last_removal.unwrap_or(0));
        for (key, value) in kept.flat_map(|step| &step.entries) {
            batch.put(Table::Meta, key, value.clone());
        }
        Ok(())
    }

    /// Drops the changes up to a version, which the store has.
    pub(super) fn written(&self, version: u64) {
        (self.memory.lock().steps).retain(|step| step.version > version);
    }

    /// Drops all that is in memory, because a snapshot has replaced the store.
    pub(super) fn replaced(&self) {
        let mut memory = self.memory.lock();
        (memory.size, memory.installs) = (None, memory.installs + 1);
        memory.steps.clear();
        drop(memory);
        self.report(None);
    }
}

impl Archive {
    /// Sets the receiver of the codes that come onto this chain or one of its branches.
    pub fn watch_codes(&self, watcher: CodeWatcher) {
        *self.remembered.watcher.lock() = Some(watcher);
    }

    /// Returns how much is remembered. Only the first call reads the store.
    pub fn remembered_size(&self) -> Result<RememberedSize, StoreError> {
        let installs = {
            let memory = self.remembered.memory.lock();
            if let Some(size) = memory.size {
                return Ok(size);
            }
            memory.installs
        };
        let size: RememberedSize = match self.store.get(Table::Meta, &key(SIZE, b""))? {
            Some(bytes) => postcard::from_bytes(&bytes).map_err(|error| damaged(&error))?,
            None => RememberedSize::default(),
        };
        let mut memory = self.remembered.memory.lock();
        if memory.installs != installs {
            return Ok(size);
        }
        Ok(*memory.size.get_or_insert(size))
    }

    /// Returns the hash of the contract at a position in the order of their arrival.
    pub fn remembered_hash(&self, position: u64) -> Result<Option<B256>, StoreError> {
        let hash = self.remembered_value(&key(LIST, &position.to_be_bytes()))?;
        hash.map(|hash| decode_hash(Table::Meta, &hash)).transpose()
    }

    /// Returns the text of the contract with this Keccak-256.
    pub fn remembered_contract(&self, hash: &B256) -> Result<Option<Vec<u8>>, StoreError> {
        self.remembered_value(&key(CONTRACT, &hash[..]))
    }

    /// Returns the text of the source with this Keccak-256.
    pub fn remembered_source(&self, hash: &B256) -> Result<Option<Vec<u8>>, StoreError> {
        self.remembered_value(&key(SOURCE, &hash[..]))
    }

    fn remembered_value(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let steps = self.remembered.memory.lock().steps.clone();
        for step in steps.iter().rev() {
            let value = step.entries.get(key);
            if value.is_some() || step.forgets {
                return Ok(value.cloned());
            }
        }
        self.store.get(Table::Meta, key)
    }

    /// Checks the limit on the leader. Entries that are proposed but not applied yet do not count.
    pub fn check_contracts(&self, change: &ContractsChange) -> Result<(), Rejection> {
        self.check_contracts_within(change, REMEMBERED_BYTES_MAX)
    }

    fn check_contracts_within(
        &self,
        change: &ContractsChange,
        limit: u64,
    ) -> Result<(), Rejection> {
        let step = self.step(change, 0);
        let step = step.map_err(|error| Rejection::InvalidValue(error.to_string()))?;
        if step.size.bytes <= limit {
            return Ok(());
        }
        Err(Rejection::InvalidValue(format!(
            "the cluster remembers at most {} MiB of artifacts and sources; `cluster_forgetContracts` removes them",
            limit >> 20
        )))
    }

    /// Applies the change of a committed entry, before [`Archive::append`] gets that entry's version.
    pub fn change_contracts(
        &self,
        change: &ContractsChange,
        version: u64,
    ) -> Result<(), StoreError> {
        let step = self.step(change, version)?;
        let forgets = step.forgets;
        let mut memory = self.remembered.memory.lock();
        memory.size = Some(step.size);
        memory.steps.push(Arc::new(step));
        drop(memory);
        if forgets {
            self.remembered.report(None);
        }
        Ok(())
    }

    fn step(&self, change: &ContractsChange, version: u64) -> Result<Step, StoreError> {
        let (mut size, mut entries) = (self.remembered_size()?, BTreeMap::new());
        match change {
            ContractsChange::Remember { sources, contracts } => {
                let sources = sources.iter().map(|text| (SOURCE, text));
                for (kind, text) in sources.chain(contracts.iter().map(|text| (CONTRACT, text))) {
                    let hash = keccak256(text);
                    let own = key(kind, &hash[..]);
                    if entries.contains_key(&own) || self.remembered_value(&own)?.is_some() {
                        continue;
                    }
                    entries.insert(own, text.as_bytes().to_vec());
                    size.bytes += text.len() as u64;
                    if kind == CONTRACT {
                        entries.insert(key(LIST, &size.contracts.to_be_bytes()), hash.to_vec());
                        size.contracts += 1;
                    }
                }
            }
            ContractsChange::Forget => {
                size = RememberedSize {
                    generation: size.generation + 1,
                    ..RememberedSize::default()
                };
            }
        }
        let encoded = postcard::to_vec(&size).map_err(|error| damaged(&error))?;
        entries.insert(key(SIZE, b""), encoded);
        Ok(Step {
            version,
            forgets: matches!(change, ContractsChange::Forget),
            entries,
            size,
        })
    }
}

fn damaged(error: &impl std::fmt::Display) -> StoreError {
    corrupt(Table::Meta, format!("the size of the contracts: {error}"))
}
