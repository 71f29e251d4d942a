//! Shows what three outsiders get from every method and route: a foreign web page, a client behind
//! a tunnel to a restricted node, and a fork's provider.

use super::{Chain, FIRST, Proxy, program, start_upstream, stop};
use crate::{
    harness::{network::word, raw_request},
    rpc::methods::samples,
};
use regex::Regex;
use serde_json::{Value, json};
use std::{collections::BTreeSet, time::Duration};

const SURFACE: &str = include_str!("../../surface.txt");
/// The routes that stand below the path of a chain, or depend on a flag.
const FURTHER_ROUTES: [&str; 9] = [
    "GET /1",
    "GET /1/stop",
    "POST /1",
    "POST /branch/a",
    "POST /chain/7",
    "POST /chaos/a",
    "GET /api?module=contract",
    "GET /v2/contract/1/0x00",
    "POST /v2/verify/1/0x00",
];
const FOREIGN: &str = "Origin: https://evil.example\r\n";
const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
                       Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

/// Returns the slot that the first word of its input names.
const READER: &str = "0x000000000000000000000000000000000000c0d1";
/// Stands for what a user rehearses on a fork.
const PLAN: &str = "5ec2e75ec2e75ec2e7";
/// The calls with which a node reads a network's state, and finds out what its provider is.
const READS: [&str; 7] = [
    "eth_getBalance",
    "eth_getCode",
    "eth_getStorageAt",
    "eth_getStorageValues",
    "eth_getTransactionCount",
    "eth_getProof",
    "eth_blockNumber",
];

/// Returns the status of a call of each method, and of each route.
async fn statuses(port: u16, headers: &str) -> Vec<(String, u16)> {
    let mut statuses = Vec::new();
    for (method, _) in samples() {
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": method}).to_string();
        let response = raw_request(port, "POST /", headers, &call).await;
        statuses.push((method.to_owned(), response.status));
    }
    let routes = SURFACE
        .lines()
        .filter_map(|line| line.strip_prefix("route "));
    for route in routes.chain(FURTHER_ROUTES) {
        let response = raw_request(port, route, headers, "").await;
        let is_readable = response.head.contains("access-control-allow-origin");
        assert!(!is_readable, "{route}: {}", response.head);
        statuses.push((route.to_owned(), response.status));
    }
    let socket = raw_request(port, "GET /", &format!("{headers}{UPGRADE}"), "").await;
    statuses.push(("a WebSocket".to_owned(), socket.status));
    statuses
}

/// Asserts that only health checks and the `open` route get another status than `refusal`.
async fn assert_refuses_all(port: u16, headers: &str, refusal: u16, open: &str) {
    let all = statuses(port, headers).await;
    assert!(all.len() > 300);
    for (request, status) in all {
        let is_probe = request.ends_with("/healthz") || request.ends_with("/readyz");
        let expected = if is_probe || request == open {
            200
        } else {
            refusal
        };
        assert_eq!(status, expected, "{request} with {headers:?}");
    }
}

/// Lets every call in the parameters read an unknown slot, and carry the plan.
fn add_plan(params: &mut Value, slot: u64) {
    match params {
        Value::Object(fields) if fields.contains_key("to") => {
            fields.insert("to".to_owned(), READER.into());
            fields.insert("data".to_owned(), (word(slot) + PLAN).into());
        }
        Value::Object(fields) => fields.values_mut().for_each(|value| add_plan(value, slot)),
        Value::Array(items) => items.iter_mut().for_each(|value| add_plan(value, slot)),
        _ => {}
    }
}

