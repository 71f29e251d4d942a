//! Passes the events of a chain to its subscriptions.

use parking_lot::Mutex;
use praline_replica::api::ChainEvent;
use std::sync::Arc;
use tokio::sync::broadcast::{Receiver, Sender};

/// How many events a branch's subscriber may lag behind. Exceeds the number of transactions in a full block.
const BRANCH_EVENTS_MAX: usize = 4_096;
/// The memory of a channel's slot beside its event.
const SLOT_BYTES: usize = 32;

/// The events of a chain. Clones share them.
///
/// A broadcast channel allocates its whole capacity up front, and most branches never have a subscriber. So a default
/// bus creates its channel on the first subscription.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventBus(Arc<Mutex<Option<Sender<ChainEvent>>>>);

impl From<Sender<ChainEvent>> for EventBus {
    fn from(channel: Sender<ChainEvent>) -> Self {
        Self(Arc::new(Mutex::new(Some(channel))))
    }
}

impl EventBus {
    /// Subscribes to future events.
    pub(crate) fn subscribe(&self) -> Receiver<ChainEvent> {
        let mut channel = self.0.lock();
        let channel = channel.get_or_insert_with(|| Sender::new(BRANCH_EVENTS_MAX));
        channel.subscribe()
    }

    /// Passes an event to the subscribers.
    pub(crate) fn send(&self, event: ChainEvent) {
        if let Some(channel) = &*self.0.lock() {
            // Sending fails if there are no subscribers, which is fine.
            let _ = channel.send(event);
        }
    }

    /// Frees the channel of a branch whose subscribers have left.
    pub(crate) fn free_unused(&self) {
        let mut channel = self.0.lock();
        channel.take_if(|channel| channel.receiver_count() == 0);
    }

    /// Returns the memory of a branch's channel, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let channels = usize::from(self.0.lock().is_some());
        channels * BRANCH_EVENTS_MAX * (size_of::<ChainEvent>() + SLOT_BYTES)
    }
}
