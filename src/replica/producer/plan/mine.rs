//! Plans the blocks of a mining request, and those of interval mining.

use super::block_rules::adopt_block_rules;
use super::{BATCH_BYTES, Decision, Leader, Node, Proposal, Refusal, Task};
use crate::producer::drafts::{Asker, Attempt, Lacking};
use alloy::primitives::B256;
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Answer, Body, Outcome, Write},
    evm::execute::ExecutionError,
    pool::Pool,
};
use praline_types::{
    RequestId,
    failpoint::{self, Failpoint},
    task::block_in_place_if,
};

/// The number of blocks in an entry. More blocks take several entries, which bounds the size of
/// frames.
pub(in crate::producer) const BLOCKS_PER_ENTRY_MAX: u64 = 64;
/// The number of a request's entries that may be in flight. Reads wait for all of them.
const ENTRIES_MAX: usize = 3;
/// The time after which an entry gets no more blocks. All nodes execute them while their reads
/// wait.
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
    has_ranges: bool,
}

impl MiningPlan {
    pub(super) fn of(write: &Write) -> Option<Self> {
        match *write {
            Write::Mine {
                count,
                interval_seconds,
                timestamp,
            }
            | Write::MineRange {
                count,
                interval_seconds,
                timestamp,
            } => Some(Self {
                count,
                interval_seconds,
                timestamp,
                has_ranges: matches!(write, Write::MineRange { .. }),
            }),
            _ => None,
        }
    }

    /// Returns the next block's timestamp, and whether a client chose it. With an interval, each
    /// timestamp is that much later than its parent's, also for the first block, as in anvil.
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
        let rest = self
            .count
            .saturating_sub(1)
            .checked_mul(step(chain, self.interval_seconds));
        rest.and_then(|rest| first.checked_add(rest))
            .map(|_| ())
            .ok_or_else(|| chain.past_end())
    }
}

/// Mines the blocks of a plan.
pub(super) struct Mining {
    plan: MiningPlan,
    /// The request that the entries answer, and the client's request of which that may be a step.
    request: RequestId,
    origin: RequestId,
    /// The number of blocks so far, with those of earlier attempts.
    mined: u64,
    /// The time at which other writes get their turn; `None` before the first entry.
    end_ms: Option<u64>,
    /// Whether the last entry was a block that a range may follow.
    may_add_range: bool,
}

impl Mining {
    pub(super) fn requested(plan: MiningPlan, request: RequestId, origin: RequestId) -> Self {
        Self {
            plan,
            request,
            origin,
            mined: 0,
            end_ms: None,
            may_add_range: false,
        }
    }

    /// Checks the plan, or finds out how far an earlier attempt has come.
    fn begin(&mut self, leader: &Leader<'_>) -> Result<(), Refusal> {
        adopt_block_rules(leader, &[])?;
        let session = leader.chain.sessions().get(&self.request);
        let Some(&Outcome::Mined { first, last }) = session.map(|session| &session.outcome) else {
            return Ok(self.plan.check(leader.chain, leader.now_ms())?);
        };
        if leader.chain.head().header.number < last {
            let reason = "the chain was reverted while these blocks were mined";
            return Err(Refusal::invalid(reason));
        }
        self.mined = last + 1 - first;
        Ok(())
    }

