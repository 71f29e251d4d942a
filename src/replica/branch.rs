//! Branches: chains that begin as a copy of another one, and live in the memory of one node.
//!
//! A branch is a [`Replica`] whose log commits each entry at once. It uses the same producer, applier and router code
//! as the main chain, and has no chain logic of its own.
//!
//! *Invariant.* A branch changes the main chain in one way: it adds facts of a fork, which all chains share.

mod handle;
mod log;
mod memory;

use super::{
    EventSink, MemberParts, MemberSettings, Replica,
    api::{ReadError, WriteError},
    environment::BranchEnvironment,
    router::Router,
    shared::Shared,
    snapshot::StoredChain,
    start::{Beside, Prepared},
};
use log::BranchLog;
use parking_lot::MutexGuard;
use praline_chain::{
    Chain, Positions, RewindError,
    archive::{Archive, StoreError},
    view::View,
};
use praline_consensus::AppliedState;
use praline_types::{LogPosition, task::block_in_place};
use std::sync::Arc;
use tokio::sync::Semaphore;

pub use handle::{BranchHandle, Watcher};
pub use memory::BranchMemory;

/// The error of creating a branch.
#[derive(Debug, thiserror::Error)]
pub enum BranchError {
    /// The backend has no chain to branch from.
    #[error("this server has no branches")]
    Unsupported,
    /// The node cannot confirm that its chain is current.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The branch cannot go back to the block.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<RewindError> for BranchError {
    fn from(error: RewindError) -> Self {
        match error {
            RewindError::Rejected(rejection) => Self::Write(rejection.into()),
            RewindError::Store(error) => Self::Store(error),
        }
    }
}

/// A chain and its history at one moment. It never changes, and any number of branches can begin there.
#[derive(Clone, derive_more::Debug)]
#[debug("BranchPoint(block: {})", chain.head().header.number)]
pub struct BranchPoint {
    pub(super) chain: Arc<Chain>,
    pub(super) positions: Positions,
    pub(super) archive: Arc<Archive>,
    /// The config of a cluster with this member only.
    pub(super) config: Arc<MemberSettings>,
    /// The router of the main chain, which reaches the upstream network.
    pub(super) main: Arc<Router>,
    /// The memory that it shares with branches.
    pub(super) parts: memory::Parts,
}

impl Replica {
    /// Returns the chain as applied here; `None` while the applier changes it.
    pub(crate) fn try_point(&self) -> Result<Option<BranchPoint>, StoreError> {
        let unchanged = self.0.shared.publishing.try_lock();
        unchanged
            .map(|unchanged| self.point(&unchanged))
            .transpose()
    }

    /// Does the same under the lock of the applier.
    pub(crate) fn point(&self, unchanged: &MutexGuard<'_, ()>) -> Result<BranchPoint, StoreError> {
        let inner = &self.0;
        let (chain, positions, archive) = inner.shared.copy(unchanged)?;
        let mut config = MemberSettings::clone(&inner.config);
        config.members.retain(|id, _| *id == inner.config.id);
        let (main, branch) = (inner.router.main.clone(), inner.shared.branch.as_ref());
        Ok(BranchPoint {
            chain: Arc::new(chain.for_branch()),
            positions,
            archive: Arc::new(archive),
            config: Arc::new(config),
            main: main.unwrap_or_else(|| Arc::new(inner.router.clone())),
            parts: branch.map_or_default(|branch| branch.account.lend()),
        })
    }
}

impl BranchPoint {
    /// Returns the chain.
    pub fn chain(&self) -> &Arc<Chain> {
        &self.chain
    }

    /// Returns the chain with its history.
    pub fn view(&self) -> View {
        let now_ms = self.main.environment.now_ms();
        View::new(Arc::clone(&self.chain), Arc::clone(&self.archive), now_ms)
    }

    /// Starts a branch, whose growth counts against `memory`. It stops when the last clone of the replica is dropped.
    pub fn start(&self, events: EventSink, memory: &BranchMemory) -> Result<Replica, BranchError> {
        let (replica, handle) = self.start_named("", events, memory, None)?;
        // The sink is a subscriber that never leaves.
        handle.activity.add_watcher();
        Ok(replica)
    }

    /// Like [`Self::start`], for a branch that mines at intervals only while it is [watched](BranchHandle::watch), and
    /// otherwise before its next use. Its refusals have its name, and its long executions take a permit of `runs`.
    pub fn start_named(
        &self,
        name: &str,
        events: EventSink,
        memory: &BranchMemory,
        runs: Option<Arc<Semaphore>>,
    ) -> Result<(Replica, BranchHandle), BranchError> {
        let archive = Arc::new(self.archive.branch()?);
        let chain = Chain::clone(&self.chain);
        let account = memory.account(
            name,
            (&chain, Arc::clone(&archive)),
            Arc::clone(&self.parts),
        );
        let handle = BranchHandle {
            account: Arc::new(account),
            activity: Arc::default(),
            runs,
        };
        let mut shared = Shared::new(chain, self.positions.clone(), archive, events);
        shared.branch = Some(handle.clone());
        shared.policy = self.main.shared.policy.clone();
        // The branch continues its parent's log indexes, because blocks record them.
        let last = LogPosition {
            term: self.chain.last_entry().term.max(1),
            index: self.positions.last().map_or(0, |point| point.index),
        };
        let prepared = Prepared {
            shared: Arc::new(shared),
            spec: Arc::clone(self.chain.configured_spec()),
            stored: AppliedState {
                position: Some(last),
                record: Vec::new(),
            },
        };
        let account = Arc::clone(&handle.account);
        let log = BranchLog::new(self.config.id, last, prepared.applier(), account);
        let parts = MemberParts::new(Arc::new(BranchEnvironment {
            node: Arc::clone(&self.main.environment),
        }));
        let config = Arc::clone(&self.config);
        let replica =
            prepared.start_beside(config, Arc::new(log), parts, Beside::Branch(&self.main));
        Ok((replica, handle))
    }

    /// Returns the point `depth` blocks earlier; see [`Chain::rewound`].
    pub fn earlier(&self, depth: u64) -> Result<Self, BranchError> {
        block_in_place(|| {
            let (chain, changes) = self.chain.rewound(depth, &*self.archive)?;
            let (chain, archive) = (Arc::new(chain), self.archive.branch()?);
            let checkpoint = StoredChain::unapplied(Arc::clone(&chain), self.positions.clone());
            archive.append(&changes, chain.state(), Arc::new(checkpoint))?;
            Ok(Self {
                chain,
                archive: Arc::new(archive),
                ..self.clone()
            })
        })
    }
}
