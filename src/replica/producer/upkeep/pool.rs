//! Attempts pooled transactions again when the facts that they lacked have arrived.

use super::{Job, Timer, sleep};
use crate::producer::plan::{Leader, Sends, Task, mine, once};

/// The time between two looks at a pause, or at an attempt that has not found a majority.
const CHECK_MS: u64 = 20;

pub(super) struct LackingPool;

impl Job for LackingPool {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        let drafts = &leader.notes.drafts;
        (drafts.needs_review() || drafts.pool_can_continue(leader.chain))
            .then(|| sleep(leader, CHECK_MS))
    }

    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        let Leader { chain, node, .. } = leader;
        let drafts = &mut leader.notes.drafts;
        if !drafts.pool_can_continue(chain) {
            return None;
        }
        if !drafts.may_retry(node) || !(drafts.holds_blocks() || chain.settings().automine) {
            // The next block that is asked for, or due, takes the transactions.
            drafts.resume_pool(node, chain);
            return None;
        }
        if !drafts.holds_blocks() {
            return Some(Box::new(Sends::of_pool()));
        }
        Some(Box::new(once(|leader| {
            leader.notes.drafts.resume_pool(leader.node, leader.chain);
            // If the block cannot be built, the pause ends, and its last attempt reports why.
            let _ = mine::build_for_pool(leader, false);
            Ok(None)
        })))
    }
}

/// Returns the task that mines the pooled transactions at the end of a pause.
pub(in crate::producer) fn end_of_pause(leader: &Leader<'_>) -> Option<Box<dyn Task>> {
    let settings = leader.chain.settings();
    if settings.automine {
        Some(Box::new(Sends::of_pool()))
    } else if settings.interval_mining_ms > 0 && leader.notes.drafts.has_paused_for_pool() {
        Some(Box::new(once(mine::interval_block)))
    } else {
        None
    }
}
