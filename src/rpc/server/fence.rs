//! Keeps a member from working on an attempt that its gateway has given up.
//!
//! Each probe returns a reading of this member's clock. The gateway sends its latest reading back
//! with every probe and attempt, in a [`Lease`] that also names the attempts that it has revoked.
//! It repeats an attempt elsewhere only after this member has got the revocation, or after the last
//! reading that lacked it has become too old.
//!
//! *Invariant.* An attempt takes a step only while a lease with a fresh reading has not revoked it.
//! This also stops an attempt that arrived in time, but was then held up by a queue or a freeze.

use super::{
    gateway::wire::{self, Clock, LEASE_TIME, Lease, Ticket},
    shared::stopped,
};
use hyper::{HeaderMap, Request};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    future::poll_fn,
    pin::pin,
    task::Poll,
    time::{Duration, Instant, SystemTime},
};
use tokio::{sync::watch, time::timeout};

/// The number of gateways from which those without a running attempt are forgotten.
const GATEWAYS_MAX: usize = 1024;
/// How long an attempt waits for a silent gateway to renew its lease. It may be holding permits
/// that other callers need, and the gateway repeats an attempt that it still wants.
const RENEWAL_WAIT: Duration = Duration::from_secs(5);

/// The newest lease of each gateway.
#[derive(Debug)]
pub(super) struct Leases {
    started: Instant,
    by_holder: Mutex<HashMap<u64, watch::Sender<Lease>>>,
    stop: watch::Receiver<bool>,
}

/// Decides whether one attempt may go on.
#[derive(Clone, Debug)]
pub(super) struct Fence {
    ticket: Ticket,
    /// Whether the attempt's own lease was still fresh on arrival.
    pub(super) is_in_time: bool,
    lease: watch::Receiver<Lease>,
    started: Instant,
    stop: watch::Receiver<bool>,
}

impl Leases {
    pub(super) fn new(stop: watch::Receiver<bool>) -> Self {
        Self {
            started: Instant::now(),
            by_holder: Mutex::default(),
            stop,
        }
    }

    pub(super) fn clock(&self) -> Clock {
        read_clock(self.started)
    }

    /// Takes the lease of a gateway's request, and returns a fence unless the request is a probe.
    pub(super) fn enter(&self, headers: &HeaderMap) -> Option<Fence> {
        // Most requests have a few headers and no lease, so this is cheaper than hashing the name.
        if headers.keys().all(|name| name != wire::LEASE) {
            return None;
        }

        let received: Lease = wire::from_header(headers, wire::LEASE)?;
        let is_in_time = is_fresh(received.clock, self.started);

        let mut by_holder = self.by_holder.lock();
        if by_holder.len() >= GATEWAYS_MAX && !by_holder.contains_key(&received.holder) {
            by_holder.retain(|_, lease| lease.receiver_count() > 0);
        }
        let lease = by_holder.entry(received.holder).or_default();
        lease.send_if_modified(|known| {
            let is_renewal = received.revocations == known.revocations
                && is_in_time
                && (received.clock.uptime_ms > known.clock.uptime_ms
                    || !is_fresh(known.clock, self.started));
            let is_newer = is_renewal || received.revocations > known.revocations;
            if is_newer {
                *known = received;
            }
            is_newer
        });

        Some(Fence {
            ticket: wire::from_header(headers, wire::TICKET)?,
            is_in_time,
            lease: lease.subscribe(),
            started: self.started,
            stop: self.stop.clone(),
        })
    }
}

impl Fence {
    /// Returns whether the gateway has said that it no longer wants the attempt.
    pub(super) fn is_revoked(&self) -> bool {
        self.lease.borrow().has_revoked(self.ticket.attempt)
    }

    fn is_open(&self) -> bool {
        let lease = self.lease.borrow();
        !lease.has_revoked(self.ticket.attempt) && is_fresh(lease.clock, self.started)
    }

    /// Runs `work`, and pauses it while the lease is too old, so that a slow request outlasts a
    /// hiccup. Returns `None` if the attempt has been given up.
    pub(super) async fn guard<T>(mut self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            let step = poll_fn(|context| {
                if self.is_open() {
                    work.as_mut().poll(context).map(Some)
                } else {
                    Poll::Ready(None)
                }
            });
            if let Some(result) = step.await {
                return Some(result);
            }

            let attempt = self.ticket.attempt;
            let started = self.started;
            let is_decided =
                |lease: &Lease| lease.has_revoked(attempt) || is_fresh(lease.clock, started);
            let has_news = tokio::select! {
                news = timeout(RENEWAL_WAIT, self.lease.wait_for(is_decided)) => matches!(news, Ok(Ok(_))),
                () = stopped(&mut self.stop) => false,
            };
            if !has_news || self.is_revoked() {
                return None;
            }
        }
    }
}

/// Returns the ticket of a fenced request, or one that asks for nothing.
pub(super) fn ticket_of<B>(request: &Request<B>) -> Ticket {
    let fence = request.extensions().get::<Fence>();
    fence.map_or_default(|fence| fence.ticket)
}

fn read_clock(started: Instant) -> Clock {
    let in_ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    Clock {
        uptime_ms: in_ms(started.elapsed()),
        unix_ms: in_ms(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()),
    }
}

/// Returns whether both clocks call a reading recent. After a jump of the wall clock, attempts
/// therefore wait for the next probe.
fn is_fresh(reading: Clock, started: Instant) -> bool {
    let is_recent = |then_ms, now_ms: u64| {
        let age_ms = now_ms.checked_sub(then_ms);
        age_ms.is_some_and(|age_ms| Duration::from_millis(age_ms) < LEASE_TIME)
    };
    let now = read_clock(started);
    is_recent(reading.uptime_ms, now.uptime_ms) && is_recent(reading.unix_ms, now.unix_ms)
}

#[cfg(test)]
mod tests;
