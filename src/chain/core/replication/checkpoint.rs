//! Encodes a chain without its state and blocks, which the archive stores.

mod formats;
mod requests;
mod snapshots;
#[cfg(test)]
mod testing;

use super::{
    appendix::{Appendix, identity::Instance},
    catalogue::Catalogue,
    kv::KvEntry,
    session::{Session, Sessions},
    startup::Startup,
    tokens::Tokens,
};
use crate::{
    Chain, Fork, ForkBase, Head,
    archive::{Archive, Batch, Checkpoint, Store, StoreError},
    block::RecentAncestors,
    cheats::{
        settings::Settings,
        snapshot::{NextBlock, Snapshot, Snapshots},
    },
    command::EntryInfo,
    pool::Pool,
    spec::ChainSpec,
    state::State,
};
use alloy::{
    consensus::Header,
    primitives::{B256, Bytes, U256},
};
use alloy_rlp::Decodable;
use formats::{FORMAT, LAST_FORMAT, decode, encode};
use praline_types::{
    RequestId,
    failpoint::{self, Failpoint},
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A stored chain that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CheckpointError {
    /// The bytes are damaged.
    #[error(
        "the stored chain cannot be read ({0}). If a majority of the other members runs, remove this node's data directory \
         and restart the node, which then syncs from them. Otherwise keep the directory and restore a backup"
    )]
    Malformed(String),
    /// Another version of the program wrote the checkpoint.
    #[error(
        "the stored chain has format {0}, this version of praline reads formats {FORMAT} to {LAST_FORMAT}; use the version that wrote it"
    )]
    Format(u8),
    /// The stored chain has another genesis block than the config.
    #[error(
        "the data directory holds a chain with genesis {stored}, but the config makes genesis {configured}; use another data directory or the config it was made with"
    )]
    OtherChain {
        /// The stored chain's genesis hash.
        stored: B256,
        /// The configured chain's genesis hash.
        configured: B256,
    },
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Serialize, Deserialize)]
struct WireChain {
    genesis: B256,
    head: WireHead,
    hashes: Vec<(u64, B256)>,
    pool: Bytes,
    settings: Settings,
    snapshots: Vec<(u64, WireSnapshot)>,
    next_snapshot: u64,
    sessions: Vec<(RequestId, Session)>,
    kv_entries: Vec<(String, KvEntry)>,
    version: u64,
    position: B256,
    last_entry: EntryInfo,
    /// A part of the trailer.
    #[serde(skip)]
    startup: Startup,
    /// Stored behind the trailer, if there are any or the appendix follows.
    #[serde(skip)]
    tokens: Tokens,
    /// Stored last, as JSON, unless it is the default.
    #[serde(skip)]
    appendix: Appendix,
    /// Whether `snapshots` is empty because they are stored apart. A part of the format's number.
    #[serde(skip)]
    lacks_snapshots: bool,
    /// The same for `sessions` and `kv_entries`.
    #[serde(skip)]
    lacks_requests: bool,
}

impl WireChain {
    /// Returns the chain's head and those of its snapshots.
    fn heads(&self) -> impl Iterator<Item = &WireHead> {
        let of_snapshots = self.snapshots.iter().map(|(_, snapshot)| &snapshot.head);
        std::iter::once(&self.head).chain(of_snapshots)
    }

    fn heads_mut(&mut self) -> impl Iterator<Item = &mut WireHead> {
        let of_snapshots = self
            .snapshots
            .iter_mut()
            .map(|(_, snapshot)| &mut snapshot.head);
        std::iter::once(&mut self.head).chain(of_snapshots)
    }
}

/// The hashes of a head and of its ancestors, which a header does not always give.
#[derive(Clone, Serialize, Deserialize)]
struct HeadHashes {
    own: B256,
    ancestors: Vec<B256>,
}

#[derive(Serialize, Deserialize)]
struct WireHead {
    header: Bytes,
    total_difficulty: U256,
    ancestors: RecentAncestors,
    built_at_ms: u64,
    /// Stored behind all other parts, where older versions do not read.
    #[serde(skip)]
    increased_to: Option<u64>,
    /// A part of the trailer.
    #[serde(skip)]
    hashes: Option<HeadHashes>,
}

#[derive(Serialize, Deserialize)]
struct WireSnapshot {
    head: WireHead,
    hashes: Vec<(u64, B256)>,
    pool: Bytes,
    next_block: NextBlock,
    version: u64,
}

impl Checkpoint for Chain {
    fn encode(&self) -> Vec<u8> {
        self.encode_checkpoint(false)
    }

    fn encode_without_parts(&self) -> Vec<u8> {
        self.encode_checkpoint(true)
    }

    fn write_parts(&self, store: &dyn Store, batch: &mut Batch) -> Result<(), StoreError> {
        let requests = (&self.stored_sessions(), &self.kv_entries);
        requests::write(requests, self.version, store, batch)?;
        if !self.appendix.separate_snapshots {
            return Ok(());
        }
        snapshots::write(&self.snapshots, store, batch)
    }

