//! Implements [`Backend`] for a running member: its reads, writes and status.

pub(crate) mod interface;
mod policy;

use crate::{
    api::{Backend, ClusterStatus, ReadError, WriteError},
    branch::{BranchError, BranchPoint},
    certificate::{
        Certificate,
        collect::{CertificateError, CertifierContext},
    },
    chains::Chains,
    config::Reads,
    log::LogStatus,
    peers::Peers,
    read_index::unavailable,
    shared::EventHook,
    start::{COPY_PAUSE, Replica},
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use alloy::primitives::B256;
use futures::future::BoxFuture;
use praline_chain::{
    Chain,
    archive::Archive,
    block::BlockRecord,
    command::{Command, Intent, Outcome},
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
};
use praline_consensus::{MemberChange, Membership, MembershipError};
use praline_types::{Member, MemberId, MemberStatus, RequestId, Role};
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak, atomic::Ordering},
    time::Duration,
};

/// The age up to which a majority's confirmation allows writes. Heartbeats are much more frequent.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(1);

impl Replica {
    /// Commits a client's command, and waits for what its blocks have made due.
    async fn commit(
        &self,
        command: Command,
        request: Option<RequestId>,
    ) -> Result<Outcome, WriteError> {
        let outcome = match request {
            Some(request) => Box::pin(self.0.router.write_once(command, request)).await?,
            None => self.0.router.write(command).await?,
        };
        self.0.router.after_chaos().await;
        Ok(outcome)
    }

    /// Has the configured habits logged before this member's first answer, so that the pending
    /// block already follows them. If that fails, the leader logs them before its next block.
    async fn adopt_habits(&self) {
        let shared = &self.0.shared;
        if shared.has_answered.load(Ordering::Relaxed) || self.0.log.view().leader.is_none() {
            return;
        }
        if shared.head().unlogged_habits(&[]).is_some() {
            let _ = Box::pin(self.0.router.write(Intent::AdoptHabits.into())).await;
        }
        shared.has_answered.store(true, Ordering::Relaxed);
    }

    /// Returns why writes cannot succeed at the moment.
    fn blocked(&self, status: &LogStatus, membership: &Membership) -> Option<String> {
        let log = &self.0.log;
        let isolation = self
            .0
            .shared
            .contact
            .get()
            .and_then(|contact| contact.isolation());
        if let Some(isolation) = isolation.filter(|isolation| isolation.is_partition) {
            return Some(isolation.reason);
        }
        if let Some(waiting) = log.waiting() {
            return Some(waiting);
        }
        let Some(leader) = status.view.leader else {
            return Some("no leader is currently elected".to_owned());
        };
        if leader != self.0.config.id {
            let name = membership.name(leader);
            if !log.reachable(leader) {
                return Some(format!("{name} leads, and this node does not reach it"));
            }
            let is_silent = log.leader_is_silent(CONFIRMED_WITHIN);
            return is_silent.then(|| format!("the last leader, {name}, sends no heartbeats"));
        }
        let is_confirmed = log.quorum_is_fresh(CONFIRMED_WITHIN);
        (!is_confirmed)
            .then(|| "this node leads, but no majority has confirmed it lately".to_owned())
    }

    /// Returns the members whose signatures count.
    fn voters(&self) -> BTreeMap<MemberId, Member> {
        let members = self.status().members.into_iter();
        members
            .filter(|status| status.role != Some(Role::Learner))
            .map(|status| (status.id, status.member))
            .collect()
    }

    fn member_status(
        &self,
        id: MemberId,
        status: &LogStatus,
        membership: &Membership,
    ) -> MemberStatus {
        let inner = &self.0;
        let own = id == inner.config.id;
        let role = if own {
            Some(status.view.role)
        } else if status.view.leader == Some(id) {
            Some(Role::Leader)
        } else if membership.voters.contains(&id) {
            status.view.leader.map(|_| Role::Follower)
        } else {
            Some(Role::Learner)
        };
        let member = membership.members.get(&id).cloned().unwrap_or_default();
        MemberStatus {
            id,
            member: inner.config.located(member),
            role,
            reachable: own || inner.log.reachable(id),
            match_index: status.matched.get(&id).copied(),
        }
    }
}

impl Backend for Replica {
    fn submit(
        &self,
        command: Command,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        Box::pin(self.commit(command, request))
    }

    fn peers(&self) -> Option<Peers> {
        let (members, shared) = (self.0.members.clone(), Arc::clone(&self.0.shared));
        let contact = Arc::clone(shared.contact.get()?);
        Some(Peers {
            members,
            contact,
            shared,
        })
    }

    fn memory_shortage(&self) -> Option<String> {
        self.0.shared.memory_shortage(&*self.0.environment)
    }

