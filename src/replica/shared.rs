//! Holds the state that the applier writes and all other parts read.

mod pending_requests;

use crate::{
    api::ChainEvent,
    branch::BranchHandle,
    chains::{ChainSet, SteadyClock},
    contact::Contact,
    environment::{Environment, MemoryUse},
    peers::Listener,
    policy::ChainPolicy,
    results::{Executed, Results},
    siblings::Siblings,
};
use alloy::primitives::B256;
use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard};
use pending_requests::PendingRequests;
use praline_chain::{
    Chain, ChainPoint, Difference, Divergence, Positions,
    archive::{Archive, StoreError},
    pruning::KeepHistory,
};
use praline_consensus::Progress;
use praline_types::failpoint::{self, Failpoint};
use std::{
    fmt,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

/// Receives the chain's events in the order of the log. The function must not block.
pub type EventSink = Box<dyn Fn(ChainEvent) + Send + Sync>;

/// Runs after the [`EventSink`] has received an event. The function must not block.
pub type EventHook = Box<dyn Fn() + Send + Sync>;

/// The time for which a request waits for a deleted chain, whose last entries may still answer it.
pub(super) const PATIENCE_MS: u64 = 1_000;

/// The chain after the last applied entry, and its earlier positions.
#[derive(Clone)]
struct Applied {
    chain: Arc<Chain>,
    positions: Positions,
}

/// The chain of this node, and the requests that wait for it.
pub(super) struct Shared {
    head: RwLock<Applied>,
    /// Held by the applier while the archive is ahead of the head.
    pub(super) publishing: Mutex<()>,
    pub(super) results: Results,
    pub(super) archive: Arc<Archive>,
    pub(super) outcomes: PendingRequests,
    pub(super) applied: Progress,
    pub(super) events: EventSink,
    pub(super) hooks: Arc<RwLock<Vec<EventHook>>>,
    /// `None` for a replicated chain.
    pub(super) branch: Option<BranchHandle>,
    /// The named chains, if this is the main chain.
    pub(super) chains: Option<Arc<ChainSet>>,
    /// Whether this is a named chain. Its outage is its end in this member's memory.
    pub(super) is_named: bool,
    /// Whether this member has answered a read of the chain.
    pub(crate) has_answered: AtomicBool,
    /// Whether it is a named chain that was deleted, so that none of its pending writes can happen.
    pub(super) is_deleted: AtomicBool,
    /// The member's clock, if this is a named chain.
    pub(super) clock: Option<Arc<SteadyClock>>,
    /// The last entry of a named chain that the main chain has passed on. Clients see it before the main chain does.
    pub(super) passed_on: AtomicU64,
    /// The entry that the head includes, or is about to. It counts as applied only once its events
    /// are published.
    pub(super) head_index: AtomicU64,
    outage: Mutex<Option<String>>,
    /// Whether a fork, an import or a dump initializes the chain, so that interval mining is paused.
    is_initializing: AtomicBool,
    pub(super) policy: ChainPolicy,
    /// The last applied entry after which no work of a chaos URL was due.
    pub(super) settled: Progress,
    pub(super) chaos_urls: crate::chaos::ChaosUrls,
    pub(super) observed: crate::observer::Observed,
    pub(crate) failure_watches: crate::failure_watch::FailureWatches,
    /// The members in this process, once this one runs.
    pub(super) siblings: OnceLock<Siblings>,
    /// The contact with the other members; a branch and a single node have none.
    pub(super) contact: OnceLock<Arc<Contact>>,
    pub(super) listener: OnceLock<Weak<dyn Listener>>,
    /// Why pruning waited when this node last led.
    pub(super) pruning_warning: Mutex<Option<String>>,
    /// The monotonic time until which writes do not wait for memory, because one has just waited in
    /// vain.
    pub(super) refuses_until_ms: std::sync::atomic::AtomicU64,
    /// Whether this node's last request for facts has failed, as it always does offline.
    pub(super) has_failed_fetch: std::sync::atomic::AtomicBool,
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared")
            .field("applied", &self.applied.applied())
            .finish_non_exhaustive()
    }
}