    fn retention(&self) -> Option<&dyn crate::archive::Retention> {
        Some(self)
    }
}

impl Chain {
    fn stored_sessions(&self) -> Sessions {
        if failpoint::is_enabled(Failpoint::CheckpointWithoutRequests) {
            return Sessions::default();
        }
        self.sessions.clone()
    }

    fn encode_checkpoint(&self, lacks_parts: bool) -> Vec<u8> {
        let lacks_snapshots = lacks_parts && self.appendix.separate_snapshots;
        let values = self.kv_entries.iter().take_while(|_| !lacks_parts);
        let snapshots = self.snapshots.live.iter().take_while(|_| !lacks_snapshots);
        let wire = WireChain {
            genesis: self.genesis_hash,
            head: wire_head(&self.head),
            hashes: hashes(&self.hashes),
            pool: self.pool.encode().into(),
            settings: self.settings.clone(),
            snapshots: snapshots
                .map(|(id, snapshot)| (*id, wire(snapshot)))
                .collect(),
            next_snapshot: self.snapshots.next_id,
            sessions: if lacks_parts {
                Vec::new()
            } else {
                self.stored_sessions().to_list()
            },
            kv_entries: values
                .map(|(key, entry)| (key.clone(), entry.clone()))
                .collect(),
            version: self.version,
            position: self.position,
            last_entry: self.last_entry,
            startup: self.startup,
            tokens: self.tokens.clone(),
            appendix: self.appendix.clone(),
            lacks_snapshots,
            lacks_requests: lacks_parts,
        };
        // Writing into memory cannot fail. An empty checkpoint would be rejected at the next start.
        encode(&wire, self.fork.as_ref().map(|fork| &fork.base)).unwrap_or_default()
    }
}

/// The parts of a checkpoint that identify its chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointSummary {
    /// The hash of the first block.
    pub genesis: B256,
    /// The newest block.
    pub head: Head,
    /// The chain's version: the number of its changes.
    pub version: u64,
    /// The number of the upstream network's block from which the chain forks, if it does.
    pub fork_number: Option<u64>,
    /// The chain id of that network.
    pub fork_chain_id: Option<u64>,
    /// The chain id in force.
    pub chain_id: u64,
}

impl CheckpointSummary {
    /// Decodes the summary of a checkpoint.
    pub fn read(checkpoint: &[u8]) -> Result<Self, CheckpointError> {
        let (wire, fork) = decode(checkpoint)?;
        Ok(Self {
            chain_id: wire.settings.chain_id,
            genesis: wire.genesis,
            head: (*head(&wire.head, fork.as_deref())?).clone(),
            version: wire.version,
            fork_number: fork.as_ref().map(|base| base.header.number),
            fork_chain_id: fork.map(|base| base.network_chain_id()),
        })
    }
}

/// Returns the checkpoint with encrypted private keys, for a backup.
pub fn without_plain_keys(checkpoint: &[u8]) -> Result<Vec<u8>, CheckpointError> {
    let (mut wire, fork) = decode(checkpoint)?;
    wire.settings.keyring = wire.settings.keyring.encrypted();
    wire.appendix.policy = Arc::new(wire.appendix.policy.for_backup());
    wire.appendix.adopted = None;
    if let Some(baseline) = &mut wire.appendix.baseline {
        Arc::make_mut(baseline).encrypt_keys();
    }
    encode(&wire, fork.as_ref()).map_err(malformed)
}

/// Returns the checkpoint of a backup with all its tokens suspended, for a restore.
pub fn with_suspended_tokens(checkpoint: &[u8]) -> Result<Vec<u8>, CheckpointError> {
    let (mut wire, fork) = decode(checkpoint)?;
    if wire.tokens.is_empty() {
        return Ok(checkpoint.to_vec());
    }
    let names = wire.tokens.iter().map(|token| token.name.clone());
    wire.appendix.suspended_tokens = Arc::new(names.collect());
    encode(&wire, fork.as_ref()).map_err(malformed)
}

impl Instance {
    /// Returns the checkpoint of a cluster with what a restore into another cluster needs.
    pub fn carry(checkpoint: &[u8], cluster: B256) -> Result<Vec<u8>, CheckpointError> {
        let (mut wire, fork) = decode(checkpoint)?;
        let (kept, last_reset) = (wire.appendix.instance, wire.startup.last_reset);
        wire.appendix.instance = Some(Self::of(kept, cluster, wire.genesis, last_reset));
        // A backup locks the accounts that a config has added, so the first start must apply its config again.
        wire.startup.settings = None;
        encode(&wire, fork.as_ref()).map_err(malformed)
    }
}

impl Catalogue {
    /// Decodes the catalogue of a checkpoint; `None` if it is empty.
    pub fn read(checkpoint: &[u8]) -> Result<Option<Arc<Self>>, CheckpointError> {
        Ok(
            Some(decode(checkpoint)?.0.appendix.catalogue)
                .filter(|catalogue| !catalogue.is_empty()),
        )
    }
}

