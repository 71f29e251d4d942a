//! Implements openraft's network over a [`Transport`]: pipelined appends, votes and chunked snapshots.
//!
//! This file has the client, with `pipeline`, `heartbeat` and `election`. `service` and `snapshot` are the receiving
//! side. `message` and `wire` are the format, `protocol` tracks its versions, and `peers` defines the transport.
//!
//! *Invariants.* Appends to a peer are sent in order, without waiting for responses; heartbeats have their own stream.
//! A request to an unreachable peer fails at once, and never counts as a vote.

mod election;
mod heartbeat;
pub(crate) mod message;
pub(crate) mod peers;
mod pipeline;
pub(crate) mod protocol;
pub(crate) mod screen;
pub(crate) mod service;
pub(crate) mod snapshot;
pub(crate) mod wire;

use crate::{
    adapter::SnapshotData,
    config::{
        SNAPSHOT_CHUNK_BYTES, SNAPSHOT_CHUNK_TIMEOUT, SNAPSHOT_INSTALL_TIMEOUT, SNAPSHOT_WINDOW,
    },
    leader::{
        lease::AdvertisedCommit,
        quorum::{Acks, Sent},
    },
    runtime::workers::Workers,
    type_config::{LeaderId, RaftMembership, TypeConfig, Vote},
};
use alloy::primitives::Bytes;
use election::Election;
use futures::{
    FutureExt, Stream, StreamExt,
    future::{BoxFuture, ready},
    stream::{BoxStream, FuturesOrdered},
};
use heartbeat::Heartbeats;
use message::{Request, Response, SnapshotChunk, SnapshotEnd, decode, encode};
use openraft::{
    AsyncRuntime, OptionalSend, RaftNetworkFactory, RaftNetworkV2,
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable},
    network::{RPCOption, RPCTypes},
    raft::{
        AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
    storage::Snapshot,
};
use parking_lot::Mutex;
use peers::{MessageKind, PeerError, Transport};
use pipeline::Pipeline;
use praline_types::{Member, MemberId, task::yield_now};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use wire::Appended;

type Rpc<RT, T> = Result<T, RPCError<TypeConfig<RT>>>;
type RaftSnapshot = Snapshot<LeaderId, RaftMembership, SnapshotData>;

/// The approximate size of a message without entries, in bytes.
const SMALL_MESSAGE_BYTES: usize = 128;
/// The interval at which a leader checks whether a peer that needs a snapshot has reconnected.
const RETURN_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The state that the clients of all peers share.
pub(super) struct Outgoing<RT: AsyncRuntime> {
    pub(super) transport: Arc<dyn Transport>,
    /// This member.
    pub(super) id: MemberId,
    /// The heartbeat interval.
    pub(super) heartbeat: Duration,
    /// The timeout of an append, which is the election timeout.
    pub(super) append_timeout: Duration,
    /// Records the commit indexes that are sent to peers.
    pub(super) advertised: AdvertisedCommit,
    /// Records the acknowledgements of peers.
    pub(super) acks: Acks<RT>,
    /// The threads that read snapshots.
    pub(super) workers: Workers,
    /// The number of snapshot transfers started so far.
    pub(super) transfers: AtomicU64,
    /// The votes of this member's newest election.
    pub(super) election: Mutex<Option<Election>>,
}

/// Creates a client for each peer.
pub(super) struct Peers<RT: AsyncRuntime>(Arc<Outgoing<RT>>);

impl<RT: AsyncRuntime> Peers<RT> {
    pub(super) fn new(outgoing: Outgoing<RT>) -> Self {
        Self(Arc::new(outgoing))
    }
}

impl<RT: AsyncRuntime> Outgoing<RT> {
    /// Returns a new client for a peer.
    fn client(self: &Arc<Self>, target: MemberId) -> Peer<RT> {
        Peer {
            outgoing: Arc::clone(self),
            target,
            sends_heartbeats: false,
            heartbeats: Heartbeats::default(),
        }
    }
}

impl<RT: AsyncRuntime> RaftNetworkFactory<TypeConfig<RT>> for Peers<RT> {
    type Network = Peer<RT>;

    async fn new_client(&mut self, target: MemberId, _node: &Member) -> Peer<RT> {
        self.0.client(target)
    }

    async fn new_heartbeat_client(&mut self, target: MemberId, _node: &Member) -> Peer<RT> {
        Peer {
            sends_heartbeats: true,
            ..self.0.client(target)
        }
    }
}

/// A client for one peer.
pub(super) struct Peer<RT: AsyncRuntime> {
    outgoing: Arc<Outgoing<RT>>,
    target: MemberId,
    /// Whether this client sends only heartbeats.
    sends_heartbeats: bool,
    heartbeats: Heartbeats<RT>,
}

