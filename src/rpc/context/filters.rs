//! Implements filters (`eth_newFilter` and related methods).
//!
//! As in other Ethereum clients, a filter is local to one node and expires after a few minutes without a poll. All
//! filters share one event list, and each keeps a cursor into it, so the cost of a new block does not depend on the
//! number of filters. Events are matched when a filter is polled, outside the lock.
//!
//! Each request first drains the chain's event channel, so it sees the changes of all acknowledged writes. A periodic
//! task drains it too, to prevent an overflow. The number of filters, the size of the list and the number of changes
//! per response are limited. A filter that falls too far behind is removed, because a gap would mislead its client.

use super::{
    event_bus::EventBus,
    host::{Host, random_id},
    logs,
};
use crate::protocol::{
    block_size::{SHORT_BYTES, block_bytes},
    error::RpcError,
    format::{Json, log, write_data},
    limits::{Group, Limit, Limits},
    params::{FilterCriteria, FilterRange},
    response::too_large,
};
use alloy::{eips::BlockNumberOrTag, primitives::B256};
use parking_lot::{Mutex, MutexGuard};
use praline_chain::block::BlockRecord;
use praline_replica::api::ChainEvent;
use praline_types::{ByteBudget, Reservation};
use std::{
    collections::{BTreeMap, HashMap, VecDeque, btree_map::Entry},
    sync::Arc,
    time::Duration,
};
use tokio::sync::{
    OwnedSemaphorePermit, Semaphore,
    broadcast::{Receiver, error::TryRecvError},
};

/// The size of an event without its blocks, in bytes.
const EVENT_BYTES: usize = 128;

/// The kind of a filter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FilterKind {
    /// Hashes of blocks.
    Blocks,
    /// Hashes of transactions.
    Transactions,
    /// Logs.
    Logs(FilterCriteria),
}

/// An event for filters.
#[derive(Clone, Debug)]
enum Event {
    /// A new block's hash. The block itself is kept only if it has logs.
    Block(B256, Option<Arc<BlockRecord>>),
    /// Blocks removed from the chain.
    Removed(Vec<Arc<BlockRecord>>),
    /// A new transaction.
    Transaction(B256),
}

#[derive(Debug)]
struct StoredEvent {
    event: Event,
    bytes: usize,
    _reservation: Reservation,
}

#[derive(Debug)]
struct Filter {
    kind: Arc<FilterKind>,
    /// The sequence number of the next event that this filter will read.
    next: u64,
    /// The time of the last request.
    used: Duration,
    /// The memory reserved for its criteria.
    _reservation: Option<Reservation>,
    _permit: OwnedSemaphorePermit,
}

/// The filter quota of one group of clients.
#[derive(Clone, Debug)]
struct Room {
    count: Limit,
    criteria_bytes: Limit,
    permits: Arc<Semaphore>,
    /// The memory budget for the criteria of filters and subscriptions. It is separate, so that criteria cannot use up
    /// the memory for events.
    criteria_budget: ByteBudget,
}

impl Room {
    fn new(limits: &Limits, group: Group) -> Self {
        let (count, criteria_bytes) = (limits.filters(group), limits.criteria_bytes(group));
        Self {
            count,
            criteria_bytes,
            permits: Arc::new(Semaphore::new(count.value)),
            criteria_budget: ByteBudget::new(criteria_bytes.value),
        }
    }

    fn reserve(&self, bytes: usize) -> Result<Reservation, RpcError> {
        self.criteria_budget.reserve(bytes).ok_or_else(|| {
            RpcError::server(format!(
                "the filters and subscriptions of this node take too much memory: the limit in bytes is {}; remove some",
                self.criteria_bytes
            ))
        })
    }
}

/// Aggregates over all filters, so that neither events nor requests have to iterate over them.
#[derive(Debug, Default)]
struct Census {
    /// The number of filters at each position in the list of events.
    positions: BTreeMap<u64, usize>,
    transaction_filters: usize,
}

