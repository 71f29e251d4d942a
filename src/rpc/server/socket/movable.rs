//! Serves a gateway's socket, which may have begun at another member and may move on.
//!
//! *Invariant.* Calls take effect in their order ([`Turns`]), and none begins behind a call that
//! this member could not serve. The gateway can therefore repeat all unanswered calls without
//! changing their order. Only a call that waits for a block lets others pass.

use super::connection::{End, Transport};
use crate::{
    context::{
        attempt::Attempt,
        caller::Caller,
        journal::Feed,
        session::Session,
        turns::{Stage, Turn, Turns},
    },
    endpoint::{Endpoint, calls_in, layer::Closed},
    methods::table::Concurrency,
    protocol::{limits::Limits, response::Reply},
    server::gateway::wire::{self, Note, Position, Resumed, Ticket},
};
use hyper::body::Bytes;
use praline_types::LogIndex;
use std::sync::Arc;
use tokio::{task::coop::unconstrained, time::timeout};

/// The size of the largest write that runs beside others. A leader takes large messages of its
/// peers on other threads, where small ones can overtake them.
const SHARED_WRITE_BYTES_MAX: usize = 8 << 10;

/// The calls of a gateway's socket.
#[derive(Debug)]
pub(super) struct Movable {
    /// The socket's `Idempotency-Key`, from which each call derives its own.
    key: Vec<u8>,
    ticket: Ticket,
    turns: Turns,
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
            turns: Turns::default(),
        }
    }

    /// Returns whether the socket should continue at another member after this end.
    pub(super) fn moves_after(&self, end: &End) -> bool {
        match end {
            End::Stopping | End::Closed(Closed::ChainEnded) => true,
            End::Closed(Closed::Injected) => self.ticket.can_move,
            _ => false,
        }
    }

    /// Runs a message in its turn. Returns `None` if it lacks its number.
    pub(super) async fn respond(
        &self,
        endpoint: &Endpoint,
        message: &Bytes,
        caller: &Caller,
    ) -> Option<(Reply, Served)> {
        let (text, call) = wire::split::<u64>(message)?;
        let stage = first_stage(&text, endpoint.node().limits());
        let turn = self.turns.take(call, stage).await;

        let key = [&self.key[..], &call.to_be_bytes()].concat();
        let is_repeat = Some(call) <= self.ticket.last_repeated;
        let attempt = Arc::new(Attempt::of_gateway(Some(&key), is_repeat, Some(turn)));
        let caller = Caller {
            attempt: Some(Arc::clone(&attempt)),
            ..caller.clone()
        };
        let handling = async {
            if !self.ticket.can_move {
                return endpoint.handle(&text, &caller).await;
            }
            if endpoint.admit(&text).await.is_err() {
                attempt.turn_away();
                return None;
            }
            endpoint.dispatch(&text, &caller).await
        };
        let reply = if matches!(stage, Stage::Preparing | Stage::Cheating) {
            // A forced yield on the way to the leader would let the next write overtake this one.
            unconstrained(handling).await
        } else {
            handling.await
        };

        if !attempt.asks_for_repetition() {
            attempt.end_turn();
        } else if attempt.turn.as_ref().is_some_and(Turn::block) {
            attempt.note_effect();
        }
        Some((reply.unwrap_or_default(), Served { call, attempt }))
    }
}

fn first_stage(message: &[u8], limits: &Limits) -> Stage {
    let calls = calls_in(message, limits);
    let mut kinds = calls
        .iter()
        .filter_map(|(_, method)| Some((*method)?.concurrency));
    let is_small_call = calls.len() == 1 && message.len() <= SHARED_WRITE_BYTES_MAX;
    match kinds.find(|kind| *kind != Concurrency::Reads) {
        None => Stage::Reading,
        Some(Concurrency::Sends) if is_small_call => Stage::Preparing,
        Some(Concurrency::AccountCheats) if is_small_call => Stage::Cheating,
        Some(_) => Stage::Alone,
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
    let first = timeout(node.limits().send, transport.receive()).await;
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
        if resumed.id.len() > node.limits().id_bytes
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
