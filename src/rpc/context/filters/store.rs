//! Keeps the filters of a replicated chain and its branches, and the events that they have not read.
//!
//! The filters of a chain share one list of events, and each keeps a cursor into it, so the cost of a new block does
//! not depend on the number of filters. All stores of a node share one limit. One with more than an equal part of it
//! makes room with its oldest event.
//!
//! *Invariant.* A filter has no gap: one whose unread event is dropped is removed.

use super::{
    FilterKind,
    rooms::{Owner, Place},
    shared::Polls,
};
use crate::{
    context::delivered::Delivered,
    protocol::{block_size::block_bytes, format::Json},
};
use alloy::primitives::B256;
use praline_chain::block::BlockRecord;
use praline_replica::{api::ChainEvent, branch::Watcher};
use praline_types::{
    Reservation,
    memory::{BUDGET, Holding, User},
};
use std::{
    collections::{BTreeMap, HashMap, VecDeque, btree_map::Entry},
    sync::Arc,
    time::Duration,
};
use tokio::sync::broadcast::{Receiver, error::TryRecvError};

/// The size of an event without its blocks, in bytes.
const EVENT_BYTES: usize = 128;
/// The size of a filter without its criteria, in bytes.
const FILTER_BYTES: usize = 512;
/// The number of removed filters whose owners can still learn the reason.
const LOSSES_MAX: usize = 1_024;

/// Why a filter was removed before its owner had read its changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// The changes exceeded the configured limit, or the chain was replaced.
    Behind,
    /// The process was about to refuse writes.
    Memory,
}

/// Identifies a chain of the node.
pub(super) type ChainId = u64;
/// The id of the main chain.
pub(super) const MAIN: ChainId = 0;
/// The id of the main chain's filters that all members have. The position of their events is the index of the entry.
pub(super) const SHARED: ChainId = ChainId::MAX;

/// An event for filters.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// A new block's number and hash. The block itself is kept only for its logs.
    Block(u64, B256, Option<Arc<BlockRecord>>),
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
    /// Orders the events of its chain.
    pub(super) position: u64,
    /// Orders the events of all chains.
    age: u64,
}

#[derive(Debug)]
pub(super) struct Filter {
    pub(super) kind: Arc<FilterKind>,
    pub(super) owner: Owner,
    /// The position from which on this filter needs the events.
    pub(super) next: u64,
    /// The logs of earlier blocks that the first poll returns, and their memory.
    pub(super) earlier: Option<(Json, Reservation)>,
    pub(super) polls: Polls,
    pub(super) delivered: Arc<Delivered>,
    /// The time of the last request.
    pub(super) used: Duration,
    pub(super) place: Place,
    /// Its hold on a branch's mining.
    pub(super) watcher: Option<Watcher>,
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
                None => (Event::Block(block.header.number, block.hash, None), 0),
                kept => (
                    Event::Block(block.header.number, block.hash, kept),
                    block_bytes(block),
                ),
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
    pub(super) filters: HashMap<String, Filter>,
    census: Census,
    pub(super) stored: VecDeque<StoredEvent>,
    /// The position of the next event of a chain that is not [`SHARED`].
    pub(super) end: u64,
    /// The sum of the events.
    stored_bytes: usize,
}

impl ChainFilters {
    pub(super) fn insert(&mut self, id: String, filter: Filter) {
        self.remove(&id);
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
        self.since(next)
    }

