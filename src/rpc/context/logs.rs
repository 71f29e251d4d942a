//! Finds logs in a block or a range of blocks.

use crate::protocol::{
    block_size::{SHORT_BYTES, left_after},
    error::RpcError,
    format::{Json, LogPlace, log},
    params::{FilterCriteria, FilterRange, LogFilter},
    response::{count_unfinished, make_room},
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Bloom, Log},
};
use praline_chain::{archive::Order, block::BlockRecord, history::History as _, view::View};
use praline_types::{
    ByteBudget, Reservation,
    memory::{BUDGET, User},
};
use std::sync::Arc;

/// The largest range of blocks that is searched without a blocking thread.
const SHORT_RANGE: u64 = 16;
/// The number of blocks after which a search yields to other work.
const STEP_BLOCKS: u64 = 4096;
/// An upper bound on the JSON of a log without its data, with the punctuation around it.
const LOG_BYTES: usize = 768;

/// Returns the logs of a block that match the filter.
pub(crate) fn matching<'a>(
    block: &'a BlockRecord,
    filter: &'a LogFilter,
    removed: bool,
) -> impl Iterator<Item = (&'a Log, LogPlace<'a>)> {
    let may_match = filter.may_match(&block.header.logs_bloom);
    let receipts = if may_match { &block.receipts[..] } else { &[] };
    let executed = receipts.iter().zip(&block.transactions).enumerate();
    executed.flat_map(move |(transaction_index, (record, transaction))| {
        let place = move |log_index| LogPlace {
            block,
            transaction_hash: transaction.envelope.hash(),
            transaction_index,
            log_index,
            removed,
        };
        (record.first_log_index..)
            .zip(record.receipt.logs())
            .filter(|(_, entry)| filter.matches(entry))
            .map(move |(log_index, entry)| (entry, place(log_index)))
    })
}

/// Appends a log to a response of at most `max_bytes`.
pub(crate) fn add_log(
    response: &mut Vec<u8>,
    entry: &Log,
    place: &LogPlace<'_>,
    max_bytes: usize,
) -> Result<(), RpcError> {
    make_room(response, LOG_BYTES + 2 * entry.data.data.len(), max_bytes)?;
    log(response, entry, place);
    Ok(())
}

/// The blocks of a filter, after validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Range {
    /// Both blocks are included.
    Numbers(u64, u64),
    /// One block by its hash.
    Hash(alloy::primitives::B256),
}

impl Range {
    /// Resolves a filter's range. Texts and codes follow execution-apis: ranges are never shortened.
    fn resolve(range: FilterRange, view: &View) -> Result<Self, RpcError> {
        let (from, to) = match range {
            FilterRange::Hash(hash) => return Ok(Self::Hash(hash)),
            FilterRange::Blocks { from, to } => (from, to),
        };
        let head = view.chain().head().header.number;
        let number = |tag: Option<BlockNumberOrTag>| match tag.unwrap_or_default() {
            // The pending block has no logs yet.
            BlockNumberOrTag::Pending => head,
            tag => view.number_of(tag),
        };
        let (from, to) = (number(from), number(to));
        if from > to {
            return Err(RpcError::invalid_params("invalid block range params"));
        }
        if to > head {
            return Err(RpcError::invalid_params(
                "block range extends beyond current head block",
            ));
        }
        Ok(Self::Numbers(from, to))
    }
}

/// A log search, split into short steps so that other work can run in between.
#[derive(Debug)]
pub(crate) struct Search {
    view: View,
    filter: Arc<LogFilter>,
    range: Range,
    /// How many more bytes of blocks may be searched inline, or `None` if the search needs a blocking thread.
    short: Option<usize>,
    /// The JSON list of the logs found so far.
    found: Vec<u8>,
    max_bytes: usize,
    /// Accounts for the list's memory between steps, because many searches may be paused at once.
    budget: ByteBudget,
    counted: Option<Reservation>,
}

impl Search {
    /// Creates a search; `max_bytes` limits its result.
    pub(crate) fn new(
        view: View,
        criteria: FilterCriteria,
        max_bytes: usize,
        budget: &ByteBudget,
    ) -> Result<Self, RpcError> {
        let range = Range::resolve(criteria.range, &view)?;
        let has_many = matches!(range, Range::Numbers(from, to) if to - from > SHORT_RANGE);
        Ok(Self {
            range,
            short: (!has_many).then_some(SHORT_BYTES),
            filter: criteria.filter,
            view,
            found: vec![b'['],
            max_bytes,
            budget: budget.clone(),
            counted: None,
        })
    }

    /// Returns whether the next step needs a blocking thread.
    pub(crate) fn is_long(&self) -> bool {
        self.short.is_none()
    }

    /// Searches the next blocks, and returns the list once the range is complete. An inline step stops before a large
    /// block.
    pub(crate) fn step(mut self) -> Result<Step, RpcError> {
        let (from, to) = match self.range {
            Range::Hash(hash) => {
                let block = self.view.block(BlockId::from(hash))?;
                let block = block.or_else(|| self.view.archive().replaced_block(hash));
                let block = block.ok_or_else(|| RpcError::server("unknown block"))?;
                if !self.has_room_for(&block) {
                    return self.pause();
                }
                self.add(&block)?;
                return Ok(Step::Done(self.finish()));
            }
            Range::Numbers(from, to) => (from, to),
        };
        let last = to.min(from.saturating_add(STEP_BLOCKS - 1));
        // Most blocks are excluded by their bloom, which is stored separately.
        let filter = &self.filter;
        let accepts = |bloom: &Bloom| filter.may_match(bloom);
        let candidates = self.view.archive().bloom_candidates(from, last, accepts)?;
        // Between steps the list counts as a response, and this makes it count within one.
        let memory = BUDGET.holding(User::Responses);
        let counted_bytes = self.found.len();
        for number in candidates {
            if let Some(block) = self.view.block(BlockId::from(number))? {
                if !self.has_room_for(&block) {
                    self.range = Range::Numbers(number, to);
                    return self.pause();
                }
                self.add(&block)?;
                memory.set(self.found.capacity() - counted_bytes);
            }
        }
        if last == to {
            return Ok(Step::Done(self.finish()));
        }
        // A range of empty blocks may follow, or a gap that a dump has left.
        let next = self
            .view
            .archive()
            .nearest_block(last + 1, Order::Ascending)?;
        self.range = Range::Numbers(next.map_or(to, |next| next.min(to)), to);
        self.pause()
    }

    /// Returns whether a block fits into this step's remaining budget.
    fn has_room_for(&mut self, block: &BlockRecord) -> bool {
        let Some(bytes) = self.short else {
            return true;
        };
        self.short = left_after(block, bytes);
        self.short.is_some()
    }

    /// Leaves the other blocks to the next step.
    fn pause(mut self) -> Result<Step, RpcError> {
        self.counted = None;
        self.counted = Some(count_unfinished(&self.budget, self.found.len())?);
        Ok(Step::More(Box::new(self)))
    }

    fn add(&mut self, block: &BlockRecord) -> Result<(), RpcError> {
        for (entry, place) in matching(block, &self.filter, false) {
            if self.found.len() > 1 {
                self.found.push(b',');
            }
            add_log(&mut self.found, entry, &place, self.max_bytes)?;
        }
        Ok(())
    }

    fn finish(mut self) -> Json {
        self.found.push(b']');
        Json::raw(self.found)
    }
}

/// The result of a step.
#[derive(Debug)]
pub(crate) enum Step {
    /// The list of logs.
    Done(Json),
    /// More blocks remain.
    More(Box<Search>),
}

#[cfg(test)]
mod tests;
