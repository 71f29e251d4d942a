//! Implements filters (`eth_newFilter` and related methods).
//!
//! A filter without polls stays while there is room for it, unless the config has a timeout. On the main chain of a
//! cluster it belongs to all members ([`shared`]); any other one is local to its node. A chain hands each event to its
//! filters before it goes on, so no speed of mining loses one, and a poll sees the changes of all acknowledged writes.
//! Events are matched when a filter is polled, outside the lock.
//!
//! The number of filters, the size of their events and the number of changes per response are limited. A filter that
//! falls too far behind is removed, because a gap would mislead its client.

mod rooms;
pub(crate) mod shared;
mod store;

use super::{
    delivered::Delivered,
    event_bus::EventBus,
    host::{Host, random_id},
    logs,
};
use crate::protocol::conventions::Conventions;
use crate::protocol::{
    block_size::SHORT_BYTES,
    error::{Cause, RpcError},
    format::{Json, joined, write_data},
    limits::{FILTER_IDLE_SECONDS, Group, Limits},
    params::{FilterCriteria, FilterRange},
    response::too_large,
};
use alloy::eips::BlockNumberOrTag;
use parking_lot::{Mutex, MutexGuard};
use praline_chain::block::BlockRecord;
use praline_replica::{EventHook, api::ChainEvent, branch::BranchHandle};
use praline_types::Reservation;
use rooms::{Owner, Rooms};
use std::{ops::RangeInclusive, sync::Arc, time::Duration};
use store::{ChainFilters, ChainId, Event, Filter, Loss, MAIN, SHARED, Store};

/// The time without a poll after which a filter's client may be gone.
const STALE: Duration = Duration::from_mins(5);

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

impl FilterKind {
    /// Returns the memory of its criteria.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Logs(criteria) => criteria.filter.bytes(),
            Self::Blocks | Self::Transactions => 0,
        }
    }
}

/// The source of a chain's events.
#[derive(Debug)]
enum Source {
    /// The main chain sends them through a channel; see [`Filters::hook`].
    Main(EventBus),
    /// A branch calls [`Filters::push`].
    Branch(BranchHandle),
    /// So does a named chain.
    Named,
}

/// The filters of one chain. They are removed on drop.
#[derive(Debug)]
pub(crate) struct Filters {
    store: Arc<Mutex<Store>>,
    chain: ChainId,
    source: Source,
    rooms: Arc<Rooms>,
    max_changes: usize,
    max_bytes: usize,
    idle: Duration,
    host: Arc<dyn Host>,
}

impl Filters {
    /// Creates the empty set of a node's main chain.
    pub(crate) fn new(events: impl Into<EventBus>, limits: &Limits, host: Arc<dyn Host>) -> Self {
        Self {
            store: Arc::new(Mutex::new(Store::new(limits.filter_bytes))),
            chain: MAIN,
            source: Source::Main(events.into()),
            rooms: Arc::new(Rooms::new(limits)),
            max_changes: limits.filter_changes,
            max_bytes: limits.response_bytes,
            idle: limits.filter_idle,
            host,
        }
    }

    /// Creates an empty set for a branch of the node. All sets share the same limits.
    pub(crate) fn beside(&self, branch: BranchHandle) -> Self {
        Self {
            store: Arc::clone(&self.store),
            chain: self.store.lock().add_chain(),
            source: Source::Branch(branch),
            rooms: self.rooms.clone(),
            host: Arc::clone(&self.host),
            ..*self
        }
    }

    /// Creates an empty set for a named chain, with its own list of events. All sets share the same limits.
    pub(crate) fn apart(&self) -> Self {
        Self {
            store: Arc::new(Mutex::new(self.store.lock().apart())),
            chain: MAIN,
            source: Source::Named,
            rooms: self.rooms.clone(),
            host: Arc::clone(&self.host),
            ..*self
        }
    }

    /// Returns the time without a poll for which a filter is certain to stay.
    fn guaranteed_idle(&self) -> Duration {
        if self.idle.as_secs() == FILTER_IDLE_SECONDS {
            STALE
        } else {
            self.idle
        }
    }

    /// Returns whether the chain or one of its branches has a filter that was polled recently, and whose group `counts`.
    pub(crate) fn is_used_by(&self, counts: impl Fn(Group) -> bool) -> bool {
        let (now, store) = (self.host.uptime(), self.store.lock());
        let chains = store.chains().into_iter().filter_map(|id| store.get(id));
        chains
            .flat_map(|chain| chain.filters.values())
            .any(|filter| {
                counts(filter.owner.group)
                    && now.saturating_sub(filter.used) < self.guaranteed_idle()
            })
    }

