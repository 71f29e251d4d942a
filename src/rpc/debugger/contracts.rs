//! Knows the node's contracts. Every name, ABI, storage layout and source in this crate comes from a [`Project`] of
//! [`Contracts::project`], or of [`Lookup::project`] where addresses are asked for.
//!
//! | question | answer |
//! | --- | --- |
//! | the contract at an address | [`Project::contract_at`] |
//! | the contract of a code or an init code | [`Project::contract`] |
//! | the contracts that have a function or an error | [`Project::declaring`] |
//! | all contracts | [`Project::all`] |
//!
//! They come from the compiler's directories, from what the cluster has [`remembered`], and on a fork from a Sourcify
//! ([`live`]). The [`keeper`] copies from the first to the second.

pub(crate) mod answers;
pub(crate) mod creations;
pub(crate) mod keeper;
pub(crate) mod live;
pub(crate) mod network;
pub(crate) mod remembered;

use crate::context::Context;
use alloy::primitives::Address;
use answers::Patience;
use creations::{Creation, Creations};
use keeper::Inbox;
use live::Live;
use network::{Network, Units};
use parking_lot::Mutex;
use praline_chain::{archive::Archive, view::View};
use praline_replica::api::Backend;
use praline_solidity::{Directories, Index, Project};
use remembered::Remembered;
use std::{
    collections::HashMap,
    sync::{Arc, OnceLock, Weak},
};

/// The sources of a node's contracts, which all its chains share.
#[derive(Debug, Default)]
pub(crate) struct Contracts {
    directories: Option<Arc<Directories>>,
    live: Option<Arc<Live>>,
    creations: Option<Creations>,
    /// The backend of the main chain, whose log and archive have the remembered contracts.
    main: OnceLock<Weak<dyn Backend>>,
    remembered: Remembered,
    inbox: Arc<Inbox>,
    /// The directories' contracts as they were last seen.
    compiled: Mutex<Weak<Index>>,
}

impl Contracts {
    pub(crate) fn new(
        directories: Option<Arc<Directories>>,
        live: Option<Arc<Live>>,
        creations: Creations,
    ) -> Self {
        Self {
            directories,
            live,
            creations: Some(creations),
            main: OnceLock::new(),
            remembered: Remembered::default(),
            inbox: Arc::default(),
            compiled: Mutex::default(),
        }
    }

    /// Names the backend of the main chain.
    pub(crate) fn attach(&self, main: &Arc<dyn Backend>) {
        self.main.get_or_init(|| Arc::downgrade(main));
    }

    /// Lets the keeper see the codes that come onto a chain and its branches, if the node has directories.
    pub(crate) fn watch(&self, archive: &Archive) {
        if self.directories().is_some() {
            let inbox = Arc::clone(&self.inbox);
            archive.watch_codes(Box::new(move |code| inbox.add(code)));
        }
    }

    /// Returns the backend of the main chain, while the server runs.
    pub(crate) fn main(&self) -> Option<Arc<dyn Backend>> {
        self.main.get()?.upgrade()
    }

    /// Returns the compiler's directories, if the node has any.
    pub(crate) fn directories(&self) -> Option<&Arc<Directories>> {
        // The constant keeps the readers of files out of the node for tabs.
        (self.directories.as_ref()).filter(|_| cfg!(feature = "server"))
    }

    fn live(&self) -> Option<&Arc<Live>> {
        self.live.as_ref().filter(|_| cfg!(feature = "server"))
    }

    pub(crate) fn has_sourcify(&self) -> bool {
        self.live().is_some()
    }

    /// Returns the time for Sourcify that all steps of a new call share, if the node has one.
    pub(crate) fn patience(&self) -> Option<Patience> {
        self.live().map(|_| Patience::default())
    }

    /// Returns the creation of a contract on a chain, if that can be found. This blocks.
    pub(crate) fn creation(&self, view: &View, address: Address) -> Option<Arc<Creation>> {
        (self.creations.as_ref())
            .filter(|_| cfg!(feature = "server"))?
            .of(view, address)
    }

