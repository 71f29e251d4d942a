//! Named chains: further chains of a cluster, which share its log and the main chain's store.
//!
//! Each is a [`Replica`] with its own producer, applier and router. Its entries carry its number, and the main chain's
//! applier passes them on. It counts its own entries as its log index, and its reads wait for the main chain's read
//! index. A chain that nobody uses is *asleep*: it is only in the store.
//!
//! ```text
//! set          the chains in memory; what the main chain's catalogue and flush do to them
//! set/entries  passes the log's entries on to them
//! set/room     keeps them within the budgets of memory and disk
//! named        one of them
//! ledger       what each chain costs
//! log          a chain's view of the cluster's log
//! create       adds a chain, fills it, and publishes its name
//! upkeep       lets chains sleep, and ends them
//! expiry       when an unused chain ends
//! network      a chain's view of its upstream network
//! ```
//!
//! *Invariant.* The main chain's stored checkpoint is never ahead of a named chain, because a restart begins there. A
//! named chain may be ahead of it, and then skips the entries that it has.

mod create;
mod expiry;
mod ledger;
mod log;
mod named;
mod network;
mod set;
mod upkeep;

use crate::{
    Replica, StartError,
    api::{Backend as _, ReadError, WriteError},
    branch::{BranchError, BranchPoint},
    config::MemberSettings,
    snapshot::WireStored,
    start::{COPY_PAUSE, Prepared},
};
use alloy::primitives::Bytes;
use praline_chain::{
    CheckpointSummary,
    archive::ArchiveSnapshot,
    catalogue::{CatalogueChange, Listing, NAME_BYTES_MAX},
    command::Extension,
};
use praline_types::failpoint::{self, Failpoint};
use set::{Need, NotWoken};
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

pub use crate::config::ChainSettings;
pub use create::NewChain;
pub use ledger::ChainCost;
pub use named::{ChainHost, HeldChain, NamedChain};
pub(crate) use set::ChainSet;
pub(crate) use {expiry::SteadyClock, log::cluster_id_of};

/// The time for which a request waits until another chain can sleep. Most chains are held only for one request.
const ROOM_WAIT_MS: u64 = 2_000;
/// The pause before a request looks again for room, or for a chain that is being created.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// The sums over the named chains of a member.
#[derive(Clone, Copy, Debug)]
pub struct ChainTotals {
    /// The number of chains.
    pub count: usize,
    /// The number of those in memory.
    pub awake: usize,
    /// What they cost. The counts include the chains that have ended.
    pub cost: ChainCost,
    /// The budget of memory.
    pub memory_bytes_max: u64,
    /// The budget of disk space.
    pub disk_bytes_max: u64,
}

/// The error of a request about named chains.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// No chain has the name.
    #[error(
        "there is no chain `{0:.NAME_BYTES_MAX$}`: it was never created, was deleted, or has expired; `chain_list` shows the chains"
    )]
    Unknown(String),
    /// A chain of the config does not exist yet.
    #[error("the chain `{0}` is being created; try again")]
    Pending(String),
    /// The request does not fit the cluster's chains or networks.
    #[error("{0}")]
    Refused(String),
    /// The stored chain cannot be read.
    #[error("the chain `{0}` cannot be opened: {1}")]
    Damaged(String, StartError),
    /// The cluster did not accept a write.
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl From<ReadError> for ChainError {
    fn from(error: ReadError) -> Self {
        Self::Write(error.into())
    }
}

/// A chain as it is at present.
#[derive(Clone, Debug)]
pub struct ChainSummary {
    /// Its description.
    pub listing: Arc<Listing>,
    /// Its chain id.
    pub chain_id: u64,
    /// The block of its network, if it is a fork.
    pub fork_block: Option<u64>,
    /// The chain id of that network.
    pub fork_chain_id: Option<u64>,
    /// Its newest block.
    pub head: u64,
    /// Its stored size.
    pub bytes: u64,
    /// Whether a member's config names it.
    pub is_configured: bool,
    /// Whether it is only in this member's store.
    pub is_asleep: bool,
}

/// The named chains of a cluster, as one member serves them.
#[derive(Clone, Debug)]
pub struct Chains {
    main: Replica,
    set: Arc<ChainSet>,
}

