//! Tests mocks on three nodes, with the other features. `chain/mocks` tests which calls they match.

use super::EMPTY_ACCOUNT;
use crate::testing::Servers;
use alloy::primitives::keccak256;
use futures::future::join_all;
use serde_json::{Value, json};

const CONTRACT: &str = "0x00000000000000000000000000000000000000c0";
/// Returns 0x07.
const CODE: &str = "0x60075f5360015ff3";

async fn with_contract() -> Servers {
    let servers = Servers::start().await;
    (servers.call(1, "anvil_setCode", json!([CONTRACT, CODE]))).await;
    servers
}

async fn mock(servers: &Servers, node: usize, address: &str, prefix: &str, result: &str) {
    let params = json!([address, prefix, result]);
    let returned = servers.call(node, "anvil_mockCall", params).await;
    assert_eq!(returned, Value::Null);
}

async fn run(servers: &Servers, node: usize, input: &str) -> Value {
    let params = json!([{"to": CONTRACT, "data": input}]);
    servers.call(node, "eth_call", params).await
}

async fn clear_all(servers: &Servers, node: usize) {
    (servers.call(node, "anvil_clearMockedCalls", json!([]))).await;
}

/// Posts a call to a path of node 1, and returns its result.
async fn call_at(servers: &Servers, path: &str, method: &str, params: Value) -> Value {
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string();
    let head = format!(
        "host: x\r\nconnection: close\r\ncontent-length: {}",
        body.len()
    );
    let request = format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}");
    let mut response: Value = serde_json::from_str(&servers.http(1, &request).await.2).unwrap();
    assert!(response.get("error").is_none(), "{method}: {response}");
    response["result"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_mocks_at_all_nodes_are_kept_and_mine_no_block() {
    let servers = &with_contract().await;
    let bytes: Vec<String> = (0x10..0x22).map(|byte| format!("{byte:#04x}")).collect();
    let mocks = bytes.iter().enumerate();
    join_all(mocks.map(|(index, byte)| mock(servers, 1 + index % 3, CONTRACT, byte, byte))).await;
    for byte in &bytes {
        assert_eq!(run(servers, 3, byte).await, *byte);
    }
    assert_eq!(run(servers, 2, "0xff").await, "0x07");
    assert_eq!(servers.call(2, "eth_blockNumber", json!([])).await, "0x0");
}

#[tokio::test]
async fn a_dump_a_branch_and_an_old_trace_have_the_mocks_of_their_state() {
    let servers = with_contract().await;
    mock(&servers, 2, CONTRACT, "0x01", "0x11").await;
    mock(&servers, 3, EMPTY_ACCOUNT, "0x", "0x").await;
    let transaction = json!([{"from": servers.account(0), "to": CONTRACT, "data": "0x01"}]);
    let hash = servers.call(1, "eth_sendTransaction", transaction).await;
    let dump = servers.call(1, "anvil_dumpState", json!([])).await;
    (servers.call(1, "branch_create", json!([{"name": "a"}]))).await;
    clear_all(&servers, 2).await;
    assert_eq!(run(&servers, 3, "0x01").await, "0x07");
    let traced = json!([hash, {"tracer": "callTracer"}]);
    let trace = servers.call(3, "debug_traceTransaction", traced).await;
    assert_eq!(trace["output"], "0x11");

    let other = Servers::start().await;
    other.call(2, "anvil_loadState", json!([dump])).await;
    for (servers, path) in [(&servers, "/branch/a"), (&other, "/")] {
        let call = json!([{"to": CONTRACT, "data": "0x01"}]);
        assert_eq!(call_at(servers, path, "eth_call", call).await, "0x11");
        call_at(servers, path, "anvil_clearMockedCalls", json!([])).await;
        for (address, code) in [(CONTRACT, CODE), (EMPTY_ACCOUNT, "0x")] {
            let params = json!([address, "latest"]);
            assert_eq!(call_at(servers, path, "eth_getCode", params).await, code);
        }
    }
}

#[tokio::test]
async fn a_mocked_account_still_sends() {
    let servers = Servers::start().await;
    let account = servers.account(0);
    mock(&servers, 2, &account, "0x1626ba7e", "0x1626ba7e").await;
    let transfer = json!([{"from": account, "to": EMPTY_ACCOUNT, "value": "0x5"}]);
    servers.call(3, "eth_sendTransaction", transfer).await;
    let balance = servers.call(1, "eth_getBalance", json!([EMPTY_ACCOUNT, "latest"]));
    assert_eq!(balance.await, "0x5");
}

#[tokio::test]
async fn the_other_calls_of_arbitrums_precompile_still_work() {
    use praline_chain::{l2::FamilyName, spec::Hardfork, testing::spec};
    let mut spec = (*spec(Hardfork::LATEST)).clone();
    spec.forks.family = FamilyName::Arbitrum.into();
    let servers = Servers::of_chain(&std::sync::Arc::new(spec), None).await;
    let arb_sys = "0x0000000000000000000000000000000000000064";
    (servers.call(1, "anvil_setCode", json!([arb_sys, "0xfe"]))).await;
    let chain_id = json!([{"to": arb_sys, "data": "0xd127f54a"}]);
    mock(&servers, 1, arb_sys, "0x01", "0x11").await;
    let result = servers.call(2, "eth_call", chain_id).await;
    assert_eq!(result, format!("{:#066x}", 31337));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mocked_contract_keeps_its_name_its_lines_and_its_abi() {
    let source = "contract A {\n    fallback() external {\n        revert();\n    }\n}\n";
    let abi = json!([{"type": "fallback", "stateMutability": "nonpayable"}]);
    let contract = json!({
        "name": "A", "source": "A.sol", "abi": abi, "deployedBytecode": "0x5f5ffd",
        "deployedSourceMap": "17:45:0;47:8;", "sources": {"A.sol": {"id": 0, "hash": keccak256(source)}},
    });
    let servers = Servers::start().await;
    let publication = json!([{"contracts": [contract], "sources": [source]}]);
    servers.call(1, "cluster_publish", publication).await;
    (servers.call(1, "anvil_setCode", json!([CONTRACT, "0x5f5ffd"]))).await;
    let explorer = format!(
        "GET /api?module=contract&action=getabi&address={CONTRACT} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"
    );
    let ask = async || {
        let trace = json!([{"to": CONTRACT, "data": "0x02"}]);
        let listed = servers.call(2, "cluster_contracts", json!([])).await;
        json!([
            servers.call(2, "debug_stackTrace", trace).await,
            (servers.call(2, "cluster_decode", json!([[{"address": CONTRACT}]]))).await,
            (servers.call(2, "cluster_artifactAt", json!([CONTRACT]))).await,
            listed["contracts"].as_array().unwrap().len(),
            servers.http(2, &explorer).await.2,
        ])
    };
    let before = ask().await;
    assert_eq!(before[0]["frames"][0]["line"], 3);
    assert_eq!(before[1][0]["name"], "A");
    assert!(before[4].as_str().unwrap().contains("fallback"), "{before}");
    (servers.call(1, "anvil_mockCallRevert", json!([CONTRACT, "0x01", "0x"]))).await;
    assert_eq!(ask().await, before);

    // No statement has run, and no check of the value.
    let mocked =
        json!([{"from": servers.account(0), "to": CONTRACT, "data": "0x01", "value": "0x1"}]);
    let trace = servers.call(3, "debug_stackTrace", mocked).await;
    assert_eq!(trace["kind"], before[0]["kind"]);
    let frames = trace["frames"].as_array().unwrap();
    let places: Vec<_> = (frames.iter())
        .map(|frame| json!([frame["contract"], frame["line"], frame["address"]]))
        .collect();
    assert_eq!(places, [json!(["A", 2, CONTRACT])]);
}