    /// Returns the events from a position on.
    pub(super) fn since(&self, position: u64) -> impl Iterator<Item = &StoredEvent> + use<'_> {
        self.stored.range(
            self.stored
                .partition_point(|stored| stored.position < position)..,
        )
    }

    /// Returns a filter's unread events and what it has delivered, and moves it behind them.
    pub(super) fn read(&mut self, id: &str) -> Option<(Vec<Event>, Arc<Delivered>)> {
        let (events, end) = (
            self.unread(id).map(|stored| stored.event.clone()).collect(),
            self.end,
        );
        self.update(id, |filter| {
            filter.next = end;
            (events, Arc::clone(&filter.delivered))
        })
    }

    /// Moves a filter past its first unread blocks, as far as their numbers are at most `last`.
    pub(super) fn skip_blocks(&mut self, id: &str, last: u64) {
        let later = self.unread(id).find(|stored| match stored.event {
            Event::Block(number, ..) => number > last,
            Event::Transaction(_) => false,
            Event::Removed(_) | Event::RemovedPruned => true,
        });
        let next = later.map_or(self.end, |stored| stored.position);
        self.update(id, |filter| filter.next = next);
    }

    /// Changes a filter, but not its kind.
    pub(super) fn update<T>(
        &mut self,
        id: &str,
        change: impl FnOnce(&mut Filter) -> T,
    ) -> Option<T> {
        let filter = self.filters.get_mut(id)?;
        self.census.remove(filter);
        let result = change(filter);
        self.census.add(filter);
        Some(result)
    }

    /// Returns the memory of the filters and their events.
    pub(super) fn bytes(&self) -> usize {
        let criteria = self.filters.values().map(|filter| filter.kind.bytes());
        self.stored_bytes + self.filters.len() * FILTER_BYTES + criteria.sum::<usize>()
    }

    /// Removes the other filters, and returns their ids.
    pub(super) fn retain(&mut self, keep: impl Fn(&Filter) -> bool) -> Vec<String> {
        let removed = self.filters.extract_if(|_, filter| !keep(filter));
        removed
            .inspect(|(_, filter)| self.census.remove(filter))
            .map(|(id, _)| id)
            .collect()
    }

    /// Removes the events that all filters have read.
    fn drop_read_events(&mut self) {
        let oldest = self.census.positions.keys().next().copied();
        while let Some(read) = self
            .stored
            .pop_front_if(|stored| oldest.is_none_or(|oldest| stored.position < oldest))
        {
            self.stored_bytes -= read.bytes;
        }
        if self.stored.len() < self.stored.capacity() / 4 {
            self.stored.shrink_to(self.stored.len() * 2);
        }
    }
}

/// The events of all stores of a node.
#[derive(Debug)]
struct Total {
    memory: Holding,
    /// The stores that have any.
    stores: usize,
}

impl Default for Total {
    fn default() -> Self {
        Self {
            memory: BUDGET.holding(User::Filters),
            stores: 0,
        }
    }
}

/// The filters of a replicated chain and its branches.
#[derive(Debug, Default)]
pub(super) struct Store {
    /// The chains that have filters.
    chains: BTreeMap<ChainId, ChainFilters>,
    /// The events of the main chain, while it has filters.
    pub(super) channel: Option<Receiver<ChainEvent>>,
    /// What this member knows of the [`SHARED`] filters.
    pub(super) sharing: super::shared::Sharing,
    last_chain: ChainId,
    next_age: u64,
    /// The sum of all events.
    bytes: usize,
    bytes_max: usize,
    total: Arc<parking_lot::Mutex<Total>>,
    /// The latest filters that fell behind, the oldest first.
    losses: VecDeque<(String, Loss)>,
}

impl Drop for Store {
    fn drop(&mut self) {
        self.set_bytes(0);
    }
}

impl Store {
    pub(super) fn new(bytes_max: usize) -> Self {
        let mut store = Self::default();
        store.bytes_max = bytes_max;
        store
    }

    /// Creates an empty store for a named chain, within the same limit.
    pub(super) fn apart(&self) -> Self {
        let mut store = Self::new(self.bytes_max);
        store.total = Arc::clone(&self.total);
        store
    }

    fn set_bytes(&mut self, bytes: usize) {
        let (before, mut total) = (std::mem::replace(&mut self.bytes, bytes), self.total.lock());
        total.memory.set(total.memory.bytes() - before + bytes);
        total.stores = total.stores - usize::from(before > 0) + usize::from(bytes > 0);
    }

