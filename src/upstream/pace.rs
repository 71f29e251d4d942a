//! Enforces a minimum interval between two requests to one server.
//!
//! *Invariant.* A request takes its time slot when it begins, so one that is dropped during the wait delays no other.

use std::time::Duration;
use tokio::{sync::Mutex, time::Instant};

/// The time at which the next request may begin.
#[derive(Debug, Default)]
pub(crate) struct Pace(Mutex<Option<Instant>>);

impl Pace {
    /// Waits until a request may begin, and delays the next one by the interval of that moment.
    pub(crate) async fn wait(&self, interval: impl Fn() -> Duration) {
        let mut next = self.0.lock().await;
        let now = Instant::now();
        let at = next.unwrap_or(now).max(now);
        if at > now {
            tokio::time::sleep_until(at).await;
        }
        *next = Some(at + interval());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    #[tokio::test]
    async fn a_dropped_request_takes_no_time_slot() {
        let (pace, interval) = (Pace::default(), Duration::from_hours(1));
        pace.wait(|| interval).await;
        let next = *pace.0.lock().await;
        assert!(pace.wait(|| interval).now_or_never().is_none());
        assert_eq!(*pace.0.lock().await, next);
    }
}
