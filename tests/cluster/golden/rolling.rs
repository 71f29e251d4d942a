//! Upgrades clusters of earlier versions node by node, also under load.

use super::{LOADED, archive, common_facts, imported_account, last_release, pay};
use crate::harness::{Cluster, Connection, chains::settle, eventually};
use serde_json::{Value, json};
use std::{
    fs,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

/// Starts a cluster with an older version, and returns it with an account that can pay.
async fn old_cluster(old: &[String]) -> (Cluster, Value) {
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    let mut cluster = Cluster::unpacked(&archive("0.1.0", "three"));
    for node in &mut cluster.nodes {
        node.start_through(&old);
    }
    let cluster = cluster.started().await;
    cluster.nodes[0].ask("evm_setAutomine", json!([true])).await;
    let from = imported_account(&cluster.nodes[0]).await;
    (cluster, from)
}

#[tokio::test]
async fn a_cluster_is_upgraded_node_by_node() {
    if let Some(old) = last_release() {
        upgrade_node_by_node(&old).await;
    }
}

async fn upgrade_node_by_node(old: &[String]) {
    let (mut cluster, from) = old_cluster(old).await;
    for node in 0..3 {
        cluster.nodes[node].stop().await;
        pay(&cluster, &from).await;
        cluster.nodes[node].start_through(&[]);
        cluster.nodes[node].restart().await;
        cluster.nodes[node].until_it_votes().await;
        pay(&cluster, &from).await;
        // Each of the others leads once, with a majority that needs a member of the other version.
        for leader in ["node1", "node2", "node3"] {
            let leader = json!([leader]);
            cluster.nodes[node]
                .call_until_leader("cluster_transferLeader", leader)
                .await;
            pay(&cluster, &from).await;
        }
        common_facts(&cluster).await;
    }
}

/// Sends payments of one wei to any available node until it is stopped. Returns the numbers of
/// acknowledged payments and of those with an unknown outcome.
async fn pay_until(stop: Arc<AtomicBool>, nodes: Vec<SocketAddr>, from: Value) -> (u128, u128) {
    let (mut paid, mut perhaps) = (0, 0);
    let mut nodes = nodes.into_iter().cycle();
    while !stop.load(Ordering::Relaxed) {
        let Ok(mut node) = Connection::open(nodes.next().unwrap()).await else {
            tokio::time::sleep(Duration::from_millis(5)).await;
            continue;
        };
        let transaction = json!([{"from": from, "to": LOADED, "value": "0x1", "gas": "0x5208"}]);
        while !stop.load(Ordering::Relaxed) {
            let sent = node.call("eth_sendTransaction", transaction.clone()).await;
            if sent.is_err() {
                perhaps += 1;
                break;
            }
            paid += 1;
        }
    }
    (paid, perhaps)
}

#[tokio::test]
async fn a_cluster_is_upgraded_under_load_and_no_write_is_lost() {
    if let Some(old) = last_release() {
        upgrade_under_load(&old).await;
    }
}

#[tokio::test]
async fn a_retry_in_a_partly_upgraded_cluster_has_no_second_effect() {
    if let Some(old) = last_release() {
        let (mut cluster, from) = old_cluster(&old).await;
        let version = cluster.nodes[0]
            .ask("web3_clientVersion", json!([]))
            .await
            .to_string();
        cluster.nodes[0].stop().await;
        cluster.nodes[0].start_through(&[]);
        cluster.nodes[0].restart().await;
        cluster.nodes[0].until_it_votes().await;
        let before = cluster.nodes[0].balance(LOADED).await;
        let add = json!({"jsonrpc": "2.0", "id": 1, "method": "anvil_addBalance", "params": [LOADED, "0x1"]});
        let more = json!({"jsonrpc": "2.0", "id": 2, "method": "anvil_addBalance", "params": [LOADED, "0x2"]});
        let pay = json!({"jsonrpc": "2.0", "id": 3, "method": "eth_sendTransaction", "params": [{"from": from, "to": LOADED, "value": "0x4"}]});
        let snapshot = json!({"jsonrpc": "2.0", "id": 4, "method": "evm_snapshot"});
        let batch = json!([add, more, pay, snapshot]).to_string();
        for order in [[0, 1], [1, 0]] {
            let mut responses = Vec::new();
            for node in order {
                let connection = Connection::open(cluster.nodes[node].rpc).await.unwrap();
                let mut connection =
                    connection.with_header(&format!("Idempotency-Key: {}", order[0]));
                responses.push(String::from_utf8(connection.post(&batch).await.unwrap()).unwrap());
            }
            assert_eq!(responses[0], responses[1], "{version}");
        }
        assert_eq!(
            cluster.nodes[0].balance(LOADED).await,
            before + 14,
            "{version}"
        );
    }
}

async fn upgrade_under_load(old: &[String]) {
    let (mut cluster, from) = old_cluster(old).await;
    let stop = Arc::new(AtomicBool::new(false));
    let addresses: Vec<SocketAddr> = cluster.nodes.iter().map(|node| node.rpc).collect();
    let clients: Vec<_> = (0..3)
        .map(|first| {
            let mut nodes = addresses.clone();
            nodes.rotate_left(first);
            tokio::spawn(pay_until(Arc::clone(&stop), nodes, from.clone()))
        })
        .collect();
    for node in 0..3 {
        let before = cluster.nodes[node].balance(LOADED).await;
        cluster.nodes[node].stop().await;
        cluster.nodes[node].start_through(&[]);
        cluster.nodes[node].restart().await;
        cluster.nodes[node].until_it_votes().await;
        // The load continues with members of both versions.
        while cluster.nodes[node].balance(LOADED).await < before + 20 {}
        if node == 2 {
            for next in [0, 1, 2] {
                hand_over_in_one_election(&cluster, next).await;
            }
            break;
        }
        // These are handovers between the versions, in both directions.
        let round = async || {
            hands_over(&cluster, node).await
                && hands_over(&cluster, 2).await
                && hands_over(&cluster, node).await
        };
        let is_clean = eventually(round).await;
        assert!(is_clean, "{}", cluster.printed());
    }
    stop.store(true, Ordering::Relaxed);
    let (mut paid, mut perhaps) = (0, 0);
    for client in clients {
        let (own, open) = client.await.unwrap();
        (paid, perhaps) = (paid + own, perhaps + open);
    }
    settle(&cluster).await;
    for node in &cluster.nodes {
        let balance = node.balance(LOADED).await;
        assert!(
            (paid..=paid + perhaps).contains(&balance),
            "{balance} of {paid} acknowledged and {perhaps} open payments"
        );
    }
    common_facts(&cluster).await;
}

/// A successor that is too slow may refuse the handover, but a refusal must not cause an election.
async fn hand_over_in_one_election(cluster: &Cluster, node: usize) {
    // The successor may not have heard of the last election yet, so all members are asked.
    let term = async || {
        let mut highest = 0;
        for node in &cluster.nodes {
            let status = node.ask("cluster_status", json!([])).await;
            highest = highest.max(status["term"].as_u64().unwrap());
        }
        highest
    };
    let before = term().await;
    cluster.lead(node).await;
    assert!(term().await <= before + 1, "{}", cluster.printed());
}

/// Returns whether a handover makes a node the leader with a single election.
async fn hands_over(cluster: &Cluster, node: usize) -> bool {
    let node = &cluster.nodes[node];
    let term = async || {
        node.ask("cluster_status", json!([])).await["term"]
            .as_u64()
            .unwrap()
    };
    let before = term().await;
    let transfer = node.call("cluster_transferLeader", json!([node.name]));
    transfer.await.is_ok()
        && term().await <= before + 1
        && node.ask("cluster_leader", json!([])).await == node.name
}

#[tokio::test]
async fn an_empty_member_joins_members_of_the_other_version_while_a_cluster_is_upgraded() {
    if let Some(old) = last_release() {
        join_other_version(&old).await;
    }
}

async fn join_other_version(old: &[String]) {
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    for is_new in [true, false] {
        let mut cluster = Cluster::unpacked(&archive("0.1.0", "three"));
        fs::remove_dir_all(cluster.data(2)).unwrap();
        for (place, node) in cluster.nodes.iter_mut().enumerate() {
            node.start_through(if (place == 2) == is_new { &[] } else { &old });
        }
        let cluster = cluster.started().await;
        cluster.nodes[0].ask("evm_setAutomine", json!([true])).await;
        let from = imported_account(&cluster.nodes[0]).await;
        pay(&cluster, &from).await;
        common_facts(&cluster).await;
    }
}
