//! Branches: chains that begin as a copy of another one, and live in the memory of one node.
//!
//! A branch is a [`Replica`] whose log commits each entry at once. It uses the same producer, applier and router code
//! as the main chain, and has no chain logic of its own.
//!
//! *Invariant.* A branch changes the main chain in one way: it adds facts of a fork, which all chains share.

mod environment;
mod log;
mod memory;

use super::{
    EventSink, Replica, ReplicaConfig,
    api::{Backend as _, ReadError, WriteError},
    environment::Environment,
    router::Router,
    shared::Shared,
    start::Prepared,
};
use environment::BranchEnvironment;
use log::BranchLog;
use praline_chain::{
    Chain, Positions,
    archive::{Archive, StoreError},
    command::{Cheat, Write},
    view::View,
};
use praline_consensus::AppliedState;
use praline_types::LogPosition;
use std::sync::Arc;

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

/// A chain and its history at one moment. It never changes, and any number of branches can begin there.
#[derive(Clone, derive_more::Debug)]
#[debug("BranchPoint(block: {})", chain.head().header.number)]
pub struct BranchPoint {
    pub(super) chain: Arc<Chain>,
    pub(super) positions: Positions,
    pub(super) archive: Arc<Archive>,
    /// The config of a cluster with this member only.
    pub(super) config: ReplicaConfig,
    /// The router of the main chain, which reaches the upstream network.
    pub(super) main: Arc<Router>,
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

    /// Starts a branch, whose history counts against `memory`. It stops when the last clone of the replica is dropped.
    pub fn start(&self, events: EventSink, memory: &BranchMemory) -> Result<Replica, BranchError> {
        let archive = Arc::new(self.archive.branch()?);
        let chain = Chain::clone(&self.chain);
        let shared = Shared::new(chain, self.positions.clone(), Arc::clone(&archive), events);
        if let Some(cheats) = self.main.shared.after_reset.get() {
            shared.after_reset.get_or_init(|| cheats.clone());
        }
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
        let account = memory.account(archive);
        let log = BranchLog::new(self.config.id, last, prepared.applier(), account);
        let environment: Arc<dyn Environment> =
            Arc::new(BranchEnvironment(Arc::clone(&self.main.environment)));
        let (config, main) = (self.config.clone(), Arc::clone(&self.main));
        Ok(prepared.start_beside(config, Arc::new(log), &environment, Some(main)))
    }

    /// Returns the point `depth` blocks earlier, as after `anvil_rollback`, with an empty pool.
    pub async fn earlier(&self, depth: u64) -> Result<Self, BranchError> {
        // Going back adds nothing to the history.
        let branch = self.start(Box::new(drop), &BranchMemory::new(usize::MAX))?;
        for cheat in [Cheat::DropAllTransactions, Cheat::Rollback { depth }] {
            branch.write(Write::Cheat(cheat)).await?;
        }
        branch.branch_point().await
    }
}