impl Census {
    fn add(&mut self, filter: &Filter) {
        *self.positions.entry(filter.next).or_default() += 1;
        self.transaction_filters += usize::from(*filter.kind == FilterKind::Transactions);
    }

    fn remove(&mut self, filter: &Filter) {
        if let Entry::Occupied(mut count) = self.positions.entry(filter.next) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        self.transaction_filters -= usize::from(*filter.kind == FilterKind::Transactions);
    }

    /// Returns the position of the filter that is furthest behind.
    fn oldest(&self) -> Option<u64> {
        self.positions.keys().next().copied()
    }
}

#[derive(Debug, Default)]
struct Inner {
    /// The chain's events. `None` while there are no filters.
    events: Option<Receiver<ChainEvent>>,
    filters: HashMap<String, Filter>,
    census: Census,
    stored: VecDeque<StoredEvent>,
    /// The sequence number of the oldest event in the list.
    first: u64,
}

/// The filters of a node.
#[derive(Debug)]
pub(crate) struct Filters {
    inner: Mutex<Inner>,
    events: EventBus,
    /// The memory budget for events.
    budget: ByteBudget,
    /// Indexed by [`Group`].
    rooms: [Room; 3],
    max_changes: usize,
    max_bytes: usize,
    idle: Duration,
    host: Arc<dyn Host>,
}

impl Filters {
    /// Creates an empty set of filters.
    pub(crate) fn new(events: impl Into<EventBus>, limits: &Limits, host: Arc<dyn Host>) -> Self {
        Self {
            inner: Mutex::default(),
            events: events.into(),
            budget: ByteBudget::new(limits.filter_bytes),
            rooms: Group::ALL.map(|group| Room::new(limits, group)),
            max_changes: limits.filter_changes,
            max_bytes: limits.response_bytes,
            idle: limits.filter_idle,
            host,
        }
    }

    /// Creates an empty set for another chain of the node. All sets share the same limits.
    pub(crate) fn beside(&self, events: EventBus) -> Self {
        Self {
            inner: Mutex::default(),
            events,
            budget: self.budget.clone(),
            rooms: self.rooms.clone(),
            host: Arc::clone(&self.host),
            ..*self
        }
    }

