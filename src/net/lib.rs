//! Connects the members of a cluster over authenticated, encrypted and multiplexed connections.
//!
//! With the feature `tcp`, connections run over TCP, and the crate provides openraft's runtime on tokio and a file
//! spool for snapshots. A browser tab uses the circuits of a [`relay`] instead, with its own [`Executor`] and
//! [`Connector`].
//!
//! *Invariants.*
//! - Only members get a connection. The members may change at any time ([`Net::set_members`]); a removed member loses
//!   its connections at once.
//! - Every member dials every other one. Requests go over the connection that their sender dialled, and the responses
//!   come back on it. Members of one process bypass the socket (see `local_peers`).
//! - Without a connection a request fails at once.
//! - The content of messages is opaque here.

mod accept;
mod circuits;
mod connection;
mod dialer;
mod executor;
mod frame;
mod handshake;
mod large_messages;
pub mod limiter;
mod limits;
mod local_peers;
mod metrics;
pub mod relay;
#[cfg(feature = "tcp")]
mod runtime;
#[cfg(feature = "tcp")]
mod spool;
mod stream;
#[cfg(feature = "tcp")]
mod task_group;
#[cfg(feature = "tcp")]
pub mod tcp;

pub use circuits::{Circuits, RelayEvent, RelaySocket};
pub use executor::Executor;
pub use large_messages::memory_wanted;
pub use limits::MESSAGE_LIMIT_BYTES;
pub use local_peers::LocalPeers;
pub use metrics::{NetMetrics, Refusal};
pub use stream::{Connector, Stream, StreamWriter};
#[cfg(feature = "tcp")]
pub use {
    runtime::{Sleep, Tokio},
    spool::FileSpool,
    task_group::TaskGroup,
    tcp::{Listener, start},
};

use alloy::primitives::Bytes;
use connection::Link;
use dialer::Peer;
use ed25519_dalek::SigningKey;
use executor::timeout;
use frame::Message;
use futures::future::{BoxFuture, FutureExt, ready};
use handshake::Identity;
use limiter::ConnectionLimiter;
use parking_lot::{Mutex, RwLock};
use praline_consensus::{ClusterId, MessageKind, PeerError, PeerService, Transport};
use praline_types::{Member, MemberId, PublicKey, task::block_in_place};
use std::{
    collections::{BTreeMap, HashMap},
    io,
    sync::Arc,
};
use tokio::sync::{mpsc, watch};

/// The protocol version of this program.
pub const PROTOCOL_VERSION: u8 = 3;

/// The reason why the network could not be started.
#[derive(Debug, thiserror::Error)]
pub enum NetError {
    /// Another process uses the address for peers.
    #[error("the peer address {0} is in use: stop what uses it, or give this node another one")]
    InUse(String),
    /// The address for peers cannot be used.
    #[error("the peer address {address} cannot be used: {source}")]
    Address {
        /// The address.
        address: String,
        /// The I/O error.
        source: io::Error,
    },
    /// The config has another public key for this member.
    #[error("the key of this node is not that of member {0} in the config")]
    WrongKey(MemberId),
    /// The session key could not be generated.
    #[error("the session key could not be generated: {0}")]
    Key(snow::Error),
}

/// The configuration of a node's network. Its `Debug` output omits the secret key.
#[derive(Debug)]
pub struct NetConfig {
    /// The id of this member.
    pub id: MemberId,
    /// The secret key of this member.
    pub identity: SigningKey,
    /// The digest of the settings that the configs of all members have in common.
    pub config_digest: [u8; 32],
    /// The cluster that this member belongs to; `None` before it has joined one.
    pub cluster: Option<ClusterId>,
    /// The initial members, including this one.
    pub members: BTreeMap<MemberId, Member>,
    /// The maximum size of a message in bytes.
    pub message_limit_bytes: usize,
    /// The other members in this process.
    pub local_peers: LocalPeers,
    /// The worker threads for large requests and snapshot chunks. With `None` the connections' tasks serve them inline,
    /// like all other requests.
    pub workers: Option<Arc<dyn Executor>>,
}

/// The runtime and the transport of a network.
#[derive(Debug)]
pub struct NetEnvironment {
    /// Runs its tasks.
    pub executor: Arc<dyn Executor>,
    /// Opens streams to other members.
    pub connector: Arc<dyn Connector>,
}

type Slot = RwLock<Option<Arc<dyn PeerService>>>;

/// The services that handle requests, one for each kind.
#[derive(Default)]
pub(crate) struct Services {
    slots: [Slot; 4],
    /// The queue of the worker threads, if there are any.
    workers: Option<mpsc::Sender<QueuedRequest>>,
}

/// A request for the worker threads, and the connection for its response.
type QueuedRequest = (Arc<Link>, Message);

