//! Remembers that a server has failed, and finds out in the background when it is back.

use crate::{race::HEAD_START, rpc::Endpoint, start};
use parking_lot::Mutex;
use praline_chain::ForkPoint;
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// The pause before a probe. It doubles each time a server passes a probe and then fails again.
const PROBE_PAUSE: Duration = Duration::from_secs(1);
const DOUBLINGS_MAX: u32 = 6;

/// Whether a server is known to fail.
#[derive(Debug, Default)]
pub(crate) struct Outage(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The earliest time of the next probe; `None` while the server counts as available.
    next_probe: Option<Instant>,
    /// The number of outages since the server has last served a request.
    count: u32,
}

impl Outage {
    pub(crate) fn is_on(&self) -> bool {
        self.0.lock().next_probe.is_some()
    }

    /// Returns whether the outage is a new one.
    pub(crate) fn begin(&self) -> bool {
        let mut state = self.0.lock();
        if state.next_probe.is_some() {
            return false;
        }
        state.next_probe =
            Some(Instant::now() + PROBE_PAUSE * (1 << state.count.min(DOUBLINGS_MAX)));
        state.count += 1;
        state.count == 1
    }

    pub(crate) fn end(&self) {
        *self.0.lock() = State::default();
    }
}

/// Asks a failed server whether it works again, unless it was asked a moment ago.
pub(crate) fn probe_if_due(endpoint: &Arc<Endpoint>, at: Option<ForkPoint>) {
    match &mut endpoint.outage.0.lock().next_probe {
        Some(due) if *due <= Instant::now() => *due = Instant::now() + PROBE_PAUSE,
        _ => return,
    }
    let endpoint = Arc::clone(endpoint);
    tokio::spawn(timeout(HEAD_START, async move {
        if let Some(at) = at
            && start::check(&endpoint, at).await.is_err()
        {
            return;
        }
        if endpoint.works().await {
            endpoint.outage.0.lock().next_probe = None;
        }
    }));
}
