//! Holds the state of the server that its connections share, and the state of each connection.

use super::{fence::Leases, incoming::Incoming, streams::Streams};
use crate::{
    context::settings::RpcSettings,
    context::{Context, access::Policy, caller::Caller, quota::threads_of_connection},
    endpoint::urls::Urls,
    protocol::limits::Group,
    server::{
        config::{Hosts, RpcConfig},
        http::{origins::Origins, owner::Owner},
    },
};
use praline_net::limiter::{ConnectionLimiter, IdleSlot};
use praline_replica::chains::HeldChain;
use std::{io, net::SocketAddr, ops::Deref, path::PathBuf, sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    time::timeout,
};

/// The pause after an `accept` error, which usually means that file descriptors have run out.
pub(super) const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// How long to wait for an evicted connection to close before evicting the next one.
pub(super) const EVICTION_TIME: Duration = Duration::from_secs(1);

/// Determines from the addresses of both ends whether a client is on this machine.
pub(crate) type IsLocal = fn(SocketAddr, Option<SocketAddr>) -> bool;

/// The state that connections share, with the URLs of one chain: the main chain, or the one that a path names.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) urls: Arc<Urls>,
    common: Arc<Common>,
    /// Keeps a named chain awake during a request, or for a socket.
    _held: Option<HeldChain>,
}

impl Deref for Shared {
    type Target = Common;

    fn deref(&self) -> &Common {
        &self.common
    }
}

/// The part of that state which is equal for all chains.
#[derive(Debug)]
pub(super) struct Common {
    /// The memory for large requests in progress, indexed by [`Group`].
    incoming: [Incoming; Group::ALL.len()],
    pub(super) origins: Origins,
    pub(super) hosts: Hosts,
    pub(super) owner: Option<Owner>,
    pub(super) is_local: IsLocal,
    pub(super) stop: watch::Receiver<bool>,
    pub(super) leases: Leases,
    /// Has a receiver for each open connection.
    pub(super) open_connections: watch::Sender<()>,
    /// The idle connections of this machine.
    pub(super) local_idle: ConnectionLimiter,
    /// The idle connections of other machines.
    pub(super) remote_idle: ConnectionLimiter,
    /// The permits for remote connections. Half of all connections are reserved for local clients.
    pub(super) remote_permits: Arc<Semaphore>,
    /// The permits for the requests and sockets of guests, who may hold half of the remote connections.
    pub(super) guests: Arc<Semaphore>,
    /// The permits for backups.
    pub(super) backups: Arc<Semaphore>,
    /// The connections of clients that are relayed to other members, or from them.
    pub(super) streams: Arc<Streams>,
    /// Whether this member has asked the others for the filters of the named chains since its start.
    pub(super) has_filters_of_chains: std::sync::atomic::AtomicBool,
}

impl Shared {
    /// Creates the state for a server with this config.
    pub(super) fn new(
        config: &RpcConfig,
        urls: &Arc<Urls>,
        is_local: IsLocal,
        stop: watch::Receiver<bool>,
    ) -> Arc<Self> {
        let limits = &urls.main.node().limits();
        let incoming =
            |group| Incoming::new(limits.incoming_bytes(group).value.max(limits.request_bytes));
        let common = Arc::new(Common {
            incoming: Group::ALL.map(incoming),
            origins: config.origins.clone(),
            hosts: config.hosts.clone(),
            owner: config.owner.clone(),
            is_local,
            leases: Leases::new(stop.clone()),
            stop,
            open_connections: watch::Sender::default(),
            local_idle: ConnectionLimiter::default(),
            remote_idle: ConnectionLimiter::default(),
            remote_permits: Arc::new(Semaphore::new((limits.connections / 2).max(1))),
            guests: Arc::new(Semaphore::new((limits.connections / 4).max(1))),
            backups: Arc::new(Semaphore::new(limits.backups)),
            streams: Streams::new(limits.send),
            has_filters_of_chains: false.into(),
        });
        let urls = Arc::clone(urls);
        Arc::new(Self {
            urls,
            common,
            _held: None,
        })
    }

