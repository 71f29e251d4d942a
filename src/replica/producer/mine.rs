//! Mines blocks on demand and at intervals.

use super::{
    BATCH_BYTES, Producer, Submission, Submitted, refuse_without_leader, transactions::Accepted,
};
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Answer, Body, Outcome},
    evm::execute::ExecutionError,
    facts::FactKey,
};
use praline_types::{
    failpoint::{self, Failpoint},
    task::block_in_place_if,
};
use std::time::Duration;

/// The number of blocks in an entry. More blocks take several entries, which bounds the size of frames.
pub(super) const BLOCKS_PER_ENTRY_MAX: u64 = 64;
/// The number of a request's entries that may be in flight. Reads wait for all of them.
const ENTRIES_MAX: usize = 3;
/// The time after which an entry gets no more blocks. All nodes execute them while their reads wait.
const CHUNK_MS: u64 = 8;
/// The time after which a long request yields to other writes.
const SLICE_MS: u64 = 500;
/// The number of blocks that one request builds one by one.
pub const MINE_COUNT_MAX: u64 = if cfg!(fuzzing) {
    // A valid request must not look like an endless loop to the fuzzer.
    1 << 10
} else {
    1 << 20
};

/// The blocks to mine.
#[derive(Clone, Copy, Debug)]
pub(super) struct MiningPlan {
    count: u64,
    interval_seconds: Option<u64>,
    timestamp: Option<u64>,
    /// Whether the empty blocks between the first and the last one are ranges.
    pub(super) has_ranges: bool,
}

impl MiningPlan {
    pub(super) fn new(count: u64, interval_seconds: Option<u64>, timestamp: Option<u64>) -> Self {
        Self {
            count,
            interval_seconds,
            timestamp,
            has_ranges: false,
        }
    }

    /// Returns the number of built blocks in an entry. A range may follow each block.
    fn blocks_per_entry(&self) -> u64 {
        if self.has_ranges {
            1
        } else {
            BLOCKS_PER_ENTRY_MAX
        }
    }

    /// Returns the minimum number of seconds between two blocks.
    fn step(&self, chain: &Chain) -> u64 {
        let fixed = chain.settings().block_timestamp_interval;
        let least = u64::from(!chain.shares_seconds());
        self.interval_seconds.or(fixed).unwrap_or(least)
    }

    /// Returns the next block's timestamp, and whether a client chose it. With an interval, each timestamp is that much
    /// later than its parent's, also for the first block, as in anvil.
    fn timestamp(&self, chain: &Chain, now_ms: u64, first: bool) -> Result<(u64, bool), Rejection> {
        if first && let Some(timestamp) = self.timestamp {
            chain.check_room(1)?;
            return Ok((timestamp, true));
        }
        match self.interval_seconds {
            Some(seconds) if chain.settings().next_block_timestamp.is_none() => {
                // Blocks of one second do not hold the clock back.
                Ok((chain.timestamp_after(seconds, !first, now_ms)?, seconds > 0))
            }
            _ => Ok((chain.mining_timestamp(now_ms)?, false)),
        }
    }

    /// Checks that no block's number or timestamp overflows.
    fn check(&self, chain: &Chain, now_ms: u64) -> Result<(), Rejection> {
        if self.count > MINE_COUNT_MAX && !self.has_ranges {
            return Err(Rejection::InvalidValue(format!(
                "cannot mine {} blocks at once, at most {MINE_COUNT_MAX}; more need this version on all members",
                self.count
            )));
        }
        if let Some(timestamp) = self.timestamp {
            chain.check_timestamp(timestamp)?;
        }
        chain.check_room(self.count)?;
        let (first, _) = self.timestamp(chain, now_ms, true)?;
        let rest = self.count.saturating_sub(1).checked_mul(self.step(chain));
        rest.and_then(|rest| first.checked_add(rest))
            .map(|_| ())
            .ok_or_else(|| chain.past_end())
    }
}

