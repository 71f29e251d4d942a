//! Serves a persistent connection (WebSocket or IPC): concurrent calls, and subscription events.
//!
//! One task reads calls, runs them concurrently, and writes responses and events. So the response to `eth_subscribe`
//! precedes its first event. A client that does not read is disconnected.

use super::{
    calls::Calls,
    events::{Events, Unread},
    movable::{self, Movable, Served},
    notifier::Notifier,
};
use crate::{
    context::{access::Client, caller::Caller, session::Session},
    endpoint::{Endpoint, layer::Closed},
    protocol::response::Reply,
    server::{http::token, shared::EVICTION_TIME},
};
use hyper::body::Bytes;
use praline_net::limiter::IdleSlot;
use praline_types::Reservation;
use std::{pin::pin, sync::Arc, time::Duration};
use tokio::{
    io::{self, AsyncRead},
    time::{interval, timeout},
};
use tokio_tungstenite::tungstenite::{self, protocol::CloseFrame};

/// How long a client may keep sending a rejected message before the connection is closed.
const DRAIN_TIME: Duration = Duration::from_secs(5);

/// The text of a message, with its memory reservation if it is large.
pub(crate) type Received = (Bytes, Option<Reservation>);

/// Carries whole messages in both directions.
pub(crate) trait Transport: Send + Sized {
    /// Waits for a message. Returns `None` if the received frame needs no response. This method is cancel safe.
    fn receive(&mut self) -> impl Future<Output = Result<Option<Received>, End>> + Send;

    /// Sends a message.
    fn send(&mut self, reply: Reply) -> impl Future<Output = Result<(), Unread>> + Send;

    /// Releases the buffer of a large message.
    fn shrunk(self) -> impl Future<Output = Result<Self, Unread>> + Send {
        async { Ok(self) }
    }

    /// Periodically checks that the client is still connected. `is_idle` means that it has no calls in progress.
    fn probe(&mut self, _is_idle: bool) -> impl Future<Output = Result<(), Unread>> + Send {
        async { Ok(()) }
    }

    /// Sends the reason for closing the connection, and returns a reader for the client's remaining bytes.
    fn close(self, end: &End) -> impl Future<Output = impl AsyncRead + Send + Unpin> + Send;
}

/// The reason for the end of a connection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum End {
    #[error("the client does not read, or has left")]
    Gone,
    #[error("the node is stopping")]
    Stopping,
    #[error(transparent)]
    Closed(Closed),
    #[error("there are too many connections (`server.connections_max`)")]
    Crowded,
    #[error("the request is larger than {0} bytes (`server.request_bytes_max`)")]
    TooLarge(usize),
    #[error("too many large messages are in progress (`server.incoming_bytes_max`)")]
    Busy,
    #[error("the node is short of memory for a message of this size: send less, or give it more")]
    ShortOfMemory,
    #[error("too many large events are unread (`server.filter_bytes_max`)")]
    EventsUnread,
    #[error("this node has skipped events: subscribe again")]
    Skipped,
    #[error("a revert may have taken logs whose blocks are pruned: subscribe again")]
    Pruned,
    #[error("the client reads its events too slowly")]
    Lagged,
    #[error("this node has no contact with a majority of its cluster: connect again")]
    CutOff,
    #[error("the token was revoked")]
    Revoked,
    #[error("this socket should continue at another member")]
    Move,
    #[error("no member can continue the subscriptions without a gap: subscribe again")]
    NotResumed,
    #[error("the member that served this socket is lost, and no other member has its URL")]
    MemberLost,
    #[error("the chain was deleted or replaced: connect again")]
    OtherChain,
    /// A member has closed the socket behind a gateway.
    #[error("{}", .0.reason)]
    Relayed(CloseFrame),
}

impl End {
    /// Returns the reason for which a [counted](crate::server::incoming::Counted) stream has
    /// refused a message, if that is the error.
    pub(crate) fn of_refusal(error: &tungstenite::Error) -> Option<Self> {
        match error {
            tungstenite::Error::Io(error) => error.get_ref()?.downcast_ref().cloned(),
            _ => None,
        }
    }

    /// Returns whether the connection ends in the middle of a message that it does not take.
    pub(super) fn refuses_message(&self) -> bool {
        matches!(self, Self::TooLarge(_) | Self::Busy | Self::ShortOfMemory)
    }
}

impl From<Unread> for End {
    fn from(_: Unread) -> Self {
        Self::Gone
    }
}

/// Serves a connection until its client disconnects, or `ended` resolves.
pub(super) async fn serve(
    transport: impl Transport,
    endpoint: &Endpoint,
    caller: Caller,
    movable: Option<&Movable>,
    slot: &IdleSlot,
    ended: impl Future<Output = End>,
) {
    let Some((transport, end)) = exchange(transport, endpoint, caller, movable, slot, ended).await
    else {
        return;
    };
    let moves = movable.is_some_and(|movable| movable.moves_after(&end));
    close(transport, if moves { &End::Move } else { &end }).await;
}

/// Closes a connection, and sends its client the reason.
pub(crate) async fn close(transport: impl Transport, end: &End) {
    // Limit the time, because another client may be waiting for this connection's permit.
    let Ok(mut rest) = timeout(EVICTION_TIME, transport.close(end)).await else {
        return;
    };
    if end.refuses_message() {
        // Drain the input: with unread bytes the OS would reset the connection, and the client would never see the
        // reason.
        let _ = timeout(DRAIN_TIME, io::copy(&mut rest, &mut io::sink())).await;
    }
}

