//! Keeps a client's WebSocket open while its other end moves between members.
//!
//! The bridge remembers the unanswered calls, and the position of each subscription. The next
//! member gets those calls again, and sends the events from the earliest position on.
//!
//! *Invariant.* The client gets one response for each call, and each notification once. A socket
//! that cannot continue in this way, such as that of a branch, is closed with a reason.

use super::{
    Connection,
    forward::{Forwarded, Route},
    retry::Retry,
    uplink::Uplink,
    wire::{self, Note, Position, Resumed},
};
use crate::server::socket::{
    connection::{self, End, Received, Transport as _},
    websocket::Socket,
};
use futures::{FutureExt as _, future::BoxFuture};
use hyper::{body::Bytes, header::HeaderValue, upgrade::OnUpgrade};
use praline_types::Reservation;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{interval, timeout};

/// The interval at which calls expire while the socket has no member.
const EXPIRY_CHECK: Duration = Duration::from_millis(100);
/// The memory of a subscription without its parameters.
const SUBSCRIPTION_BYTES: usize = 256;

struct Bridge {
    request: Arc<Forwarded>,
    /// The socket's latest connection to a member.
    route: Route,
    /// The id of the chain, if the socket can move. Otherwise its messages pass unchanged.
    chain: Option<HeaderValue>,
    calls: BTreeMap<u64, Unanswered>,
    last_call: u64,
    /// In the order of their creation, which is the order of their notifications for one event.
    subscriptions: Vec<(Resumed, Reservation)>,
    /// The messages that the client gets next.
    outbox: Vec<Received>,
}

struct Unanswered {
    text: Bytes,
    /// The same text with the call's number.
    numbered: Bytes,
    retry: Retry,
    _memory: Option<Reservation>,
}

enum Link {
    Open(Box<Uplink>),
    Moving(BoxFuture<'static, Result<Uplink, End>>),
}

/// Serves a socket that a member has accepted, until it closes.
pub(super) async fn serve(
    upgraded: OnUpgrade,
    connection: Arc<Connection>,
    request: Forwarded,
    route: Route,
    accepted: reqwest::Response,
) -> Option<()> {
    let request = Arc::new(request);
    let limits = &request.gateway.limits;
    let mut client = Socket::new(
        upgraded.await.ok()?,
        &request.memory().requests,
        limits,
        request.group,
    )
    .await;
    let mut bridge = Bridge::new(&request, &route, &accepted);
    let mut uplink = Uplink::new(&request, route, accepted).await.ok()?;
    if bridge.chain.is_some() {
        uplink.queue(bridge.subscription_list());
    }
    let mut link = Link::Open(Box::new(uplink));
    let mut expiry = interval(EXPIRY_CHECK);
    let mut pings = interval(limits.ping);
    pings.reset();

    let end = loop {
        if bridge.calls.is_empty() {
            connection
                .slot
                .park_as(bridge.chain.is_none() || !bridge.subscriptions.is_empty());
        }
        let is_moving = matches!(link, Link::Moving(_));
        let can_read = bridge.calls.len() < limits.calls_per_connection
            && !matches!(&link, Link::Open(uplink) if uplink.has_unsent());
        let mut has_large_buffer = false;
        let step = tokio::select! {
            step = bridge.hear_member(&mut link) => step.map(|was_large| has_large_buffer = was_large),
            received = client.receive(), if can_read => match received {
                Ok(Some(_)) if !connection.slot.activate() => Err(End::Crowded),
                Ok(Some(message)) => {
                    if message.1.is_some() {
                        client = timeout(limits.send, client.shrunk()).await.ok()?.ok()?;
                    }
                    bridge.call(message, &mut link);
                    Ok(())
                }
                other => other.map(drop),
            },
            _ = expiry.tick(), if is_moving => {
                bridge.expire_while_moving();
                Ok(())
            }
            _ = pings.tick() => timeout(limits.send, client.probe(bridge.calls.is_empty())).await.ok()?.map_err(End::from),
            () = connection.slot.evicted() => Err(End::Crowded),
        };

        if !is_moving && matches!(link, Link::Moving(_)) {
            expiry.reset();
        }
        if has_large_buffer && let Link::Open(uplink) = link {
            link = Link::Open(Box::new(uplink.shrunk().await));
        }
        for (text, _memory) in bridge.outbox.drain(..) {
            timeout(limits.send, client.send_pieces([text].into_iter()))
                .await
                .ok()?
                .ok()?;
        }
        if let Err(end) = step {
            break end;
        }
    };

    drop(link);
    connection::close(client, &end).await;
    Some(())
}

impl Bridge {
    fn new(request: &Arc<Forwarded>, route: &Route, accepted: &reqwest::Response) -> Self {
        Self {
            request: Arc::clone(request),
            route: *route,
            chain: accepted.headers().get(wire::CHAIN).cloned(),
            calls: BTreeMap::new(),
            last_call: 0,
            subscriptions: Vec::new(),
            outbox: Vec::new(),
        }
    }

