//! Serves `eth_subscribe("cluster")`: sends the result of `cluster_status` whenever it changes.
//!
//! *Invariants.* The state is polled only while there are subscriptions. A client gets the current state immediately,
//! then at most one message per [`PERIOD`], each with a newer state. Intermediate states are skipped.

use crate::protocol::format::Json;
use std::{future::pending, sync::Arc, time::Duration};
use tokio::sync::watch;

/// The polling interval, which is also the minimum interval between messages.
pub(crate) const PERIOD: Duration = Duration::from_millis(50);

/// Watches the state of the cluster.
#[derive(Debug, Default)]
pub(crate) struct ClusterWatch {
    state: watch::Sender<Option<Arc<Json>>>,
    /// Each subscription holds a clone, so the reference count shows whether there are any.
    subscribed: Arc<()>,
}

/// One connection's receiver of cluster states.
#[derive(Debug)]
pub(crate) struct ClusterStates(watch::Receiver<Option<Arc<Json>>>);

impl ClusterWatch {
    /// Registers a subscription, which lasts until the returned value is dropped.
    pub(crate) fn subscription(&self) -> Arc<()> {
        Arc::clone(&self.subscribed)
    }

    /// Returns a receiver of states for a connection that supports subscriptions.
    pub(crate) fn states(&self) -> ClusterStates {
        ClusterStates(self.state.subscribe())
    }

    /// Reads the state with `read`, if there are subscriptions, and publishes a change. The caller repeats this every
    /// [`PERIOD`] while it returns `true`.
    pub(crate) fn update(&self, read: impl FnOnce() -> Json) -> bool {
        let is_subscribed = Arc::strong_count(&self.subscribed) > 1;
        let state = is_subscribed.then(|| Arc::new(read()));
        self.state.send_if_modified(|known| {
            let is_new = *known != state;
            *known = state;
            is_new
        });
        is_subscribed
    }
}

impl ClusterStates {
    /// Waits for a new state.
    pub(crate) async fn next(&mut self) -> Arc<Json> {
        loop {
            if self.0.changed().await.is_err() {
                // The server has stopped, so the connection is about to close.
                pending::<()>().await;
            }
            if let Some(state) = self.0.borrow_and_update().clone() {
                return state;
            }
        }
    }

    /// Returns the state if the connection has not received it.
    pub(crate) fn take(&mut self) -> Option<Arc<Json>> {
        if !self.0.has_changed().unwrap_or_default() {
            return None;
        }
        self.0.borrow_and_update().clone()
    }

    /// Makes [`Self::next`] return the current state again.
    pub(crate) fn resend(&mut self) {
        self.0.mark_changed();
    }
}
