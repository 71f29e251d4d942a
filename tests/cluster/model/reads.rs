//! Reads everything that the steps can change.

use super::steps::{FRESH, RANGE, USED_SLOTS};
use crate::harness::{
    Connection,
    network::{DEV, FUNDED, RING_SLOTS, RINGS, SLOTS, STORE, stored, word},
    quantity,
};
use serde_json::{Map, Value, json};

/// More blocks than the steps of a seed mine one by one.
const NEAR: u128 = 60;

/// The calls that read a chain.
pub(super) struct Reads {
    calls: Vec<(&'static str, Value)>,
    is_fork: bool,
}

impl Reads {
    pub(super) async fn of(node: &mut Connection) -> Self {
        let info = node.call("anvil_nodeInfo", json!([])).await.unwrap();
        let forked = info["forkConfig"]["forkBlockNumber"].as_u64();
        let first = u128::from(forked.unwrap_or(0)) + 1;
        let mut calls = vec![("eth_blockNumber", json!([])), ("eth_chainId", json!([]))];
        for account in DEV.into_iter().chain([FUNDED, FRESH, STORE]) {
            let methods = ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"];
            calls.extend(methods.map(|method| (method, json!([account, "latest"]))));
        }
        let rings = RINGS.map(|ring| (ring, RING_SLOTS));
        for (contract, slots) in [(STORE, USED_SLOTS)].into_iter().chain(rings) {
            let read = |slot| ("eth_getStorageAt", json!([contract, word(slot), "latest"]));
            calls.extend((0..slots).map(read));
        }
        let head = quantity(&info["currentBlockNumber"]);
        // The blocks around the ends of each range, which include all others.
        let ends = (first..=head + NEAR).step_by(RANGE as usize);
        let near = |end: u128| end.saturating_sub(4).max(first)..=head.min(end + NEAR);
        for number in ends.flat_map(near) {
            let number = format!("{number:#x}");
            let block = json!([number, false]);
            let block = match node.call("eth_getBlockByNumber", block).await {
                // The chain has loaded a pruned dump.
                Err(error) if error.code() == Some(4444) => Value::Null,
                block => block.unwrap(),
            };
            for hash in block["transactions"].as_array().into_iter().flatten() {
                calls.push(("eth_getTransactionReceipt", json!([hash])));
            }
            calls.push(("eth_getBlockByNumber", json!([number, true])));
            let range = json!([{"fromBlock": number, "toBlock": number}]);
            calls.push(("eth_getLogs", range));
        }
        let is_fork = forked.is_some();
        Self { calls, is_fork }
    }

    pub(super) fn is_fork(&self) -> bool {
        self.is_fork
    }

    /// Returns the responses by their calls.
    pub(super) async fn ask(&self, node: &mut Connection) -> Value {
        let mut responses = Map::new();
        for (method, params) in &self.calls {
            let response = node.call(method, params.clone()).await;
            let response = response.unwrap_or_else(|error| json!({"error": error.to_string()}));
            responses.insert(format!("{method} {params}"), response);
        }
        Value::Object(responses)
    }
}

/// Asserts equality, and names the place of the first difference.
pub(super) fn assert_same(place: &str, one: &Value, other: &Value) {
    match (one, other) {
        (Value::Object(left), Value::Object(right)) => {
            for key in left.keys().chain(right.keys()).filter(|_| left != right) {
                assert_same(&format!("{place}: {key}"), &one[key], &other[key]);
            }
        }
        (Value::Array(left), Value::Array(right)) if left.len() == right.len() => {
            for (index, (one, other)) in left.iter().zip(right).enumerate() {
                assert_same(&format!("{place}[{index}]"), one, other);
            }
        }
        _ => assert!(one == other, "{place}:\n{one}\n{other}"),
    }
}

/// Asserts the fourth law, for slots that no step has touched.
pub(super) async fn assert_unwritten(node: &mut Connection, is_fork: bool) {
    for slot in USED_SLOTS..SLOTS {
        let read = node.call("eth_getStorageAt", json!([STORE, word(slot), "latest"]));
        let wanted = if is_fork { stored(slot) } else { word(0) };
        match read.await {
            Ok(value) => assert_eq!(value, wanted, "law 4: slot {slot}"),
            // The URL of a fork that was made by RPC is not passed on.
            Err(error) => assert!(error.to_string().contains("--fork-url"), "law 4: {error}"),
        }
    }
}
