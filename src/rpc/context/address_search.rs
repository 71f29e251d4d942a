//! Finds the transactions in which an address takes part.
//!
//! Only an execution shows the addresses of inner calls. So a search remembers those of each block
//! that it executes, and those of each span of blocks that it has read completely. A later search
//! skips a span without its address. Mining does none of this work.
//!
//! *Invariant.* Nothing is ever invalidated. A key names a block by its hash, which covers all
//! earlier blocks, so the blocks after a revert have other keys.

use crate::{
    debugger::traces::{Tolerance, with_calls},
    protocol::error::RpcError,
};
use alloy::primitives::{Address, B256};
use parking_lot::Mutex;
use praline_chain::{
    archive::{Archive, Order},
    block::BlockRecord,
    evm::trace::{TraceLimits, otterscan},
    history::blocks,
    view::{View, ViewError},
};
use std::{
    collections::{BTreeSet, HashMap},
    ops::{ControlFlow, RangeInclusive},
    sync::{Arc, Weak},
};

/// The number of blocks in a span. Spans begin at multiples of it.
const SPAN_BLOCKS: u64 = 128;
/// The memory for the addresses of blocks, and the same again for those of spans.
const KEPT_BYTES_MAX: usize = 8 << 20;
/// The memory of a list's key and of its place in the table.
const LIST_OVERHEAD_BYTES: usize = 160;

/// Identifies a block, or the span that it ends.
#[derive(Debug, PartialEq, Eq, Hash)]
struct BlockKey {
    /// Two branches may have one block on different states.
    archive: usize,
    hash: B256,
    version: u64,
}

/// Lists by block. A full table starts over.
#[derive(Debug)]
struct KeptLists<T> {
    /// The `Weak` keeps a later archive from getting the address in the key.
    lists: HashMap<BlockKey, (Weak<Archive>, Arc<[T]>)>,
    bytes: usize,
}

impl<T> Default for KeptLists<T> {
    fn default() -> Self {
        Self {
            lists: HashMap::new(),
            bytes: 0,
        }
    }
}

impl BlockKey {
    fn new(archive: &Arc<Archive>, block: &BlockRecord) -> Self {
        Self {
            archive: Arc::as_ptr(archive).addr(),
            hash: block.hash,
            version: block.version,
        }
    }
}

impl<T> KeptLists<T> {
    fn get(&self, archive: &Arc<Archive>, block: &BlockRecord) -> Option<Arc<[T]>> {
        let (_, list) = self.lists.get(&BlockKey::new(archive, block))?;
        Some(Arc::clone(list))
    }

    fn insert(&mut self, archive: &Arc<Archive>, block: &BlockRecord, list: Arc<[T]>) {
        let bytes = LIST_OVERHEAD_BYTES + size_of_val(&*list);
        if bytes > KEPT_BYTES_MAX {
            return;
        }
        if self.bytes + bytes > KEPT_BYTES_MAX {
            *self = Self::default();
        }
        self.bytes += bytes;
        let key = BlockKey::new(archive, block);
        self.lists.insert(key, (Arc::downgrade(archive), list));
    }
}

/// The addresses that the searches of a node have met.
#[derive(Debug, Default)]
pub(crate) struct KeptAddresses {
    /// The addresses of a block, each with the index of its transaction.
    of_blocks: Mutex<KeptLists<(Address, usize)>>,
    /// The sorted addresses of a span, by its newest block.
    of_spans: Mutex<KeptLists<Address>>,
}

/// The reason for which a search has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SearchEnd {
    /// No block is left.
    Complete,
    /// The caller has enough.
    Enough,
    /// The search has executed as many blocks as one request may.
    Limit,
}

/// A search for the transactions of an address.
pub(crate) struct AddressSearch<'a> {
    pub(crate) address: Address,
    pub(crate) order: Order,
    pub(crate) view: &'a View,
    pub(crate) kept: &'a KeptAddresses,
    pub(crate) limits: TraceLimits<'a>,
    /// The number of blocks that the search may still execute.
    pub(crate) executions_left: u64,
}

/// The addresses of a block's transactions.
struct BlockAddresses {
    list: Arc<[(Address, usize)]>,
    /// Whether a later search would find the same. It may have more time or memory.
    is_final: bool,
}

