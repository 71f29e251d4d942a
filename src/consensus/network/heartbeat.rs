//! Sends heartbeats whose answers may be late.
//!
//! openraft gives each heartbeat one interval for its answer and ignores later ones. Without answers for the time of a
//! lease, it refuses writes. A slow peer would thus stop all writes, although it follows. So a heartbeat counts as
//! answered while the peer has answered any append of the last election timeout. After that, the leader pauses (see
//! `leadership`).
//!
//! *Invariant.* These answers only decide whether a leader accepts writes. Reads rely on `quorum`, which assigns each
//! answer to its own message.

use super::{
    Peer, Rpc, SMALL_MESSAGE_BYTES,
    message::Request,
    peers::{MessageKind, PeerError},
};
use crate::{
    leader::quorum::Sent,
    type_config::{LeaderId, LogId, TypeConfig},
};
use alloy::primitives::Bytes;
use futures::{
    FutureExt, Stream, StreamExt,
    future::{BoxFuture, Either, select},
    stream::{BoxStream, FuturesUnordered},
};
use openraft::{
    AsyncRuntime, OptionalSend,
    raft::{AppendEntriesRequest, AppendEntriesResponse, StreamAppendResult},
};
use parking_lot::Mutex;
use praline_types::failpoint::{self, Failpoint};
use std::pin::pin;

/// The answer to a heartbeat.
struct Answered<I> {
    sent: Sent<I>,
    previous: Option<LogId>,
    /// `None`: there was no answer in time.
    answer: Option<Result<Bytes, PeerError>>,
}

type Waiting<RT> = FuturesUnordered<BoxFuture<'static, Answered<<RT as AsyncRuntime>::Instant>>>;

/// The unanswered heartbeats to one peer; each has a time limit.
// The lock makes the type `Sync`, which openraft requires. It is never contended.
pub(super) struct Heartbeats<RT: AsyncRuntime>(Mutex<Waiting<RT>>);

impl<RT: AsyncRuntime> Default for Heartbeats<RT> {
    fn default() -> Self {
        Self(Mutex::new(FuturesUnordered::new()))
    }
}

impl<RT: AsyncRuntime> Heartbeats<RT> {
    fn waiting(&mut self) -> &mut Waiting<RT> {
        self.0.get_mut()
    }

    /// Returns the next answer to any of them.
    async fn next(&mut self) -> Answered<RT::Instant> {
        match self.waiting().next().await {
            Some(answered) => answered,
            None => std::future::pending().await,
        }
    }
}

/// Returns the answers to a stream of heartbeats.
pub(super) fn answers<RT, S>(
    peer: &mut Peer<RT>,
    input: S,
) -> BoxStream<'_, Rpc<RT, StreamAppendResult<TypeConfig<RT>>>>
where
    RT: AsyncRuntime,
    S: Stream<Item = AppendEntriesRequest<TypeConfig<RT>>> + OptionalSend + Unpin + 'static,
{
    futures::stream::unfold((peer, input), |(peer, mut input)| async move {
        let append = input.next().await?;
        let result = peer.heartbeat(append).await;
        Some((result, (peer, input)))
    })
    .boxed()
}

impl<RT: AsyncRuntime> Peer<RT> {
    /// Sends a heartbeat and waits until openraft can have an answer. openraft limits the time.
    async fn heartbeat(
        &mut self,
        append: AppendEntriesRequest<TypeConfig<RT>>,
    ) -> Rpc<RT, StreamAppendResult<TypeConfig<RT>>> {
        let (leader, previous) = (append.vote.leader_id, append.prev_log_id);
        let sent = self.outgoing.acks.sending();
        let request = Request::Append(append);
        let answer = self.send(MessageKind::Consensus, &request, SMALL_MESSAGE_BYTES);
        let limit = self.outgoing.append_timeout;
        let answer = RT::timeout(limit, answer).map(move |answer| Answered {
            sent,
            previous,
            answer: answer.ok(),
        });
        self.heartbeats.waiting().push(answer.boxed());
        let mut half_interval = Some(Box::pin(RT::sleep(self.outgoing.heartbeat / 2)));
        loop {
            let answered = match &mut half_interval {
                Some(timer) => match select(pin!(self.heartbeats.next()), timer).await {
                    Either::Left((answered, _)) => Some(answered),
                    Either::Right(_) => None,
                },
                None => Some(self.heartbeats.next().await),
            };
            match answered {
                Some(answered) => {
                    if let Some(result) = self.result(answered, leader, sent.number(), previous) {
                        return result;
                    }
                }
                None => half_interval = None,
            }
            let acks = &self.outgoing.acks;
            if half_interval.is_none()
                && !failpoint::is_enabled(Failpoint::LateHeartbeatsIgnored)
                && acks.is_recent(leader, self.target, limit)
            {
                return Ok(Ok(previous));
            }
        }
    }

    /// Returns openraft's answer for heartbeat number `own`; `None` for the answer to an earlier one.
    fn result(
        &self,
        answered: Answered<RT::Instant>,
        leader: LeaderId,
        own: u64,
        previous: Option<LogId>,
    ) -> Option<Rpc<RT, StreamAppendResult<TypeConfig<RT>>>> {
        let is_own = answered.sent.number() == own;
        let response = match self.read_append(answered.answer?, leader, answered.sent) {
            Ok(response) => response,
            Err(error) => return is_own.then_some(Err(error)),
        };
        let holds = match &response {
            AppendEntriesResponse::HigherVote(_) => true,
            // The follower lost entries that it had.
            AppendEntriesResponse::Conflict => previous.is_some() && answered.previous == previous,
            AppendEntriesResponse::Success | AppendEntriesResponse::PartialSuccess(_) => is_own,
        };
        holds.then(|| Ok(response.into_stream_result(previous, previous)))
    }
}
