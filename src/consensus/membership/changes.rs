//! Carries out membership changes and leadership transfers on the leader.
//!
//! *Invariants.* A change is proposed only if the membership that it was validated against is still current (openraft's
//! precondition). A majority of the new voters must be able to vote: a member that has lost its disk is reachable, but
//! cannot recover without a leader. A voter is removed in two steps. It first becomes a learner, so that it still
//! receives the entry that stops it from starting elections.
//!
//! *Interruptions.* A change takes several entries, and its client may disconnect in between, so it runs in its own
//! task. If the leader fails in between, the cluster stays in joint consensus until the next leader proposes the last
//! entry (see `leader::tasks`).
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014), 3.10 (transfer) and 4.3 (joint consensus).

use super::{MemberChange, Membership, MembershipError};
use crate::{
    handle::Consensus,
    proposals::ProposeError,
    status::ServerWatch,
    type_config::{EntryContent, LogId, RaftMembership, StoredMembership, TypeConfig},
};
use futures::{channel::oneshot, future::join_all};
use openraft::{
    AsyncRuntime, ChangeMembers, Instant as _,
    async_runtime::WatchReceiver,
    errors::{ChangeMembershipError, ClientWriteError, RaftError},
    membership::RaftMembershipEdit as _,
    raft::Precondition,
};
use praline_types::{
    LogIndex, Member, MemberId, Role,
    failpoint::{self, Failpoint},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// The timeout for committing a membership entry, after a majority has confirmed the leader.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for a learner to catch up before its promotion.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for a demoted member to receive the entry that demotes it.
const DEMOTION_TIMEOUT: Duration = Duration::from_millis(500);
/// The interval at which a member's progress is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Watches changes of the members in this node's log.
#[derive(derive_more::Debug)]
#[debug("MembershipWatch(seen: {:?})", seen)]
pub struct MembershipWatch<RT: AsyncRuntime> {
    receiver: ServerWatch<RT>,
    seen: Membership,
}

impl<RT: AsyncRuntime> MembershipWatch<RT> {
    /// Waits until the membership differs from the one last returned; `None` if the consensus has stopped. The first
    /// call returns as soon as there is a membership.
    pub async fn changed(&mut self) -> Option<Membership> {
        loop {
            let now = membership(&self.receiver.borrow_watched().membership_config);
            if now != self.seen {
                self.seen = now.clone();
                return Some(now);
            }
            self.receiver.changed().await.ok()?;
        }
    }
}

fn membership(stored: &StoredMembership) -> Membership {
    Membership {
        members: stored
            .nodes()
            .map(|(id, member)| (*id, member.clone()))
            .collect(),
        voters: stored.voter_ids().collect(),
        index: stored.log_id().map(|log_id| log_id.index),
    }
}

impl<RT: AsyncRuntime> Consensus<RT> {
    /// Returns the membership in this node's log, which is empty before the cluster has started.
    pub fn membership(&self) -> Membership {
        let metrics = self.raft().server_metrics();
        let metrics = metrics.borrow_watched();
        membership(&metrics.membership_config)
    }

    /// Returns the size of each voter set. In joint consensus there are two sets, and each needs a majority.
    pub fn voters_by_config(&self) -> Vec<usize> {
        let metrics = self.raft().server_metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let configs = membership.get_joint_config().iter();
        configs.map(BTreeSet::len).collect()
    }

    /// Watches changes of the members.
    pub fn watch_membership(&self) -> MembershipWatch<RT> {
        MembershipWatch {
            receiver: self.changes.clone(),
            seen: Membership::default(),
        }
    }

    /// Changes the members or the leader, if this node leads. Returns the id of the affected member. `again` marks a
    /// retry, which succeeds if the change has already taken effect.
    ///
    /// # Errors
    /// This node does not lead ([`MembershipError::NotLeader`]), or the change is not possible.
    pub async fn change_members(
        &self,
        change: &MemberChange,
        again: bool,
    ) -> Result<MemberId, MembershipError> {
        let (sender, receiver) = oneshot::channel();
        let (consensus, change) = (self.clone(), change.clone());
        drop(RT::spawn(async move {
            // The client may have disconnected.
            let _ = sender.send(consensus.make_change(&change, again).await);
        }));
        let made = receiver.await;
        made.unwrap_or_else(|_| Err(MembershipError::Stopped(self.stop_reason())))
    }

    async fn make_change(
        &self,
        change: &MemberChange,
        again: bool,
    ) -> Result<MemberId, MembershipError> {
        self.confirm_leadership().await?;
        self.leave_joint_consensus().await?;
        if again && let Some(id) = change.has_happened(&self.membership()) {
            return Ok(id);
        }
        match change {
            MemberChange::Add { member, voter } => self.add(member, *voter).await,
            MemberChange::Promote(name) => self.promote(name).await,
            MemberChange::Remove(name) => self.remove(name).await,
            MemberChange::Transfer(to) => self.transfer_leadership(to.as_deref()).await,
        }
    }

    /// Confirms this node's leadership with a majority. Its log then has the latest membership.
    async fn confirm_leadership(&self) -> Result<(), MembershipError> {
        if self.leader().role != Role::Leader {
            return Err(self.not_leader());
        }
        match self.read_index().await {
            Ok(_) => Ok(()),
            Err(ProposeError::Stopped(reason)) => Err(MembershipError::Stopped(reason)),
            Err(_) => Err(MembershipError::NotLeader { leader: None }),
        }
    }

    async fn add(&self, member: &Member, voter: bool) -> Result<MemberId, MembershipError> {
        let membership = self.membership();
        self.add_numbered(membership.next_id(), member, voter).await
    }

    /// Adds a member with an id of the caller's choice, which must be new.
    pub async fn add_numbered(
        &self,
        id: MemberId,
        member: &Member,
        voter: bool,
    ) -> Result<MemberId, MembershipError> {
        let decided_on = self.last_membership();
        let membership = self.membership();
        membership.admit(member)?;
        let new = BTreeMap::from([(id, member.clone())]);
        let change = if voter {
            let change = format!("adding {} as a voter", member.name);
            let joining = Some((id, member.name.as_str()));
            self.wait_for_votes(&membership, &change, (joining, None), CATCH_UP_TIMEOUT)
                .await?;
            ChangeMembers::AddVoters(new)
        } else {
            ChangeMembers::AddNodes(new)
        };
        self.propose_members(change, decided_on).await?;
        Ok(id)
    }

    async fn promote(&self, name: &str) -> Result<MemberId, MembershipError> {
        let decided_on = self.last_membership();
        let membership = self.membership();
        let id = membership.named(name)?;
        if membership.voters.contains(&id) {
            return Err(MembershipError::Voter(name.to_owned()));
        }
        let up = self.up();
        if !up.contains(&id) {
            return Err(down(&membership, id));
        }
        let (change, joining) = (format!("promoting {name}"), Some((id, name)));
        membership.keeps_majority(&change, joining, None, &up)?;
        let goal = self.last_log_index();
        // A member that cannot vote yet must not be needed for a majority.
        let start = RT::Instant::now();
        let left = || CATCH_UP_TIMEOUT.saturating_sub(start.elapsed());
        if !self.wait_matched(id, goal, left()).await || !self.wait_until_voting(id, left()).await {
            let has = self.matched(id).unwrap_or_default();
            return Err(MembershipError::Behind {
                name: name.to_owned(),
                entries: goal.unwrap_or_default().saturating_sub(has),
            });
        }
        self.wait_for_votes(&membership, &change, (joining, None), left())
            .await?;
        let change = ChangeMembers::AddVoterIds(BTreeSet::from([id]));
        self.propose_members(change, decided_on).await?;
        Ok(id)
    }

    async fn remove(&self, name: &str) -> Result<MemberId, MembershipError> {
        let mut decided_on = self.last_membership();
        let membership = self.membership();
        let id = membership.named(name)?;
        if membership.voters.contains(&id) {
            if membership.voters.len() == 1 {
                return Err(MembershipError::LastVoter(name.to_owned()));
            }
            let change = format!("removing {name}");
            let replaced = (None, Some(id));
            self.wait_for_votes(&membership, &change, replaced, CATCH_UP_TIMEOUT)
                .await?;
            if id == self.id() {
                // Hand over first: the caller retries at the new leader, which removes this member.
                let leader = self.transfer_leadership(None).await?;
                return Err(MembershipError::NotLeader {
                    leader: Some(leader),
                });
            }
            let change = ChangeMembers::RemoveVoters(BTreeSet::from([id]));
            self.propose_members(change, decided_on).await?;
            decided_on = self.last_membership();
            if self.up().contains(&id) {
                let heard = self.membership().index;
                self.wait_matched(id, heard, DEMOTION_TIMEOUT).await;
            }
        }
        let change = ChangeMembers::RemoveNodes(BTreeSet::from([id]));
        self.propose_members(change, decided_on).await?;
        Ok(id)
    }

    /// Waits until a majority of the voters after the change are able to vote.
    async fn wait_for_votes(
        &self,
        membership: &Membership,
        change: &str,
        (joining, leaving): (Option<(MemberId, &str)>, Option<MemberId>),
        timeout: Duration,
    ) -> Result<(), MembershipError> {
        let start = RT::Instant::now();
        loop {
            let up = self.up();
            membership.keeps_majority(change, joining, leaving, &up)?;
            let asked = up.iter().map(async |id| {
                let votes = *id == self.id() || self.votes(*id).await;
                votes.then_some(*id)
            });
            let with_vote = join_all(asked).await.into_iter().flatten().collect();
            let is_enough = membership.keeps_majority(change, joining, leaving, &with_vote);
            if is_enough.is_ok() {
                return Ok(());
            }
            if start.elapsed() > timeout {
                let recovering = up.difference(&with_vote).map(|id| membership.name(*id));
                return Err(MembershipError::Recovering(recovering.collect()));
            }
            RT::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether a member reports that it can vote.
    async fn votes(&self, id: MemberId) -> bool {
        self.status_of(id).await.is_some_and(|status| status.votes)
    }

    /// Returns the log id of the current membership.
    fn last_membership(&self) -> Option<LogId> {
        let metrics = self.raft().server_metrics();
        let metrics = metrics.borrow_watched();
        *metrics.membership_config.log_id()
    }

    /// Returns whether the last membership is a joint one and is committed.
    pub(crate) fn is_joint_consensus(&self) -> bool {
        let metrics = self.raft().server_metrics();
        let metrics = metrics.borrow_watched();
        let committed = &metrics.committed_membership_config;
        !failpoint::is_enabled(Failpoint::ChangeLeftHalf)
            && committed.membership().get_joint_config().len() > 1
            && committed.log_id() == metrics.membership_config.log_id()
    }

    /// Completes an interrupted change of the voters.
    pub(crate) async fn leave_joint_consensus(&self) -> Result<(), MembershipError> {
        let decided_on = self.last_membership();
        if !self.is_joint_consensus() {
            return Ok(());
        }
        tracing::info!("completing an interrupted change of the voters");
        // An empty change moves from the joint membership to the new voter set.
        let nothing = ChangeMembers::AddVoterIds(BTreeSet::new());
        self.propose_members(nothing, decided_on).await
    }

    /// Proposes a change if the membership is still `decided_on`, and waits until it is committed.
    async fn propose_members(
        &self,
        change: ChangeMembers<MemberId, Member>,
        decided_on: Option<LogId>,
    ) -> Result<(), MembershipError> {
        let _changing = self.changing().try_lock().ok_or(MembershipError::Busy)?;
        let unchanged = |last_membership_log_id| {
            [Precondition::LastMembershipLogId {
                last_membership_log_id,
            }]
        };
        let done = async {
            let mut last = decided_on;
            if let Some(joint) = self.joint_before(change.clone()) {
                last = Some(
                    self.raft()
                        .append_membership(joint, EntryContent::Blank, unchanged(last))
                        .await?
                        .log_id,
                );
            }
            self.raft()
                .change_membership_if(change, true, unchanged(last))
                .await
        };
        match RT::timeout(COMMIT_TIMEOUT, done).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(RaftError::APIError(error))) => Err(refused::<RT>(&error)),
            Ok(Err(RaftError::Fatal(_))) => Err(MembershipError::Stopped(self.stop_reason())),
            Err(_) => Err(MembershipError::Uncertain),
        }
    }

    /// Returns the membership with the old and the new voters, if a change alters them. openraft would add or remove one
    /// voter without it, but the recovery of a lost disk (`start::known_leaders`) is designed and tested for joint consensus.
    fn joint_before(&self, change: ChangeMembers<MemberId, Member>) -> Option<RaftMembership> {
        let stored = Arc::clone(
            &self
                .raft()
                .server_metrics()
                .borrow_watched()
                .membership_config,
        );
        // openraft reports an impossible change when it is proposed.
        let target = change.apply(stored.membership(), true).ok()?;
        let (old, new) = (
            stored.membership().get_joint_config().last()?,
            target.get_joint_config().last()?,
        );
        let members: BTreeMap<_, _> = target
            .nodes()
            .map(|(id, member)| (*id, member.clone()))
            .collect();
        RaftMembership::new(vec![old.clone(), new.clone()], members)
            .ok()
            .filter(|_| old != new)
    }

    pub(crate) fn not_leader(&self) -> MembershipError {
        let leader = self.leader().leader.filter(|leader| *leader != self.id());
        MembershipError::NotLeader { leader }
    }

    fn last_log_index(&self) -> Option<LogIndex> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index
    }

    /// Returns a member's match index. Only the leader has it.
    pub(crate) fn matched(&self, id: MemberId) -> Option<LogIndex> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.as_ref()?.get(&id)?.as_ref()?;
        Some(matched.index)
    }

    /// Waits until a member's match index reaches `goal`; returns `false` on timeout.
    pub(crate) async fn wait_matched(
        &self,
        id: MemberId,
        goal: Option<LogIndex>,
        limit: Duration,
    ) -> bool {
        let waiting = async {
            while self.matched(id) < goal {
                RT::sleep(POLL_INTERVAL).await;
            }
        };
        RT::timeout(limit, waiting).await.is_ok()
    }

    /// Waits until a member reports that it can vote; returns `false` on timeout.
    pub(crate) async fn wait_until_voting(&self, id: MemberId, limit: Duration) -> bool {
        let asking = async {
            while !self.votes(id).await {
                RT::sleep(POLL_INTERVAL).await;
            }
        };
        RT::timeout(limit, asking).await.is_ok()
    }

    /// Returns the members that are up: connected, and without an overdue heartbeat response.
    pub(crate) fn up(&self) -> BTreeSet<MemberId> {
        let limit = 2 * self.read_timeout();
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let is_silent = |id: &MemberId| {
            let heard = metrics.heartbeat.as_ref().and_then(|all| all.get(id));
            let heard = heard.and_then(Option::as_ref);
            heard.is_some_and(|at| at.elapsed() > limit)
        };
        let members = metrics.membership_config.nodes().map(|(id, _)| *id);
        members
            .filter(|id| *id == self.id() || (self.is_connected(*id) && !is_silent(id)))
            .collect()
    }
}

/// Converts openraft's error for a rejected change.
fn refused<RT: AsyncRuntime>(error: &ClientWriteError<TypeConfig<RT>>) -> MembershipError {
    match error {
        ClientWriteError::ForwardToLeader(forward) => MembershipError::NotLeader {
            leader: forward.leader_id,
        },
        // Another leader replaced the entry in this log, but it may still be committed.
        ClientWriteError::LogEntryDiscarded(_) => MembershipError::Uncertain,
        ClientWriteError::PreconditionFailed(_)
        | ClientWriteError::ChangeMembershipError(
            ChangeMembershipError::InProgress(_) | ChangeMembershipError::UncommittedLeaderLog(_),
        ) => MembershipError::Busy,
        ClientWriteError::ChangeMembershipError(error) => {
            // The checks of `Membership` rule out all other errors.
            tracing::error!(%error, "openraft refused a change of the members");
            MembershipError::Uncertain
        }
    }
}

pub(crate) fn down(membership: &Membership, id: MemberId) -> MembershipError {
    let address = membership
        .members
        .get(&id)
        .map(|member| member.peer_address.clone());
    MembershipError::Down {
        name: membership.name(id),
        address: address.unwrap_or_default(),
    }
}
