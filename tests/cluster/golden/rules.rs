//! Tests the entries that came with 0.7.0, and the leader's rules in a cluster with older members.

use super::{RECIPIENT, ended, last_release, make::pack_dir, unpack};
use crate::harness::{CallError, Cluster, Connection, Node, alone_with, quantity};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const FLAGS: &[&str] = &["--like=anvil"];
const FEE_CAP: u64 = 100_000_000_000;

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/rules-0.7.0.tar.gz")
}

/// Switches automine off, sends a payment, and tries to raise its fee cap by one wei.
async fn replace_payment(node: &Node) -> Result<Value, CallError> {
    node.ask("evm_setAutomine", json!([false])).await;
    let mut payment = json!({"to": RECIPIENT, "value": 1, "maxFeePerGas": FEE_CAP});
    let hash = node.ask("eth_sendTransaction", json!([payment])).await;
    payment["nonce"] = node.ask("eth_getTransactionByHash", json!([hash])).await["nonce"].take();
    payment["maxFeePerGas"] = json!(FEE_CAP + 1);
    node.call("eth_sendTransaction", json!([payment])).await
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), FLAGS).await;
    node.head().await;
    // So early a clock stays behind the genesis block for as long as this data is used.
    node.ask("evm_setTime", json!([1])).await;
    node.ask("evm_mine", json!([])).await;
    node.ask("anvil_rollback", json!([])).await;
    replace_payment(&node).await.unwrap();
    program.signal("TERM");
    program.ended().await;
    pack_dir(dir.path(), &data());
}

#[tokio::test]
async fn a_replacement_and_an_earlier_time_in_a_store_and_in_a_log_of_0_7_0_are_read() {
    for has_store in [true, false] {
        let dir = unpack(&data());
        ended(&[], dir.path(), &["verify", "data/node1"]).await;
        if !has_store {
            std::fs::remove_file(dir.path().join("data/node1/chain.redb")).unwrap();
        }
        let (_program, node) = alone_with(&[], dir.path(), FLAGS).await;
        let genesis = node.head().await;
        let block = &node.ask("evm_mine_detailed", json!([])).await[0];
        assert!(quantity(&block["timestamp"]) < quantity(&genesis["timestamp"]));
        assert_eq!(
            quantity(&block["transactions"][0]["maxFeePerGas"]),
            u128::from(FEE_CAP + 1)
        );
    }
}

#[tokio::test]
async fn imitated_calls_work_while_members_are_upgraded() {
    if let Some(old) = last_release() {
        let mut cluster = Cluster::planned_like("anvil");
        for node in &mut cluster.nodes {
            node.start_through(&old.iter().map(String::as_str).collect::<Vec<_>>());
        }
        let (mut cluster, mut paid) = (cluster.started().await, 0);
        for upgraded in 0..3 {
            cluster.nodes[upgraded].stop().await;
            cluster.nodes[upgraded].start_through(&[]);
            cluster.nodes[upgraded].restart().await;
            cluster.nodes[upgraded].until_it_votes().await;
            for (leader, asked) in [(0, 0), (0, 2), (2, 0)] {
                cluster.lead(leader).await;
                let node = &cluster.nodes[asked];
                replace_payment(node).await.unwrap();
                node.ask("evm_setAutomine", json!([true])).await;
                node.ask(
                    "eth_sendTransaction",
                    json!([{"to": RECIPIENT, "value": 1}]),
                )
                .await;
                node.ask("tenderly_addBalance", json!([RECIPIENT, 1])).await;
                node.ask("anvil_mine", json!([2, 0])).await;
                paid += 3;
                assert_eq!(node.balance(RECIPIENT).await, paid);
                // Every version mines a failing send, and keeps the first base fee of a new chain.
                node.ask("eth_sendTransaction", json!([{"data": "0x5f5ffd"}]))
                    .await;
                node.ask("chain_create", json!([{"name": format!("c{paid}")}]))
                    .await;
                let mut named = Connection::open(node.rpc)
                    .await
                    .unwrap()
                    .at(format!("/chain/c{paid}"));
                let block = &named.ask("evm_mine_detailed", json!([])).await[0];
                assert_eq!(quantity(&block["baseFeePerGas"]), 1_000_000_000);
            }
            cluster.agree().await;
        }
    }
}

fn snapshot_data() -> PathBuf {
    data().with_file_name("snapshot-ids-0.7.0.tar.gz")
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make_snapshot_ids() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["--like=ganache"]).await;
    node.ask("evm_snapshot", json!([])).await;
    node.ask("evm_revert", json!([1])).await;
    for method in ["evm_mine", "evm_snapshot", "evm_mine"] {
        node.ask(method, json!([])).await;
    }
    program.signal("TERM");
    program.ended().await;
    pack_dir(dir.path(), &snapshot_data());
}

#[tokio::test]
async fn a_reused_snapshot_id_in_a_store_and_in_a_log_of_0_7_0_is_read() {
    for has_store in [true, false] {
        let dir = unpack(&snapshot_data());
        if !has_store {
            std::fs::remove_file(dir.path().join("data/node1/chain.redb")).unwrap();
        }
        let (_program, node) = alone_with(&[], dir.path(), &["--like=ganache"]).await;
        assert_eq!(node.ask("evm_snapshot", json!([])).await, "0x2");
        assert_eq!(node.ask("evm_revert", json!([1])).await, true);
        assert_eq!(node.head().await["number"], "0x1");
    }
}
