//! Compiles the generic code that joins the replica to Raft, for tokio. It is not for users.
//!
//! Generic code is compiled in the crate that names its types. Here it is optimized while `rpc` compiles, and so the
//! `praline` crate, which compiles last, needs no optimization.
//!
//! *Invariant.* No function here is generic, inlined or `async`, because its caller would then compile it.

#![doc(hidden)]

use futures::future::BoxFuture;
use praline_net::Tokio;
use praline_replica::{
    MemberParts, MembersChange,
    assemble::{AssembleError, ConsensusSetup, OpenedMember, RunningMember, StartedMember},
};
use std::time::Duration;

pub use praline_raft::open_log;

/// Starts a member's consensus, which applies its entries to the member's chains.
#[inline(never)]
pub fn start_consensus(
    opened: OpenedMember<Tokio>,
    setup: ConsensusSetup,
) -> BoxFuture<'static, Result<StartedMember<Tokio>, AssembleError>> {
    let application = Box::new(opened.prepared().applier());
    Box::pin(opened.start_consensus_by(setup, application, praline_raft::start))
}

/// Starts a member's replica, and calls `on_change` whenever the members change.
#[inline(never)]
pub fn start_replica(
    started: StartedMember<Tokio>,
    parts: MemberParts,
    on_change: Box<dyn Fn(MembersChange) + Send + Sync>,
) -> RunningMember<Tokio> {
    started.run(parts, on_change)
}

/// Runs a task on the current runtime.
#[inline(never)]
pub fn spawn(task: BoxFuture<'static, ()>) {
    tokio::spawn(task);
}

/// Waits for a time.
#[inline(never)]
pub fn sleep(duration: Duration) -> BoxFuture<'static, ()> {
    Box::pin(tokio::time::sleep(duration))
}
