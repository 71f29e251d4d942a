//! The state available to a method: the [`Node`], the [`Context`] of one chain, and the current [`Call`](call::Call).
//!
//! *Invariant.* This layer does not depend on methods or transports, and only passes the URLs on.

pub(crate) mod access;
pub(crate) mod address_search;
pub(crate) mod attempt;
pub(crate) mod call;
pub(crate) mod caller;
pub(crate) mod cluster_watch;
mod delivered;
pub(crate) mod event_bus;
pub(crate) mod execution;
pub(crate) mod filters;
pub(crate) mod gathered;
pub(crate) mod host;
pub(crate) mod journal;
pub(crate) mod logs;
pub(crate) mod node;
pub(crate) mod old_states;
pub(crate) mod own_keys;
pub(crate) mod peers;
pub(crate) mod quota;
mod repeated_sends;
pub(crate) mod report;
pub(crate) mod rules;
pub(crate) mod session;
pub(crate) mod settings;
pub(crate) mod steps;
pub(crate) mod turns;
pub(crate) mod wallets;
pub(crate) mod work;
pub(crate) mod writers;
mod writes;

use crate::{debugger::printer::ExecutionPrinter, protocol::error::RpcError};
use cluster_watch::ClusterWatch;
use event_bus::EventBus;
use filters::Filters;
use node::{Node, WeakUrls};
use praline_chain::Chain;
use praline_replica::{
    api::{Backend, ChainEvent},
    branch::{BranchHandle, Watcher},
    chains::NamedChain,
    peers::Peers,
};
use report::request_log::RequestLog;
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;

/// A request in a branch builds one block for this many bytes of `branch_bytes_max`. An empty block takes a fifth.
const BRANCH_BYTES_PER_REAL_BLOCK: usize = 16 << 10;
/// The number of blocks that it builds under any such limit.
const BRANCH_REAL_BLOCKS_MIN: u64 = 256;

/// The state that all calls to one chain share: the main chain, a named one, or a branch of either.
#[derive(derive_more::Debug)]
#[debug("Context(backend: {backend:?})")]
pub(crate) struct Context {
    pub(crate) node: Arc<Node>,
    pub(crate) backend: Arc<dyn Backend>,
    pub(crate) events: EventBus,
    pub(crate) filters: Filters,
    pub(crate) printer: ExecutionPrinter,
    /// The subscriptions to the state of the cluster.
    pub(crate) cluster: ClusterWatch,
    /// The named chain that this is, or is a branch of.
    pub(crate) named: Option<Arc<NamedChain>>,
    /// The URLs of that chain or of the main chain, which own this context.
    pub(crate) urls: WeakUrls,
    /// The servers of that chain at the other members; see [`Self::peers`].
    peers: Option<Peers>,
    /// The name of the branch, or `None` for a replicated chain.
    pub(crate) branch: Option<String>,
    /// The size and the mining of a branch.
    pub(crate) handle: Option<BranchHandle>,
    /// The uptime at which the branch was created or last reset, which distinguishes its histories. Zero for the main
    /// chain.
    pub(crate) branch_started: Duration,
    /// Whether this is a branch that was deleted or reset, or a named chain that has left the memory.
    is_closed: watch::Sender<bool>,
}

impl Context {
    /// Creates the context of a node's main chain; `events` are the backend's changes.
    pub(crate) fn new(
        node: Node,
        backend: Arc<dyn Backend>,
        events: EventBus,
        printer: ExecutionPrinter,
    ) -> Self {
        let filters = Filters::new(events.clone(), node.limits(), Arc::clone(&node.host));
        backend.after_each_event(filters.hook());
        node.debugger.contracts.attach(&backend);
        if let Some(meter) = node.debugger.meter() {
            meter.observe(&*backend);
        }
        Self {
            filters,
            named: None,
            urls: node.urls.clone(),
            peers: node.peers.clone(),
            node: Arc::new(node),
            backend,
            events,
            printer,
            cluster: ClusterWatch::default(),
            branch: None,
            handle: None,
            branch_started: Duration::ZERO,
            is_closed: watch::Sender::default(),
        }
    }

    /// Creates the context of a named chain of the same node.
    pub(crate) fn for_named(
        &self,
        chain: &Arc<NamedChain>,
        backend: Arc<dyn Backend>,
        urls: WeakUrls,
    ) -> Self {
        if let Some(meter) = self.node.debugger.meter() {
            meter.observe(&*backend);
        }
        self.node.debugger.contracts.watch(backend.archive());
        Self {
            filters: self.filters.apart(),
            node: Arc::clone(&self.node),
            events: EventBus::default(),
            printer: self.printer.beside(chain.name()),
            cluster: ClusterWatch::default(),
            named: Some(Arc::clone(chain)),
            urls,
            peers: backend.peers(),
            backend,
            branch: None,
            handle: None,
            branch_started: Duration::ZERO,
            is_closed: watch::Sender::default(),
        }
    }

