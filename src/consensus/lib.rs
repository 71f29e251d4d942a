//! Replicates opaque payloads with Raft (openraft).
//!
//! *Invariants.* No part of the crate depends on Ethereum, tokio's runtime or sockets. The runtime is a type parameter
//! (openraft's `AsyncRuntime`), as is the log store; peers are reached through a [`Transport`]; the state machine is an
//! [`Application`]. No write is acknowledged before it is durable in the logs of a majority.
//!
//! ```text
//!   replica ──▶ Consensus ──▶ openraft ──▶ StateMachine (adapter) ──▶ Application
//!                                │  └────▶ RaftLogStorage: MemoryLog, or disk::DiskLog
//!                                └───────▶ network::Peers ──▶ Transport ┄┄▶ the peer's RaftService
//! ```
//!
//! | module | content |
//! | --- | --- |
//! | `handle`, `proposals`, `progress`, `status` | [`Consensus`]: proposals, read indexes, status |
//! | `adapter`, `application` | the state machine |
//! | `start` | start-up, bootstrap of a new cluster, recovery of a lost log |
//! | `leader` | failover, leases, leadership transfer |
//! | `membership` | the rules and steps of membership changes |
//! | `network` | the messages between members, with their client and service |
//! | `log`, `disk` | the log in memory and on disk, compaction |
//! | `runtime` | a single-threaded runtime for openraft, the application's threads |
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014); openraft 0.10's documentation.

mod adapter;
mod application;
mod config;
#[cfg(feature = "disk")]
pub mod disk;
mod error;
mod failure;
mod handle;
mod leader;
mod log;
mod membership;
mod network;
mod progress;
mod proposals;
mod runtime;
mod start;
mod status;
mod type_config;

pub use adapter::{SnapshotData, StateMachine, member_in};
pub use application::{
    Application, ApplicationError, AppliedState, CheckpointWork, SnapshotSource,
};
pub use config::{ConsensusConfig, MAX_APPEND_BYTES, MAX_ENTRY_BYTES};
pub use error::{ConsensusError, DecodeError};
pub use handle::Consensus;
pub use log::{
    entries::EntryWindow,
    memory::{MemoryLog, from_start, half_open},
    replay::payload_of,
};
pub use membership::{
    INITIAL_MEMBERS_MAX, MemberChange, Membership, MembershipError, changes::MembershipWatch,
    is_initial_member, is_member_name,
};
#[cfg(any(test, feature = "fuzzing"))]
pub use network::message::fuzz_messages;
pub use network::{
    peers::{MessageKind, PeerCalls, PeerError, PeerService, TimedCalls, Transport},
    protocol::KnownProtocols,
    screen::screened,
    snapshot::{MemorySpool, SnapshotSpool, SpoolWriter},
};
pub use progress::Progress;
pub use proposals::{ProposalFuture, ProposeError};
pub use runtime::{channels, single_thread, workers::Workers};
pub use start::{
    ConsensusParts,
    bootstrap::BACKUP_SUPERSEDED,
    identity::{ClusterId, ClusterRecord, MemoryRecord, is_same_cluster},
    prior_state::{
        PriorState, has_gap_after_state, is_mixed, is_superseded, recreate_restored_log,
    },
    recovery_marker::{NoMarker, RecoveryMarker},
    restored::{init_log_at, restored_record},
    waiting::Waiting,
};
pub use status::{ConsensusStatus, LeaderView, LeaderWatch, MemberProgress};
pub use type_config::{
    Answer, Entry, EntryContent, LeaderId, LogId, StoredMembership, TypeConfig, Vote,
};

#[cfg(any(test, feature = "test-utils"))]
#[allow(clippy::len_without_is_empty, clippy::missing_panics_doc)]
pub mod test_machine;
