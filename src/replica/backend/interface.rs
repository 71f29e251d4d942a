//! Defines the interface of a member for the RPC server and other callers.

use crate::{
    CertificateError, EventHook, Replica,
    api::{ClusterStatus, MemberChange, MembershipError, ReadError, WriteError},
    branch::{BranchError, BranchPoint},
    certificate::Certificate,
    chains::Chains,
    chaos::ChaosUrl,
    failure_watch::FailureWatch,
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

/// A chain, as an RPC server uses it. A wrapper can change each of these methods, and the methods
/// of [`dyn Backend`](#impl-dyn+Backend) pass it by.
pub trait Backend: Send + Sync + fmt::Debug + 'static {
    /// Commits and applies a command. `Ok` means that a majority has committed it and this node has
    /// applied it. With a `request`, it happens once for all members that are given that id. The
    /// call has a timeout.
    fn submit(
        &self,
        command: Command,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>>;
    /// Replaces the chain with a fork of an upstream network, once for a `request`.
    fn fork(
        &self,
        target: ForkTarget,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<(), WriteError>>;
    /// Moves a fork to a newer block, by default the newest one, and keeps its changes. A dry run
    /// only reports.
    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>>;
    /// Adds facts of the upstream network to the log. If some guessed keys are cached, only those
    /// are added, and the caller runs its call again.
    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>>;
    /// Returns the chain, at least as new as everything acknowledged before the call. With `reads = "local"`, this is
    /// the local head. The call has a time limit.
    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>>;
    /// Returns the chain as applied here, without a message to other members.
    fn local(&self) -> Arc<Chain>;
    /// Returns the archive of blocks and old states.
    fn archive(&self) -> &Arc<Archive>;
    /// Returns the state of the cluster, as this node sees it.
    fn status(&self) -> ClusterStatus;
    /// Returns the wall clock for pending blocks, Unix milliseconds.
    fn now_ms(&self) -> u64;
    /// Returns the member that runs the chain; `None` for a stored chain that is only read.
    fn member(&self) -> Option<&Replica>;

    /// Submits a write without an id.
    fn write(&self, write: Write) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        self.submit(write.into(), None)
    }
}

/// What only a running member can do. Each method calls that of [`Replica`] with the same name.
#[expect(
    missing_docs,
    reason = "the methods of `Replica` have the descriptions"
)]
impl dyn Backend {
    pub fn cluster_id(&self) -> Option<B256> {
        self.member()?.cluster_id()
    }

    pub async fn certificate(
        &self,
        block: Arc<BlockRecord>,
    ) -> Result<Arc<Certificate>, CertificateError> {
        let member = self.member().ok_or(CertificateError::NoKey)?;
        member.certificate(block).await
    }

    pub async fn change_members(&self, change: MemberChange) -> Result<MemberId, MembershipError> {
        let member = self.member();
        let member = member.ok_or(MembershipError::NotLeader { leader: None })?;
        member.change_members(change).await
    }

    pub async fn call_upstream(
        &self,
        method: String,
        params: String,
    ) -> Result<String, UpstreamError> {
        let member = self.member().ok_or(UpstreamError::NoUrl)?;
        member.call_upstream(method, params).await
    }

    pub async fn set_upstream_url(&self, url: String) -> Result<(), UpstreamError> {
        let member = self.member().ok_or(UpstreamError::NoUrl)?;
        member.set_upstream_url(url).await
    }

    pub fn add_chaos_url(&self, number: u64, url: Weak<dyn ChaosUrl>) {
        if let Some(member) = self.member() {
            member.add_chaos_url(number, url);
        }
    }

    pub fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        self.member()?.upstream()
    }

    pub async fn branch_point(&self) -> Result<BranchPoint, BranchError> {
        let member = self.member().ok_or(BranchError::Unsupported)?;
        member.branch_point().await
    }

    pub fn after_each_event(&self, hook: EventHook) {
        if let Some(member) = self.member() {
            member.after_each_event(hook);
        }
    }

    pub fn observe(&self, observer: Weak<dyn Observer>) {
        if let Some(member) = self.member() {
            member.observe(observer);
        }
    }

    pub fn watch_failures(&self) -> Option<Arc<FailureWatch>> {
        self.member().map(Replica::watch_failures)
    }

    pub async fn ask_observer(
        &self,
        member: MemberId,
        message: String,
        limit: Duration,
    ) -> Option<String> {
        self.member()?.ask_observer(member, message, limit).await
    }

    pub fn kept_history(&self) -> KeepHistory {
        self.member().map_or_default(Replica::kept_history)
    }

    pub fn keeps_wallets(&self) -> bool {
        self.member().is_some_and(Replica::keeps_wallets)
    }

    pub fn peers(&self) -> Option<Peers> {
        self.member()?.peers()
    }

    pub fn chains(&self) -> Option<Chains> {
        self.member()?.chains()
    }

    pub fn memory_shortage(&self) -> Option<String> {
        self.member()?.memory_shortage()
    }

    pub fn warnings(&self) -> Vec<String> {
        self.member().map_or_default(Replica::warnings)
    }
}
