//! Holds the state that all calls share: the member of the cluster, and the server's own state.

pub(crate) mod access;
pub(crate) mod call;
pub(crate) mod caller;
pub(crate) mod cluster_watch;
pub(crate) mod event_bus;
pub(crate) mod failed_calls;
pub(crate) mod filters;
pub(crate) mod host;
pub(crate) mod logs;
#[cfg(feature = "server")]
pub(crate) mod metrics;
pub(crate) mod printer;
pub(crate) mod printing;
pub(crate) mod quota;
pub(crate) mod request_log;
mod seen;
pub(crate) mod session;
pub(crate) mod work;

use crate::{
    endpoint::{
        branches::{Branches, BranchesError},
        chaos::Providers,
    },
    protocol::{
        error::{ErrorProfile, Failures, RpcError},
        like::{self, Like, Persona},
        limits::Limits,
    },
};
use access::Policy;
use alloy::primitives::B256;
use cluster_watch::ClusterWatch;
use event_bus::EventBus;
use filters::Filters;
use futures::future::BoxFuture;
use host::Host;
use praline_chain::{
    Chain,
    command::{Cheat, Outcome, Write},
};
use praline_replica::{
    api::{Backend, ChainEvent},
    faults::Control,
};
use praline_solidity::Artifacts;
use printer::ExecutionPrinter;
use request_log::OnRequest;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::{broadcast, watch};
use work::Workers;

/// Identifies a cluster in the config of a joining machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterIdentity {
    /// The digest of the settings that all members share.
    pub cluster_id: B256,
    /// The digest of the initial members.
    pub founders: B256,
    /// The timestamp of the genesis block, Unix seconds.
    pub genesis_timestamp: u64,
}

/// Restarts a member of this process by name. The error is the reason for a refusal.
#[derive(Clone, derive_more::Debug)]
#[debug("Restart")]
pub struct Restart(pub Arc<RestartMember>);

/// The function in [`Restart`].
pub type RestartMember = dyn Fn(String) -> BoxFuture<'static, Result<(), String>> + Send + Sync;

/// The state that all calls to one chain share: the main chain, or a branch.
#[derive(derive_more::Debug)]
#[debug("Context(backend: {:?}, limits: {:?})", backend, limits)]
pub(crate) struct Context {
    pub(crate) backend: Arc<dyn Backend>,
    pub(crate) events: EventBus,
    pub(crate) filters: Filters,
    pub(crate) limits: Limits,
    pub(crate) on_request: OnRequest,
    /// Time, randomness, tasks and threads.
    pub(crate) host: Arc<dyn Host>,
    /// Fault injection, if the node allows it.
    pub(crate) faults: Option<Arc<Control>>,
    /// The metrics of `GET /metrics`.
    #[cfg(feature = "server")]
    pub(crate) metrics: Option<Arc<metrics::Metrics>>,
    /// The authorities of clients.
    pub(crate) policy: Policy,
    pub(crate) printer: ExecutionPrinter,
    pub(crate) like: Option<Like>,
    pub(crate) errors: ErrorProfile,
    pub(crate) failures: Failures,
    /// The identity of this cluster.
    pub(crate) identity: Option<ClusterIdentity>,
    /// The subscriptions to the state of the cluster.
    pub(crate) cluster: ClusterWatch,
    /// The artifacts, if the node has a folder of them.
    pub(crate) artifacts: Option<Artifacts>,
    /// Restarts killed members of this process.
    pub(crate) restart: Option<Restart>,
    /// The threads for long work.
    pub(crate) workers: Arc<Workers>,
    /// The branches of the node, which its server owns.
    pub(crate) branches: Weak<Branches>,
    /// The chaos URLs of the node.
    pub(crate) providers: Arc<Providers>,
    /// The name of this chain; `None`: it is the main chain.
    pub(crate) branch: Option<String>,
    /// The uptime at which a branch was created or reset, which tells its histories apart; zero for the main chain.
    pub(crate) branch_started: Duration,
    /// The path of the main chain, if the config names one.
    pub(crate) endpoint: Option<String>,
    /// Whether this chain is a branch that was deleted or reset.
    is_closed: watch::Sender<bool>,
}

impl Context {
    /// Creates the context of a server for `backend`; `events` are the backend's changes.
    pub(crate) fn new(
        backend: Arc<dyn Backend>,
        events: broadcast::Sender<ChainEvent>,
        limits: Limits,
        on_request: OnRequest,
        host: Arc<dyn Host>,
    ) -> Self {
        let events = EventBus::from(events);
        Self {
            filters: Filters::new(events.clone(), &limits, Arc::clone(&host)),
            workers: Arc::new(Workers::new(Arc::clone(&host), &limits)),
            branches: Weak::new(),
            providers: Arc::default(),
            branch: None,
            branch_started: Duration::ZERO,
            endpoint: None,
            is_closed: watch::Sender::default(),
            backend,
            events,
            limits,
            on_request,
            host,
            faults: None,
            policy: Policy::default(),
            identity: None,
            cluster: ClusterWatch::default(),
            artifacts: None,
            restart: None,
            #[cfg(feature = "server")]
            metrics: None,
            printer: ExecutionPrinter::default(),
            like: None,
            errors: ErrorProfile::default(),
            failures: Failures::default(),
        }
    }

    /// Creates the context of a branch. It has the rights and shares the limits of this one's node.
    pub(crate) fn for_branch(
        &self,
        name: &str,
        backend: Arc<dyn Backend>,
        events: EventBus,
    ) -> Self {
        Self {
            branch: Some(name.to_owned()),
            branch_started: self.host.uptime(),
            filters: self.filters.beside(events.clone()),
            backend,
            events,
            printer: self.printer.beside(),
            cluster: ClusterWatch::default(),
            is_closed: watch::Sender::default(),
            limits: self.limits.clone(),
            on_request: self.on_request.clone(),
            host: Arc::clone(&self.host),
            faults: self.faults.clone(),
            #[cfg(feature = "server")]
            metrics: self.metrics.clone(),
            policy: self.policy,
            like: self.like,
            errors: self.errors,
            failures: self.failures,
            identity: self.identity,
            artifacts: self.artifacts.clone(),
            restart: self.restart.clone(),
            workers: Arc::clone(&self.workers),
            branches: Weak::clone(&self.branches),
            providers: Arc::clone(&self.providers),
            endpoint: self.endpoint.clone(),
        }
    }

    /// Returns the branches of the node.
    pub(crate) fn branches(&self) -> Result<Arc<Branches>, BranchesError> {
        self.branches.upgrade().ok_or(BranchesError::NoServer)
    }

    /// Ends the connections of a branch.
    pub(crate) fn close(&self) {
        self.is_closed.send_replace(true);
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

    /// Returns what tools expect of this node.
    pub(crate) fn persona(&self) -> &'static Persona {
        self.like.map_or(&like::OWN, Like::persona)
    }

    /// Reads the chain, at least as new as everything acknowledged before.
    pub(crate) async fn chain(&self) -> Result<Arc<Chain>, RpcError> {
        Ok(self.backend.read().await?)
    }

    /// Sends a write, and waits until it is applied here.
    pub(crate) async fn write(&self, write: Write) -> Result<Outcome, RpcError> {
        Ok(self.backend.write(write).await?)
    }

    /// Sends a cheat.
    pub(crate) async fn cheat(&self, cheat: Cheat) -> Result<Outcome, RpcError> {
        self.write(Write::Cheat(cheat)).await
    }
}
