//! How long a pruning chain remembers the outcome of a write, so that a repeat does not act again.
//!
//! Only the leader reads this time, and its log entry says how many outcomes to keep. Members of
//! different versions therefore keep the same ones.

use praline_types::failpoint::{self, Failpoint};

/// When a cut link returns, TCP delivers requests that a proxy has repeated minutes ago.
const RETENTION_MS_MIN: u64 = 600_000;

/// Returns the shortest time for which outcomes are kept, given the time limit of a write.
pub(crate) fn retention_ms(timeout_ms: u64) -> u64 {
    let for_own_retries = timeout_ms.saturating_mul(2);
    if failpoint::is_enabled(Failpoint::OutcomesDroppedEarly) {
        return for_own_retries;
    }
    RETENTION_MS_MIN.max(for_own_retries)
}
