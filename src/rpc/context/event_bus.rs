//! Passes the events of a chain to its filters and subscriptions.

use praline_replica::api::ChainEvent;
use std::sync::{Arc, OnceLock};
use tokio::sync::broadcast::{Receiver, Sender};

/// How many events a branch's subscriber may lag behind. Exceeds the number of transactions in a full block.
const BRANCH_EVENTS_MAX: usize = 4_096;

/// The events of a chain. Clones share them.
///
/// A broadcast channel allocates its whole capacity up front, and most branches never have a subscriber. So a default
/// bus creates its channel on the first subscription.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventBus(Arc<OnceLock<Sender<ChainEvent>>>);

impl From<Sender<ChainEvent>> for EventBus {
    fn from(channel: Sender<ChainEvent>) -> Self {
        Self(Arc::new(channel.into()))
    }
}

impl EventBus {
    /// Subscribes to future events.
    pub(crate) fn subscribe(&self) -> Receiver<ChainEvent> {
        let channel = self.0.get_or_init(|| Sender::new(BRANCH_EVENTS_MAX));
        channel.subscribe()
    }

    /// Passes an event to the subscribers.
    pub(crate) fn send(&self, event: ChainEvent) {
        if let Some(channel) = self.0.get() {
            // Sending fails if there are no subscribers, which is fine.
            let _ = channel.send(event);
        }
    }
}
