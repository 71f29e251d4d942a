//! Compiles Raft and its log for tokio. It is not for users.
//!
//! Generic code is compiled in the crate that names its types. This crate does not depend on the
//! chain, so an edit there does not compile Raft again.
//!
//! *Invariant.* No function here is generic, inlined or `async`, because its caller would then
//! compile it.

#![doc(hidden)]

use futures::future::BoxFuture;
use praline_consensus::{
    Consensus, ConsensusError, ConsensusParts,
    disk::{AnyLog, DiskLog, LogError},
};
use praline_net::Tokio;
use std::path::Path;

/// Opens the log in a directory, or creates it.
#[inline(never)]
pub fn open_log(path: &Path) -> Result<DiskLog<Tokio>, LogError> {
    DiskLog::open(path)
}

/// Starts Raft with all its tasks.
#[inline(never)]
pub fn start(
    parts: ConsensusParts<AnyLog<Tokio>>,
) -> BoxFuture<'static, Result<Consensus<Tokio>, ConsensusError>> {
    Box::pin(Consensus::start(parts))
}
