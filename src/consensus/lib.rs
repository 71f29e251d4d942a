//! Replicates opaque payloads with Raft (openraft).
//!
//! *Invariants.* No part of the crate depends on Ethereum, tokio or sockets. The runtime is a type parameter
//! (openraft's `AsyncRuntime`), as is the log store; peers are reached through a [`Transport`]; the state machine is an
//! [`Application`]. Nothing is acknowledged before the logs of a majority have it durably.
//!
//! ```text
//!   replica ──▶ Consensus ──▶ openraft ──▶ StateMachine (adapter) ──▶ Application
//!                                │  └────▶ RaftLogStorage: MemoryLog here, the durable one in `disk`
//!                                └───────▶ network::Peers ──▶ Transport ┄┄▶ service::RaftService of the peer
//! ```
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014); openraft 0.10's documentation.

mod adapter;
mod application;
mod bootstrap;
pub mod channels;
mod compaction;
mod config;
mod conflict;
#[cfg(feature = "disk")]
pub mod disk;
mod entries;
mod error;
mod failover;
mod failure;
mod handle;
mod identity;
mod known_leaders;
mod leadership;
mod lease;
mod member_changes;
mod membership;
mod memory;
mod message;
mod network;
mod peers;
mod prior_state;
mod progress;
mod proposals;
mod protocol;
mod quorum;
mod recovery_marker;
mod replay;
mod restored;
mod service;
mod silence;
pub mod single_thread;
mod snapshot;
mod start;
mod status;
mod transfer;
mod type_config;
mod voting;
mod waiting;
mod workers;

pub use adapter::{SnapshotData, StateMachine, member_in};
pub use application::{
    Application, ApplicationError, AppliedState, CheckpointWork, SnapshotSource,
};
pub use bootstrap::BACKUP_SUPERSEDED;
pub use config::{ConsensusConfig, MAX_APPEND_BYTES, MAX_ENTRY_BYTES};
pub use entries::EntryWindow;
pub use error::ConsensusError;
pub use handle::Consensus;
pub use identity::{ClusterId, ClusterRecord, MemoryRecord, is_same_cluster};
pub use member_changes::MembershipWatch;
pub use membership::{
    INITIAL_MEMBERS_MAX, MemberChange, Membership, MembershipError, is_initial_member,
    is_member_name,
};
pub use memory::MemoryLog;
pub use memory::{from_start, half_open};
#[cfg(any(test, feature = "fuzzing"))]
pub use message::fuzz_messages;
pub use peers::{MessageKind, PeerCalls, PeerError, PeerService, TimedCalls, Transport};
pub use prior_state::{
    PriorState, has_gap_after_state, is_mixed, is_superseded, recreate_restored_log,
};
pub use progress::Progress;
pub use proposals::{ProposalFuture, ProposeError};
pub use recovery_marker::{NoMarker, RecoveryMarker};
pub use replay::payload_of;
pub use restored::{init_log_at, restored_record};
pub use snapshot::{MemorySpool, SnapshotSpool, SpoolWriter};
pub use start::ConsensusParts;
pub use status::{ConsensusStatus, LeaderView, LeaderWatch, MemberProgress};
pub use type_config::{
    Answer, Entry, EntryContent, LeaderId, LogId, StoredMembership, TypeConfig, Vote,
};
pub use waiting::Waiting;
pub use workers::Workers;

#[cfg(any(test, feature = "test-utils"))]
#[allow(clippy::len_without_is_empty, clippy::missing_panics_doc)]
pub mod test_machine;
