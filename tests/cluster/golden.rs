//! Tests that this program opens the data of earlier versions, returns the same results and continues the chain. Other
//! tests upgrade a cluster node by node.
//!
//! `golden/VERSION/` holds archives, each made by that version's program and never changed afterwards. The file `commit`
//! names its sources: `0.1.0` is a build close to release 9bdc5ad, `0.2.0` an early build of that version, `7da27606` its
//! release, `e1c40187` release 0.3.0, `b47044ed` release 0.4.0, `8b91eb54` release 0.5.0,
//! `3da00ee5` release 0.6.0, `d78b8b50` release 0.7.0, `1f354880` release 0.8.0, `04101697`
//! release 0.9.0, `ebb68ebf` release 0.10.0, and `ef0317a9` release 0.11.0.
//!
//! | archive | content |
//! |---|---|
//! | `three` | three members (one stopped, two killed): blocks, cheats, snapshots, a pool, an imported key; its backup and dump |
//! | `methods` | three members' logs after every RPC method that writes, without `chain.redb`: the whole log is executed again |
//! | `changed` | members 1, 2 and 4 after 4 was added and promoted and 3 removed; short logs behind checkpoints |
//! | `alone` | `praline --nodes 1 --data-dir data` |
//! | `fork` | a single node on a fork, between a snapshot and its revert; its facts file, dump and backup. Not in `0.1.0` |
//! | `tokens` | a single node with tokens, from `0.2.0` on |
//! | `chains` | a single node with named chains, and its backup, from `b47044ed` on |
//! | `amsterdam` | a single node on the final Amsterdam, with its backup and dump, from `b47044ed` on |
//! | `rare` | four single nodes with the kinds of entries that the others lack, from `ebb68ebf` on |
//! | `half-upgraded` | three members, of which one still has the data of 0.6.0, from `ebb68ebf` on |
//!
//! Each has `facts.json`, the results of its version. This makes them in a new directory that has the file `commit`:
//!
//! ```sh
//! PRALINE_GOLDEN=VERSION PRALINE_OLD=/path/to/praline cargo test --test cluster -- --ignored golden::make make_of_release
//! ```
//!
//! The tests named `…upgraded…` need the same variable, which may list several programs as `PATH` does; without it they
//! count as skipped.

mod amsterdam;
mod baseline;
mod chains;
mod fork;
mod formats;
mod habits;
mod identity;
mod keeper;
mod make;
mod policy;
mod pruned;
mod rare;
mod rolling;
mod rules;
mod silent;
mod suspended;
mod tokens;
mod variants;

use crate::harness::{
    Cluster, Connection, Ended, Node, Program, alone, assert_refused, chains::settle, free_ports,
    quantity, run,
};
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

const KEY: &str = "0x4242424242424242424242424242424242424242424242424242424242424242";
const RECIPIENT: &str = "0x00000000000000000000000000000000000000aa";
const LOADED: &str = "0x00000000000000000000000000000000000010ad";
const PAID: &str = "0x00000000000000000000000000000000bac00003";
/// The versions whose data is kept, oldest first.
const VERSIONS: [&str; 13] = [
    "0.1.0", "5780f8d", "0.2.0", "7da27606", "e1c40187", "b47044ed", "8b91eb54", "3da00ee5",
    "d78b8b50", "1f354880", "04101697", "ebb68ebf", "ef0317a9",
];

fn archive(version: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/cluster/golden")
        .join(version)
        .join(format!("{name}.tar.gz"))
}

/// Returns the command through which the harness starts the last release. Without it, the test
/// counts as skipped.
pub(crate) fn last_release() -> Option<Vec<String>> {
    let path = std::env::var("PRALINE_OLD").unwrap_or_default();
    if path.is_empty() {
        crate::harness::skip("PRALINE_OLD names no earlier version; scripts/old.sh builds it");
        return None;
    }
    // The harness passes the path of the current program as the first argument.
    let script = r#"shift; exec "$0" "$@""#;
    Some(["sh", "-c", script, &path].map(str::to_owned).to_vec())
}

/// Returns the program whose data is made, and the path of one of its archives.
fn release_to_record(name: &str) -> (Vec<String>, PathBuf) {
    let old = last_release().expect("PRALINE_OLD names the program");
    let version = std::env::var("PRALINE_GOLDEN").expect("PRALINE_GOLDEN names the directory");
    (old, archive(&version, name))
}