    fn subscription_list(&self) -> Bytes {
        let list: Vec<_> = self
            .subscriptions
            .iter()
            .map(|(resumed, _)| resumed)
            .collect();
        serde_json::to_vec(&list).unwrap_or_default().into()
    }

    /// Passes a message of the client on, and keeps it until its response.
    fn call(&mut self, (mut message, memory): Received, link: &mut Link) {
        if self.chain.is_some() {
            self.last_call += 1;
            let length = message.len();
            message = [&message[..], &wire::last_line(&self.last_call)]
                .concat()
                .into();
            let call = Unanswered {
                text: message.slice(..length),
                numbered: message.clone(),
                retry: Retry::default(),
                _memory: memory,
            };
            self.calls.insert(self.last_call, call);
        }
        if let Link::Open(uplink) = link {
            uplink.queue(message);
        }
    }

    /// Takes the link's next step, and returns whether that was a large message. This is cancel
    /// safe.
    async fn hear_member(&mut self, link: &mut Link) -> Result<bool, End> {
        let received = match link {
            Link::Open(uplink) => uplink.next().await,
            Link::Moving(moving) => {
                let mut uplink = moving.await?;
                self.route = uplink.route;
                self.calls
                    .values()
                    .for_each(|call| uplink.queue(call.numbered.clone()));
                *link = Link::Open(Box::new(uplink));
                return Ok(false);
            }
        };
        let (message, memory) = match received {
            Ok(Some(received)) => received,
            Ok(None) => return Ok(false),
            Err(End::MemberLost) => {
                *link = self.leave_member(u64::MAX)?;
                self.expire(|_| true);
                return Ok(false);
            }
            Err(end) => return Err(end),
        };

        let is_large = memory.is_some();
        if self.chain.is_none() {
            self.outbox.push((message, memory));
            return Ok(is_large);
        }
        let (text, note) = wire::split(&message).ok_or(End::MemberLost)?;
        if self.take_note(note, link)? && !text.is_empty() {
            self.outbox.push((text, memory));
        }
        Ok(is_large)
    }

    /// Returns whether the client gets the text before a note.
    fn take_note(&mut self, note: Note, link: &mut Link) -> Result<bool, End> {
        match note {
            Note::Response {
                call,
                subscriptions,
                position,
            } => {
                self.calls.remove(&call);
                for (id, params) in subscriptions {
                    self.subscriptions.retain(|(known, _)| known.id != id);
                    let Some(params) = params else { continue };
                    let memory = self
                        .request
                        .memory()
                        .subscriptions
                        .reserve(SUBSCRIPTION_BYTES + params.len());
                    let resumed = Resumed {
                        id,
                        params,
                        next: position,
                        was_notified: false,
                    };
                    self.subscriptions.push((resumed, memory.ok_or(End::Busy)?));
                }
            }
            Note::Unserved { call, may_happen } => {
                *link = self.leave_member(if may_happen { u64::MAX } else { call })?;
                // Other reads, such as that of the status, may need no majority.
                self.expire(|number| number == call);
                return Ok(false);
            }
            Note::Event(id, position) => {
                if let Some((known, _)) = self
                    .subscriptions
                    .iter_mut()
                    .find(|(known, _)| known.id == id)
                {
                    if position < known.next {
                        return Ok(false);
                    }
                    known.next = Position {
                        message: position.message + 1,
                        ..position
                    };
                    known.was_notified = true;
                }
            }
            Note::Progress(position) => {
                for (known, _) in &mut self.subscriptions {
                    known.next = known.next.max(position);
                }
            }
        }
        Ok(true)
    }

    /// Begins the move to the next member. The calls from `first_unstarted` on have had no effect.
    fn leave_member(&mut self, first_unstarted: u64) -> Result<Link, End> {
        let chain = self.chain.clone().ok_or(End::MemberLost)?;
        for (number, call) in &mut self.calls {
            call.retry.note_failure(*number < first_unstarted);
        }

        let request = Arc::clone(&self.request);
        let left = self.route;
        let has_calls = !self.calls.is_empty();
        let begun = self.calls.iter().rfind(|(_, call)| call.retry.may_happen());
        let last_repeated = begun.map(|(number, _)| *number);
        let subscriptions = self.subscription_list();
        let moving = async move {
            if has_calls {
                request.gateway.members.revoke(left, true).await;
            }
            if !left.ticket.can_move {
                request.gateway.members.until_ready_or_outage().await;
            }
            Uplink::resume(request, left.cluster, chain, subscriptions, last_repeated).await
        };
        Ok(Link::Moving(moving.boxed()))
    }

    fn expire_while_moving(&mut self) {
        self.calls
            .values_mut()
            .for_each(|call| call.retry.note_failure(false));
        self.expire(|_| true);
    }

    /// Fails the chosen calls whose time is over.
    fn expire(&mut self, is_chosen: impl Fn(u64) -> bool) {
        let gateway = &self.request.gateway;
        let expired = self.calls.extract_if(.., |number, call| {
            is_chosen(*number) && call.retry.is_over(&gateway.members)
        });
        for (_, call) in expired {
            let errors = call.retry.errors(&call.text, gateway);
            self.outbox.push((errors.into_text().into(), None));
        }
    }
}
