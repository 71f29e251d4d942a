//! Handles the consensus messages from peers.
//!
//! *Invariants.* A recovering member grants no vote, and accepts entries only from leaders that it may follow (see
//! `start::bootstrap`). An append is passed to openraft at the first poll of its future, which keeps the order of
//! arrival.

use super::{
    message::{
        Details, PROTOCOL, PeerStatus, Probe, Request, Response, SnapshotChunk, SnapshotEnd, encode,
    },
    peers::PeerService,
    snapshot::{Incoming, SnapshotSpool},
    wire::{Append, Appended, Candidacy},
};
use crate::{
    adapter::{SnapshotData, StateMachine},
    failure::Failure,
    leader::{quorum::Quorum, silence::Silence, voting::VotingState},
    progress::Progress,
    start::{
        conflict,
        identity::{Identity, is_same_cluster, stamp_of},
        restored::is_restored_entry,
    },
    type_config::TypeConfig,
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt};
use openraft::{
    AsyncRuntime, Raft,
    async_runtime::WatchReceiver,
    storage::{Snapshot, SnapshotMeta},
};
use parking_lot::Mutex;
use praline_types::{Member, MemberId};
use std::{
    collections::{BTreeMap, HashMap},
    io,
    sync::Arc,
    time::Duration,
};

/// The approximate size of a response, in bytes.
const RESPONSE_BYTES: usize = 64;

/// Serves the consensus to peers.
pub(crate) struct RaftService<RT: AsyncRuntime> {
    raft: Raft<TypeConfig<RT>, StateMachine>,
    spool: Arc<dyn SnapshotSpool>,
    /// Whether this member may vote.
    voting: VotingState,
    identity: Identity,
    /// The members of the config, with their current addresses.
    configured: Arc<BTreeMap<MemberId, Member>>,
    quorum: Quorum<RT>,
    /// The maximum age of a majority's confirmation for this member to report that it leads.
    lease: Duration,
    /// Records the error that stopped this member.
    ending: (Failure, Progress),
    silence: Silence<RT>,
    /// The incoming snapshot transfers. A new one replaces an earlier one from the same peer.
    incoming: Arc<Mutex<HashMap<MemberId, Incoming>>>,
}

impl<RT: AsyncRuntime> Clone for RaftService<RT> {
    fn clone(&self) -> Self {
        Self {
            raft: self.raft.clone(),
            spool: Arc::clone(&self.spool),
            voting: self.voting.clone(),
            identity: self.identity.clone(),
            configured: Arc::clone(&self.configured),
            quorum: self.quorum.clone(),
            lease: self.lease,
            ending: self.ending.clone(),
            silence: self.silence.clone(),
            incoming: Arc::clone(&self.incoming),
        }
    }
}

impl<RT: AsyncRuntime> RaftService<RT> {
    pub(crate) fn new(
        raft: Raft<TypeConfig<RT>, StateMachine>,
        spool: Arc<dyn SnapshotSpool>,
        voting: VotingState,
        (identity, configured): (Identity, BTreeMap<MemberId, Member>),
        (quorum, lease): (Quorum<RT>, Duration),
        ending: (Failure, Progress),
        silence: Silence<RT>,
    ) -> Self {
        Self {
            raft,
            spool,
            voting,
            identity,
            configured: Arc::new(configured),
            quorum,
            lease,
            ending,
            silence,
            incoming: Arc::default(),
        }
    }

    /// Handles a request. A member of another cluster gets only status responses.
    async fn respond(self, from: MemberId, request: Bytes) -> Bytes {
        let response = match postcard::take_from_bytes::<Request>(&request) {
            Ok((Request::Status, _)) => return self.probe().encode(),
            Ok((Request::Propose(cluster), _)) => {
                if !self.voting.can_vote() {
                    self.identity.propose(cluster);
                }
                return self.probe().encode();
            }
            Ok((request, rest)) if is_same_cluster(self.identity.settled(), stamp_of(rest)) => {
                self.dispatch(from, request).await
            }
            Ok(_) => Response::Failed("this member belongs to another cluster".to_owned()),
            Err(error) => Response::Failed(format!("unreadable message: {error}")),
        };
        encode(&response, RESPONSE_BYTES)
    }

    async fn dispatch(self, from: MemberId, request: Request) -> Response {
        let raft = &self.raft;
        if let Some(reason) = self.ending.0.get() {
            // openraft is stopping and accepts no more requests.
            return Response::Failed(reason.to_owned());
        }
        let to_request =
            |candidacy: Candidacy| candidacy.into_request(raft.metrics().borrow_watched().vote);
        match request {
            Request::Append(Append { vote, .. })
            | Request::SnapshotEnd(SnapshotEnd { vote, .. })
                if !self.voting.follows(&vote) =>
            {
                Response::Failed(
                    "rejecting AppendEntries: vote state lost, recovery in progress".into(),
                )
            }
            Request::Append(append) => {
                self.silence.end(&append.vote);
                self.append(append).await
            }
            Request::Vote(_) | Request::PreVote(_) if !self.voting.can_vote() => Response::Failed(
                "rejecting RequestVote: vote state lost, recovery in progress".into(),
            ),
            Request::Vote(vote) => to_response(
                raft.vote(to_request(vote)).await.map(Into::into),
                Response::Vote,
            ),
            Request::PreVote(vote) => to_response(
                raft.pre_vote(to_request(vote)).await.map(Into::into),
                Response::Vote,
            ),
            Request::TransferLeader(_) if !self.voting.can_vote() => {
                Response::Failed("a recovering member cannot lead".into())
            }
            Request::TransferLeader(transfer) => to_response(
                raft.handle_transfer_leader(transfer.into_request()).await,
                |result| Response::TransferLeader(result.map_err(Into::into)),
            ),
            Request::SnapshotChunk(chunk) => self.store_chunk(from, &chunk),
            Request::SnapshotEnd(end) => self.install(from, end).await,
            Request::Status | Request::Propose(_) => Response::Status(self.status()),
        }
    }