    /// Returns whether any contract may be known. It is quick, so it decides whether a run is worth explaining.
    pub(crate) fn may_know(&self) -> bool {
        let size = || self.main()?.archive().remembered_size().ok();
        self.directories().is_some()
            || self.live().is_some()
            || size().is_some_and(|size| size.contracts > 0)
    }

    /// Returns the known contracts, for one request. This and their lookups may read files or wait for a server, so
    /// they belong on a blocking thread.
    pub(crate) fn project(self: &Arc<Self>) -> Project {
        self.patient_project(Patience::default())
    }

    /// Does the same for a report, which must also notice files that have changed in place.
    pub(crate) fn listed_project(self: &Arc<Self>) -> Project {
        self.directories()
            .map(|directories| directories.listed_index());
        self.project()
    }

    fn patient_project(self: &Arc<Self>, patience: Patience) -> Project {
        let compiled = self.directories().map(|directories| directories.index());
        let compiled = compiled.inspect(|compiled| self.notice(compiled));
        let (searching, asking) = (Arc::clone(self), Arc::clone(self));
        let project = Project::new(compiled.unwrap_or_default(), self.remembered()).searching(
            move |code, is_creation, address| {
                let compiled =
                    (searching.directories()).and_then(|all| all.find_new(code, is_creation));
                let live = || {
                    searching
                        .live()?
                        .wait(searching.begin_to_ask(code, address?)?, &patience)
                };
                compiled
                    .inspect(|_| searching.inbox.add(None))
                    .or_else(live)
            },
        );
        match self.live() {
            Some(_) => project.announcing(move |code, address| {
                asking.begin_to_ask(code, address);
            }),
            None => project,
        }
    }

    fn begin_to_ask(&self, code: &[u8], address: Address) -> Option<(u64, Address)> {
        self.live()?.begin(&self.main()?, address, code)
    }

    /// Returns the contracts that the cluster remembers.
    pub(crate) fn remembered(&self) -> Arc<Index> {
        let index = self
            .main()
            .map(|main| self.remembered.index(main.archive()));
        index.unwrap_or_default()
    }

    /// Wakes the keeper after a compilation, which may have brought the artifacts of code that is on the chain.
    fn notice(&self, compiled: &Arc<Index>) {
        let (mut known, compiled) = (self.compiled.lock(), Arc::downgrade(compiled));
        if !known.ptr_eq(&compiled) {
            *known = compiled;
            self.inbox.add(None);
        }
    }
}

/// What a request takes to a blocking thread, to look contracts up there.
#[derive(Clone, Debug)]
pub(crate) struct Lookup {
    contracts: Arc<Contracts>,
    patience: Patience,
    /// What asks the network of a fork about its tokens.
    provider: Option<(Arc<dyn Backend>, Units)>,
}

impl Lookup {
    pub(crate) fn new(contracts: &Arc<Contracts>, patience: Option<Patience>) -> Self {
        Self {
            contracts: Arc::clone(contracts),
            patience: patience.unwrap_or_default(),
            provider: None,
        }
    }

    /// Returns a lookup that also knows the network which a context's chain forks.
    pub(crate) fn on(context: &Context, patience: Option<Patience>) -> Self {
        Self {
            provider: Some((
                Arc::clone(&context.backend),
                context.node.debugger.units.clone(),
            )),
            ..Self::new(&context.node.debugger.contracts, patience)
        }
    }

    /// Returns the known contracts, with those at the addresses of a chain.
    pub(crate) fn project(&self, view: &View) -> Project {
        let mut project = self.contracts.patient_project(Arc::clone(&self.patience));
        // The constant keeps this out of the node for tabs, whose stack traces have no values.
        if cfg!(feature = "server")
            && let Some(fork) = view.chain().fork()
            && let Some((backend, units)) = self.provider.clone()
        {
            project = project.on_fork_of(Network {
                chain: backend.local(),
                fork: fork.point(),
                backend,
                units,
                has_sources: self.contracts.has_sourcify(),
            });
        }

        let (contracts, view, found) = (
            Arc::clone(&self.contracts),
            view.clone(),
            Mutex::new(HashMap::new()),
        );
        project.with_creations(move |address| {
            let search = || contracts.creation(&view, address)?.code.clone();
            found.lock().entry(address).or_insert_with(search).clone()
        })
    }
}
