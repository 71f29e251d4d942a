//! Pipelines the appends to one peer.
//!
//! *Invariants.* At most [`APPEND_WINDOW`] appends with [`APPEND_WINDOW_BYTES`] are unanswered. An append above
//! [`MAX_APPEND_BYTES`] has one large entry; it is sent alone and as [`MessageKind::Bulk`], so that no heartbeat waits
//! behind it. Answers are returned in the order of the appends.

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
    raft::{AppendEntriesRequest, AppendEntriesResponse, StreamAppendResult},
};
use std::{
    collections::VecDeque,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

/// An append and its future answer.
struct Unanswered<RT: AsyncRuntime> {
    leader: LeaderId,
    previous: Option<LogId>,
    last: Option<LogId>,
    bytes: usize,
    sent: Sent<RT::Instant>,
    /// `None`: there will be no answer.
    answer: BoxFuture<'static, Option<Result<Bytes, PeerError>>>,
}

/// Turns a stream of appends into a stream of answers.
pub(super) struct Pipeline<'s, RT: AsyncRuntime, S> {
    peer: &'s mut Peer<RT>,
    /// `None`: there are no more appends.
    input: Option<S>,
    /// A large append that waits until it can be sent alone.
    large: Option<AppendEntriesRequest<TypeConfig<RT>>>,
    unanswered: VecDeque<Unanswered<RT>>,
    /// The size of the entries in `unanswered`.
    bytes: usize,
    /// Whether an append without entries was sent although the leader has committed further ones.
    was_empty_behind_commit: bool,
    /// Whether the stream ends with an error after the pending answers.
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
            unanswered: VecDeque::new(),
            bytes: 0,
            was_empty_behind_commit: false,
            fails_at_end: false,
        }
    }

    /// Sends the appends that are ready, up to the window.
    fn fill(&mut self, cx: &mut Context<'_>) {
        loop {
            if let Some(large) = self.large.take_if(|_| self.unanswered.is_empty()) {
                self.send(large);
            }
            let is_full =
                self.unanswered.len() >= APPEND_WINDOW || self.bytes >= APPEND_WINDOW_BYTES;
            let has_large = self.bytes > MAX_APPEND_BYTES && self.unanswered.len() == 1;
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

    /// Returns whether openraft repeats a request for purged entries. openraft does so without end if the log was purged
    /// during the sending, and misses its own decision to send a snapshot. A single such append is a probe.
    fn is_stuck(&mut self, append: &AppendEntriesRequest<TypeConfig<RT>>) -> bool {
        let is_empty_behind_commit =
            append.entries.is_empty() && append.prev_log_id < append.leader_commit;
        let was_empty_behind_commit =
            std::mem::replace(&mut self.was_empty_behind_commit, is_empty_behind_commit);
        is_empty_behind_commit && was_empty_behind_commit
    }

    fn send(&mut self, append: AppendEntriesRequest<TypeConfig<RT>>) {
        let (leader, previous) = (append.vote.leader_id, append.prev_log_id);
        let last = append.entries.last().map(|it| it.log_id).or(previous);
        let bytes = size(&append);
        self.bytes += bytes;
        let sent = self.peer.outgoing.acks.sending();
        let (request, capacity) = (Request::Append(append), SMALL_MESSAGE_BYTES + bytes);
        let answer = if bytes > MAX_APPEND_BYTES {
            self.send_large(request, capacity)
        } else {
            self.peer.send(MessageKind::Consensus, &request, capacity)
        };
        let sending_time = Duration::from_millis(self.bytes as u64 / SLOWEST_BYTES_PER_MS);
        self.unanswered.push_back(Unanswered {
            leader,
            previous,
            last,
            bytes,
            sent,
            answer: self.answer_or_loss(answer, leader, sent, sending_time),
        });
    }

    /// Sends an append from another thread, because its encoding takes long enough to delay heartbeats.
    fn send_large(
        &self,
        request: Request<RT>,
        capacity: usize,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let (workers, target) = (self.peer.outgoing.workers.clone(), self.peer.target);
        let peer = self.peer.outgoing.client(target);
        let sending = async move { peer.send(MessageKind::Bulk, &request, capacity).await };
        async move {
            let answer = workers.run(sending).await;
            answer.unwrap_or(Err(PeerError::Lost(target)))
        }
        .boxed()
    }

    /// Waits for an answer that may be late. The answer counts as lost after [`APPEND_TIMEOUT`], or when the peer has
    /// answered a later append. openraft's limit of one heartbeat would break the pipeline at the first slow fsync.
    fn answer_or_loss(
        &self,
        mut answer: BoxFuture<'static, Result<Bytes, PeerError>>,
        leader: LeaderId,
        sent: Sent<RT::Instant>,
        sending_time: Duration,
    ) -> BoxFuture<'static, Option<Result<Bytes, PeerError>>> {
        let (acks, peer) = (self.peer.outgoing.acks.clone(), self.peer.target);
        let limit = self.peer.outgoing.append_timeout + sending_time;
        async move {
            let mut waited = Duration::ZERO;
            while waited < APPEND_TIMEOUT + sending_time {
                if let Ok(answer) = RT::timeout(limit, &mut answer).await {
                    return Some(answer);
                }
                if acks.has_answered_later(leader, peer, sent) {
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
        answer: Option<Result<Bytes, PeerError>>,
        append: &Unanswered<RT>,
    ) -> Rpc<RT, StreamAppendResult<TypeConfig<RT>>> {
        let timeout = self.peer.outgoing.append_timeout;
        let answer = answer.ok_or_else(|| self.peer.timed_out(RPCTypes::AppendEntries, timeout))?;
        match (self.peer).read_append(answer, append.leader, append.sent)? {
            // An append without a previous entry cannot conflict.
            AppendEntriesResponse::Conflict if append.previous.is_none() => {
                Peer::<RT>::unexpected()
            }
            response => Ok(response.into_stream_result(append.previous, append.last)),
        }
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
    type Item = Rpc<RT, StreamAppendResult<TypeConfig<RT>>>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        this.fill(cx);
        let Some(oldest) = this.unanswered.front_mut() else {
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
        let Poll::Ready(answer) = oldest.answer.poll_unpin(cx) else {
            return Poll::Pending;
        };
        let Some(oldest) = this.unanswered.pop_front() else {
            return Poll::Pending;
        };
        this.bytes -= oldest.bytes;
        let result = this.read(answer, &oldest);
        if !matches!(&result, Ok(Ok(matched)) if *matched == oldest.last) {
            // openraft starts a new stream after everything but a full success.
            this.input = None;
            this.large = None;
            this.fails_at_end = false;
            this.unanswered.clear();
            this.bytes = 0;
        }
        Poll::Ready(Some(result))
    }
}
