//! Keeps the recent events of the replicated chains while a gateway uses this member, so that a
//! socket can continue here at the event at which another member has left it.
//!
//! *Invariant.* All members record the same events for a log entry, in the same order, and the
//! last of them is [`ChainEvent::Entry`].

use crate::protocol::block_size::{event_bytes, transaction_bytes};
use alloy::primitives::{B256, map::B256Map};
use parking_lot::Mutex;
use praline_chain::transaction::SignedTransaction;
use praline_replica::api::ChainEvent;
use praline_types::{
    LogIndex,
    memory::{BUDGET, Holding, User},
};
use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};
use tokio::sync::broadcast::{Receiver, Sender};

/// The time for which an event is kept, and for which a silent gateway counts as present.
const RETENTION: Duration = Duration::from_mins(1);
/// The number of events by which a socket may lag before it has to continue from the records.
const CHANNEL_EVENTS_MAX: usize = 4_096;

/// The number of a named chain, or `None` for the main chain.
pub(crate) type ChainKey = Option<u64>;

/// The recent events of all chains of a node, which share one limit.
#[derive(Debug)]
pub(crate) struct Journal {
    state: Mutex<State>,
    memory: Holding,
    bytes_max: usize,
}

#[derive(Debug, Default)]
struct State {
    chains: HashMap<ChainKey, Span>,
    records: VecDeque<Record>,
    /// The transactions whose hashes the records announce. A revert or pruning may remove one from
    /// its chain before the event is delivered.
    transactions: B256Map<Announced>,
    bytes: usize,
    wanted_until: Duration,
}

/// The records of a chain have all entries after `base`, up to `head`.
#[derive(Debug, Default)]
struct Span {
    base: LogIndex,
    head: LogIndex,
    channel: Option<Sender<ChainEvent>>,
}

#[derive(Debug)]
struct Record {
    chain: ChainKey,
    index: LogIndex,
    events: Vec<ChainEvent>,
    bytes: usize,
    expires: Duration,
}

#[derive(Debug)]
struct Announced {
    transaction: Arc<SignedTransaction>,
    /// The number of events that have its hash.
    events: usize,
}

/// All events of a chain after an entry.
#[derive(Debug)]
pub(crate) struct Feed {
    pub(crate) after: LogIndex,
    pub(crate) recorded: Vec<ChainEvent>,
    pub(crate) coming: Receiver<ChainEvent>,
}

