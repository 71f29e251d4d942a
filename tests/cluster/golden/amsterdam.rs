//! Tests that a stored chain on the final Amsterdam keeps its prices, which an update of revm could change.

use super::{
    RECIPIENT, VERSIONS, archive, ended, facts, kept_facts, make::pack_dir, release_to_record,
    unpack,
};
use crate::harness::{
    Node, Running,
    network::{DEV, STORE_CODE, word},
    node_at,
};
use serde_json::{Value, json};
use std::fs;

const HARDFORK: &str = "--hardfork=amsterdam";

/// Returns the facts, and the gas of each transaction by its trace.
async fn facts_with_gas(node: &Node) -> Value {
    let mut facts = facts(node).await;
    for number in 1..facts["blocks"].as_array().unwrap().len() {
        let block = format!("{number:#x}");
        let traces = node
            .ask(
                "debug_traceBlockByNumber",
                json!([block, {"tracer": "callTracer"}]),
            )
            .await;
        facts["gas"][&block] = traces[0]["result"]["gasUsed"].as_str().unwrap().into();
    }
    facts
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make_of_release() {
    let ((old, archive), dir) = (release_to_record("amsterdam"), tempfile::tempdir().unwrap());
    let mut node = Running::start_through(
        &old,
        dir.path(),
        1,
        &[HARDFORK, "--data-dir=data", "--dump-state=chain.json"],
    )
    .await;
    let creation =
        json!([{"from": DEV[0], "data": format!("0x6c{}600052600d6013f3", &STORE_CODE[2..])}]);
    let contract = node.ask("eth_sendTransactionSync", creation).await["contractAddress"].take();
    let storing = |value| format!("{}{}", word(0), &word(value)[2..]);
    for mut transaction in [
        json!({"to": RECIPIENT, "value": "0x1"}),
        json!({"to": RECIPIENT, "value": "0x1"}),
        json!({"to": RECIPIENT, "data": format!("0x{}", "01".repeat(2_000))}),
        json!({"to": contract, "data": storing(1)}),
        json!({"to": contract, "data": storing(2), "accessList": [{"address": contract, "storageKeys": [word(0)]}]}),
        json!({"to": contract, "data": storing(0)}),
        json!({"to": contract, "data": storing(3), "gas": "0xc000"}),
        json!({"data": "0x60bbff", "value": "0x5"}),
    ] {
        transaction["from"] = DEV[0].into();
        node.ask("eth_sendTransaction", json!([transaction])).await;
    }
    fs::write(
        dir.path().join("facts.json"),
        facts_with_gas(&node_at(node.port)).await.to_string(),
    )
    .unwrap();
    ended(
        &old,
        dir.path(),
        &[
            "backup",
            "chain.backup",
            &format!("--url=http://127.0.0.1:{}", node.port),
        ],
    )
    .await;
    node.stop().await;
    pack_dir(dir.path(), &archive);
}

#[tokio::test]
async fn a_chain_on_amsterdam_executes_as_it_did() {
    for version in &VERSIONS[5..] {
        let dir = unpack(&archive(version, "amsterdam"));
        ended(&[], dir.path(), &["verify", "data/node1"]).await;
        for source in [
            "--data-dir=data",
            "--restore=chain.backup",
            "--load-state=chain.json",
        ] {
            let node = Running::start(dir.path(), 1, &[HARDFORK, source]).await;
            assert_eq!(
                facts_with_gas(&node_at(node.port)).await,
                kept_facts(dir.path()),
                "{version} {source}"
            );
        }
    }
}
