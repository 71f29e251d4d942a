//! Tests the call traces of dumps without states: over restarts, and in the exchange with anvil.

use super::{CODE, CONTRACT, FIRST, praline, send, stop};
use crate::harness::{Anvil, Node, listening, node_at};
use serde_json::{Value, json};

const CALLER: &str = "0x00000000000000000000000000000000000c0de1";

/// Mines a transaction whose contract logs, calls [`CONTRACT`], creates a contract and logs again. Returns its hash.
async fn nested_call(node: &Node) -> Value {
    node.ask("anvil_setCode", json!([CONTRACT, CODE])).await;
    let code = "0x5f5fa05f5f5f5f5f620c0de05af1505f5f5ff05060aa5f5fa100";
    node.ask("anvil_setCode", json!([CALLER, code])).await;
    let request = json!([{"from": FIRST, "to": CALLER, "gas": "0x30d40"}]);
    send(node, request).await;
    let mut block = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    block["transactions"][0].take()
}

/// Returns the transaction's traces, and the transactions that a search finds through the inner call.
async fn traces(node: &Node, hash: &Value) -> [Value; 3] {
    let frames = node.ask("trace_transaction", json!([hash])).await;
    assert_eq!(frames.as_array().unwrap().len(), 3, "{frames}");
    let options = json!({"tracer": "callTracer", "tracerConfig": {"withLog": true}});
    let tree = node
        .ask("debug_traceTransaction", json!([hash, options]))
        .await;
    let page = node
        .ask("ots_searchTransactionsBefore", json!([CONTRACT, 0, 25]))
        .await;
    assert_eq!(&page["txs"][0]["hash"], hash);
    [frames, tree, page["txs"][0]["hash"].clone()]
}

#[tokio::test]
async fn loaded_traces_survive_a_kill_and_the_own_state_file_needs_no_warning() {
    let dir = tempfile::tempdir().unwrap();
    let (program, chain) = praline(&dir, &["--state", "chain.json"]).await;
    let hash = nested_call(&chain).await;
    let seen = traces(&chain, &hash).await;
    stop(program).await;
    let flags = ["--state", "chain.json", "--data-dir", "data"];
    for signal in ["KILL", "INT", "INT"] {
        let (program, port) = listening(&[], dir.path(), 3, &flags, &[]).await;
        for node in 0..3 {
            assert_eq!(traces(&node_at(port + node), &hash).await, seen);
        }
        program.signal(signal);
        let stderr = program.ended().await.stderr;
        assert!(!stderr.contains("chain.json"), "{stderr}");
    }
    // The last dump was that of a loaded chain.
    let (program, chain) = praline(
        &dir,
        &["--load-state", "chain.json", "--hardfork", "prague"],
    )
    .await;
    assert_eq!(traces(&chain, &hash).await, seen);
    program.signal("INT");
    let stderr = program.ended().await.stderr;
    assert!(
        stderr.contains("`--hardfork` was bpo2, and is prague"),
        "{stderr}"
    );
}

#[tokio::test]
async fn traces_go_to_anvil_and_back() {
    let dir = tempfile::tempdir().unwrap();
    let Some(anvil) = Anvil::start(dir.path(), &["--dump-state", "anvil.json"]).await else {
        return;
    };
    let of_anvil = nested_call(&anvil.node).await;
    let mut seen = traces(&anvil.node, &of_anvil).await;
    // geth's top frame has the transaction's gas limit, from which anvil subtracts the intrinsic gas.
    seen[1]["gas"] = json!("0x30d40");
    anvil.stop().await;

    let flags = ["--load-state", "anvil.json", "--dump-state", "both.json"];
    let (program, chain) = praline(&dir, &flags).await;
    assert_eq!(traces(&chain, &of_anvil).await, seen);
    let own = nested_call(&chain).await;
    let [frames, ..] = traces(&chain, &own).await;
    stop(program).await;

    let anvil = Anvil::start(dir.path(), &["--load-state", "both.json"])
        .await
        .unwrap();
    for (hash, frames) in [(of_anvil, &seen[0]), (own, &frames)] {
        assert_eq!(
            &anvil.node.ask("trace_transaction", json!([hash])).await,
            frames
        );
    }
    anvil.stop().await;
}