/// Returns how many blocks an earlier attempt of a request has mined, and the last one.
fn already_mined(chain: &Chain, submission: &mut Submission) -> Option<(u64, u64)> {
    let session = chain.sessions().get(&submission.request)?;
    submission.reply.has_begun = true;
    match session.outcome {
        Outcome::Mined { first, last } => Some((last + 1 - first, last)),
        _ => None,
    }
}

/// Returns the entry's record for a request that has mined `first..=last`, and has `left` blocks to go.
fn answers(submission: Option<&Submission>, first: u64, last: u64, left: u64) -> Vec<Answer> {
    let answer = submission.map(|submission| Answer {
        request: submission.request,
        outcome: Some(Outcome::Mined { first, last }),
        complete: left == 0 || failpoint::is_enabled(Failpoint::MiningCompletedEarly),
    });
    answer.into_iter().collect()
}

/// Returns whether blocks after the head stay empty. A falling base fee may still admit transactions of the pool.
fn stays_empty(chain: &Chain) -> bool {
    let head = &chain.head().header;
    let is_fee_settled = head.base_fee_per_gas.unwrap_or(0) == chain.next_base_fee();
    head.gas_used == 0 && (chain.pool().is_empty() || is_fee_settled)
}

/// Refuses a request, or the rest of it. Interval mining has no client, so the reason is logged.
fn refuse(submission: Option<Submission>, rejection: Rejection) {
    let Some(submission) = submission else {
        return tracing::warn!(%rejection, "no block is mined at this interval");
    };
    submission.reply.send(Submitted::Rejected(rejection));
}

/// Returns the rejection of a write whose block fails outside its transactions, as in a system call.
pub(super) fn unbuildable(chain: &Chain, error: &ExecutionError) -> Rejection {
    let number = chain.head().header.number.saturating_add(1);
    Rejection::InvalidValue(format!("block {number} cannot be built: {error}"))
}

impl Producer {
    /// Continues a request for many blocks.
    pub(super) async fn resume_mining(&mut self) {
        let Some(submission) = self.postponed.pop_front() else {
            return;
        };
        if !self.leads_a_majority().await {
            refuse_without_leader(vec![submission.reply], true);
        } else if let Some(submission) = self.skip_decided(submission) {
            self.guarded_single(submission).await;
        }
    }

    /// Mines a plan for a request, or without one for interval mining.
    pub(super) async fn mine(&mut self, mut submission: Option<Submission>, plan: MiningPlan) {
        self.adopt_block_rules(&[]).await;
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let first_number = chain.head().header.number + 1;
        let done = submission
            .as_mut()
            .and_then(|submission| already_mined(chain, submission));
        // The check before the first attempt also covers the rest.
        if done.is_none()
            && let Err(rejection) = plan.check(chain, self.environment.now_ms())
        {
            return refuse(submission, rejection);
        }
        if done.is_some_and(|(_, last)| chain.head().header.number < last) {
            let reason = "the chain was reverted while these blocks were mined".to_owned();
            return refuse(submission, Rejection::InvalidValue(reason));
        }
        let already = done.map_or(0, |(count, _)| count);
        // Other requests may have mined since.
        let first_number = first_number - already;
        self.mine_rest(submission, plan, first_number, already)
            .await;
    }

