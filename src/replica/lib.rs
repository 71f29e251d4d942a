//! Joins the chain and the consensus: proposes writes, applies entries in order, and serves requests and reads.
//!
//! ```text
//! write ─► router ─► (leader's) producer ─► log ─► applier on every node ─► pending requests ─► response
//!             └── over the peer network, with a request id, until the time limit
//! read  ─► read_index: the leader's commit index, one request for all waiting reads ─► applied here ─► the chain
//! ```
//!
//! *Invariants.* Only this crate depends on both `chain` and `consensus`. Clock, randomness and tasks come from
//! [`environment::Environment`], consensus and network from [`log::ReplicatedLog`]. There is no tokio.

pub mod api;
mod applier;
pub mod assemble;
mod backend;
pub mod baselines;
pub mod branch;
pub mod certificate;
pub mod chains;
pub mod chaos;
mod config;
mod contact;
pub mod environment;
pub mod failure_watch;
pub mod faults;
mod fetcher;
pub mod log;
mod members;
mod message;
pub mod observer;
mod outcomes;
mod pace;
mod parts;
pub mod peers;
mod policy;
mod producer;
mod read_index;
mod results;
mod router;
mod shared;
mod siblings;
mod snapshot;
mod start;
#[cfg(any(test, feature = "test-utils"))]
#[allow(clippy::missing_panics_doc)]
pub mod testing;
#[cfg(test)]
mod tests;
mod transfer;
pub mod upstream;

pub use applier::Applier;
pub use certificate::collect::{CertificateError, Sign};
pub use config::{MemberSettings, Reads};
pub use log::raft::RaftLog;
pub use members::follow::MembersChange;
#[cfg(any(test, feature = "fuzzing"))]
pub use message::fuzz_messages;
pub use parts::MemberParts;
pub use producer::MINE_COUNT_MAX;
pub use shared::{EventHook, EventSink};
pub use siblings::Siblings;
pub use snapshot::StartError;
pub use start::{Prepared, Replica, prepare};
pub use transfer::{backup, import, load};
