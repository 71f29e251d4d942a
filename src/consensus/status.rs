//! Describes the state of the consensus on one member.

use super::type_config::TypeConfig;
use openraft::{
    AsyncRuntime, RaftMetrics, ServerState,
    async_runtime::{Watch, WatchReceiver, WatchSender as _},
    metrics::RaftServerMetrics,
    type_config::alias::WatchReceiverOf,
};
use praline_types::{LogIndex, Member, MemberId, Role, Term};
use std::{collections::BTreeMap, time::Duration};

/// This node's view of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderView {
    /// The role of this node. A new leader has this role only once it accepts proposals.
    pub role: Role,
    /// The leader of the node's current term; it may be the node itself.
    pub leader: Option<MemberId>,
    /// The current term of this node.
    pub term: Term,
}

/// The role and progress of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberProgress {
    /// The member.
    pub member: Member,
    /// Whether the member votes.
    pub voter: bool,
    /// The member's match index. Only the leader has it.
    pub matched: Option<LogIndex>,
}

/// The state of the consensus at one time.
#[derive(Clone, Debug)]
pub struct ConsensusStatus {
    /// The node that reports this status.
    pub id: MemberId,
    /// The role of this node, the leader and the term.
    pub view: LeaderView,
    /// Whether this node can vote. A recovering node cannot.
    pub votes: bool,
    /// The commit index of this node.
    pub committed_index: Option<LogIndex>,
    /// The last index applied on this node.
    pub applied_index: Option<LogIndex>,
    /// The last index in this node's log.
    pub last_log_index: Option<LogIndex>,
    /// The last index of the last checkpoint.
    pub checkpoint_index: Option<LogIndex>,
    /// The last index that was purged from the log.
    pub purged_index: Option<LogIndex>,
    /// The age of the majority's last confirmation; `None` on other members, and before the first one.
    pub quorum_ack_age: Option<Duration>,
    /// All members.
    pub members: BTreeMap<MemberId, MemberProgress>,
    /// The error that stopped openraft.
    pub stopped: Option<String>,
}

impl LeaderView {
    /// Returns whether this node leads.
    pub fn leads(&self) -> bool {
        self.role == Role::Leader
    }

    pub(super) fn new(
        id: MemberId,
        state: ServerState,
        leader: Option<MemberId>,
        term: Term,
    ) -> Self {
        let role = match state {
            ServerState::Leader if leader == Some(id) => Role::Leader,
            ServerState::Leader | ServerState::Candidate => Role::Candidate,
            ServerState::Learner => Role::Learner,
            ServerState::Follower | ServerState::Shutdown => Role::Follower,
        };
        Self { role, leader, term }
    }
}

impl ConsensusStatus {
    pub(super) fn new<RT: AsyncRuntime>(
        metrics: &RaftMetrics<TypeConfig<RT>>,
        applied: Option<LogIndex>,
        votes: bool,
        quorum_ack_age: Option<Duration>,
    ) -> Self {
        let membership = metrics.membership_config.membership();
        let voter_ids: Vec<MemberId> = membership.voter_ids().collect();
        let members = membership
            .nodes()
            .map(|(id, member)| {
                let matched = if *id == metrics.id {
                    metrics.last_log_index
                } else {
                    let replication = metrics.replication.as_ref();
                    replication
                        .and_then(|all| all.get(id).copied().flatten())
                        .map(|log_id| log_id.index)
                };
                let progress = MemberProgress {
                    member: member.clone(),
                    voter: voter_ids.contains(id),
                    matched,
                };
                (*id, progress)
            })
            .collect();
        let index = |log_id: &Option<super::LogId>| log_id.as_ref().map(|log_id| log_id.index);
        Self {
            id: metrics.id,
            view: LeaderView::new(
                metrics.id,
                metrics.state,
                metrics.current_leader,
                metrics.current_term,
            ),
            votes: votes && voter_ids.contains(&metrics.id),
            committed_index: index(&metrics.cluster_committed).max(applied),
            applied_index: applied,
            last_log_index: metrics.last_log_index,
            checkpoint_index: index(&metrics.snapshot),
            purged_index: index(&metrics.purged),
            quorum_ack_age,
            members,
            stopped: metrics
                .running_state
                .as_ref()
                .err()
                .map(ToString::to_string),
        }
    }
}

/// Watches a member's role, its leader and the membership.
pub(crate) type ServerWatch<RT> =
    WatchReceiverOf<TypeConfig<RT>, RaftServerMetrics<TypeConfig<RT>>>;

/// Returns a watch that ignores the time of the last contact with the leader. That time changes with each message, which
/// would wake several tasks for each chain.
pub(crate) fn without_contacts<RT: AsyncRuntime>(mut all: ServerWatch<RT>) -> ServerWatch<RT> {
    let read = |all: &ServerWatch<RT>| {
        let mut metrics = all.borrow_watched().clone();
        metrics.last_leader_contact = None;
        metrics
    };
    let (sender, receiver) = <RT::Watch as Watch>::channel(read(&all));
    drop(RT::spawn(async move {
        while all.changed().await.is_ok() {
            sender.send_if_different(read(&all));
        }
    }));
    receiver
}

/// Watches changes of the leader.
#[derive(derive_more::Debug)]
#[debug("LeaderWatch(seen: {:?})", seen)]
pub struct LeaderWatch<RT: AsyncRuntime> {
    pub(super) receiver: ServerWatch<RT>,
    pub(super) seen: LeaderView,
}

impl<RT: AsyncRuntime> LeaderWatch<RT> {
    pub(super) fn new(receiver: ServerWatch<RT>) -> Self {
        let seen = view(&*receiver.borrow_watched());
        Self { receiver, seen }
    }

    /// Returns the current leader.
    pub fn current(&self) -> LeaderView {
        view(&*self.receiver.borrow_watched())
    }

    /// Waits until the role, the leader or the term changes; `None` if the consensus has stopped.
    pub async fn changed(&mut self) -> Option<LeaderView> {
        loop {
            let now = self.current();
            if now != self.seen {
                self.seen = now;
                return Some(now);
            }
            self.receiver.changed().await.ok()?;
        }
    }

    /// Waits until a leader is known.
    pub async fn leader(&mut self) -> Option<LeaderView> {
        loop {
            let now = self.current();
            self.seen = now;
            if now.leader.is_some() {
                return Some(now);
            }
            self.receiver.changed().await.ok()?;
        }
    }
}

fn view<RT: AsyncRuntime>(metrics: &RaftServerMetrics<TypeConfig<RT>>) -> LeaderView {
    LeaderView::new(
        metrics.id,
        metrics.state,
        metrics.current_leader,
        metrics.vote.leader_id.term,
    )
}
