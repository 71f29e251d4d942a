//! Defines the handle through which the replica uses the consensus.

use crate::{
    adapter::StateMachine,
    failure::Failure,
    leader::{lease::Lease, quorum::Quorum, silence::Silence, voting::VotingState},
    network::{
        message::{PROTOCOL, PeerStatus, Probe},
        peers::{MessageKind, Transport},
        protocol::Protocols,
    },
    progress::Progress,
    proposals::{ProposalFuture, Proposals, ProposeError},
    start::{
        conflict,
        identity::{ClusterId, Identity},
        waiting::{Waiting, WaitingFor},
    },
    status::{ConsensusStatus, LeaderView, LeaderWatch, ServerWatch},
    type_config::{LeaderId, TypeConfig},
};
use futures::{future::join_all, lock::Mutex as AsyncMutex};
use openraft::{
    AsyncRuntime, LinearizerOption, Raft, ReadPolicy,
    async_runtime::WatchReceiver,
    errors::{Fatal, LinearizableReadError, RaftError},
};
use praline_types::{
    LogIndex, MemberId, Payload, Term,
    failpoint::{self, Failpoint},
    majority,
};
use std::{sync::Arc, time::Duration};

/// The shortest and the longest time between two questions about the members' versions.
const PROBE_PAUSE_MIN: Duration = Duration::from_millis(100);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(2);

/// A running consensus. Clones share it.
#[derive(derive_more::Debug)]
#[debug("Consensus(id: {:?})", id)]
pub struct Consensus<RT: AsyncRuntime> {
    pub(super) raft: Raft<TypeConfig<RT>, StateMachine>,
    /// What tasks wait on. It follows openraft's server metrics a moment later.
    pub(super) changes: ServerWatch<RT>,
    pub(super) id: MemberId,
    pub(super) identity: Identity,
    pub(super) proposals: Proposals<RT>,
    pub(super) progress: Progress,
    pub(super) failure: Failure,
    pub(super) voting: VotingState,
    pub(super) lease: Lease,
    pub(super) quorum: Quorum<RT>,
    /// Serializes changes of the membership.
    pub(super) changing: Arc<AsyncMutex<()>>,
    pub(super) silence: Silence<RT>,
    pub(super) transport: Arc<dyn Transport>,
    pub(super) waiting: WaitingFor,
    pub(super) protocols: Protocols,
    pub(super) read_timeout: Duration,
}

impl<RT: AsyncRuntime> Clone for Consensus<RT> {
    fn clone(&self) -> Self {
        Self {
            raft: self.raft.clone(),
            changes: self.changes.clone(),
            id: self.id,
            identity: self.identity.clone(),
            proposals: self.proposals.clone(),
            progress: self.progress.clone(),
            failure: self.failure.clone(),
            voting: self.voting.clone(),
            lease: self.lease.clone(),
            quorum: self.quorum.clone(),
            changing: Arc::clone(&self.changing),
            silence: self.silence.clone(),
            transport: Arc::clone(&self.transport),
            waiting: self.waiting.clone(),
            protocols: self.protocols.clone(),
            read_timeout: self.read_timeout,
        }
    }
}

impl<RT: AsyncRuntime> Consensus<RT> {
    /// Proposes a payload. The proposals of a node keep their order. The future resolves when the entry is committed
    /// and applied here, and has no timeout.
    pub fn propose(&self, payload: Payload) -> ProposalFuture<RT> {
        self.proposals.propose(payload)
    }

