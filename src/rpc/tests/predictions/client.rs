//! A JSON-RPC client of one chain or branch.

use crate::testing::Servers;
use alloy::primitives::U256;
use praline_chain::{Chain, spec::ChainSpec};
use praline_replica::{api::Backend as _, upstream::Upstream};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) struct Client {
    pub(super) servers: Servers,
    path: &'static str,
}

impl Client {
    pub(super) async fn start(spec: ChainSpec) -> Self {
        Self::connected(spec, None).await
    }

    /// Starts a chain that can fork a network.
    pub(super) async fn connected(spec: ChainSpec, upstream: Option<Arc<dyn Upstream>>) -> Self {
        let servers = Servers::of_chain(&Arc::new(spec), upstream).await;
        Self { servers, path: "/" }
    }

    /// Creates a branch, and returns a client for it.
    pub(super) async fn into_branch(self) -> Self {
        self.ask("branch_create", json!([{"name": "a"}])).await;
        let path = "/branch/a";
        Self { path, ..self }
    }

    /// Returns the main chain.
    pub(super) fn chain(&self) -> Arc<Chain> {
        self.servers.cluster.node(1).local()
    }

    /// Returns the result or the error object.
    pub(super) async fn call(&self, method: &str, params: Value) -> Result<Value, Value> {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let (path, body) = (self.path, body.to_string());
        let request = format!(
            "POST {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let (status, _, body) = self.servers.http(1, &request).await;
        assert_eq!(status, 200, "{method}: {body}");
        let mut response: Value = serde_json::from_str(&body).unwrap();
        if response["error"].is_null() {
            return Ok(response["result"].take());
        }
        // A malformed request must not be mistaken for a predicted failure.
        assert_ne!(response["error"]["code"], -32602, "{method}: {body}");
        Err(response["error"].take())
    }

    /// Returns the result of a call that must succeed.
    pub(super) async fn ask(&self, method: &str, params: Value) -> Value {
        let result = self.call(method, params).await;
        result.unwrap_or_else(|error| panic!("{method}: {error}"))
    }

    /// Sends a transaction, mines it unless automine does, and returns its receipt.
    pub(super) async fn mine(&self, request: &Value) -> Result<Value, Value> {
        let hash = self.call("eth_sendTransaction", json!([request])).await?;
        // A transaction with nearly the block gas limit may have to wait for an empty block.
        for _ in 0..3 {
            let receipt = self.ask("eth_getTransactionReceipt", json!([hash])).await;
            if receipt.is_object() {
                return Ok(receipt);
            }
            self.ask("evm_mine", json!([])).await;
        }
        panic!("the transaction was not mined");
    }
}

pub(super) fn number(quantity: &Value) -> u64 {
    serde_json::from_value::<U256>(quantity.clone())
        .unwrap()
        .to()
}

pub(super) fn quantity(number: u64) -> Value {
    json!(format!("{number:#x}"))
}

/// Returns an object with the fields of another one added.
pub(super) fn with(object: &Value, fields: &Value) -> Value {
    let mut object = object.clone();
    for (name, value) in fields.as_object().unwrap() {
        object[name] = value.clone();
    }
    object
}
