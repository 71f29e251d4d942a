//! Keeps a connection to each of the other members.
//!
//! *Invariant.* Each peer has one task and at most one connection, and neither after its removal. The reconnect backoff
//! doubles up to one second, with jitter. It ends early when the peer connects to this node, which shows that it is up.

use super::{
    Shared,
    connection::{self, CloseReason, Link},
    executor::timeout,
    handshake::HandshakeError,
    limits::{HANDSHAKE_TIMEOUT, RECONNECT_MAX, RECONNECT_MIN},
    metrics::{NetMetrics, Refusal},
};
use parking_lot::Mutex;
use praline_types::{Member, MemberId, PublicKey};
use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::sync::{Notify, mpsc, watch};

/// Another member: its address and the connection to it.
pub(super) struct Peer {
    id: MemberId,
    name: String,
    key: PublicKey,
    address: Mutex<String>,
    link: Mutex<Option<Arc<Link>>>,
    /// Ends the backoff before the next attempt to connect.
    retry: Notify,
    /// Whether the peer was removed from the cluster.
    removed: watch::Sender<bool>,
    /// Whether its machine refused the last attempt to connect.
    is_refusing: AtomicBool,
}

impl Peer {
    pub(super) fn new(id: MemberId, member: Member) -> Self {
        Self {
            id,
            name: member.name,
            key: member.public_key,
            address: Mutex::new(member.peer_address),
            link: Mutex::default(),
            retry: Notify::new(),
            removed: watch::Sender::new(false),
            is_refusing: AtomicBool::new(false),
        }
    }

    /// Returns the live connection, if there is one.
    pub(super) fn link(&self) -> Option<Arc<Link>> {
        self.link.lock().clone()
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.is_refusing.load(Ordering::Relaxed) && self.link().is_none()
    }

    /// Returns the member, without its RPC address.
    pub(super) fn member(&self) -> Member {
        Member {
            name: self.name.clone(),
            public_key: self.key,
            peer_address: self.address.lock().clone(),
            rpc_address: String::new(),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn id(&self) -> MemberId {
        self.id
    }

    pub(super) fn key(&self) -> PublicKey {
        self.key
    }

    pub(super) fn set_address(&self, address: &str) {
        let mut known = self.address.lock();
        if *known != address {
            address.clone_into(&mut known);
            self.retry.notify_one();
        }
    }

    /// Closes the connection permanently, because the peer was removed from the cluster.
    pub(super) fn remove(&self) {
        self.removed.send_replace(true);
    }

    pub(super) async fn removed(&self) {
        let mut removed = self.removed.subscribe();
        // This cannot fail: `self` owns the sender.
        let _ = removed.wait_for(|is_removed| *is_removed).await;
    }

    /// Skips the backoff if there is no connection. Called when the peer has connected to this node, so it is up.
    pub(super) fn retry_now(&self) {
        if self.link().is_none() {
            self.retry.notify_one();
        }
    }
}

/// Keeps a connection to one peer until the peer is removed or the network stops.
pub(super) async fn run(shared: Arc<Shared>, peer: Arc<Peer>, _guard: mpsc::Sender<()>) {
    tokio::select! {
        () = shared.stopped() => {}
        () = peer.removed() => {}
        () = keep_connected(&shared, &peer) => {}
    }
    if let Some(link) = peer.link.lock().take() {
        link.close();
    }
}

async fn keep_connected(shared: &Arc<Shared>, peer: &Peer) {
    let mut pause = RECONNECT_MIN;
    let mut is_logged = false;
    loop {
        let result = connect(shared, peer).await;
        let is_refusing = matches!(&result, Err(HandshakeError::Io(error)) if error.kind() == io::ErrorKind::ConnectionRefused);
        peer.is_refusing.store(is_refusing, Ordering::Relaxed);
        match result {
            Ok(ended) => {
                pause = RECONNECT_MIN;
                is_logged = false;
                tracing::info!(peer = peer.name, "lost the connection: {ended}");
                if let CloseReason::Refused(refusal) = ended {
                    shared.metrics.refuse(&peer.name, refusal);
                }
            }
            Err(HandshakeError::Refused(refusal)) => shared.metrics.refuse(&peer.name, refusal),
            Err(HandshakeError::Io(error)) => {
                if !std::mem::replace(&mut is_logged, true) {
                    let address = peer.address.lock().clone();
                    tracing::info!(peer = peer.name, address, "not connected yet: {error}");
                }
            }
        }
        tokio::select! {
            () = shared.executor.sleep(jittered(pause)) => {}
            () = peer.retry.notified() => {}
        }
        pause = (pause * 2).min(RECONNECT_MAX);
    }
}

/// Connects to the peer, and returns when the connection closes.
async fn connect(shared: &Arc<Shared>, peer: &Peer) -> Result<CloseReason, HandshakeError> {
    let address = peer.address.lock().clone();
    let dial = async {
        let mut stream = shared.connector.connect(peer.key, &address).await?;
        let session = shared.identity.initiate(&mut stream, peer.id).await?;
        Ok::<_, HandshakeError>((stream, session))
    };
    let (stream, session) = timeout(&*shared.executor, HANDSHAKE_TIMEOUT, dial)
        .await
        .ok_or(HandshakeError::Refused(Refusal::Silent))??;
    let local = shared.local_peers.get(peer.key, shared.id);
    let link = Link::new(peer.id, local, Arc::clone(&shared.executor));
    *peer.link.lock() = Some(Arc::clone(&link));
    NetMetrics::add(&shared.metrics.dialled, 1);
    shared.metrics.reset_logged(&peer.name);
    tracing::info!(peer = peer.name, "connected");
    let ended = connection::run(
        stream,
        session,
        link,
        &shared.services,
        &shared.metrics,
        shared.message_limit_bytes,
    )
    .await;
    peer.link.lock().take();
    Ok(ended)
}

/// Returns a random time between half of `pause` and all of it, so that two members do not dial each other at the same
/// time.
fn jittered(pause: Duration) -> Duration {
    let random = getrandom::u32().unwrap_or(u32::MAX / 2);
    pause.mul_f64(0.5 + 0.5 * f64::from(random) / f64::from(u32::MAX))
}
