//! Tests ranges of empty blocks: `hardhat_mine` of more blocks than are built one by one.

use crate::harness::{Cluster, Node, alone_with, quantity, run, unpack};
use serde_json::{Value, json};
use std::{fs, path::Path};

const BILLION: u128 = 1_000_000_000;
const RECIPIENT: &str = "0x00000000000000000000000000000000000000aa";

fn hex(number: u128) -> String {
    format!("{number:#x}")
}

/// Returns a block, after checking its lookup by hash and its link to its parent.
async fn linked(node: &Node, number: u128) -> Value {
    let by_number = |number| node.ask("eth_getBlockByNumber", json!([hex(number), false]));
    let (parent, block) = (by_number(number - 1).await, by_number(number).await);
    assert_eq!(block["parentHash"], parent["hash"]);
    let by_hash = node.ask("eth_getBlockByHash", json!([block["hash"], false]));
    assert_eq!(by_hash.await, block);
    block
}

async fn send(node: &Node) -> Value {
    let accounts = node.ask("eth_accounts", json!([])).await;
    let transfer = json!([{"from": accounts[0], "to": RECIPIENT, "value": "0x1"}]);
    node.ask("eth_sendTransaction", transfer).await
}

async fn block_of(node: &Node, hash: &Value) -> u128 {
    let receipt = node.ask("eth_getTransactionReceipt", json!([hash])).await;
    quantity(&receipt["blockNumber"])
}

#[tokio::test]
async fn a_billion_blocks_are_the_same_on_all_nodes_and_outlast_a_kill() {
    let mut cluster = Cluster::three().await;
    let node = &cluster.nodes[cluster.follower().await];
    node.ask("evm_setAutomine", json!([false])).await;
    let pending = send(node).await;
    node.ask("hardhat_mine", json!([hex(BILLION), "0xc"])).await;
    assert_eq!(block_of(node, &pending).await, 1);
    let head = cluster.agree().await;
    assert_eq!(quantity(&head["number"]), BILLION);
    let start = quantity(&linked(node, 1).await["timestamp"]);
    assert_eq!(quantity(&head["timestamp"]), start + 12 * (BILLION - 1));
    let middle = linked(node, BILLION / 2).await;
    let logs = node.ask("eth_getLogs", json!([{"fromBlock": "0x0"}]));
    assert_eq!(logs.await, json!([]));
    for method in [
        "ots_searchTransactionsBefore",
        "ots_searchTransactionsAfter",
    ] {
        let page = node.ask(method, json!([RECIPIENT, 0, 10])).await;
        assert_eq!(page["txs"][0]["hash"], pending);
    }
    cluster.nodes[0].kill().await;
    cluster.nodes[0].restart().await;
    assert_eq!(cluster.agree().await, head);
    for node in &cluster.nodes {
        assert_eq!(linked(node, BILLION / 2).await, middle);
        linked(node, BILLION).await;
        let balance = node.ask("eth_getBalance", json!([RECIPIENT, middle["number"]]));
        assert_eq!(balance.await, "0x1");
    }

    let url = format!("http://{}", cluster.nodes[1].rpc);
    let ended = run(cluster.dir(), ["export", "chain.rlp", "--url", &url]).await;
    assert_eq!(ended.status.code(), Some(1), "{}", ended.stderr);
    for words in ["ends before block 3", "range of empty blocks"] {
        assert!(ended.stderr.contains(words), "{}", ended.stderr);
    }
}

#[tokio::test]
async fn hardhat_s_persona_has_ranges_of_few_blocks() {
    for (flags, has_range) in [(&[][..], false), (&["--like", "hardhat"], true)] {
        let dir = tempfile::tempdir().unwrap();
        let (program, node) = alone_with(&[], dir.path(), flags).await;
        node.ask("hardhat_mine", json!([hex(300)])).await;
        assert_eq!(quantity(&node.head().await["number"]), 300);
        let raw = node.call("debug_getRawBlock", json!([hex(150)])).await;
        assert_eq!(raw.is_err(), has_range, "{raw:?}");
        program.kill().await;
    }
}

/// The archive has a node's directory and its dump, after a range, a rollback into it, and a second range.
#[tokio::test]
async fn stored_ranges_keep_opening() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/ranges.tar.gz");
    let dir = tempfile::tempdir().unwrap();
    unpack(&golden, dir.path());
    let blocks = fs::read(dir.path().join("blocks.json")).unwrap();
    let blocks: Vec<Value> = serde_json::from_slice(&blocks).unwrap();
    let ended = run(dir.path(), ["verify", "data/node1"]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    for flags in [&[][..], &["--load-state", "dump.json"]] {
        let (program, node) = alone_with(&[], dir.path(), flags).await;
        for block in &blocks {
            assert_eq!(&linked(&node, quantity(&block["number"])).await, block);
        }
        let head = quantity(&node.head().await["number"]);
        assert_eq!(block_of(&node, &send(&node).await).await, head + 1);
        program.kill().await;
        fs::remove_dir_all(dir.path().join("data")).unwrap();
    }
}