    /// Locks the state, and drains new events into it.
    fn current(&self) -> MutexGuard<'_, Inner> {
        let mut inner = self.inner.lock();
        inner.take_events(&self.budget);
        inner
    }

    /// Drains new events, and removes expired filters and events that all filters have read. Called periodically.
    pub(crate) fn tick(&self) {
        let now = self.host.uptime();
        let mut inner = self.current();
        inner.retain(|filter| now.saturating_sub(filter.used) < self.idle);
        inner.drop_read_events();
    }

    /// Creates a filter for a client of this group, and returns its id.
    pub(crate) fn create(&self, kind: FilterKind, group: Group) -> Result<String, RpcError> {
        let id = random_id(&*self.host)?;
        let room = &self.rooms[group as usize];
        let reservation = match &kind {
            FilterKind::Logs(criteria) => Some(room.reserve(criteria.filter.bytes())?),
            FilterKind::Blocks | FilterKind::Transactions => None,
        };
        let mut inner = self.current();
        let Ok(permit) = Arc::clone(&room.permits).try_acquire_owned() else {
            return Err(RpcError::server(format!(
                "too many filters: the limit of this node is {}; uninstall some",
                room.count
            )));
        };
        if inner.events.is_none() {
            inner.events = Some(self.events.subscribe());
        }
        let filter = Filter {
            kind: Arc::new(kind),
            next: inner.end(),
            used: self.host.uptime(),
            _reservation: reservation,
            _permit: permit,
        };
        inner.census.add(&filter);
        inner.filters.insert(id.clone(), filter);
        Ok(id)
    }

    /// Reserves memory for the criteria of a subscription of this group.
    pub(crate) fn reserve(&self, bytes: usize, group: Group) -> Result<Reservation, RpcError> {
        self.rooms[group as usize].reserve(bytes)
    }

    /// Removes a filter; returns whether it existed.
    pub(crate) fn remove(&self, id: &str) -> bool {
        let mut inner = self.current();
        let Some(filter) = inner.filters.remove(id) else {
            return false;
        };
        inner.census.remove(&filter);
        inner.drop_read_events();
        true
    }

    /// Returns whether [`Self::changes`] needs a blocking thread.
    pub(crate) fn is_long(&self, id: &str) -> bool {
        let inner = self.current();
        let Some(filter) = inner.filters.get(id) else {
            return false;
        };
        let unread = inner.unread(filter).map(|stored| stored.bytes);
        matches!(*filter.kind, FilterKind::Logs(_)) && unread.sum::<usize>() > SHORT_BYTES
    }

    /// Returns the changes since the last request.
    pub(crate) fn changes(&self, id: &str) -> Result<Json, RpcError> {
        let (kind, events) = {
            let mut inner = self.current();
            let end = inner.end();
            let filter = inner.filters.get(id).ok_or_else(not_found)?;
            let kind = Arc::clone(&filter.kind);
            let events: Vec<_> = inner
                .unread(filter)
                .map(|stored| stored.event.clone())
                .collect();
            let inner = &mut *inner;
            if let Some(filter) = inner.filters.get_mut(id) {
                inner.census.remove(filter);
                filter.next = end;
                inner.census.add(filter);
                filter.used = self.host.uptime();
            }
            inner.drop_read_events();
            (kind, events)
        };
        let changes = Changes::of(&kind, &events, (self.max_changes, self.max_bytes));
        changes.inspect_err(|_| {
            // The client never receives these changes, so the filter would have a gap.
            self.remove(id);
        })
    }

    /// Returns the criteria of a filter for logs.
    pub(crate) fn criteria(&self, id: &str) -> Result<FilterCriteria, RpcError> {
        let mut inner = self.current();
        let filter = inner.filters.get_mut(id).ok_or_else(not_found)?;
        filter.used = self.host.uptime();
        match &*filter.kind {
            FilterKind::Logs(criteria) => Ok(criteria.clone()),
            FilterKind::Blocks | FilterKind::Transactions => Err(not_found()),
        }
    }
}

fn not_found() -> RpcError {
    RpcError::server("filter not found")
}

impl Inner {
    /// Returns the sequence number of the next event.
    fn end(&self) -> u64 {
        self.first + self.stored.len() as u64
    }

    fn unread(&self, filter: &Filter) -> impl Iterator<Item = &StoredEvent> {
        let told = usize::try_from(filter.next.saturating_sub(self.first)).unwrap_or(usize::MAX);
        self.stored.iter().skip(told)
    }

    fn take_events(&mut self, budget: &ByteBudget) {
        let Some(mut events) = self.events.take() else {
            return;
        };
        loop {
            match events.try_recv() {
                Ok(event) => self.add(event, budget),
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Closed) => return,
                Err(TryRecvError::Lagged(_)) => self.drop_filters(|_| false),
            }
        }
        self.events = Some(events);
    }

    fn add(&mut self, event: ChainEvent, budget: &ByteBudget) {
        let (event, bytes) = match event {
            ChainEvent::Block(block) => {
                let has_logs = !block.header.logs_bloom.is_zero();
                let bytes = if has_logs { block_bytes(&block) } else { 0 };
                (Event::Block(block.hash, has_logs.then_some(block)), bytes)
            }
            ChainEvent::Removed(mut blocks) => {
                // Only log filters read removed blocks, so blocks without logs can be dropped.
                blocks.retain(|block| !block.header.logs_bloom.is_zero());
                let bytes = blocks.iter().map(|block| block_bytes(block)).sum();
                (Event::Removed(blocks), bytes)
            }
            ChainEvent::Transaction(hash) if self.census.transaction_filters > 0 => {
                (Event::Transaction(hash), 0)
            }
            ChainEvent::Replaced => return self.drop_filters(|_| false),
            _ => return,
        };
        let bytes = bytes + EVENT_BYTES;
        let reservation = loop {
            if let Some(reservation) = budget.reserve(bytes) {
                break Some(reservation);
            }
            if self.stored.pop_front().is_none() {
                break None;
            }
            self.first += 1;
        };
        let first = self.first;
        match reservation {
            Some(reservation) => {
                if self.census.oldest().is_some_and(|oldest| oldest < first) {
                    self.drop_filters(|filter| filter.next >= first);
                }
                self.stored.push_back(StoredEvent {
                    event,
                    bytes,
                    _reservation: reservation,
                });
            }
            None => self.drop_filters(|_| false),
        }
    }

    fn retain(&mut self, keep: impl Fn(&Filter) -> bool) {
        for (_, filter) in self.filters.extract_if(|_, filter| !keep(filter)) {
            self.census.remove(&filter);
        }
    }

    fn drop_filters(&mut self, keep: impl Fn(&Filter) -> bool) {
        let before = self.filters.len();
        self.retain(keep);
        let dropped = before - self.filters.len();
        tracing::warn!(dropped, "removed filters that fell behind");
    }

    /// Removes the events that all filters have read.
    fn drop_read_events(&mut self) {
        let Some(oldest) = self.census.oldest() else {
            self.events = None;
            self.first = self.end();
            self.stored.clear();
            return;
        };
        while self.first < oldest && self.stored.pop_front().is_some() {
            self.first += 1;
        }
    }
}