    fn probe(&self) -> Probe {
        let status = self.status();
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let last = metrics.last_applied.as_ref();
        // Without a leader, the log has only its initial entry or the last entry of a restored backup.
        let is_first_entry = status.last_log_index <= Some(0)
            || last.is_some_and(|last| {
                is_restored_entry(last) && Some(last.index) == status.last_log_index
            });
        let located = |member: &Member| {
            let mut configured = self.configured.values();
            let own = configured.find(|known| known.public_key == member.public_key);
            own.unwrap_or(member).clone()
        };
        let members = metrics.membership_config.nodes();
        let details = Details {
            protocol: PROTOCOL,
            cluster: self.identity.cluster(),
            led: !is_first_entry,
            members: members.map(|(id, member)| (*id, located(member))).collect(),
        };
        let voter_sets = metrics.membership_config.membership().get_joint_config();
        Probe {
            status,
            details,
            voter_sets: voter_sets.clone(),
            membership_leader: metrics
                .membership_config
                .log_id()
                .as_ref()
                .map(|log_id| log_id.leader_id),
            protocols: self.identity.record().protocols().members,
        }
    }

    async fn append(&self, append: Append) -> Response {
        let (failure, progress) = &self.ending;
        let applied = conflict::applied_entries(&self.raft, progress, &append);
        let result = self.raft.append_entries(append.into_request()).await;
        let result = result.map(|result| Appended::of(&result));
        if let Ok(response) = &result
            && let Some(conflict) = conflict::find(&self.raft, applied, response).await
        {
            conflict::stop(&self.raft, (failure, progress), conflict.to_string());
            return Response::Failed(conflict.to_string());
        }
        to_response(result, Response::Append)
    }

    fn status(&self) -> PeerStatus {
        let leads = self.quorum.age().is_some_and(|age| age <= self.lease);
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        PeerStatus {
            last_log_index: metrics.last_log_index,
            leads,
            votes: self.voting.can_vote(),
            membership_at: metrics
                .membership_config
                .log_id()
                .map(|log_id| log_id.index),
            voters: metrics.membership_config.membership().voter_ids().collect(),
            vote: metrics.vote,
        }
    }

    fn store_chunk(&self, from: MemberId, chunk: &SnapshotChunk) -> Response {
        match self.write_chunk(from, chunk) {
            Ok(()) => Response::SnapshotTaken,
            Err(error) => Response::Failed(format!("cannot store the snapshot: {error}")),
        }
    }

    fn write_chunk(&self, from: MemberId, chunk: &SnapshotChunk) -> io::Result<()> {
        let mut incoming = self.incoming.lock();
        if chunk.sequence == 0 {
            incoming.insert(from, Incoming::new(chunk.transfer, self.spool.as_ref())?);
        }
        let result = match incoming.get_mut(&from) {
            Some(transfer) if transfer.is(chunk.transfer) => transfer.write(chunk),
            _ => Err(io::Error::other("the first chunk is missing")),
        };
        if result.is_err() {
            incoming.remove(&from);
        }
        result
    }

    async fn install(self, from: MemberId, end: SnapshotEnd) -> Response {
        let incoming = {
            let mut incoming = self.incoming.lock();
            incoming.remove(&from)
        };
        let source = match incoming {
            Some(transfer) if transfer.is(end.transfer) => transfer.finish(&end),
            // A snapshot may be empty.
            _ if end.chunks == 0 => Incoming::new(end.transfer, self.spool.as_ref())
                .and_then(|transfer| transfer.finish(&end)),
            _ => Err(io::Error::other("the first chunk is missing")),
        };
        let source = match source {
            Ok(source) => source,
            Err(error) => return Response::Failed(format!("the snapshot is incomplete: {error}")),
        };
        let snapshot = Snapshot {
            meta: SnapshotMeta {
                last_log_id: end.last_log_id,
                last_membership: end.membership,
            },
            snapshot: SnapshotData(source),
        };
        match self.raft.install_full_snapshot(end.vote, snapshot).await {
            Ok(response) => Response::SnapshotInstalled(response.vote),
            Err(fatal) => Response::Failed(fatal.to_string()),
        }
    }
}

/// Converts openraft's result to a response. An error means that openraft has stopped.
fn to_response<T, E: std::error::Error>(
    result: Result<T, E>,
    response: impl FnOnce(T) -> Response,
) -> Response {
    result.map_or_else(|error| Response::Failed(error.to_string()), response)
}

impl<RT: AsyncRuntime> PeerService for RaftService<RT> {
    fn handle(&self, from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        self.clone().respond(from, request).boxed()
    }
}