impl Sessions {
    /// Decodes the sessions of a [whole](crate::archive::ArchiveSnapshot::whole_checkpoint) checkpoint.
    pub fn read(checkpoint: &[u8]) -> Result<Self, CheckpointError> {
        Ok(Self::from_list(decode(checkpoint)?.0.sessions))
    }
}

impl Chain {
    /// Restores a chain from its checkpoint. `state` is the state that was stored with it in `archive`.
    pub fn restore(
        spec: Arc<ChainSpec>,
        checkpoint: &[u8],
        state: State,
        archive: &Archive,
    ) -> Result<Self, CheckpointError> {
        let (wire, base) = decode(checkpoint)?;
        let configured = crate::spec::genesis::genesis(&spec).0.hash;
        if wire.genesis != configured {
            return Err(CheckpointError::OtherChain {
                stored: wire.genesis,
                configured,
            });
        }
        let percent = spec.dev.price_bump_percent;
        let origin = (archive, base.as_deref());
        let decoded = if wire.lacks_snapshots {
            snapshots::read(archive, wire.next_snapshot)?
        } else {
            snapshots::share(wire.snapshots)
        };
        let horizon = wire.appendix.horizon.as_ref();
        let kept = (wire.version, horizon.map_or(0, |kept| kept.state_block));
        let live = snapshots::restore(decoded, &state, kept, origin, percent)?;
        let (sessions, values) = if wire.lacks_requests {
            let requests = requests::read(archive, wire.version)?;
            (Sessions::with_ages(requests.outcomes), requests.values)
        } else {
            (Sessions::from_list(wire.sessions), wire.kv_entries)
        };
        let mut chain = Self {
            genesis_hash: configured,
            head: head(&wire.head, base.as_deref())?,
            hashes: wire.hashes.into_iter().collect(),
            pool: pool(&wire.pool, &state, percent)?,
            state,
            settings: wire.settings,
            snapshots: Snapshots::new(live, wire.next_snapshot),
            sessions,
            slot_changes: Arc::default(),
            tokens: wire.tokens,
            appendix: wire.appendix,
            kv_entries: values.into_iter().collect(),
            version: wire.version,
            position: wire.position,
            last_entry: wire.last_entry,
            startup: wire.startup,
            spec: base
                .as_ref()
                .map_or_else(|| Arc::clone(&spec), |base| Arc::new(base.rules(&spec))),
            fork: base.map(|base| Arc::new(Fork::new(base, spec))),
        };
        chain.follow_adopted();
        chain.follow_logged_habits();
        archive.resume(&chain);
        Ok(chain)
    }
}

fn pool(bytes: &[u8], state: &State, price_bump_percent: u64) -> Result<Pool, CheckpointError> {
    let mut pool = Pool::decode(bytes).map_err(malformed)?;
    pool.follow_all(state);
    Ok(pool.with_price_bump(price_bump_percent))
}

fn wire(snapshot: &Snapshot) -> WireSnapshot {
    WireSnapshot {
        head: wire_head(&snapshot.head),
        hashes: hashes(&snapshot.hashes),
        pool: snapshot.pool.encode().into(),
        next_block: snapshot.next_block,
        version: snapshot.version,
    }
}

fn hashes(map: &imbl::OrdMap<u64, B256>) -> Vec<(u64, B256)> {
    map.iter().map(|(number, hash)| (*number, *hash)).collect()
}

fn wire_head(head: &Head) -> WireHead {
    WireHead {
        header: alloy_rlp::encode(&head.header).into(),
        total_difficulty: head.total_difficulty,
        ancestors: head.ancestors.clone(),
        built_at_ms: head.built_at_ms,
        increased_to: head.increased_to,
        hashes: Some(HeadHashes {
            own: head.hash,
            ancestors: head.ancestors.hashes(),
        }),
    }
}

fn head(wire: &WireHead, fork: Option<&ForkBase>) -> Result<Arc<Head>, CheckpointError> {
    let header = Header::decode(&mut &wire.header[..]).map_err(malformed)?;
    let (hash, ancestors) = if let Some(hashes) = &wire.hashes {
        (hashes.own, wire.ancestors.with_hashes(&hashes.ancestors))
    } else {
        // Other networks may hash their headers differently.
        let fork = fork.filter(|fork| fork.header == header);
        let hash = fork.map_or_else(|| header.hash_slow(), |fork| fork.hash);
        (hash, wire.ancestors.clone())
    };
    Ok(Arc::new(Head {
        hash,
        header,
        total_difficulty: wire.total_difficulty,
        ancestors,
        built_at_ms: wire.built_at_ms,
        increased_to: wire.increased_to,
    }))
}

fn malformed(error: impl std::fmt::Display) -> CheckpointError {
    CheckpointError::Malformed(error.to_string())
}