impl Services {
    fn get(&self, kind: MessageKind) -> Option<Arc<dyn PeerService>> {
        let slot = &self.slots[usize::from(frame::priority(kind))];
        slot.read().clone()
    }

    fn set(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        let slot = &self.slots[usize::from(frame::priority(kind))];
        *slot.write() = service;
    }
}

/// The state that all tasks of a network share.
struct Shared {
    id: MemberId,
    identity: Identity,
    message_limit_bytes: usize,
    peers: RwLock<BTreeMap<MemberId, Arc<Peer>>>,
    /// Serializes changes of the peers and their keys.
    changing_members: Mutex<()>,
    /// The inbound connection of each member; a new one closes the old one.
    inbound: Mutex<HashMap<MemberId, Arc<Link>>>,
    local_peers: LocalPeers,
    services: Services,
    metrics: NetMetrics,
    /// Becomes true when the network stops.
    stop: watch::Sender<bool>,
    /// Every task holds a clone, so that a shutdown can wait for all; `None` after the network has stopped.
    task_guard: Mutex<Option<mpsc::Sender<()>>>,
    /// The connections with a pending handshake.
    unauthenticated: ConnectionLimiter,
    executor: Arc<dyn Executor>,
    connector: Arc<dyn Connector>,
}

impl Shared {
    fn peer(&self, id: MemberId) -> Option<Arc<Peer>> {
        let peers = self.peers.read();
        peers.get(&id).cloned()
    }

    fn link(&self, id: MemberId) -> Option<Arc<Link>> {
        let peers = self.peers.read();
        peers.get(&id)?.link()
    }

    /// Returns the guard for a new task; `None` if the network has stopped.
    fn task_guard(&self) -> Option<mpsc::Sender<()>> {
        self.task_guard.lock().clone()
    }

    /// Resolves when the network stops.
    async fn stopped(&self) {
        let mut stop = self.stop.subscribe();
        // This cannot fail: `self` owns the sender.
        let _ = stop.wait_for(|stop| *stop).await;
    }
}

/// The network of one node. Clones share it.
#[derive(Clone, derive_more::Debug)]
#[debug("Net(id: {:?})", shared.id)]
pub struct Net {
    shared: Arc<Shared>,
    /// Closes when all tasks have ended.
    running: Arc<tokio::sync::Mutex<mpsc::Receiver<()>>>,
}

/// Serves requests on the worker threads, in the order of arrival.
async fn serve_queued(
    shared: Arc<Shared>,
    mut queue: mpsc::Receiver<QueuedRequest>,
    _guard: mpsc::Sender<()>,
) {
    let serve = async {
        while let Some((link, request)) = queue.recv().await {
            block_in_place(|| link.call_service(request, &shared.services));
        }
    };
    tokio::select! {
        () = shared.stopped() => {}
        () = serve => {}
    }
}

impl Net {
    /// Starts dialling the other members. Requests are refused until they have a [service](Transport::serve).
    pub fn new(config: NetConfig, environment: NetEnvironment) -> Result<Self, NetError> {
        let own_key = PublicKey(config.identity.verifying_key().to_bytes());
        if config
            .members
            .get(&config.id)
            .map(|member| member.public_key)
            != Some(own_key)
        {
            return Err(NetError::WrongKey(config.id));
        }
        let identity = Identity::new(config.identity, config.config_digest, config.cluster)
            .map_err(NetError::Key)?;
        let (workers, queue) = mpsc::channel(limits::WORKER_QUEUE_LIMIT);
        let (task_guard, running) = mpsc::channel(1);
        let shared = Arc::new(Shared {
            id: config.id,
            identity,
            message_limit_bytes: config.message_limit_bytes,
            peers: RwLock::default(),
            changing_members: Mutex::default(),
            inbound: Mutex::default(),
            local_peers: config.local_peers,
            services: Services {
                workers: config.workers.is_some().then_some(workers),
                ..Services::default()
            },
            metrics: NetMetrics::default(),
            stop: watch::Sender::new(false),
            task_guard: Mutex::new(Some(task_guard.clone())),
            unauthenticated: ConnectionLimiter::default(),
            executor: environment.executor,
            connector: environment.connector,
        });
        shared.local_peers.insert(own_key, &shared);
        if let Some(workers) = config.workers {
            workers.spawn(Box::pin(serve_queued(
                Arc::clone(&shared),
                queue,
                task_guard.clone(),
            )));
        }
        let net = Self {
            shared,
            running: Arc::new(tokio::sync::Mutex::new(running)),
        };
        // Set the members before accepting connections, or a peer that has already dialled would be refused.
        net.set_members(&config.members);
        Ok(net)
    }

    /// Serves a stream that another member has opened. `address` names the peer in log messages.
    pub fn accept(&self, stream: Stream, address: String) {
        if let Some(task_guard) = self.shared.task_guard() {
            accept::accept(&self.shared, stream, address, task_guard);
        }
    }