    /// Builds up to `count` blocks.
    fn build(&self, leader: &mut Leader<'_>, count: u64) -> Result<Vec<BuiltBlock>, Refusal> {
        let node = leader.node;
        let mut chain = leader.chain.clone();
        // The entry gets this time, too.
        let now_ms = chain.real_time(leader.now_ms());
        let deadline_ms = node.monotonic_ms().saturating_add(CHUNK_MS);
        let mut chunk = Vec::new();
        let mut bytes = 0;
        loop {
            let is_first = self.mined == 0 && chunk.is_empty();
            let (timestamp, is_named) = self.plan.timestamp(&chain, now_ms, is_first)?;
            let asker = Asker::Mining {
                request: self.origin,
                shares_time: self.plan.timestamp.is_none() && self.plan.interval_seconds.is_none(),
            };
            let drafts = &leader.notes.drafts;
            let timestamp = drafts
                .timestamp_of(node, &chain, asker)
                .unwrap_or(timestamp);
            let pool = drafts.kept_pool(asker, chain.pool());

            let mut built = match attempt_block(node, &chain, &pool, timestamp)? {
                (Some(built), lacking) if lacking.is_empty() => built,
                // A block that lacks facts begins an entry, so that its next attempt has the same
                // parent.
                _ if !chunk.is_empty() => return Ok(chunk),
                (_, lacking) => {
                    let attempt = Attempt::new(leader, &pool, timestamp);
                    return Err(leader.notes.drafts.record(node, &attempt, asker, &lacking));
                }
            };
            // An explicit timestamp moves the clock for the next block.
            built.timestamp_named = is_named;
            warn_of_stopped(node, &built);
            bytes += built
                .block
                .transactions
                .iter()
                .map(|it| it.size())
                .sum::<usize>();
            if chunk.len() as u64 + 1 == count || bytes >= BATCH_BYTES {
                chunk.push(built);
                return Ok(chunk);
            }

            let appended = chain.append_block(&built, now_ms);
            appended.map_err(|error| unbuildable(&chain, &error.into()))?;
            chunk.push(built);
            if node.monotonic_ms() >= deadline_ms || chain.blocks_until_chaos() == 0 {
                return Ok(chunk);
            }
        }
    }

    /// Counts the blocks of an entry, and lets it record how far the request has come.
    fn counted(&mut self, leader: &Leader<'_>, mut proposal: Proposal, count: u64) -> Decision {
        // Other requests may have mined since the first block.
        let last = leader.chain.head().header.number + count;
        self.mined += count;
        proposal.answers.push(Answer {
            request: self.request,
            outcome: Some(Outcome::Mined {
                first: last + 1 - self.mined,
                last,
            }),
            complete: self.mined == self.plan.count
                || failpoint::is_enabled(Failpoint::MiningCompletedEarly),
        });
        Decision::Propose(proposal)
    }
}

impl Task for Mining {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        if self.end_ms.is_none() {
            self.begin(leader)?;
        }
        let left = self.plan.count.saturating_sub(self.mined);
        if left == 0 {
            return Ok(Decision::Done);
        }

        if self.may_add_range {
            let asker = Asker::Mining {
                request: self.origin,
                shares_time: false,
            };
            let pool = leader.notes.drafts.kept_pool(asker, leader.chain.pool());
            let range = range(leader, &pool, self.plan.interval_seconds, left - 1);
            self.may_add_range = false;
            if let Some((proposal, count)) = range {
                return Ok(self.counted(leader, proposal, count));
            }
        }

        leader.before_execution()?;
        leader.with_fewer_in_flight(ENTRIES_MAX)?;
        let now_ms = leader.node.monotonic_ms();
        if now_ms >= *self.end_ms.get_or_insert(now_ms.saturating_add(SLICE_MS)) {
            return Err(Refusal::Postponed);
        }
        leader.node.check_room()?;

        // A range may follow each block.
        self.may_add_range = self.plan.has_ranges;
        let count = left.min(if self.plan.has_ranges {
            1
        } else {
            BLOCKS_PER_ENTRY_MAX
        });
        let is_long = count > 1 || !leader.chain.pool().is_empty();
        let built = block_in_place_if(is_long, || self.build(leader, count))?;
        let count = built.len() as u64;
        Ok(self.counted(leader, Proposal::of_blocks(built), count))
    }
}

/// Returns a range of up to `most` empty blocks with their number, if the next blocks stay empty.
pub(in crate::producer) fn range(
    leader: &Leader<'_>,
    pool: &Pool,
    interval_seconds: Option<u64>,
    most: u64,
) -> Option<(Proposal, u64)> {
    let chain = leader.chain;
    let head = &chain.head().header;
    // A falling base fee may still admit transactions of the pool.
    let is_fee_settled = head.base_fee_per_gas.unwrap_or(0) == chain.next_base_fee();
    if head.gas_used > 0 || !(pool.is_empty() || is_fee_settled) {
        return None;
    }

    let interval_seconds = step(chain, interval_seconds);
    // Other requests may have used up numbers or time since the plan was checked.
    let most = most
        .min(chain.blocks_until_chaos())
        .min((u64::MAX - 1).saturating_sub(head.number))
        .min((u64::MAX - head.timestamp) / interval_seconds.max(1));
    let count = chain.empty_blocks_room(most, interval_seconds);
    let body = Body::EmptyBlocks {
        count,
        interval_seconds,
    };
    (count > 0).then(|| (body.into(), count))
}

