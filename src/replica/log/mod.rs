//! Defines the replicated log and the peers without type parameters.

pub(crate) mod raft;

use alloy::primitives::{B256, Bytes};
use futures::future::BoxFuture;
use praline_chain::Rejection;
use praline_consensus::{LeaderView, MemberChange, Membership, MembershipError, ProposeError};
use praline_types::{LogIndex, LogPosition, MemberId, Payload};
use std::{collections::BTreeMap, fmt, time::Duration};

/// The state of the cluster, according to this node's log.
#[derive(Clone, Debug)]
pub struct LogStatus {
    /// The role of this node, the leader and the term.
    pub view: LeaderView,
    /// Whether this node votes. A node that lost its disk votes after its recovery.
    pub votes: bool,
    /// The highest index known to be committed.
    pub committed: LogIndex,
    /// The last applied index.
    pub applied: LogIndex,
    /// The highest index on each member. Only the leader has these values.
    pub matched: BTreeMap<MemberId, LogIndex>,
    /// The members in the log. A cluster that has not started has none.
    pub membership: Membership,
}

/// The error of a request to a peer.
#[derive(Clone, Debug, thiserror::Error)]
#[error("peer {to} did not answer: {reason}")]
pub struct PeerFailure {
    /// The peer.
    pub to: MemberId,
    /// Whether the request may have taken effect.
    pub may_have_happened: bool,
    /// The reason.
    pub reason: String,
}

/// The replicated log and the connections to the peers.
pub trait ReplicatedLog: Send + Sync + fmt::Debug + 'static {
    /// Returns the id of this node.
    fn id(&self) -> MemberId;
    /// Proposes a payload; calls keep their order. The future resolves when the entry is committed and applied here.
    fn propose(&self, payload: Payload) -> BoxFuture<'static, Result<LogPosition, ProposeError>>;
    /// Refuses a write that adds to the chain's history, if there is no room for more.
    fn check_room(&self) -> Result<(), Rejection> {
        Ok(())
    }
    /// Does the same for a command that a full chain may still need.
    fn check_room_for(&self, _command: &praline_chain::command::Command) -> Result<(), Rejection> {
        self.check_room()
    }
    /// Returns Raft's ReadIndex, which covers everything acknowledged before this call. Only the leader can.
    fn read_index(&self) -> BoxFuture<'static, Result<LogIndex, ProposeError>>;
    /// Returns the read index by lease, without a message to the peers.
    fn read_index_by_lease(&self) -> Option<LogIndex>;
    /// Returns whether a majority has acknowledged this leader within `age`.
    fn quorum_is_fresh(&self, age: Duration) -> bool;
    /// Returns whether this follower has heard from no leader for `age` and for an election timeout.
    fn leader_is_silent(&self, _age: Duration) -> bool {
        false
    }
    /// Returns the longest election timeout. A log of one node has none.
    fn election_timeout(&self) -> Duration {
        Duration::ZERO
    }
    /// Returns why the cluster cannot accept writes, as a message for clients.
    fn waiting(&self) -> Option<String> {
        None
    }
    /// Returns the current state.
    fn status(&self) -> LogStatus;
    /// Returns the random id that the cluster drew at its first start.
    fn cluster_id(&self) -> Option<B256> {
        None
    }
    /// Returns the current leader.
    fn view(&self) -> LeaderView;
    /// Waits until the role, the leader or the term changes.
    fn changed(&self) -> BoxFuture<'static, ()>;
    /// Stops this member, because its chain cannot be trusted or its producer has ended.
    fn stop(&self, _reason: String) {}
    /// Sends a request to a peer.
    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerFailure>>;
    /// Changes the members or the leader; only the leader can. With `again`, a change that has taken effect counts as
    /// done. A log of one node has no members to change.
    fn change_members(
        &self,
        _change: MemberChange,
        _again: bool,
    ) -> BoxFuture<'static, Result<MemberId, MembershipError>> {
        Box::pin(std::future::ready(Err(MembershipError::Alone)))
    }
    /// Returns the members that are known to announce a lower protocol than this one.
    fn members_before(&self, _protocol: u32) -> BoxFuture<'static, Vec<MemberId>> {
        Box::pin(std::future::ready(Vec::new()))
    }
    /// Returns whether there is a live connection to a member. A node reaches itself.
    fn reachable(&self, member: MemberId) -> bool;
    /// Returns whether the member's machine refused the last attempt to connect, so that the member does not run.
    fn is_stopped(&self, _member: MemberId) -> bool {
        false
    }
}
