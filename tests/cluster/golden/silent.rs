//! Tests as which version a member counts while it is down.

use super::*;
use crate::harness::eventually;

/// Starts some members, and waits until they have a leader.
async fn start(cluster: &mut Cluster, nodes: [usize; 2]) {
    for node in nodes {
        cluster.nodes[node].launch();
    }
    for node in nodes {
        cluster.nodes[node].until_listening().await;
    }
    for node in nodes {
        let node = &cluster.nodes[node];
        node.call_until_leader("evm_mine", json!([])).await;
    }
}

/// Returns whether a method that 0.10.0 lacks is refused because of node3.
async fn waits_for_node3(node: &Node) -> bool {
    let resumed = node.call("cluster_resumeToken", json!(["a"])).await;
    resumed.is_err_and(|error| error.to_string().contains("node3 runs an older version"))
}

async fn kill(cluster: &mut Cluster, nodes: &[usize]) {
    for node in nodes {
        cluster.nodes[*node].kill().await;
    }
}

#[tokio::test]
async fn a_member_counts_as_older_until_any_other_one_has_seen_its_upgrade() {
    let mut cluster = Cluster::unpacked(&archive("7da27606", "three"));
    for _ in 0..2 {
        start(&mut cluster, [0, 1]).await;
        assert!(waits_for_node3(&cluster.nodes[0]).await);
        kill(&mut cluster, &[0, 1]).await;
    }
    let file = cluster.data(1).join("protocols.json");
    let stored = || fs::read_to_string(&file).unwrap();
    assert!(stored().ends_with(r#""3":7}}"#), "{}", stored());

    // Only node2 sees the upgrade, and no write makes it ask.
    start(&mut cluster, [1, 2]).await;
    assert!(eventually(async || stored().ends_with(r#""3":9}}"#)).await);
    kill(&mut cluster, &[1, 2]).await;
    start(&mut cluster, [0, 1]).await;
    for node in &cluster.nodes[..2] {
        assert!(!waits_for_node3(node).await);
    }
    assert_eq!(stored(), r#"{"members":{"1":9,"3":9}}"#);
}

#[tokio::test]
async fn a_cluster_that_this_version_began_has_every_feature_without_a_member() {
    let mut cluster = Cluster::three().await;
    kill(&mut cluster, &[0, 1, 2]).await;
    start(&mut cluster, [0, 1]).await;
    assert!(!waits_for_node3(&cluster.nodes[0]).await);
    assert!(!cluster.data(0).join("protocols.json").exists());
}

#[tokio::test]
async fn an_older_member_that_was_down_while_the_others_were_upgraded_catches_up() {
    if let Some(old) = last_release() {
        let old: Vec<&str> = old.iter().map(String::as_str).collect();
        let mut cluster = Cluster::unpacked(&archive("0.1.0", "three"));
        start(&mut cluster, [0, 1]).await;
        assert!(waits_for_node3(&cluster.nodes[0]).await);
        cluster.nodes[1].ask("anvil_reorg", json!([1, []])).await;
        cluster.nodes[2].start_through(&old);
        cluster.nodes[2].restart().await;
        let late = &cluster.nodes[2];
        late.call_until_leader("evm_mine", json!([])).await;
        common_facts(&cluster).await;
    }
}
