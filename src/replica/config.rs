//! Defines the settings of a replica, and of its named chains.

use crate::upstream::Upstream;
use praline_chain::pruning::KeepHistory;
use praline_consensus::Membership;
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, sync::Arc};

/// The consistency of reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Reads {
    /// Every read sees everything acknowledged before it.
    #[default]
    Linearizable,
    /// Each read sees the state of this node.
    Local,
}

/// The settings of a replica.
#[derive(Clone, Debug)]
pub struct ReplicaConfig {
    /// The id of this node.
    pub id: MemberId,
    /// The members of the config, by id. They apply until the log has a membership, and give the addresses.
    pub members: BTreeMap<MemberId, Member>,
    /// The time limit of writes and reads.
    pub timeout_ms: u64,
    /// The consistency of reads.
    pub reads: Reads,
    /// The limits on what this node executes and admits.
    pub limits: Arc<praline_chain::limits::NodeLimits>,
}

impl ReplicaConfig {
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

/// The settings for named chains. The networks and the idle time are the member's; the log overrides the others.
#[derive(Clone, Debug)]
pub struct ChainSettings {
    /// The networks that chains may fork, by name.
    pub networks: BTreeMap<String, Arc<dyn Upstream>>,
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
            networks: BTreeMap::new(),
            configured: BTreeMap::new(),
            count_max: 1_024,
            bytes_max: 1 << 30,
            idle_ms: 600_000,
            ttl_ms: 0,
            refusal: None,
        }
    }
}