impl Shared {
    pub(super) fn new(
        chain: Chain,
        positions: Positions,
        archive: Arc<Archive>,
        events: EventSink,
    ) -> Self {
        let applied = Progress::default();
        // An empty log is applied already.
        applied.advance(0);
        let hooks = Arc::<RwLock<Vec<EventHook>>>::default();
        let called = Arc::clone(&hooks);
        Self {
            policy: ChainPolicy::of_main(&chain),
            head: RwLock::new(Applied {
                chain: Arc::new(chain),
                positions,
            }),
            publishing: Mutex::default(),
            results: Results::default(),
            archive,
            outcomes: PendingRequests::default(),
            applied,
            events: Box::new(move |event| {
                events(event);
                for hook in called.read().iter() {
                    hook();
                }
            }),
            hooks,
            branch: None,
            chains: None,
            is_named: false,
            has_answered: AtomicBool::new(false),
            is_deleted: AtomicBool::new(false),
            clock: None,
            passed_on: AtomicU64::new(0),
            head_index: AtomicU64::new(0),
            outage: Mutex::default(),
            is_initializing: AtomicBool::new(false),

            settled: Progress::default(),
            chaos_urls: crate::chaos::ChaosUrls::default(),
            observed: crate::observer::Observed::default(),
            failure_watches: crate::failure_watch::FailureWatches::default(),
            siblings: OnceLock::new(),
            contact: OnceLock::new(),
            listener: OnceLock::new(),
            pruning_warning: Mutex::default(),
            refuses_until_ms: 0.into(),
            has_failed_fetch: false.into(),
        }
    }

    pub(super) fn provider_fails(&self) -> bool {
        (self.has_failed_fetch).load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Describes a process that would apply this chain's entries, and has no memory for more data.
    /// A branch has no contact with other members.
    pub(super) fn memory_shortage(&self, environment: &dyn Environment) -> Option<String> {
        match environment.memory().filter(MemoryUse::is_full) {
            Some(memory) => Some(format!("the node is short of memory: {memory}")),
            None => self.contact.get()?.memory_shortage(),
        }
    }

    pub(super) fn listener(&self) -> Option<Arc<dyn Listener>> {
        self.listener.get()?.upgrade()
    }

    /// Returns whether a request of this age fails, even if it has been allowed further time. A
    /// client that has waited longer would repeat the request without knowing its outcome.
    pub(super) fn gives_up(&self, age_ms: u64, timeout_ms: u64) -> bool {
        (age_ms >= PATIENCE_MS && self.is_deleted()) || (age_ms >= timeout_ms && self.is_cut_off())
    }

    pub(super) fn is_cut_off(&self) -> bool {
        (self.contact.get()).is_some_and(|contact| contact.isolation().is_some())
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Ordering::Relaxed)
    }

    /// Returns the history that the chain keeps. A branch ends instead of pruning.
    pub(super) fn kept_history(&self) -> KeepHistory {
        match self.branch {
            Some(_) => KeepHistory::default(),
            None => self.policy.kept_history(),
        }
    }

    /// Returns whether the chain is being initialized.
    pub(super) fn is_initializing(&self) -> bool {
        self.is_initializing.load(Ordering::Relaxed)
    }

    pub(super) fn set_initializing(&self, is_initializing: bool) {
        self.is_initializing
            .store(is_initializing, Ordering::Relaxed);
    }

    /// Returns the cause of an outage: the cluster has had no majority for longer than a request's timeout.
    pub(super) fn outage(&self) -> Option<String> {
        let outage = self.outage.lock();
        outage.clone()
    }

    pub(super) fn set_outage(&self, outage: Option<String>) {
        *self.outage.lock() = outage;
    }

