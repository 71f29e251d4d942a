//! Lists the jobs that a leader does without a request. Each has its own state and its own timer.

mod interval;
mod nonce_gaps;
mod pool;
mod prune;
mod trailing;

use super::plan::{Leader, Task};
use crate::{config::MemberSettings, outcomes};
use futures::future::BoxFuture;
use std::time::Duration;

pub(super) use {
    interval::{executes_much, missed_by_branch, missed_by_named},
    pool::end_of_pause,
};

/// The time after which chaos URLs are checked again without a write.
pub(super) const URL_CHECK_MS: u64 = 200;

pub(super) type Timer = BoxFuture<'static, ()>;

pub(super) trait Job: Send {
    /// Returns a timer that wakes an idle leader for this job.
    fn timer(&mut self, _leader: &mut Leader<'_>) -> Option<Timer> {
        None
    }

    /// Returns the job's task if it is due. This is called after each round of writes. Without a
    /// majority the task is dropped, so the job must schedule its next turn first.
    fn begin(&mut self, _leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        None
    }
}

/// Returns all jobs, in the order of their turns.
pub(super) fn jobs(config: &MemberSettings) -> Vec<Box<dyn Job>> {
    let outcome_ms = outcomes::retention_ms(config.timeout_ms);
    vec![
        Box::new(ChaosUrls),
        Box::new(pool::LackingPool),
        Box::new(nonce_gaps::NonceGaps::default()),
        Box::new(interval::Interval::default()),
        Box::new(trailing::TrailingBlocks::new(config.trailing_blocks)),
        Box::new(prune::OldBlocks::default()),
        Box::new(prune::OldCodes::default()),
        Box::new(prune::OldOutcomes::after(outcome_ms)),
    ]
}

/// Wakes the leader while there are chaos URLs, because each round checks whether one has ended.
struct ChaosUrls;

impl Job for ChaosUrls {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        leader.chain.chaos_urls().next()?;
        Some(sleep(leader, URL_CHECK_MS))
    }
}

fn sleep(leader: &Leader<'_>, ms: u64) -> Timer {
    leader.node.environment.sleep(Duration::from_millis(ms))
}
