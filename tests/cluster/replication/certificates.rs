//! Tests commit certificates: `cluster_getCertificate` and `praline verify`.

use crate::harness::{Cluster, assert_refused, identity, run};
use serde_json::{Value, json};
use std::{fs, path::Path};

async fn transfer(cluster: &Cluster, node: usize, value: u64) {
    let accounts = cluster.nodes[node].ask("eth_accounts", json!([])).await;
    let to = format!("0x{:040x}", 0xce47_0000 + value);
    let transaction = json!([{"from": accounts[0], "to": to, "value": format!("{value:#x}")}]);
    cluster.nodes[node]
        .ask("eth_sendTransaction", transaction)
        .await;
}

fn save(dir: &Path, certificate: &Value) {
    fs::write(dir.join("certificate.json"), certificate.to_string()).unwrap();
}

/// Returns the statement of a certificate without its signatures.
fn statement(certificate: &Value) -> Vec<Value> {
    let fields = [
        "clusterId",
        "index",
        "blockNumber",
        "blockHash",
        "stateRoot",
    ];
    fields.map(|field| certificate[field].clone()).to_vec()
}

#[tokio::test]
async fn every_node_gives_a_certificate_of_every_block_and_it_is_checked_offline() {
    let cluster = Cluster::three().await;
    for value in 1..=5 {
        transfer(&cluster, value as usize % 3, value).await;
    }
    let mut indexes = Vec::new();
    for number in 0..=5 {
        let tag = format!("{number:#x}");
        let block = cluster.nodes[0]
            .ask("eth_getBlockByNumber", json!([tag, false]))
            .await;
        let mut first = None;
        for node in &cluster.nodes {
            for id in [json!(tag), block["hash"].clone()] {
                let certificate = node.ask("cluster_getCertificate", json!([id])).await;
                assert_eq!(certificate["blockHash"], block["hash"]);
                assert_eq!(certificate["stateRoot"], block["stateRoot"]);
                assert_eq!(certificate["quorum"], 2);
                assert!(certificate["signatures"].as_array().unwrap().len() >= 2);
                let said = statement(&certificate);
                assert_eq!(first.get_or_insert_with(|| said.clone()), &said);
                save(cluster.dir(), &certificate);
            }
        }
        let verify = ["verify", "certificate.json", "--config", "cluster.toml"];
        let ended = run(cluster.dir(), verify).await;
        assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
        let message = format!("Block {number} ({})", block["hash"].as_str().unwrap());
        assert!(ended.stdout.contains(&message), "{}", ended.stdout);
        indexes.push(first.unwrap()[1].as_u64().unwrap());
    }
    assert_eq!(indexes[0], 0, "no entry made the genesis block");
    assert!(indexes.is_sorted_by(|a, b| a < b), "{indexes:?}");
    let unknown = json!(["0x99"]);
    let response = cluster.nodes[1]
        .ask("cluster_getCertificate", unknown)
        .await;
    assert_eq!(response, Value::Null);
}

#[tokio::test]
async fn a_changed_or_foreign_certificate_is_refused_with_a_message() {
    let cluster = Cluster::three().await;
    transfer(&cluster, 0, 1).await;
    let certificate = cluster.nodes[2]
        .ask("cluster_getCertificate", json!(["latest"]))
        .await;
    let dir = cluster.dir();
    let verify = ["verify", "certificate.json", "--config", "cluster.toml"];

    let mut changed = certificate.clone();
    changed["index"] = json!(certificate["index"].as_u64().unwrap() + 1);
    save(dir, &changed);
    let words = ["certificate of block 1 proves nothing", "was changed"];
    assert_refused(&run(dir, verify).await, 1, &words);

    let mut alone = certificate.clone();
    alone["signatures"].as_array_mut().unwrap().truncate(1);
    save(dir, &alone);
    let words = ["1 of 3 members have signed, and 2 are required"];
    assert_refused(&run(dir, verify).await, 1, &words);

    // A forged cluster of one member has a majority: only the cluster's keys show the forgery.
    let mut own = alone.clone();
    own["members"].as_array_mut().unwrap().truncate(1);
    for text in [&own, &certificate] {
        save(dir, text);
        let words = ["proves nothing", "`--config`", "`--public-keys`"];
        assert_refused(&run(dir, ["verify", "certificate.json"]).await, 1, &words);
    }

    // The keys of another cluster, then the right ones.
    let keys = |numbers: [u8; 3]| numbers.map(|number| identity(number).1).join(",");
    let strangers = keys([7, 8, 9]);
    let verify = ["verify", "certificate.json", "--public-keys", &strangers];
    assert_refused(&run(dir, verify).await, 1, &["is not a member"]);
    let own = keys([0, 1, 2]);
    let verify = ["verify", "certificate.json", "--public-keys", &own];
    let ended = run(dir, verify).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);

    fs::write(dir.join("certificate.json"), "{}").unwrap();
    let words = ["is not a certificate", "clusterId"];
    assert_refused(&run(dir, verify).await, 1, &words);
}

#[tokio::test]
async fn a_certificate_needs_a_quorum_and_survives_restarts() {
    let mut cluster = Cluster::three().await;
    transfer(&cluster, 0, 1).await;
    let leader = cluster.leader().await;
    let others: Vec<_> = (0..3).filter(|node| *node != leader).collect();
    let before = cluster.nodes[leader]
        .ask("cluster_getCertificate", json!(["0x1"]))
        .await;
    // The restart clears all caches; the index of the block's entry is on disk.
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let after = cluster.nodes[others[0]]
        .call_until_leader("cluster_getCertificate", json!(["0x1"]))
        .await;
    assert_eq!(statement(&after), statement(&before));
    // Two of three members are enough for a certificate.
    cluster.nodes[others[0]].kill().await;
    transfer(&cluster, leader, 2).await;
    let two = cluster.nodes[leader]
        .ask("cluster_getCertificate", json!(["0x2"]))
        .await;
    assert_eq!(two["signatures"].as_array().unwrap().len(), 2);
}
