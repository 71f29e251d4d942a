//! Implements [`ReplicatedLog`] with the consensus and its transport.

use super::{LogStatus, PeerFailure, ReplicatedLog};
use alloy::primitives::{B256, Bytes};
use futures::future::{BoxFuture, FutureExt};
use openraft::AsyncRuntime;
use praline_consensus::{
    Consensus, LeaderView, MemberChange, MembershipError, PeerCalls, ProposeError,
};
use praline_types::{LogIndex, LogPosition, MemberId, Payload};
use std::{fmt, sync::Arc, time::Duration};

/// A running consensus with its peers.
pub struct RaftLog<RT: AsyncRuntime> {
    consensus: Consensus<RT>,
    peers: Arc<dyn PeerCalls>,
}

impl<RT: AsyncRuntime> fmt::Debug for RaftLog<RT> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RaftLog")
            .field("id", &self.consensus.id())
            .finish_non_exhaustive()
    }
}

impl<RT: AsyncRuntime> RaftLog<RT> {
    /// Creates the log.
    pub fn new(consensus: Consensus<RT>, peers: Arc<dyn PeerCalls>) -> Self {
        Self { consensus, peers }
    }
}

impl<RT: AsyncRuntime> ReplicatedLog for RaftLog<RT> {
    fn id(&self) -> MemberId {
        self.consensus.id()
    }

    fn propose(&self, payload: Payload) -> BoxFuture<'static, Result<LogPosition, ProposeError>> {
        self.consensus.propose(payload).boxed()
    }

    fn read_index(&self) -> BoxFuture<'static, Result<LogIndex, ProposeError>> {
        let consensus = self.consensus.clone();
        async move { consensus.read_index().await }.boxed()
    }

    fn read_index_by_lease(&self) -> Option<LogIndex> {
        self.consensus.read_index_by_lease()
    }

    fn quorum_is_fresh(&self, age: Duration) -> bool {
        self.consensus.quorum_is_fresh(age)
    }

    fn leader_is_silent(&self, age: Duration) -> bool {
        self.consensus.leader_is_silent(age)
    }

    fn election_timeout(&self) -> Duration {
        self.consensus.election_timeout()
    }

    fn status(&self) -> LogStatus {
        let status = self.consensus.status();
        LogStatus {
            view: status.view,
            votes: status.votes,
            committed: status.committed_index.unwrap_or_default(),
            applied: status.applied_index.unwrap_or_default(),
            matched: status
                .members
                .iter()
                .filter_map(|(id, progress)| Some((*id, progress.matched?)))
                .filter(|_| status.view.leads())
                .collect(),
            membership: self.consensus.membership(),
        }
    }

    fn waiting(&self) -> Option<String> {
        self.consensus.waiting().map(|waiting| waiting.to_string())
    }

    fn view(&self) -> LeaderView {
        self.consensus.leader()
    }

    fn changed(&self) -> BoxFuture<'static, ()> {
        let mut watch = self.consensus.watch_leader();
        async move {
            if watch.changed().await.is_none() {
                // The node has stopped, so nothing changes any more.
                futures::future::pending::<()>().await;
            }
        }
        .boxed()
    }

    fn stop(&self, reason: String) {
        self.consensus.stop_because(reason);
    }

    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerFailure>> {
        self.peers
            .call(to, request, timeout)
            .map(move |result| {
                result.map_err(|error| PeerFailure {
                    to,
                    may_have_happened: error.may_have_happened(),
                    reason: error.to_string(),
                })
            })
            .boxed()
    }

    fn change_members(
        &self,
        change: MemberChange,
        again: bool,
    ) -> BoxFuture<'static, Result<MemberId, MembershipError>> {
        let consensus = self.consensus.clone();
        async move { consensus.change_members(&change, again).await }.boxed()
    }

    fn members_before(&self, protocol: u32) -> BoxFuture<'static, Vec<MemberId>> {
        let consensus = self.consensus.clone();
        async move { consensus.members_before(protocol).await }.boxed()
    }

    fn cluster_id(&self) -> Option<B256> {
        self.consensus.cluster_id()
    }

    fn reachable(&self, member: MemberId) -> bool {
        member == self.consensus.id() || self.peers.reachable(member)
    }

    fn is_stopped(&self, member: MemberId) -> bool {
        self.peers.is_stopped(member)
    }
}