/// Calls every method that takes a call or a transaction, while the forked block is the newest one.
async fn rehearse(node: &mut Chain, proxy: &Proxy) {
    let name = Regex::new(r"\$[A-Z]+").unwrap();
    let mut fetching = BTreeSet::new();
    for (slot, (method, params)) in (1..).zip(samples()) {
        let request =
            json!([{"from": FIRST, "to": READER, "data": word(slot) + PLAN, "gas": "0x20000"}]);
        let signed = node.call("eth_signTransaction", request).await;
        let params = params
            .replace("$RAW\"", &format!("{}\"", signed["raw"].as_str().unwrap()))
            .replace("$BLOCK", "latest")
            .replace("$NONCE", "0x3");
        let Ok(mut params) = serde_json::from_str(&name.replace_all(&params, FIRST)) else {
            continue;
        };
        add_plan(&mut params, slot);
        if !params.to_string().contains(PLAN) {
            continue;
        }

        let snapshot = node.call("evm_snapshot", json!([])).await;
        proxy.seen();
        // Some samples need the state that earlier lines of their table prepare.
        drop(node.0.call(method, params).await);
        for call in proxy.seen().into_iter().flat_map(|request| request.calls) {
            let is_read = READS.contains(&call["method"].as_str().unwrap());
            assert!(
                is_read && !call.to_string().contains(PLAN),
                "{method}: {call}"
            );
            fetching.insert(method);
        }
        node.call("evm_revert", json!([snapshot])).await;
    }
    for method in [
        "eth_call",
        "eth_simulateV1",
        "eth_sendRawTransaction",
        "debug_traceCall",
    ] {
        assert!(
            fetching.contains(method),
            "{method} is not among {fetching:?}"
        );
    }
}

/// Asks about blocks for which only the provider has the state.
async fn ask_about_the_past(node: &mut Chain, proxy: &Proxy) {
    let forked = node.call("eth_blockNumber", json!([])).await;
    let first = node
        .call("eth_getBlockByNumber", json!(["0x1", false]))
        .await;
    let call = json!({"from": FIRST, "to": READER, "data": word(0) + PLAN, "gas": "0x20000"});
    let raw = node.call("eth_signTransaction", json!([call])).await["raw"].take();
    let code = format!("0x{PLAN}");
    let overrides = json!({READER: {"code": code}});
    let bundle = json!({"txs": [raw], "blockNumber": "0x2", "stateBlockNumber": "0x1"});
    let within = json!({"blockNumber": forked, "transactionIndex": 0});
    proxy.seen();
    for (method, params) in [
        ("eth_call", json!([{"to": READER}, "0x1", overrides])),
        (
            "eth_call",
            json!([{"to": READER}, {"blockHash": first["hash"]}, overrides]),
        ),
        ("eth_estimateGas", json!([{"data": code}, "earliest"])),
        ("eth_callBundle", json!([bundle])),
        ("eth_callMany", json!([[{"transactions": [call]}], within])),
        ("trace_rawTransaction", json!([raw, ["trace"], "0x1"])),
    ] {
        let error = node.error(method, params).await;
        assert!(error.contains("--fork-block-number"), "{method}: {error}");
    }
    for call in proxy.seen().into_iter().flat_map(|request| request.calls) {
        assert!(!call.to_string().contains(PLAN), "{call}");
    }
    let plain = json!([{"to": READER, "data": word(0)}, "0x1", {}]);
    assert_eq!(node.call("eth_call", plain).await, "0x");
}

#[tokio::test]
async fn outsiders_get_nothing_from_any_method_or_route() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let code = json!([READER, "0x5f35545f5260205ff3"]);
    origin.call("anvil_setCode", code).await;
    origin.call("evm_mine", json!([])).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let url = proxy.url();
    let flags = ["--ephemeral", "--branches", "--fork-url", &url];

    let (open, port) = program(dir.path(), "3", &[&flags[..], &["--gateway=0"]].concat()).await;
    let mut node = Chain::at(port).await;
    let gateway = node.call("cluster_status", json!([])).await["gatewayPort"].take();
    let gateway = u16::try_from(gateway.as_u64().unwrap()).unwrap();
    proxy.seen();
    for port in [port + 1, gateway] {
        assert_refuses_all(port, FOREIGN, 403, "").await;
    }
    assert!(proxy.seen().is_empty());
    ask_about_the_past(&mut node, &proxy).await;
    rehearse(&mut node, &proxy).await;
    let advice = "`--allow-origin https://evil.example`";
    assert_eq!(open.printed().matches(advice).count(), 1);
    stop(open).await;

    for imitated in ["anvil", "ganache", "hardhat"] {
        let (node, port) = program(dir.path(), "1", &["--ephemeral", "--like", imitated]).await;
        assert_refuses_all(port, FOREIGN, 403, "").await;
        stop(node).await;
    }

    // A client on loopback without any header is what a tunnel's client looks like.
    let restricted = [&flags[..], &["--anonymous=none"]].concat();
    let (closed, port) = program(dir.path(), "1", &restricted).await;
    assert_refuses_all(port, "", 401, "OPTIONS /").await;
    stop(closed).await;
    stop(network).await;
}