impl<RT: AsyncRuntime> Peer<RT> {
    fn send(
        &self,
        kind: MessageKind,
        request: &Request,
        capacity: usize,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        if let Request::Append(append) = request {
            if self.outgoing.acks.is_paused(append.vote.leader_id) {
                return ready(Err(PeerError::Unreachable(self.target))).boxed();
            }
            if let Some(committed) = &append.leader_commit {
                self.outgoing.advertised.raise(committed.index);
            }
        }
        self.outgoing
            .transport
            .send(self.target, kind, encode(request, capacity))
    }

    /// Decodes the response to an append, and records the peer's acknowledgement.
    fn read_append(
        &self,
        response: Result<Bytes, PeerError>,
        leader: LeaderId,
        sent: Sent<RT::Instant>,
    ) -> Rpc<RT, Appended> {
        match self.read(Ok(response), RPCTypes::AppendEntries)? {
            Response::Append(response) => {
                if !matches!(response, Appended::HigherVote(_)) {
                    self.outgoing.acks.record_ack(leader, self.target, sent);
                }
                Ok(response)
            }
            _ => Self::unexpected(),
        }
    }

    fn timed_out(&self, action: RPCTypes, timeout: Duration) -> RPCError<TypeConfig<RT>> {
        RPCError::Timeout(Timeout {
            action,
            id: self.outgoing.id,
            target: self.target,
            timeout,
        })
    }

    /// Requests a vote or a pre-vote.
    async fn request_vote(
        &self,
        request: Request,
        timeout: Duration,
    ) -> Rpc<RT, VoteResponse<TypeConfig<RT>>> {
        match self.request(request, RPCTypes::Vote, timeout).await? {
            Response::Vote(ballot) => Ok(ballot.into_response()),
            _ => Self::unexpected(),
        }
    }

    /// Sends a small request and waits for the response.
    async fn request(
        &self,
        request: Request,
        action: RPCTypes,
        timeout: Duration,
    ) -> Rpc<RT, Response> {
        let response = self.send(MessageKind::Consensus, &request, SMALL_MESSAGE_BYTES);
        let response = RT::timeout(timeout, response).await;
        self.read(response.map_err(|_| timeout), action)
    }

    /// Decodes a response, or converts the error to openraft's.
    fn read(
        &self,
        response: Result<Result<Bytes, PeerError>, Duration>,
        action: RPCTypes,
    ) -> Rpc<RT, Response> {
        let bytes = response
            .map_err(|timeout| self.timed_out(action, timeout))?
            .map_err(|error| match error {
                PeerError::Lost(_) => RPCError::Network(NetworkError::new(&error)),
                other => RPCError::Unreachable(Unreachable::new(&other)),
            })?;
        match decode(&bytes) {
            Ok(Response::Failed(reason)) => {
                Err(RPCError::Unreachable(Unreachable::from_string(reason)))
            }
            Ok(response) => Ok(response),
            Err(error) => Err(RPCError::Network(NetworkError::new(&error))),
        }
    }

    fn unexpected<T>() -> Rpc<RT, T> {
        Err(RPCError::Network(NetworkError::from_string(
            "the response does not belong to the request",
        )))
    }

    /// Waits until the peer is reachable, then returns a timeout, which makes openraft retry with a new snapshot.
    /// Failing at once would cause a snapshot per retry, and each snapshot makes the application flush its state.
    async fn wait_for_return(&self) -> RPCError<TypeConfig<RT>> {
        let mut waited = Duration::ZERO;
        while !self.outgoing.transport.reachable(self.target) {
            RT::sleep(RETURN_CHECK_INTERVAL).await;
            waited += RETURN_CHECK_INTERVAL;
        }
        self.timed_out(RPCTypes::InstallSnapshot, waited)
    }

