//! Keeps the named chains that are in memory, and lets them follow the main chain's applier and its flushes.
//!
//! *Invariants.* A chain is in memory once at most. It leaves the memory only when the store has all its entries, or
//! with the checkpoint that lacks the chain.

use super::{SteadyClock, log::ChainLog, network::Network};
use crate::{
    Applier, EventSink, Prepared, Replica, StartError,
    api::{ReadError, Unavailable},
    branch::BranchEnvironment,
    environment::Environment,
    policy::InForce,
    shared::Shared,
    start::{Beside, Inner, load_or_begin},
};
use alloy::primitives::Bytes;
use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_chain::{
    archive::{Archive, ArchiveSnapshot, Batch, Nest, NestedStore, StoreError},
    catalogue::{Catalogue, CatalogueChange, Listing, MAIN},
    spec::ChainSpec,
};
use praline_consensus::{Application as _, ApplicationError};
use praline_types::{LogIndex, Payload, Term, failpoint::ChainFailpoint, task::block_in_place};
use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};
use tokio::sync::Notify;

/// The server of named chains. No method may block.
pub trait ChainHost: Send + Sync {
    /// Learns of a chain before its first event.
    fn opened(&self, chain: &Arc<NamedChain>);
    /// Learns that a chain has left the memory.
    fn closed(&self, chain: &NamedChain);
}

/// What has happened to a chain since the upkeep last looked.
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
    /// The settings that it was last compared with.
    pub(super) checked: Mutex<Weak<InForce>>,
}

/// A named chain in memory.
#[derive(derive_more::Debug)]
#[debug("NamedChain({})", listing.name)]
pub struct NamedChain {
    pub(super) number: u64,
    listing: Arc<Listing>,
    store: Arc<NestedStore>,
    pub(super) shared: Arc<Shared>,
    applier: Mutex<Applier>,
    /// `None` while the member does not serve the chain.
    replica: Mutex<Option<Replica>>,
    sink: Arc<OnceLock<EventSink>>,
    is_deleted: AtomicBool,
    is_published: AtomicBool,
    pub(super) marks: Marks,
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
    }

    pub(super) fn bytes(&self) -> u64 {
        self.store.bytes() + self.shared.archive.pending_bytes() as u64
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Relaxed)
    }

    fn flush(&self) -> Result<(), StoreError> {
        // A chain that was closed meanwhile had nothing to write.
        self.shared
            .archive
            .flush()
            .or_else(|error| self.store.is_closed().then_some(()).ok_or(error))
    }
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
    state: Mutex<State>,
    /// The main chain's replica, which owns this set.
    running: OnceLock<Weak<Inner>>,
    /// Held while an entry of any chain is applied.
    pub(crate) applying: Mutex<()>,
    pub(super) clock: Arc<SteadyClock>,
    host: OnceLock<Weak<dyn ChainHost>>,
    /// Wakes the upkeep.
    pub(crate) changed: Notify,
}

impl ChainSet {
    pub(crate) fn new(main: &Archive, spec: Arc<ChainSpec>) -> Arc<Self> {
        Arc::new(Self {
            nest: main.nest(),
            spec,
            opening: Mutex::default(),
            state: Mutex::default(),
            running: OnceLock::new(),
            applying: Mutex::default(),
            clock: Arc::default(),
            host: OnceLock::new(),
            changed: Notify::new(),
        })
    }

