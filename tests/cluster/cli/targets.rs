//! Tests that the commands which remove blocks name their target, and never guess between two.

use crate::harness::{
    Ended, Program, Running, assert_refused, free_ports, listening, network::Network, node_at,
    quantity,
};
use serde_json::{Value, json};
use std::{fs, path::Path, process::Command};

const RESTORE: &[&str] = &["baseline", "restore"];
const DELETE: &[&str] = &["chain", "delete", "mine"];
const REFRESH: &[&str] = &["fork", "refresh"];

/// Writes the default config of a directory, so that commands there find the node at this port.
fn point_commands_at(dir: &Path, port: u16) {
    let options = crate::harness::Options {
        nodes: 1,
        ..Default::default()
    };
    fs::create_dir_all(dir.join("chain-config")).unwrap();
    let config = crate::harness::config(&options, port);
    fs::write(dir.join("chain-config/cluster.toml"), config).unwrap();
}

async fn run_with(dir: &Path, words: &[&str], variable: &str) -> Ended {
    let environment = [("ETH_RPC_URL", variable)];
    Program::start_with(dir, words, &environment).ended().await
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

async fn height(port: u16) -> u128 {
    quantity(&node_at(port).head().await["number"])
}

#[tokio::test]
async fn each_one_stops_between_two_chains_and_otherwise_names_what_it_has_removed() {
    let [dir, commands] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let commands = commands.path();
    let mut network = Network::start(dir.path(), &[]).await;
    let fork = format!("--fork-url={}", network.url);
    let mut node = Running::start(dir.path(), 1, &[&fork, "--chains=7"]).await;
    point_commands_at(commands, node.port);
    let own = url(node.port);
    node.ask("chain_create", json!([{"name": "mine"}])).await;
    node.ask("baseline_save", json!([])).await;
    node.ask("anvil_mine", json!([3])).await;

    let stopped = format!("localhost:{}", free_ports(1));
    let replace = &["baseline", "save", "--replace"];
    for words in [RESTORE, DELETE, REFRESH, replace, &["baseline", "drop"]] {
        for other in [&*network.url, &stopped, "/tmp/anvil.ipc"] {
            let ended = run_with(commands, words, other).await;
            assert_refused(&ended, 1, &[&own, "ETH_RPC_URL", other, "--url"]);
        }
    }
    for words in [RESTORE, REFRESH] {
        let ended = run_with(commands, words, &format!("{own}/chain/7")).await;
        assert_refused(&ended, 1, &[&own, "/chain/7"]);
    }
    for other in [stopped.clone(), format!("http://{stopped}")] {
        let ended = run_with(commands, RESTORE, &format!("{other}/v2/KEY")).await;
        assert_refused(&ended, 1, &[&format!("{stopped}/…")]);
    }
    assert_eq!(height(node.port).await, 8);

    // The user's own choice wins.
    let named = [RESTORE, &["--url", &own]].concat();
    assert_eq!(
        run_with(commands, &named, &network.url).await.stdout,
        format!(
            "Restored the baseline of main, 7 at {own}\n  main: removed blocks 6 to 8\n  7: removed no blocks\n"
        )
    );
    node.ask("evm_mine", json!([])).await;
    let as_json = [RESTORE, &["--json"]].concat();
    let printed = run_with(commands, &as_json, "mainnet").await.stdout;
    let printed: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(printed["url"], own);
    assert_eq!(
        printed["removedBlocks"],
        json!([{"name": "main", "first": 6, "last": 6}])
    );

    // `praline chain create --env` prints such a variable.
    let ended = run_with(commands, DELETE, &format!("{own}/chain/mine")).await;
    let deleted = format!("Deleted the chain `mine` at {own}, with block 0\n");
    assert_eq!(ended.stdout, deleted, "{}", ended.stderr);

    node.ask("baseline_drop", json!([])).await;
    node.ask("anvil_mine", json!([2])).await;
    network.move_on().await;
    let socket = format!("ws://localhost:{}", node.port);
    let report = run_with(commands, REFRESH, &socket).await.stdout;
    let is_named = report.contains(&own) && report.contains("Gone: blocks 6 to 7");
    assert!(is_named, "{report}");
}

#[tokio::test]
async fn another_member_or_the_gateway_is_the_same_chain() {
    let [dir, commands] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let gateway = free_ports(1);
    let flags = [&format!("--gateway={gateway}"), "--allow-faults"];
    let mut node = Running::start(dir.path(), 3, &flags).await;
    point_commands_at(commands.path(), node.port);
    node.ask("baseline_save", json!([])).await;

    let restore_with = async |port: u16| {
        let first = node_at(node.port);
        first.call_until_leader("evm_mine", json!([])).await;
        let ended = run_with(commands.path(), RESTORE, &url(port)).await;
        assert!(ended.stdout.contains("removed block 1"), "{}", ended.stderr);
    };
    restore_with(gateway).await;
    restore_with(node.port + 2).await;
    let killed = json!(["node3"]);
    node_at(node.port).ask("cluster_kill", killed).await;
    restore_with(node.port + 2).await;
}

#[tokio::test]
async fn a_copy_of_the_data_directory_is_another_chain() {
    let [dir, commands] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let dir = dir.path();
    let mut node = Running::start(dir, 1, &["--data-dir=data"]).await;
    node.ask("baseline_save", json!([])).await;
    node.stop().await;
    let mut copy = Command::new("cp");
    copy.args(["-Rp", "data", "copy"]).current_dir(dir);
    assert!(copy.status().unwrap().success());

    let (_first, port) = listening(&[], dir, 1, &["--data-dir=data"], &[]).await;
    let (_second, other) = listening(&[], dir, 1, &["--data-dir=copy"], &[]).await;
    point_commands_at(commands.path(), port);
    let ended = run_with(commands.path(), RESTORE, &url(other)).await;
    assert_refused(&ended, 1, &[&url(port), &url(other)]);
}
