//! Tests the methods whose change depends on the chain, while several clients call them at once.

use crate::harness::{Cluster, network::FUNDED, quantity};
use futures::future::join_all;
use serde_json::{Value, json};

async fn call_everywhere(cluster: &Cluster, method: &str, params: Value) {
    join_all(
        cluster
            .nodes
            .iter()
            .cycle()
            .take(12)
            .map(|node| node.ask(method, params.clone())),
    )
    .await;
}

#[tokio::test]
async fn the_leader_computes_relative_changes() {
    let cluster = Cluster::three().await;
    let node = &cluster.nodes[0];
    node.ask("anvil_mine", json!([140])).await;
    call_everywhere(&cluster, "debug_setHead", json!([130])).await;
    assert_eq!(quantity(&node.ask("eth_blockNumber", json!([])).await), 130);

    // Every call of this token returns slot 0.
    let token = "0x00000000000000000000000000000000000070ce";
    node.ask("anvil_setCode", json!([token, "0x5f545f5260205ff3"]))
        .await;
    call_everywhere(
        &cluster,
        "tenderly_addErc20Balance",
        json!([token, FUNDED, 5]),
    )
    .await;
    assert_eq!(
        quantity(&node.ask("eth_getStorageAt", json!([token, "0x0"])).await),
        60
    );
}
