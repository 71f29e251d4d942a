//! Offers what a running member does besides reads and writes.

use crate::{
    api::Backend as _,
    branch::{BranchError, BranchPoint},
    certificate::{
        Certificate,
        collect::{CertificateError, CertifierContext},
    },
    chains::Chains,
    chaos::ChaosUrl,
    failure_watch::FailureWatch,
    observer::Observer,
    peers::Peers,
    shared::EventHook,
    start::{COPY_PAUSE, Replica},
    upstream::{Upstream, UpstreamError},
};
use alloy::primitives::B256;
use futures::future::BoxFuture;
use praline_chain::{block::BlockRecord, pruning::KeepHistory};
use praline_consensus::{MemberChange, MembershipError};
use praline_types::{Member, MemberId, Role};
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

impl Replica {
    /// Returns the random id that the cluster drew at its first start.
    pub fn cluster_id(&self) -> Option<B256> {
        self.0.log.cluster_id()
    }

    /// Returns the signatures of a quorum for a block of this node's chain. The call has a time
    /// limit.
    pub fn certificate(
        &self,
        block: Arc<BlockRecord>,
    ) -> BoxFuture<'_, Result<Arc<Certificate>, CertificateError>> {
        let inner = &self.0;
        Box::pin(async move {
            let around = CertifierContext {
                log: &*inner.log,
                environment: &*inner.environment,
                archive: &inner.shared.archive,
                voters: self.voters(),
                limit_ms: inner.config.timeout_ms,
            };
            inner.router.certifier.certificate(&block, around).await
        })
    }

    /// Changes the members or the leader, through the leader. Returns the id of the affected
    /// member. The call has a time limit.
    pub fn change_members(
        &self,
        change: MemberChange,
    ) -> BoxFuture<'_, Result<MemberId, MembershipError>> {
        Box::pin(self.0.members.change(change))
    }

    /// Forwards a call to the upstream network, and returns its result as JSON.
    pub fn call_upstream(
        &self,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        Box::pin(self.0.router.fetcher.call(method, params))
    }

    /// Changes the URL of the upstream network on all members.
    pub fn set_upstream_url(&self, url: String) -> BoxFuture<'_, Result<(), UpstreamError>> {
        Box::pin(async move {
            self.0.router.check_url_change()?;
            self.0.router.fetcher.set_url(url).await
        })
    }

    /// Adds a chaos URL of this member, by the number of its id. It can change the chain while it
    /// lives.
    pub fn add_chaos_url(&self, number: u64, url: Weak<dyn ChaosUrl>) {
        self.0.shared.chaos_urls.add(number, url);
    }

    /// Returns this member's own connection to the upstream network.
    pub fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        self.0.router.fetcher.own.clone()
    }

    /// Returns the chain after a read barrier, with its history, from which branches can begin.
    pub fn branch_point(&self) -> BoxFuture<'_, Result<BranchPoint, BranchError>> {
        Box::pin(async move {
            self.read().await?;
            loop {
                if let Some(point) = self.try_point()? {
                    return Ok(point);
                }
                self.0.environment.sleep(COPY_PAUSE).await;
            }
        })
    }

    /// Calls `hook` after each event, before the chain sends the next one. So a reader of a bounded
    /// channel can empty it at any speed of mining.
    pub fn after_each_event(&self, hook: EventHook) {
        self.0.shared.hooks.write().push(hook);
    }

    /// Sets the observer of this chain. A second call has no effect.
    pub fn observe(&self, observer: Weak<dyn Observer>) {
        self.0.shared.observed.set(observer);
    }

    /// Begins to collect the failed transactions that this node applies.
    pub fn watch_failures(&self) -> Arc<FailureWatch> {
        self.0.shared.failure_watches.begin()
    }

    /// Sends a message to the observer of another member, which first applies what this one has.
    /// The response is empty if the member has no observer, and `None` if it does not respond
    /// within `limit`.
    pub fn ask_observer(
        &self,
        member: MemberId,
        message: String,
        limit: Duration,
    ) -> BoxFuture<'_, Option<String>> {
        Box::pin(self.0.router.ask_observer(member, message, limit))
    }

    /// Returns the history that this member keeps as the leader.
    pub fn kept_history(&self) -> KeepHistory {
        self.0.shared.kept_history()
    }

    /// Returns the other members; `None` for a single node and a branch.
    pub fn peers(&self) -> Option<Peers> {
        let members = self.0.members.clone();
        let shared = Arc::clone(&self.0.shared);
        let contact = Arc::clone(shared.contact.get()?);
        Some(Peers {
            members,
            contact,
            shared,
        })
    }

    /// Returns the named chains, if this is the main chain of a member that serves them.
    pub fn chains(&self) -> Option<Chains> {
        Chains::of(self)
    }

    /// Describes the member whose lack of memory blocks writes.
    pub fn memory_shortage(&self) -> Option<String> {
        self.0.shared.memory_shortage(&*self.0.environment)
    }

    /// Returns what an operator should look at, such as a wrong clock.
    pub fn warnings(&self) -> Vec<String> {
        let shared = &self.0.shared;
        let clocks = shared
            .contact
            .get()
            .into_iter()
            .flat_map(|contact| contact.clock_warnings().into_values());
        let mut pruning = Vec::from_iter(shared.pruning_warning.lock().clone());
        pruning.extend(
            shared
                .chains
                .iter()
                .flat_map(|chains| chains.pruning_warnings()),
        );
        if !self.0.log.view().leads() {
            pruning.clear();
        }
        clocks
            .chain(pruning)
            .chain(shared.chains.iter().flat_map(|set| set.shortages(shared)))
            .chain(
                self.0
                    .environment
                    .memory()
                    .and_then(|memory| memory.warning()),
            )
            .collect()
    }

    /// Returns whether the main chain allows for clients that remember an earlier one.
    pub fn keeps_wallets(&self) -> bool {
        self.0.config.keeps_wallets
    }

    /// Returns the members whose signatures count.
    fn voters(&self) -> BTreeMap<MemberId, Member> {
        let members = self.status().members.into_iter();
        members
            .filter(|status| status.role != Some(Role::Learner))
            .map(|status| (status.id, status.member))
            .collect()
    }
}
