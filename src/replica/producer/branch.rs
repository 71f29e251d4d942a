//! The producer of a branch mines at intervals only while the branch is in use, and takes turns with the node's other
//! runs of the EVM. On the main chain these steps change nothing.

use super::{Producer, Submission, mine::MiningPlan};
use crate::environment::{BranchEnvironment, Environment};
use alloy::consensus::Transaction as _;
use futures::future::{BoxFuture, FutureExt as _, OptionFuture, select};
use praline_chain::{
    command::{SHORT_GAS, Write},
    pruning::Window,
};
use std::{panic::AssertUnwindSafe, pin::pin, sync::Arc};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The number of missed empty blocks that are built one by one. More become a range.
const BUILT_BLOCKS_MAX: u64 = 64;

impl Producer {
    /// Waits until interval mining is due. A branch that is asleep waits for a client instead.
    pub(super) fn next_timer(&mut self) -> BoxFuture<'static, ()> {
        let timer = self.interval_timer();
        if let Some(turn) = &self.interval_turn {
            return turn.clone().map(drop).boxed();
        }
        let Some(branch) = &self.shared.branch else {
            return timer;
        };
        let activity = Arc::clone(&branch.activity);
        activity.schedule(self.next_interval_ms);
        Box::pin(async move {
            let woken = pin!(activity.wake.notified());
            if activity.is_asleep() {
                woken.await;
            } else {
                select(woken, timer).await;
            }
        })
    }

    /// Mines a block if the interval is over, unless the branch is asleep or full.
    pub(super) async fn mine_on_time(&mut self) {
        if (self.shared.branch.as_ref()).is_some_and(|branch| branch.activity.is_asleep()) {
            return;
        }
        let mut turn = self.interval_turn.take();
        if !self.is_due() {
            return;
        }
        if let Some(pace) = self
            .pace
            .as_ref()
            .filter(|_| self.shared.policy.is_on_demand())
            && turn
                .get_or_insert_with(|| pace.interval_turn())
                .clone()
                .now_or_never()
                .is_none()
        {
            // The chain's writes go on meanwhile.
            self.interval_turn = turn;
            return;
        }
        // The next write gets the reason, which saves a warning at each interval.
        if self.check_room(false).is_err() {
            self.next_interval_ms = None;
        }
        self.mine_if_due().await;
    }

    fn is_due(&self) -> bool {
        self.next_interval_ms
            .is_some_and(|due_ms| due_ms <= self.environment.monotonic_ms())
    }

    /// Waits for one of the node's permits, if a branch is about to execute much.
    pub(super) fn turn(
        &self,
        batch: &[Submission],
    ) -> impl Future<Output = Option<OwnedSemaphorePermit>> + Send + use<> {
        let runs = (self.shared.branch.as_ref()).and_then(|branch| branch.runs.clone());
        let runs = runs.filter(|_| self.executes_much(batch));
        async move {
            let permit = OptionFuture::from(runs.map(Semaphore::acquire_owned));
            permit.await.and_then(Result::ok)
        }
    }

    fn executes_much(&self, batch: &[Submission]) -> bool {
        let Some(chain) = self.tip_chain() else {
            return false;
        };
        let (has_pending, automine) = (chain.pool().pending_len() > 0, chain.settings().automine);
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
                | Write::Remine { .. }
                | Write::Import(_)
                | Write::Replay,
            ) => u64::MAX,
            _ => 0,
        };
        let mines_pool = has_pending && (self.is_due() || (automine && !batch.is_empty()));
        let gas = batch.iter().map(gas_of).fold(0, u64::saturating_add);
        mines_pool || gas > SHORT_GAS || !self.postponed.is_empty()
    }

    /// Mines the blocks that a branch has missed while it was asleep, if it is used again.
    pub(super) async fn catch_up(&mut self, has_writes: bool) {
        let Some(branch) = &self.shared.branch else {
            return;
        };
        let is_used = branch.activity.take_request() || has_writes || !self.postponed.is_empty();
        if !is_used || !branch.activity.is_asleep() || !self.is_due() {
            return;
        }
        let chain = self.tip_chain();
        let interval_ms = chain.map_or(0, |chain| chain.settings().interval_mining_ms);
        let Some(due_ms) = self.next_interval_ms.filter(|_| interval_ms > 0) else {
            return;
        };
        let environment = &self.environment;
        let late_ms = environment.monotonic_ms().saturating_sub(due_ms);
        let missed = Missed {
            count: late_ms / interval_ms + 1,
            first_ms: environment.now_ms().saturating_sub(late_ms),
            interval_ms,
        };
        self.mine_all(missed).await;
        let passed_ms = missed.count.saturating_mul(interval_ms);
        self.next_interval_ms = Some(due_ms.saturating_add(passed_ms));
    }

    /// Mines the blocks that a named chain has missed since its last entry, if it may have slept.
    pub(super) async fn catch_up_named(&mut self) {
        let Some(chain) = self
            .tip_chain()
            .filter(|_| self.shared.policy.is_on_demand())
        else {
            return;
        };
        let (interval_ms, mut last_ms) = (
            chain.settings().interval_mining_ms,
            chain.last_entry().created_at_ms,
        );
        // An outage or a jump of the clock leaves a gap, as on the main chain. Pruning by age finds that, and waits.
        if let (Some(Window::Seconds(_)), Some(clock), 1..) = (
            self.shared.kept_history().blocks,
            &self.shared.clock,
            last_ms,
        ) {
            last_ms = last_ms.max(clock.steady_since_ms(&*self.environment));
        }
        let count = self
            .environment
            .now_ms()
            .saturating_sub(last_ms)
            .checked_div(interval_ms);
        if let Some(count) = count.filter(|count| *count > 0 && last_ms > 0) {
            self.mine_all(Missed {
                count,
                first_ms: last_ms + interval_ms,
                interval_ms,
            })
            .await;
            self.next_interval_ms = None;
        }
    }

    async fn mine_all(&mut self, missed: Missed) {
        let environment = Arc::clone(&self.environment);
        let mining = AssertUnwindSafe(self.mine_missed(missed, &environment));
        let mined = mining.catch_unwind().await;
        self.recover(&[], mined);
        self.environment = environment;
    }

    /// Mines each block with the clock at its time. As on the main chain, an interval passes without a block if none
    /// can be built, or not in time.
    async fn mine_missed(&mut self, missed: Missed, environment: &Arc<dyn Environment>) {
        let is_over = self.time_to_build();
        let mut done = 0;
        while done < missed.count && !is_over() && self.check_room(false).is_ok() {
            let before = self.tip_number();
            self.environment = Arc::new(BranchEnvironment {
                node: Arc::clone(environment),
                stopped_at_ms: Some(missed.time_ms(done)),
            });
            self.next_interval_ms = Some(0);
            self.mine_if_due().await;
            if self.tip_number() <= before {
                return;
            }
            done += 1;
            let left = missed.count - done;
            // A range draws no reorgs, so it would make a seed's chain depend on when the branch is used.
            let chain = self.tip_chain();
            let has_chaos = chain.is_some_and(|chain| chain.chaos_urls().next().is_some());
            if left >= BUILT_BLOCKS_MAX && !has_chaos {
                let plan = self.range_until(missed.time_ms(missed.count - 1), left);
                done += self.add_range(None, &plan, 0, left).await;
            }
        }
    }

    fn tip_number(&self) -> Option<u64> {
        self.tip_chain().map(|chain| chain.head().header.number)
    }

    /// Returns a plan for `count` blocks whose timestamps do not pass the chain's clock at the real time `last_ms`.
    fn range_until(&self, last_ms: u64, count: u64) -> MiningPlan {
        let chain = self.tip_chain();
        let chain = chain.filter(|chain| chain.settings().block_timestamp_interval.is_none());
        let interval_seconds = chain.map(|chain| {
            let newest = chain.head().header.timestamp;
            let even = chain.next_timestamp(last_ms).saturating_sub(newest) / count;
            even.max((!chain.shares_seconds()).into())
        });
        MiningPlan::new(count, interval_seconds, None)
    }
}

/// The intervals that have passed while a branch was asleep.
#[derive(Clone, Copy, Debug)]
struct Missed {
    count: u64,
    /// The real time of the first block, Unix milliseconds.
    first_ms: u64,
    interval_ms: u64,
}

impl Missed {
    fn time_ms(self, index: u64) -> u64 {
        let passed_ms = index.saturating_mul(self.interval_ms);
        self.first_ms.saturating_add(passed_ms)
    }
}