/// The list of changes in a response.
struct Changes {
    out: Vec<u8>,
    count: usize,
    max_count: usize,
    max_bytes: usize,
}

impl Changes {
    /// Converts events to the changes of one filter.
    fn of(kind: &FilterKind, events: &[Event], limits: (usize, usize)) -> Result<Json, RpcError> {
        let mut changes = Self {
            out: vec![b'['],
            count: 0,
            max_count: limits.0,
            max_bytes: limits.1,
        };
        for event in events {
            match (kind, event) {
                (FilterKind::Blocks, Event::Block(hash, _))
                | (FilterKind::Transactions, Event::Transaction(hash)) => {
                    changes.add(|out| write_data(out, hash.as_slice()));
                }
                (FilterKind::Logs(criteria), Event::Block(_, Some(block))) => {
                    changes.add_logs(criteria, block, false);
                }
                (FilterKind::Logs(criteria), Event::Removed(blocks)) => {
                    for block in blocks {
                        changes.add_logs(criteria, block, true);
                    }
                }
                _ => {}
            }
            changes.check()?;
        }
        changes.out.push(b']');
        Ok(Json::raw(changes.out))
    }

    fn add(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        if self.count > 0 {
            self.out.push(b',');
        }
        self.count += 1;
        write(&mut self.out);
    }

    fn add_logs(&mut self, criteria: &FilterCriteria, block: &BlockRecord, removed: bool) {
        if covers(criteria.range, block) {
            for (entry, place) in logs::matching(block, &criteria.filter, removed) {
                // The limit is already exceeded, so skip the remaining logs.
                if self.out.len() > self.max_bytes {
                    return;
                }
                self.add(|out| log(out, entry, &place));
            }
        }
    }

    fn check(&self) -> Result<(), RpcError> {
        if self.count > self.max_count {
            // Clients handle this error by creating the filter again.
            return Err(RpcError::server(format!(
                "filter not found: it was removed with more than {} changes (`server.filter_changes_max`)",
                self.max_count
            )));
        }
        if self.out.len() > self.max_bytes {
            return Err(too_large(self.max_bytes));
        }
        Ok(())
    }
}

/// Returns whether a new block is in a filter's range. Tags match future blocks.
fn covers(range: FilterRange, block: &BlockRecord) -> bool {
    match range {
        FilterRange::Hash(hash) => hash == block.hash,
        FilterRange::Blocks { from, to } => {
            let number = block.header.number;
            !matches!(from, Some(BlockNumberOrTag::Number(from)) if number < from)
                && !matches!(to, Some(BlockNumberOrTag::Number(to)) if number > to)
        }
    }
}

#[cfg(test)]
mod tests;
