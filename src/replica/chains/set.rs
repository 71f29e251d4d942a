//! Keeps the named chains that are in memory, and lets them follow the main chain's applier and its flushes.
//!
//! *Invariants.* A chain is in memory once at most. It leaves the memory only when the store has all its entries, or
//! with the checkpoint that lacks the chain.

mod entries;
mod room;

use super::{
    SteadyClock,
    ledger::Ledger,
    log::ChainLog,
    named::{ChainHost, HeldChain, Marks, NamedChain},
    network::Network,
};
use crate::{
    Applier, EventSink, Prepared, Replica, StartError,
    api::ChainEvent,
    environment::{BranchEnvironment, Environment},
    parts::MemberParts,
    shared::Shared,
    start::{Beside, Inner, load_or_begin},
    upstream::Upstream,
};
use alloy::primitives::Bytes;
use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_chain::{
    archive::{Archive, ArchiveSnapshot, Batch, Nest, StoreError},
    catalogue::{Catalogue, CatalogueChange, Listing, MAIN},
    spec::ChainSpec,
};
use praline_consensus::Application as _;
use praline_types::{
    LogIndex,
    failpoint::{self, Failpoint},
    task::block_in_place,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};
use tokio::sync::{Notify, Semaphore};

/// How much a sleeping chain is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// It wakes if the budget has room for it.
    IfRoom,
    /// It wakes in any case.
    Always,
}

/// The reason why a chain stays out of the memory.
#[derive(Debug)]
pub(super) enum NotWoken {
    Unknown,
    NoRoom,
    Damaged(StartError),
}

/// A deleted chain, until a stored checkpoint lacks it.
#[derive(Debug)]
struct Deleted {
    number: u64,
    /// The entry that has deleted it.
    index: LogIndex,
    /// An earlier checkpoint may still need its entries.
    chain: Option<Arc<NamedChain>>,
    /// The checkpoint with which its end is written. A flush that fails is repeated before the next one.
    ends_with: Option<LogIndex>,
}

#[derive(Debug, Default)]
struct State {
    open: BTreeMap<u64, Arc<NamedChain>>,
    deleted: Vec<Deleted>,
}

/// The named chains in a member's memory.
#[derive(derive_more::Debug)]
#[debug("ChainSet")]
pub(crate) struct ChainSet {
    pub(super) nest: Nest,
    /// The configured spec of the main chain.
    spec: Arc<ChainSpec>,
    /// Held while a chain enters or leaves the memory. Only its holder adds to `state.open`.
    opening: Mutex<()>,
    waking: Semaphore,
    state: Mutex<State>,
    /// The main chain's replica, which owns this set.
    running: OnceLock<Weak<Inner>>,
    /// Held while an entry of any chain is applied.
    pub(crate) applying: Mutex<()>,
    /// The index of the newest joint entry whose parts the applier has begun to pass on.
    pub(super) joint_index: AtomicU64,
    pub(super) clock: Arc<SteadyClock>,
    host: OnceLock<Weak<dyn ChainHost>>,
    /// Wakes the upkeep.
    pub(crate) changed: Notify,
    pub(super) ledger: Arc<Ledger>,
    /// The chains of this member's config that it is trying to create for the first time.
    pub(super) awaited: Mutex<BTreeSet<String>>,
    /// The budget of memory for the chains.
    pub(super) memory_bytes_max: AtomicU64,
}

impl ChainSet {
    pub(crate) fn new(main: &Archive, spec: Arc<ChainSpec>) -> Arc<Self> {
        Arc::new(Self {
            nest: main.nest(),
            spec,
            opening: Mutex::default(),
            waking: Semaphore::new(1),
            state: Mutex::default(),
            running: OnceLock::new(),
            applying: Mutex::default(),
            joint_index: AtomicU64::new(0),
            clock: Arc::default(),
            host: OnceLock::new(),
            changed: Notify::new(),
            ledger: Arc::default(),
            awaited: Mutex::default(),
            memory_bytes_max: u64::MAX.into(),
        })
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running.get().is_some()
    }

    pub(crate) fn pruning_warnings(&self) -> Vec<String> {
        let warning = |chain: &Arc<NamedChain>| chain.shared.pruning_warning.lock().clone();
        self.all().iter().filter_map(warning).collect()
    }

    pub(super) fn all(&self) -> Vec<Arc<NamedChain>> {
        self.state.lock().open.values().cloned().collect()
    }

    pub(super) fn peek(&self, number: u64) -> Option<Arc<NamedChain>> {
        self.state.lock().open.get(&number).cloned()
    }

