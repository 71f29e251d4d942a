//! Defines the settings from which a member is built.

use alloy::primitives::B256;
use praline_chain::{
    limits::NodeLimits,
    pruning::KeepHistory,
    spec::{ChainSpec, LocalOptions},
};
use praline_consensus::{ConsensusConfig, Membership};
use praline_types::{Member, MemberId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The consistency of reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Reads {
    /// Every read sees everything acknowledged before it.
    #[default]
    Linearizable,
    /// Each read sees the state of this node.
    Local,
}

/// The settings of a member. A browser tab receives them as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MemberSettings {
    /// The id of this member.
    pub id: MemberId,
    /// The members of the config, by id. They apply until the log has a membership, and give the addresses.
    pub members: BTreeMap<MemberId, Member>,
    /// The digest of what all members' configs share, which certificates name.
    pub config_id: B256,
    /// The chain spec with which the chain has begun.
    pub spec: Arc<ChainSpec>,
    /// What the chain needs to know of this member. It replaces the spec's own field.
    pub local: LocalOptions,
    /// The timing and the limits of Raft.
    pub consensus: ConsensusConfig,
    /// The time limit of writes and reads.
    pub timeout_ms: u64,
    /// The consistency of reads.
    pub reads: Reads,
    /// The limits on what this member executes and admits.
    pub limits: Arc<NodeLimits>,
    /// Whether the main chain allows for clients that remember an earlier one.
    pub keeps_wallets: bool,
    /// The number of blocks that this member, as the leader, mines after the last transaction.
    pub trailing_blocks: u64,
    /// The reason for which this member saves no baseline, if there is one.
    #[serde(skip)]
    pub baseline_refusal: Option<String>,
    /// The indexes of the dev accounts that are locked on each new chain, and after each reset.
    pub locked_accounts: Vec<usize>,
    /// The history that this member keeps as the leader, if that is not the cluster's setting.
    #[serde(skip)]
    pub keep: Option<KeepHistory>,
    /// `None` if the member only applies the entries of named chains, and does not serve them.
    #[serde(skip)]
    pub chains: Option<ChainSettings>,
}

impl MemberSettings {
    /// Returns the default settings for a member of a chain.
    pub fn new(id: MemberId, members: BTreeMap<MemberId, Member>, spec: Arc<ChainSpec>) -> Self {
        Self {
            id,
            members,
            config_id: B256::ZERO,
            local: spec.local,
            spec,
            consensus: ConsensusConfig::default(),
            timeout_ms: 5_000,
            reads: Reads::default(),
            limits: Arc::default(),
            keeps_wallets: false,
            trailing_blocks: 0,
            baseline_refusal: None,
            locked_accounts: Vec::new(),
            keep: None,
            chains: None,
        }
    }

    pub(crate) fn membership(&self) -> Membership {
        Membership {
            members: self.members.clone(),
            voters: self.members.keys().copied().collect(),
            index: None,
        }
    }

    /// Returns a member with the address in this node's config. The log has the address from the start of the cluster.
    pub fn located(&self, member: Member) -> Member {
        let own = self.members.values();
        let mut own = own.filter(|configured| configured.public_key == member.public_key);
        match own.next() {
            Some(own) => Member {
                name: member.name,
                ..own.clone()
            },
            None => member,
        }
    }
}

/// The settings for named chains. The log overrides those that are the cluster's.
#[derive(Clone, Debug)]
pub struct ChainSettings {
    /// The memory for the chains that are awake.
    pub memory_bytes_max: u64,
    /// Whether the store is in memory. It then gets as much memory again, unless the log has a
    /// limit.
    pub is_store_in_memory: bool,
    /// The chains of the config, which neither sleep nor end. Each may keep another history than the main chain.
    pub configured: BTreeMap<String, Option<KeepHistory>>,
    /// The number of chains in the cluster.
    pub count_max: usize,
    /// The stored size from which a chain that is not configured refuses writes.
    pub bytes_max: u64,
    /// The time without use after which a chain sleeps, milliseconds.
    pub idle_ms: u64,
    /// The time without use after which a chain is deleted, unless it has its own; 0: never.
    pub ttl_ms: u64,
    /// The reason for which this member creates no chains, if there is one.
    pub refusal: Option<String>,
}

impl Default for ChainSettings {
    fn default() -> Self {
        Self {
            memory_bytes_max: u64::MAX,
            is_store_in_memory: false,
            configured: BTreeMap::new(),
            count_max: 1_024,
            bytes_max: 1 << 30,
            idle_ms: 600_000,
            ttl_ms: 0,
            refusal: None,
        }
    }
}
