//! Defines the interface of a member for the RPC server and other callers.

use crate::{
    CertificateError, EventHook,
    api::{ClusterStatus, MemberChange, MembershipError, ReadError, WriteError},
    branch::{BranchError, BranchPoint},
    certificate::Certificate,
    chains::Chains,
    observer::Observer,
    peers::Peers,
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use alloy::primitives::B256;
use futures::future::BoxFuture;
use praline_chain::{
    Chain,
    archive::Archive,
    block::BlockRecord,
    command::{Command, Outcome, Write},
    facts::{Certainty, FactKey},
    pruning::KeepHistory,
    refresh::RefreshReport,
};
use praline_types::{MemberId, RequestId};
use std::{
    fmt,
    sync::{Arc, Weak},
    time::Duration,
};

/// A member of a cluster, as its RPC server uses it.
pub trait Backend: Send + Sync + fmt::Debug + 'static {
    /// Commits and applies a command. `Ok` means that a majority has committed it and this node has
    /// applied it. With a `request`, it happens once for all members that are given that id. The
    /// call has a timeout.
    fn submit(
        &self,
        command: Command,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>>;
    /// Submits a write without an id.
    fn write(&self, write: Write) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        self.submit(write.into(), None)
    }
    /// Returns the chain, at least as new as everything acknowledged before the call. With `reads = "local"`, this is
    /// the local head. The call has a time limit.
    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>>;
    /// Returns the chain as applied here, without a message to other members.
    fn local(&self) -> Arc<Chain>;
    /// Returns the archive of blocks and old states.
    fn archive(&self) -> &Arc<Archive>;
    /// Returns the state of the cluster, as this node sees it.
    fn status(&self) -> ClusterStatus;
    /// Returns the random id that the cluster drew at its first start.
    fn cluster_id(&self) -> Option<B256> {
        None
    }
    /// Returns the signatures of a quorum for a block of this node's chain. The call has a time limit.
    fn certificate(
        &self,
        block: Arc<BlockRecord>,
    ) -> BoxFuture<'_, Result<Arc<Certificate>, CertificateError>> {
        drop(block);
        Box::pin(async { Err(CertificateError::NoKey) })
    }
    /// Changes the members or the leader, through the leader. Returns the id of the affected member. The call has a
    /// time limit.
    fn change_members(
        &self,
        change: MemberChange,
    ) -> BoxFuture<'_, Result<MemberId, MembershipError>>;
    /// Adds facts of the upstream network to the log. If some guessed keys are cached, only those
    /// are added, and the caller runs its call again.
    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        drop((keys, certainty));
        Box::pin(async { Err(UpstreamError::NoUrl.into()) })
    }
    /// Replaces the chain with a fork of an upstream network.
    fn fork(&self, target: ForkTarget) -> BoxFuture<'_, Result<(), WriteError>> {
        drop(target);
        Box::pin(async { Err(UpstreamError::NoUrl.into()) })
    }
    /// Forwards a call to the upstream network, and returns its result as JSON.
    fn call_upstream(
        &self,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        drop((method, params));
        Box::pin(async { Err(UpstreamError::NoUrl) })
    }
    /// Changes the URL of the upstream network on all members.
    fn set_upstream_url(&self, url: String) -> BoxFuture<'_, Result<(), UpstreamError>> {
        drop(url);
        Box::pin(async { Err(UpstreamError::NoUrl) })
    }
    /// Adds a chaos URL of this member, by the number of its id. It can change the chain while it lives.
    fn add_chaos_url(&self, _number: u64, _url: Weak<dyn crate::chaos::ChaosUrl>) {}
    /// Returns this member's own connection to the upstream network.
    fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        None
    }
    /// Returns the chain of [`Self::read`] with its history, from which branches can begin.
    fn branch_point(&self) -> BoxFuture<'_, Result<BranchPoint, BranchError>> {
        Box::pin(async { Err(BranchError::Unsupported) })
    }
    /// Calls `hook` after each event, before the chain sends the next one. So a reader of a bounded channel can empty
    /// it at any speed of mining. A backend without this method never calls it.
    fn after_each_event(&self, hook: EventHook) {
        drop(hook);
    }
    /// Sets the observer of this chain. A second call has no effect.
    fn observe(&self, observer: Weak<dyn Observer>) {
        drop(observer);
    }
    /// Begins to collect the failed transactions that this node applies, if the backend can.
    fn watch_failures(&self) -> Option<Arc<crate::failure_watch::FailureWatch>> {
        None
    }
    /// Sends a message to the observer of another member, which first applies what this one has. The response is
    /// empty if the member has no observer, and `None` if it does not respond within `limit`.
    fn ask_observer(
        &self,
        member: MemberId,
        message: String,
        limit: Duration,
    ) -> BoxFuture<'_, Option<String>> {
        drop((member, message, limit));
        Box::pin(async { None })
    }
    /// Returns the history that this member keeps as the leader.
    fn kept_history(&self) -> KeepHistory {
        KeepHistory::default()
    }
    /// Returns the other members; `None` for a single node and a branch.
    fn peers(&self) -> Option<Peers> {
        None
    }
    /// Returns the named chains, if this is the main chain of a member that serves them.
    fn chains(&self) -> Option<Chains> {
        None
    }
    /// Moves a fork to a newer block, by default the newest one, and keeps its changes. A dry run only reports.
    fn refresh(
        &self,
        _block: Option<String>,
        _is_dry: bool,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        Box::pin(async { Err(UpstreamError::NoUrl.into()) })
    }
    /// Forks once for all members that are given the same id.
    fn fork_once(
        &self,
        target: ForkTarget,
        _request: RequestId,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.fork(target)
    }
    /// Moves a fork once for all members that are given the same id.
    fn refresh_once(
        &self,
        block: Option<String>,
        _request: RequestId,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        self.refresh(block, false)
    }
    /// Describes the member whose lack of memory blocks writes.
    fn memory_shortage(&self) -> Option<String> {
        None
    }
    /// Returns what an operator should look at, such as a wrong clock.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }
    /// Returns the wall clock for pending blocks, Unix milliseconds.
    fn now_ms(&self) -> u64;
}
