//! Sends the notifications of a connection, in the node's [`EventOrder`].

use super::{
    connection::{End, Transport},
    events::Events,
};
use crate::{
    context::session::{Session, Subscription},
    endpoint::{
        Endpoint,
        layer::{Closed, SocketFault},
    },
    protocol::{conventions::EventOrder, response::Reply},
};
use praline_replica::api::ChainEvent;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::error::RecvError,
    time::{Instant, sleep_until},
};

/// The longest time that a block waits for a response, because the running call may be a long read.
const HOLD_MAX: Duration = Duration::from_secs(1);

type Subscriptions = Arc<Vec<Subscription>>;

pub(super) struct Notifier<'a> {
    endpoint: &'a Endpoint,
    session: &'a Session,
    order: EventOrder,
    /// The subscriptions at the start of the running calls, whose ids the client has. `None` while
    /// no call runs, and if the order does not matter.
    announced: Option<Subscriptions>,
    /// The block that waits for a response, with its subscribers and the end of the wait.
    held: Option<(ChainEvent, Subscriptions, Instant)>,
}

impl<'a> Notifier<'a> {
    pub(super) fn new(endpoint: &'a Endpoint, session: &'a Session) -> Self {
        Self {
            endpoint,
            session,
            order: endpoint.node().conventions.event_order,
            announced: None,
            held: None,
        }
    }

    pub(super) fn set_has_calls(&mut self, has_calls: bool) {
        if !has_calls {
            self.announced = None;
        } else if self.order != EventOrder::Any {
            self.announced
                .get_or_insert_with(|| self.session.subscriptions());
        }
    }

    /// Sends a response between its events. They cannot precede it if a subscription has just
    /// begun.
    pub(super) async fn respond(
        &mut self,
        to: &mut impl Transport,
        events: &mut Events,
        reply: Reply,
    ) -> Result<(), End> {
        let mut notified = Ok(());
        for _ in 0..self.announced.as_ref().map_or(0, |_| events.ready()) {
            let is_current =
                |announced: &Subscriptions| Arc::ptr_eq(announced, &self.session.subscriptions());
            if notified.is_err()
                || !self.announced.as_ref().is_some_and(is_current)
                || events.ready() == 0
            {
                break;
            }
            let event = events.next().await;
            notified = self.notify(to, events, event).await;
        }
        // A read may have seen the held block, and a client that has a receipt expects its events.
        if notified.is_ok() && !reply.is_of_write {
            notified = self.send_held(to, events).await;
        }
        events.while_sending(to.send(reply)).await?;
        notified?;
        self.send_held(to, events).await
    }

    /// Resolves when a held block has waited long enough.
    pub(super) async fn held_too_long(&self) {
        match &self.held {
            Some((.., end)) => sleep_until(*end).await,
            None => std::future::pending().await,
        }
    }

    pub(super) async fn send_held(
        &mut self,
        to: &mut impl Transport,
        events: &mut Events,
    ) -> Result<(), End> {
        match self.held.take() {
            Some((event, subscriptions, _)) => self.send(to, events, &event, &subscriptions).await,
            None => Ok(()),
        }
    }

    /// Sends the messages of all subscriptions for an event, or holds them for the next response.
    pub(super) async fn notify(
        &mut self,
        to: &mut impl Transport,
        events: &mut Events,
        event: Result<ChainEvent, RecvError>,
    ) -> Result<(), End> {
        let event = match event {
            Err(RecvError::Closed) => return Err(End::Stopping),
            _ if !self.session.is_subscribed() => return Ok(()),
            // A subscription must not have a gap. After a disconnect, the client can read the state
            // again.
            Ok(ChainEvent::Replaced) => return Err(End::Skipped),
            Ok(event) if self.session.has_gap(&event) => return Err(End::Pruned),
            Err(RecvError::Lagged(_)) => return Err(End::Lagged),
            Ok(event) => event,
        };
        match self.endpoint.event(&event) {
            Some(SocketFault::Close) => return Err(End::Closed(Closed::Injected)),
            Some(SocketFault::Mute) => self.session.mute(),
            None => {}
        }
        let (subscriptions, is_block) = (
            self.session.subscriptions(),
            matches!(event, ChainEvent::Block(_)),
        );
        if is_block || matches!(event, ChainEvent::Removed(_)) {
            self.send_held(to, events).await?;
        }
        if is_block && self.announced.is_some() && self.order == EventOrder::LastBlockAfterResponse
        {
            self.held = Some((event, subscriptions, Instant::now() + HOLD_MAX));
            return Ok(());
        }
        self.send(to, events, &event, &subscriptions).await
    }

    async fn send(
        &self,
        to: &mut impl Transport,
        events: &mut Events,
        event: &ChainEvent,
        subscriptions: &[Subscription],
    ) -> Result<(), End> {
        let mut ordered = Vec::from_iter(subscriptions);
        if self.order == EventOrder::LastBlockAfterResponse {
            ordered.sort_by_key(|subscription| subscription.is_about_heads());
        }
        for subscription in ordered {
            let messages = subscription.messages(event, self.endpoint.context());
            send_all(
                to,
                events,
                messages.inspect(|message| self.endpoint.notified(message)),
            )
            .await?;
            // Matching a block with many logs takes time, even without a result.
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

pub(super) async fn send_all(
    to: &mut impl Transport,
    events: &mut Events,
    messages: impl Iterator<Item = Vec<u8>>,
) -> Result<(), End> {
    for message in messages {
        let reply = events.counted(message).or(Err(End::EventsUnread))?;
        events.while_sending(to.send(reply)).await?;
    }
    Ok(())
}
