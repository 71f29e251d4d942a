//! Tests baselines, which came with format 9.

use super::{PAID, last_release, make::pack_dir, unpack};
use crate::harness::{Cluster, Options, alone};
use serde_json::json;
use std::path::{Path, PathBuf};

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/baseline-0.11.0.tar.gz")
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
    pack_dir(dir.path(), &data());
}

#[tokio::test]
async fn the_baseline_of_0_11_0_is_restored() {
    let dir = unpack(&data());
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

#[tokio::test]
async fn no_baseline_changes_until_each_member_is_upgraded() {
    if let Some(old) = last_release() {
        let mut cluster = Cluster::planned(&Options::default());
        cluster.nodes[2].start_through(&old.iter().map(String::as_str).collect::<Vec<_>>());
        let cluster = cluster.started().await;
        for method in ["baseline_save", "baseline_restore", "baseline_drop"] {
            let refusal = cluster.nodes[0].call(method, json!([])).await;
            let refusal = refusal.unwrap_err().to_string();
            assert!(refusal.contains("node3 runs an older version"), "{refusal}");
        }
    }
}
