//! Warns when blocks run ahead of the clock.

use super::plan::Leader;
use std::sync::Once;

/// The lead over the clock from which deadlines fail, in seconds.
const FAR_AHEAD: u64 = 60;

/// The newest block's number, and the seconds by which it is ahead of the clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lead {
    number: u64,
    seconds: u64,
}

impl Lead {
    pub(super) fn of(leader: &Leader<'_>) -> Self {
        Self {
            number: leader.chain.head().header.number,
            seconds: leader.chain.clock_lead(leader.now_ms()),
        }
    }

    /// Warns, once in a process, if the blocks since then have run far ahead of the clock.
    pub(super) fn warn_of_growth(self, leader: &Leader<'_>) {
        static WARNED: Once = Once::new();
        if leader.chain.head().header.number <= self.number || self.seconds >= FAR_AHEAD {
            return;
        }
        let Self { number, seconds } = Self::of(leader);
        // A block gains a second at most. More comes from a clock that was set back, or from
        // imported blocks.
        let reachable = (number - self.number).saturating_add(self.seconds);
        if (FAR_AHEAD..=reachable).contains(&seconds) {
            WARNED.call_once(|| {
                tracing::warn!(
                    "block {number} is {seconds} seconds ahead of the clock, because each block is a second after its parent; \
                     deadlines may fail. `--share-timestamps` lets blocks share a second"
                );
            });
        }
    }
}