    /// Returns the name of the named chain that this is, or is a branch of.
    pub(crate) fn chain_name(&self) -> Option<&str> {
        // The constant keeps named chains out of the node for tabs.
        self.named
            .as_deref()
            .filter(|_| cfg!(feature = "server"))
            .map(NamedChain::name)
    }

    /// Returns the key of this replicated chain in the node's journal.
    pub(crate) fn chain_key(&self) -> journal::ChainKey {
        self.named.as_deref().map(NamedChain::number)
    }

    /// Returns the other members' servers of this chain, or of the one from which this branch stems.
    pub(crate) fn peers(&self) -> Option<&Peers> {
        self.peers.as_ref().filter(|_| cfg!(feature = "server"))
    }

    /// Passes on an event of a branch or of a named chain.
    pub(crate) fn deliver(self: &Arc<Self>, event: ChainEvent) {
        self.filters.push(&event);
        if self.named.as_ref().is_none_or(|chain| chain.is_published()) {
            crate::debugger::printing::happened(self, &event);
        }
        self.events.send(event);
    }

    /// Creates the context of a branch of the same node.
    pub(crate) fn for_branch(
        &self,
        name: &str,
        backend: Arc<dyn Backend>,
        handle: BranchHandle,
    ) -> Self {
        if let Some(meter) = self.node.debugger.meter() {
            meter.observe(&*backend);
        }
        Self {
            filters: self.filters.beside(handle.clone()),
            node: Arc::clone(&self.node),
            backend,
            events: EventBus::default(),
            printer: self.printer.beside(
                &self
                    .chain_name()
                    .map_or_else(|| name.to_owned(), |chain| format!("{chain}/{name}")),
            ),
            cluster: ClusterWatch::default(),
            named: self.named.clone(),
            urls: self.urls.clone(),
            peers: self.peers.clone(),
            branch: Some(name.to_owned()),
            handle: Some(handle),
            branch_started: self.node.host.uptime(),
            is_closed: watch::Sender::default(),
        }
    }

    /// Makes a branch mine at each interval while the result exists, for a client that waits for its events.
    pub(crate) fn watch(&self) -> Option<Watcher> {
        self.handle.as_ref().map(BranchHandle::watch)
    }

    /// Returns the memory that a branch has added, with its filters and its channel of events, in bytes.
    pub(crate) fn branch_bytes(&self) -> usize {
        let bytes =
            |handle: &BranchHandle| handle.bytes() + self.filters.bytes() + self.events.bytes();
        self.handle.as_ref().map_or(0, bytes)
    }

    /// Returns the number of blocks that one request builds one by one. More become a range.
    pub(crate) fn real_blocks_max(&self) -> u64 {
        let limits = self.node.limits();
        let of_node = limits.real_blocks.min(praline_replica::MINE_COUNT_MAX);
        let of_branch = (limits.branch_bytes / BRANCH_BYTES_PER_REAL_BLOCK) as u64;
        match self.branch {
            Some(_) => of_node.min(of_branch.max(BRANCH_REAL_BLOCKS_MIN)),
            None => of_node,
        }
    }

    /// Returns whether a failed call runs again to be explained. Its values need no sources.
    pub(crate) fn explains_failures(&self) -> bool {
        self.printer.prints_failures() || self.node.debugger.contracts.may_know()
    }

    /// Returns what an operator should look at.
    pub(crate) fn warnings(&self) -> Vec<String> {
        [self.backend.warnings(), self.node.rules.differences()].concat()
    }

    /// Returns the log of this chain's requests.
    pub(crate) fn request_log(&self) -> &dyn RequestLog {
        match &self.printer.narrator {
            Some(narrator) => &**narrator,
            None => &*self.node.on_request,
        }
    }

    /// Ends the connections of a branch or of a named chain.
    pub(crate) fn close(&self) {
        self.is_closed.send_replace(true);
    }

    /// Returns whether [`Self::close`] was called.
    pub(crate) fn is_closed(&self) -> bool {
        *self.is_closed.borrow()
    }

    /// Waits for [`Self::close`].
    pub(crate) async fn closed(&self) {
        // The sender lives as long as `self`.
        let _ = self
            .is_closed
            .subscribe()
            .wait_for(|is_closed| *is_closed)
            .await;
    }

    /// Reads the chain. The result includes every write that was acknowledged before this call.
    pub(crate) async fn chain(&self) -> Result<Arc<Chain>, RpcError> {
        let chain = self.backend.read().await?;
        if self.is_amid_reset(&chain) {
            return Ok(Box::pin(self.chain_after_reset()).await?);
        }
        Ok(chain)
    }
}
