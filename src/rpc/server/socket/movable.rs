//! Serves a gateway's socket, which may have begun at another member and may move on.
//!
//! *Invariant.* A write begins only after the socket's earlier calls have been served, and later
//! calls wait for it. The gateway can therefore repeat all unanswered calls without changing their
//! order. Only a call that waits for a block lets others pass.

use super::connection::{End, Transport};
use crate::{
    context::{attempt::Attempt, caller::Caller, journal::Feed, session::Session},
    endpoint::{Endpoint, calls_in},
    methods::table::Concurrency,
    protocol::response::Reply,
    server::gateway::wire::{self, Note, Position, Resumed, Ticket},
};
use hyper::body::Bytes;
use praline_types::LogIndex;
use std::sync::Arc;
use tokio::{sync::Semaphore, task::coop::unconstrained, time::timeout};

/// A read takes one of these turns, and a write takes all of them.
const TURNS: u32 = 1 << 16;

/// The calls of a gateway's socket.
#[derive(Debug)]
pub(super) struct Movable {
    /// The socket's `Idempotency-Key`, from which each call derives its own.
    key: Vec<u8>,
    ticket: Ticket,
    turns: Arc<Semaphore>,
}

/// A finished call of such a socket.
#[derive(Debug)]
pub(super) struct Served {
    call: u64,
    attempt: Arc<Attempt>,
}

impl Movable {
    pub(super) fn new(key: &[u8], ticket: Ticket) -> Self {
        Self {
            key: key.to_vec(),
            ticket,
            turns: Arc::new(Semaphore::new(TURNS as usize)),
        }
    }

    /// Runs a message in its turn. Returns `None` if an earlier call has not been served.
    pub(super) async fn respond(
        &self,
        endpoint: &Endpoint,
        message: &Bytes,
        caller: &Caller,
    ) -> Option<(Reply, Served)> {
        let (text, call) = wire::split::<u64>(message)?;
        let only_reads = calls_in(&text, &endpoint.node().limits)
            .iter()
            .filter_map(|(_, method)| *method)
            .all(|method| method.concurrency == Concurrency::Reads);

        // A yield before the call has joined the queue would let the next call overtake it.
        let turn = Arc::clone(&self.turns).acquire_many_owned(if only_reads { 1 } else { TURNS });
        let turn = unconstrained(turn).await.ok()?;

        let key = [&self.key[..], &call.to_be_bytes()].concat();
        let is_repeat = Some(call) <= self.ticket.last_repeated;
        let attempt = Arc::new(Attempt::of_gateway(Some(&key), is_repeat, Some(turn)));
        let caller = Caller {
            attempt: Some(Arc::clone(&attempt)),
            ..caller.clone()
        };
        let reply = endpoint.handle(&text, &caller).await.unwrap_or_default();
        if attempt.asks_for_repetition() {
            self.turns.close();
        }
        attempt.end_turn();
        Some((reply, Served { call, attempt }))
    }
}

impl Served {
    /// Returns the note for a response that is sent at this position.
    pub(super) fn note(&self, position: Position) -> Note {
        if self.attempt.asks_for_repetition() {
            return Note::Unserved {
                call: self.call,
                may_happen: self.attempt.may_have_effect(),
            };
        }
        Note::Response {
            call: self.call,
            subscriptions: self.attempt.take_subscriptions(),
            position,
        }
    }
}

/// Reads the socket's first message, restores its subscriptions, and returns their events.
pub(super) async fn resume(
    transport: &mut impl Transport,
    endpoint: &Endpoint,
    caller: &Caller,
    session: &Session,
) -> Result<Feed, End> {
    let node = endpoint.node();
    let first = timeout(node.limits.send, transport.receive()).await;
    let (list, _memory) = first.or(Err(End::Gone))??.ok_or(End::Gone)?;
    let subscriptions: Vec<Resumed> = serde_json::from_slice(&list).or(Err(End::Gone))?;

    let quiet_caller = Caller {
        is_quiet: true,
        ..caller.clone()
    };
    let mut after = LogIndex::MAX;
    for (index, resumed) in subscriptions.into_iter().enumerate() {
        // An ordinary call applies the caller's rights and limits.
        let call = format!(
            r#"{{"id":0,"method":"eth_subscribe","params":{}}}"#,
            resumed.params
        );
        endpoint.dispatch(call.as_bytes(), &quiet_caller).await;
        if resumed.id.len() > node.limits.id_bytes
            || !session.resume(index, resumed.id, resumed.was_notified)
        {
            return Err(End::NotResumed);
        }
        after = after.min(resumed.next.after);
    }

    if !session.waits_for_chain() {
        after = LogIndex::MAX;
    }
    node.journal
        .follow(endpoint.context().chain_key(), after)
        .ok_or(End::NotResumed)
}
