//! Tests the manual's guarantees for each kind of chain, after each operation on its cluster.

use super::at;
use crate::{
    harness::{
        Cluster, Connection, Node, Options,
        chains::backup,
        eventually,
        network::{FUNDED, Network},
        preloaded, run,
    },
    replication::one_url::http,
};
use serde_json::{Value, json};
use std::{fs, time::UNIX_EPOCH};

/// A contract that logs, and calls [`FUNDED`].
const CALLER: &str = "0x000000000000000000000000000000000000ca11";
const CALLER_CODE: &str = "0x5f5fa05f5f5f5f5f60aa5af100";
const CONFIG: &str = "[chains.configured]\nkeep_history = 100000";

/// The kinds of chains, each with the options of `chain_create` unless the config makes it.
fn kinds() -> [(&'static str, Option<Value>); 6] {
    [
        ("main", None),
        ("configured", None),
        ("on-demand", Some(json!({}))),
        ("asleep", Some(json!({"blockTime": 2}))),
        ("copied", Some(json!({"from": "on-demand"}))),
        ("forked", Some(json!({"fork": {"network": "net"}}))),
    ]
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Operation {
    Kill,
    RollingRestart,
    WipedDisk,
    Restore,
    ClockJump,
    NewLeader,
}

macro_rules! each_operation {
    ($($name:ident: $operation:ident,)+) => {$(
        #[tokio::test]
        async fn $name() {
            Box::pin(all_chains_survive(Operation::$operation)).await;
        }
    )+};
}

each_operation! {
    all_chains_survive_a_kill: Kill,
    all_chains_survive_a_rolling_restart: RollingRestart,
    all_chains_survive_a_wiped_disk: WipedDisk,
    all_chains_survive_a_restore: Restore,
    all_chains_survive_a_jump_of_the_clocks: ClockJump,
    all_chains_survive_a_new_member_as_leader: NewLeader,
}

/// A chain with a past.
struct Subject {
    name: &'static str,
    /// A transaction from before the hour that the cluster keeps, and one within it.
    transactions: [Value; 2],
    snapshot: Value,
    filter: Option<Value>,
    expected: Value,
}

async fn connect(node: &Node, name: &str) -> Connection {
    let path = if name == "main" {
        "/".to_owned()
    } else {
        format!("/chain/{name}")
    };
    at(node.rpc, &path).await
}

/// Returns a result or an error, so that one failure does not hide the others.
async fn outcome(chain: &mut Connection, method: &str, params: Value) -> Value {
    let result = chain.call(method, params).await;
    result.unwrap_or_else(|error| json!({"error": error.to_string()}))
}

/// Mines a transaction of the last dev account, and returns its hash.
async fn send(chain: &mut Connection) -> Value {
    let from = chain.ask("eth_accounts", json!([])).await[9].clone();
    let hash = outcome(
        chain,
        "eth_sendTransaction",
        json!([{"from": from, "to": CALLER, "gas": "0x20000"}]),
    )
    .await;
    chain.ask("evm_mine", json!([])).await;
    hash
}

async fn has_receipt(chain: &mut Connection, hash: &Value) -> bool {
    chain
        .ask("eth_getTransactionReceipt", json!([hash]))
        .await
        .is_object()
}

/// Returns what must stay the same.
async fn observe(chain: &mut Connection, [old, recent]: &[Value; 2]) -> Value {
    let accounts = chain.ask("eth_accounts", json!([])).await;
    let trace = outcome(
        chain,
        "debug_traceTransaction",
        json!([recent, {"tracer": "callTracer"}]),
    )
    .await;
    json!({
        "signature": outcome(chain, "eth_sign", json!([accounts[0], "0x01"])).await,
        "accounts": accounts,
        "instance": chain.ask("hardhat_metadata", json!([])).await["instanceId"],
        "old receipt": has_receipt(chain, old).await,
        "recent receipt": has_receipt(chain, recent).await,
        "inner call": trace["calls"][0]["to"],
    })
}

async fn make_past(chain: &mut Connection, is_pruned: bool) -> [Value; 2] {
    chain
        .ask("anvil_setCode", json!([CALLER, CALLER_CODE]))
        .await;
    let old = send(chain).await;
    chain.ask("anvil_mine", json!([25, 200])).await;
    assert!(eventually(async || has_receipt(chain, &old).await != is_pruned).await);
    [old, send(chain).await]
}

async fn subjects(cluster: &mut Cluster) -> Vec<Subject> {
    let (node, mut subjects) = (&cluster.nodes[0], Vec::<Subject>::new());
    assert!(eventually(async || node.ask("chain_list", json!([])).await != json!([])).await);
    for (name, options) in kinds() {
        let source = subjects.iter().find(|other| {
            options
                .as_ref()
                .is_some_and(|options| options["from"] == other.name)
        });
        if let Some(mut options) = options {
            options["name"] = name.into();
            node.ask("chain_create", json!([options])).await;
        }
        let mut chain = connect(node, name).await;
        let transactions = match source {
            Some(source) => source.transactions.clone(),
            None => make_past(&mut chain, name != "configured").await,
        };
        let mut expected = observe(&mut chain, &transactions).await;
        assert!(expected["signature"].is_string(), "{name}: {expected}");
        expected["inner call"] = FUNDED.into();
        expected["recent receipt"] = true.into();
        expected["old receipt"] = (name == "configured").into();
        // The block of a snapshot is never pruned.
        chain.ask("evm_mine", json!([])).await;
        let snapshot = chain.ask("evm_snapshot", json!([])).await;
        subjects.push(Subject {
            name,
            transactions,
            snapshot,
            filter: None,
            expected,
        });
    }
    // All chains on demand sleep after this, and a filter wakes all but one.
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    start(cluster).await;
    for subject in subjects
        .iter_mut()
        .filter(|subject| subject.name != "asleep")
    {
        let mut chain = connect(&cluster.nodes[0], subject.name).await;
        subject.filter = Some(
            chain
                .ask("eth_newFilter", json!([{"address": CALLER}]))
                .await,
        );
        send(&mut chain).await;
    }
    subjects
}

/// Starts the nodes that do not run, and waits until all are ready.
async fn start(cluster: &mut Cluster) {
    for node in cluster.nodes.iter_mut().filter(|node| !node.is_running()) {
        node.launch_with(&["--mnemonic-random"]);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
        node.until_it_votes().await;
        node.head().await;
        assert!(eventually(async || http(node, "/readyz", "", "").await.0 == 200).await);
    }
    cluster.until_settings_are_logged().await;
}

/// Performs an operation, and returns the node that it has affected most, which then leads.
async fn perform(operation: Operation, cluster: &mut Cluster) -> usize {
    let mut affected = cluster.leader().await;
    match operation {
        Operation::Kill => cluster.nodes[affected].kill().await,
        Operation::RollingRestart => {
            for node in 0..3 {
                cluster.nodes[node].stop().await;
                start(cluster).await;
            }
        }
        Operation::WipedDisk => {
            cluster.nodes[affected].kill().await;
            fs::remove_dir_all(cluster.data(affected)).unwrap();
        }
        Operation::Restore => {
            let saved = backup(
                cluster,
                cluster.follower().await,
                cluster.dir(),
                "all.backup",
            )
            .await;
            assert!(saved.status.success(), "{saved:?}");
            for node in 0..3 {
                cluster.nodes[node].kill().await;
                fs::remove_dir_all(cluster.data(node)).unwrap();
            }
            // The backup knows the configured chain and its history.
            cluster.edit_config(|config| config.replace(CONFIG, ""));
            let restored = run(
                cluster.dir(),
                ["restore", "all.backup", "--config=cluster.toml"],
            )
            .await;
            assert!(restored.status.success(), "{restored:?}");
        }
        Operation::ClockJump => {
            let next = cluster.dir().join("clock.next");
            fs::write(&next, (30 * 86_400).to_string()).unwrap();
            fs::rename(next, cluster.dir().join("clock")).unwrap();
        }
        Operation::NewLeader => affected = cluster.add_bare_voter("node4").await,
    }
    start(cluster).await;
    cluster.lead(affected).await;
    if operation == Operation::ClockJump {
        until_time_has_jumped(&cluster.nodes[affected]).await;
    }
    affected
}

/// A leader keeps the old time until it has heard that most clocks agree with its own.
async fn until_time_has_jumped(leader: &Node) {
    let tomorrow = UNIX_EPOCH.elapsed().unwrap().as_secs() + 86_400;
    let has_jumped = async || {
        leader.ask("evm_mine", json!([])).await;
        let head = leader
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        let timestamp = head["timestamp"].as_str().unwrap();
        u64::from_str_radix(&timestamp[2..], 16).unwrap() > tomorrow
    };
    assert!(eventually(has_jumped).await);
}

/// Returns the guarantees that a chain has broken.
async fn broken(subject: &Subject, node: &Node, operation: Operation) -> Vec<String> {
    let (mut chain, mut expected) = (connect(node, subject.name).await, subject.expected.clone());
    let mut changes = Value::Null;
    if let Some(filter) = &subject.filter {
        changes = outcome(&mut chain, "eth_getFilterChanges", json!([filter])).await;
    }
    // The leader prunes between writes.
    let sent = send(&mut chain).await;
    let mut is_warned = true;
    if operation == Operation::ClockJump && subject.name != "configured" {
        let name = if subject.name == "main" {
            "\"".to_owned()
        } else {
            format!("`{}`: ", subject.name)
        };
        let has_decided = async || {
            let status = node.ask("cluster_status", json!([])).await.to_string();
            status.contains(&format!("{name}the chain's time jumps"))
                || !has_receipt(&mut chain, &subject.transactions[1]).await
        };
        is_warned = eventually(has_decided).await;
    }
    let mut found = observe(&mut chain, &subject.transactions).await;
    let mut compare =
        |what: &str, own: Value, wanted: Value| (found[what], expected[what]) = (own, wanted);
    let has_filter = subject.filter.is_some() && operation != Operation::Restore;
    compare(
        "filter",
        json!(changes.as_array().map(Vec::len)),
        json!(has_filter.then_some(1)),
    );
    compare("warning", is_warned.into(), true.into());
    compare("transaction", sent["error"].clone(), Value::Null);
    compare(
        "snapshot",
        outcome(&mut chain, "evm_revert", json!([subject.snapshot])).await,
        true.into(),
    );
    chain.ask("anvil_reset", json!([])).await;
    let reset = observe(&mut chain, &subject.transactions).await;
    compare(
        "accounts after a reset",
        reset["accounts"].clone(),
        subject.expected["accounts"].clone(),
    );
    compare(
        "new instance after a reset",
        (reset["instance"] != subject.expected["instance"]).into(),
        true.into(),
    );
    let is_deleted = node
        .call("chain_delete", json!([subject.name]))
        .await
        .is_ok();
    compare(
        "protection",
        (!is_deleted).into(),
        ["main", "configured"].contains(&subject.name).into(),
    );
    let all = expected.as_object().unwrap().iter();
    all.filter(|(what, wanted)| found[*what] != **wanted)
        .map(|(what, wanted)| {
            format!(
                "{}, {what}: {} instead of {wanted}",
                subject.name, found[what]
            )
        })
        .collect()
}

async fn all_chains_survive(operation: Operation) {
    let mut cluster = Cluster::planned(&Options {
        storage: "keep_history = \"1h\"\nsnapshot_interval_entries = 50",
        ..Options::default()
    });
    let network = Network::start(cluster.dir(), &[]).await;
    cluster.extend_config("[server]\nanonymous = 'cheat'");
    cluster.extend_config(&format!("[networks]\nnet = \"{}\"\n{CONFIG}", network.url));
    if operation == Operation::ClockJump {
        let Some(library) = preloaded("replication/clock_steps.c", cluster.dir()) else {
            return;
        };
        for node in &mut cluster.nodes {
            node.start_through(&[
                "env",
                &format!("LD_PRELOAD={}", library.display()),
                "CLOCK_STEP_FILE=clock",
            ]);
        }
    }
    start(&mut cluster).await;
    let token = json!([{"name": "ci", "role": "cheat", "only": ["on-*"]}]);
    cluster.nodes[0].ask("cluster_createToken", token).await;
    let subjects = subjects(&mut cluster).await;
    let affected = perform(operation, &mut cluster).await;
    let (node, mut failures) = (&cluster.nodes[affected], Vec::new());
    for subject in &subjects {
        failures.extend(broken(subject, node, operation).await);
    }
    assert!(failures.is_empty(), "after {operation:?}: {failures:#?}");
    assert_eq!(
        node.ask("cluster_tokens", json!([])).await[0]["only"],
        json!(["on-*"])
    );
}
