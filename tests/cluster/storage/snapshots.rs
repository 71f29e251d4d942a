//! Tests that snapshots outlive restarts on all members, and that `praline snapshot` drops them.

use crate::harness::{Cluster, Ended, assert_refused, run};
use serde_json::json;

async fn snapshot(cluster: &Cluster, node: usize, words: &[&str]) -> Ended {
    let url = format!("http://{}", cluster.nodes[node].rpc);
    run(
        cluster.dir(),
        [&["snapshot"], words, &["--url", &url]].concat(),
    )
    .await
}

#[tokio::test]
async fn dropped_snapshots_stay_dropped_and_the_others_can_be_reverted_to() {
    let mut cluster = Cluster::three().await;
    let follower = cluster.follower().await;
    for _ in 0..5 {
        cluster.nodes[follower].ask("evm_mine", json!([])).await;
        cluster.nodes[follower].ask("evm_snapshot", json!([])).await;
    }
    let dropped = snapshot(&cluster, follower, &["drop", "3", "--before"]).await;
    assert_eq!(dropped.stdout, "Dropped all snapshots before 0x3\n");
    let dropped = snapshot(&cluster, follower, &["drop", "0x4"]).await;
    assert_eq!(dropped.stdout, "Dropped the snapshot 0x4\n");
    let again = snapshot(&cluster, follower, &["drop", "0x4"]).await;
    assert_refused(&again, 1, &["no snapshot 0x4"]);

    // One member reads the snapshots from its store, and one applies the log again.
    cluster.nodes[0].stop().await;
    cluster.nodes[0].restart().await;
    cluster.nodes[1].kill().await;
    cluster.nodes[1].restart().await;
    cluster.agree().await;
    for node in 0..3 {
        let listed = snapshot(&cluster, node, &["list"]).await;
        assert_eq!(listed.stdout, "0x3  block 3\n0x5  block 5\n");
    }
    let node = &cluster.nodes[0];
    assert_eq!(node.ask("evm_revert", json!(["0x4"])).await, false);
    assert_eq!(node.ask("evm_revert", json!(["0x3"])).await, true);
    assert_eq!(cluster.agree().await["number"], "0x3");
}
