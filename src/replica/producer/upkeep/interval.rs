//! Mines blocks at intervals. A branch or a named chain that nobody uses sleeps instead, and mines
//! the missed blocks when it is used again.

use super::{Job, Timer, sleep};
use crate::{
    pace::IntervalTurn,
    producer::{
        plan::{Decision, Leader, Refusal, Task, mine, once},
        submission::Submission,
    },
};
use alloy::consensus::Transaction as _;
use futures::future::{FutureExt as _, pending, select};
use praline_chain::{
    command::{SHORT_GAS, Write},
    pruning::Window,
};
use std::{pin::pin, sync::Arc};

/// The number of missed empty blocks that are built one by one. More become a range.
const BUILT_BLOCKS_MAX: u64 = 64;

#[derive(Default)]
pub(super) struct Interval {
    /// The turn for which the overdue block of a named chain waits.
    turn: Option<IntervalTurn>,
}

impl Job for Interval {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        let left_ms = schedule(leader);
        if let Some(turn) = &self.turn {
            return Some(turn.clone().map(drop).boxed());
        }
        let timer = match left_ms {
            Some(left_ms) if !leader.notes.drafts.holds_blocks() => Some(sleep(leader, left_ms)),
            _ => None,
        };
        let Some(branch) = &leader.node.shared.branch else {
            return timer;
        };

        // A branch that is asleep waits for a client instead.
        let activity = Arc::clone(&branch.activity);
        activity.schedule(leader.notes.next_interval_ms);
        Some(Box::pin(async move {
            let woken = pin!(activity.wake.notified());
            let timer = match timer {
                Some(timer) if !activity.is_asleep() => timer,
                _ => pending().boxed(),
            };
            select(woken, timer).await;
        }))
    }

    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        let Leader { chain, node, .. } = leader;
        let turn = self.turn.take();
        let is_asleep = || (node.shared.branch.as_ref()).is_some_and(|it| it.activity.is_asleep());
        if !is_due(&leader) || is_asleep() || leader.notes.drafts.holds_blocks() {
            return None;
        }
        let turn = match &node.pace {
            Some(pace) if node.shared.policy.is_on_demand() => {
                Some(turn.unwrap_or_else(|| pace.interval_turn()))
            }
            _ => None,
        };
        if turn.clone().is_some_and(|it| it.now_or_never().is_none()) {
            // The chain's writes go on meanwhile.
            self.turn = turn;
            return None;
        }

        let due_ms = leader.notes.next_interval_ms.take()?;
        if !may_mine_interval(&leader) {
            return None;
        }
        // Missed blocks are not mined later.
        let next_ms = due_ms.saturating_add(chain.settings().interval_mining_ms);
        leader.notes.next_interval_ms = Some(next_ms.max(node.monotonic_ms()));
        Some(Box::new(once(move |leader| {
            // The turn ends with the task.
            let _turn = &turn;
            mine::interval_block(leader)
        })))
    }
}

/// Sets the time of the next interval block, and returns how long it is until then.
fn schedule(leader: &mut Leader<'_>) -> Option<u64> {
    let interval_ms = leader.chain.settings().interval_mining_ms;
    let earlier_ms = leader.notes.next_interval_ms.take();
    if interval_ms == 0 {
        return None;
    }
    // A shorter interval counts from now on. It is the client's choice, so the sum may overflow.
    let now_ms = leader.node.monotonic_ms();
    let latest_ms = now_ms.saturating_add(interval_ms);
    let due_ms = earlier_ms.map_or(latest_ms, |due_ms| due_ms.min(latest_ms));
    leader.notes.next_interval_ms = Some(due_ms);
    Some(due_ms.saturating_sub(now_ms))
}

fn is_due(leader: &Leader<'_>) -> bool {
    let due_ms = leader.notes.next_interval_ms;
    due_ms.is_some_and(|due_ms| due_ms <= leader.node.monotonic_ms())
}

fn may_mine_interval(leader: &Leader<'_>) -> bool {
    leader.chain.settings().interval_mining_ms > 0 && may_mine(leader)
}

/// Returns whether the chain may get a block that no client has asked for. If it is full, the next
/// write gets the reason, which saves a warning at each interval.
pub(super) fn may_mine(leader: &Leader<'_>) -> bool {
    let claim = leader.chain.startup().claim();
    !leader.node.shared.is_initializing()
        && claim.is_none_or(|claim| claim.is_stalled(leader.now_ms()))
        && !leader.notes.drafts.holds_blocks()
        && leader.node.check_room().is_ok()
}