    /// Mines the blocks of a plan that begins at `first_number`, and of which `already` are mined.
    async fn mine_rest(
        &mut self,
        mut submission: Option<Submission>,
        plan: MiningPlan,
        first_number: u64,
        already: u64,
    ) {
        let end_ms = self.environment.monotonic_ms().saturating_add(SLICE_MS);
        let mut left = plan.count.saturating_sub(already);
        let (mut first, mut has_mined) = (already == 0, false);
        while left > 0 {
            self.take_finished().await;
            self.wait_for_slot(ENTRIES_MAX).await;
            let lacked = self.after_block(None).await;
            if !lacked.is_empty() {
                return self.request_facts(lacked, submission);
            }
            let is_over = self.environment.monotonic_ms() >= end_ms;
            if has_mined && is_over && submission.is_some() {
                // Yield to the other writes.
                self.postponed.extend(submission);
                return;
            }
            if let Err(refusal) = self.check_room(!first) {
                if let Some(submission) = submission {
                    submission.reply.send(refusal);
                }
                return;
            }
            let count = left.min(plan.blocks_per_entry());
            let is_empty = self.tip_chain().is_none_or(|chain| chain.pool().is_empty());
            let is_long = count > 1 || !is_empty;
            let mut missing = Vec::new();
            let chunk = block_in_place_if(is_long, || {
                self.build_chunk(&plan, count, first, &mut missing)
            });
            let chunk = match chunk {
                Ok(chunk) => chunk,
                Err(rejection) => return refuse(submission, rejection),
            };
            // A request continues once the facts are known. Interval mining goes on without them.
            let asker = submission.take_if(|_| !missing.is_empty());
            let is_held = !missing.is_empty() && self.retries.holds_blocks();
            let Some(built) = chunk.filter(|_| asker.is_none() && !is_held) else {
                // The client's node must see what was mined so far.
                if has_mined {
                    self.settle().await;
                }
                return self.request_facts(missing, asker);
            };
            self.request_facts(missing, None);
            first = false;
            has_mined = true;
            left -= built.len() as u64;
            let last = built
                .last()
                .map_or(first_number, |built| built.block.header.number);
            let answers = answers(submission.as_ref(), first_number, last, left);
            let finished = submission.take_if(|_| left == 0);
            let replies = finished.into_iter().map(|done| done.reply).collect();
            let body = Body::Blocks(built.iter().map(BuiltBlock::proposal).collect());
            self.propose(answers, body, built, replies).await;
            if plan.has_ranges {
                let request = submission.as_ref();
                left -= self.add_range(request, &plan, first_number, left).await;
            }
        }
    }

    /// Adds all but the last of the `left` blocks as a range, as far as they are empty. Returns their number.
    pub(super) async fn add_range(
        &mut self,
        submission: Option<&Submission>,
        plan: &MiningPlan,
        first_number: u64,
        left: u64,
    ) -> u64 {
        // The blocks of a range draw no reorgs, but the one before it has.
        self.after_block(None).await;
        let step = self.tip_chain().map_or(1, |chain| plan.step(chain));
        // An older member refuses a range within one second.
        let interval_seconds = if step == 0 && !self.all_know_block_rules().await {
            1
        } else {
            step
        };
        let Some(chain) = self.tip_chain().filter(|chain| stays_empty(chain)) else {
            return 0;
        };
        let (head, wanted) = (&chain.head().header, left.saturating_sub(1));
        // Other requests may have used up numbers or time since the plan was checked.
        let wanted = wanted
            .min(chain.blocks_until_chaos())
            .min((u64::MAX - 1).saturating_sub(head.number))
            .min((u64::MAX - head.timestamp) / interval_seconds.max(1));
        let count = chain.empty_blocks_room(wanted, interval_seconds);
        if count > 0 {
            let answers = answers(submission, first_number, head.number + count, left - count);
            let body = Body::EmptyBlocks {
                count,
                interval_seconds,
            };
            self.propose(answers, body, Vec::new(), Vec::new()).await;
        }
        count
    }