    /// Returns the chain as applied here.
    pub(super) fn head(&self) -> Arc<Chain> {
        Arc::clone(&self.applied().chain)
    }

    /// Returns the head once its events are published, so that a client that has read a receipt
    /// finds its logs in filters and subscriptions.
    pub(super) async fn announced_head(&self) -> Arc<Chain> {
        let head = self.head();
        if let index @ 1.. = self.head_index.load(Ordering::SeqCst) {
            // A chain that has stopped publishes nothing more.
            let _ = self.applied.wait(index).await;
        }
        head
    }

    fn applied(&self) -> RwLockReadGuard<'_, Applied> {
        self.head.read()
    }

    /// Returns the head, its positions, and a branch of the archive that ends at that head, under the lock of
    /// [`Self::publishing`].
    pub(super) fn copy(
        &self,
        _unchanged: &MutexGuard<'_, ()>,
    ) -> Result<(Arc<Chain>, Positions, Archive), StoreError> {
        let Applied { chain, positions } = self.applied().clone();
        Ok((chain, positions, self.archive.branch()?))
    }

    /// Wakes those who wait for an entry that the head includes.
    pub(super) fn advance(&self, index: praline_types::LogIndex) {
        self.applied.advance(index);
        if self.head().due_chaos().is_none() {
            self.settled.advance(index);
        }
    }

    /// Returns the chain's earlier positions.
    pub(super) fn positions(&self) -> Positions {
        self.applied().positions.clone()
    }

    /// Returns the last applied entry with the chain after it.
    pub(super) fn last_point(&self) -> Option<ChainPoint> {
        self.applied().positions.last()
    }

    /// Sets the chain. Only the applier calls this.
    pub(super) fn set_head(&self, chain: Arc<Chain>, positions: Positions) {
        let mut head = self.head.write();
        let is_listed_anew = !Arc::ptr_eq(chain.catalogue(), head.chain.catalogue());
        let has_new_policy =
            self.chains.is_some() && !Arc::ptr_eq(chain.policy(), head.chain.policy());
        if has_new_policy {
            self.policy.follow(&chain);
        }
        *head = Applied { chain, positions };
        if let Some(chains) = self
            .chains
            .as_ref()
            .filter(|_| is_listed_anew || has_new_policy)
        {
            chains.changed.notify_one();
        }
    }

    /// Returns whether this chain is not known to differ from the leader's. Unlike a check, this reports nothing.
    pub(super) fn agrees_with(&self, leader: &ChainPoint) -> bool {
        self.applied().positions.difference_at(leader).is_none()
    }

    /// Checks that this chain and the leader's were equal after an entry.
    pub(super) fn check_history(&self, leader: &ChainPoint) -> Result<(), Arc<Divergence>> {
        if failpoint::is_enabled(Failpoint::DivergedHistoryAccepted) {
            return Ok(());
        }
        let difference = self.applied().positions.difference_at(leader);
        difference.map_or(Ok(()), |difference| Err(self.diverged(&difference)))
    }

    /// Reports that this chain differs from the leader's. The node must stop.
    pub(super) fn diverged(&self, difference: &Difference) -> Arc<Divergence> {
        let divergence = Arc::new(Divergence::from_positions(&self.head(), difference));
        (self.events)(ChainEvent::Diverged(Arc::clone(&divergence)));
        divergence
    }

    /// Keeps the producer's result of an entry for the appliers of this process.
    pub(super) fn offer(&self, executed: Executed) {
        let executed = Arc::new(executed);
        match self.siblings.get() {
            Some(siblings) => siblings.offer(&executed),
            None => self.results.put(executed),
        }
    }
}

/// Returns whether a transaction is in a block of an applied chain.
pub(crate) fn is_mined(chain: Arc<Chain>, archive: &Arc<Archive>, hash: B256) -> bool {
    matches!(
        praline_chain::view::View::new(chain, Arc::clone(archive), 0).transaction(hash),
        Ok(Some(_))
    )
}
