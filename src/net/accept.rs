//! Serves inbound connections from other members.
//!
//! *Invariant.* Pending handshakes are limited in number and in time. A flood of them cannot lock a member out, because
//! a new connection evicts the oldest. Only the newest connection from each member is kept.

use super::{
    Shared,
    connection::{self, CloseReason, Link},
    executor::timeout,
    handshake::HandshakeError,
    limits::{HANDSHAKE_TIMEOUT, UNAUTHENTICATED_LIMIT},
    metrics::{NetMetrics, Refusal},
    stream::Stream,
};
use crate::limiter::IdleSlot;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Serves a stream in its own task, from the handshake until it closes. `address` names the peer in log messages.
pub(super) fn accept(
    shared: &Arc<Shared>,
    stream: Stream,
    address: String,
    task_guard: mpsc::Sender<()>,
) {
    let slot = shared.unauthenticated.register();
    if shared.unauthenticated.idle_count() > UNAUTHENTICATED_LIMIT {
        shared.unauthenticated.evict_oldest();
    }
    let served = Arc::clone(shared);
    shared.executor.spawn(Box::pin(async move {
        tokio::select! {
            () = served.stopped() => {}
            () = serve(&served, stream, &address, slot) => {}
        }
        drop(task_guard);
    }));
}

/// Serves one connection, from the handshake until it closes.
async fn serve(shared: &Arc<Shared>, mut stream: Stream, address: &str, slot: IdleSlot) {
    let handshake = shared.identity.respond(&mut stream);
    let greeted = tokio::select! {
        greeted = timeout(&*shared.executor, HANDSHAKE_TIMEOUT, handshake) => greeted,
        () = slot.evicted() => return shared.metrics.refuse(address, Refusal::TooManyHandshakes),
    };
    let session = match greeted {
        Some(Ok(session)) => session,
        Some(Err(HandshakeError::Refused(refusal))) => {
            return shared.metrics.refuse(address, refusal);
        }
        Some(Err(HandshakeError::Io(error))) => {
            return tracing::debug!(address, "connection lost during the handshake: {error}");
        }
        None => return shared.metrics.refuse(address, Refusal::Silent),
    };
    drop(slot);
    let member = session.member;
    // The member may have been removed during the handshake.
    let Some(peer) = shared.peer(member) else {
        return;
    };
    NetMetrics::add(&shared.metrics.accepted, 1);
    shared.metrics.reset_logged(peer.name());
    let link = Link::new(member, None, Arc::clone(&shared.executor));
    if let Some(old) = shared.inbound.lock().insert(member, Arc::clone(&link)) {
        old.close();
    }
    peer.retry_now();
    let running = connection::run(
        stream,
        session,
        Arc::clone(&link),
        &shared.services,
        &shared.metrics,
        shared.message_limit_bytes,
    );
    let ended = tokio::select! {
        ended = running => ended,
        () = peer.removed() => CloseReason::Closed,
    };
    {
        let mut inbound = shared.inbound.lock();
        if inbound
            .get(&member)
            .is_some_and(|current| Arc::ptr_eq(current, &link))
        {
            inbound.remove(&member);
        }
    }
    if let CloseReason::Refused(refusal) = ended {
        shared.metrics.refuse(peer.name(), refusal);
    }
}
