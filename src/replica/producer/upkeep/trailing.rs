//! Mines some blocks after the last transaction (`--trailing-blocks`), because a client that waits
//! for confirmations would wait for ever under automine.
//!
//! Each member's chain knows how many blocks have followed, so the next leader mines the rest.

use super::{Job, Timer, interval::may_mine, sleep};
use crate::producer::plan::{Leader, Task, mine, once};
use alloy::primitives::B256;

/// The time between a block and the trailing block that follows it.
const PAUSE_MS: u64 = 1_000;

pub(super) struct TrailingBlocks {
    count: u64,
    /// The block that the next one is to follow, and when, on the monotonic clock.
    next: Option<(B256, u64)>,
}

impl TrailingBlocks {
    pub(super) fn new(count: u64) -> Self {
        Self { count, next: None }
    }

    /// Returns the time until the next trailing block, if the chain is to get one.
    fn schedule(&mut self, leader: &Leader<'_>) -> Option<u64> {
        let earlier = self.next.take();
        let Leader { chain, node, .. } = *leader;
        // What a client has set for the next block is meant for its own transaction.
        if chain.blocks_since_transactions()? >= self.count
            || !chain.settings().automine
            || chain.has_next_block_settings()
        {
            return None;
        }
        let head = chain.head().hash;
        let now_ms = node.monotonic_ms();
        let due_ms = match earlier {
            Some((block, due_ms)) if block == head => due_ms,
            _ => now_ms + PAUSE_MS,
        };
        self.next = Some((head, due_ms));
        Some(due_ms.saturating_sub(now_ms))
    }
}

impl Job for TrailingBlocks {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        self.schedule(leader).map(|left_ms| sleep(leader, left_ms))
    }

    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        if self.schedule(&leader)? > 0 {
            return None;
        }
        // If no block can be mined now, the pause begins anew.
        self.next = None;
        if !may_mine(&leader) {
            return None;
        }
        Some(Box::new(once(mine::interval_block)))
    }
}
