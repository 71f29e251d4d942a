//! Tests the ways into a cluster: a generated config, the example's config, and `--gateway`.

use super::command_line::originals_config;
use crate::harness::{
    Program, Running, assert_refused, eventually, free_ports, network::DEV, node_at, quantity, run,
};
use serde_json::{Value, json};
use std::{fs, net::TcpListener, path::Path};

/// Writes a config with `praline init`, and returns its first port.
async fn init(dir: &Path, file: &str) -> u16 {
    let port = free_ports(6);
    let line = format!("init {file} --port {port} --peer-port {}", port + 3);
    let ended = run(dir, line.split(' ')).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    port
}

async fn start(dir: &Path, line: &str, port: u16) -> Running {
    Running::connect(Program::start(dir, line.split(' ')), port, 3).await
}

#[tokio::test]
async fn generated_configs_have_their_own_keys_and_chains() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for file in ["a.toml", "b.toml"] {
        let port = init(dir, file).await;
        let mut cluster = start(dir, &format!("--config {file}"), port).await;
        assert_eq!(cluster.ask("eth_blockNumber", json!([])).await, "0x0");
        cluster.ask("evm_mine", json!([])).await;
        cluster.stop().await;
    }

    let text = fs::read_to_string(dir.join("a.toml")).unwrap();
    assert!(text.lines().count() < 30, "{text}");
    assert_refused(&run(dir, ["init", "a.toml"]).await, 1, &["a.toml"]);
    assert_eq!(fs::read_to_string(dir.join("a.toml")).unwrap(), text);

    let mixed = run(dir, ["node", "-c", "b.toml", "--data-dir", ".praline-a"]).await;
    let ways = ["To start over", "in `.praline-a`", "To keep both"];
    assert_refused(&mixed, 1, &ways);
}

#[tokio::test]
async fn ports_that_cannot_work_are_refused_before_a_file_is_written() {
    let dir = tempfile::tempdir().unwrap();
    for (flags, reason) in [("--port 65534", "65535"), ("--peer-port 8547", "overlap")] {
        let ended = run(dir.path(), format!("init {flags}").split(' ')).await;
        assert_refused(&ended, 2, &[reason]);
    }
    assert_eq!(dir.path().read_dir().unwrap().count(), 0);
}

#[tokio::test]
async fn the_originals_clock_stays_in_2018_and_an_earlier_directory_keeps_the_real_one() {
    const YEAR_2019: u128 = 1_546_300_800;
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let port = free_ports(6);
    let config = originals_config(port);
    let earlier_config = config.replace("clock = \"genesis\"", "");

    for (text, data, has_real_clock, warns) in [
        (&config, "new", false, false),
        (&earlier_config, "earlier", true, false),
        (&config, "earlier", true, true),
    ] {
        fs::write(dir.join("ganache.toml"), text).unwrap();
        let mut cluster = start(dir, &format!("-c ganache.toml --data-dir {data}"), port).await;
        cluster.ask("evm_mine", json!([])).await;
        let head = cluster
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        assert_eq!(quantity(&head["timestamp"]) > YEAR_2019, has_real_clock);
        assert_eq!(cluster.stop().await.contains("keeps the real clock"), warns);
    }
}

#[tokio::test]
async fn a_follower_says_where_a_write_went_and_who_mined_it() {
    let dir = tempfile::tempdir().unwrap();
    let port = init(dir.path(), "lab.toml").await;
    let mut cluster = start(dir.path(), "--config lab.toml", port).await;
    cluster
        .ask("cluster_transferLeader", json!(["node2"]))
        .await;

    let payment = json!([{"from": DEV[0], "to": DEV[1]}]);
    cluster.nodes[1]
        .ask("eth_sendTransaction", payment.clone())
        .await;
    cluster.nodes[2].ask("eth_sendTransaction", payment).await;
    cluster.ask("eth_blockNumber", json!([])).await;

    let printed = cluster.stop().await;
    let forwards: Vec<_> = printed
        .lines()
        .filter(|line| line.contains("forwarded"))
        .collect();
    assert_eq!(forwards, ["node3 forwarded a write to node2 (leader)"]);
    assert_eq!(
        printed.matches("\n    Mined by: node2 (leader)\n").count(),
        2,
        "{printed}"
    );
}

#[tokio::test]
async fn the_gateway_of_one_process_survives_the_loss_of_each_node() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--gateway", "0", "--allow-faults", "--json"];
    let port = free_ports(3);
    let line = format!("--port {port} {}", flags.join(" "));
    let program = Program::start(dir.path(), line.split(' '));
    assert!(eventually(async || program.stdout().contains("\"listening\"")).await);

    let stdout = program.stdout();
    let started = stdout.lines().find(|line| line.contains("\"started\""));
    let started: Value = serde_json::from_str(started.unwrap()).unwrap();
    let (_, gateway_port) = started["gateway"]
        .as_str()
        .unwrap()
        .rsplit_once(':')
        .unwrap();
    let gateway_port: u16 = gateway_port.parse().unwrap();
    let gateway = node_at(gateway_port);

    for (number, lost) in (1..).zip(["node1", "node2", "node3"]) {
        let survivor = node_at(port + number % 3);
        survivor.ask("cluster_kill", json!([lost])).await;
        gateway.ask("evm_mine", json!([])).await;
        let head = gateway.ask("eth_blockNumber", json!([])).await;
        assert_eq!(quantity(&head), u128::from(number));
        survivor.ask("cluster_restart", json!([lost])).await;
    }
    let status = gateway.ask("cluster_status", json!([])).await;
    assert_eq!(status["gatewayPort"], gateway_port);
}

#[tokio::test]
async fn a_busy_port_of_the_gateway_is_refused_before_a_chain_begins() {
    let dir = tempfile::tempdir().unwrap();
    let busy = TcpListener::bind("127.0.0.1:0").unwrap();
    let busy_port = busy.local_addr().unwrap().port();
    let line = format!("--port 0 --data-dir chain --gateway {busy_port}");
    let ended = run(dir.path(), line.split(' ')).await;
    assert_refused(&ended, 2, &["--gateway", "choose another port"]);
    assert!(!dir.path().join("chain").exists());
}

#[tokio::test]
async fn a_tool_accepts_the_flags_of_nodes_that_its_help_leaves_out() {
    let dir = tempfile::tempdir().unwrap();
    for (command, is_listed) in [("node", true), ("status", false), ("gateway", false)] {
        let help = run(dir.path(), [command, "--help"]).await.stdout;
        assert_eq!(help.contains("--log-opcodes"), is_listed, "{help}");
        assert!(help.contains("--json"), "{help}");
    }
    let keys = run(dir.path(), ["keys", "--log-opcodes", "-vv"]).await;
    assert!(keys.stdout.starts_with("public_key = "), "{}", keys.stderr);
}

#[tokio::test]
async fn a_new_chain_of_base_names_the_precompiles_that_it_lacks() {
    let dir = tempfile::tempdir().unwrap();
    for (flags, warns) in [
        (["--network", "base"], true),
        (["--hardfork", "base:Cobalt"], true),
        (["--hardfork", "optimism:Isthmus"], false),
    ] {
        let printed = Running::start(dir.path(), 1, &flags).await.stop().await;
        assert_eq!(
            printed.contains("B20Factory, ActivationRegistry"),
            warns,
            "{printed}"
        );
    }
}
