//! Gives a cluster's chain varied content, reads all of it, and backs it up.

use super::{Cluster, Ended, Options, quantity, run};
use serde_json::{Value, json};
use std::path::Path;

/// Makes blocks with transfers, a contract, a cheat, a revert, two snapshots, a key-value entry and a pending
/// transaction.
pub(crate) async fn populate(cluster: &Cluster) {
    let node = |number: usize| &cluster.nodes[number % cluster.nodes.len()];
    let accounts = node(0).ask("eth_accounts", json!([])).await;
    let send = async |number: usize, value: u64| {
        let to = format!("0x{:040x}", 0xbac0_0000 + value);
        let transaction = json!([{"from": accounts[0], "to": to, "value": format!("{value:#x}")}]);
        node(number).ask("eth_sendTransaction", transaction).await
    };
    for value in 1..=5 {
        send(value as usize, value).await;
    }
    // PUSH1 42 PUSH1 0 SSTORE, and one byte of code.
    let deploy = json!([{"from": accounts[1], "data": "0x602a60005560016000f3"}]);
    node(1).ask("eth_sendTransaction", deploy).await;
    let cheated = json!(["0x00000000000000000000000000000000000000aa", "0x1234"]);
    node(2).ask("anvil_setBalance", cheated).await;
    node(0).ask("evm_snapshot", json!([])).await;
    let gone = node(1).ask("evm_snapshot", json!([])).await;
    send(2, 6).await;
    node(0).ask("evm_revert", json!([gone])).await;
    send(0, 7).await;
    node(1).ask("evm_snapshot", json!([])).await;
    node(2).ask("cluster_push", json!(["key", {"a": 1}])).await;
    node(0).ask("evm_setAutomine", json!([false])).await;
    send(1, 8).await;
}

/// Waits until all nodes have applied the same entry.
pub(crate) async fn settle(cluster: &Cluster) {
    loop {
        let mut applied = Vec::new();
        for node in cluster.running() {
            let status = node.ask("cluster_status", json!([])).await;
            applied.push((
                status["appliedIndex"].clone(),
                status["commitIndex"].clone(),
            ));
        }
        if applied.iter().all(|indexes| indexes == &applied[0]) {
            return;
        }
    }
}

/// Runs `praline backup` against a node, to write the file `name` in `dir`.
pub(crate) async fn backup(cluster: &Cluster, node: usize, dir: &Path, name: &str) -> Ended {
    let url = format!("http://{}", cluster.nodes[node].rpc);
    run(dir, ["backup", name, "--url", &url]).await
}

/// Returns everything that a client can read of a chain.
pub(crate) async fn read_all(cluster: &Cluster, node: usize) -> Value {
    let node = &cluster.nodes[node];
    let mut all = Vec::new();
    let head = quantity(&node.call_until_leader("eth_blockNumber", json!([])).await);
    for number in 0..=head {
        let tag = format!("{number:#x}");
        let block = node.ask("eth_getBlockByNumber", json!([tag, true])).await;
        let raw = node.ask("debug_getRawBlock", json!([tag])).await;
        let receipts = node.ask("eth_getBlockReceipts", json!([tag])).await;
        let by_hash = node
            .ask("eth_getBlockByHash", json!([block["hash"], true]))
            .await;
        assert_eq!(by_hash, block);
        for transaction in block["transactions"].as_array().unwrap() {
            let hash = json!([transaction["hash"]]);
            all.push(node.ask("eth_getTransactionReceipt", hash.clone()).await);
            all.push(node.ask("debug_traceTransaction", hash).await);
        }
        for address in [
            "0x00000000000000000000000000000000000000aa",
            "0x00000000000000000000000000000000bac00003",
        ] {
            all.push(node.ask("eth_getBalance", json!([address, tag])).await);
        }
        all.extend([block, raw, receipts]);
    }
    all.push(node.ask("txpool_content", json!([])).await);
    all.push(node.ask("cluster_get", json!(["key"])).await["value"].clone());
    all.push(node.ask("eth_getLogs", json!([{"fromBlock": "0x0"}])).await);
    Value::Array(all)
}

/// Returns a cluster with the keys of another one on other ports, without starting it.
pub(crate) fn twin() -> Cluster {
    Cluster::planned(&Options::default())
}
