//! Limits the memory of the blocks and old values that branches add to their histories.

use praline_chain::{Rejection, archive::Archive};
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// The memory budget of all branches of a node. Clones share it.
#[derive(Clone, Debug)]
pub struct BranchMemory {
    limit: usize,
    used: Arc<AtomicUsize>,
}

impl BranchMemory {
    /// Allows writes while the branches have less than `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Self {
            limit,
            used: Arc::default(),
        }
    }

    /// Returns the bytes in use.
    pub fn used(&self) -> usize {
        self.used.load(Relaxed)
    }

    /// Starts accounting for the archive of a branch.
    pub(super) fn account(&self, archive: Arc<Archive>) -> Account {
        Account {
            memory: self.clone(),
            archive,
            counted: AtomicUsize::new(0),
        }
    }
}

/// One branch's share of the budget, which is released on drop.
#[derive(Debug)]
pub(super) struct Account {
    memory: BranchMemory,
    archive: Arc<Archive>,
    counted: AtomicUsize,
}

impl Account {
    /// Updates the share after a change of the archive.
    pub(super) fn update(&self) {
        self.set(self.archive.branch_bytes());
    }

    fn set(&self, bytes: usize) {
        self.memory.used.fetch_add(bytes, Relaxed);
        let before = self.counted.swap(bytes, Relaxed);
        self.memory.used.fetch_sub(before, Relaxed);
    }

    /// Refuses a write if the memory is used up.
    pub(super) fn check(&self) -> Result<(), Rejection> {
        let (used, limit) = (self.memory.used(), self.memory.limit);
        if used < limit {
            return Ok(());
        }
        Err(Rejection::InvalidValue(format!(
            "the branches of this node hold {used} bytes of history, and the limit is {limit} \
             (`branch_bytes_max`); delete, reset or revert some"
        )))
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.set(0);
    }
}
