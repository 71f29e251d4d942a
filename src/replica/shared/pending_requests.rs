//! Holds the requests that wait for their outcome.
//!
//! *Invariant.* The lock is held for a single map operation, never across an await.

use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_chain::command::Outcome;
use praline_types::RequestId;
use std::collections::HashMap;

/// The requests of this node's clients that are not applied yet.
#[derive(Debug, Default)]
pub(crate) struct PendingRequests(Mutex<HashMap<RequestId, oneshot::Sender<Outcome>>>);

impl PendingRequests {
    /// Registers a request and returns the receiver of its outcome.
    pub(crate) fn register(&self, request: RequestId) -> oneshot::Receiver<Outcome> {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().insert(request, sender);
        receiver
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    pub(crate) fn contains(&self, request: &RequestId) -> bool {
        self.0.lock().contains_key(request)
    }

    /// Removes a request whose client has disconnected.
    pub(crate) fn remove(&self, request: &RequestId) {
        self.0.lock().remove(request);
    }

    /// Resolves all requests that have an outcome.
    pub(crate) fn resolve_done(&self, outcome: impl Fn(&RequestId) -> Option<Outcome>) {
        let mut waiters = self.0.lock();
        let done: Vec<(RequestId, Outcome)> = waiters
            .keys()
            .filter_map(|request| Some((*request, outcome(request)?)))
            .collect();
        for (request, outcome) in done {
            if let Some(waiter) = waiters.remove(&request) {
                // The client may have disconnected.
                let _ = waiter.send(outcome);
            }
        }
    }

    /// Resolves these requests.
    pub(crate) fn resolve(&self, outcomes: Vec<(RequestId, Outcome)>) {
        if outcomes.is_empty() {
            return;
        }
        let mut waiters = self.0.lock();
        for (request, outcome) in outcomes {
            if let Some(waiter) = waiters.remove(&request) {
                // The client may have disconnected.
                let _ = waiter.send(outcome);
            }
        }
    }
}