    /// Returns the function with which the main chain moves each event from its channel to the filters.
    pub(crate) fn hook(&self) -> EventHook {
        let store = Arc::downgrade(&self.store);
        Box::new(move || {
            if let Some(store) = store.upgrade() {
                store.lock().drain();
            }
        })
    }

    /// Takes an event of a branch or of a named chain.
    pub(crate) fn push(&self, event: &ChainEvent) {
        self.store.lock().push(self.chain, event);
    }

    /// Locks the store, with the events of a backend that sends them late, or calls no hook.
    fn current(&self) -> MutexGuard<'_, Store> {
        let mut store = self.store.lock();
        store.drain();
        store
    }

    fn change<T>(&self, work: impl FnOnce(&mut ChainFilters) -> T) -> T {
        self.current().change(self.chain, work)
    }

    /// Removes the expired filters of all chains. Called periodically.
    pub(crate) fn tick(&self) {
        self.expire(self.host.uptime());
    }

    fn expire(&self, now: Duration) {
        let mut store = self.current();
        store.make_room(0);
        let is_scarce = self.rooms.scarcity();
        for id in store.chains() {
            let stays = |filter: &Filter| {
                let idle_max = if is_scarce(&filter.owner, &filter.place) {
                    self.guaranteed_idle()
                } else {
                    self.idle
                };
                // The timeout of shared filters allows for the reports of other members.
                (id == SHARED && idle_max == self.idle)
                    || now.saturating_sub(filter.used) < idle_max
            };
            store.change(id, |chain| chain.retain(stays));
        }
    }

    /// Returns the memory of this chain's filters and their events, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.change(|chain| chain.bytes())
    }

    /// Returns a filter that holds its place within the limits of its owner.
    fn admit(&self, kind: Arc<FilterKind>, owner: Owner) -> Result<Filter, RpcError> {
        Ok(Filter {
            place: self.rooms.place(&owner, kind.bytes())?,
            kind,
            owner,
            next: 0,
            earlier: None,
            polls: shared::Polls::default(),
            delivered: Arc::default(),
            used: self.host.uptime(),
            watcher: None,
        })
    }

    /// Creates a local filter with a long id.
    #[cfg(test)]
    pub(crate) fn create(
        &self,
        kind: FilterKind,
        owner: impl Into<Owner>,
    ) -> Result<String, RpcError> {
        self.create_as(random_id(&*self.host)?, kind, owner)
    }

    /// Draws the id of a filter.
    pub(crate) fn new_id(&self, conventions: &Conventions) -> Result<String, RpcError> {
        let mut id = random_id(&*self.host)?;
        if conventions.has_short_filter_ids {
            id.truncate("0x".len() + 12);
        }
        Ok(id)
    }

    /// Creates a local filter, and returns its id.
    pub(crate) fn create_as(
        &self,
        id: String,
        kind: FilterKind,
        owner: impl Into<Owner>,
    ) -> Result<String, RpcError> {
        let mut store = self.current();
        let mut filter = self.admit(Arc::new(kind), owner.into())?;
        filter.watcher = match &self.source {
            Source::Main(events) => {
                store.channel.get_or_insert_with(|| events.subscribe());
                None
            }
            // Missed blocks may become a range, of which the filter would get the last one only.
            Source::Branch(branch) => (*filter.kind == FilterKind::Blocks).then(|| branch.watch()),
            Source::Named => None,
        };
        store.change(self.chain, |chain| {
            filter.next = chain.end;
            chain.insert(id.clone(), filter);
        });
        Ok(id)
    }

    /// Makes a list of the logs in `blocks` the first changes of a new local filter.
    pub(crate) fn begin_with(
        &self,
        id: &str,
        logs: Json,
        blocks: RangeInclusive<u64>,
        group: Group,
    ) -> Result<(), RpcError> {
        let (first_block, last_block) = blocks.into_inner();
        let memory = self.reserve(logs.as_bytes().len(), group)?;
        let begin = |filter: &mut Filter| {
            if logs.as_bytes() != b"[]" {
                filter.delivered = Arc::new(Delivered::new(first_block));
            }
            filter.earlier = Some((logs, memory));
        };
        self.change(|chain| {
            chain.skip_blocks(id, last_block);
            chain.update(id, begin).ok_or_else(not_found)
        })
    }

    /// Reserves memory for the criteria of a subscription of this group.
    pub(crate) fn reserve(&self, bytes: usize, group: Group) -> Result<Reservation, RpcError> {
        self.rooms.reserve(bytes, group)
    }

    /// Returns whether a filter is a local one of this chain.
    pub(crate) fn has(&self, id: &str) -> bool {
        self.store
            .lock()
            .get(self.chain)
            .is_some_and(|chain| chain.filters.contains_key(id))
    }

    /// Removes a local filter; returns whether it existed.
    pub(crate) fn remove(&self, id: &str) -> bool {
        self.change(|chain| chain.remove(id))
    }

    /// Explains a missing filter, if it was removed because it fell behind.
    pub(crate) fn explain_loss(&self, id: &str, error: RpcError) -> RpcError {
        if error != not_found() {
            return error;
        }
        let message = match self.store.lock().loss_of(id) {
            None => return error,
            Some(Loss::Behind) => {
                "its unread changes were too old or too many to keep (`server.filter_bytes_max`)"
            }
            Some(Loss::Memory) => "the node needed the memory of its unread changes",
        };
        RpcError::server(format!(
            "filter not found: it was removed, because {message}"
        ))
    }

    /// Returns whether [`Self::changes`] needs a blocking thread.
    pub(crate) fn is_long(&self, id: &str) -> bool {
        self.change(|chain| {
            let kind = chain.touch(id, self.host.uptime());
            let unread = chain.unread(id).map(|stored| stored.bytes);
            matches!(kind.as_deref(), Some(FilterKind::Logs(_)))
                && unread.sum::<usize>() > SHORT_BYTES
        })
    }

    /// Returns the changes since the last request.
    pub(crate) fn changes(&self, id: &str) -> Result<Json, RpcError> {
        let now = self.host.uptime();
        let read = self.change(|chain| {
            let earlier = chain.update(id, |filter| filter.earlier.take())?;
            Some((chain.touch(id, now)?, earlier, chain.read(id)?))
        });
        let (kind, earlier, (events, delivered)) = read.ok_or_else(not_found)?;
        let changes = Changes::of(
            &kind,
            &events,
            &delivered,
            (self.max_changes, self.max_bytes),
        );
        let changes = changes.inspect_err(|_| {
            // The client never receives these changes, so the filter would have a gap.
            self.remove(id);
        })?;
        Ok(match earlier {
            Some((logs, _memory)) => joined(logs, changes),
            None => changes,
        })
    }

    /// Returns the criteria of a filter for logs.
    pub(crate) fn criteria(&self, id: &str) -> Result<FilterCriteria, RpcError> {
        let kind = self.change(|chain| chain.touch(id, self.host.uptime()));
        match kind.or_else(|| self.touch_shared(id)).as_deref() {
            Some(FilterKind::Logs(criteria)) => Ok(criteria.clone()),
            _ => Err(not_found()),
        }
    }
}

