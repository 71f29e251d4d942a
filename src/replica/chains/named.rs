//! A named chain in a member's memory, and what keeps it there.

use super::ledger::Ledger;
use crate::{
    api::{ReadError, Unavailable},
    applier::Applier,
    policy::InForce,
    shared::{EventSink, Shared},
    start::Replica,
};
use parking_lot::Mutex;
use praline_chain::{
    SnapshotSizes,
    archive::{NestedStore, StoreError},
    catalogue::Listing,
    state::StateSize,
};
use std::{
    ops::Deref,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

/// The memory of an empty chain: its tasks, queues and URLs.
const EMPTY_CHAIN_BYTES: usize = 128 << 10;

/// The server of named chains. No method may block.
pub trait ChainHost: Send + Sync {
    /// Learns of a chain before its first event.
    fn opened(&self, chain: &Arc<NamedChain>);
    /// Learns that a chain has left the memory.
    fn closed(&self, chain: &NamedChain);
    /// Returns whether a client would lose something, such as a branch, if the chain left the memory.
    fn needs(&self, _chain: &NamedChain) -> bool {
        false
    }
}

/// What decides when a chain sleeps. The flags say what has happened since the upkeep last looked.
#[derive(Debug, Default)]
pub(super) struct Marks {
    /// It was opened, or a member has asked for it.
    pub(super) is_woken: AtomicBool,
    pub(super) has_entries: AtomicBool,
    /// A client of any member has used it.
    pub(super) is_used: AtomicBool,
    /// A client of this member has.
    pub(super) is_used_here: AtomicBool,
    /// When the other members were last told of that, on the monotonic clock.
    pub(super) reported_ms: Mutex<Option<u64>>,
    /// When a request last waited for the chain's missed blocks, on the monotonic clock.
    pub(super) caught_up_ms: Mutex<Option<u64>>,
    /// The settings that it was last compared with.
    pub(super) checked: Mutex<Weak<InForce>>,
    /// The number of its [`HeldChain`]s.
    holders: AtomicUsize,
    /// Its memory without the caches, as of its last entry.
    essential_bytes: AtomicU64,
    state_size: Mutex<StateSize>,
    snapshot_sizes: Mutex<SnapshotSizes>,
    /// The number of reports that another member's clients watch it, which have not expired.
    pub(super) watches: AtomicUsize,
}

/// A named chain in memory.
#[derive(derive_more::Debug)]
#[debug("NamedChain({})", listing.name)]
pub struct NamedChain {
    pub(super) number: u64,
    pub(super) listing: Arc<Listing>,
    pub(super) store: Arc<NestedStore>,
    pub(super) shared: Arc<Shared>,
    pub(super) applier: Mutex<Applier>,
    /// `None` while the member does not serve the chain.
    pub(super) replica: Mutex<Option<Replica>>,
    pub(super) sink: Arc<OnceLock<EventSink>>,
    pub(super) is_deleted: AtomicBool,
    pub(super) is_published: AtomicBool,
    pub(super) marks: Marks,
    pub(super) ledger: Arc<Ledger>,
}

impl NamedChain {
    /// Returns its name.
    pub fn name(&self) -> &str {
        &self.listing.name
    }

    /// Returns its number, which a later chain of the same name does not share.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns whether it is complete. Until then its blocks are the copied ones.
    pub fn is_published(&self) -> bool {
        self.is_published.load(Relaxed)
    }

    /// Returns its replica, unless it has left the memory.
    pub fn replica(&self) -> Result<Replica, ReadError> {
        let closed = || {
            Unavailable {
                outage: self.shared.outage(),
                ..Unavailable::default()
            }
            .into()
        };
        self.replica.lock().clone().ok_or_else(closed)
    }

    /// Sets the receiver of its events, once.
    pub fn send_events_to(&self, sink: EventSink) {
        self.sink.get_or_init(|| sink);
    }

    /// Records that a client uses it, so that it neither sleeps nor expires.
    pub fn touch(&self) {
        self.marks.is_used.store(true, Relaxed);
        self.marks.is_used_here.store(true, Relaxed);
        self.ledger.touch(self.number);
    }

    /// Counts a client's call.
    pub fn count_request(&self) {
        self.ledger
            .change(self.number, |account| account.cost.requests += 1);
    }

    pub(super) fn is_held(&self) -> bool {
        self.marks.holders.load(Relaxed) > 0
    }

    /// Measures the chain after a change of its state.
    pub(super) fn measure_state(&self) {
        let chain = self.shared.head();
        let bytes = EMPTY_CHAIN_BYTES
            + self.marks.state_size.lock().measure(chain.state())
            + self
                .marks
                .snapshot_sizes
                .lock()
                .measure(&chain, self.shared.archive.horizon().first_state_block())
            + chain.footprint().bytes();
        self.marks.essential_bytes.store(bytes as u64, Relaxed);
        self.measure();
    }

    /// Gives the ledger the present sizes, which reads and flushes change, too.
    pub(super) fn measure(&self) {
        let (spare_bytes, disk_bytes) = (self.shared.archive.spare_bytes() as u64, self.bytes());
        self.ledger.change(self.number, |account| {
            // The record may belong to the chain's next time in memory by now.
            if self.shared.outage().is_none() {
                account.waking_bytes = self.marks.essential_bytes.load(Relaxed);
                account.cost.memory_bytes = account.waking_bytes + spare_bytes;
                account.cost.disk_bytes = disk_bytes;
            }
        });
    }

    pub(super) fn bytes(&self) -> u64 {
        self.store.bytes() + self.shared.archive.pending_bytes() as u64
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Relaxed)
    }

    pub(super) fn flush(&self) -> Result<(), StoreError> {
        // A chain that was closed meanwhile had nothing to write.
        self.shared
            .archive
            .flush()
            .map(|()| self.measure())
            .or_else(|error| self.store.is_closed().then_some(()).ok_or(error))
    }
}

/// A chain that stays in memory for as long as this value exists.
#[derive(Debug)]
pub struct HeldChain(Arc<NamedChain>);

impl HeldChain {
    pub(super) fn new(chain: &Arc<NamedChain>) -> Self {
        chain.marks.holders.fetch_add(1, Relaxed);
        chain.marks.is_woken.store(true, Relaxed);
        chain.ledger.touch(chain.number);
        Self(Arc::clone(chain))
    }
}

impl Deref for HeldChain {
    type Target = Arc<NamedChain>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Drop for HeldChain {
    fn drop(&mut self) {
        self.0.marks.holders.fetch_sub(1, Relaxed);
    }
}
