//! The layer of `cluster_rpcFault` and `cluster_pause`: faults of a whole node, at all of its URLs.

use super::layer::{Closed, Layer, Rejected};
use crate::{context::node::Node, protocol::jsonrpc};
use futures::{FutureExt as _, future::BoxFuture};
use praline_replica::faults::{EdgeFault, Faults};
use std::sync::Arc;

const SOURCE: &str = "cluster_rpcFault";
const SERVICE_UNAVAILABLE: u16 = 503;

/// Applies the faults that were injected into this node's responses.
#[derive(Debug)]
pub(super) struct RpcFault {
    faults: Faults,
    node: Arc<Node>,
}

impl RpcFault {
    /// Returns the layer of a node that allows faults.
    pub(super) fn of(node: &Arc<Node>) -> Option<Arc<dyn Layer>> {
        Some(Arc::new(Self {
            faults: node.faults.as_ref()?.faults().clone(),
            node: Arc::clone(node),
        }))
    }
}

impl Layer for RpcFault {
    fn admit<'a>(&'a self, message: &'a [u8]) -> BoxFuture<'a, Result<(), Rejected>> {
        Box::pin(async move {
            // `cluster_*` is exempt, so that a test can end the fault.
            if !self.faults.hold_clients()
                || jsonrpc::is_call_of(message, "cluster_", self.node.limits())
            {
                return Ok(());
            }
            self.faults.answering().await;
            match self.faults.edge() {
                Some(EdgeFault::Status(status)) => Err(Rejected {
                    status,
                    source: SOURCE,
                }),
                _ => Ok(()),
            }
        })
    }

    fn admit_websocket(&self) -> Result<(), Rejected> {
        match self.faults.edge() {
            Some(EdgeFault::CloseWebSockets) => Err(Rejected {
                status: SERVICE_UNAVAILABLE,
                source: SOURCE,
            }),
            _ => Ok(()),
        }
    }

    fn closed(&self) -> BoxFuture<'_, Closed> {
        self.faults
            .websockets_closed()
            .map(|()| Closed::Injected)
            .boxed()
    }
}
