//! A node's methods as a jsonrpsee module. Each call passes the node's own dispatcher, with its rights and limits.

use super::Node;
use jsonrpsee::{
    PendingSubscriptionSink, RpcModule,
    types::{ErrorCode, ErrorObjectOwned, Params, Response, ResponsePayload},
};
use praline_rpc::{EmbeddedRpc, method_names};
use serde::Deserialize;
use serde_json::value::RawValue;

const SUBSCRIBE: &str = "eth_subscribe";
const UNSUBSCRIBE: &str = "eth_unsubscribe";
/// EIP-1474: "resource unavailable".
const UNAVAILABLE: i32 = -32002;

/// The message of a subscription.
#[derive(Deserialize)]
struct Notification {
    params: Delivery,
}

#[derive(Deserialize)]
struct Delivery {
    result: Box<RawValue>,
}

pub(super) fn of(node: Node) -> RpcModule<Node> {
    let mut module = RpcModule::new(node);
    // A registration fails only for a duplicate name, and a test of the method table excludes that.
    for name in method_names().filter(|name| ![SUBSCRIBE, UNSUBSCRIBE].contains(name)) {
        let _ = module.register_async_method(name, move |params, node, _| async move {
            call(&connect(&node)?, name, &params).await
        });
    }
    let _ = module.register_subscription(
        SUBSCRIBE,
        "eth_subscription",
        UNSUBSCRIBE,
        |params, pending, node, _| async move { subscribe(&node, &params, pending).await },
    );
    module
}

fn connect(node: &Node) -> Result<EmbeddedRpc, ErrorObjectOwned> {
    let running = node.running.borrow();
    let methods = running.get(&node.name).map(EmbeddedRpc::connection);
    let message = || format!("{} does not run", node.name);
    methods.ok_or_else(|| ErrorObjectOwned::owned(UNAVAILABLE, message(), None::<()>))
}

async fn call(
    rpc: &EmbeddedRpc,
    method: &str,
    params: &Params<'_>,
) -> Result<Box<RawValue>, ErrorObjectOwned> {
    let params = params.as_str().unwrap_or("[]");
    let request = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{params}}}"#);
    let response = rpc.answer(request.as_bytes()).await.unwrap_or_default();
    let response = serde_json::from_slice::<Response<'_, Box<RawValue>>>(&response);
    match response.map_err(|_| ErrorCode::InternalError)?.payload {
        ResponsePayload::Success(result) => Ok(result.into_owned()),
        ResponsePayload::Error(error) => Err(error.into_owned()),
    }
}

/// Forwards a subscription until the client ends it, or the node stops.
async fn subscribe(node: &Node, params: &Params<'_>, pending: PendingSubscriptionSink) {
    let subscribing = async {
        let rpc = connect(node)?;
        let notifications = rpc.notifications();
        call(&rpc, SUBSCRIBE, params).await?;
        Ok::<_, ErrorObjectOwned>(notifications)
    };
    let mut notifications = match subscribing.await {
        Ok(notifications) => notifications,
        Err(error) => return pending.reject(error).await,
    };
    let Ok(sink) = pending.accept().await else {
        return;
    };
    let forwarding = async {
        while let Some(messages) = notifications.next().await {
            for message in messages {
                let message: Notification = serde_json::from_slice(&message).ok()?;
                sink.send(message.params.result).await.ok()?;
            }
        }
        Some(())
    };
    let mut running = node.running.clone();
    tokio::select! {
        _ = forwarding => {}
        () = sink.closed() => {}
        () = async { drop(running.wait_for(|all| !all.contains_key(&node.name)).await) } => {}
    }
}
