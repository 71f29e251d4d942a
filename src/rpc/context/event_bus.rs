//! Passes the events of a chain to its filters and subscriptions.

use praline_replica::api::ChainEvent;
use std::sync::{Arc, OnceLock};
use tokio::sync::broadcast::{Receiver, Sender};

/// The number of a branch's events that a subscriber may be behind: more than the transactions of a full block.
const BRANCH_EVENTS_MAX: usize = 4_096;

/// The events of a chain. Clones share them.
///
/// A channel takes all its memory at once, and most branches never have a subscriber. So the default makes its channel
/// for the first one.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventBus(Arc<OnceLock<Sender<ChainEvent>>>);

impl From<Sender<ChainEvent>> for EventBus {
    fn from(channel: Sender<ChainEvent>) -> Self {
        Self(Arc::new(channel.into()))
    }
}

impl EventBus {
    /// Returns the events from now on.
    pub(crate) fn subscribe(&self) -> Receiver<ChainEvent> {
        let channel = self.0.get_or_init(|| Sender::new(BRANCH_EVENTS_MAX));
        channel.subscribe()
    }

    /// Passes an event to the subscribers.
    pub(crate) fn send(&self, event: ChainEvent) {
        if let Some(channel) = self.0.get() {
            // There may be none.
            let _ = channel.send(event);
        }
    }
}
