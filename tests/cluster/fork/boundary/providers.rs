//! Tests long chains of dependent reads, and providers that serve fewer methods than a self-hosted node.

use crate::{
    fork::{
        CONTRACTS, Chain, FIRST, FUNDED, program,
        proxy::{Delivery, Proxy},
        start_upstream, stop,
    },
    harness::{eventually, quantity},
};
use serde_json::{Value, json};
use std::time::Duration;

const LIST: &str = "0x000000000000000000000000000000000000c0d1";
/// Follows the slots from the one in its input until one is zero, and logs and returns the last one.
const WALK: &str = "0x5f355b805480156010579050600256005b505f5260205fa060205ff3";
/// The length of each list. Each element takes a round of fetches, so a limit on rounds would fail.
const DEPTH: u64 = 100;

fn word(value: u64) -> String {
    format!("{value:#066x}")
}

fn refusal(call: &Value, message: &str) -> Value {
    json!({"id": call["id"], "error": {"code": -32020, "message": message}})
}

#[tokio::test]
async fn dependent_reads_have_no_limit_of_depth() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    origin.call("anvil_setCode", json!([LIST, WALK])).await;
    for slot in [1_000, 2_000, 3_000, 4_000]
        .into_iter()
        .flat_map(|first| first..first + DEPTH)
    {
        origin
            .call(
                "anvil_setStorageAt",
                json!([LIST, word(slot), word(slot + 1)]),
            )
            .await;
    }
    origin.call("evm_mine", json!([])).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let (forked, port) = program(
        dir.path(),
        "1",
        &["--ephemeral", "--fork-url", &proxy.url()],
    )
    .await;
    let mut node = Chain::at(port).await;
    let walk = |first| json!({"from": FIRST, "to": LIST, "data": word(first), "gas": "0x100000"});
    assert_eq!(
        node.call("eth_call", json!([walk(1_000)])).await,
        word(1_000 + DEPTH)
    );
    assert_eq!(
        node.send(walk(2_000)).await["logs"][0]["data"],
        word(2_000 + DEPTH)
    );

    node.call("evm_setAutomine", json!([false])).await;
    let hash = node.call("eth_sendTransaction", json!([walk(3_000)])).await;
    node.call("evm_mine", json!([])).await;
    let receipt = node.call("eth_getTransactionReceipt", json!([hash])).await;
    assert_eq!(receipt["logs"][0]["data"], word(3_000 + DEPTH));

    // The values are fetched although no block is due.
    node.call("evm_setIntervalMining", json!([3_600])).await;
    proxy.seen();
    node.call("eth_sendTransaction", json!([walk(4_000)])).await;
    let last = json!(format!("{:#x}", 4_000 + DEPTH));
    let is_read = eventually(async || {
        let requests = proxy.seen();
        let mut calls = requests.iter().flat_map(|request| &request.calls);
        calls.any(|call| call["params"][1] == last)
    });
    assert!(is_read.await, "the list is not read");
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn earlier_blocks_are_reached_in_full() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    // Reverts with the word 7.
    let reverter = "0x000000000000000000000000000000000000c0e1";
    let code = json!([reverter, "0x60075f5260205ffd"]);
    origin.call("anvil_setCode", code).await;
    origin.call("anvil_mine", json!([1_000])).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    proxy.rule(|request| {
        let is_wide = |call: &&Value| {
            let filter = &call["params"][0];
            call["method"] == "eth_getLogs"
                && filter["blockHash"].is_null()
                && quantity(&filter["toBlock"]) - quantity(&filter["fromBlock"]) >= 10
        };
        if let Some(call) = request.calls.iter().find(is_wide) {
            return Delivery::Response(500, refusal(call, "oops").to_string());
        }
        Delivery::Passed(Duration::ZERO)
    });
    let (forked, port) = program(
        dir.path(),
        "1",
        &["--ephemeral", "--fork-url", &proxy.url()],
    )
    .await;
    let mut node = Chain::at(port).await;
    let long = format!("0x{}", "00".repeat(600_000));
    let call = json!({"to": CONTRACTS[0]});
    for (method, params) in [
        ("eth_getLogs", json!([{"fromBlock": "0x0"}])),
        ("eth_call", json!([{"to": FUNDED, "data": long}, "0x1"])),
        ("trace_callMany", json!([[[call, ["trace"]]], "0x1"])),
        (
            "eth_callMany",
            json!([[{"transactions": [call]}], {"blockNumber": "0x1"}]),
        ),
    ] {
        let wanted = origin.call(method, params.clone()).await;
        assert_eq!(node.call(method, params).await, wanted, "{method}");
    }
    let reverting = json!([{"to": reverter}, "0x100"]);
    let error = node.error("eth_call", reverting.clone()).await;
    assert!(error.contains(&word(7)), "{error}");
    assert_eq!(error, origin.error("eth_call", reverting).await);
    stop(forked).await;
    stop(network).await;
}
