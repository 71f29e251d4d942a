//! Runs nodes on this machine: directories, sockets, clocks, and the wiring of all parts.
//!
//! ```text
//! start: slot, survey, plan ─► assemble: storage, net, consensus, replica, rpc ─► nodes: kill, restart, dump, stop
//! ```
//!
//! *Invariants.* Problems of the machine (a port in use, a locked directory) are reported in one line before the
//! start. This module does not read blocks or log entries.

pub mod assemble;
pub mod clock;
pub(crate) mod dir;
mod disk;
mod dump;
pub(crate) mod engine;
mod error;
mod flusher;
mod forking;
pub mod listeners;
mod member;
pub(crate) mod memory;
mod metrics;
mod no_peers;
mod nodes;
pub(crate) mod offline;
mod output;
mod owner;
pub(crate) mod reports;
mod retry;
mod rpc_setup;
pub mod signals;
pub mod slot;
mod start;
mod storage;
mod watch;

#[cfg(test)]
mod tests;

pub use dir::{
    data_dir::{self, DataLocation},
    generated::{generated, generated_count},
    instance::{HeldInstance, INSTANCE_VARIABLE, Instance},
};
pub use dump::{DumpFileError, DumpFiles};
pub use error::NodeError;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use forking::fuzz_facts_file;
pub use offline::{chain_file, replay, restore, verify};
pub use output::Output;
pub(crate) use {
    nodes::{Event, Nodes, Requests},
    owner::OwnerSecret,
    start::{Members, Mnemonic, settings::continues_first_rules, start},
};
// The paths of release 5780f8d.
pub use crate::cli::foreground::{RunCluster, RunMember, StorageMode, run_cluster, run_member};
