//! How long a pruning chain remembers the outcome of a write, so that a repeat does not act again.

/// A proxy may repeat a request at another member for at least this long.
const RETENTION_MS_MIN: u64 = 10_000;

/// Returns the shortest time for which outcomes are kept, given the time limit of a write.
pub(crate) fn retention_ms(timeout_ms: u64) -> u64 {
    RETENTION_MS_MIN.max(timeout_ms.saturating_mul(2))
}
