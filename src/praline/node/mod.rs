//! Runs nodes on this machine: folders, sockets, clocks, and the wiring of all parts.
//!
//! ```text
//! start: slot, folder, plan ─► assemble: storage, net, consensus, replica, rpc ─► nodes: kill, restart, dump, stop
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
mod flusher;
mod folder;
mod forking;
mod generated;
mod identity;
mod instance;
mod last_dump;
pub mod listeners;
mod metrics;
pub(crate) mod new_file;
mod no_peers;
mod nodes;
mod output;
pub mod replay;
pub mod restore;
mod rpc_setup;
pub mod signals;
pub mod slot;
mod start;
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
pub(crate) use {
    nodes::{Event, Nodes, Requests},
    start::{Members, settings::continues_first_rules, start},
};
// The paths of version 0.1.0.
pub use crate::cli::foreground::{RunCluster, RunMember, StorageMode, run_cluster, run_member};