impl Journal {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self {
            state: Mutex::default(),
            memory: BUDGET.holding(User::Journal),
            bytes_max,
        }
    }

    /// Keeps the coming events, because a gateway may need them.
    pub(crate) fn note_gateway(&self, now: Duration) {
        self.state.lock().wanted_until = now + RETENTION;
    }

    /// Begins a chain's records after its last entry, and ends its feeds, which would have a gap.
    pub(crate) fn restart(&self, chain: ChainKey, last_entry: impl FnOnce() -> LogIndex) {
        // The entry is read under the lock, so that no later one can pass unrecorded.
        let mut state = self.state.lock();
        let head = last_entry();
        let span = Span {
            base: head,
            head,
            channel: None,
        };
        state.chains.insert(chain, span);
    }

    /// Forgets a named chain that has left the memory.
    pub(crate) fn close(&self, chain: ChainKey) {
        self.state.lock().chains.remove(&chain);
    }

    /// Takes the events of an entry. Without a gateway, this reads neither the clock nor the pool.
    pub(crate) fn record(
        &self,
        chain: ChainKey,
        events: &[ChainEvent],
        now: impl Fn() -> Duration,
        pooled: impl Fn(&B256) -> Option<Arc<SignedTransaction>>,
    ) {
        let Some(ChainEvent::Entry(entry)) = events.last() else {
            return;
        };
        let state = &mut *self.state.lock();
        let Some(span) = state
            .chains
            .get_mut(&chain)
            .filter(|span| span.head < entry.index)
        else {
            return;
        };
        span.head = entry.index;

        // Whether a member looks for calls of the console depends on its own settings.
        let shared = events
            .iter()
            .filter(|event| !matches!(event, ChainEvent::Console(_)));
        span.channel
            .take_if(|channel| channel.receiver_count() == 0);
        if let Some(channel) = &span.channel {
            shared
                .clone()
                .for_each(|event| drop(channel.send(event.clone())));
        }
        if state.wanted_until.is_zero() {
            span.base = span.head;
            return;
        }

        let transactions = announced_in(events, pooled);
        let now = now();
        let bytes = size_of::<Record>()
            + size_of_val(events)
            + events.iter().map(event_bytes).sum::<usize>()
            + transactions
                .iter()
                .map(|tx| bytes_with_blobs(tx))
                .sum::<usize>();
        for transaction in transactions {
            let known = state.transactions.entry(*transaction.hash());
            let new = Announced {
                transaction,
                events: 0,
            };
            known.or_insert(new).events += 1;
        }

        state.bytes += bytes;
        state.records.push_back(Record {
            chain,
            index: entry.index,
            events: shared.cloned().collect(),
            bytes,
            expires: now + RETENTION,
        });
        self.drop_old_records(state, now);
    }

    /// Frees what has expired or exceeds the memory budget, also while no entries arrive.
    pub(crate) fn tick(&self, now: Duration) {
        self.drop_old_records(&mut self.state.lock(), now);
    }

    fn drop_old_records(&self, state: &mut State, now: Duration) {
        if now > state.wanted_until {
            state.wanted_until = Duration::ZERO;
        }

        let bytes_max = BUDGET.kept_bytes(self.bytes_max);
        while let Some(oldest) = state.records.pop_front_if(|oldest| {
            state.bytes > bytes_max || oldest.expires < now || state.wanted_until.is_zero()
        }) {
            state.bytes -= oldest.bytes;
            state.forget_transactions(&oldest.events);
            if let Some(span) = state.chains.get_mut(&oldest.chain) {
                span.base = span.base.max(oldest.index);
            }
        }
        self.memory.set(state.bytes);
    }

    /// Returns the transaction of a kept event.
    pub(crate) fn transaction(&self, hash: &B256) -> Option<Arc<SignedTransaction>> {
        Some(Arc::clone(
            &self.state.lock().transactions.get(hash)?.transaction,
        ))
    }

    /// Returns the events after an entry, or `None` if some of them are not kept. The feed begins
    /// earlier if this member has not reached that entry yet.
    pub(crate) fn follow(&self, chain: ChainKey, after: LogIndex) -> Option<Feed> {
        let state = &mut *self.state.lock();
        let span = state
            .chains
            .get_mut(&chain)
            .filter(|span| span.base <= after)?;
        let channel = span
            .channel
            .get_or_insert_with(|| Sender::new(CHANNEL_EVENTS_MAX));
        let records = state
            .records
            .iter()
            .filter(|record| record.chain == chain && record.index > after);
        Some(Feed {
            after: after.min(span.head),
            recorded: records.flat_map(|record| &record.events).cloned().collect(),
            coming: channel.subscribe(),
        })
    }
}

impl State {
    fn forget_transactions(&mut self, events: &[ChainEvent]) {
        for event in events {
            if let ChainEvent::Transaction(hash) = event
                && let Some(announced) = self.transactions.get_mut(hash)
            {
                announced.events -= 1;
                if announced.events == 0 {
                    self.transactions.remove(hash);
                }
            }
        }
    }
}

/// A transaction of the pool still has its blobs.
fn bytes_with_blobs(transaction: &SignedTransaction) -> usize {
    let blobs = transaction.sidecar.as_ref();
    transaction_bytes(transaction) + blobs.map_or(0, |sidecar| sidecar.size())
}

/// Finds the new transactions of an entry in its blocks, or in the pool that it has left.
fn announced_in(
    events: &[ChainEvent],
    pooled: impl Fn(&B256) -> Option<Arc<SignedTransaction>>,
) -> Vec<Arc<SignedTransaction>> {
    let mut mined = B256Map::default();
    for event in events {
        if let ChainEvent::Block(block) = event {
            mined.extend(block.transactions.iter().map(|tx| (*tx.hash(), tx)));
        }
    }

    let transactions = events.iter().filter_map(|event| match event {
        ChainEvent::Transaction(hash) => mined.get(hash).copied().cloned().or_else(|| pooled(hash)),
        _ => None,
    });
    transactions.collect()
}

#[cfg(test)]
mod tests;