impl Prepared {
    /// Applies the settings that the log's entries depend on, before the log wakes any chain.
    pub(crate) fn configure(&self, settings: &MemberSettings) {
        let chains = settings.chains.clone().unwrap_or_default();
        if let Some(set) = &self.shared.chains {
            set.memory_bytes_max.store(chains.memory_bytes_max, Relaxed);
        }
        self.shared.policy.change(|sources| {
            sources.keep = settings.keep;
            sources
                .locked_accounts
                .clone_from(&settings.locked_accounts);
            sources.chains = chains;
        });
    }
}

impl Replica {
    /// Begins to serve named chains, if the settings ask for that.
    pub(crate) fn run_chains(&self) {
        if self.0.config.chains.is_some()
            && let Some(set) = &self.0.shared.chains
            && set.run(self)
        {
            self.0
                .environment
                .spawn(Box::pin(upkeep::run(Arc::downgrade(&self.0))));
        }
    }
}

impl Chains {
    /// Returns the named chains beside a main chain, if the member serves them.
    pub(crate) fn of(main: &Replica) -> Option<Self> {
        let set = Arc::clone(main.0.shared.chains.as_ref()?);
        set.is_running().then(|| Self {
            main: main.clone(),
            set,
        })
    }

    fn settings(&self) -> Arc<ChainSettings> {
        Arc::clone(&self.main.0.shared.policy.in_force().chains)
    }

    /// Returns the stored data of all chains after one entry of the log, for a backup. This blocks.
    pub fn snapshot(&self) -> Result<ArchiveSnapshot, StartError> {
        self.set.snapshot(&self.main.0.shared)
    }

    /// Takes a chain into this member's memory, which does not count as a use.
    pub async fn load(&self, name: &str) -> Result<Arc<NamedChain>, ChainError> {
        Ok(Arc::clone(&*self.wake(self.find(name)?.0, name).await?))
    }

    /// Sets the server, which learns of each chain in memory, once.
    pub fn serve(&self, host: std::sync::Weak<dyn ChainHost>) {
        self.set.serve(host);
    }

    /// Returns a chain by the names that this member has applied, for a client. This wakes it on all members.
    pub async fn open(&self, name: &str) -> Result<Arc<NamedChain>, ChainError> {
        Ok(Arc::clone(&*self.hold(name).await?))
    }

    /// Does the same, and keeps the chain from making room for others.
    pub async fn hold(&self, name: &str) -> Result<HeldChain, ChainError> {
        if failpoint::is_enabled(Failpoint::OpenAfterDeletion)
            && let Some(chain) = self
                .set
                .all()
                .into_iter()
                .find(|chain| chain.name() == name && chain.is_deleted())
        {
            return Ok(HeldChain::new(&chain));
        }
        let (number, listing) = self.find_once_created(name).await?;
        let chain = self.wake(number, name).await?;
        chain.touch();
        // Earlier reads may have filled its caches.
        chain.measure();
        self.set.trim(None);
        self.report_use(&chain, &listing);
        // Without a leader the request itself fails, unless it is a local read, which must not wait.
        if !self.main.0.shared.is_cut_off() && self.main.0.log.view().leader.is_some() {
            self.store_use(number, &listing).await;
            self.adopt_policy(&chain).await;
            self.await_missed_blocks(&chain, &listing).await;
        }
        Ok(chain)
    }

    /// Waits until the leader has mined the interval blocks that the chain missed while it slept.
    async fn await_missed_blocks(&self, chain: &NamedChain, listing: &Listing) {
        let now_ms = self.main.0.environment.monotonic_ms();
        let is_recent = |at_ms| now_ms.saturating_sub(at_ms) < self.period_ms(listing);
        let is_caught_up = chain.marks.caught_up_ms.lock().is_some_and(is_recent);
        if is_caught_up || chain.shared.head().settings().interval_mining_ms == 0 {
            return;
        }
        let Ok(replica) = chain.replica() else {
            return;
        };

        // The leader mines the missed blocks before any write. If this write fails, the client's
        // own request reports the reason.
        let notice = Extension::Notice(Bytes::new());
        drop(replica.submit(notice.into(), None).await);

        // The mark is set only now, so that requests which arrive meanwhile wait as well.
        *chain.marks.caught_up_ms.lock() = Some(self.main.0.environment.monotonic_ms());
    }