    /// Returns the counters since the start.
    pub fn metrics(&self) -> &NetMetrics {
        &self.shared.metrics
    }

    /// Replaces the members; the map need not include this one. New members are dialled and accepted, and removed
    /// members are disconnected. A changed address is used from the next attempt to connect.
    pub fn set_members(&self, members: &BTreeMap<MemberId, Member>) {
        let _guard = self.shared.changing_members.lock();
        self.replace_members(members);
    }

    fn replace_members(&self, members: &BTreeMap<MemberId, Member>) {
        let others: BTreeMap<&MemberId, &Member> = members
            .iter()
            .filter(|(id, _)| **id != self.shared.id)
            .collect();
        self.shared
            .identity
            .set_peers(others.iter().map(|(id, member)| (member.public_key, **id)));
        let (mut removed, mut added) = (Vec::new(), Vec::new());
        {
            let mut peers = self.shared.peers.write();
            peers.retain(|id, peer| {
                let stays = others
                    .get(id)
                    .is_some_and(|member| member.public_key == peer.key());
                if !stays {
                    removed.push(Arc::clone(peer));
                }
                stays
            });
            for (id, member) in others {
                if let Some(peer) = peers.get(id) {
                    peer.set_address(&member.peer_address);
                } else {
                    let peer = Arc::new(Peer::new(*id, member.clone()));
                    added.push(Arc::clone(&peer));
                    peers.insert(*id, peer);
                }
            }
        }
        for peer in removed {
            peer.remove();
            if let Some(link) = self.shared.inbound.lock().remove(&peer.id()) {
                link.close();
            }
        }
        if let Some(task_guard) = self.shared.task_guard() {
            for peer in added {
                let dialer = dialer::run(Arc::clone(&self.shared), peer, task_guard.clone());
                self.shared.executor.spawn(Box::pin(dialer));
            }
        }
    }

    /// Sets the cluster of this node, after which members of other clusters are refused. `None` accepts any cluster.
    pub fn set_cluster(&self, cluster: Option<ClusterId>) {
        self.shared.identity.set_cluster(cluster);
    }

    /// Returns the members that this node accepts connections from.
    pub fn peers(&self) -> Vec<MemberId> {
        let peers = self.shared.peers.read();
        peers.keys().copied().collect()
    }

    /// Closes all connections and frees the port.
    pub async fn shutdown(&self) {
        self.shared.task_guard.lock().take();
        self.shared.stop.send_replace(true);
        for kind in [
            MessageKind::Consensus,
            MessageKind::Application,
            MessageKind::Bulk,
            MessageKind::Fault,
        ] {
            self.shared.services.set(kind, None);
        }
        let mut running = self.running.lock().await;
        // Nothing is ever sent: this resolves when the last task has dropped its sender.
        let ended = timeout(&*self.shared.executor, limits::STOP_LIMIT, running.recv()).await;
        if ended.is_none() {
            tracing::warn!("some connections did not close in time");
        }
    }
}

impl Transport for Net {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let limit_bytes = self.shared.message_limit_bytes;
        if request.len() > limit_bytes {
            let bytes = request.len();
            return ready(Err(PeerError::TooLarge { bytes, limit_bytes })).boxed();
        }
        let Some(link) = self.shared.link(to) else {
            return ready(Err(PeerError::Unreachable(to))).boxed();
        };
        match link.request(frame::priority(kind), request) {
            Ok(awaited) => awaited.boxed(),
            Err(error) => ready(Err(error)).boxed(),
        }
    }

    fn reachable(&self, id: MemberId) -> bool {
        id == self.shared.id || self.shared.link(id).is_some()
    }

    fn is_stopped(&self, id: MemberId) -> bool {
        self.shared.peer(id).is_some_and(|peer| peer.is_stopped())
    }

    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        self.shared.services.set(kind, service);
    }

    fn connect_members(&self, members: &BTreeMap<MemberId, Member>) {
        let _guard = self.shared.changing_members.lock();
        let mut all: BTreeMap<MemberId, Member> = {
            let peers = self.shared.peers.read();
            peers
                .iter()
                .map(|(id, peer)| (*id, peer.member()))
                .collect()
        };
        for (id, member) in members {
            let is_new = all
                .values()
                .all(|known| known.public_key != member.public_key);
            if is_new {
                all.entry(*id).or_insert_with(|| member.clone());
            }
        }
        self.replace_members(&all);
    }
}

#[cfg(any(test, feature = "fuzzing"))]
#[allow(clippy::missing_panics_doc)]
mod fuzz;
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzz::{frames as fuzz_frames, handshake as fuzz_handshake};

#[cfg(test)]
mod tests;
