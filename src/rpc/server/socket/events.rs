//! Receives the chain's events for a connection with subscriptions.
//!
//! *Invariant.* A connection drains the shared event queue immediately, even while its client does not read. Otherwise
//! the queue would retain every new block for the slowest client. A subscriber that lags too far is disconnected,
//! because a subscription must have no gap. Blocks are shared, so all connections together retain no more than the
//! slowest one.

use crate::{
    context::{journal::Feed, session::Session},
    protocol::{
        block_size::event_bytes,
        limits::Limits,
        response::{Reply, ResponseMemory},
    },
};
use praline_replica::api::ChainEvent;
use praline_types::{ByteBudget, Reservation, memory::BUDGET};
use std::{collections::VecDeque, pin::pin, sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::{Receiver, error::RecvError},
    time::timeout,
};

/// The events of one connection.
#[derive(Debug)]
pub(super) struct Events {
    queue: Receiver<ChainEvent>,
    /// The events that arrived while the connection was sending.
    held: VecDeque<Held>,
    /// The size of the blocks in them.
    held_bytes: usize,
    session: Arc<Session>,
    /// The memory for the events of all connections, without their blocks.
    budget: ByteBudget,
    /// The maximum size of the blocks by which a client may lag, in bytes.
    bytes_max: usize,
    /// The time for which a message may stay unread.
    time_max: Duration,
    /// Whether the connection counts the events, and so needs them even without a subscription.
    is_counting: bool,
}

#[derive(Debug)]
struct Held {
    event: ChainEvent,
    block_bytes: usize,
    _reservation: Reservation,
}

/// The client does not read, or has disconnected.
#[derive(Debug)]
pub(crate) struct Unread;

impl Events {
    pub(super) fn new(
        queue: Receiver<ChainEvent>,
        session: &Arc<Session>,
        budget: &ByteBudget,
        limits: &Limits,
    ) -> Self {
        Self {
            queue,
            held: VecDeque::new(),
            held_bytes: 0,
            session: Arc::clone(session),
            budget: budget.clone(),
            bytes_max: limits.filter_bytes,
            time_max: limits.send,
            is_counting: false,
        }
    }

    /// Takes the events from the journal instead of the chain's queue.
    pub(super) fn follow(&mut self, feed: Feed) -> Result<(), Unread> {
        self.queue = feed.coming;
        self.is_counting = true;
        feed.recorded
            .into_iter()
            .try_for_each(|event| self.hold(event))
    }

    /// Returns the number of events that have arrived.
    pub(super) fn ready(&self) -> usize {
        self.held.len() + self.queue.len()
    }

    /// Returns the next event.
    pub(super) async fn next(&mut self) -> Result<ChainEvent, RecvError> {
        match self.held.pop_front() {
            Some(held) => {
                self.held_bytes -= held.block_bytes;
                Ok(held.event)
            }
            None => self.queue.recv().await,
        }
    }

    /// Reserves the memory of a notification until it is sent. A single log can be megabytes in size.
    pub(super) fn counted(&self, text: Vec<u8>) -> Result<Reply, Unread> {
        let memory = ResponseMemory::new(&self.budget, usize::MAX);
        memory.take_unless_short(text.len()).map_err(|_| Unread)?;
        Ok(Reply::text(text).holding(memory))
    }

    /// Waits until a message is sent, and buffers events in the meantime.
    pub(super) async fn while_sending<T, E>(
        &mut self,
        sending: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Unread> {
        let mut sending = pin!(timeout(self.time_max, sending));
        let mut wanted = pin!(praline_net::memory_wanted());
        let mut is_open = true;
        loop {
            let event = tokio::select! {
                biased;
                sent = &mut sending => return sent.ok().and_then(Result::ok).ok_or(Unread),
                () = &mut wanted => return Err(Unread),
                event = self.queue.recv(), if is_open => event,
            };
            match event {
                Err(RecvError::Closed) => is_open = false,
                _ if !self.is_counting && !self.session.is_subscribed() => {}
                Ok(event) => self.hold(event)?,
                Err(RecvError::Lagged(_)) => return Err(Unread),
            }
        }
    }

    fn hold(&mut self, event: ChainEvent) -> Result<(), Unread> {
        let block_bytes = event_bytes(&event);
        self.held_bytes += block_bytes;
        // A single block may exceed the limit.
        if self.held_bytes > BUDGET.kept_bytes(self.bytes_max) && self.held_bytes > block_bytes {
            return Err(Unread);
        }
        let reservation = self.budget.reserve(size_of::<Held>()).ok_or(Unread)?;
        self.held.push_back(Held {
            event,
            block_bytes,
            _reservation: reservation,
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests;