    /// Gives a chain the cluster's accounts and settings, if they have changed or the chain comes from a backup.
    async fn adopt_policy(&self, chain: &NamedChain) {
        let in_force = Arc::downgrade(&self.main.0.shared.policy.in_force());
        let is_checked = chain.marks.checked.lock().ptr_eq(&in_force);
        let (false, Ok(replica)) = (is_checked, chain.replica()) else {
            return;
        };
        match replica.adopt_policy().await {
            Ok(()) => {}
            Err(WriteError::Unavailable(_)) => return,
            // A fork whose network is down cannot fund new accounts. Each request would wait for that in vain.
            Err(WriteError::Rejected(reason)) => tracing::warn!(
                "the chain `{}` keeps its earlier accounts and settings until this member opens it again: {reason}",
                chain.name()
            ),
        }
        *chain.marks.checked.lock() = in_force;
    }

    /// Returns the number and the description of a chain.
    pub fn find(&self, name: &str) -> Result<(u64, Arc<Listing>), ChainError> {
        match self.main.local().catalogue().find(name) {
            Some((number, listing)) => Ok((number, Arc::clone(listing))),
            None if self.settings().configured.contains_key(name) => {
                Err(ChainError::Pending(name.to_owned()))
            }
            None => Err(ChainError::Unknown(name.to_owned())),
        }
    }

    /// Finds a chain, and gives one of the config as much time to appear as a write has.
    async fn find_once_created(&self, name: &str) -> Result<(u64, Arc<Listing>), ChainError> {
        let environment = &self.main.0.environment;
        let mut end_ms = None;
        loop {
            let found = self.find(name);
            if !matches!(found, Err(ChainError::Pending(_))) {
                return found;
            }
            let now_ms = environment.monotonic_ms();
            if now_ms >= *end_ms.get_or_insert(now_ms.saturating_add(self.main.0.config.timeout_ms))
            {
                return found;
            }
            environment.sleep(RETRY_PAUSE).await;
        }
    }

    /// Says whether this member's readiness waits for a chain of its config.
    pub fn set_awaited(&self, name: &str, is_awaited: bool) {
        let mut awaited = self.set.awaited.lock();
        if is_awaited {
            awaited.insert(name.to_owned());
        } else {
            awaited.remove(name);
        }
    }

    /// Returns an awaited chain that does not exist yet.
    pub fn awaited(&self) -> Option<String> {
        let main = self.main.local();
        let is_missing = |name: &&String| main.catalogue().find(name).is_none();
        self.set.awaited.lock().iter().find(is_missing).cloned()
    }

