//! Runs nodes on this machine: directories, sockets, clocks, and the wiring of all parts.
//!
//! ```text
//! start: slot, survey, plan ─► assemble: storage, net, consensus, replica, rpc ─► nodes: kill, restart, dump, stop
//! ```
//!
//! *Invariants.* Problems of the machine (a port in use, a locked directory) are reported in one line before the
//! start. This module does not read blocks or log entries.

pub(crate) mod assemble;
pub(crate) mod clock;
pub(crate) mod dir;
mod disk;
mod dump;
pub(crate) mod engine;
mod error;
mod flusher;
mod forking;
pub(crate) mod listeners;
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
mod rpc_config;
pub(crate) mod signals;
pub(crate) mod slot;
mod start;
mod storage;
mod watch;

#[cfg(test)]
mod tests;

pub(crate) use dir::{
    data_dir::DataLocation,
    generated::{generated, generated_count},
    instance::{INSTANCE_VARIABLE, Instance},
};
pub(crate) use dump::{DumpFileError, DumpFiles, temporary_root};
pub(crate) use error::NodeError;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use forking::fuzz_facts_file;
pub(crate) use output::Output;
pub(crate) use {
    nodes::{Event, Nodes, Requests},
    owner::{OwnerSecret, hinted_file},
    start::{Members, Mnemonic, settings::continues_first_rules, start},
};
