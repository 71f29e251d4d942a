//! Backs off between failed requests, and decides when to give up.

use super::Endpoint;
use crate::Options;
use crate::fault::{Fault, Kind, NO_STATE, says};
use praline_replica::upstream::UpstreamError;
use std::{sync::atomic::Ordering::Relaxed, time::Duration};

/// The retries for a server that has served before and takes no connection, unless more than the default are asked for. They
/// end before the ten seconds for which viem waits.
const GONE_RETRIES: u32 = 3;
/// The number of units that most providers charge for a read.
const UNITS_PER_CALL: u64 = 20;
/// The longest pause before a retry.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// How many times shorter the pauses are for a server that lacks a block. It catches up soon, or never.
const BEHIND_SPEED: u32 = 4;
/// The number of requests in one attempt at a missing block. Behind a load balancer, each may meet another server.
const BEHIND_REQUESTS: u32 = 8;

/// The attempts since the last result.
pub(super) struct Tries<'a> {
    endpoint: &'a Endpoint,
    count: u32,
    /// The requests that have met a server without the block.
    behind: u32,
    pause: Duration,
    /// [`Endpoint::served`] before the last attempt.
    served: usize,
}

impl<'a> Tries<'a> {
    pub(super) fn new(endpoint: &'a Endpoint) -> Self {
        Self {
            endpoint,
            count: 0,
            behind: 0,
            pause: endpoint.options.backoff,
            served: endpoint.served.load(Relaxed),
        }
    }

    /// Handles a request with some results. The other calls are sent at once, unless the provider requests a pause.
    pub(super) async fn after_progress(&self, fault: &Fault) {
        if fault.kind == Kind::Limit {
            self.pause(fault).await;
        }
    }

    /// Pauses without counting an attempt.
    pub(super) async fn pause(&self, fault: &Fault) {
        self.sleep(fault.after.unwrap_or(self.pause)).await;
    }

    /// Handles a batch without results. A smaller one is sent at once; only a timeout or a pause counts as an attempt.
    pub(super) async fn after_batch(&mut self, fault: &Fault) {
        self.count += u32::from(fault.kind == Kind::Slow || fault.after.is_some());
        if let Some(pause) = fault.after {
            self.sleep(pause).await;
        }
    }

    /// Handles a single call without a result: pauses, or returns its error.
    pub(super) async fn after_call(&mut self, fault: &Fault) -> Result<(), UpstreamError> {
        let endpoint = self.endpoint;
        if matches!(fault.kind, Kind::Denied | Kind::Lasting) {
            return Err(endpoint.error(fault));
        }
        // Other lists have used up the provider's limit, so this one only waits for its turn.
        let served = endpoint.served.load(Relaxed);
        if std::mem::replace(&mut self.served, served) != served && fault.kind == Kind::Limit {
            self.after_progress(fault).await;
            return Ok(());
        }
        let is_behind = fault.kind == Kind::Behind;
        let pause = self.pause
            / if is_behind {
                BEHIND_SPEED * BEHIND_REQUESTS
            } else {
                1
            };
        // A pruned state does not come back, and its error must arrive before the client's timeout.
        if is_behind && endpoint.options.retries > 0 && !says(&fault.reason, NO_STATE) {
            self.behind += 1;
            if !self.behind.is_multiple_of(BEHIND_REQUESTS) {
                self.sleep(pause).await;
                return Ok(());
            }
        }
        self.count += 1;
        let is_gone = fault.kind == Kind::Down
            && served > 0
            && endpoint.options.retries <= Options::default().retries;
        let retries = endpoint
            .options
            .retries
            .min(if is_gone { GONE_RETRIES } else { u32::MAX });
        let is_absent = fault.kind == Kind::Down && served == 0 && !endpoint.may_start_late;
        if self.count > retries || is_absent || endpoint.is_failing.load(Relaxed) {
            endpoint.is_failing.fetch_or(!is_behind, Relaxed);
            return Err(self.last_error(fault));
        }
        if self.count >= 2 {
            endpoint.failed_again.notify_waiters();
        }
        if self.count == 2 && !is_behind {
            let reason = endpoint.redacted(&fault.reason);
            tracing::warn!(host = %endpoint.url, reason, "the upstream node does not respond; retrying");
        }
        self.sleep(fault.after.unwrap_or(pause)).await;
        self.pause = self.pause.saturating_mul(2);
        Ok(())
    }

    fn last_error(&self, fault: &Fault) -> UpstreamError {
        if fault.kind == Kind::Behind || fault.kind == Kind::Unknown && fault.error.is_some() {
            return self.endpoint.error(fault);
        }
        let (tries, reason) = (self.count, self.endpoint.redacted(&fault.reason));
        let times = if tries == 1 { "try" } else { "tries" };
        self.endpoint.failed(format!(
            "{reason} ({tries} {times}); try again later, or use another URL (`--fork-url`, `anvil_setRpcUrl`)"
        ))
    }

    /// Pauses, at least until the provider has refilled the compute units of one call.
    async fn sleep(&self, pause: Duration) {
        let units = self.endpoint.options.compute_units;
        let refill = units.map_or(0, |units| 1000 * UNITS_PER_CALL / units.max(1));
        let pause = pause.max(Duration::from_millis(refill));
        tokio::time::sleep(pause.min(PAUSE_MAX)).await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    /// Returns the virtual time after which a call with the default options gives up.
    async fn patience(reason: &str) -> Duration {
        let endpoint = Endpoint::new("http://127.0.0.1:1".parse().unwrap(), Options::default());
        let (mut tries, start) = (Tries::new(&endpoint), tokio::time::Instant::now());
        while tries
            .after_call(&Fault::new(Kind::Behind, reason))
            .await
            .is_ok()
        {}
        start.elapsed()
    }

    /// Each of three members asks by hash and by number, and viem waits for ten seconds.
    #[tokio::test(start_paused = true)]
    async fn a_pruned_state_is_reported_soon_and_a_lag_is_waited_for() {
        assert!(6 * patience("missing trie node").await < Duration::from_secs(10));
        assert!(patience("header not found").await > Duration::from_secs(7));
    }
}