/// Returns a node's view of the chain, without the fields that differ between versions.
async fn facts(node: &Node) -> Value {
    let head = quantity(&node.head().await["number"]);
    let (mut blocks, mut contracts) = (Vec::new(), Vec::new());
    for number in 0..=head {
        let tag = json!([format!("{number:#x}"), false]);
        let block = node.ask("eth_getBlockByNumber", tag).await;
        for hash in block["transactions"].as_array().unwrap() {
            let hash = json!([hash]);
            let receipt = node.ask("eth_getTransactionReceipt", hash).await;
            let address = &receipt["contractAddress"];
            if !address.is_null() {
                let code = node.ask("eth_getCode", json!([address, "latest"])).await;
                let slot = json!([address, "0x0", "latest"]);
                let slot = node.ask("eth_getStorageAt", slot).await;
                contracts.push(json!([address, code, slot]));
            }
        }
        blocks.push(json!([block["hash"], block["stateRoot"]]));
    }
    let mut balances = Vec::new();
    for address in [RECIPIENT, PAID] {
        let at = json!([address, "latest"]);
        balances.push(node.ask("eth_getBalance", at).await);
    }
    let pool = node.ask("txpool_content", json!([])).await;
    let mut waiting = Vec::new();
    for queue in ["pending", "queued"] {
        for of_sender in pool[queue].as_object().unwrap().values() {
            let transactions = of_sender.as_object().unwrap().values();
            waiting.extend(transactions.map(|transaction| transaction["hash"].clone()));
        }
    }
    let note = node.ask("cluster_get", json!(["key"])).await["value"].clone();
    json!({"blocks": blocks, "contracts": contracts, "balances": balances, "waiting": waiting, "note": note})
}

/// Returns the facts of all nodes, which must be equal.
async fn common_facts(cluster: &Cluster) -> Value {
    settle(cluster).await;
    let mut first = None;
    for node in cluster.running() {
        let own = facts(node).await;
        let first = first.get_or_insert_with(|| own.clone());
        assert_eq!(&own, first, "{} has another chain", node.name);
    }
    first.expect("a node runs")
}

fn kept_facts(dir: &Path) -> Value {
    serde_json::from_slice(&fs::read(dir.join("facts.json")).unwrap()).unwrap()
}

/// Sends a payment, and checks it on all nodes.
async fn pay(cluster: &Cluster, from: &Value) {
    let to = "0x0000000000000000000000000000000000009a1d";
    for node in cluster.running() {
        let before = node.balance(to).await;
        let transaction = json!([{"from": from, "to": to, "value": "0x7", "gas": "0x5208"}]);
        node.ask("eth_sendTransaction", transaction).await;
        for other in cluster.running() {
            assert_eq!(other.balance(to).await, before + 7, "{}", other.name);
        }
    }
}

async fn imported_account(node: &Node) -> Value {
    let known = node.call("personal_importRawKey", json!([KEY, ""])).await;
    let address = "0x17c5185167401ed00cf5f5b2fc97d9bbfdb7d025";
    assert!(known.is_err() || known.is_ok_and(|imported| imported == address));
    let unlock = json!([address, "", 0]);
    assert_eq!(node.ask("personal_unlockAccount", unlock).await, true);
    json!(address)
}

#[tokio::test]
async fn a_cluster_of_an_earlier_version_opens_and_continues() {
    for version in VERSIONS {
        let mut cluster = Cluster::unpacked(&archive(version, "three"))
            .started()
            .await;
        let kept = kept_facts(cluster.dir());
        assert_eq!(common_facts(&cluster).await, kept, "{version}");
        let from = imported_account(&cluster.nodes[0]).await;
        cluster.nodes[1].ask("evm_setAutomine", json!([true])).await;
        pay(&cluster, &from).await;
        for node in &mut cluster.nodes {
            node.kill().await;
        }
        let cluster = cluster.started().await;
        pay(&cluster, &from).await;
        let reverted = cluster.nodes[2].ask("evm_revert", json!(["0x1"])).await;
        assert_eq!(reverted, true, "a snapshot of {version} is alive");
        let blocks = common_facts(&cluster).await["blocks"].clone();
        let blocks = blocks.as_array().unwrap();
        assert_eq!(
            blocks[..],
            kept["blocks"].as_array().unwrap()[..blocks.len()]
        );
        pay(&cluster, &from).await;
    }
}

