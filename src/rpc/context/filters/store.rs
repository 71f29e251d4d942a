//! Keeps the filters of all chains of a node, and the events that they have not read.
//!
//! The filters of a chain share one list of events, and each keeps a cursor into it, so the cost of a new block does
//! not depend on the number of filters. All lists share one limit, and the node's oldest event makes room.
//!
//! *Invariant.* A filter has no gap: one whose unread event is dropped is removed.

use super::FilterKind;
use crate::{context::delivered::Delivered, protocol::block_size::block_bytes};
use alloy::primitives::B256;
use praline_chain::block::BlockRecord;
use praline_replica::{api::ChainEvent, branch::Watcher};
use praline_types::Reservation;
use std::{
    collections::{BTreeMap, HashMap, VecDeque, btree_map::Entry},
    sync::Arc,
    time::Duration,
};
use tokio::sync::{
    OwnedSemaphorePermit,
    broadcast::{Receiver, error::TryRecvError},
};

/// The size of an event without its blocks, in bytes.
const EVENT_BYTES: usize = 128;
/// The size of a filter without its criteria, in bytes.
const FILTER_BYTES: usize = 512;

/// Identifies a chain of the node.
pub(super) type ChainId = u64;
/// The id of the main chain.
pub(super) const MAIN: ChainId = 0;

/// An event for filters.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// A new block's hash. The block itself is kept only for its logs.
    Block(B256, Option<Arc<BlockRecord>>),
    /// Blocks with logs that were removed from the chain.
    Removed(Vec<Arc<BlockRecord>>),
    /// Pruned blocks were removed from the chain.
    RemovedPruned,
    /// A new transaction.
    Transaction(B256),
}

#[derive(Debug)]
pub(super) struct StoredEvent {
    pub(super) event: Event,
    pub(super) bytes: usize,
    /// Orders the events of all chains.
    age: u64,
}

#[derive(Debug)]
pub(super) struct Filter {
    pub(super) kind: Arc<FilterKind>,
    /// The sequence number of the next event that this filter will read.
    pub(super) next: u64,
    pub(super) delivered: Arc<Delivered>,
    /// The time of the last request.
    pub(super) used: Duration,
    /// The memory of its criteria, its place among the node's filters, and its hold on a branch's mining.
    pub(super) _held: (Option<Reservation>, OwnedSemaphorePermit, Option<Watcher>),
}

/// Aggregates over a chain's filters, so that neither events nor requests have to iterate over them.
#[derive(Debug, Default)]
struct Census {
    /// The number of filters at each position in the list of events.
    positions: BTreeMap<u64, usize>,
    blocks: usize,
    transactions: usize,
    logs: usize,
}

impl Census {
    fn count_of(&mut self, kind: &FilterKind) -> &mut usize {
        match kind {
            FilterKind::Blocks => &mut self.blocks,
            FilterKind::Transactions => &mut self.transactions,
            FilterKind::Logs(_) => &mut self.logs,
        }
    }

    fn add(&mut self, filter: &Filter) {
        *self.positions.entry(filter.next).or_default() += 1;
        *self.count_of(&filter.kind) += 1;
    }

    fn remove(&mut self, filter: &Filter) {
        if let Entry::Occupied(mut count) = self.positions.entry(filter.next) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        *self.count_of(&filter.kind) -= 1;
    }

    /// Returns the part of an event that a filter will read, with its size.
    fn wanted(&self, event: &ChainEvent) -> Option<(Event, usize)> {
        let with_logs = |block: &Arc<BlockRecord>| {
            (self.logs > 0 && !block.header.logs_bloom.is_zero()).then(|| Arc::clone(block))
        };
        let (event, bytes) = match event {
            ChainEvent::Block(block) => match with_logs(block) {
                None if self.blocks == 0 => return None,
                None => (Event::Block(block.hash, None), 0),
                kept => (Event::Block(block.hash, kept), block_bytes(block)),
            },
            ChainEvent::Removed(blocks) if blocks.is_empty() && self.logs > 0 => {
                (Event::RemovedPruned, 0)
            }
            ChainEvent::Removed(blocks) => {
                let blocks: Vec<_> = blocks.iter().filter_map(with_logs).collect();
                if blocks.is_empty() {
                    return None;
                }
                let bytes = blocks.iter().map(|block| block_bytes(block)).sum();
                (Event::Removed(blocks), bytes)
            }
            ChainEvent::Transaction(hash) if self.transactions > 0 => {
                (Event::Transaction(*hash), 0)
            }
            _ => return None,
        };
        Some((event, bytes + EVENT_BYTES))
    }
}

/// The filters of one chain, and their events.
#[derive(Debug, Default)]
pub(super) struct ChainFilters {
    filters: HashMap<String, Filter>,
    census: Census,
    stored: VecDeque<StoredEvent>,
    /// The sequence number of the oldest event in the list.
    first: u64,
    /// The sum of the events.
    stored_bytes: usize,
}

impl ChainFilters {
    /// Returns the sequence number of the next event.
    fn end(&self) -> u64 {
        self.first + self.stored.len() as u64
    }

    /// Adds a filter that reads all later events.
    pub(super) fn insert(&mut self, id: String, mut filter: Filter) {
        filter.next = self.end();
        self.census.add(&filter);
        self.filters.insert(id, filter);
    }

    pub(super) fn remove(&mut self, id: &str) -> bool {
        let removed = self.filters.remove(id);
        removed.map(|filter| self.census.remove(&filter)).is_some()
    }