    pub(super) fn is_running(&self) -> bool {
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

    /// Returns a chain, which is read from the store on another thread if need be; `None` if it does not exist.
    pub(super) async fn wake(
        self: &Arc<Self>,
        main: &Arc<Shared>,
        number: u64,
        environment: &dyn Environment,
    ) -> Result<Option<Arc<NamedChain>>, StartError> {
        // The lock keeps it from falling asleep between both steps.
        let mark = |chain: &Arc<NamedChain>| chain.marks.is_woken.store(true, Relaxed);
        if let Some(chain) = self.state.lock().open.get(&number).cloned().inspect(mark) {
            return Ok(Some(chain));
        }
        let (set, main, (sender, opened)) =
            (Arc::clone(self), Arc::clone(main), oneshot::channel());
        environment
            .compute(Box::new(move || drop(sender.send(set.open(&main, number)))))
            .await;
        opened.await.unwrap_or(Ok(None))
    }

    fn open(&self, main: &Shared, number: u64) -> Result<Option<Arc<NamedChain>>, StartError> {
        let _opening = self.opening.lock();
        let is_deleted = self
            .state
            .lock()
            .deleted
            .iter()
            .any(|deleted| deleted.number == number);
        let listing = main
            .head()
            .catalogue()
            .get(number)
            .filter(|_| !is_deleted)
            .cloned();
        let (None, Some(listing)) = (self.peek(number), listing) else {
            return Ok(self.peek(number));
        };
        let (store, spec) = (self.nest.store(number)?, Arc::new(listing.spec(&self.spec)));
        let sink = Arc::<OnceLock<EventSink>>::default();
        let receiver = Arc::clone(&sink);
        let events = Box::new(move |event| receiver.get().map_or((), |sink| sink(event)));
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
        let chain = Arc::new(NamedChain {
            number,
            is_published: listing.is_published.into(),
            listing,
            store,
            applier: Mutex::new(Applier::new(Arc::clone(&shared), spec, stored)),
            shared,
            replica: Mutex::default(),
            sink,
            is_deleted: AtomicBool::new(false),
            marks: Marks {
                is_woken: true.into(),
                ..Marks::default()
            },
        });
        self.start(&chain);
        if let Some(host) = self.host() {
            host.opened(&chain);
        }
        self.state.lock().open.insert(number, Arc::clone(&chain));
        self.changed.notify_one();
        Ok(Some(chain))
    }

    /// Starts the replica of a chain, if the member serves chains.
    fn start(&self, chain: &NamedChain) {
        let Some(main) = self.running.get().and_then(Weak::upgrade) else {
            return;
        };
        let (shared, settings) = (
            &chain.shared,
            Arc::clone(&main.shared.policy.in_force().chains),
        );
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
        };
        let environment: Arc<dyn Environment> = Arc::new(BranchEnvironment {
            node: Arc::clone(&main.environment),
            stopped_at_ms: None,
        });
        let prepared = Prepared {
            shared: Arc::clone(shared),
            spec: Arc::clone(shared.head().configured_spec()),
            stored: chain.applier.lock().applied_state(),
        };
        let replica = prepared.start_beside(
            main.config.clone(),
            Arc::new(log),
            &environment,
            Beside::Named(&main.router),
        );
        let recipe = &chain.listing.recipe;
        let upstream = recipe.network.as_deref().and_then(|name| match name {
            MAIN => main.router.fetcher.own.get(),
            name => settings.networks.get(name),
        });
        if let Some(upstream) = upstream {
            replica.set_upstream(Arc::new(Network::new(Arc::clone(upstream), recipe)));
        }
        *chain.replica.lock() = Some(replica);
    }

    /// Ends the service of a chain that has left `state.open`.
    fn close(&self, chain: &NamedChain, reason: &str) {
        chain
            .shared
            .set_outage(Some(format!("the chain `{}` {reason}", chain.name())));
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
        let mut state = self.state.lock();
        if is_stored
            && chain.shared.archive.is_swept()
            && !chain.marks.is_woken.load(Relaxed)
            && chain.shared.outage().is_none()
        {
            state.open.remove(&chain.number);
            drop(state);
            block_in_place(|| chain.store.close());
            self.close(chain, "has fallen asleep; try again");
        }
    }

    /// Applies an entry of a named chain. That of a deleted chain changes nothing.
    pub(crate) fn apply(
        &self,
        main: &Shared,
        (number, entry): (u64, Bytes),
        term: Term,
    ) -> Result<(), ApplicationError> {
        loop {
            let found = self.peek(number).map_or_else(
                || block_in_place(|| self.open(main, number)),
                |chain| Ok(Some(chain)),
            );
            let failed = |error: &dyn std::fmt::Display| {
                let head = main.head();
                let name = head
                    .catalogue()
                    .get(number)
                    .map_or("", |listing| &listing.name);
                ApplicationError(format!("the chain `{name}`: {error}"))
            };
            let Some(chain) = found.map_err(|error| failed(&error))? else {
                return Ok(());
            };
            let mut applier = chain.applier.lock();
            // It may have fallen asleep meanwhile.
            if !chain.store.is_closed() {
                chain.marks.has_entries.store(true, Relaxed);
                return applier
                    .apply_named(&Payload(entry), term)
                    .map_err(|error| failed(&error));
            }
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
                if ChainFailpoint::OpenAfterDeletion.is_enabled()
                    && let Some(chain) = state.open.get(&number)
                {
                    chain.is_deleted.store(true, Relaxed);
                    return Ok(());
                }
                let chain = state.open.remove(&number);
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
            catalogue.get(chain.number).is_some() && !ChainFailpoint::FlushedLate.is_enabled()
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
                && let Some(chain) = self.open(main, number)?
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
        if has_chains && !ChainFailpoint::OpenAfterSnapshot.is_enabled() {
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
        let chain = self.wake(main, number, environment).await.ok()??;
        if request.is_empty() {
            chain.marks.is_used.store(true, Relaxed);
            return None;
        }
        let replica = chain.replica().ok()?;
        Some(replica.serve_peer(request).await)
    }
}
