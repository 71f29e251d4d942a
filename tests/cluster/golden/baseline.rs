//! Tests baselines, which came with format 9, and their joint entries, which came with format 10.

use super::{PAID, last_release, make::pack_dir, unpack};
use crate::harness::{Cluster, Connection, Node, Options, alone, alone_with, eventually};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const OF_ONE_CHAIN: &str = "baseline-0.11.0";
/// Three chains whose baselines 0.11.0 has changed one after the other.
const ONE_BY_ONE: &str = "baselines-0.11.0";
/// The same calls as joint entries.
const JOINT: &str = "baselines-0.12.0";
const CHAINS: [&str; 1] = ["--chains=7,8"];
const PATHS: [&str; 3] = ["/", "/chain/7", "/chain/8"];

fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/cluster/golden/{name}.tar.gz"))
}

async fn ask_at(node: &Node, path: &str, method: &str) -> Value {
    let connection = Connection::open(node.rpc).await.unwrap();
    connection.at(path.to_owned()).ask(method, json!([])).await
}

async fn ask_each(node: &Node, method: &str) -> Value {
    let mut results = Vec::new();
    for path in PATHS {
        results.push(ask_at(node, path, method).await);
    }
    results.into()
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone(&[], dir.path()).await;
    for (method, params) in [
        ("anvil_setBalance", json!([PAID, "0x5"])),
        ("hardhat_impersonateAccount", json!([PAID])),
        ("anvil_setChainId", json!([77])),
        ("evm_mine", json!([])),
        ("baseline_save", json!([])),
    ] {
        node.ask(method, params).await;
    }
    // The checkpoint has the baseline, and the log after it has a restore.
    program.signal("TERM");
    program.ended().await;
    let store = dir.path().join("data/node1/chain.redb");
    let saved = std::fs::read(&store).unwrap();
    let (program, node) = alone(&[], dir.path()).await;
    for (method, params) in [
        ("anvil_mine", json!([3])),
        ("baseline_restore", json!([])),
        ("evm_mine", json!([])),
        ("anvil_setBalance", json!([PAID, "0x6"])),
        ("anvil_stopImpersonatingAccount", json!([PAID])),
        ("anvil_setChainId", json!([78])),
    ] {
        node.ask(method, params).await;
    }
    program.kill().await;
    std::fs::write(store, saved).unwrap();
    pack_dir(dir.path(), &data(OF_ONE_CHAIN));
}

#[tokio::test]
async fn the_baseline_of_0_11_0_is_restored() {
    let dir = unpack(&data(OF_ONE_CHAIN));
    let (_program, node) = alone(&[], dir.path()).await;
    let seen = async || {
        let payment = json!([{"from": PAID, "to": PAID, "gas": "0x5208"}]);
        let refusal = node.call("eth_sendTransaction", payment).await.unwrap_err();
        json!([
            node.head().await["number"],
            node.balance(PAID).await,
            node.ask("eth_chainId", json!([])).await,
            refusal.to_string().contains("unknown account"),
        ])
    };
    assert_eq!(seen().await, json!(["0x2", 6, "0x4e", true]));
    node.ask("baseline_restore", json!([])).await;
    assert_eq!(seen().await, json!(["0x1", 5, "0x4d", false]));
}

/// With `PRALINE_OLD`, this records 0.11.0, and otherwise the present program.
#[tokio::test]
#[ignore = "makes golden data"]
async fn make_with_chains() {
    let old = last_release();
    let name = if old.is_some() { ONE_BY_ONE } else { JOINT };
    let through = old.unwrap_or_default();
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&through, dir.path(), &CHAINS).await;
    ask_each(&node, "evm_mine").await;
    node.ask("baseline_save", json!([])).await;
    // The checkpoint has the first save, and the log after it has each kind of change.
    program.signal("TERM");
    program.ended().await;
    let store = dir.path().join("data/node1/chain.redb");
    let saved = std::fs::read(&store).unwrap();
    let (program, node) = alone_with(&through, dir.path(), &CHAINS).await;
    for (method, params) in [
        ("baseline_restore", json!([])),
        ("baseline_drop", json!([])),
        ("baseline_save", json!([])),
        ("baseline_save", json!([{"replace": true}])),
    ] {
        ask_each(&node, "evm_mine").await;
        node.ask(method, params).await;
    }
    ask_each(&node, "evm_mine").await;
    program.kill().await;
    std::fs::write(store, saved).unwrap();
    pack_dir(dir.path(), &data(name));
}

#[tokio::test]
async fn the_stored_baselines_of_three_chains_are_restored() {
    for name in [ONE_BY_ONE, JOINT] {
        let dir = unpack(&data(name));
        let (_program, node) = alone_with(&[], dir.path(), &CHAINS).await;
        let heights = async || ask_each(&node, "eth_blockNumber").await;
        assert_eq!(heights().await, json!(["0x5", "0x5", "0x5"]), "{name}");
        let names = node.ask("baseline_restore", json!([])).await;
        assert_eq!(names, json!(["main", "7", "8"]), "{name}");
        assert_eq!(heights().await, json!(["0x4", "0x4", "0x4"]), "{name}");
    }
}

#[tokio::test]
async fn only_one_chain_changes_at_a_time_until_each_member_is_upgraded() {
    let Some(old) = last_release() else {
        return;
    };
    let mut cluster = Cluster::planned(&Options {
        cluster: "chains = ['7', '8']",
        ..Options::default()
    });
    cluster.nodes[2].start_through(&old.iter().map(String::as_str).collect::<Vec<_>>());
    let mut cluster = cluster.started().await;
    let methods = ["baseline_save", "baseline_restore", "baseline_drop"];
    for leader in [2, 1] {
        cluster.lead(leader).await;
        let [new, _, old] = &cluster.nodes[..] else {
            unreachable!()
        };
        for method in methods {
            let refusal = new.call(method, json!([])).await.unwrap_err().to_string();
            let reason =
                "node3 runs an older version, which cannot change the baselines of several";
            assert!(refusal.contains(reason), "{refusal}");
        }
        for (method, height) in methods.into_iter().zip([1, 1, 2]) {
            ask_at(new, PATHS[1], "evm_mine").await;
            assert_eq!(ask_at(new, PATHS[1], method).await, json!(["7"]));
            let height = height + 2 * (2 - leader);
            let seen = ask_at(old, PATHS[1], "eth_blockNumber").await;
            assert_eq!(seen, format!("{height:#x}"), "{method}");
        }
    }

    cluster.nodes[2].stop().await;
    cluster.nodes[2].start_through(&[]);
    cluster.nodes[2].restart().await;
    let save = async || cluster.nodes[0].call(methods[0], json!([])).await.is_ok();
    assert!(eventually(save).await);
    let names = cluster.nodes[2].ask(methods[1], json!([])).await;
    assert_eq!(names, json!(["main", "7", "8"]));
}
