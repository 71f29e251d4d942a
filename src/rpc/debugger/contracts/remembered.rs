//! Reads the contracts that the cluster remembers from the archive, and adds to them through the log.

use crate::protocol::error::RpcError;
use alloy::primitives::{B256, keccak256};
use parking_lot::Mutex;
use praline_chain::{
    archive::{Archive, ContractsChange, RememberedSize, StoreError},
    command::Extension,
};
use praline_replica::api::{Backend, WriteError};
use praline_solidity::{Bundle, Compiled, Index, Publication, Record};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

/// The size at which a log entry is full, and the limit on one source or contract. Together they fit into an entry.
const PART_BYTES: usize = 1 << 20;
const TEXT_BYTES_MAX: usize = Bundle::TEXT_BYTES_MAX;
/// The limit on the texts that a publication names under further paths. Each path is parsed and reported on its own.
const REPEATED_BYTES_MAX: usize = 4 << 20;

/// The index of the remembered contracts, with the size of the archive's list that it has read.
#[derive(Debug, Default)]
pub(super) struct Remembered {
    known: Mutex<(RememberedSize, Arc<Index>)>,
    /// Whether a contract has loaded its sources since the last look at their memory.
    has_loaded: Arc<AtomicBool>,
}

impl Remembered {
    /// Returns the contracts, the newest first. Each is read once.
    pub(super) fn index(&self, archive: &Arc<Archive>) -> Arc<Index> {
        let mut known = self.known.lock();
        match extended(&known, archive, &self.has_loaded) {
            Ok(Some(newer)) => *known = newer,
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "cannot read the remembered contracts"),
        }
        if self.has_loaded.swap(false, Relaxed)
            && let Some(lighter) = known.1.unloaded()
        {
            known.1 = Arc::new(lighter);
        }
        Arc::clone(&known.1)
    }
}

fn extended(
    (read, index): &(RememberedSize, Arc<Index>),
    archive: &Arc<Archive>,
    has_loaded: &Arc<AtomicBool>,
) -> Result<Option<(RememberedSize, Arc<Index>)>, StoreError> {
    let size = archive.remembered_size()?;
    let is_continued = size.generation == read.generation && size.contracts >= read.contracts;
    if is_continued && size.contracts == read.contracts {
        return Ok(None);
    }
    let first = if is_continued { read.contracts } else { 0 };
    let mut contracts = Vec::new();
    for position in (first..size.contracts).rev() {
        let Some(hash) = archive.remembered_hash(position)? else {
            continue;
        };
        if let Some(record) = record(archive, &hash)? {
            let (archive, has_loaded) = (Arc::downgrade(archive), Arc::clone(has_loaded));
            let load = move || {
                has_loaded.store(true, Relaxed);
                bundle(&*archive.upgrade()?, &hash)
            };
            contracts.push(Arc::new(Compiled::of_record(&record, load)));
        }
    }
    if is_continued {
        contracts.extend_from_slice(index.contracts());
    }
    Ok(Some((size, Arc::new(Index::new(contracts)))))
}

fn record(archive: &Archive, hash: &B256) -> Result<Option<Record>, StoreError> {
    let text = archive.remembered_contract(hash)?;
    Ok(text.and_then(|text| serde_json::from_slice(&text).ok()))
}

fn bundle(archive: &Archive, hash: &B256) -> Option<Bundle> {
    let text = |hash: &B256| String::from_utf8(archive.remembered_source(hash).ok()??).ok();
    Some(Bundle::new(record(archive, hash).ok()??, text))
}

/// Checks the sum of a contract's sources, and that of the texts which its publication has repeated so far.
fn check_sums(record: &Record, bytes: usize, repeated: usize) -> Result<(), RpcError> {
    let (name, limit) = (&record.name, Bundle::SOURCES_BYTES_MAX);
    let problem = if bytes > limit {
        format!("the sources of `{name}` have more than {limit} bytes")
    } else if repeated > REPEATED_BYTES_MAX {
        format!(
            "with `{name}`, more than {REPEATED_BYTES_MAX} bytes of sources are repeated under other paths"
        )
    } else {
        return Ok(());
    };
    Err(RpcError::invalid_params(problem))
}

/// The log entries that add what an archive lacks of a publication. Each source precedes the contracts that name it.
#[derive(Debug, Default)]
pub(crate) struct Additions {
    /// The sources and the contracts of each entry.
    parts: Vec<[Vec<String>; 2]>,
    /// The size of the last entry.
    bytes: usize,
}

impl Additions {
    /// Checks a publication, and selects what is new. Sources that no new contract names are left out.
    pub(crate) fn of(publication: &Publication, archive: &Archive) -> Result<Self, RpcError> {
        let texts = publication.sources.iter();
        let texts: BTreeMap<_, _> = texts.map(|text| (keccak256(text), text)).collect();
        let (mut additions, mut seen) = (Self::default(), HashSet::new());
        let (mut sizes, mut paths, mut repeated) = (HashMap::new(), HashSet::new(), 0);
        for record in &publication.contracts {
            if let Some(fault) = record.fault() {
                return Err(RpcError::invalid_params(fault));
            }
            let text = record.encode();
            let hash = keccak256(&text);
            if !seen.insert(hash) || archive.remembered_contract(&hash)?.is_some() {
                continue;
            }
            let mut bytes = 0;
            for (path, file) in &record.sources {
                let is_new_path = paths.insert((path, file.hash));
                let size = if let Some(size) = sizes.get(&file.hash) {
                    repeated += if is_new_path { *size } else { 0 };
                    *size
                } else if let Some(known) = archive.remembered_source(&file.hash)? {
                    known.len()
                } else {
                    let source = texts.get(&file.hash).ok_or_else(|| {
                        RpcError::invalid_params(format!("no source has the hash of `{path}`"))
                    })?;
                    additions.room(path, source)?[0].push((*source).clone());
                    source.len()
                };
                sizes.insert(file.hash, size);
                bytes += size;
                check_sums(record, bytes, repeated)?;
            }
            let part = additions.room(&record.name, &text)?;
            part[1].push(text);
        }
        Ok(additions)
    }

    /// Returns the entry that takes a text.
    fn room(&mut self, name: &str, text: &str) -> Result<&mut [Vec<String>; 2], RpcError> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(RpcError::invalid_params(format!(
                "`{name}` has {} bytes, and the limit of a source or a contract is {TEXT_BYTES_MAX}",
                text.len()
            )));
        }
        if self.parts.is_empty() || self.bytes >= PART_BYTES {
            self.parts.push([Vec::new(), Vec::new()]);
            self.bytes = 0;
        }
        self.bytes += text.len();
        let last = self.parts.len() - 1;
        Ok(&mut self.parts[last])
    }

    /// Returns the number of new contracts.
    pub(crate) fn contracts(&self) -> usize {
        self.parts
            .iter()
            .map(|[_, contracts]| contracts.len())
            .sum()
    }

    /// Writes the entries to the log of the main chain.
    pub(crate) async fn write(self, main: &dyn Backend) -> Result<(), WriteError> {
        for [sources, contracts] in self.parts {
            let change = Arc::new(ContractsChange::Remember { sources, contracts });
            main.submit(Extension::Contracts(change).into(), None)
                .await?;
        }
        Ok(())
    }
}
