//! Limits the memory that branches add to the chains from which they began.
//!
//! From the limit on, the largest branch is refused. The others go on in a reserve, each while it is smaller than the
//! rest of that reserve. So the larger one always stops first, and the sum stays bounded.
//!
//! *Invariant.* Each byte counts once: for the branch that added it, or after that one has let go of it, for the
//! branches that began there and still hold it.

use parking_lot::Mutex;
use praline_chain::{Chain, Footprint, Rejection, archive::Archive};
use praline_types::memory::{BUDGET, Holding, User};
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

/// The limit divided by this is the reserve.
const RESERVE_SHARE: usize = 4;
/// The nodes of shared maps that a branch copies with its first block.
const FIRST_COPIES_BYTES: usize = 16 << 10;
/// The nodes of tries that the archive keeps with its newest states.
const RECENT_STATES_BYTES: usize = 256 << 10;

/// The memory budget of all branches of a node. Clones share it.
#[derive(Clone, Debug)]
pub struct BranchMemory(Arc<Ledger>);

#[derive(Debug, Default)]
struct Ledger {
    limit: usize,
    used: Arc<AtomicUsize>,
    sizes: Mutex<BTreeMap<u64, Arc<Size>>>,
    next_id: AtomicU64,
}

impl BranchMemory {
    /// Allows all writes while the branches have less than `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Self(Arc::new(Ledger {
            limit,
            ..Ledger::default()
        }))
    }

    /// Returns the bytes in use.
    pub fn used(&self) -> usize {
        self.0.used.load(Relaxed)
    }

    /// Starts accounting for a branch that begins with this chain and archive.
    pub(super) fn account(
        &self,
        name: &str,
        (chain, archive): (&Chain, Arc<Archive>),
        inherited: Parts,
    ) -> Account {
        let id = self.0.next_id.fetch_add(1, Relaxed);
        let size = Arc::new(Size {
            own: AtomicUsize::new(0),
            inherited,
        });
        self.0.sizes.lock().insert(id, Arc::clone(&size));
        Account {
            ledger: Arc::clone(&self.0),
            id,
            name: name.to_owned(),
            archive,
            first: chain.footprint(),
            snapshots: Mutex::new(praline_chain::SnapshotSizes::after(chain)),
            size,
            counted: BUDGET.holding(User::Branches),
            lent: Mutex::default(),
        }
    }
}

/// Memory of a branch that later branches share.
#[derive(Debug)]
pub(crate) struct Part {
    bytes: usize,
    /// The sum of this part and those that its branch added before.
    end: usize,
    /// Whether its branch has let go of it.
    is_left: AtomicBool,
    used: Arc<AtomicUsize>,
}

/// The parts that a branch point holds.
pub(crate) type Parts = Arc<[Arc<Part>]>;

impl Drop for Part {
    fn drop(&mut self) {
        if *self.is_left.get_mut() {
            self.used.fetch_sub(self.bytes, Relaxed);
        }
    }
}

#[derive(Debug)]
struct Size {
    own: AtomicUsize,
    inherited: Parts,
}

impl Size {
    /// Returns a branch's own bytes, and its share of those that its ancestors have left.
    fn bytes(&self) -> usize {
        let parts = self.inherited.iter();
        let left = parts.filter(|part| part.is_left.load(Relaxed));
        let shares = left.map(|part| part.bytes / Arc::strong_count(part));
        self.own.load(Relaxed) + shares.sum::<usize>()
    }
}

/// One branch's share of the budget, which is released on drop.
#[derive(derive_more::Debug)]
#[debug("Account({name:?})")]
pub(crate) struct Account {
    ledger: Arc<Ledger>,
    id: u64,
    name: String,
    archive: Arc<Archive>,
    /// The footprint of the chain with which the branch began.
    first: Footprint,
    snapshots: Mutex<praline_chain::SnapshotSizes>,
    size: Arc<Size>,
    /// Its own bytes in the budget of the process.
    counted: Holding,
    /// The parts of its own bytes that branch points hold, oldest first.
    lent: Mutex<Vec<Arc<Part>>>,
}

impl Account {
    /// Returns the size of the branch.
    pub(super) fn bytes(&self) -> usize {
        self.size.bytes()
    }

    /// Updates the share after an entry.
    pub(super) fn update(&self, chain: &Chain) {
        let history = history_bytes(self.archive.branch_bytes());
        let snapshots = self.snapshots.lock().measure(chain, 0);
        self.set(history + snapshots + chain.footprint().growth_since(&self.first));
    }

    fn set(&self, bytes: usize) {
        let (used, mut lent) = (&self.ledger.used, self.lent.lock());
        let before = self.size.own.swap(bytes, Relaxed);
        self.counted.set(bytes);
        // One wrapping step, so that no reader sees both sizes added.
        used.fetch_add(bytes.wrapping_sub(before), Relaxed);
        while let Some(part) = lent.pop_if(|part| part.end > bytes) {
            used.fetch_add(part.bytes, Relaxed);
            part.is_left.store(true, Relaxed);
        }
    }

    /// Returns the parts that a copy of the branch holds.
    pub(crate) fn lend(&self) -> Parts {
        let mut lent = self.lent.lock();
        while lent.pop_if(|part| Arc::strong_count(part) == 1).is_some() {}
        let start = lent.last().map_or(0, |part| part.end);
        let end = self.size.own.load(Relaxed);
        if end > start {
            lent.push(Arc::new(Part {
                bytes: end - start,
                end,
                is_left: AtomicBool::new(false),
                used: Arc::clone(&self.ledger.used),
            }));
        }
        let inherited = self.size.inherited.iter();
        inherited.chain(lent.iter()).cloned().collect()
    }

    /// Refuses a write if this branch may not grow.
    pub(super) fn check(&self) -> Result<(), Rejection> {
        let (used, limit) = (self.ledger.used.load(Relaxed), self.ledger.limit);
        if used < limit {
            return Ok(());
        }
        let bytes = self.bytes();
        let sizes = self.ledger.sizes.lock();
        let largest = sizes.values().map(|size| size.bytes()).max();
        let largest = largest.unwrap_or_default();
        // The last write of the largest branch may have passed the limit by far, which must not cost the reserve.
        let counted = used.saturating_sub(largest.saturating_sub(limit));
        let reserve = limit.saturating_add(limit / RESERVE_SHARE);
        if bytes < largest.min(reserve.saturating_sub(counted)) {
            return Ok(());
        }
        let branch = match self.name.as_str() {
            "" => "this branch".to_owned(),
            name => format!("the branch `{name}`"),
        };
        Err(Rejection::InvalidValue(format!(
            "{branch} holds {bytes} of the {used} bytes of this node's branches, and the limit is {limit} \
             (`branch_bytes_max`); revert, reset or delete it, or others of `branch_list`"
        )))
    }
}

/// Estimates the memory of blocks and states from the archive's records, whose size leaves out tries and indexes.
/// The factors are fitted to the resident memory of branches with transfers and empty blocks.
fn history_bytes(records: usize) -> usize {
    match records {
        0 => 0,
        _ => FIRST_COPIES_BYTES + 2 * records + records.min(RECENT_STATES_BYTES),
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.set(0);
        self.ledger.sizes.lock().remove(&self.id);
    }
}
