//! The gateway: one URL in front of the members of a cluster, which outlives any of them.
//!
//! ```text
//! members   probes the members, and chooses one
//! attempts  numbers the attempts, and revokes those that are given up
//! forward   sends a request to one member after another, under one key
//! bridge    keeps a client's WebSocket open while `uplink` moves between members
//! wire      what the gateway and a member add to the client's messages
//! ```
//!
//! *Invariant.* The gateway has no credentials and grants no rights. A member judges each request
//! by the client's own headers, and learns whether the client is on another machine.

mod attempts;
mod bridge;
mod forward;
mod members;
mod retry;
mod uplink;
pub(super) mod wire;

use super::{
    http::client::is_local,
    http_builder,
    incoming::Incoming,
    outgoing::TimeLimitedWrites,
    shared::{ACCEPT_PAUSE, EVICTION_TIME, admit},
};
use crate::protocol::limits::{Group, Limits};
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use members::Members;
use praline_net::limiter::{ConnectionLimiter, IdleSlot};
use praline_types::ByteBudget;
use std::{convert::Infallible, net::IpAddr, sync::Arc};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

pub use members::{GatewayError, GatewayMember};

/// A gateway, which probes its members for as long as the runtime lives.
#[derive(Debug)]
pub struct Gateway {
    members: Arc<Members>,
    limits: Limits,
    /// The memory of each [`Group`], so that a foreign page cannot take that of the user's app.
    memory: [Memory; Group::ALL.len()],
}

#[derive(Debug)]
struct Memory {
    requests: Incoming,
    socket_responses: Incoming,
    http_responses: ByteBudget,
    subscriptions: ByteBudget,
}

/// A client's connection.
#[derive(Debug)]
struct Connection {
    /// The client's address, if it is on another machine.
    remote: Option<IpAddr>,
    slot: IdleSlot,
    _permit: OwnedSemaphorePermit,
}

impl Gateway {
    /// Probes each member once, and keeps probing. `print` gets a line for each change.
    pub async fn start(
        members: Vec<GatewayMember>,
        print: Box<dyn Fn(&str) + Send + Sync>,
    ) -> Result<Arc<Self>, GatewayError> {
        let limits = Limits::default();
        let memory = Group::ALL.map(|group| Memory {
            requests: Incoming::new(limits.incoming_bytes(group).value),
            socket_responses: Incoming::new(limits.answer_bytes),
            http_responses: ByteBudget::new(limits.answer_bytes),
            subscriptions: ByteBudget::new(limits.criteria_bytes(group).value),
        });
        Ok(Arc::new(Self {
            members: Members::start(members, print).await?,
            limits,
            memory,
        }))
    }

    /// Accepts clients in a task of its own.
    pub fn serve(self: Arc<Self>, listener: TcpListener) {
        tokio::spawn(self.accept(listener));
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        // Other machines have their own share, and leave room at a member for its other clients.
        let [local, remote] = [2, 4].map(|divisor| {
            let permits = Semaphore::new(self.limits.connections / divisor);
            (Arc::new(permits), ConnectionLimiter::default())
        });
        loop {
            let Ok((stream, address)) = listener.accept().await else {
                sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let is_local = is_local(address, stream.local_addr().ok());
            let (permits, idle) = if is_local { &local } else { &remote };
            if permits.available_permits() == 0 && idle.idle_count() == 0 {
                continue;
            }

            if let Ok(Some(permit)) =
                timeout(EVICTION_TIME, admit(permits, || idle.evict_oldest())).await
            {
                let connection = Connection {
                    remote: (!is_local).then(|| address.ip()),
                    slot: idle.register(),
                    _permit: permit,
                };
                tokio::spawn(Arc::clone(&self).serve_http(stream, Arc::new(connection)));
            }
        }
    }

    async fn serve_http(self: Arc<Self>, stream: TcpStream, connection: Arc<Connection>) {
        let _ = stream.set_nodelay(true);
        let stream = TokioIo::new(TimeLimitedWrites::new(stream, self.limits.send));
        let service = service_fn(|request| async {
            Ok::<_, Infallible>(forward::respond(request, &self, &connection).await)
        });
        tokio::select! {
            _ = http_builder(&self.limits).serve_connection(stream, service).with_upgrades() => {}
            () = connection.slot.evicted() => {}
        }
    }
}