    /// Returns Raft's `ReadIndex`: a state that has applied it includes every write acknowledged before the call. Only
    /// the leader can return one, after a majority has confirmed its leadership.
    pub async fn read_index(&self) -> Result<LogIndex, ProposeError> {
        let sent = self.quorum.acks().last_sent();
        let option =
            LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(self.read_timeout);
        match self.raft.get_read_linearizer(option).await {
            Ok(linearizer) => {
                let log_id = *linearizer.read_log_id().log_id();
                // openraft may credit an old response to a newer append, so confirm again (see `leader::quorum`).
                if !failpoint::is_enabled(Failpoint::StaleAckConfirmsRead) {
                    let term = log_id.leader_id.term;
                    self.quorum.confirm(term, sent, self.read_timeout).await?;
                }
                self.lease.confirm(log_id.leader_id.term, log_id.index);
                Ok(log_id.index)
            }
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                Err(ProposeError::not_leader(&forward))
            }
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
                Err(ProposeError::NoQuorum)
            }
            Err(RaftError::Fatal(_)) => Err(self.stop_error()),
        }
    }

    /// Returns the read index without a round trip, if the leader's lease is valid (see `leader::lease`).
    pub fn read_index_by_lease(&self) -> Option<LogIndex> {
        let newest = self.quorum.newest()?;
        self.lease
            .read_index(newest.term, newest.confirmation, self.progress.applied())
    }

    /// Waits until `index` is applied here, without a timeout.
    pub async fn wait_applied(&self, index: LogIndex) -> Result<(), ProposeError> {
        self.progress
            .wait(index)
            .await
            .map_err(|_ended| self.stop_error())
    }

    /// Returns the last index applied here.
    pub fn applied_index(&self) -> Option<LogIndex> {
        self.progress.applied()
    }

    /// Returns the id of this member.
    pub fn id(&self) -> MemberId {
        self.id
    }

    /// Returns the random id of the cluster, once this member belongs to one.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.identity.settled()
    }

    /// Returns the state of the consensus, as this node sees it.
    pub fn status(&self) -> ConsensusStatus {
        let age = self.quorum.age();
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        ConsensusStatus::new(
            &metrics,
            self.progress.applied(),
            self.voting.can_vote(),
            age,
        )
    }

    pub(super) fn raft(&self) -> &Raft<TypeConfig<RT>, StateMachine> {
        &self.raft
    }

    /// Returns this member's id as the leader of a term.
    pub(super) fn leader_id(&self, term: Term) -> LeaderId {
        LeaderId {
            term,
            node_id: self.id,
        }
    }

    pub(super) fn proposals(&self) -> &Proposals<RT> {
        &self.proposals
    }

    pub(super) fn lease(&self) -> &Lease {
        &self.lease
    }

    pub(super) fn quorum(&self) -> &Quorum<RT> {
        &self.quorum
    }

    pub(super) fn transport(&self) -> &dyn Transport {
        &*self.transport
    }

    /// Returns the lock that serializes changes of the membership.
    pub(super) fn changing(&self) -> &Arc<AsyncMutex<()>> {
        &self.changing
    }

    /// Returns how long to wait for a majority's confirmation, or for the target of a leadership transfer.
    pub(super) fn read_timeout(&self) -> Duration {
        self.read_timeout
    }

    pub(super) fn is_connected(&self, id: MemberId) -> bool {
        self.transport.reachable(id)
    }

    /// Requests a member's status; `None` if it does not respond in time.
    pub(super) async fn status_of(&self, id: MemberId) -> Option<PeerStatus> {
        let probe = Probe::request::<RT>(&*self.transport, id).await?;
        Some(probe.status)
    }

    pub(super) fn stop_reason(&self) -> String {
        self.fatal()
            .unwrap_or_else(|| "shutdown was requested".to_owned())
    }

    /// Returns what this member waits for, if its cluster is not available yet.
    pub fn waiting(&self) -> Option<Waiting> {
        let outdated = self.transport.outdated();
        if !outdated.is_empty() && self.leader().leader.is_none() {
            return Some(Waiting::Upgrade { outdated });
        }
        if let Some(waiting) = self.waiting.get() {
            return Some(waiting);
        }
        let membership = self.membership();
        let is_down = |id: &&MemberId| **id != self.id && !self.transport.reachable(**id);
        let down: Vec<&MemberId> = membership.voters.iter().filter(is_down).collect();
        let up = membership.voters.len() - down.len();
        let needed = majority(membership.voters.len()).saturating_sub(up);
        (needed > 0 && !membership.voters.is_empty()).then(|| Waiting::Majority {
            missing: membership.names(down),
            needed,
            has_had_leader: self.silence.has_ended() || self.quorum.age().is_some(),
        })
    }

    /// Probes the connected voters, and returns the names of those that have lost their logs, if there is no majority
    /// without them. [`Self::waiting`] considers only connections.
    pub async fn lost_votes(&self) -> Vec<String> {
        let membership = self.membership();
        let others = membership.voters.iter().filter(|id| **id != self.id);
        let up: Vec<_> = others.filter(|id| self.is_connected(**id)).collect();
        let statuses = join_all(up.iter().map(|id| self.status_of(**id))).await;
        let lost = up.iter().zip(statuses);
        let lost = lost.filter_map(|(id, status)| (!status?.votes).then_some(*id));
        let mut lost = membership.names(lost);
        // The members of a new cluster cannot vote yet either, but have lost nothing.
        let has_begun = self.applied_index() > Some(0) && self.status().votes;
        if !has_begun || 1 + up.len() - lost.len() >= majority(membership.voters.len()) {
            lost.clear();
        }
        lost
    }

    /// Returns the members that run a protocol version below `protocol`, or are silent and were last seen with one.
    pub async fn members_before(&self, protocol: u32) -> Vec<MemberId> {
        let transport = &*self.transport;
        self.protocols
            .older::<RT>(transport, self.others(), protocol)
            .await
    }

    /// Probes the members until each has been seen with this version. Without that, an older member, or its upgrade,
    /// is noticed only at a write that depends on it.
    pub async fn until_all_are_upgraded(&self) {
        let mut pause = PROBE_PAUSE_MIN;
        loop {
            self.members_before(PROTOCOL).await;
            let is_current = |id: &MemberId| self.protocols.is_current(*id);
            if self.membership().members.is_empty() {
                // A member has none until it joins, and should then see the others at once.
                pause = PROBE_PAUSE_MIN;
            } else if self.others().iter().all(is_current) {
                return;
            }
            RT::sleep(pause).await;
            pause = PROBE_PAUSE_MAX.min(pause * 5 / 4);
        }
    }

    pub(super) fn others(&self) -> Vec<MemberId> {
        let members = self.membership().members.into_keys();
        members.filter(|id| *id != self.id).collect()
    }

    /// Returns the leader, as this node sees it.
    pub fn leader(&self) -> LeaderView {
        LeaderWatch::<RT>::new(self.raft.server_metrics()).seen
    }

    /// Returns the longest gap between two messages from the leader within the last one to two minutes.
    pub fn longest_silence(&self) -> Duration {
        self.silence.longest()
    }

    /// Watches changes of the leader.
    pub fn watch_leader(&self) -> LeaderWatch<RT> {
        LeaderWatch::new(self.changes.clone())
    }

    /// Returns whether this node leads and a majority confirmed this within `max_age`. An isolated leader keeps
    /// its role for a while, and this call returns `false` there.
    pub fn quorum_is_fresh(&self, max_age: Duration) -> bool {
        self.quorum.age().is_some_and(|age| age <= max_age)
    }

    /// Returns whether no leader has sent a message for `age` and for an election timeout. A follower keeps its leader
    /// until it wins a Pre-Vote, even if that member has restarted and leads no more.
    pub fn leader_is_silent(&self, age: Duration) -> bool {
        self.silence.current() > age.max(self.election_timeout())
    }

    /// Returns the longest election timeout, of which openraft's setting is half.
    pub fn election_timeout(&self) -> Duration {
        2 * Duration::from_millis(self.raft.config().election_timeout_max)
    }

    /// Requests a checkpoint of the application. The log before it may then be purged.
    pub async fn trigger_checkpoint(&self) -> Result<(), ProposeError> {
        let triggered = self.raft.trigger().snapshot().await;
        triggered.map_err(|_fatal| self.stop_error())
    }

    /// Returns the error that stopped the node.
    pub fn fatal(&self) -> Option<String> {
        if let Some(reason) = self.failure.get() {
            return Some(reason.to_owned());
        }
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        match &metrics.running_state {
            Ok(()) | Err(Fatal::Stopped) => None,
            Err(fatal) => Some(fatal.to_string()),
        }
    }

    /// Waits until openraft has stopped, and returns the error if there was one.
    pub async fn stopped(&self) -> Option<String> {
        let mut server = self.changes.clone();
        let metrics = self.raft.metrics();
        loop {
            if metrics.borrow_watched().running_state.is_err() || server.changed().await.is_err() {
                return self.fatal();
            }
        }
    }

    /// Stops the member because its application cannot continue.
    pub fn stop_because(&self, reason: String) {
        conflict::stop(&self.raft, (&self.failure, &self.progress), reason);
    }

    /// Stops the member. Acknowledged entries are preserved.
    pub async fn shutdown(&self) {
        self.transport.serve(MessageKind::Consensus, None);
        self.transport.serve(MessageKind::Bulk, None);
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "consensus shutdown failed");
        }
        self.progress.end();
    }

    fn stop_error(&self) -> ProposeError {
        ProposeError::Stopped(self.stop_reason())
    }
}
