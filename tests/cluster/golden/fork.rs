//! Tests the data that earlier versions wrote for a fork. The live network is gone.

use super::{VERSIONS, archive, ended, kept_facts, make::pack_dir, unpack};
use crate::harness::{
    Running,
    network::{DEV, FUNDED, HEIGHT, Network, RINGS, STORE, stored, word},
    run,
};
use serde_json::{Value, json};
use std::fs;

async fn slot(node: &mut Running, contract: &str, slot: u64) -> Value {
    let read = json!([contract, word(slot), "latest"]);
    node.ask("eth_getStorageAt", read).await
}

async fn facts(node: &mut Running) -> Value {
    let head = json!(["latest", false]);
    json!({
        "head": node.ask("eth_getBlockByNumber", head).await["hash"],
        "balance": node.ask("eth_getBalance", json!([FUNDED, "latest"])).await,
        "slots": [slot(node, STORE, 0).await, slot(node, STORE, 1).await, slot(node, RINGS[1], 0).await],
    })
}

pub(super) async fn make(old: &[String], version: &str) {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let mut flags = vec!["--data-dir=data", "--fork-url", &network.url];
    flags.extend(["--fork-facts=fork.json", "--dump-state=chain.json"]);
    let mut node = Running::start_through(old, dir.path(), 1, &flags).await;
    recorded_requests(&mut node).await;
    let kept = facts(&mut node).await.to_string();
    fs::write(dir.path().join("facts.json"), kept).unwrap();
    let url = format!("http://127.0.0.1:{}", node.port);
    ended(old, dir.path(), &["backup", "chain.backup", "--url", &url]).await;
    node.stop().await;
    pack_dir(dir.path(), &archive(version, "fork"));
}

/// Sends the requests with which each version has recorded its facts file.
async fn recorded_requests(node: &mut Running) {
    facts(node).await;
    for ring in RINGS {
        slot(node, ring, HEIGHT).await;
    }
    node.ask("evm_snapshot", json!([])).await;
    let write = json!([RINGS[1], word(0), word(7)]);
    node.ask("anvil_setStorageAt", write).await;
    let write = json!([{"from": DEV[0], "to": STORE, "data": word(0) + &word(7)[2..]}]);
    node.ask("eth_sendTransaction", write).await;
    node.ask("anvil_mine", json!([3])).await;
}

/// 5780f8d recorded the network's values of the system contracts as previous values of the trie.
#[tokio::test]
async fn a_fork_of_an_earlier_version_reverts_as_its_log_does() {
    for version in &VERSIONS[1..] {
        let dir = unpack(&archive(version, "fork"));
        let mut node = Running::start(dir.path(), 1, &["--data-dir=data"]).await;
        assert_eq!(facts(&mut node).await, kept_facts(dir.path()));
        assert_eq!(node.ask("evm_revert", json!(["0x1"])).await, true);
        assert_eq!(slot(&mut node, RINGS[1], 0).await, stored(0));
        assert_eq!(slot(&mut node, STORE, 0).await, stored(0));
        node.ask("evm_mine", json!([])).await;
        let reverted = facts(&mut node).await;
        node.kill().await;
        let mut node = Running::start(dir.path(), 1, &["--data-dir=data"]).await;
        assert_eq!(facts(&mut node).await, reverted);
        node.stop().await;
        for command in ["replay", "verify"] {
            let ended = run(dir.path(), [command, "data/node1"]).await;
            assert!(ended.status.success(), "{version}: {}", ended.stderr);
        }
    }
}

#[tokio::test]
async fn the_files_of_a_fork_of_an_earlier_version_are_taken() {
    for version in &VERSIONS[1..] {
        let dir = unpack(&archive(version, "fork"));
        let offline = ["--ephemeral", "--fork-facts=fork.json", "--fork-offline"];
        let mut node = Running::start(dir.path(), 1, &offline).await;
        assert_eq!(slot(&mut node, STORE, 0).await, stored(0));
        recorded_requests(&mut node).await;
        assert_eq!(
            facts(&mut node).await["slots"],
            kept_facts(dir.path())["slots"],
            "{version}"
        );
        node.kill().await;
        let loading = [&offline[..], &["--load-state=chain.json"]].concat();
        let restoring = vec!["--data-dir=restored", "--restore=chain.backup"];
        for flags in [loading, restoring] {
            let mut node = Running::start(dir.path(), 1, &flags).await;
            assert_eq!(facts(&mut node).await, kept_facts(dir.path()), "{flags:?}");
            let unread = json!([STORE, word(2), "latest"]);
            let unread = node.nodes[0].call("eth_getStorageAt", unread).await;
            assert!(unread.is_err(), "{version}, {flags:?}: {unread:?}");
            node.ask("evm_mine", json!([])).await;
            node.kill().await;
        }
    }
}
