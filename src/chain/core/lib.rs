//! The dev chain as a pure function of commands.
//!
//! [`Chain`] is a persistent value: a clone costs nothing, and applying a command returns the next chain. The same
//! commands produce the same chain, byte for byte, on every node.
//!
//! *Invariants.* The crate has no clock, randomness, tokio, socket or file. Times and random values arrive inside the
//! commands, disks behind [`archive::Store`]. Nothing here depends on consensus. Its modules form layers, which
//! `tests/layers.rs` lists and checks.

pub mod accounts;
pub mod archive;
pub mod audit;
pub mod block;
mod build;
pub mod chaos;
mod cheats;
pub mod command;
mod contracts;
#[cfg(feature = "disk")]
pub mod disk;
pub mod dump;
pub mod evm;
pub mod facts;
mod fork;
mod hardfork_config;
pub mod history;
pub mod holder;
pub mod import;
pub mod keyring;
pub mod l2;
pub mod mocks;
pub mod pending;
mod persistent;
pub mod pool;
pub mod rejection;
mod replication;
pub mod spec;
pub mod state;
mod store_error;
#[cfg(any(test, feature = "test-utils"))]
#[allow(clippy::missing_panics_doc)]
pub mod testing;
#[cfg(test)]
mod tests;
pub mod transaction;
pub mod view;
mod wire;
pub mod work;

use alloy::{
    consensus::Header,
    primitives::{B256, U256},
};
use std::sync::Arc;

pub use build::{BlockRules, BuiltBlock, Payload, PayloadAttributes};
pub use cheats::{
    baseline, finality, pruning,
    rewind::{LaterCheats, REORG_DEPTH_MAX, RewindError},
    settings,
    snapshot::{DROP_SNAPSHOTS, SNAPSHOTS_MAX},
};
pub use command::{ForkBase, ForkPoint, LiveNetwork};
pub use dump::genesis_parts;
pub use dump::load;
pub use fork::{
    DevAccountsOnFork, Fork, ForkChoices, ForkRecord, LiveAnswers, LiveError, RulesSource,
    own_precompiles_of,
};
pub use hardfork_config::{ForkConfig, ForkConfigs};
pub use praline_chain_hot::{cancel, limits, node_limits};
pub use rejection::Rejection;
pub use replication::{
    appendix,
    apply::{Applied, ApplyError},
    checkpoint::{CheckpointError, CheckpointSummary, with_suspended_tokens, without_plain_keys},
    divergence::Divergence,
    footprint::Footprint,
    kv,
    positions::{ChainPoint, Difference, Positions},
    session, startup, tokens,
};
pub use replication::{footprint::SnapshotSizes, memo};
pub use {
    fork::{refresh, retry::RetryInput},
    replication::{catalogue, policy, secrets},
};

/// A whole chain at one point of the log, as a persistent value.
#[derive(Clone, Debug)]
pub struct Chain {
    spec: Arc<spec::ChainSpec>,
    genesis_hash: B256,
    /// The block of an upstream network from which the chain forks.
    fork: Option<Arc<Fork>>,
    head: Arc<Head>,
    /// The hashes that BLOCKHASH reaches from the head and from the next block.
    hashes: imbl::OrdMap<u64, B256>,
    state: state::State,
    pool: pool::Pool,
    settings: settings::Settings,
    snapshots: cheats::snapshot::Snapshots,
    sessions: session::Sessions,
    /// A cache that all versions and branches of the chain share. No result depends on it.
    slot_changes: Arc<block::SlotChangeCache>,
    kv_entries: kv::KvEntries,
    tokens: tokens::Tokens,
    startup: startup::Startup,
    appendix: appendix::Appendix,
    version: u64,
    position: B256,
    last_entry: command::EntryInfo,
}

/// The newest block's header with values that are accumulated over the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// The header.
    pub header: Header,
    /// The header's hash.
    pub hash: B256,
    /// The sum of all difficulties up to this block (proof of work; constant after the merge).
    pub total_difficulty: U256,
    /// The newest proof-of-work blocks, this one included.
    pub ancestors: block::RecentAncestors,
    /// Unix milliseconds at the leader when it proposed the block; 0 if unknown, as after a rollback or a load.
    pub built_at_ms: u64,
    /// The time to which `evm_increaseTime` has moved the clock since this block. Unlike the clock, it distinguishes an
    /// increase from elapsed time, so a fixed interval and a dump can keep it. On a chain whose time can go back,
    /// `evm_setTime` sets it too.
    pub increased_to: Option<u64>,
}