#[tokio::test]
async fn every_entry_of_an_earlier_version_is_executed_to_the_same_chain() {
    for version in VERSIONS {
        let cluster = Cluster::unpacked(&archive(version, "methods"));
        let kept = kept_facts(cluster.dir());
        let cluster = cluster.started().await;
        assert_eq!(common_facts(&cluster).await, kept, "{version}");
    }
}

#[tokio::test]
async fn changed_members_of_an_earlier_version_continue() {
    for version in VERSIONS {
        let cluster = Cluster::unpacked(&archive(version, "changed"));
        let kept = kept_facts(cluster.dir());
        let names: Vec<_> = cluster
            .nodes
            .iter()
            .map(|node| node.name.as_str())
            .collect();
        assert_eq!(names, ["node1", "node2", "node4"]);
        let cluster = cluster.started().await;
        assert_eq!(common_facts(&cluster).await, kept, "{version}");
        let accounts = cluster.nodes[2].ask("eth_accounts", json!([])).await;
        pay(&cluster, &accounts[0]).await;
    }
}

#[tokio::test]
async fn a_single_node_of_an_earlier_version_continues() {
    for version in VERSIONS {
        let dir = unpack(&archive(version, "alone"));
        let kept = kept_facts(dir.path());
        let (program, node) = alone(&[], dir.path()).await;
        assert_eq!(facts(&node).await, kept, "{version}");
        node.ask("evm_mine", json!([])).await;
        drop(program);
    }
}

#[tokio::test]
async fn a_backup_and_a_dump_of_an_earlier_version_are_taken() {
    for version in VERSIONS {
        let cluster = Cluster::unpacked(&archive(version, "three"));
        let kept = kept_facts(cluster.dir());
        for node in 0..3 {
            fs::remove_dir_all(cluster.data(node)).unwrap();
        }
        let restore = ["restore", "chain.backup", "--config", "cluster.toml"];
        let ended = run(cluster.dir(), restore).await;
        assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
        let cluster = cluster.started().await;
        assert_eq!(common_facts(&cluster).await, kept, "{version}");

        let port = free_ports(1).to_string();
        let load = [
            "--nodes",
            "1",
            "--port",
            &port,
            "--load-state",
            "chain.json",
        ];
        let mut program = Program::start(cluster.dir(), load);
        program.until_printed("Listening on", 1).await;
        let address = format!("127.0.0.1:{port}").parse().unwrap();
        let mut connection = Connection::open(address).await.unwrap();
        let at = json!([PAID, "latest"]);
        let balance = connection.call("eth_getBalance", at).await.unwrap();
        assert_eq!(balance, kept["balances"][1]);
        program.kill().await;
    }
}

/// Returns the names, contents and times of all files below a directory.
fn snapshot(dir: &Path) -> Vec<(PathBuf, Vec<u8>, SystemTime)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(snapshot(&path));
        } else {
            let modified = fs::metadata(&path).unwrap().modified().unwrap();
            files.push((path.clone(), fs::read(path).unwrap(), modified));
        }
    }
    files.sort();
    files
}

#[tokio::test]
async fn a_directory_of_a_newer_version_is_refused_and_not_touched() {
    let dir = unpack(&archive("0.1.0", "alone"));
    let identity = dir.path().join("data/node1/cluster.json");
    let text = fs::read_to_string(&identity).unwrap();
    let mut newer: Value = serde_json::from_str(&text).unwrap();
    newer["format"] = json!(99);
    newer["clusterId"] = json!({"in": "another form"});
    fs::write(&identity, newer.to_string()).unwrap();
    // The directory of a member with a config has no key.
    fs::remove_file(dir.path().join("data/node1/node.key")).unwrap();
    let before = snapshot(dir.path());
    let start = ["--nodes", "1", "--data-dir", "data", "--port", "0"];
    let ended = run(dir.path(), start).await;
    assert_refused(&ended, 1, &["newer version", "format is 99"]);
    assert_eq!(snapshot(dir.path()), before);
}

fn unpack(archive: &Path) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    crate::harness::unpack(archive, dir.path());
    dir
}

async fn ended(through: &[String], dir: &Path, args: &[&str]) -> Ended {
    let ended = Program::start_through(through, dir, args, &[])
        .ended()
        .await;
    assert!(ended.status.success(), "{args:?}: {}", ended.stderr);
    ended
}
