//! Controls a running member: serving clients, watching the cluster, and shutting down.

use super::{DataLocation, NodeError, flusher::Flusher, watch::ClusterWatch};
use crate::{config::Config, telemetry::Printer};
use futures::future::BoxFuture;
use praline_consensus::{Consensus, MembershipError, disk::DiskLog};
use praline_net::{Net, TaskGroup, Tokio};
use praline_replica::{
    Replica,
    api::{Backend, ChainEvent},
    faults::{LaggingBackend, LaggingEvents},
};
use praline_rpc::{EmbeddedRpc, RpcConfig, RpcServer};
use std::{
    path::Path,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::sync::{broadcast, oneshot};

/// The number of events by which a subscriber may lag.
pub(super) const EVENTS_MAX: usize = 16_384;
/// The bounds of the time limit for a transfer of the leadership, which usually takes some milliseconds.
const TRANSFER_LIMIT_MIN: Duration = Duration::from_millis(300);
const TRANSFER_LIMIT_MAX: Duration = Duration::from_secs(1);

/// The events for clients of a cluster with fault injection.
pub(super) type ShownEvents = Arc<OnceLock<Arc<LaggingEvents>>>;

/// A running member.
#[derive(Debug)]
pub(crate) struct Member {
    pub(super) name: String,
    pub(super) replica: Replica,
    pub(super) rpc_config: Option<RpcConfig>,
    pub(super) rpc: Option<RpcServer>,
    pub(super) consensus: Consensus<Tokio>,
    pub(super) net: Option<Net>,
    pub(super) log: Option<DiskLog<Tokio>>,
    /// The group in which a single node writes. A member of a cluster has an empty one.
    pub(super) write_tasks: TaskGroup,
    pub(super) flusher: Flusher,
    pub(super) events: broadcast::Sender<ChainEvent>,
    pub(super) shown_events: ShownEvents,
    pub(super) failure: Option<oneshot::Receiver<String>>,
    pub(super) killed: Option<oneshot::Receiver<()>>,
    // Dropped last, because its lock must outlive all other parts.
    pub(super) data: DataLocation,
}

impl Member {
    /// Starts to serve clients; requests that need a leader wait for one.
    pub(crate) async fn serve(&mut self) -> Result<(), NodeError> {
        let Some(mut config) = self.rpc_config.take() else {
            return Ok(());
        };
        let mut backend: Arc<dyn Backend> = Arc::new(self.replica.clone());
        let mut events = self.events.clone();
        if let Some(control) = &config.faults {
            let lagging = LaggingBackend::new(backend, control.faults().clone());
            (events, _) = broadcast::channel(EVENTS_MAX);
            let shown = LaggingEvents::new(control.faults().clone(), events.clone());
            let following = Arc::clone(&shown);
            tokio::spawn(following.follow(Arc::downgrade(&lagging), self.events.subscribe()));
            // This runs once for each member, so the cell is empty.
            let _ = self.shown_events.set(shown);
            backend = lagging;
        }
        let watch = |dir: &Path| super::disk::watch_disk(self.name.clone(), dir.to_owned());
        config.disk = self.data.path().map(watch);
        let server = praline_rpc::serve(config, backend, events);
        let server = server.await.map_err(|error| NodeError::Start {
            member: self.name.clone(),
            source: Box::new(error),
        })?;
        self.rpc = Some(server);
        Ok(())
    }

    /// Returns the replica that serves clients.
    pub(crate) fn backend(&self) -> &Replica {
        &self.replica
    }

    /// Returns its methods without a socket, while it serves clients.
    pub(crate) fn embedded_rpc(&self) -> Option<EmbeddedRpc> {
        self.rpc.as_ref().map(RpcServer::embedded)
    }

    /// Returns the narration of its chain, while it serves clients.
    pub(crate) fn narration(&self) -> Option<praline_rpc::Narration> {
        self.rpc.as_ref().map(RpcServer::narration)
    }

    /// Returns its measurements, while it serves clients.
    pub(crate) fn reports(&self) -> Option<praline_rpc::Reports> {
        self.rpc.as_ref()?.reports()
    }

    /// Returns its name.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the events of this member's chain from now on.
    pub(crate) fn events(&self) -> broadcast::Receiver<ChainEvent> {
        self.events.subscribe()
    }

    /// Pauses interval mining while the chain is being initialized; see [`Replica::set_filling`].
    pub(crate) fn set_filling(&self, is_filling: bool) {
        self.replica.set_filling(is_filling);
    }

    /// Prints what a start waits for. Resolves with the reason if the member stops.
    pub(crate) fn watch_start(
        &self,
        config: &Config,
        printer: &Printer,
        is_alone: bool,
    ) -> impl Future<Output = NodeError> + Send + use<> {
        // Start-up retries its own requests, so they must not fail fast.
        let printer = Some(printer.clone());
        let watch = self.cluster_watch(config, printer, is_alone, Duration::MAX);
        let (consensus, member) = (self.consensus.clone(), self.name().to_owned());
        async move {
            watch.run().await;
            let reason = consensus.stopped().await.unwrap_or_default();
            NodeError::Stopped { member, reason }
        }
    }

    pub(super) fn cluster_watch(
        &self,
        config: &Config,
        printer: Option<Printer>,
        is_alone: bool,
        timeout: Duration,
    ) -> ClusterWatch {
        let remedy = if config
            .members
            .iter()
            .any(crate::config::MemberConfig::is_tab)
        {
            None
        } else if is_alone && config.is_on_one_machine() {
            // A killed member of this process cannot be started alone.
            Some(format!(
                ". Run `{}` in another terminal",
                config.node_command()
            ))
        } else {
            Some(String::new())
        };
        ClusterWatch {
            consensus: self.consensus.clone(),
            replica: self.replica.clone(),
            is_alone: self.net.is_none(),
            timeout,
            remedy,
            printer,
            shared_reporter: None,
        }
    }

    /// Resolves when the member cannot continue (a divergence, a full disk), with the reason. May be called once.
    pub(crate) fn stopped(&mut self) -> BoxFuture<'static, String> {
        let failure = self.failure.take();
        Box::pin(async move {
            match failure {
                Some(failure) => match failure.await {
                    Ok(reason) => reason,
                    Err(_) => std::future::pending().await,
                },
                None => std::future::pending().await,
            }
        })
    }

    /// Resolves when a client has killed this member. May be called once.
    pub(crate) fn killed(&mut self) -> BoxFuture<'static, ()> {
        let killed = self.killed.take();
        Box::pin(async move {
            let is_killed = match killed {
                Some(killed) => killed.await.is_ok(),
                None => false,
            };
            if !is_killed {
                std::future::pending::<()>().await;
            }
        })
    }

    /// Transfers the leadership, if this member has it, which saves the others an election timeout. The call must
    /// precede [`Member::stop`]. A longer timeout means a slower network, and more to lose.
    pub(crate) async fn transfer_leadership(&self, election_timeout: Duration) {
        let limit = election_timeout.clamp(TRANSFER_LIMIT_MIN, TRANSFER_LIMIT_MAX);
        let transfer = self.consensus.transfer_leadership(None);
        match tokio::time::timeout(limit, transfer).await {
            Ok(Ok(_) | Err(MembershipError::NotLeader { .. } | MembershipError::LastVoter(_)))
            | Err(_) => {}
            Ok(Err(error)) => tracing::info!("cannot transfer the leadership: {error}"),
        }
    }

    /// Finishes the calls in flight and accepts no new ones. Accepted writes get more time, unless a majority is
    /// missing.
    pub(crate) async fn finish_calls(&mut self) {
        if let Some(rpc) = self.rpc.take() {
            let (replica, consensus) = (&self.replica, &self.consensus);
            let has_writes = || replica.has_pending_writes() && consensus.waiting().is_none();
            rpc.stop_after_writes(has_writes).await;
        }
    }

    /// Stops the member: first its server, then the consensus, the network and the storage.
    pub(crate) async fn stop(self) {
        if let Some(rpc) = self.rpc {
            rpc.stop().await;
        }
        self.consensus.shutdown().await;
        if let Some(net) = &self.net {
            net.shutdown().await;
        }
        let (flusher, log) = (self.flusher, self.log);
        let written = tokio::task::spawn_blocking(move || {
            flusher.stop();
            if let Some(log) = log {
                log.close();
            }
        });
        if written.await.is_err() {
            tracing::error!("cannot close the storage");
        }
    }
}