impl Drop for Filters {
    fn drop(&mut self) {
        self.change(|chain| chain.retain(|_| false));
    }
}

pub(crate) fn not_found() -> RpcError {
    RpcError::server("filter not found").because(Cause::UnknownFilter)
}

/// The list of changes in a response.
struct Changes<'a> {
    delivered: &'a Delivered,
    out: Vec<u8>,
    count: usize,
    max_count: usize,
    max_bytes: usize,
}

impl<'a> Changes<'a> {
    /// Converts events to the changes of one filter.
    fn of(
        kind: &FilterKind,
        events: &[Event],
        delivered: &'a Delivered,
        limits: (usize, usize),
    ) -> Result<Json, RpcError> {
        let mut changes = Self {
            delivered,
            out: vec![b'['],
            count: 0,
            max_count: limits.0,
            max_bytes: limits.1,
        };
        for event in events {
            match (kind, event) {
                (FilterKind::Blocks, Event::Block(_, hash, _))
                | (FilterKind::Transactions, Event::Transaction(hash)) => {
                    write_data(changes.next(), hash.as_slice());
                }
                (FilterKind::Logs(criteria), Event::Block(_, _, Some(block))) => {
                    changes.add_logs(criteria, block, false)?;
                }
                (FilterKind::Logs(criteria), Event::Removed(blocks)) => {
                    for block in blocks {
                        changes.add_logs(criteria, block, true)?;
                    }
                }
                (_, Event::RemovedPruned) if delivered.has_logs() => {
                    return Err(RpcError::server(
                        "filter not found: it was removed, because a revert may have taken logs of it whose blocks are pruned",
                    ));
                }
                _ => {}
            }
            changes.check()?;
        }
        changes.out.push(b']');
        Ok(Json::raw(changes.out))
    }

    /// Begins another change, and returns the buffer for it.
    fn next(&mut self) -> &mut Vec<u8> {
        if self.count > 0 {
            self.out.push(b',');
        }
        self.count += 1;
        &mut self.out
    }

    fn add_logs(
        &mut self,
        criteria: &FilterCriteria,
        block: &BlockRecord,
        removed: bool,
    ) -> Result<(), RpcError> {
        let max_bytes = self.max_bytes;
        if covers(criteria.range, block) {
            for (entry, place) in logs::matching(block, &criteria.filter, removed) {
                self.delivered.note(block, removed);
                logs::add_log(self.next(), entry, &place, max_bytes)?;
            }
        }
        Ok(())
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