    /// Drops the filters with the oldest events, until there is room for `added` bytes or other stores have to make it.
    pub(super) fn make_room(&mut self, added: usize) {
        let bytes_max = BUDGET.kept_bytes(self.bytes_max);
        let loss = if bytes_max < self.bytes_max {
            Loss::Memory
        } else {
            Loss::Behind
        };
        let is_due = |store: &Self| {
            let total = store.total.lock();
            total.memory.bytes() + added > bytes_max
                && store.bytes + added > bytes_max / total.stores.max(1)
        };

        // A filter that lacks only the newest block is not far behind, and the chain holds that
        // block anyway.
        let is_spared = |store: &Self| {
            let events: usize = store.chains.values().map(|chain| chain.stored.len()).sum();
            added == 0 && events == 1 && matches!(loss, Loss::Memory)
        };

        while is_due(self)
            && !is_spared(self)
            && let Some((oldest, first)) = self.oldest_event()
        {
            self.drop_filters(oldest, loss, |filter| filter.next > first);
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
        let bytes = self.bytes - before + chain.stored_bytes;
        if chain.filters.is_empty() {
            self.chains.remove(&id);
            self.channel.take_if(|_| id == MAIN);
        }
        self.set_bytes(bytes);
        result
    }

    /// Moves the events in the main chain's channel to its filters.
    pub(super) fn drain(&mut self) {
        while let Some(channel) = &mut self.channel {
            match channel.try_recv() {
                Ok(event) => self.push(MAIN, &event),
                Err(TryRecvError::Lagged(_)) => self.drop_filters(MAIN, Loss::Behind, |_| false),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    pub(super) fn get(&self, id: ChainId) -> Option<&ChainFilters> {
        self.chains.get(&id)
    }

    /// Gives an event to the filters of a chain that is not [`SHARED`].
    pub(super) fn push(&mut self, id: ChainId, event: &ChainEvent) {
        if let Some(chain) = self.chains.get_mut(&id) {
            let position = chain.end;
            chain.end += 1;
            self.push_at(id, position, event);
        }
    }

    /// Gives an event to the filters of a chain.
    pub(super) fn push_at(&mut self, id: ChainId, position: u64, event: &ChainEvent) {
        let Some(chain) = self.chains.get(&id) else {
            return;
        };
        let (event, bytes) = match (event, chain.census.wanted(event)) {
            (_, Some((event, bytes))) if bytes <= self.bytes_max => (event, bytes),
            (ChainEvent::Replaced, _) | (_, Some(_)) => {
                return self.drop_filters(id, Loss::Behind, |_| false);
            }
            (_, None) => return,
        };
        self.keep(id, position, event, bytes);
    }

    /// Stores an event, and makes room for it.
    pub(super) fn keep(&mut self, id: ChainId, position: u64, event: Event, bytes: usize) {
        self.make_room(bytes);
        let age = self.next_age;
        self.next_age += 1;
        if let Some(chain) = self.chains.get_mut(&id) {
            chain.stored.push_back(StoredEvent {
                event,
                bytes,
                position,
                age,
            });
            chain.stored_bytes += bytes;
            self.set_bytes(self.bytes + bytes);
        }
    }

    /// Returns the chain with the node's oldest event, and that event's position.
    fn oldest_event(&self) -> Option<(ChainId, u64)> {
        let chains = self.chains.iter();
        let fronts = chains.filter_map(|(id, chain)| {
            chain
                .stored
                .front()
                .map(|first| (first.age, *id, first.position))
        });
        fronts.min().map(|(_, id, first)| (id, first))
    }

    fn drop_filters(&mut self, id: ChainId, loss: Loss, keep: impl Fn(&Filter) -> bool) {
        let removed = self.change(id, |chain| chain.retain(keep));
        let dropped = removed.len();
        tracing::warn!(dropped, "removed filters that fell behind");

        self.losses.extend(removed.into_iter().map(|id| (id, loss)));
        let forgotten = self.losses.len().saturating_sub(LOSSES_MAX);
        self.losses.drain(..forgotten);
    }

    /// Returns why a filter was removed, if it has fallen behind recently.
    pub(super) fn loss_of(&self, filter_id: &str) -> Option<Loss> {
        let (_, loss) = self.losses.iter().rfind(|(id, _)| id == filter_id)?;
        Some(*loss)
    }
}
