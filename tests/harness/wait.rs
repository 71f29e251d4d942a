//! Polls for conditions that no event signals.

use super::process::PATIENCE;
use std::time::{Duration, Instant};

/// The pause between two checks.
const INTERVAL: Duration = Duration::from_millis(10);

/// Returns whether a condition becomes true within [`PATIENCE`].
#[must_use]
pub(crate) async fn eventually(condition: impl AsyncFnMut() -> bool) -> bool {
    eventually_before(Instant::now() + PATIENCE, condition).await
}

/// Returns whether a condition becomes true before a deadline. It is checked at least once, and a check is not
/// cancelled.
#[must_use]
pub(crate) async fn eventually_before(
    deadline: Instant,
    mut condition: impl AsyncFnMut() -> bool,
) -> bool {
    while !condition().await {
        if Instant::now() >= deadline {
            return false;
        }
        tokio::time::sleep(INTERVAL).await;
    }
    true
}
