//! Numbers the attempts to reach a member, and revokes those that the gateway gives up. The
//! member's side is [`crate::server::fence`].
//!
//! *Invariant.* A request is repeated only after its earlier attempt has ended or been revoked.

use super::wire::{Clock, LEASE_TIME, Lease};
use std::{
    hash::{BuildHasher as _, RandomState},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, timeout_at},
};

/// The allowance for clocks that run at slightly different rates.
const LEASE_MARGIN: Duration = Duration::from_millis(100);

/// The attempts at one member.
#[derive(Debug)]
pub(super) struct Attempts {
    count: AtomicU64,
    state: watch::Sender<State>,
    /// Asks for the next probe at once, because it will deliver a revocation.
    pub(super) wants_probe: Notify,
}

#[derive(Debug)]
struct State {
    lease: Lease,
    /// When the lease's clock was received; `None` for a member that has no fence.
    renewed: Option<Instant>,
    /// The number of revocations that the member has got.
    delivered: u64,
    /// Whether the member's port is closed.
    is_stopped: bool,
}

impl Attempts {
    pub(super) fn new() -> Self {
        Self {
            count: AtomicU64::new(0),
            state: watch::Sender::new(State {
                lease: Lease::new(RandomState::new().hash_one(())),
                renewed: None,
                delivered: 0,
                is_stopped: false,
            }),
            wants_probe: Notify::new(),
        }
    }

    pub(super) fn next_number(&self) -> u64 {
        self.count.fetch_add(1, Relaxed)
    }

    pub(super) fn lease(&self) -> Lease {
        self.state.borrow().lease.clone()
    }

    /// Takes the member's answer to a probe that has carried this lease.
    pub(super) fn renew(&self, sent: &Lease, clock: Option<Clock>) {
        self.state.send_modify(|state| {
            state.lease.clock = clock.unwrap_or_default();
            state.renewed = clock.map(|_| Instant::now());
            state.delivered = sent.revocations;
            state.is_stopped = false;
        });
    }

    /// Notes that a probe has failed, and whether its connection was refused.
    pub(super) fn note_failed_probe(&self, is_stopped: bool) {
        self.state
            .send_modify(|state| state.is_stopped = is_stopped);
    }

    /// Revokes an attempt, and waits until it can take no further step. A closed port proves that
    /// only if the attempt `is_disconnected`, because a stopping member finishes its requests.
    pub(super) async fn revoke(&self, attempt: u64, is_disconnected: bool) {
        let mut revocations = 0;
        let mut renewed = None;
        self.state.send_modify(|state| {
            state.lease.revoke(attempt);
            revocations = state.lease.revocations;
            renewed = state.renewed;
        });
        let Some(renewed) = renewed else { return };

        self.wants_probe.notify_one();
        let mut states = self.state.subscribe();
        let ended = states.wait_for(|state| {
            state.delivered >= revocations || (state.is_stopped && is_disconnected)
        });
        drop(timeout_at(renewed + LEASE_TIME + LEASE_MARGIN, ended).await);
    }
}
