//! Defines the middleware hooks through which a URL can behave differently from its chain's plain URL.

use crate::{
    adapters,
    context::call::{Call, RpcResult},
    methods::table::Method,
    protocol::error::RpcError,
};
use futures::{
    FutureExt as _,
    future::{self, BoxFuture},
};
use praline_replica::api::ChainEvent;
use std::{fmt::Debug, sync::Arc};

/// Middleware between the clients of an [`Endpoint`](super::Endpoint) and its methods. Each hook is a no-op by default.
pub(crate) trait Layer: Debug + Send + Sync {
    /// May delay or reject a message of any transport, before it is parsed.
    fn admit<'a>(&'a self, _message: &'a [u8]) -> BoxFuture<'a, Result<(), Rejected>> {
        future::ok(()).boxed()
    }

    /// May refuse a batch with this number of calls.
    fn admit_batch(&self, _calls: usize) -> Result<(), RpcError> {
        Ok(())
    }

    /// May reject a new WebSocket.
    fn admit_websocket(&self) -> Result<(), Rejected> {
        Ok(())
    }

    /// Wraps a call, after the caller's permission has been checked.
    fn call<'a>(&'a self, call: Call, next: Next<'a>) -> BoxFuture<'a, RpcResult> {
        next.run(call).boxed()
    }

    /// May break a socket with subscriptions, before it gets an event.
    fn event(&self, _event: &ChainEvent) -> Option<SocketFault> {
        None
    }

    /// Observes a notification that a socket sends.
    fn notified(&self, _message: &[u8]) {}

    /// Waits until the endpoint's WebSocket connections must close.
    fn closed(&self) -> BoxFuture<'_, Closed> {
        future::pending().boxed()
    }
}

/// A message or a WebSocket that an injected fault rejects.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rejected {
    /// The HTTP status that replaces the response.
    pub(crate) status: u16,
    /// The method that has injected the fault.
    pub(crate) source: &'static str,
}

/// What happens to a socket with subscriptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketFault {
    /// Its subscriptions end silently, and it still serves calls.
    Mute,
    Close,
}

/// The reason for which an endpoint closes its WebSocket connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Closed {
    #[error("the branch was deleted or reset")]
    BranchEnded,
    #[error("the chain was deleted, or is being copied from the leader")]
    ChainEnded,
    #[error("the chaos URL was deleted")]
    ChaosEnded,
    #[error("injected fault")]
    Injected,
}

/// The rest of the middleware stack: the remaining layers, then the method.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Next<'a> {
    layers: &'a [Arc<dyn Layer>],
    pub(crate) method: &'a Method,
    /// The JSON text of the parameters.
    pub(crate) params: Option<&'a str>,
}

impl<'a> Next<'a> {
    pub(super) fn new(
        layers: &'a [Arc<dyn Layer>],
        method: &'a Method,
        params: Option<&'a str>,
    ) -> Self {
        Self {
            layers,
            method,
            params,
        }
    }

    /// Passes a call on. Without a layer, nothing is boxed.
    pub(crate) fn run(self, call: Call) -> impl Future<Output = RpcResult> + Send + 'a {
        match self.layers.split_first() {
            Some((layer, layers)) => layer.call(call, Self { layers, ..self }).left_future(),
            None => adapters::run(self.method, call, self.params).right_future(),
        }
    }
}
