//! Decides when routine lines gather before they are written.
//!
//! Waking the printer's thread for each line costs a busy node much of its time. But a harness may
//! kill the node right after a response and then read its output, so only long bursts gather.

use std::time::Duration;

/// The time for which lines gather. A silence of this length also ends a burst.
pub(super) const GATHER_TIME: Duration = Duration::from_millis(20);

/// The number of writes at the start of a burst that are not delayed.
const PROMPT_WRITES: u32 = 100;

/// Counts the writes that have closely followed each other.
#[derive(Debug, Default)]
pub(super) struct Burst {
    writes: u32,
}

impl Burst {
    /// Counts a write that follows `silence`, and returns whether the next lines should gather.
    pub(super) fn count_write(&mut self, silence: Duration) -> bool {
        if silence >= GATHER_TIME {
            self.writes = 0;
        }
        self.writes = self.writes.saturating_add(1);
        self.writes >= PROMPT_WRITES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_gather_only_during_a_long_burst() {
        let mut burst = Burst::default();
        for _ in 0..2 {
            assert!(!burst.count_write(GATHER_TIME));
            assert!((2..PROMPT_WRITES).all(|_| !burst.count_write(Duration::ZERO)));
            assert!((0..1000).all(|_| burst.count_write(Duration::ZERO)));
        }
    }
}
