//! Tests that this program opens the data of earlier versions, returns the same results and continues the chain. Other
//! tests upgrade a cluster node by node.
//!
//! `golden/VERSION/` holds archives, each made by that version's program and never changed afterwards. The file `commit`
//! names its sources: `0.1.0` is a build close to release 9bdc5ad, `0.2.0` an early build of that version, `7da27606` its
//! release, `e1c40187` release 0.3.0, `b47044ed` release 0.4.0, `8b91eb54` release 0.5.0,
//! `3da00ee5` release 0.6.0, `d78b8b50` release 0.7.0, `1f354880` release 0.8.0, and `04101697`
//! release 0.9.0.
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
mod chains;
mod fork;
mod formats;
mod habits;
mod identity;
mod keeper;
mod make;
mod policy;
mod pruned;
mod rules;
mod silent;
mod tokens;

use crate::harness::{
    CallError, Cluster, Connection, Ended, Node, Program, alone, assert_refused, chains::settle,
    free_ports, quantity, run,
};
use serde_json::{Value, json};
use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, SystemTime},
};

const KEY: &str = "0x4242424242424242424242424242424242424242424242424242424242424242";
const RECIPIENT: &str = "0x00000000000000000000000000000000000000aa";
const LOADED: &str = "0x00000000000000000000000000000000000010ad";
const PAID: &str = "0x00000000000000000000000000000000bac00003";
/// The versions whose data is kept, oldest first.
const VERSIONS: [&str; 11] = [
    "0.1.0", "5780f8d", "0.2.0", "7da27606", "e1c40187", "b47044ed", "8b91eb54", "3da00ee5",
    "d78b8b50", "1f354880", "04101697",
];

fn archive(version: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/cluster/golden")
        .join(version)
        .join(format!("{name}.tar.gz"))
}

/// Returns the commands through which the harness starts older versions.
fn old_programs() -> Vec<Vec<String>> {
    let paths = std::env::var("PRALINE_OLD").unwrap_or_default();
    if paths.is_empty() {
        crate::harness::skip("PRALINE_OLD names no earlier version; scripts/old.sh builds them");
    }
    // The harness passes the path of the current program as the first argument.
    let script = r#"shift; exec "$0" "$@""#;
    let through = |path| ["sh", "-c", script, path].map(str::to_owned).to_vec();
    paths.split_terminator(':').map(through).collect()
}

/// Returns the program whose data is made, and the path of one of its archives.
fn release_to_record(name: &str) -> (Vec<String>, PathBuf) {
    let old = old_programs().pop().expect("PRALINE_OLD names the program");
    let version = std::env::var("PRALINE_GOLDEN").expect("PRALINE_GOLDEN names the directory");
    (old, archive(&version, name))
}

/// Returns the older versions that have a flag, or those that lack it. Without any, the test counts as skipped.
pub(crate) async fn old_programs_by_flag(flag: &str, has_it: bool) -> Vec<Vec<String>> {
    let mut found = Vec::new();
    for old in old_programs() {
        if ended(&old, Path::new("."), &["--help"])
            .await
            .stdout
            .contains(flag)
            == has_it
        {
            found.push(old);
        }
    }
    if found.is_empty() {
        crate::harness::skip("PRALINE_OLD names no version that this test is about");
    }
    found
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
    for old in old_programs() {
        upgrade_node_by_node(&old).await;
    }
}

async fn upgrade_node_by_node(old: &[String]) {
    let (mut cluster, from) = old_cluster(old).await;
    // The builds that cannot fork cannot read permitted transactions either.
    let help = ended(old, cluster.dir(), &["--help"]).await.stdout;
    let is_first = !help.contains("--fork-facts");
    // Extensions came with the version that can prune.
    let has_extensions = help.contains("--keep-history");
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
        // Entries that the old version cannot read wait for the last upgrade.
        let write = json!([{"from": RECIPIENT, "to": PAID, "gas": "0x5208", "gasPrice": "0x0"}]);
        let sent = cluster.nodes[node]
            .call("eth_sendUnsignedTransaction", write)
            .await;
        let refused = |error: &CallError| error.to_string().contains("runs version 0.1.0");
        assert_eq!(
            is_first && node < 2,
            sent.as_ref().is_err_and(refused),
            "{sent:?}"
        );
        let is_one_entry = funds_all_or_none(&cluster, &cluster.nodes[node]).await;
        assert_eq!(
            is_one_entry,
            has_extensions || node == 2,
            "after the upgrade of node {node}"
        );
    }
}

/// Funds two accounts through an upgraded node, of which the second one overflows. Returns whether the first one stays
/// as it was on all nodes. That needs an extension, which no version before 0.3.0 can read.
async fn funds_all_or_none(cluster: &Cluster, through: &Node) -> bool {
    let (first, second) = (LOADED, "0x000000000000000000000000000000000000f011");
    let both = json!([first, second]);
    through
        .ask("tenderly_setBalance", json!([both, "0x5"]))
        .await;
    let most = format!("0x{}", "f".repeat(64));
    through.ask("anvil_setBalance", json!([second, most])).await;
    let added = through
        .call("tenderly_addBalance", json!([both, "0x1"]))
        .await;
    let error = added.unwrap_err().to_string();
    assert!(error.contains("would overflow"), "{error}");
    let balance = through.balance(first).await;
    assert!([5, 6].contains(&balance), "{balance}");
    for node in cluster.running() {
        assert_eq!(node.balance(first).await, balance, "{}", node.name);
    }
    balance == 5
}

/// Sends payments of one wei to any available node until it is stopped. Returns the numbers of acknowledged payments
/// and of those with an unknown outcome.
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
    for old in old_programs() {
        upgrade_under_load(&old).await;
    }
}

#[tokio::test]
async fn a_retry_in_a_partly_upgraded_cluster_has_no_second_effect() {
    for old in old_programs() {
        let (mut cluster, from) = old_cluster(&old).await;
        let version = cluster.nodes[0]
            .ask("web3_clientVersion", json!([]))
            .await
            .to_string();
        // Earlier versions ignore the key.
        if ["0.1.0", "0.2.0", "0.3.0"]
            .iter()
            .any(|unkeyed| version.contains(unkeyed))
        {
            continue;
        }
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
                let connection = crate::harness::Connection::open(cluster.nodes[node].rpc)
                    .await
                    .unwrap();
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
        // These are handovers between the versions, in both directions. A leader of 0.4.0 overlooks its queued
        // writes, so one clean round is enough.
        let round = async || {
            hands_over(&cluster, node).await
                && hands_over(&cluster, 2).await
                && hands_over(&cluster, node).await
        };
        let is_clean = crate::harness::eventually(round).await;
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
    let term = async || {
        cluster.nodes[node].ask("cluster_status", json!([])).await["term"]
            .as_u64()
            .unwrap()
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

#[tokio::test]
async fn an_empty_member_joins_members_of_the_other_version_while_a_cluster_is_upgraded() {
    for old in old_programs() {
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
