//! The target of a URL: a chain, and the layers (middleware) in front of its methods.
//!
//! ```text
//! urls               the endpoints of a chain: its own, and those of its branches/ and chaos/ URLs
//! chains             named chains, each with such endpoints
//! baselines          the saved points of a chain and of the configured chains
//! layer              the hooks; rpc_fault and chaos/ implement them
//! dispatch, batch    turn a message into its response
//! relay              calls about the URLs of other members
//! registry           all methods by name
//! ```
//!
//! *Invariants.* All transports reach methods through an [`Endpoint`]. A plain URL has no layer, unless its node allows
//! faults.

mod baselines;
mod batch;
pub(crate) mod branches;
pub(crate) mod chains;
pub mod chaos;
mod dispatch;
pub(crate) mod embedded;
pub(crate) mod layer;
mod log;
pub(crate) mod registry;
pub(crate) mod relay;
mod rpc_fault;
pub(crate) mod urls;
mod wallets;

use crate::{
    context::{Context, caller::Caller, node::Node},
    methods::table::Method,
    protocol::{
        error::RpcError,
        jsonrpc::{self, Message},
        limits::Limits,
        response::Reply,
    },
};
use futures::{FutureExt as _, future::select_all};
use layer::{Closed, Layer, Rejected, SocketFault};
use praline_replica::api::ChainEvent;
use rpc_fault::RpcFault;
use std::{
    collections::HashMap,
    sync::{Arc, LazyLock},
};

/// All methods by name, which all endpoints share.
static METHODS: LazyLock<HashMap<&'static str, &'static Method>> = LazyLock::new(registry::by_name);

/// Returns the id of each call in a message, with its method if that exists.
pub(crate) fn calls_in<'a>(
    message: &'a [u8],
    limits: &Limits,
) -> Vec<(Option<&'a str>, Option<&'static Method>)> {
    let describe = |entry: dispatch::Entry<'a>| match entry {
        Ok(request) => (request.id, METHODS.get(&*request.method).copied()),
        Err(malformed) => (malformed.id.or(Some("null")), None),
    };
    match jsonrpc::parse(message, limits) {
        Ok(Message::Single(entry)) => vec![describe(entry)],
        Ok(Message::Batch(texts)) => texts
            .into_iter()
            .map(|text| describe(jsonrpc::entry(text, limits)))
            .collect(),
        Err(_) => vec![(Some("null"), None)],
    }
}

/// Serves the messages of all connections to one URL.
#[derive(Debug)]
pub(crate) struct Endpoint {
    context: Arc<Context>,
    /// The outermost layer first.
    layers: Vec<Arc<dyn Layer>>,
    methods: &'static HashMap<&'static str, &'static Method>,
    /// The endpoint that this one wraps. Holding it keeps a branch from expiring.
    base: Option<Arc<Self>>,
}

impl Endpoint {
    /// Creates the plain endpoint of a chain.
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self {
            layers: RpcFault::of(&context.node).into_iter().collect(),
            context,
            methods: &METHODS,
            base: None,
        }
    }

    /// Returns an endpoint of the same chain with one more layer, which is the innermost.
    fn with_layer(self: Arc<Self>, layer: Arc<dyn Layer>) -> Self {
        Self {
            context: Arc::clone(&self.context),
            layers: self.layers.iter().cloned().chain([layer]).collect(),
            methods: self.methods,
            base: Some(self),
        }
    }

    pub(crate) fn context(&self) -> &Arc<Context> {
        &self.context
    }

    /// Returns whether other members serve this URL, too, unlike a branch or a chaos URL.
    pub(crate) fn is_replicated(&self) -> bool {
        self.base.is_none() && self.context.branch.is_none() && self.context.peers().is_some()
    }

    pub(crate) fn node(&self) -> &Node {
        &self.context.node
    }

    /// Passes a message through the layers' [`Layer::admit`].
    pub(crate) async fn admit(&self, message: &[u8]) -> Result<(), Rejected> {
        for layer in &self.layers {
            layer.admit(message).await?;
        }
        Ok(())
    }

    /// Admits and dispatches a message from a transport without HTTP statuses. A rejection becomes the JSON-RPC error
    /// of a busy provider.
    pub(crate) async fn handle(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        let Err(Rejected { source, .. }) = self.admit(message).await else {
            return self.dispatch(message, caller).await;
        };
        let id = match jsonrpc::parse(message, self.context.node.limits()) {
            Ok(Message::Single(Ok(request))) => request.id,
            _ => None,
        };
        let error = RpcError::limit_exceeded(format!("injected fault ({source})"));
        Some(Reply::to_call(id.unwrap_or("null"), self.refusal(error)))
    }

    /// Asks the layers whether a WebSocket may open.
    pub(crate) fn admit_websocket(&self) -> Result<(), Rejected> {
        self.layers
            .iter()
            .try_for_each(|layer| layer.admit_websocket())
    }

    /// Returns the fault of a socket with subscriptions, before it gets an event.
    pub(crate) fn event(&self, event: &ChainEvent) -> Option<SocketFault> {
        self.layers.iter().find_map(|layer| layer.event(event))
    }

    /// Passes an outgoing notification to the layers.
    pub(crate) fn notified(&self, message: &[u8]) {
        for layer in &self.layers {
            layer.notified(message);
        }
    }

    /// Waits until the chain has ended, or a layer closes the WebSocket connections.
    pub(crate) async fn closed(&self) -> Closed {
        let reason = if self.context.branch.is_some() {
            Closed::BranchEnded
        } else {
            Closed::ChainEnded
        };
        let ended = self.context.closed().map(|()| reason).boxed();
        let layers = self.layers.iter().map(|layer| layer.closed());
        select_all(layers.chain([ended])).await.0
    }
}
