//! Sends the notifications of a connection, in the node's [`EventOrder`].

use super::{
    connection::{End, Transport},
    events::Events,
    movable::Served,
};
use crate::{
    context::{
        journal::Feed,
        session::{Session, Subscription},
    },
    endpoint::{
        Endpoint,
        layer::{Closed, SocketFault},
    },
    protocol::{conventions::EventOrder, response::Reply},
    server::gateway::wire::{Note, Position, last_line},
};
use praline_replica::api::ChainEvent;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::error::RecvError,
    time::{Instant, sleep_until},
};

/// The longest time that a block waits for a response, because the running call may be a long read.
const HOLD_MAX: Duration = Duration::from_secs(1);
/// The longest time until a gateway learns that its subscriptions have passed an event.
const PROGRESS_DELAY: Duration = Duration::from_millis(250);

type Subscriptions = Arc<Vec<Subscription>>;

pub(super) struct Notifier<'a> {
    endpoint: &'a Endpoint,
    session: &'a Session,
    order: EventOrder,
    /// The subscriptions at the start of the running calls, whose ids the client has. `None` while
    /// no call runs, and if the order does not matter.
    announced: Option<Subscriptions>,
    /// The block that waits for a response, with its subscribers and the end of the wait.
    held: Option<(ChainEvent, Option<Position>, Subscriptions, Instant)>,
    /// The position of the next event, if the client is a gateway.
    position: Option<Position>,
    progress_due: Option<Instant>,
}

impl<'a> Notifier<'a> {
    pub(super) fn new(endpoint: &'a Endpoint, session: &'a Session) -> Self {
        Self {
            endpoint,
            session,
            order: endpoint.node().conventions.event_order,
            announced: None,
            held: None,
            position: None,
            progress_due: None,
        }
    }

    /// Numbers the events of a feed for a gateway, and confirms the feed's start.
    pub(super) async fn follow(
        &mut self,
        to: &mut impl Transport,
        events: &mut Events,
        feed: Feed,
    ) -> Result<(), End> {
        self.position = Some(Position {
            after: feed.after,
            ..Position::default()
        });
        events.follow(feed)?;
        self.send_progress(to, events).await
    }

    /// Returns the position of an event, and moves past it.
    fn count(&mut self, event: &ChainEvent) -> Option<Position> {
        let position = self.position?;
        if self.progress_due.is_none() && self.session.is_subscribed() {
            self.progress_due = Some(Instant::now() + PROGRESS_DELAY);
        }
        self.position.replace(match event {
            ChainEvent::Entry(entry) => Position {
                after: entry.index,
                ..Position::default()
            },
            _ => Position {
                event: position.event + 1,
                ..position
            },
        })
    }

    /// Returns the position of the first event whose messages are not sent.
    fn first_unsent(&self) -> Option<Position> {
        self.held
            .as_ref()
            .map_or(self.position, |(_, position, ..)| *position)
    }

    pub(super) async fn progress_due(&self) {
        match self.progress_due {
            Some(due) => sleep_until(due).await,
            None => std::future::pending().await,
        }
    }

    pub(super) async fn send_progress(
        &mut self,
        to: &mut impl Transport,
        events: &mut Events,
    ) -> Result<(), End> {
        self.progress_due = None;
        self.send_unordered(to, events, std::iter::once(Vec::new()))
            .await
    }

    /// Sends messages that belong to no event of the chain.
    pub(super) async fn send_unordered(
        &self,
        to: &mut impl Transport,
        events: &mut Events,
        messages: impl Iterator<Item = Vec<u8>>,
    ) -> Result<(), End> {
        let noted = |message| (message, self.first_unsent().map(Note::Progress));
        send_all(to, events, messages.map(noted)).await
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
        mut reply: Reply,
        served: Option<Served>,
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
        if let Some((served, position)) = served.zip(self.first_unsent()) {
            reply.write(&last_line(&served.note(position)));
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
            Some((event, position, subscriptions, _)) => {
                self.send(to, events, &event, position, &subscriptions)
                    .await
            }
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
        let position = event.as_ref().ok().and_then(|event| self.count(event));
        let event = match event {
            Err(_) if self.position.is_some() => return Err(End::Move),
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
            self.held = Some((event, position, subscriptions, Instant::now() + HOLD_MAX));
            return Ok(());
        }
        self.send(to, events, &event, position, &subscriptions)
            .await
    }

    async fn send(
        &self,
        to: &mut impl Transport,
        events: &mut Events,
        event: &ChainEvent,
        position: Option<Position>,
        subscriptions: &[Subscription],
    ) -> Result<(), End> {
        let mut ordered = Vec::from_iter(subscriptions);
        if self.order == EventOrder::LastBlockAfterResponse {
            ordered.sort_by_key(|subscription| subscription.is_about_heads());
        }
        for subscription in ordered {
            let messages = subscription.messages(event, self.endpoint.context());
            let noted = messages.zip(0..).map(|(text, message)| {
                self.endpoint.notified(&text);
                let note =
                    |event| Note::Event(subscription.id.clone(), Position { message, ..event });
                (text, position.map(note))
            });
            send_all(to, events, noted).await?;
            // Matching a block with many logs takes time, even without a result.
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

async fn send_all(
    to: &mut impl Transport,
    events: &mut Events,
    messages: impl Iterator<Item = (Vec<u8>, Option<Note>)>,
) -> Result<(), End> {
    for (mut message, note) in messages {
        if let Some(note) = note {
            message.extend(last_line(&note));
        }
        let reply = events.counted(message).or(Err(End::EventsUnread))?;
        events.while_sending(to.send(reply)).await?;
    }
    Ok(())
}