impl AddressSearch<'_> {
    /// Calls `visit` with each block in `numbers` that has the address, and with the indexes of its
    /// transactions that do.
    pub(crate) fn run(
        mut self,
        mut numbers: RangeInclusive<u64>,
        mut visit: impl FnMut(Arc<BlockRecord>, Vec<usize>) -> Result<ControlFlow<()>, RpcError>,
    ) -> Result<SearchEnd, RpcError> {
        let head = self.view.chain().head().header.number;
        while let Some(block) = self.first_block(numbers.clone(), self.order)? {
            let first = block.header.number - block.header.number % SPAN_BLOCKS;
            let last = first.saturating_add(SPAN_BLOCKS - 1).min(head);
            if let Some(end) = self.search_span(first..=last, &numbers, &mut visit)? {
                return Ok(end);
            }
            numbers = match self.order {
                Order::Ascending if last < head => last + 1..=*numbers.end(),
                Order::Descending if first > 0 => *numbers.start()..=first - 1,
                _ => break,
            };
        }
        Ok(SearchEnd::Complete)
    }

    /// Returns the first block that may have transactions. A range of empty blocks can cover
    /// millions of spans.
    fn first_block(
        &self,
        numbers: RangeInclusive<u64>,
        order: Order,
    ) -> Result<Option<Arc<BlockRecord>>, RpcError> {
        if self.view.cancel_flag().is_cancelled() {
            return Err(ViewError::Cancelled.into());
        }
        for block in blocks(&**self.view.archive(), numbers, order) {
            let block = block?;
            if block.range.is_none() {
                return Ok(Some(block));
            }
        }
        Ok(None)
    }

    /// Searches the blocks of a span that are in `numbers`. Returns why the search ends there, if
    /// it does.
    fn search_span(
        &mut self,
        span: RangeInclusive<u64>,
        numbers: &RangeInclusive<u64>,
        visit: &mut impl FnMut(Arc<BlockRecord>, Vec<usize>) -> Result<ControlFlow<()>, RpcError>,
    ) -> Result<Option<SearchEnd>, RpcError> {
        let archive = self.view.archive();
        let Some(newest) = self.first_block(span.clone(), Order::Descending)? else {
            return Ok(None);
        };
        let kept = self.kept.of_spans.lock().get(archive, &newest);
        if let Some(addresses) = &kept
            && addresses.binary_search(&self.address).is_err()
        {
            return Ok(None);
        }
        let mut is_keepable = kept.is_none();
        let mut all = BTreeSet::new();
        for block in blocks(&**archive, span, self.order) {
            let block = block?;
            if block.transactions.is_empty() {
                continue;
            }
            if !numbers.contains(&block.header.number) {
                is_keepable = false;
                continue;
            }
            let Some(BlockAddresses { list, is_final }) = self.addresses_of(&block)? else {
                return Ok(Some(SearchEnd::Limit));
            };
            is_keepable &= is_final;
            if is_keepable {
                all.extend(list.iter().map(|(address, _)| *address));
            }
            let own = list.iter().filter(|(address, _)| *address == self.address);
            let indexes: Vec<usize> = own.map(|(_, index)| *index).collect();
            if !indexes.is_empty() && visit(block, indexes)?.is_break() {
                return Ok(Some(SearchEnd::Enough));
            }
        }
        if is_keepable {
            let all = all.into_iter().collect();
            self.kept.of_spans.lock().insert(archive, &newest, all);
        }
        Ok(None)
    }

    /// Returns the addresses of a block; `None` if that needs one execution too many.
    fn addresses_of(&mut self, block: &BlockRecord) -> Result<Option<BlockAddresses>, RpcError> {
        let archive = self.view.archive();
        let kept = self.kept.of_blocks.lock().get(archive, block);
        if let Some(list) = kept {
            let is_final = true;
            return Ok(Some(BlockAddresses { list, is_final }));
        }
        if self.view.cancel_flag().is_cancelled() {
            return Err(ViewError::Cancelled.into());
        }
        let Some(left) = self.executions_left.checked_sub(1) else {
            return Ok(None);
        };
        self.executions_left = left;
        let mut has_failed = false;
        let list: Arc<[_]> = with_calls(
            self.view,
            block,
            Tolerance::Limits,
            |traced| otterscan::addresses(traced, self.limits).inspect_err(|_| has_failed = true),
            |recorded| recorded.addresses(self.limits),
        )?
        .into();
        let is_final = !has_failed && !self.view.chain().state().has_guessed();
        if is_final {
            let mut kept = self.kept.of_blocks.lock();
            kept.insert(archive, block, Arc::clone(&list));
        }
        Ok(Some(BlockAddresses { list, is_final }))
    }
}