    /// Starts the replicas of the chains in memory, and of later ones. Returns whether this is the first call.
    pub(super) fn run(&self, main: &Replica) -> bool {
        let _opening = self.opening.lock();
        let is_first = self.running.set(Arc::downgrade(&main.0)).is_ok();
        if is_first {
            self.all().iter().for_each(|chain| self.start(chain));
        }
        is_first
    }

    pub(super) fn serve(&self, host: Weak<dyn ChainHost>) {
        let _opening = self.opening.lock();
        if let Some(host) = self.host.set(host).ok().and_then(|()| self.host()) {
            self.all().iter().for_each(|chain| host.opened(chain));
        }
    }

    fn host(&self) -> Option<Arc<dyn ChainHost>> {
        self.host.get()?.upgrade()
    }

    /// Ends the replicas, which refer to the main chain. The chains stay for its last flush.
    pub(crate) fn stop(&self) {
        for chain in self.all() {
            let replica = chain.replica.lock().take();
            drop(replica);
        }
        self.changed.notify_one();
    }

    /// Holds a chain that is in memory. The lock keeps it from falling asleep between both steps.
    fn hold(&self, number: u64) -> Option<HeldChain> {
        self.state.lock().open.get(&number).map(HeldChain::new)
    }

    /// Returns a chain, which is read from the store on another thread if need be.
    pub(super) async fn wake(
        self: &Arc<Self>,
        main: &Arc<Shared>,
        (number, need): (u64, Need),
        environment: &dyn Environment,
    ) -> Result<HeldChain, NotWoken> {
        if let Some(chain) = self.hold(number) {
            return Ok(chain);
        }
        // Chains open one at a time, and those that wait must not take the threads that prepare writes.
        let _turn = self.waking.acquire().await;
        let (set, main, (sender, opened)) =
            (Arc::clone(self), Arc::clone(main), oneshot::channel());
        environment
            .compute(Box::new(move || {
                drop(sender.send(set.open(&main, number, need)));
            }))
            .await;
        opened.await.unwrap_or(Err(NotWoken::Unknown))
    }

    /// Returns the description of a chain, unless it is deleted.
    fn listing(&self, main: &Shared, number: u64) -> Option<Arc<Listing>> {
        let is_deleted = self
            .state
            .lock()
            .deleted
            .iter()
            .any(|deleted| deleted.number == number);
        main.head()
            .catalogue()
            .get(number)
            .filter(|_| !is_deleted)
            .cloned()
    }

    /// Opens a chain whatever the budget says; `None` if it does not exist.
    fn open_always(&self, main: &Shared, number: u64) -> Result<Option<HeldChain>, StartError> {
        match self.open(main, number, Need::Always) {
            Err(NotWoken::Damaged(error)) => Err(error),
            opened => Ok(opened.ok()),
        }
    }

    fn open(&self, main: &Shared, number: u64, need: Need) -> Result<HeldChain, NotWoken> {
        let opening = self.opening.lock();
        if let Some(chain) = self.hold(number) {
            return Ok(chain);
        }
        let listing = self.listing(main, number).ok_or(NotWoken::Unknown)?;
        if !self.make_room_for(&opening, number) && need == Need::IfRoom {
            return Err(NotWoken::NoRoom);
        }
        let chain = self
            .load(main, number, listing)
            .map_err(NotWoken::Damaged)?;
        self.ledger.open(number);
        let held = HeldChain::new(&chain);
        chain.measure_state();
        self.start(&chain);
        if let Some(host) = self.host() {
            host.opened(&chain);
        }
        self.state.lock().open.insert(number, chain);
        // Its size may not have been known.
        self.free_memory(&opening, 0, None);
        drop(opening);
        self.changed.notify_one();
        Ok(held)
    }

