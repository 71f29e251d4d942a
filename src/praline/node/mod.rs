//! Runs nodes as processes: folders, sockets, clocks, signals, and the wiring of all parts.
//!
//! ```text
//! slot ─► data_dir (lock) + listeners ─► assemble: storage, net, consensus, replica, rpc ─► banner ─► signal ─► stop
//! ```
//!
//! *Invariants.* Problems of the machine (a port in use, a locked folder) are reported in one sentence before the
//! start. This module does not read blocks or log entries.

pub mod assemble;
pub mod chain_file;
pub mod clock;
pub mod data_dir;
mod dump_file;
mod engine;
mod error;
mod first_rules;
mod flusher;
mod forking;
mod generated;
mod identity;
mod instance;
mod last_dump;
pub mod listeners;
mod load_mark;
mod metrics;
pub(crate) mod new_file;
mod no_peers;
mod output;
pub mod replay;
mod restart;
pub mod restore;
mod resume;
mod rpc_setup;
mod run;
mod running;
pub mod signals;
pub mod slot;
mod storage;
pub mod verify;
mod watch;

#[cfg(test)]
mod tests;

pub use data_dir::DataLocation;
pub use dump_file::{DumpFileError, DumpFiles};
pub use error::NodeError;
pub use generated::{generated, generated_count};
pub use instance::{HeldInstance, INSTANCE_VARIABLE, Instance};
pub use output::Output;
pub use run::{RunCluster, RunMember, StorageMode, run_cluster, run_member};