impl Chain {
    /// Returns the chain as a branch begins: without chaos URLs and their transactions, without a
    /// baseline, and with no trailing blocks to come.
    #[must_use]
    pub fn for_branch(&self) -> Self {
        let mut chain = self.clone();
        chain.appendix.chaos = chaos::Chaos::default();
        chain.drop_orphans();
        chain.drop_baseline();
        chain.appendix.last_busy_block = None;
        chain
    }

    /// Builds a new chain, and the changes that its genesis block makes in an empty archive.
    pub fn genesis(spec: Arc<spec::ChainSpec>) -> (Self, archive::StateChanges) {
        let (block, state, diff) = spec::genesis::genesis(&spec);
        let mut chain = Self {
            genesis_hash: block.hash,
            fork: None,
            hashes: std::iter::once((block.header.number, block.hash)).collect(),
            head: Arc::new(Head {
                header: block.header.clone(),
                hash: block.hash,
                total_difficulty: block.header.difficulty,
                ancestors: block::RecentAncestors::default().with(block.hash, &block.header, &[]),
                built_at_ms: 0,
                increased_to: None,
            }),
            state,
            pool: pool::Pool::default().with_price_bump(spec.dev.price_bump_percent),
            settings: settings::Settings::new(&spec),
            snapshots: cheats::snapshot::Snapshots::default(),
            sessions: session::Sessions::default(),
            slot_changes: Arc::default(),
            kv_entries: kv::KvEntries::default(),
            tokens: tokens::Tokens::default(),
            startup: startup::Startup::default(),
            appendix: appendix::Appendix::default(),
            version: 0,
            position: block.hash,
            last_entry: command::EntryInfo {
                hash: block.hash,
                ..command::EntryInfo::default()
            },
            spec,
        };
        chain.follow_logged_habits();
        let changes = archive::StateChanges {
            version: 0,
            revert: None,
            diffs: vec![(0, diff)],
            blocks: vec![Arc::new(block)],
            log_index: 0,
            aliases: Vec::new(),
            facts: Vec::new(),
            console_callers: Vec::new(),
        };
        (chain, changes)
    }

    /// Returns the chain spec.
    pub fn spec(&self) -> &Arc<spec::ChainSpec> {
        &self.spec
    }

    /// Returns the hash of the first block.
    pub fn genesis_hash(&self) -> B256 {
        self.genesis_hash
    }

    /// Returns the newest block's header.
    pub fn head(&self) -> &Arc<Head> {
        &self.head
    }

    /// Returns the hash of the head or of one of the 256 blocks before it, and zero for any other.
    pub fn recent_hash(&self, number: u64) -> B256 {
        self.hashes.get(&number).copied().unwrap_or_default()
    }

    /// Returns the state after the newest block and the cheats since then.
    pub fn state(&self) -> &state::State {
        &self.state
    }

    /// Returns the transaction pool.
    pub fn pool(&self) -> &pool::Pool {
        &self.pool
    }

    /// Returns the settings that cheats change.
    pub fn settings(&self) -> &settings::Settings {
        &self.settings
    }

    /// Returns the outcomes of clients' requests.
    pub fn sessions(&self) -> &session::Sessions {
        &self.sessions
    }

    /// Returns the value of a key, with the log entry that wrote it.
    pub fn kv_entry(&self, key: &str) -> Option<&kv::KvEntry> {
        self.kv_entries.get(key)
    }

    /// Returns all keys with their values.
    pub fn kv_entries(&self) -> impl Iterator<Item = (&String, &kv::KvEntry)> {
        self.kv_entries.iter()
    }

    /// Returns the number of keys.
    pub fn kv_len(&self) -> usize {
        self.kv_entries.len()
    }

    /// Returns the sum of all keys and values, bytes.
    pub fn kv_bytes(&self) -> usize {
        self.kv_entries.bytes()
    }

    /// Returns the newest log entry that changed the chain.
    pub fn last_entry(&self) -> &command::EntryInfo {
        &self.last_entry
    }

    /// Returns the number of changes so far. Skipped entries do not count, and a revert does not lower it.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns a digest of everything applied so far: equal on two nodes if and only if their chains are equal.
    pub fn position(&self) -> B256 {
        self.position
    }
}