    /// Records a request of a filter, and returns its kind.
    pub(super) fn touch(&mut self, id: &str, now: Duration) -> Option<Arc<FilterKind>> {
        let filter = self.filters.get_mut(id)?;
        filter.used = now;
        Some(Arc::clone(&filter.kind))
    }

    /// Returns the events that a filter has not read.
    pub(super) fn unread(&self, id: &str) -> impl Iterator<Item = &StoredEvent> + use<'_> {
        let next = self.filters.get(id).map_or(u64::MAX, |filter| filter.next);
        let read = usize::try_from(next.saturating_sub(self.first)).unwrap_or(usize::MAX);
        self.stored.iter().skip(read)
    }

    /// Returns those events and what the filter has delivered, and moves it behind them.
    pub(super) fn read(&mut self, id: &str) -> Option<(Vec<Event>, Arc<Delivered>)> {
        let events = self.unread(id).map(|stored| stored.event.clone());
        let (events, end) = (events.collect(), self.end());
        let filter = self.filters.get_mut(id)?;
        self.census.remove(filter);
        filter.next = end;
        self.census.add(filter);
        Some((events, Arc::clone(&filter.delivered)))
    }

    /// Returns the memory of the filters and their events.
    pub(super) fn bytes(&self) -> usize {
        let criteria = self.filters.values().map(|filter| filter.kind.bytes());
        self.stored_bytes + self.filters.len() * FILTER_BYTES + criteria.sum::<usize>()
    }

    /// Removes the other filters, and returns their number.
    pub(super) fn retain(&mut self, keep: impl Fn(&Filter) -> bool) -> usize {
        let removed = self.filters.extract_if(|_, filter| !keep(filter));
        removed
            .inspect(|(_, filter)| self.census.remove(filter))
            .count()
    }

    /// Removes the events that all filters have read.
    fn drop_read_events(&mut self) {
        let oldest = self.census.positions.keys().next().copied();
        while oldest.is_none_or(|oldest| self.first < oldest)
            && let Some(read) = self.stored.pop_front()
        {
            self.first += 1;
            self.stored_bytes -= read.bytes;
        }
        if self.stored.len() < self.stored.capacity() / 4 {
            self.stored.shrink_to(self.stored.len() * 2);
        }
    }
}

/// The filters of a node.
#[derive(Debug, Default)]
pub(super) struct Store {
    /// The chains that have filters.
    chains: BTreeMap<ChainId, ChainFilters>,
    /// The events of the main chain, while it has filters.
    pub(super) channel: Option<Receiver<ChainEvent>>,
    last_chain: ChainId,
    next_age: u64,
    /// The sum of all events.
    bytes: usize,
    bytes_max: usize,
}

impl Store {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            ..Self::default()
        }
    }

    /// Returns the id for a new branch.
    pub(super) fn add_chain(&mut self) -> ChainId {
        self.last_chain += 1;
        self.last_chain
    }

    /// Returns the chains that have filters.
    pub(super) fn chains(&self) -> Vec<ChainId> {
        self.chains.keys().copied().collect()
    }

    /// Works on the filters of a chain, and then frees what none of them needs.
    pub(super) fn change<T>(
        &mut self,
        id: ChainId,
        work: impl FnOnce(&mut ChainFilters) -> T,
    ) -> T {
        let chain = self.chains.entry(id).or_default();
        let before = chain.stored_bytes;
        let result = work(chain);
        chain.drop_read_events();
        self.bytes = self.bytes - before + chain.stored_bytes;
        if chain.filters.is_empty() {
            self.chains.remove(&id);
            self.channel.take_if(|_| id == MAIN);
        }
        result
    }

    /// Moves the events in the main chain's channel to its filters.
    pub(super) fn drain(&mut self) {
        while let Some(channel) = &mut self.channel {
            match channel.try_recv() {
                Ok(event) => self.push(MAIN, &event),
                Err(TryRecvError::Lagged(_)) => self.drop_filters(MAIN, |_| false),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    /// Gives an event to the filters of a chain.
    pub(super) fn push(&mut self, id: ChainId, event: &ChainEvent) {
        let Some(chain) = self.chains.get(&id) else {
            return;
        };
        let (event, bytes) = match (event, chain.census.wanted(event)) {
            (_, Some((event, bytes))) if bytes <= self.bytes_max => (event, bytes),
            (ChainEvent::Replaced, _) | (_, Some(_)) => return self.drop_filters(id, |_| false),
            (_, None) => return,
        };
        while self.bytes + bytes > self.bytes_max
            && let Some((oldest, first)) = self.oldest_event()
        {
            self.drop_filters(oldest, |filter| filter.next > first);
        }
        let age = self.next_age;
        self.next_age += 1;
        if let Some(chain) = self.chains.get_mut(&id) {
            chain.stored.push_back(StoredEvent { event, bytes, age });
            chain.stored_bytes += bytes;
            self.bytes += bytes;
        }
    }

    /// Returns the chain with the node's oldest event, and that event's sequence number.
    fn oldest_event(&self) -> Option<(ChainId, u64)> {
        let chains = self.chains.iter();
        let fronts =
            chains.filter_map(|(id, chain)| Some((chain.stored.front()?.age, *id, chain.first)));
        fronts.min().map(|(_, id, first)| (id, first))
    }

    fn drop_filters(&mut self, id: ChainId, keep: impl Fn(&Filter) -> bool) {
        let dropped = self.change(id, |chain| chain.retain(keep));
        tracing::warn!(dropped, "removed filters that fell behind");
    }
}