/// Runs the connection's loop. Returns why it ended, if that can still be sent to the client.
#[expect(clippy::too_many_lines, reason = "the order of all branches matters")]
async fn exchange<T: Transport>(
    mut transport: T,
    endpoint: &Endpoint,
    caller: Caller,
    movable: Option<&Movable>,
    slot: &IdleSlot,
    ended: impl Future<Output = End>,
) -> Option<(T, End)> {
    let context = endpoint.context();
    let limits = context.node.limits();
    let host = Arc::clone(&context.node.host);
    let session = Arc::new(Session::new(limits.subscriptions_per_connection, host));
    let caller = &caller.with_session(&session);
    let queue = context.events.subscribe();
    let mut events = Events::new(queue, &session, &caller.quota.events, limits);
    let mut states = context.cluster.states();
    let (mut calls, mut notifier) = (Calls::default(), Notifier::new(endpoint, &session));
    if movable.is_some() {
        match Box::pin(movable::resume(&mut transport, endpoint, caller, &session)).await {
            Ok(feed) => notifier
                .follow(&mut transport, &mut events, feed)
                .await
                .ok()?,
            Err(end) => return Some((transport, end)),
        }
    }

    let mut probes = interval(limits.ping);
    probes.reset();
    let mut ended = pin!(ended);
    let mut revoked = pin!(token::revoked(caller.grant.clone()));
    let mut isolation = endpoint.node().is_isolated.subscribe();
    // A received message that is waiting for its permit. No other message is read until it starts.
    let mut next: Option<Received> = None;
    loop {
        let is_first = calls.len() == 0;
        let is_cut_off = *isolation.borrow_and_update()
            && movable.is_none()
            && needs_majority(endpoint, caller, &session);
        // Running calls are answered first, because clients repeat those of a closed socket.
        if is_cut_off && is_first {
            return Some((transport, End::CutOff));
        }
        let can_read = !is_cut_off && next.is_none() && calls.len() < limits.calls_per_connection;
        notifier.set_has_calls(!is_first);
        // A connection without a running call may be evicted.
        if is_first && next.is_none() {
            slot.park_as(session.is_subscribed());
        }
        let wants_cluster = session.wants_cluster();
        if !wants_cluster {
            states.resend();
        }
        let step = tokio::select! {
            biased;
            end = &mut ended => Err(end),
            Ok(()) = isolation.changed() => Ok(()),
            () = &mut revoked => Err(End::Revoked),
            () = slot.evicted() => Err(End::Crowded),
            permit = caller.quota.extra(is_first), if next.is_some() => {
                if let Some(received) = next.take() {
                    calls.push(respond(endpoint, received, caller, movable), permit);
                }
                Ok(())
            }
            response = calls.next(), if !is_first => match response {
                Some((reply, served)) => calls.during(notifier.respond(&mut transport, &mut events, reply, served)).await,
                None => Ok(()),
            },
            state = states.next(), if wants_cluster => {
                let messages = session.cluster_messages(&state).into_iter();
                calls.during(notifier.send_unordered(&mut transport, &mut events, messages)).await
            }
            () = notifier.progress_due(), if movable.is_some() => calls.during(notifier.send_progress(&mut transport, &mut events)).await,
            event = events.next() => calls.during(notifier.notify(&mut transport, &mut events, event)).await,
            () = notifier.held_too_long() => calls.during(notifier.send_held(&mut transport, &mut events)).await,
            received = transport.receive(), if can_read => match received {
                Ok(Some(_)) if !slot.activate() => Err(End::Crowded),
                Ok(received) => {
                    next = received;
                    if matches!(next, Some((_, Some(_)))) {
                        transport = calls.during(events.while_sending(transport.shrunk())).await.ok()?;
                    }
                    Ok(())
                }
                Err(end) => Err(end),
            },
            _ = probes.tick() => calls.during(events.while_sending(transport.probe(is_first))).await.map_err(End::from),
        };
        match step {
            Ok(()) => {}
            Err(End::Gone) => return None,
            Err(end) => return Some((transport, end)),
        }
    }
}

/// Returns whether a connection is closed while its node is cut off, so that its client connects to another one.
fn needs_majority(endpoint: &Endpoint, caller: &Caller, session: &Session) -> bool {
    // A branch needs no other member. The node's own page may still subscribe to the cluster, to show the partition.
    let is_of_cluster = endpoint.node().peers().is_some() && endpoint.context().branch.is_none();
    is_of_cluster
        && (session.waits_for_chain()
            || (caller.client != Client::Local && !caller.is_quiet && !session.wants_cluster()))
}

/// Responds to a message, and holds its memory reservation until then.
async fn respond(
    endpoint: &Endpoint,
    (text, _memory): Received,
    caller: &Caller,
    movable: Option<&Movable>,
) -> Option<(Reply, Option<Served>)> {
    let Some(movable) = movable else {
        return Some((endpoint.handle(&text, caller).await?, None));
    };
    let (reply, served) = Box::pin(movable.respond(endpoint, &text, caller)).await?;
    Some((reply, Some(served)))
}
