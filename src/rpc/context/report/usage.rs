//! Holds what a node uses beside its chain, for `cluster_status` and the metrics. Other parts measure it.

use praline_chain::view::View;
use praline_replica::api::Backend;
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;

/// The size of a node's data directory, and the room beside it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskUsage {
    /// The size of the directory's files.
    pub used_bytes: u64,
    /// The room on its file system, if the system tells it.
    pub free_bytes: Option<u64>,
    /// Whether an operator should act.
    pub is_low: bool,
}

impl DiskUsage {
    /// Creates the figures.
    pub fn new(used_bytes: u64, free_bytes: Option<u64>, is_low: bool) -> Self {
        Self {
            used_bytes,
            free_bytes,
            is_low,
        }
    }
}

/// Returns the number of the first block that a node keeps of a chain.
pub(crate) fn first_block(backend: &dyn Backend) -> u64 {
    View::new(
        backend.local(),
        Arc::clone(backend.archive()),
        backend.now_ms(),
    )
    .first_block()
}

/// The branches of a node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BranchUsage {
    pub(crate) count: usize,
    /// Their memory, as `server.branch_bytes_max` counts it.
    pub(crate) bytes: usize,
}

type CountBranches = Box<dyn Fn() -> BranchUsage + Send + Sync>;

/// The sources of a node's figures. A node without a server has none.
#[derive(Default, derive_more::Debug)]
#[debug("Usage")]
pub(crate) struct Usage {
    disk: Option<watch::Receiver<DiskUsage>>,
    branches: OnceLock<CountBranches>,
}

impl Usage {
    #[cfg(feature = "server")]
    pub(crate) fn new(disk: Option<watch::Receiver<DiskUsage>>) -> Self {
        Self {
            disk,
            branches: OnceLock::new(),
        }
    }

    /// Sets the function that counts the branches, once.
    #[cfg(feature = "server")]
    pub(crate) fn count_branches_with(
        &self,
        count: impl Fn() -> BranchUsage + Send + Sync + 'static,
    ) {
        self.branches.get_or_init(|| Box::new(count));
    }

    /// Returns the disk's figures; `None`: the data is in memory.
    pub(crate) fn disk(&self) -> Option<DiskUsage> {
        self.disk.as_ref().map(|disk| *disk.borrow())
    }

    /// Counts the branches. The caller must not hold their lock.
    pub(crate) fn branches(&self) -> BranchUsage {
        self.branches.get().map_or_default(|count| count())
    }
}
