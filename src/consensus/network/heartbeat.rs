//! Sends heartbeats, and tolerates late responses.
//!
//! openraft sends no heartbeat while it waits for one, so each wait ends after one interval. After a lease without responses
//! it rejects writes, so a slow but healthy peer could stop all writes. Here a heartbeat counts as acknowledged if the
//! peer has acknowledged any append that was sent within the last election timeout. Beyond that, the leader pauses (see
//! `leader::tasks`).
//!
//! *Invariant.* These responses decide only whether a leader accepts writes. Reads rely on `leader::quorum`, which
//! matches each response to its own append.

use super::{
    Peer, Rpc, SMALL_MESSAGE_BYTES,
    message::Request,
    peers::{MessageKind, PeerError},
    wire::Appended,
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
    AsyncRuntime, OptionalSend, RPCTypes,
    raft::{AppendEntriesRequest, AppendResult},
};
use parking_lot::Mutex;
use praline_types::failpoint::{self, Failpoint};
use std::{pin::pin, time::Duration};

/// A heartbeat that got a response or timed out.
struct Completed<I> {
    sent: Sent<I>,
    previous: Option<LogId>,
    /// `None` if the heartbeat timed out.
    response: Option<Result<Bytes, PeerError>>,
}

type Waiting<RT> = FuturesUnordered<BoxFuture<'static, Completed<<RT as AsyncRuntime>::Instant>>>;

/// The in-flight heartbeats to one peer; each has a timeout.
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

    /// Waits for the next heartbeat to complete.
    async fn next(&mut self) -> Completed<RT::Instant> {
        match self.waiting().next().await {
            Some(completed) => completed,
            None => std::future::pending().await,
        }
    }
}

/// Returns the responses to a stream of heartbeats.
pub(super) fn responses<RT, S>(
    peer: &mut Peer<RT>,
    input: S,
    limit: Duration,
) -> BoxStream<'_, Rpc<RT, AppendResult<TypeConfig<RT>>>>
where
    RT: AsyncRuntime,
    S: Stream<Item = AppendEntriesRequest<TypeConfig<RT>>> + OptionalSend + Unpin + 'static,
{
    futures::stream::unfold((peer, input), move |(peer, mut input)| async move {
        let append = input.next().await?;
        let result = RT::timeout(limit, peer.heartbeat(append)).await;
        let result = result.unwrap_or_else(|_| Err(peer.timed_out(RPCTypes::AppendEntries, limit)));
        Some((result, (peer, input)))
    })
    .boxed()
}

impl<RT: AsyncRuntime> Peer<RT> {
    /// Sends a heartbeat, and waits until there is a result for openraft.
    async fn heartbeat(
        &mut self,
        append: AppendEntriesRequest<TypeConfig<RT>>,
    ) -> Rpc<RT, AppendResult<TypeConfig<RT>>> {
        let (leader, previous) = (append.vote.leader_id, append.prev_log_id);
        let sent = self.outgoing.acks.sending();
        let request = Request::Append(append.into());
        let response = self.send(MessageKind::Consensus, &request, SMALL_MESSAGE_BYTES);
        let limit = self.outgoing.append_timeout;
        let response = RT::timeout(limit, response).map(move |response| Completed {
            sent,
            previous,
            response: response.ok(),
        });
        self.heartbeats.waiting().push(response.boxed());
        let mut half_interval = Some(Box::pin(RT::sleep(self.outgoing.heartbeat / 2)));
        loop {
            let completed = match &mut half_interval {
                Some(timer) => match select(pin!(self.heartbeats.next()), timer).await {
                    Either::Left((completed, _)) => Some(completed),
                    Either::Right(_) => None,
                },
                None => Some(self.heartbeats.next().await),
            };
            match completed {
                Some(completed) => {
                    if let Some(result) = self.result(completed, leader, sent.number(), previous) {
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

    /// Converts a completed heartbeat to the result of heartbeat number `own`; `None` if it does not decide that one.
    fn result(
        &self,
        completed: Completed<RT::Instant>,
        leader: LeaderId,
        own: u64,
        previous: Option<LogId>,
    ) -> Option<Rpc<RT, AppendResult<TypeConfig<RT>>>> {
        let is_own = completed.sent.number() == own;
        let response = match self.read_append(completed.response?, leader, completed.sent) {
            Ok(response) => response,
            Err(error) => return is_own.then_some(Err(error)),
        };
        let holds = match &response {
            Appended::HigherVote(_) => true,
            // The follower has lost entries that it had acknowledged.
            Appended::Conflict => previous.is_some() && completed.previous == previous,
            Appended::Success | Appended::PartialSuccess(_) => is_own,
        };
        response
            .into_result(previous, previous)
            .filter(|_| holds)
            .map(Ok)
    }
}