    async fn wake(&self, number: u64, name: &str) -> Result<HeldChain, ChainError> {
        let (shared, environment) = (&self.main.0.shared, &*self.main.0.environment);
        let need = if self.settings().configured.contains_key(name) {
            Need::Always
        } else {
            Need::IfRoom
        };
        let mut end_ms = None;
        loop {
            match self.set.wake(shared, (number, need), environment).await {
                Ok(chain) => return Ok(chain),
                Err(NotWoken::Unknown) => return Err(ChainError::Unknown(name.to_owned())),
                Err(NotWoken::Damaged(error)) => {
                    return Err(ChainError::Damaged(name.to_owned(), error));
                }
                Err(NotWoken::NoRoom) => {}
            }
            let now_ms = environment.monotonic_ms();
            if now_ms >= *end_ms.get_or_insert(now_ms + ROOM_WAIT_MS) {
                return Err(ChainError::Refused(format!(
                    "this node has no room for the chain `{name}` now: {}",
                    self.set.memory_shortage()
                )));
            }
            environment.sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns what each chain costs this member, and the name of its creator's token.
    pub fn costs(&self) -> BTreeMap<String, (ChainCost, Option<String>)> {
        let catalogue = Arc::clone(self.main.local().catalogue());
        let published = catalogue.iter().filter(|(_, listing)| listing.is_published);
        published
            .map(|(number, listing)| {
                let cost = self.set.ledger.get(number).unwrap_or_default().cost;
                (
                    listing.name.clone(),
                    (cost, catalogue.creator(number).map(str::to_owned)),
                )
            })
            .collect()
    }

    /// Returns the sums over all chains.
    pub fn totals(&self) -> ChainTotals {
        ChainTotals {
            count: self.main.local().catalogue().iter().count(),
            awake: self.set.all().len(),
            cost: self.set.ledger.total(),
            memory_bytes_max: self.set.memory_bytes_max.load(Relaxed),
            disk_bytes_max: self.main.0.shared.policy.in_force().chains_disk_bytes_max,
        }
    }

    /// Returns the names of all chains, in order.
    pub async fn names(&self) -> Result<Vec<String>, ChainError> {
        let chain = self.main.read().await?;
        let listings = chain
            .catalogue()
            .iter()
            .filter(|(_, listing)| listing.is_published);
        let mut names: Vec<_> = listings.map(|(_, listing)| listing.name.clone()).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Returns the names of the chains in the config and in `--chains`, in order.
    pub fn configured(&self) -> Vec<String> {
        self.settings().configured.keys().cloned().collect()
    }

    /// Describes a chain without waking it. This reads the store.
    pub fn summary(&self, name: &str) -> Result<ChainSummary, ChainError> {
        let (number, listing) = self.find(name)?;
        let spec = || listing.spec(self.main.local().configured_spec());
        let open = self.set.peek(number);
        let read = || {
            if let Some(open) = &open {
                let chain = open.shared.head();
                let fork = chain
                    .fork()
                    .map(|fork| (fork.point().number, fork.base.network_chain_id()));
                return Ok((
                    chain.settings().chain_id,
                    fork,
                    chain.head().header.number,
                    open.bytes(),
                ));
            }
            let store = self.set.nest.store(number)?;
            let Some(stored) = store.checkpoint()? else {
                return Ok((spec().chain_id, None, spec().genesis.number, 0));
            };
            let (stored, _) = WireStored::decode(&stored)
                .map_err(|error| StartError::Malformed(error.to_string()))?;
            let summary = CheckpointSummary::read(&stored.chain)?;
            Ok((
                summary.chain_id,
                summary.fork_number.zip(summary.fork_chain_id),
                summary.head.header.number,
                store.bytes(),
            ))
        };
        let (chain_id, fork, head, bytes) =
            read().map_err(|error| ChainError::Damaged(name.to_owned(), error))?;
        let (fork_block, fork_chain_id) = fork.unzip();
        Ok(ChainSummary {
            fork_chain_id,
            listing,
            chain_id,
            fork_block,
            head,
            bytes,
            is_configured: self.settings().configured.contains_key(name),
            is_asleep: open.is_none(),
        })
    }

    /// Deletes a chain, and returns whether it existed.
    pub async fn delete(&self, name: &str) -> Result<bool, ChainError> {
        self.delete_through(&self.main, name).await
    }

    /// Does the same through a wrapper of the [main chain](Self::main), which may give the write an id.
    pub async fn delete_through(
        &self,
        main: &dyn crate::api::Backend,
        name: &str,
    ) -> Result<bool, ChainError> {
        self.main.read().await?;
        if self.settings().configured.contains_key(name) {
            return Err(ChainError::Refused(format!(
                "the chain `{name}` is in the config or in `--chains`; remove it there at each member, restart those members, and delete it then"
            )));
        }
        let Ok((number, _)) = self.find(name) else {
            return Ok(false);
        };
        let deletion = Extension::Catalogue(Arc::new(CatalogueChange::Delete(number)));
        Ok(main.submit(deletion.into(), None).await?
            != praline_chain::command::Outcome::Flag(false))
    }

    /// Returns the chain whose log has the names.
    pub fn main(&self) -> Arc<dyn crate::api::Backend> {
        Arc::new(self.main.clone())
    }

    async fn change(&self, change: CatalogueChange) -> Result<(), WriteError> {
        let extension = Extension::Catalogue(Arc::new(change));
        self.main.submit(extension.into(), None).await.map(drop)
    }

    /// Returns the points of several chains after one entry of the log. `None` stands for the main chain.
    pub async fn branch_points(
        &self,
        chains: &[Option<Arc<NamedChain>>],
    ) -> Result<Vec<BranchPoint>, BranchError> {
        self.main.read().await?;
        let replica = |chain: &Option<Arc<NamedChain>>| {
            chain
                .as_deref()
                .map_or_else(|| Ok(self.main.clone()), NamedChain::replica)
        };
        let replicas = chains.iter().map(replica).collect::<Result<Vec<_>, _>>()?;
        loop {
            // While the main chain cannot publish, the applier changes one named chain at most,
            // unless it is within a joint entry.
            if let Some(held) = self.main.0.shared.publishing.try_lock() {
                let point = |replica: &Replica| {
                    if replica.0.shared.chains.is_some() {
                        replica.point(&held).map(Some)
                    } else {
                        replica.try_point()
                    }
                };
                if let Some(points) = replicas.iter().map(point).collect::<Result<_, _>>()?
                    && !self.set.is_within_joint_entry(&self.main.0.shared)
                {
                    return Ok(points);
                }
            }
            self.main.0.environment.sleep(COPY_PAUSE).await;
        }
    }
}
