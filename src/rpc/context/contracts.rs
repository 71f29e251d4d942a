//! Knows the node's contracts. Every name, ABI, storage layout and source in this crate comes from a [`Project`] of
//! [`Contracts::project`].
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

pub(crate) mod keeper;
pub(crate) mod live;
pub(crate) mod remembered;

use alloy::primitives::Address;
use keeper::Inbox;
use live::Live;
use parking_lot::Mutex;
use praline_replica::api::Backend;
use praline_solidity::{Compiled, Directories, Index, Project};
use remembered::Remembered;
use std::sync::{Arc, OnceLock, Weak};

/// The sources of a node's contracts, which all its chains share.
#[derive(Debug, Default)]
pub(crate) struct Contracts {
    directories: Option<Arc<Directories>>,
    live: Option<Live>,
    /// The backend of the main chain, whose log and archive have the remembered contracts.
    main: OnceLock<Weak<dyn Backend>>,
    remembered: Remembered,
    inbox: Arc<Inbox>,
    /// The directories' contracts as they were last seen.
    compiled: Mutex<Weak<Index>>,
}

impl Contracts {
    pub(crate) fn new(directories: Option<Arc<Directories>>, live: Option<Live>) -> Self {
        Self {
            directories,
            live,
            main: OnceLock::new(),
            remembered: Remembered::default(),
            inbox: Arc::default(),
            compiled: Mutex::default(),
        }
    }

    /// Names the backend of the main chain.
    pub(super) fn attach(&self, main: &Arc<dyn Backend>) {
        self.main.get_or_init(|| Arc::downgrade(main));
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

    fn live(&self) -> Option<&Live> {
        self.live.as_ref().filter(|_| cfg!(feature = "server"))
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
        let compiled = self.directories().map(|directories| directories.index());
        let compiled = compiled.inspect(|compiled| self.notice(compiled));
        let contracts = Arc::clone(self);
        Project::new(compiled.unwrap_or_default(), self.remembered()).searching(
            move |code, is_creation, address| contracts.search(code, is_creation, address),
        )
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

    /// Looks for a code that no index has.
    fn search(
        &self,
        code: &[u8],
        is_creation: bool,
        address: Option<Address>,
    ) -> Option<Arc<Compiled>> {
        let compiled = (self.directories()).and_then(|all| all.find_new(code, is_creation));
        if compiled.is_some() {
            self.inbox.add(None);
            return compiled;
        }
        self.live()?.find(&self.main()?, address?, code)
    }
}
