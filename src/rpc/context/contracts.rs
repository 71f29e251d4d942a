//! Knows the node's contracts. Every name, ABI, storage layout and source in this crate comes from a [`Project`] of
//! [`Contracts::project`].
//!
//! | question | answer |
//! | --- | --- |
//! | the contract at an address | [`Project::contract_at`] |
//! | the contract of a code or an init code | [`Project::contract`] |
//! | the contracts that have a function or an error | [`Project::declaring`] |
//! | all contracts | [`Project::all`] of [`Contracts::listed_project`] |

use praline_solidity::{Directories, Index, Project};
use std::sync::Arc;

/// The sources of a node's contracts, which all its chains share.
#[derive(Debug, Default)]
pub(crate) struct Contracts {
    directories: Option<Arc<Directories>>,
}

impl Contracts {
    pub(crate) fn new(directories: Option<Arc<Directories>>) -> Self {
        Self { directories }
    }

    /// Returns the compiler's directories, if the node has any.
    pub(crate) fn directories(&self) -> Option<&Arc<Directories>> {
        // The constant keeps the readers of files out of the node for tabs.
        (self.directories.as_ref()).filter(|_| cfg!(feature = "server"))
    }

    /// Returns whether any contract may be known. It never blocks, so it decides whether a run is worth explaining.
    pub(crate) fn may_know(&self) -> bool {
        self.directories().is_some()
    }

    /// Returns the known contracts, for one request. This and their lookups may read files or wait for a server, so
    /// they belong on a blocking thread.
    pub(crate) fn project(self: &Arc<Self>) -> Project {
        self.project_of(Directories::index)
    }

    /// Like [`Self::project`], but lists the directories first, which takes milliseconds.
    #[allow(dead_code)]
    pub(crate) fn listed_project(self: &Arc<Self>) -> Project {
        self.project_of(Directories::listed_index)
    }

    fn project_of(self: &Arc<Self>, index: fn(&Directories) -> Arc<Index>) -> Project {
        let compiled = self.directories().map(|directories| index(directories));
        let contracts = Arc::clone(self);
        Project::new(compiled.unwrap_or_default(), Arc::default()).searching(
            move |code, is_creation, _| contracts.directories()?.find_new(code, is_creation),
        )
    }
}
