//! Finds jumps in a chain's time. They are read from its blocks, so a restart or another leader finds the same ones.

use crate::{
    Chain,
    archive::{Retention, StoreError, horizon::block_from},
    history::History,
};

/// The time between two blocks is a jump if it exceeds a minute, this part of the kept time, and twice the block time.
const JUMPS_PER_WINDOW: u64 = 16;
const JUMP_SECONDS_MIN: u64 = 60;
/// The number of blocks that one search reads. Beyond it, the rest counts as one jump.
const READS_MAX: usize = 8192;

/// A jump of the time between two blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jump {
    /// The block after it.
    pub block: u64,
    /// The timestamp before it.
    pub from: u64,
    /// Its length.
    pub seconds: u64,
}

impl Chain {
    /// Returns the oldest jump after block `after` since which the chain has had less than `wait` seconds without jumps.
    /// `window` is the kept time, in seconds.
    pub fn recent_jump(
        &self,
        after: u64,
        window: u64,
        wait: u64,
        history: &dyn History,
    ) -> Result<Option<Jump>, StoreError> {
        let usual = (self.settings.interval_mining_ms / 1000)
            .max(self.settings.block_timestamp_interval.unwrap_or(0));
        let step_max = (window / JUMPS_PER_WINDOW)
            .max(JUMP_SECONDS_MIN)
            .max(usual.saturating_mul(2));
        // The first block's time is that of a config or of another network, and that block is never pruned.
        let first = after
            .max(Retention::horizon(self).block)
            .max(self.appendix.times_ascend_from.unwrap_or(0))
            .max(self.spec.genesis.number + 1);
        let at = |number| {
            Ok::<_, StoreError>(
                block_from(number, history)?.map(|block| (number, block.header.timestamp)),
            )
        };
        let mut high = (self.head.header.number, self.head.header.timestamp);
        let (mut lower, mut calm, mut jump, mut reads) = (Vec::from_iter(at(first)?), 0, None, 0);
        // Halves the span below `high` until it is short in time or in blocks.
        while let Some(&low) = lower.last().filter(|low| low.0 < high.0 && calm < wait) {
            let seconds = high.1.saturating_sub(low.1);
            if seconds <= step_max {
                calm += seconds;
            } else if low.0 + 1 == high.0 || reads >= READS_MAX {
                jump = Some(Jump {
                    block: low.0 + 1,
                    from: low.1,
                    seconds,
                });
            } else {
                let middle = low.0.midpoint(high.0);
                lower.push(at(middle)?.unwrap_or((middle, high.1)));
                reads += 1;
                continue;
            }
            high = low;
            lower.pop();
        }
        Ok(jump)
    }
}
