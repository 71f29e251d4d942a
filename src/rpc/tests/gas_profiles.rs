//! Tests the sums and limits of `debug_gasProfile` and `debug_callTree`. `tests/projects/stacks/profile.test.mjs` tests its names.

use super::loaded::{dump_of, load};
use crate::testing::Servers;
use praline_chain::{command::Extension, spec::Hardfork, testing::spec};
use praline_replica::api::Backend as _;
use serde_json::{Value, json};

const OUTER: &str = "0x00000000000000000000000000000000000c0de0";
const INNER: &str = "0x00000000000000000000000000000000000c0de1";

/// Sends a transaction to a code, and returns its hash.
async fn send(servers: &Servers, code: &str, mut request: Value) -> Value {
    servers.call(1, "anvil_setCode", json!([OUTER, code])).await;
    request["from"] = json!(servers.account(0));
    request["to"] = json!(OUTER);
    if request["gas"].is_null() {
        request["gas"] = json!("0x400000");
    }
    servers
        .call(1, "eth_sendTransaction", json!([request]))
        .await
}

/// Returns the profile of a transaction, after checking its sums.
async fn profile(servers: &Servers, code: &str, request: Value) -> Value {
    let hash = json!([send(servers, code, request).await]);
    let profile = servers.call(2, "debug_gasProfile", hash.clone()).await;
    let receipt = servers.call(2, "eth_getTransactionReceipt", hash).await;
    let number = |of: &Value, key: &str| of[key].as_u64().unwrap();
    let [used, intrinsic, floor, refund] =
        ["gasUsed", "intrinsicGas", "floorGas", "refund"].map(|key| number(&profile, key));
    assert_eq!(receipt["gasUsed"], format!("{used:#x}"));
    let nodes = profile["nodes"].as_array().unwrap();
    assert_eq!(used + refund, intrinsic + number(&nodes[0], "gas") + floor);
    let own: u64 = nodes.iter().map(|node| number(node, "ownGas")).sum();
    assert_eq!(nodes[0]["gas"], own);
    profile
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_calls_are_one_node_and_the_rest_of_the_gas_is_explained() {
    let servers = Servers::start().await;
    // Sets a slot and clears it.
    let inner = json!([INNER, "0x60015f555f5f55"]);
    servers.call(1, "anvil_setCode", inner).await;
    let (call, sha256) = ("5f5f60045f5f620c0de15af150", "5f5f5f5f60025afa");
    let found = profile(&servers, &format!("0x{call}{call}{sha256}"), json!({})).await;
    let expected = json!({
        "gasUsed": 52_984, "intrinsicGas": 21_000, "floorGas": 0, "refund": 13_246, "truncated": false,
        "nodes": [
            {"depth": 0, "kind": "call", "address": OUTER, "count": 1, "gas": 45_230, "ownGas": 2_852},
            {"depth": 1, "kind": "call", "address": INNER, "selector": "0x00000000", "count": 2, "gas": 42_318, "ownGas": 42_318},
            {"depth": 1, "kind": "call", "function": "sha256", "address": format!("0x{:040x}", 2), "count": 1, "gas": 60, "ownGas": 60},
        ],
    });
    assert_eq!(found, expected);

    let data = format!("0x{}", "ff".repeat(100));
    let floored = profile(&servers, "0x5f", json!({"data": data})).await;
    assert_eq!(floored["intrinsicGas"], 21_000 + 16 * 100);
    assert_eq!(floored["floorGas"], (40 - 16) * 100 - 2);

    let halted = profile(&servers, "0xfe", json!({"gas": "0x7530"})).await;
    assert_eq!(halted["nodes"][0]["gas"], 9_000);
    assert_eq!(halted["nodes"][0]["failed"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn state_gas_counts_where_it_is_charged_even_if_it_is_given_back() {
    let servers = Servers::of_chain(&spec(Hardfork::Amsterdam), None).await;
    let gas = |profile: &Value, node: usize| profile["nodes"][node]["ownGas"].as_u64().unwrap();
    // Clears slot 0, and reads another one.
    let inner = json!([INNER, "0x5f5f55600954"]);
    servers.call(1, "anvil_setCode", inner).await;
    // Without a reservoir, and with one.
    for (slot, limit) in [("01", "0x400000"), ("02", "0x1800000")] {
        let request = json!({"gas": limit});
        let kept = profile(&servers, &format!("0x600160{slot}55"), request.clone()).await;
        assert!(gas(&kept, 0) > 90_000, "{kept}");
        assert_eq!(kept["refund"], 0);

        let reverted = profile(&servers, "0x6001600355600380fd", request.clone()).await;
        assert!(gas(&reverted, 0) > gas(&kept, 0), "{reverted}");
        assert!(reverted["refund"].as_u64() > Some(90_000), "{reverted}");

        let cleared = profile(&servers, "0x60015f555f5f5f5f620c0de15af4", request).await;
        assert!(gas(&cleared, 0) > gas(&kept, 0), "{cleared}");
        assert!((2_100..10_000).contains(&gas(&cleared, 1)), "{cleared}");
        for other in [reverted, cleared] {
            assert_eq!(other["intrinsicGas"], kept["intrinsicGas"]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_beyond_the_limits_count_for_their_callers() {
    let servers = Servers::start().await;
    // Calls itself without end; calls itself with 10,001 selectors.
    let deep = "0x5f5f5f5f305afa";
    let wide = "0x366022576127115b8060e01b5f525f5f60045f305afa5060019003806007570000005b";
    for (code, nodes, depth) in [(deep, 256, 255), (wide, 10_000, 1)] {
        let found = profile(&servers, code, json!({})).await;
        assert_eq!(found["truncated"], true);
        assert_eq!(found["nodes"].as_array().unwrap().len(), nodes);
        assert_eq!(found["nodes"][nodes - 1]["depth"], depth);
        assert_eq!(found["refund"], 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_without_its_state_says_so() {
    let (servers, loaded) = (Servers::start().await, Servers::start().await);
    send(&servers, "0x5f", json!({})).await;
    let hash = json!([send(&servers, "0x5f", json!({})).await]);
    send(&servers, "0x5f", json!({})).await;
    load(&loaded, &dump_of(&servers, false).await).await;
    let (_, message) = loaded.error(1, "debug_gasProfile", hash.clone()).await;
    assert!(
        message.contains("--preserve-historical-states"),
        "{message}"
    );

    let prune = Extension::Prune {
        first_block: 1,
        first_state_block: 3,
    };
    let node = servers.cluster.node(1);
    node.submit(prune.into(), None).await.unwrap();
    let (_, message) = servers.error(1, "debug_gasProfile", hash).await;
    assert!(message.contains("pruned"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_tree_has_writes_and_events_in_order_and_a_limit() {
    let servers = Servers::start().await;
    // Stores 2 in slot 0 of its caller, and reverts.
    servers
        .call(1, "anvil_setCode", json!([INNER, "0x60025f555f5ffd"]))
        .await;
    servers
        .call(
            1,
            "anvil_setStorageAt",
            json!([OUTER, "0x0", format!("{:#066x}", 9)]),
        )
        .await;
    let hash = send(
        &servers,
        "0x60015f555f5f5f5f620c0de15af45f5fa060035f55",
        json!({}),
    )
    .await;
    let tree = servers.call(2, "debug_callTree", json!([hash])).await;
    let rows = tree["rows"].as_array().unwrap().iter();
    let outline: Value = rows
        .map(|row| {
            json!([
                row["depth"],
                row[if row["kind"] == "write" {
                    "text"
                } else {
                    "kind"
                }],
                row["undone"]
            ])
        })
        .collect();
    let expected = json!([
        [0, "call", null],
        [1, "write slot 0x0: 0x9 → 0x1", null],
        [1, "call", null],
        [2, "write slot 0x0: 0x1 → 0x2", true],
        [1, "event", null],
        [1, "write slot 0x0: 0x1 → 0x3", null],
    ]);
    assert_eq!(outline, expected);

    let endless = send(&servers, "0x5b5f5f555f56", json!({})).await;
    let tree = servers.call(2, "debug_callTree", json!([endless])).await;
    assert!(tree["truncated"] == true && tree["rows"].as_array().unwrap().len() <= 10_000);
    assert_eq!(tree["rows"][0]["error"], "out of gas");
}