    /// Builds up to `count` blocks; `None` if facts are missing, or the leadership is lost.
    fn build_chunk(
        &mut self,
        plan: &MiningPlan,
        count: u64,
        first: bool,
        missing: &mut Vec<FactKey>,
    ) -> Result<Option<Vec<BuiltBlock>>, Rejection> {
        let Some(mut chain) = self.tip_chain().cloned() else {
            return Ok(None);
        };
        // The entry gets this time, too.
        let now_ms = chain.real_time(self.environment.now_ms());
        let mut chunk = Vec::new();
        let deadline_ms = self.environment.monotonic_ms().saturating_add(CHUNK_MS);
        let mut bytes = 0;
        for at in 0..count {
            let is_over = self.environment.monotonic_ms() >= deadline_ms;
            if at > 0 && (is_over || bytes >= BATCH_BYTES || chain.blocks_until_chaos() == 0) {
                break;
            }
            let (timestamp, named) = plan.timestamp(&chain, now_ms, first && at == 0)?;
            let timestamp = self.retries.timestamp(&chain).unwrap_or(timestamp);
            let is_over = self.time_to_build();
            let limit = Some(self.block_limit(&is_over));
            let built = chain.build_block_within(chain.pool(), timestamp, limit);
            // A block that lacks facts begins an entry, so that its next attempt has the same
            // parent.
            if at > 0
                && built
                    .as_ref()
                    .is_ok_and(|built| !built.missing_facts.is_empty())
            {
                break;
            }
            let built = built.and_then(|mut built| {
                self.note_attempt(&chain, chain.pool(), &mut built, &Accepted::new());
                // An explicit timestamp moves the clock for the next block.
                built.timestamp_named = named;
                chain.append_block(&built, now_ms)?;
                Ok(built)
            });
            match built {
                Ok(built) => {
                    self.warn_of_stopped(&built);
                    missing.extend(built.missing_facts.iter().flat_map(|(_, keys)| keys));
                    let transactions = built.block.transactions.iter();
                    bytes += transactions
                        .map(|transaction| transaction.size())
                        .sum::<usize>();
                    chunk.push(built);
                }
                Err(ExecutionError::MissingFacts(keys)) => {
                    missing.extend(keys);
                    return Ok(None);
                }
                Err(error) => return Err(unbuildable(&chain, &error)),
            }
        }
        Ok(Some(chunk))
    }

    /// Waits until interval mining is due. Without interval mining, the future never resolves.
    pub(super) fn interval_timer(&mut self) -> futures::future::BoxFuture<'static, ()> {
        let interval_ms = self
            .tip_chain()
            .map_or(0, |chain| chain.settings().interval_mining_ms);
        if interval_ms == 0 {
            self.next_interval_ms = None;
            let waits_for_tip = self.tip.is_none() && self.log.view().leads();
            return if waits_for_tip {
                self.environment.sleep(super::TIP_PAUSE)
            } else {
                Box::pin(std::future::pending())
            };
        }
        let now = self.environment.monotonic_ms();
        // The interval is the client's choice, so the sum may overflow.
        let latest = now.saturating_add(interval_ms);
        let due = *self.next_interval_ms.get_or_insert(latest);
        // A shorter interval counts from now on.
        let due = due.min(latest);
        self.next_interval_ms = Some(due);
        self.environment
            .sleep(Duration::from_millis(due.saturating_sub(now)))
    }

    /// Mines a block if the interval is over.
    pub(super) async fn mine_if_due(&mut self) {
        let now = self.environment.monotonic_ms();
        if self.next_interval_ms.is_none_or(|due| now < due) {
            return;
        }
        let interval_ms = self
            .tip_chain()
            .map_or(0, |chain| chain.settings().interval_mining_ms);
        let claim = self.tip_chain().and_then(|chain| chain.startup().claim());
        let is_initializing = self.shared.is_initializing()
            || claim.is_some_and(|claim| !claim.is_stalled(self.environment.now_ms()));
        if interval_ms == 0 || is_initializing || !self.leads_a_majority().await {
            self.next_interval_ms = None;
            return;
        }
        // Missed blocks are not mined later.
        self.next_interval_ms = self
            .next_interval_ms
            .map(|due| due.saturating_add(interval_ms).max(now));
        if !self.retries.holds_blocks() {
            self.mine(None, MiningPlan::new(1, None, None)).await;
        }
    }
}