    fn load(
        &self,
        main: &Shared,
        number: u64,
        listing: Arc<Listing>,
    ) -> Result<Arc<NamedChain>, StartError> {
        let (store, spec) = (self.nest.store(number)?, Arc::new(listing.spec(&self.spec)));
        let sink = Arc::<OnceLock<EventSink>>::default();
        let (receiver, ledger) = (Arc::clone(&sink), Arc::clone(&self.ledger));
        let events = Box::new(move |event| {
            if let ChainEvent::Block(block) = &event {
                ledger.change(number, |account| {
                    account.cost.gas_used =
                        account.cost.gas_used.saturating_add(block.header.gas_used);
                });
            }
            if let Some(sink) = receiver.get() {
                sink(event);
            }
        });
        let (mut shared, stored) = load_or_begin(
            &spec,
            main.archive.open_nested(Arc::clone(&store)),
            events,
            None,
        )?;
        shared.is_named = true;
        shared.policy = main.policy.for_named(&listing.name);
        shared.clock = Some(Arc::clone(&self.clock));
        shared.set_initializing(!listing.is_published);
        let shared = Arc::new(shared);
        Ok(Arc::new(NamedChain {
            number,
            is_published: listing.is_published.into(),
            listing,
            store,
            applier: Mutex::new(Applier::new(Arc::clone(&shared), spec, stored)),
            shared,
            replica: Mutex::default(),
            sink,
            is_deleted: AtomicBool::new(false),
            marks: Marks::default(),
            ledger: Arc::clone(&self.ledger),
        }))
    }

    /// Starts the replica of a chain, if the member serves chains.
    fn start(&self, chain: &NamedChain) {
        let Some(main) = self.running.get().and_then(Weak::upgrade) else {
            return;
        };
        let shared = &chain.shared;
        if let Some(contact) = main.shared.contact.get() {
            shared.contact.get_or_init(|| Arc::clone(contact));
        }

        let log = ChainLog {
            number: chain.number,
            name: chain.name().to_owned(),
            cluster: Arc::clone(&main.log),
            main: main.shared.applied.clone(),
            own: Arc::clone(shared),
            store: Arc::clone(&chain.store),
            set: main.shared.chains.as_ref().map_or_default(Arc::downgrade),
        };
        let recipe = &chain.listing.recipe;
        let upstream = recipe.network.as_deref().and_then(|name| match name {
            MAIN => main.router.fetcher.own.as_ref(),
            name => main.router.networks.get(name),
        });
        let network = |upstream| -> Arc<dyn Upstream> {
            let account = (Arc::clone(&self.ledger), chain.number);
            Arc::new(Network::new(upstream, recipe, account))
        };
        let siblings = main.shared.siblings.get();
        let parts = MemberParts {
            upstream: upstream.cloned().map(network),
            siblings: siblings.map(|siblings| siblings.of_named_chain(chain.number)),
            ..MemberParts::new(Arc::new(BranchEnvironment {
                node: Arc::clone(&main.environment),
            }))
        };
        let prepared = Prepared {
            shared: Arc::clone(shared),
            spec: Arc::clone(shared.head().configured_spec()),
            stored: chain.applier.lock().applied_state(),
        };
        let replica = prepared.start_beside(
            main.config.clone(),
            Arc::new(log),
            parts,
            Beside::Named(&main.router),
        );
        *chain.replica.lock() = Some(replica);
    }

    /// Ends the service of a chain that has left `state.open`.
    fn close(&self, chain: &NamedChain, reason: &str) {
        chain
            .shared
            .set_outage(Some(format!("the chain `{}` {reason}", chain.name())));
        self.ledger
            .change(chain.number, |account| account.cost.memory_bytes = 0);
        let replica = chain.replica.lock().take();
        drop(replica);
        if let Some(host) = self.host() {
            host.closed(chain);
        }
    }

    /// Removes a chain from the memory, unless it is needed or the store lacks some of it.
    pub(super) fn put_to_sleep(&self, chain: &NamedChain) {
        let (Some(_opening), Some(applier)) = (self.opening.try_lock(), chain.applier.try_lock())
        else {
            return;
        };
        // The genesis block follows from the catalogue.
        let is_stored =
            chain.shared.archive.is_flushed() || applier.applied_state().position.is_none();
        if is_stored && chain.shared.archive.is_swept() {
            self.remove_if(chain, || !chain.marks.is_woken.load(Relaxed));
        }
    }

    /// Removes a stored chain from the memory, unless a request has come meanwhile. The caller holds `opening` and its applier.
    fn remove_if(&self, chain: &NamedChain, is_unused: impl FnOnce() -> bool) {
        let mut state = self.state.lock();
        if is_unused() && !chain.is_held() && chain.shared.outage().is_none() {
            state.open.remove(&chain.number);
            drop(state);
            block_in_place(|| chain.store.close());
            self.close(chain, "has fallen asleep; try again");
        }
    }