    pub(super) fn settings(&self) -> &RpcSettings {
        &self.urls.main.node().settings
    }

    /// Returns the same state for a named chain.
    pub(super) fn for_chain(&self, urls: Arc<Urls>, held: Option<HeldChain>) -> Arc<Self> {
        let common = Arc::clone(&self.common);
        Arc::new(Self {
            urls,
            common,
            _held: held,
        })
    }

    /// Returns the context of the chain, of which the others in [`Self::urls`] are branches.
    pub(super) fn main(&self) -> &Arc<Context> {
        self.urls.main.context()
    }

    /// Returns the memory that a caller's group has for large requests.
    pub(super) fn incoming(&self, caller: &Caller) -> &Incoming {
        &self.incoming[caller.quota.group as usize]
    }

    /// Waits until the server has stopped, and its last connection has closed.
    pub(super) async fn drained(&self) {
        stopped(&mut self.stop.clone()).await;
        self.open_connections.closed().await;
    }

    /// Returns the path in the server's URL.
    pub(super) fn rpc_path(&self) -> &str {
        self.settings().endpoint.as_deref().unwrap_or("/")
    }

    /// Evicts the oldest idle connection, local or remote, whichever kind has more. Returns whether there was one.
    pub(super) fn evict_oldest(&self) -> bool {
        let (local, remote) = (&self.local_idle, &self.remote_idle);
        std::cmp::max_by_key(local, remote, |idle| idle.idle_count()).evict_oldest()
    }
}

/// The state of one connection.
#[derive(Debug)]
pub(super) struct Link {
    /// Whether the client is on this machine.
    pub(super) is_local: bool,
    /// The rights at the member that relays the connection.
    pub(super) front: Option<Policy>,
    /// Parked while the connection is idle.
    pub(super) slot: IdleSlot,
    /// The connection's permits for blocking threads.
    pub(super) threads: Arc<Semaphore>,
    /// Held until the connection closes, even after an upgrade to a WebSocket.
    _permits: (OwnedSemaphorePermit, Option<OwnedSemaphorePermit>),
    _open: watch::Receiver<()>,
}

impl Link {
    /// Registers a new connection. A remote one holds a second permit.
    pub(super) fn new(
        shared: &Shared,
        permit: OwnedSemaphorePermit,
        remote_permit: Option<OwnedSemaphorePermit>,
    ) -> Self {
        let is_local = remote_permit.is_none();
        let idle = if is_local {
            &shared.local_idle
        } else {
            &shared.remote_idle
        };
        Self {
            is_local,
            front: None,
            slot: idle.register(),
            threads: threads_of_connection(shared.main().node.limits()),
            _permits: (permit, remote_permit),
            _open: shared.open_connections.subscribe(),
        }
    }
}

/// The path of a bound IPC socket, which is unlinked on drop.
#[derive(Debug)]
pub(super) struct IpcPath(pub(super) PathBuf);

impl Drop for IpcPath {
    fn drop(&mut self) {
        // The file may have been removed already.
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Waits until the server must stop.
pub(super) async fn stopped(stop: &mut watch::Receiver<bool>) {
    // An error means that the server was dropped.
    let _ = stop.wait_for(|stop| *stop).await;
}

/// Waits for the permit of a new connection. While there is none, connections without a running call are evicted.
pub(super) async fn admit(
    connections: &Arc<Semaphore>,
    evict: impl Fn() -> bool,
) -> Option<OwnedSemaphorePermit> {
    loop {
        if connections.available_permits() == 0 {
            evict();
        }
        let permit = Arc::clone(connections).acquire_owned();
        if let Ok(permit) = timeout(EVICTION_TIME, permit).await {
            return permit.ok();
        }
    }
}

/// Returns whether an `accept` error affects only the new connection. Most other errors mean that file descriptors have
/// run out, so closing an idle connection helps.
pub(super) fn is_of_client(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(
        error.kind(),
        ConnectionAborted | ConnectionRefused | ConnectionReset
    )
}
