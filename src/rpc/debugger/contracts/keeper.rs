//! Lets the cluster remember each artifact whose code comes onto a chain of this node.
//!
//! The archive reports new codes, and a task does the rest, so no write waits for it and a transfer does not wake it.
//! The contracts that are defined in a deployed contract's sources are remembered with it: a creation that fails leaves
//! no code, and they add no source.

use super::{Contracts, remembered::Additions};
use crate::context::host::{Host, blocking};
use alloy::primitives::Bytes;
use parking_lot::Mutex;
use praline_chain::Chain;
use praline_replica::api::{Backend, WriteError};
use praline_solidity::{Compiled, Index, Publication};
use std::{
    collections::{HashMap, HashSet},
    mem,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::Notify;

/// The number of reported codes that wait. Beyond it, all codes of the main chain are looked at instead.
const WAITING_MAX: usize = 4_096;
/// The pause after a round, which bounds the time spent on listings.
const PAUSE: Duration = Duration::from_millis(100);
/// The time for which a follower lets the leader go first, which may have the same files.
const LEAD: Duration = Duration::from_millis(250);
/// The pause before a write is repeated while the cluster is unavailable, and after it was refused.
const RETRY: Duration = Duration::from_millis(500);
const RETRY_REFUSED: Duration = Duration::from_secs(30);

/// The work of the task.
#[derive(Debug, Default)]
pub(super) struct Inbox {
    waiting: Mutex<Waiting>,
    wake: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    codes: Vec<Bytes>,
    /// Whether all codes of the main chain are looked at.
    all: bool,
}

impl Inbox {
    /// Adds a code, or all codes of the main chain.
    pub(super) fn add(&self, code: Option<&Bytes>) {
        let mut waiting = self.waiting.lock();
        match code {
            Some(code) if waiting.codes.len() < WAITING_MAX => waiting.codes.push(code.clone()),
            _ => waiting.all = true,
        }
        self.wake.notify_one();
    }
}

/// The contracts that were read for the cluster, by their addresses in memory. The `Weak` keeps an address unique.
type Handled = HashMap<usize, Weak<Compiled>>;

struct Keeper {
    contracts: Weak<Contracts>,
    host: Arc<dyn Host>,
    handled: Handled,
    /// The generation of the remembered contracts to which `handled` refers.
    generation: u64,
    /// The last refusal that was logged.
    refusal: String,
}

/// Starts the task, if the node has directories. It ends with `contracts`.
pub(crate) fn start(contracts: &Arc<Contracts>, host: &Arc<dyn Host>) {
    let Some(main) = contracts.directories().and(contracts.main()) else {
        return;
    };
    let inbox = Arc::clone(&contracts.inbox);
    contracts.watch(main.archive());
    inbox.add(None);
    let mut keeper = Keeper {
        contracts: Arc::downgrade(contracts),
        host: Arc::clone(host),
        handled: Handled::new(),
        generation: 0,
        refusal: String::new(),
    };
    host.spawn(Box::pin(async move {
        loop {
            inbox.wake.notified().await;
            if keeper.round(&inbox).await.is_none() {
                return;
            }
            keeper.host.sleep(PAUSE).await;
        }
    }));
}

impl Keeper {
    fn main(&self) -> Option<Arc<dyn Backend>> {
        self.contracts.upgrade()?.main()
    }

    /// Handles all that waits. Returns `None` once the server has stopped.
    async fn round(&mut self, inbox: &Inbox) -> Option<()> {
        let Waiting { mut codes, all } = mem::take(&mut *inbox.waiting.lock());
        let is_reported = !codes.is_empty();
        let (chain, size) = {
            let main = self.main()?;
            (main.local(), main.archive().remembered_size())
        };
        let generation = size.map_or(self.generation, |size| size.generation);
        if mem::replace(&mut self.generation, generation) != generation {
            self.handled.clear();
        }
        let (contracts, mut handled) = (self.contracts.upgrade()?, mem::take(&mut self.handled));
        let read = move || {
            if all {
                codes.extend(chain.compiled_codes());
            }
            let publication = collect(&contracts, &codes, &mut handled);
            (publication, handled)
        };
        let (publication, handled) = blocking(&*self.host, read).await?;
        self.handled = handled;
        if publication.contracts.is_empty() {
            return Some(());
        }
        // A write would end the time in which another member's start may load a dump or begin a fork.
        let is_starting = |chain: &Chain, now_ms| match chain.startup().claim() {
            Some(claim) => !claim.is_stalled(now_ms),
            None => chain.is_new() && !is_reported && inbox.waiting.lock().codes.is_empty(),
        };
        while (self.main()).map(|main| is_starting(&main.local(), main.now_ms()))? {
            self.host.sleep(RETRY).await;
        }
        let status = self.main()?.status();
        if status.leader != Some(status.node) {
            self.host.sleep(LEAD).await;
        }
        if let Err(refusal) = self.write(Arc::new(publication)).await? {
            if self.refusal != refusal {
                tracing::warn!("the cluster cannot remember a contract: {refusal}");
                self.refusal = refusal;
            }
            self.handled.clear();
            self.host.sleep(RETRY_REFUSED).await;
            inbox.add(None);
        }
        Some(())
    }

    /// Writes what the cluster lacks, as soon as it is available. The error is the reason of a refusal.
    async fn write(&self, publication: Arc<Publication>) -> Option<Result<(), String>> {
        loop {
            let (main, publication) = (self.main()?, Arc::clone(&publication));
            let archive = Arc::clone(main.archive());
            let select = move || Additions::of(&publication, &archive);
            let additions = match blocking(&*self.host, select).await? {
                Ok(additions) => additions,
                Err(error) => return Some(Err(error.message().to_owned())),
            };
            let written = additions.write(&*main).await;
            drop(main);
            match written {
                Ok(()) => return Some(Ok(())),
                Err(WriteError::Rejected(rejection)) => return Some(Err(rejection.to_string())),
                Err(WriteError::Unavailable(_)) => self.host.sleep(RETRY).await,
            }
        }
    }
}

impl Drop for Contracts {
    fn drop(&mut self) {
        self.inbox.wake.notify_one();
    }
}

/// Reads the artifacts of some codes, and those of the other contracts in their sources.
fn collect(contracts: &Contracts, codes: &[Bytes], handled: &mut Handled) -> Publication {
    let mut publication = Publication::default();
    let Some(directories) = contracts.directories().filter(|_| !codes.is_empty()) else {
        return publication;
    };
    let mut index = directories.index();
    if codes.iter().any(|code| index.find_all(code).is_empty()) {
        index = directories.listed_index();
    }
    contracts.notice(&index);
    handled.retain(|_, contract| contract.strong_count() > 0);
    let (remembered, mut included) = (contracts.remembered(), HashSet::new());
    let mut incomplete = Vec::new();
    let mut add = |contract: &Arc<Compiled>, is_deployed: bool| {
        let address = Arc::as_ptr(contract).addr();
        if handled.insert(address, Arc::downgrade(contract)).is_some() {
            return None;
        }
        let bundle = contract.bundle()?;
        incomplete.extend((!bundle.is_complete).then_some(address));
        // After an edit of its source, an artifact must not replace what was remembered in time.
        let is_worse = !bundle.is_complete && remembered.has_code_of(contract);
        if is_worse || bundle.record.fault().is_some() {
            return None;
        }
        if bundle.is_too_large() {
            tracing::warn!(
                "the cluster cannot remember {}: it is too large",
                contract.name
            );
            return None;
        }
        if let Some(path) = bundle.edited.first().filter(|_| is_deployed) {
            tracing::warn!(
                "{path:?} was edited or removed after {} was compiled, so stack traces lack its lines; compile and \
                 deploy again",
                contract.name
            );
        }
        let others: Vec<_> = defined_in(&index, bundle.record.sources.keys()).collect();
        publication.add(bundle, &mut included);
        Some(others)
    };
    let deployed = codes.iter().flat_map(|code| index.find_all(code));
    let others: Vec<_> = deployed
        .filter_map(|contract| add(contract, true))
        .flatten()
        .collect();
    for contract in &others {
        add(contract, false);
    }
    // The compiler may still be writing their other parts.
    handled.retain(|address, _| !incomplete.contains(address));
    publication
}

/// Returns the contracts with code that some sources define.
fn defined_in<'a>(
    index: &'a Index,
    paths: impl Iterator<Item = &'a String>,
) -> impl Iterator<Item = Arc<Compiled>> {
    // Hardhat 3 puts a prefix before the paths of the project.
    let paths = paths.flat_map(|path| [path.as_str(), path.trim_start_matches("project/")]);
    let paths: HashSet<&str> = paths.collect();
    let contracts = index.contracts().iter().filter(move |contract| {
        let source = contract.source.as_deref();
        contract.has_code() && source.is_some_and(|source| paths.contains(source))
    });
    contracts.cloned()
}
