//! Implements [`Backend`] for a running member: its reads, writes and status.

pub(crate) mod interface;
mod policy;
mod services;

use crate::{
    api::{Backend, ClusterStatus, ReadError, WriteError},
    config::Reads,
    log::LogStatus,
    read_index::unavailable,
    start::Replica,
    upstream::ForkTarget,
};
use futures::future::BoxFuture;
use praline_chain::{
    Chain,
    archive::Archive,
    command::{Command, Intent, Outcome},
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
};
use praline_consensus::Membership;
use praline_types::{MemberId, MemberStatus, RequestId, Role};
use std::{
    sync::{Arc, atomic::Ordering},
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

    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(self.0.router.fetch_facts(keys, certainty))
    }

    fn fork(
        &self,
        target: ForkTarget,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(self.0.router.fork(target, request))
    }

    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        Box::pin(self.0.router.refresh(block, is_dry, request))
    }

    fn member(&self) -> Option<&Replica> {
        Some(self)
    }

    fn now_ms(&self) -> u64 {
        self.0.environment.now_ms()
    }
}
