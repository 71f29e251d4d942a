//! Pipelines the appends to one peer.
//!
//! *Invariants.* At most [`APPEND_WINDOW`] appends with [`APPEND_WINDOW_BYTES`] are in flight. An append above
//! [`MAX_APPEND_BYTES`] has one large entry; it is sent alone and as [`MessageKind::Bulk`], so that no heartbeat queues
//! behind it. Responses are returned in the order of the appends.

use super::{
    Peer, Rpc, SMALL_MESSAGE_BYTES,
    message::Request,
    peers::{MessageKind, PeerError},
};
use crate::{
    config::{
        APPEND_TIMEOUT, APPEND_WINDOW, APPEND_WINDOW_BYTES, MAX_APPEND_BYTES, SLOWEST_BYTES_PER_MS,
    },
    leader::quorum::Sent,
    log::entries::cost,
    type_config::{LeaderId, LogId, TypeConfig},
};
use alloy::primitives::Bytes;
use futures::{FutureExt, Stream, StreamExt, future::BoxFuture};
use openraft::{
    AsyncRuntime,
    errors::{RPCError, Unreachable},
    network::RPCTypes,
    raft::{AppendEntriesRequest, AppendResult},
};
use std::{
    collections::VecDeque,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

/// An append that awaits its response.
struct InFlight<RT: AsyncRuntime> {
    leader: LeaderId,
    previous: Option<LogId>,
    last: Option<LogId>,
    bytes: usize,
    sent: Sent<RT::Instant>,
    /// Resolves to `None` if the response is lost.
    response: BoxFuture<'static, Option<Result<Bytes, PeerError>>>,
}

/// Turns a stream of appends into a stream of responses.
pub(super) struct Pipeline<'s, RT: AsyncRuntime, S> {
    peer: &'s mut Peer<RT>,
    /// `None`: there are no more appends.
    input: Option<S>,
    /// A large append that waits until it can be sent alone.
    large: Option<AppendEntriesRequest<TypeConfig<RT>>>,
    in_flight: VecDeque<InFlight<RT>>,
    /// The size of the entries in `in_flight`.
    bytes: usize,
    /// Whether the previous append was empty although the commit index is ahead of it.
    was_empty_behind_commit: bool,
    /// Whether the stream ends with an error after the pending responses.
    fails_at_end: bool,
}

