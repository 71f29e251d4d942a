//! Tests that replays, audits, backups, restarts and new members need no network.

use super::*;
use crate::harness::{Cluster, run};

/// Reads and changes the fork in the ways of a test suite, and returns what a client sees.
async fn suite(chain: &mut Chain) -> Vec<Value> {
    let snapshot = chain.call("evm_snapshot", json!([])).await;
    for value in [5, 0, 6] {
        let data = format!("{value:#066x}");
        chain
            .send(json!({"from": FIRST, "to": WRITER, "data": data}))
            .await;
    }
    chain.call("evm_revert", json!([snapshot])).await;
    let data = format!("{:#066x}", 7);
    chain
        .send(json!({"from": FIRST, "to": WRITER, "data": data}))
        .await;
    chain.send(json!({"from": FIRST, "to": CONTRACTS[0]})).await;
    seen(chain).await
}

async fn seen(chain: &mut Chain) -> Vec<Value> {
    let mut seen = vec![chain.sum().await, chain.slot(WRITER, "0x0").await];
    for (method, params) in [
        ("eth_getBlockByNumber", json!(["latest", true])),
        ("eth_getBalance", json!([FUNDED, "latest"])),
        ("eth_getBalance", json!([FIRST, "0x4"])),
        (
            "eth_getLogs",
            json!([{"fromBlock": "0x5", "toBlock": "latest"}]),
        ),
    ] {
        seen.push(chain.call(method, params).await);
    }
    seen
}

#[tokio::test]
async fn after_a_suite_nothing_needs_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[0].launch_with(&["--fork-url", &proxy.url()]);
    for node in &mut cluster.nodes[1..] {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let mut chain = Chain::at(cluster.nodes[1].rpc.port()).await;
    let wanted = suite(&mut chain).await;
    drop(chain);
    proxy.cut();
    let requests = proxy.requests();

    let url = format!("http://{}", cluster.nodes[0].rpc);
    let backup = ["backup", "all.backup", "--url", &url];
    let ended = run(cluster.dir(), backup).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    let data = cluster.data(2).display().to_string();
    for args in [
        ["verify", &data],
        ["replay", &data],
        ["verify", "all.backup"],
    ] {
        let ended = run(cluster.dir(), args).await;
        assert!(ended.status.success(), "{args:?}: {}", ended.stderr);
    }
    for data in (0..3).map(|node| cluster.data(node)) {
        std::fs::remove_dir_all(data).unwrap();
    }
    let restore = ["restore", "all.backup", "--config", "cluster.toml"];
    let ended = run(cluster.dir(), restore).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    // No member has a URL now.
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let added = cluster.add("node4", 0).await;
    cluster.nodes[added].restart().await;
    cluster.lead(2).await;
    for node in &cluster.nodes {
        let mut chain = Chain::at(node.rpc.port()).await;
        assert_eq!(seen(&mut chain).await, wanted, "{}", node.name);
    }
    let write = json!([{"from": FIRST, "to": CONTRACTS[0]}]);
    cluster.nodes[added].ask("eth_sendTransaction", write).await;
    cluster.agree().await;
    assert_eq!(proxy.requests(), requests);
    stop(network).await;
}

/// A fork of a fork reads values that the first fork has fetched, has changed, or has yet to fetch.
#[tokio::test]
async fn a_fork_can_be_forked() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let sum = Chain::at(network_port).await.sum().await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (first, port) = program(dir.path(), "3", &["--ephemeral", "--fork-url", &url]).await;
    let mut chain = Chain::at(port).await;
    let data = format!("{:#066x}", 7);
    let sent = chain
        .send(json!({"from": FIRST, "to": WRITER, "data": data}))
        .await;
    let url = format!("http://127.0.0.1:{}", port + 1);
    let (second, port) = program(dir.path(), "3", &["--ephemeral", "--fork-url", &url]).await;
    let mut fork = Chain::at(port + 2).await;
    assert_eq!(fork.call("eth_blockNumber", json!([])).await, "0x5");
    assert_eq!(fork.slot(WRITER, "0x0").await, data);
    assert_eq!(fork.sum().await, sum);
    let range = json!([{"fromBlock": "0x0", "toBlock": "latest", "address": WRITER}]);
    let logs = fork.call("eth_getLogs", range).await;
    assert_eq!(logs.as_array().unwrap().len(), 4);
    let hash = json!([sent["transactionHash"]]);
    assert_eq!(fork.call("eth_getTransactionReceipt", hash).await, sent);
    fork.send(json!({"from": FIRST, "to": CONTRACTS[0]})).await;
    drop((chain, fork));
    stop(second).await;
    stop(first).await;
    stop(network).await;
}
