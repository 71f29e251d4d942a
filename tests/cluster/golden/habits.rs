//! Tests the entries of `--like` that came with 0.6.0, and chains whose time has gone back.

use super::{ended, make::pack_dir, unpack};
use crate::harness::{Cluster, Node, Running, alone_with, chains::backup, quantity};
use serde_json::json;
use std::path::{Path, PathBuf};

const FLAGS: &[&str] = &["--like=ganache", "--hardfork=london"];
const IN_2018: u128 = 1_544_572_800;

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/habits-0.6.0.tar.gz")
}

/// Sets the clock to 2018, mines a block, and returns whether it is from that day.
async fn goes_back(node: &Node) -> bool {
    node.ask("evm_setTime", json!([IN_2018])).await;
    node.ask("evm_mine", json!([])).await;
    (IN_2018..IN_2018 + 3600).contains(&quantity(&node.head().await["timestamp"]))
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), FLAGS).await;
    node.ask("miner_setGasPrice", json!(["0xffffffff"])).await;
    assert!(goes_back(&node).await);
    program.signal("TERM");
    program.ended().await;
    pack_dir(dir.path(), &data());
}

#[tokio::test]
async fn the_habits_in_a_store_and_in_a_log_of_0_6_0_are_read() {
    for has_store in [true, false] {
        let dir = unpack(&data());
        ended(&[], dir.path(), &["verify", "data/node1"]).await;
        if !has_store {
            std::fs::remove_file(dir.path().join("data/node1/chain.redb")).unwrap();
        }
        let (_program, node) = alone_with(&[], dir.path(), FLAGS).await;
        let head = node.head().await;
        assert!(quantity(&head["timestamp"]) < IN_2018 + 3600, "{head}");
        assert_eq!(node.balance(head["miner"].as_str().unwrap()).await, 0);
        assert_eq!(node.ask("eth_gasPrice", json!([])).await, "0xffffffff");
    }
}

#[tokio::test]
async fn a_block_that_is_older_than_its_parent_reaches_filters_members_dumps_and_backups() {
    let mut cluster = Cluster::planned_like("anvil").started().await;
    let follower = cluster.follower().await;
    let node = &cluster.nodes[follower];
    let filter = node.ask("eth_newBlockFilter", json!([])).await;
    assert!(goes_back(node).await);
    let head = node.head().await;
    let leader = cluster.leader().await;
    assert_eq!(
        cluster.nodes[leader]
            .ask("eth_getFilterChanges", json!([filter]))
            .await,
        json!([head["hash"]])
    );
    let dump = node.ask("anvil_dumpState", json!([])).await;
    assert!(
        backup(&cluster, 0, cluster.dir(), "chain.backup")
            .await
            .status
            .success()
    );

    cluster.nodes[leader].kill().await;
    std::fs::remove_dir_all(cluster.data(leader)).unwrap();
    cluster.nodes[follower]
        .call_until_leader("evm_mine", json!([]))
        .await;
    cluster.nodes[leader].restart().await;
    cluster.agree().await;
    assert!(quantity(&cluster.nodes[leader].head().await["timestamp"]) < IN_2018 + 3600);

    let latest = json!(["latest", false]);
    let mut restored = Running::start(cluster.dir(), 1, &["--restore=chain.backup"]).await;
    assert_eq!(
        restored.ask("eth_getBlockByNumber", latest.clone()).await["hash"],
        head["hash"]
    );
    let mut loaded = Running::start(cluster.dir(), 1, &[]).await;
    loaded.ask("anvil_loadState", json!([dump])).await;
    assert_eq!(
        loaded.ask("eth_getBlockByNumber", latest).await["hash"],
        head["hash"]
    );
}