/// Returns the minimum number of seconds between two blocks.
fn step(chain: &Chain, interval_seconds: Option<u64>) -> u64 {
    let fixed = chain.settings().block_timestamp_interval;
    let least = u64::from(!chain.shares_seconds());
    interval_seconds.or(fixed).unwrap_or(least)
}

/// Returns the block of an interval. It goes on without the transactions that lack facts, unless
/// their keys move: then the fork pauses, and the block follows at the end of the pause.
pub(in crate::producer) fn interval_block(
    leader: &mut Leader<'_>,
) -> Result<Option<Proposal>, Refusal> {
    adopt_block_rules(leader, &[])?;
    leader.before_execution()?;
    leader.with_fewer_in_flight(ENTRIES_MAX)?;
    leader.node.check_room()?;

    let built = build_for_pool(leader, true).unwrap_or_else(|rejection| {
        tracing::warn!(%rejection, "no block is mined at this interval");
        None
    });
    match built {
        Some(built) if !leader.notes.drafts.holds_blocks() => {
            warn_of_stopped(leader.node, &built);
            Ok(Some(Proposal::of_blocks(vec![built])))
        }
        _ => Ok(None),
    }
}

/// Builds the next block for no client, and has the facts fetched that it lacks.
pub(in crate::producer) fn build_for_pool(
    leader: &mut Leader<'_>,
    is_interval: bool,
) -> Result<Option<BuiltBlock>, Rejection> {
    let Leader { chain, node, .. } = *leader;
    let timestamp = match leader.notes.drafts.timestamp(chain, None) {
        Some(timestamp) => timestamp,
        None => chain.mining_timestamp(leader.now_ms())?,
    };
    let pool = leader.notes.drafts.kept_pool(Asker::Pool, chain.pool());
    let (built, lacking) = block_in_place_if(!pool.is_empty(), || {
        attempt_block(node, chain, &pool, timestamp)
    })?;

    if !lacking.is_empty() {
        let asker = match &built {
            Some(built) if is_interval => Asker::Interval {
                is_urgent: leader.notes.drafts.is_urgent(built),
            },
            _ => Asker::Pool,
        };
        let attempt = Attempt::new(leader, &pool, timestamp);
        leader.notes.drafts.record(node, &attempt, asker, &lacking);
    }
    Ok(built)
}

/// Builds a block, and returns the transactions that are left out because they lack facts. If the
/// block lacks facts itself, there is none, and its keys stand under the hash zero.
fn attempt_block(
    node: &Node,
    chain: &Chain,
    pool: &Pool,
    timestamp: u64,
) -> Result<(Option<BuiltBlock>, Vec<Lacking>), Rejection> {
    match node.limited(|limit| chain.build_block_within(pool, timestamp, limit)) {
        Ok(mut built) => {
            let lacking = std::mem::take(&mut built.missing_facts);
            Ok((Some(built), lacking))
        }
        Err(ExecutionError::MissingFacts(keys)) => Ok((None, vec![(B256::ZERO, keys)])),
        Err(error) => Err(unbuildable(chain, &error)),
    }
}

/// Returns the rejection of a write whose block fails outside its transactions, as in a system
/// call.
pub(super) fn unbuildable(chain: &Chain, error: &ExecutionError) -> Rejection {
    let number = chain.head().header.number.saturating_add(1);
    Rejection::InvalidValue(format!("block {number} cannot be built: {error}"))
}

/// Returns the limit for which a transaction was left out of a block.
pub(super) fn limit_of(node: &Node, built: &BuiltBlock, hash: &B256) -> Option<String> {
    if built.too_slow == Some(*hash) {
        return Some(format!(
            "transaction execution stopped after {} ms, half of the write timeout: use less gas, or raise `cluster.write_timeout_ms`",
            node.build_ms
        ));
    }
    let mut exceeding = built.exceeding.iter();
    exceeding.find_map(|(left_out, reason)| (left_out == hash).then(|| reason.clone()))
}

/// Logs the transactions that a limit drops, because the sender of a pooled one has its response
/// already.
pub(super) fn warn_of_stopped(node: &Node, built: &BuiltBlock) {
    for hash in &built.evicted {
        if let Some(reason) = limit_of(node, built, hash) {
            tracing::warn!(%hash, %reason, "a transaction is dropped");
        }
    }
}