    /// Sends a snapshot in pipelined chunks, and waits until it is installed.
    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: RaftSnapshot,
    ) -> Result<SnapshotResponse<TypeConfig<RT>>, StreamingError<TypeConfig<RT>>> {
        let transfer = self.outgoing.transfers.fetch_add(1, Ordering::Relaxed);
        let mut end = SnapshotEnd {
            transfer,
            chunks: 0,
            bytes: 0,
            crc32: 0,
            vote,
            last_log_id: snapshot.meta.last_log_id,
            membership: snapshot.meta.last_membership,
        };
        let mut crc32 = crc32fast::Hasher::new();
        let mut window = FuturesOrdered::new();
        let chunks = snapshot
            .snapshot
            .0
            .chunks()
            .map_err(|error| unreadable(&error))?;
        for chunk in chunks {
            let data = chunk.map_err(|error| unreadable(&error))?;
            for piece in data.chunks(SNAPSHOT_CHUNK_BYTES) {
                yield_now().await;
                if window.len() >= SNAPSHOT_WINDOW {
                    self.next_stored(&mut window).await?;
                }
                crc32.update(piece);
                end.bytes += piece.len() as u64;
                let request = Request::SnapshotChunk(SnapshotChunk {
                    transfer,
                    sequence: end.chunks,
                    data: Bytes::copy_from_slice(piece),
                });
                end.chunks += 1;
                let response = self.send(
                    MessageKind::Bulk,
                    &request,
                    piece.len() + SMALL_MESSAGE_BYTES,
                );
                window.push_back(RT::timeout(SNAPSHOT_CHUNK_TIMEOUT, response).boxed());
            }
        }
        while !window.is_empty() {
            self.next_stored(&mut window).await?;
        }
        end.crc32 = crc32.finalize();
        let response = self.send(
            MessageKind::Bulk,
            &Request::SnapshotEnd(end),
            SMALL_MESSAGE_BYTES,
        );
        let response = RT::timeout(SNAPSHOT_INSTALL_TIMEOUT, response).await;
        let response = response.map_err(|_| SNAPSHOT_INSTALL_TIMEOUT);
        match self.read(response, RPCTypes::InstallSnapshot)? {
            Response::SnapshotInstalled(vote) => Ok(SnapshotResponse::new(vote)),
            _ => Self::unexpected().map_err(StreamingError::from),
        }
    }

    /// Waits for the response to the oldest chunk.
    async fn next_stored<E>(
        &self,
        window: &mut FuturesOrdered<BoxFuture<'static, Result<Result<Bytes, PeerError>, E>>>,
    ) -> Rpc<RT, ()> {
        let Some(response) = window.next().await else {
            return Ok(());
        };
        let response = response.map_err(|_| SNAPSHOT_CHUNK_TIMEOUT);
        match self.read(response, RPCTypes::InstallSnapshot)? {
            Response::SnapshotTaken => Ok(()),
            _ => Self::unexpected(),
        }
    }
}

fn unreadable<RT: AsyncRuntime>(error: &std::io::Error) -> StreamingError<TypeConfig<RT>> {
    StreamingError::Network(NetworkError::from_string(format!(
        "the snapshot cannot be read: {error}"
    )))
}

impl<RT: AsyncRuntime> RaftNetworkV2<TypeConfig<RT>> for Peer<RT> {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig<RT>>,
        _option: RPCOption,
    ) -> Rpc<RT, AppendResult<TypeConfig<RT>>> {
        let (previous, last) = (rpc.prev_log_id, rpc.last_log_id());
        let (request, limit) = (Request::Append(rpc.into()), self.outgoing.append_timeout);
        match self
            .request(request, RPCTypes::AppendEntries, limit)
            .await?
        {
            Response::Append(response) => response
                .into_result(previous, last)
                .map_or_else(Self::unexpected, Ok),
            _ => Self::unexpected(),
        }
    }

    // The trait names the lifetime.
    #[allow(clippy::elidable_lifetime_names)]
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Rpc<RT, BoxStream<'s, Rpc<RT, AppendResult<TypeConfig<RT>>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig<RT>>> + OptionalSend + Unpin + 'static,
    {
        let responses = if self.sends_heartbeats {
            heartbeat::responses(self, input, option.hard_ttl())
        } else {
            Pipeline::new(self, input).boxed()
        };
        ready(Ok(responses)).boxed()
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig<RT>>,
        option: RPCOption,
    ) -> Rpc<RT, VoteResponse<TypeConfig<RT>>> {
        self.confirmed_vote(rpc.into(), option.hard_ttl()).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig<RT>>,
        option: RPCOption,
    ) -> Rpc<RT, VoteResponse<TypeConfig<RT>>> {
        self.request_vote(Request::PreVote(rpc.into()), option.hard_ttl())
            .await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig<RT>>, StreamingError<TypeConfig<RT>>> {
        let peer = self.outgoing.client(self.target);
        let sending = if self.outgoing.transport.reachable(self.target) {
            let sending = async move { peer.send_snapshot(vote, snapshot).await };
            self.outgoing.workers.run(sending).boxed()
        } else {
            // Drop the snapshot while waiting: it pins the disk space of all data that is overwritten meanwhile.
            drop(snapshot);
            async move { Ok(Err(peer.wait_for_return().await.into())) }.boxed()
        };
        match futures::future::select(Box::pin(cancel), sending).await {
            futures::future::Either::Left((closed, _)) => Err(StreamingError::Closed(closed)),
            futures::future::Either::Right((sent, _)) => {
                sent.unwrap_or_else(|stopping| Err(unreadable(&stopping)))
            }
        }
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<TypeConfig<RT>>,
        option: RPCOption,
    ) -> Rpc<RT, TransferLeaderResponse<TypeConfig<RT>>> {
        let timeout = option.hard_ttl();
        let request = Request::TransferLeader(req.into());
        match self
            .request(request, RPCTypes::TransferLeader, timeout)
            .await?
        {
            Response::TransferLeader(response) => {
                Ok(response.map_err(wire::HandoverRefusal::into_error))
            }
            _ => Self::unexpected(),
        }
    }
}

#[cfg(test)]
mod tests;