/// Returns whether the next round of work may keep the EVM busy for more than some milliseconds.
pub(in crate::producer) fn executes_much(leader: &Leader<'_>, batch: &[Submission]) -> bool {
    let has_pending = leader.chain.pool().pending_len() > 0;
    let automine = leader.chain.settings().automine;
    let gas_of = |submission: &Submission| match submission.command.as_write() {
        Some(Write::Transaction(transaction)) if automine => transaction.envelope.gas_limit(),
        Some(Write::Unsigned(request) | Write::Permitted { request, .. }) if automine => {
            request.gas.unwrap_or_default()
        }
        Some(Write::Mine { count: 1, .. }) if !has_pending => 0,
        Some(
            Write::Mine { .. }
            | Write::MineRange { .. }
            | Write::Reorg { .. }
            | Write::Import(_)
            | Write::Replay,
        ) => u64::MAX,
        _ => 0,
    };
    let mines_pool = has_pending && (is_due(leader) || (automine && !batch.is_empty()));
    mines_pool || batch.iter().map(gas_of).fold(0, u64::saturating_add) > SHORT_GAS
}

/// Returns the blocks that a branch has missed while it was asleep, if it is used again.
pub(in crate::producer) fn missed_by_branch(
    leader: &mut Leader<'_>,
    has_writes: bool,
) -> Option<Missed> {
    let activity = &leader.node.shared.branch.as_ref()?.activity;
    let is_used = activity.take_request() || has_writes;
    if !is_used || !activity.is_asleep() {
        return None;
    }
    let interval_ms = leader.chain.settings().interval_mining_ms;
    let due_ms = leader.notes.next_interval_ms?;
    let late_ms = leader.node.monotonic_ms().checked_sub(due_ms)?;
    let count = late_ms.checked_div(interval_ms)? + 1;

    leader.notes.next_interval_ms = Some(due_ms.saturating_add(count.saturating_mul(interval_ms)));
    let first_ms = leader.now_ms().saturating_sub(late_ms);
    Some(Missed::new(leader, count, first_ms))
}

/// Returns the blocks that a named chain has missed since its last entry, if it may have slept.
pub(in crate::producer) fn missed_by_named(leader: &Leader<'_>) -> Option<Missed> {
    let Leader { chain, node, .. } = *leader;
    let mut last_ms = chain.last_entry().created_at_ms;
    if !node.shared.policy.is_on_demand() || last_ms == 0 {
        return None;
    }
    // An outage or a jump of the clock leaves a gap, as on the main chain. Pruning by age finds
    // that, and waits.
    if let Some(Window::Seconds(_)) = node.shared.kept_history().blocks
        && let Some(clock) = &node.shared.clock
    {
        last_ms = last_ms.max(clock.steady_since_ms(&*node.environment));
    }

    let interval_ms = chain.settings().interval_mining_ms;
    let count = (leader.now_ms().saturating_sub(last_ms)).checked_div(interval_ms)?;
    (count > 0).then(|| Missed::new(leader, count, last_ms + interval_ms))
}

/// Mines the intervals that have passed, each with the clock at its time. As on the main chain, an
/// interval passes without a block if none can be built, or not in time.
pub(in crate::producer) struct Missed {
    count: u64,
    /// The real time of the first block, Unix milliseconds.
    first_ms: u64,
    interval_ms: u64,
    done: u64,
    /// The end of the time for building them, on the monotonic clock.
    end_ms: u64,
    may_add_range: bool,
}

impl Missed {
    fn new(leader: &Leader<'_>, count: u64, first_ms: u64) -> Self {
        Self {
            count,
            first_ms,
            interval_ms: leader.chain.settings().interval_mining_ms,
            done: 0,
            end_ms: (leader.node.monotonic_ms()).saturating_add(leader.node.build_ms),
            may_add_range: false,
        }
    }

    fn time_ms(&self, index: u64) -> u64 {
        let passed_ms = index.saturating_mul(self.interval_ms);
        self.first_ms.saturating_add(passed_ms)
    }

    /// Returns the seconds between `count` blocks whose timestamps do not pass the chain's clock at
    /// the last interval, unless the chain has a fixed step.
    fn even_step(&self, Leader { chain, .. }: &Leader<'_>, count: u64) -> Option<u64> {
        if chain.settings().block_timestamp_interval.is_some() {
            return None;
        }
        let last = chain.next_timestamp(self.time_ms(self.count - 1));
        let even = last.saturating_sub(chain.head().header.timestamp) / count;
        Some(even.max((!chain.shares_seconds()).into()))
    }
}

impl Task for Missed {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        let left = self.count - self.done;
        // A range draws no reorgs, so it would make a seed's chain depend on when the branch is
        // used.
        let has_chaos = leader.chain.chaos_urls().next().is_some();
        if self.may_add_range && left >= BUILT_BLOCKS_MAX && !has_chaos {
            let step = self.even_step(leader, left);
            let range = mine::range(leader, leader.chain.pool(), step, left - 1);
            self.may_add_range = false;
            if let Some((proposal, count)) = range {
                self.done += count;
                return Ok(Decision::Propose(proposal));
            }
        }

        leader.notes.stopped_clock_ms = Some(self.time_ms(self.done));
        if left == 0 || leader.node.monotonic_ms() >= self.end_ms || !may_mine_interval(leader) {
            return Ok(Decision::Done);
        }
        let block = mine::interval_block(leader)?;
        self.done += 1;
        self.may_add_range = true;
        Ok(block.into())
    }
}
