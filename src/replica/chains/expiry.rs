//! Decides when an unused chain ends.
//!
//! *Invariant.* A leader deletes only a chain whose time it has seen run out. An outage, an old backup or a jump of the
//! clock is no sign that the clients have left.

use crate::environment::Environment;
use parking_lot::Mutex;

/// The time for which a member leads before it deletes a chain with a longer `ttl`, so that clients return first.
const GRACE_MS: u64 = 600_000;
/// The further time of a chain with a longer `ttl` that was due while no leader watched.
const REPRIEVE_MS: u64 = 86_400_000;
/// The distance between both clocks' progress beyond which the wall clock has jumped, or the machine has slept.
const JUMP_MS_MIN: u64 = 60_000;

/// Returns the expiry of a chain that was just used. It is an eighth later than needed, so that few uses need an entry.
pub(super) fn after_use(now_ms: u64, ttl_ms: u64) -> u64 {
    now_ms.saturating_add(ttl_ms).saturating_add(ttl_ms / 8)
}

/// What a leader does with a chain.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// It looks again after this time, milliseconds.
    Waits(u64),
    /// A use postpones the expiry to this time.
    Renewed(u64),
    /// The expiry was missed, and moves to this time.
    Reprieved(u64),
    Deleted,
}

/// The time for which a member has led with a steady clock.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_field_names)] // the unit
pub(super) struct Watch {
    /// Its start and its end, Unix milliseconds.
    since_ms: u64,
    now_ms: u64,
    /// Its end on the monotonic clock.
    monotonic_ms: u64,
}

impl Watch {
    /// Returns the watch that continues an earlier one, or a new one.
    pub(super) fn at(earlier: Option<Self>, now_ms: u64, monotonic_ms: u64) -> Self {
        let steady = earlier.filter(|earlier| {
            let passed_ms = monotonic_ms.saturating_sub(earlier.monotonic_ms);
            now_ms.abs_diff(earlier.now_ms.saturating_add(passed_ms)) < JUMP_MS_MIN
        });
        Self {
            since_ms: steady.map_or(now_ms, |earlier| earlier.since_ms),
            now_ms,
            monotonic_ms,
        }
    }

    pub(super) fn fate(&self, expires_at_ms: u64, ttl_ms: u64, is_used: bool) -> Fate {
        let left_ms = expires_at_ms.saturating_sub(self.now_ms);
        let watched_ms = self.now_ms.saturating_sub(self.since_ms);
        match left_ms.max(ttl_ms.min(GRACE_MS).saturating_sub(watched_ms)) {
            _ if is_used && left_ms < ttl_ms => Fate::Renewed(after_use(self.now_ms, ttl_ms)),
            _ if expires_at_ms < self.since_ms => {
                Fate::Reprieved(self.now_ms.saturating_add(ttl_ms.min(REPRIEVE_MS)))
            }
            0 => Fate::Deleted,
            // The wall clock may be set meanwhile.
            pause_ms => Fate::Waits(pause_ms.min(GRACE_MS)),
        }
    }
}

/// Tells the time that a member has seen pass from that of an outage or a jump of its clock.
#[derive(Debug, Default)]
pub(crate) struct SteadyClock(Mutex<Option<Watch>>);

impl SteadyClock {
    /// Returns the time of the first call, or of the first one after the last jump, Unix milliseconds.
    pub(crate) fn steady_since_ms(&self, environment: &dyn Environment) -> u64 {
        let mut last = self.0.lock();
        let watch = Watch::at(*last, environment.now_ms(), environment.monotonic_ms());
        last.insert(watch).since_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400_000;
    const WEEK: u64 = 7 * DAY;

    /// Returns the watch of a member that has led since day 100, after both of its clocks have moved.
    fn watch(wall_ms: u64, monotonic_ms: u64) -> Watch {
        let first = Watch::at(None, 100 * DAY, 0);
        Watch::at(Some(first), 100 * DAY + wall_ms, monotonic_ms)
    }

    #[test]
    fn a_chain_ends_when_its_leader_sees_the_time_run_out() {
        let fate = |ms, is_used| watch(ms, ms).fate(101 * DAY, WEEK, is_used);
        assert_eq!(fate(0, false), Fate::Waits(GRACE_MS));
        assert_eq!(fate(DAY - 5, false), Fate::Waits(5));
        assert_eq!(fate(DAY, false), Fate::Deleted);
        assert_eq!(fate(DAY, true), Fate::Renewed(108 * DAY + WEEK / 8));
    }

    #[test]
    fn a_new_leader_lets_the_clients_return_first() {
        let fate = |ms| watch(ms, ms).fate(100 * DAY + 1, WEEK, false);
        assert_eq!(fate(1_000), Fate::Waits(GRACE_MS - 1_000));
        assert_eq!(fate(GRACE_MS), Fate::Deleted);
    }

    #[test]
    fn an_outage_or_a_jump_of_the_clock_deletes_nothing() {
        let after_outage = watch(0, 0);
        assert_eq!(
            after_outage.fate(90 * DAY, WEEK, false),
            Fate::Reprieved(101 * DAY)
        );
        assert_eq!(
            after_outage.fate(90 * DAY, 5_000, false),
            Fate::Reprieved(100 * DAY + 5_000)
        );
        let after_jump = watch(31 * DAY, DAY);
        assert_eq!(
            after_jump.fate(107 * DAY, WEEK, false),
            Fate::Reprieved(132 * DAY)
        );
        let a_day_later = Watch::at(Some(after_jump), 132 * DAY, 2 * DAY);
        assert_eq!(a_day_later.fate(132 * DAY, WEEK, false), Fate::Deleted);
    }
}
