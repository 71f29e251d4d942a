//! Tracks idle connections, so that the one idle for longest can be evicted to make room for a new one.
//!
//! *Invariant.* An idle connection may be evicted at any time, an active one never. A connection that only waits for
//! subscription events is evicted last. So a flood of idle connections costs other clients only their own idle
//! connections, and a new connection is always accepted.

use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::Notify;

/// The idle connections of one listener. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct ConnectionLimiter(Arc<Mutex<Idle>>);

#[derive(Debug, Default)]
struct Idle {
    next: u64,
    /// The idle connections, in eviction order.
    by_rank: BTreeMap<Rank, Arc<Notify>>,
}

/// Whether a connection has subscriptions, and the order in which it became idle.
type Rank = (bool, u64);

/// A connection's entry in a [`ConnectionLimiter`], removed on drop.
#[derive(Debug)]
pub struct IdleSlot {
    limiter: ConnectionLimiter,
    /// The key of the entry; `None` while the connection is active.
    rank: Mutex<Option<Rank>>,
    evicted: Arc<Notify>,
}

impl ConnectionLimiter {
    /// Registers a new connection as idle.
    pub fn register(&self) -> IdleSlot {
        let slot = IdleSlot {
            limiter: self.clone(),
            rank: Mutex::new(None),
            evicted: Arc::default(),
        };
        slot.park();
        slot
    }

    /// Returns how many connections are idle.
    pub fn idle_count(&self) -> usize {
        self.0.lock().by_rank.len()
    }

    /// Evicts the connection that has been idle for longest, and returns whether there was one. Connections with
    /// subscriptions come last.
    pub fn evict_oldest(&self) -> bool {
        let oldest = self.0.lock().by_rank.pop_first();
        if let Some((_, evicted)) = &oldest {
            evicted.notify_one();
        }
        oldest.is_some()
    }
}

impl IdleSlot {
    /// Marks the connection as idle, unless it already is.
    pub fn park(&self) {
        self.park_as(false);
    }

    /// Marks the connection as idle. If it `listens` for subscription events, it is evicted after all others.
    pub fn park_as(&self, listens: bool) {
        let mut rank = self.rank.lock();
        if rank.is_some_and(|(before, _)| before == listens) {
            return;
        }
        let mut idle = self.limiter.0.lock();
        if let Some(old) = *rank {
            idle.by_rank.remove(&old);
        }
        let new = (listens, idle.next);
        idle.next += 1;
        idle.by_rank.insert(new, Arc::clone(&self.evicted));
        *rank = Some(new);
    }

    /// Marks the connection as active; returns `false` if it has already been evicted.
    pub fn activate(&self) -> bool {
        match self.rank.lock().take() {
            Some(rank) => self.limiter.0.lock().by_rank.remove(&rank).is_some(),
            None => true,
        }
    }

    /// Resolves when the connection is evicted.
    pub async fn evicted(&self) {
        self.evicted.notified().await;
    }
}

impl Drop for IdleSlot {
    fn drop(&mut self) {
        self.activate();
    }
}

#[cfg(test)]
mod tests;
