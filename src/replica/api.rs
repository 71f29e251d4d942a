//! Defines the errors, the status and the events that a member gives the RPC server and other callers.

use crate::upstream::UpstreamError;
use alloy::primitives::B256;
use praline_chain::{Rejection, block::BlockRecord, command::EntryInfo};
use praline_types::{LogIndex, MemberId, MemberStatus, Role, Term};
use std::{fmt, sync::Arc};

pub use crate::backend::interface::Backend;
pub use praline_consensus::{MemberChange, MembershipError, is_member_name};

/// The error of a write.
#[derive(Clone, Debug, thiserror::Error, serde::Serialize, serde::Deserialize)]
pub enum WriteError {
    /// The chain refused the write. Nothing changed, and a retry gives the same result.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The write was not done within the time limit.
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
}

impl From<UpstreamError> for WriteError {
    fn from(error: UpstreamError) -> Self {
        Self::Rejected(Rejection::Upstream {
            reason: error.to_string(),
            keys: Vec::new(),
        })
    }
}

/// The request that a leader has not finished in time.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Unfinished {
    /// The leader has received the write.
    Write {
        /// The leader's name.
        leader: String,
        /// The time that the client has waited.
        waited_ms: u64,
    },
    /// The leader has returned the read index, and this node has not applied it yet.
    Read {
        /// The leader's name.
        leader: String,
        /// The time that the client has waited.
        waited_ms: u64,
    },
    /// A leader is known, but has not confirmed its leadership: it is slow, or partitioned.
    Confirmation {
        /// The leader's name.
        leader: String,
        /// The time that the client has waited.
        waited_ms: u64,
    },
}

/// The cluster cannot serve the request at the moment.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Unavailable {
    /// The request that the known leader has not finished; `None`: this node has no leader.
    pub unfinished: Option<Unfinished>,
    /// The term of the responding node.
    pub term: Term,
    /// The last known leader.
    pub known_leader: Option<MemberId>,
    /// The time after which a retry makes sense.
    pub retry_after_ms: u64,
    /// Whether a leader received the write, so that it may still take effect.
    pub may_happen: bool,
    /// The cause of a longer outage. Retries fail until an operator acts.
    pub outage: Option<String>,
}

impl std::error::Error for Unavailable {}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(outage) = &self.outage {
            return f.write_str(outage);
        }
        match &self.unfinished {
            None => f.write_str("no leader is currently elected"),
            Some(Unfinished::Write { leader, waited_ms }) => write!(
                f,
                "{leader} leads, but has not finished this write within {waited_ms} ms"
            ),
            Some(Unfinished::Read { leader, waited_ms }) => write!(
                f,
                "{leader} leads, but this node has not applied the newest entries within {waited_ms} ms; try again"
            ),
            Some(Unfinished::Confirmation { leader, waited_ms }) => write!(
                f,
                "{leader} is the last known leader, but has not confirmed within {waited_ms} ms that it leads a majority"
            ),
        }?;
        if self.may_happen {
            f.write_str("; the write may still happen")?;
        }
        Ok(())
    }
}

/// The error of a read.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ReadError {
    /// The read was not confirmed as current within the time limit.
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
}

/// The state of the cluster, according to one member's log and connections.
#[derive(Clone, Debug)]
pub struct ClusterStatus {
    /// The id of the responding node.
    pub node: MemberId,
    /// The name of the node.
    pub name: String,
    /// The role of the node.
    pub role: Role,
    /// Whether the node votes. A node with a new or lost disk votes after its recovery.
    pub votes: bool,
    /// The current leader, if known.
    pub leader: Option<MemberId>,
    /// The current term of the node.
    pub term: Term,
    /// The commit index of the node.
    pub commit_index: LogIndex,
    /// The last entry that the node has applied.
    pub applied_index: LogIndex,
    /// Why writes cannot succeed at the moment.
    pub blocked: Option<String>,
    /// The members in the log, by id, with the addresses that this node uses.
    pub members: Vec<MemberStatus>,
}

/// A change of the chain on this node, in the order of the log. Subscriptions and filters use it.
#[derive(Clone, Debug)]
pub enum ChainEvent {
    /// A block became the head.
    Block(Arc<BlockRecord>),
    /// Blocks left the chain (`evm_revert`), highest first. An empty list follows if pruned blocks left, too.
    Removed(Vec<Arc<BlockRecord>>),
    /// A transaction entered the pool, or was mined at once.
    Transaction(B256),
    /// An entry of the log has changed the chain.
    Entry(EntryInfo),
    /// A transaction of a new block may have called Solidity's console. The event of its block follows.
    Console(B256),
    /// This node's chain differs from the log, and the node is about to stop. Both sides are JSON.
    Diverged(Arc<praline_chain::Divergence>),
    /// The chain was replaced by a snapshot, or too many blocks were removed, so events are missing.
    Replaced,
}