    /// Follows a change of the catalogue, before the main chain shows it.
    pub(crate) fn follow(
        &self,
        change: &CatalogueChange,
        index: LogIndex,
    ) -> Result<(), StoreError> {
        match *change {
            CatalogueChange::Create { number, .. } => {
                block_in_place(|| self.nest.store(number)?.clear())?;
            }
            CatalogueChange::Publish(number, _) => {
                if let Some(chain) = self.peek(number) {
                    chain.shared.set_initializing(false);
                    chain.is_published.store(true, Relaxed);
                }
            }
            CatalogueChange::Delete(number) => {
                let _opening = self.opening.lock();
                let mut state = self.state.lock();
                if failpoint::is_enabled(Failpoint::OpenAfterDeletion)
                    && let Some(chain) = state.open.get(&number)
                {
                    chain.is_deleted.store(true, Relaxed);
                    return Ok(());
                }
                let chain = state.open.remove(&number);
                self.ledger.retain(|other| other != number);
                state.deleted.push(Deleted {
                    number,
                    index,
                    chain: chain.clone(),
                    ends_with: None,
                });
                drop(state);
                if let Some(chain) = chain {
                    self.close(&chain, "was deleted");
                    chain.shared.is_deleted.store(true, Relaxed);
                }
            }
            CatalogueChange::Renew(_) | CatalogueChange::Token(..) => {}
        }
        Ok(())
    }

    /// Flushes the chains of a checkpoint's catalogue, before the main chain writes `batch` with that checkpoint.
    pub(crate) fn flush(
        &self,
        catalogue: &Catalogue,
        index: LogIndex,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let (mut chains, mut ended) = (Vec::new(), Vec::new());
        {
            let mut state = self.state.lock();
            state
                .deleted
                .retain(|deleted| deleted.ends_with.is_none_or(|earlier| earlier >= index));
            chains.extend(state.open.values().cloned());
            for deleted in &mut state.deleted {
                if deleted.index <= index {
                    deleted.ends_with = Some(index);
                    ended.extend(deleted.chain.take());
                    Nest::end(deleted.number, batch);
                }
                chains.extend(deleted.chain.clone());
            }
        }
        for chain in ended {
            chain.store.close();
        }
        chains.retain(|chain| {
            catalogue.get(chain.number).is_some() && !failpoint::is_enabled(Failpoint::FlushedLate)
        });
        chains.iter().try_for_each(|chain| chain.flush())
    }

    /// Returns a snapshot of the store that has all chains after one entry of the log, without their pruned history.
    pub(super) fn snapshot(&self, main: &Shared) -> Result<ArchiveSnapshot, StartError> {
        // The applier then waits only for what has come meanwhile.
        drop(main.archive.swept_snapshot()?);
        let _paused = self.applying.lock();
        for (number, _) in main.head().catalogue().iter() {
            // A chain without entries needs a checkpoint for its instance id.
            if self.nest.store(number)?.bytes() == 0
                && let Some(chain) = self.open_always(main, number)?
            {
                chain.flush()?;
            }
        }
        Ok(main.archive.swept_snapshot()?)
    }

    /// Runs `replace`, which replaces the main chain's store, with no chain in memory.
    pub(crate) fn replacing<T>(
        &self,
        main: &Archive,
        replace: impl FnOnce() -> T,
    ) -> Result<T, StoreError> {
        let _opening = self.opening.lock();
        let has_chains = {
            let state = self.state.lock();
            !state.open.is_empty() || !state.deleted.is_empty()
        };
        if has_chains && !failpoint::is_enabled(Failpoint::OpenAfterSnapshot) {
            // The old store stays if the snapshot is refused.
            main.flush()?;
            let State { open, deleted } = std::mem::take(&mut *self.state.lock());
            for chain in open
                .into_values()
                .chain(deleted.into_iter().filter_map(|deleted| deleted.chain))
            {
                chain.store.close();
                self.close(&chain, "is being copied from the leader; try again");
            }
        }
        let replaced = replace();
        self.ledger.retain(|_| false);
        // The upkeep opens the configured chains again.
        self.changed.notify_one();
        Ok(replaced)
    }

    /// Serves another member's request to a chain. An empty one reports that its clients use the chain.
    pub(crate) async fn serve_peer(
        self: &Arc<Self>,
        main: &Arc<Shared>,
        (number, request): (u64, Bytes),
        environment: &dyn Environment,
    ) -> Option<Bytes> {
        // The peer has found room for the chain, and a write that finds none here gets its error from the producer.
        let need = if request.is_empty() {
            Need::IfRoom
        } else {
            Need::Always
        };
        let chain = self.wake(main, (number, need), environment).await.ok()?;
        if request.is_empty() {
            chain.marks.is_used.store(true, Relaxed);
            self.ledger.touch(number);
            return None;
        }
        let replica = chain.replica().ok()?;
        Some(replica.serve_peer(request).await)
    }
}