impl<'s, RT, S> Pipeline<'s, RT, S>
where
    RT: AsyncRuntime,
    S: Stream<Item = AppendEntriesRequest<TypeConfig<RT>>> + Unpin,
{
    pub(super) fn new(peer: &'s mut Peer<RT>, input: S) -> Self {
        Self {
            peer,
            input: Some(input),
            large: None,
            in_flight: VecDeque::new(),
            bytes: 0,
            was_empty_behind_commit: false,
            fails_at_end: false,
        }
    }

    /// Sends the appends that are ready, up to the window.
    fn fill(&mut self, cx: &mut Context<'_>) {
        loop {
            if let Some(large) = self.large.take_if(|_| self.in_flight.is_empty()) {
                self.send(large);
            }
            let is_full =
                self.in_flight.len() >= APPEND_WINDOW || self.bytes >= APPEND_WINDOW_BYTES;
            let has_large = self.bytes > MAX_APPEND_BYTES && self.in_flight.len() == 1;
            if is_full || has_large || self.large.is_some() {
                return;
            }
            let Some(input) = &mut self.input else { return };
            match input.poll_next_unpin(cx) {
                Poll::Ready(Some(append)) if self.is_stuck(&append) => {
                    self.input = None;
                    self.fails_at_end = true;
                }
                Poll::Ready(Some(append)) if size(&append) > MAX_APPEND_BYTES => {
                    self.large = Some(append);
                }
                Poll::Ready(Some(append)) => self.send(append),
                Poll::Ready(None) => self.input = None,
                Poll::Pending => return,
            }
        }
    }

    /// Returns whether openraft is stuck on purged entries. If the log is purged during replication, openraft sends
    /// empty appends forever and never switches to a snapshot. A single such append is a normal probe.
    fn is_stuck(&mut self, append: &AppendEntriesRequest<TypeConfig<RT>>) -> bool {
        let is_empty_behind_commit =
            append.entries.is_empty() && append.prev_log_id < append.leader_commit;
        let was_empty_behind_commit =
            std::mem::replace(&mut self.was_empty_behind_commit, is_empty_behind_commit);
        is_empty_behind_commit && was_empty_behind_commit
    }

    fn send(&mut self, append: AppendEntriesRequest<TypeConfig<RT>>) {
        let (leader, previous) = (append.vote.leader_id, append.prev_log_id);
        let last = append.entries.last().map(|entry| entry.log_id).or(previous);
        let bytes = size(&append);
        self.bytes += bytes;
        let sent = self.peer.outgoing.acks.sending();
        let (request, capacity) = (Request::Append(append.into()), SMALL_MESSAGE_BYTES + bytes);
        let response = if bytes > MAX_APPEND_BYTES {
            self.send_large(request, capacity)
        } else {
            self.peer.send(MessageKind::Consensus, &request, capacity)
        };
        let sending_time = Duration::from_millis(self.bytes as u64 / SLOWEST_BYTES_PER_MS);
        self.in_flight.push_back(InFlight {
            leader,
            previous,
            last,
            bytes,
            sent,
            response: self.response_or_loss(response, leader, sent, sending_time),
        });
    }

    /// Sends an append from another thread, because its encoding takes long enough to delay heartbeats.
    fn send_large(
        &self,
        request: Request,
        capacity: usize,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let (workers, target) = (self.peer.outgoing.workers.clone(), self.peer.target);
        let peer = self.peer.outgoing.client(target);
        let sending = async move { peer.send(MessageKind::Bulk, &request, capacity).await };
        async move {
            let response = workers.run(sending).await;
            response.unwrap_or(Err(PeerError::Lost(target)))
        }
        .boxed()
    }

    /// Waits for a response that may be late. It counts as lost after [`APPEND_TIMEOUT`], or once the peer has
    /// acknowledged a later append. openraft's timeout of one heartbeat would break the pipeline at the first slow
    /// fsync.
    fn response_or_loss(
        &self,
        mut response: BoxFuture<'static, Result<Bytes, PeerError>>,
        leader: LeaderId,
        sent: Sent<RT::Instant>,
        sending_time: Duration,
    ) -> BoxFuture<'static, Option<Result<Bytes, PeerError>>> {
        let (acks, peer) = (self.peer.outgoing.acks.clone(), self.peer.target);
        let limit = self.peer.outgoing.append_timeout + sending_time;
        async move {
            let mut waited = Duration::ZERO;
            while waited < APPEND_TIMEOUT + sending_time {
                if let Ok(response) = RT::timeout(limit, &mut response).await {
                    return Some(response);
                }
                if acks.has_acked_later(leader, peer, sent) {
                    return None;
                }
                waited += limit;
            }
            None
        }
        .boxed()
    }

    fn read(
        &self,
        response: Option<Result<Bytes, PeerError>>,
        append: &InFlight<RT>,
    ) -> Rpc<RT, AppendResult<TypeConfig<RT>>> {
        let timeout = self.peer.outgoing.append_timeout;
        let response =
            response.ok_or_else(|| self.peer.timed_out(RPCTypes::AppendEntries, timeout))?;
        let response = (self.peer).read_append(response, append.leader, append.sent)?;
        response
            .into_result(append.previous, append.last)
            .map_or_else(Peer::<RT>::unexpected, Ok)
    }
}

/// Returns the approximate size of an append's entries.
fn size<RT: AsyncRuntime>(append: &AppendEntriesRequest<TypeConfig<RT>>) -> usize {
    append.entries.iter().map(cost).sum()
}

impl<RT: AsyncRuntime, S> Unpin for Pipeline<'_, RT, S> {}

impl<RT, S> Stream for Pipeline<'_, RT, S>
where
    RT: AsyncRuntime,
    S: Stream<Item = AppendEntriesRequest<TypeConfig<RT>>> + Unpin,
{
    type Item = Rpc<RT, AppendResult<TypeConfig<RT>>>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        this.fill(cx);
        let Some(oldest) = this.in_flight.front_mut() else {
            if std::mem::take(&mut this.fails_at_end) {
                let reason = "the log was purged while it was sent";
                let error = Unreachable::from_string(reason);
                return Poll::Ready(Some(Err(RPCError::Unreachable(error))));
            }
            return if this.input.is_none() {
                Poll::Ready(None)
            } else {
                Poll::Pending
            };
        };
        let Poll::Ready(response) = oldest.response.poll_unpin(cx) else {
            return Poll::Pending;
        };
        let Some(oldest) = this.in_flight.pop_front() else {
            return Poll::Pending;
        };
        this.bytes -= oldest.bytes;
        let result = this.read(response, &oldest);
        if !matches!(&result, Ok(Ok(matched)) if *matched == oldest.last) {
            // openraft starts a new stream after any result other than a full success.
            this.input = None;
            this.large = None;
            this.fails_at_end = false;
            this.in_flight.clear();
            this.bytes = 0;
        }
        Poll::Ready(Some(result))
    }
}
