#![allow(clippy::unwrap_used)]

use super::*;
use futures::{FutureExt as _, poll};

/// Returns the leases of a member that has run for a while, and a fresh lease for it.
fn member(stop: &watch::Sender<bool>) -> (Leases, Lease) {
    let mut leases = Leases::new(stop.subscribe());
    leases.started -= Duration::from_secs(5);
    let mut lease = Lease::new(7);
    lease.clock = leases.clock();
    (leases, lease)
}

fn enter(leases: &Leases, lease: &Lease, attempt: u64) -> Fence {
    let ticket = Ticket {
        attempt,
        ..Ticket::default()
    };
    let headers = [
        (wire::LEASE, wire::to_header(lease)),
        (wire::TICKET, wire::to_header(&ticket)),
    ];
    leases.enter(&HeaderMap::from_iter(headers)).unwrap()
}

#[test]
fn a_reading_is_stale_if_either_clock_says_so() {
    let (leases, fresh) = member(&watch::Sender::default());
    assert!(enter(&leases, &fresh, 1).is_in_time);
    for (uptime_ms, unix_ms) in [(-1_400, 0), (0, -1_400), (60_000, 0), (0, 60_000)] {
        let mut lease = fresh.clone();
        lease.clock.uptime_ms = lease.clock.uptime_ms.saturating_add_signed(uptime_ms);
        lease.clock.unix_ms = lease.clock.unix_ms.saturating_add_signed(unix_ms);
        assert!(!enter(&leases, &lease, 1).is_in_time, "{lease:?}");
    }
}

#[test]
fn a_revocation_outlasts_a_late_lease_and_spares_other_attempts() {
    let (leases, earlier) = member(&watch::Sender::default());
    let mut lease = earlier.clone();
    lease.revoke(2);
    assert!(enter(&leases, &lease, 1).is_open());
    assert!(!enter(&leases, &earlier, 2).is_open());

    (3..100).for_each(|attempt| lease.revoke(attempt));
    assert!(enter(&leases, &lease, 100).is_open());
    assert!((2..100).all(|attempt| enter(&leases, &earlier, attempt).is_revoked()));
}

#[tokio::test]
async fn work_pauses_without_a_fresh_lease_until_the_gateway_decides() {
    let stop = watch::Sender::default();
    let (leases, mut lease) = member(&stop);
    lease.clock = Clock::default();
    let mut wanted = enter(&leases, &lease, 1).guard(async { "done" }).boxed();
    let mut unwanted = enter(&leases, &lease, 2).guard(async { "done" }).boxed();
    assert!(poll!(&mut wanted).is_pending() && poll!(&mut unwanted).is_pending());

    lease.revoke(2);
    lease.clock = leases.clock();
    enter(&leases, &lease, 3);
    assert_eq!((wanted.await, unwanted.await), (Some("done"), None));
}

#[test]
fn only_idle_gateways_are_forgotten() {
    let (leases, mut lease) = member(&watch::Sender::default());
    let running = enter(&leases, &lease, 1);
    for holder in 100..3_000 {
        enter(&leases, &Lease::new(holder), 1);
    }
    assert!(leases.by_holder.lock().len() <= GATEWAYS_MAX);

    lease.revoke(1);
    enter(&leases, &lease, 2);
    assert!(running.is_revoked());
}
