//! Tests that data of earlier versions keeps the `instanceId` that their programs reported.

use super::*;

/// What release 7da27606 reports for its archive `alone`.
const OF_ALONE: &str = "0xdaee00ed017f08a592d07c9d882f963a518f4bca6c9f3b7bd29364ac884bf019";

async fn instance(node: &Node) -> Value {
    node.ask("hardhat_metadata", json!([])).await["instanceId"].clone()
}

#[tokio::test]
async fn a_directory_of_0_2_0_keeps_its_instance_id() {
    let dir = unpack(&archive("7da27606", "alone"));
    let (_program, node) = alone(&[], dir.path()).await;
    assert_eq!(instance(&node).await, OF_ALONE);
}

#[tokio::test]
async fn a_cluster_of_0_1_0_keeps_the_hash_of_block_0_until_a_reset() {
    let cluster = Cluster::unpacked(&archive("5780f8d", "three"));
    let genesis = kept_facts(cluster.dir())["blocks"][0][0].clone();
    // This member executes the whole log, and so has no checkpoint of the earlier version.
    fs::remove_file(cluster.data(2).join("chain.redb")).unwrap();
    let mut cluster = cluster.started().await;
    let is_shared = async || instance(&cluster.nodes[2]).await == genesis;
    assert!(crate::harness::eventually(is_shared).await);
    cluster.nodes[0].kill().await;
    cluster.nodes[0].restart().await;
    for node in &cluster.nodes {
        node.call_until_leader("evm_mine", json!([])).await;
        assert_eq!(instance(node).await, genesis, "{}", node.name);
    }
    cluster.nodes[1].ask("anvil_reset", json!([])).await;
    let new = instance(&cluster.nodes[0]).await;
    assert_ne!(new, genesis);
    assert_eq!(instance(&cluster.nodes[2]).await, new);
}
