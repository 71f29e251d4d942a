//! Joins the chain and the consensus: proposes writes, applies entries in order, and answers requests and reads.
//!
//! ```text
//! write ─► router ─► (leader's) producer ─► log ─► applier on every node ─► pending requests ─► answer
//!             └── over the peer network, with a request id, until the time limit
//! read  ─► read_index: the leader's commit index, one request for all waiting reads ─► applied here ─► the chain, a value
//! ```
//!
//! *Invariants.* Only this crate depends on both `chain` and `consensus`. Clock, randomness and tasks come from
//! [`environment::Environment`], consensus and network from [`log::ReplicatedLog`]. There is no tokio.

pub mod api;
mod applier;
pub mod assemble;
pub mod backup;
pub mod branch;
pub mod certificate;
mod certify;
pub mod environment;
pub mod faults;
mod follow;
pub mod import;
pub mod load;
pub mod log;
mod members;
mod message;
mod older;
mod pending_requests;
mod prepare;
mod producer;
mod raft_log;
mod read_index;
mod router;
mod shared;
mod snapshot;
mod start;
#[cfg(any(test, feature = "test-utils"))]
#[allow(clippy::missing_panics_doc)]
pub mod testing;
#[cfg(test)]
mod tests;
pub mod upstream;
mod upstreams;

pub use applier::Applier;
pub use certify::{CertificateError, Sign};
pub use follow::{MembersChange, follow_members};
#[cfg(any(test, feature = "fuzzing"))]
pub use message::fuzz_messages;
pub use producer::mine::MINE_COUNT_MAX;
pub use raft_log::RaftLog;
pub use shared::EventSink;
pub use snapshot::StartError;
pub use start::{Prepared, Reads, Replica, ReplicaConfig, prepare};