    fn warnings(&self) -> Vec<String> {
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
        clocks
            .chain(pruning.into_iter().filter(|_| self.0.log.view().leads()))
            .chain(shared.chains.iter().flat_map(|set| set.shortages(shared)))
            .chain(
                self.0
                    .environment
                    .memory()
                    .and_then(|memory| memory.warning()),
            )
            .collect()
    }

    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        Box::pin(async move {
            self.0.router.mine_missed().await;
            if self.0.config.reads == Reads::Linearizable {
                self.0.read_index.wait().await?;
                self.0.router.after_chaos().await;
            }
            self.adopt_habits().await;
            let shared = &self.0.shared;
            if shared.is_named && shared.outage().is_some() {
                return Err(unavailable(&*self.0.log, shared, false).into());
            }
            Ok(shared.announced_head().await)
        })
    }

    fn local(&self) -> Arc<Chain> {
        self.0.shared.head()
    }

    fn archive(&self) -> &Arc<Archive> {
        &self.0.shared.archive
    }

    fn cluster_id(&self) -> Option<B256> {
        self.0.log.cluster_id()
    }

    fn status(&self) -> ClusterStatus {
        let inner = &self.0;
        let mut status = inner.log.status();
        // Raft keeps its leader until it hears of a newer one.
        if inner
            .shared
            .contact
            .get()
            .is_some_and(|contact| contact.is_cut_off())
        {
            status.view.leader = None;
            if status.view.role != Role::Learner {
                status.view.role = Role::Candidate;
            }
        }
        let membership = inner.members.membership();
        // A removed member still has its name.
        let own = membership.members.get(&inner.config.id);
        let own = own.or_else(|| inner.config.members.get(&inner.config.id));
        ClusterStatus {
            node: inner.config.id,
            name: own.map_or_default(|member| member.name.clone()),
            role: status.view.role,
            votes: status.votes,
            leader: status.view.leader,
            term: status.view.term,
            commit_index: status.committed,
            applied_index: inner.shared.applied.applied().unwrap_or_default(),
            blocked: self.blocked(&status, &membership),
            members: membership
                .members
                .keys()
                .map(|id| self.member_status(*id, &status, &membership))
                .collect(),
        }
    }

    fn certificate(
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

    fn change_members(
        &self,
        change: MemberChange,
    ) -> BoxFuture<'_, Result<MemberId, MembershipError>> {
        Box::pin(self.0.members.change(change))
    }

    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(self.0.router.fetch_facts(keys, certainty))
    }

    fn fork(&self, target: ForkTarget) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(self.0.router.fork(target, None))
    }

    fn fork_once(
        &self,
        target: ForkTarget,
        request: RequestId,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(self.0.router.fork(target, Some(request)))
    }

    fn refresh_once(
        &self,
        block: Option<String>,
        request: RequestId,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        Box::pin(self.0.router.refresh(block, false, Some(request)))
    }

    fn call_upstream(
        &self,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        Box::pin(self.0.router.fetcher.call(method, params))
    }

    fn set_upstream_url(&self, url: String) -> BoxFuture<'_, Result<(), UpstreamError>> {
        Box::pin(async move {
            self.0.router.check_url_change()?;
            self.0.router.fetcher.set_url(url).await
        })
    }

    fn add_chaos_url(&self, number: u64, url: Weak<dyn crate::chaos::ChaosUrl>) {
        self.0.shared.chaos_urls.add(number, url);
    }

    fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        self.0.router.fetcher.own.get().cloned()
    }

    fn branch_point(&self) -> BoxFuture<'_, Result<BranchPoint, BranchError>> {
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

    fn chains(&self) -> Option<Chains> {
        Chains::of(self)
    }

    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        Box::pin(self.0.router.refresh(block, is_dry, None))
    }

    fn observe(&self, observer: Weak<dyn crate::observer::Observer>) {
        self.0.shared.observed.set(observer);
    }

    fn watch_failures(&self) -> Option<Arc<crate::failure_watch::FailureWatch>> {
        Some(self.0.shared.failure_watches.begin())
    }

    fn ask_observer(
        &self,
        member: MemberId,
        message: String,
        limit: Duration,
    ) -> BoxFuture<'_, Option<String>> {
        Box::pin(self.0.router.ask_observer(member, message, limit))
    }

    fn after_each_event(&self, hook: EventHook) {
        self.0.shared.hooks.write().push(hook);
    }

    fn kept_history(&self) -> praline_chain::pruning::KeepHistory {
        self.0.shared.kept_history()
    }

    fn now_ms(&self) -> u64 {
        self.0.environment.now_ms()
    }
}
