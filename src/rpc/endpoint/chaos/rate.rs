//! Counts calls against a provider's rate limit. Time is an argument.

use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The recent calls of a provider.
#[derive(Debug, Default)]
pub(super) struct RateLimiter {
    /// The start of the current second, and the calls since then.
    window: Option<(Duration, u64)>,
    /// The time at which the token bucket is full again.
    full_at: Duration,
}

impl RateLimiter {
    /// Counts a call, and returns whether it is within the limit. With `burst_seconds`, the limit is a token bucket
    /// that holds that many seconds of calls. Otherwise each second is counted separately.
    pub(super) fn admit(
        &mut self,
        per_second: u64,
        burst_seconds: Option<u64>,
        now: Duration,
    ) -> bool {
        if let Some(seconds) = burst_seconds {
            let refill = Duration::from_nanos(1_000_000_000 / per_second.max(1));
            let full_at = self.full_at.max(now) + refill;
            let has_token = full_at <= now + Duration::from_secs(seconds);
            if has_token {
                self.full_at = full_at;
            }
            return has_token;
        }
        let current = self.window.filter(|(start, _)| now < *start + SECOND);
        let (start, calls) = current.unwrap_or((now, 0));
        self.window = Some((start, calls + 1));
        calls < per_second
    }
}
