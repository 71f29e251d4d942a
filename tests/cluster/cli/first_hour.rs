//! Tests the first steps of a new user: the output of a start, errors that name the remedy, and the end.

use crate::harness::{
    Cluster, Options, Program, assert_refused, eventually, free_ports, node_at, run,
};
use serde_json::json;
use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

#[tokio::test]
async fn a_first_start_has_no_warning_and_fits_one_screen() {
    let dir = tempfile::tempdir().unwrap();
    // A refused connection between nodes that are still starting must not be logged as a warning.
    for nodes in [3, 5, 3, 5, 3, 5] {
        let port = free_ports(nodes);
        let (count, port) = (nodes.to_string(), port.to_string());
        // Without `--nodes` the members are those of the built-in config, whose keys are public.
        let flags = if nodes == 3 {
            vec!["--port", &port]
        } else {
            vec!["--port", &port, "--nodes", &count]
        };
        let mut program = Program::start(dir.path(), flags);
        program
            .until_printed("Listening on", usize::from(nodes))
            .await;
        // A terminal does not get the sections from `Chain ID` to `Nodes`, nor the title `Wallet`,
        // and it gets one line of advice on connecting instead of two.
        let stdout = program.stdout();
        let for_scripts = stdout.lines().skip_while(|line| *line != "Chain ID");
        let for_scripts = for_scripts.take_while(|line| !line.starts_with("Chain ID:"));
        // A slow start names its steps before the banner.
        let banner = stdout.lines().skip_while(|line| line.ends_with('…'));
        // Only a binary of the `dev` profile says that it is slow.
        let (slow_build, banner): (Vec<_>, Vec<_>) =
            banner.partition(|line| line.starts_with("This build is for trying"));
        let is_dev = env!("PRALINE_BUILD_PROFILE") == "debug";
        assert_eq!(slow_build.len(), usize::from(is_dev), "{stdout}");
        let screen = banner.len() - for_scripts.count() - 4;
        assert!(screen <= 38 + usize::from(nodes), "{}", program.stdout());
        let url = format!("http://127.0.0.1:{port}");
        let status = run(dir.path(), ["status", "--url", &url]).await;
        assert_eq!(status.status.code(), Some(0), "{}", status.stderr);
        program.signal("INT");
        let ended = program.ended().await;
        assert_eq!((ended.status.code(), ended.stderr.as_str()), (Some(0), ""));
        assert!(!ended.stdout.contains("WARN"), "{}", ended.stdout);
        let mut lines = ended.stdout.lines();
        let data = lines.find_map(|line| line.strip_prefix("Data:")).unwrap();
        let (data, _) = data.split_once(" (removed at exit").unwrap();
        assert!(!Path::new(data.trim()).exists(), "{data} is still there");
    }
}

#[tokio::test]
async fn one_node_of_three_names_the_missing_members_at_once() {
    let mut cluster = Cluster::planned(&Options {
        cluster: "write_timeout_ms = 3000",
        ..Options::default()
    });
    cluster.nodes[0].launch();
    let program = cluster.nodes[0].program();
    program
        .until_printed("Waiting for node2 and node3", 1)
        .await;
    assert!(program.stdout().contains("in another terminal"));
    // The first node waits for the others up to the time limit of a write.
    let first = cluster.nodes[0].call("evm_mine", json!([])).await;
    assert_eq!(first.unwrap_err().code(), Some(-32002));
    let start = Instant::now();
    for method in ["eth_blockNumber", "evm_mine", "eth_gasPrice"] {
        let error = cluster.nodes[0].call(method, json!([])).await.unwrap_err();
        assert_eq!(error.code(), Some(-32002), "clients repeat {error}");
        let message = error.to_string();
        assert!(message.contains("waiting for node2 and node3"), "{error}");
        assert!(message.contains("Run `praline node --config"), "{error}");
    }
    assert!(start.elapsed() < Duration::from_secs(3), "each waited");
    for node in &mut cluster.nodes[1..] {
        node.launch();
    }
    cluster.nodes[0]
        .call_until_leader("evm_mine", json!([]))
        .await;
}

#[tokio::test]
async fn status_counts_all_members_and_names_the_flag_for_another_port() {
    let mut cluster = Cluster::planned(&Options::default());
    let status = ["status", "--config", "cluster.toml"];
    let ended = run(cluster.dir(), status).await;
    let remedy = "choose a node with `--url";
    assert_refused(&ended, 1, &["no node responds at", remedy]);
    cluster.nodes[0].launch();
    cluster.nodes[0].until_listening().await;
    let ended = run(cluster.dir(), status).await;
    assert_refused(&ended, 1, &["1 of 3 nodes respond and 3 are needed"]);
}

#[tokio::test]
async fn the_other_terminals_show_the_lost_member_and_the_leader() {
    let mut cluster = Cluster::three().await;
    let leader = cluster.leader().await;
    let gone = cluster.nodes[leader].name.clone();
    let other = (leader + 1) % 3;
    let program = cluster.nodes[other].program();
    program.until_printed(&format!("{gone} leads"), 1).await;
    cluster.nodes[leader].kill().await;
    let program = cluster.nodes[other].program();
    program.until_printed(&format!("{gone} is gone"), 1).await;
    let leads = |text: String| {
        let after = text.rsplit_once(" is gone").map(|(_, after)| after);
        after.is_some_and(|after| after.contains(" leads"))
    };
    let is_replaced = eventually(async || leads(program.stdout()));
    assert!(is_replaced.await, "{}", program.printed());
    cluster.nodes[leader].restart().await;
    let program = cluster.nodes[other].program();
    program.until_printed(&format!("{gone} is back"), 1).await;
}

#[tokio::test]
async fn a_removed_data_directory_ends_the_program_with_one_message() {
    let dir = tempfile::tempdir().unwrap();
    let port = free_ports(3).to_string();
    let flags = ["--nodes", "3", "--port", &port, "--data-dir", "data"];
    let mut program = Program::start(dir.path(), flags);
    program.until_printed("Listening on", 3).await;
    let data = dir.path().join("data");
    // A node may create a file during the removal.
    while data.exists() {
        let _ = fs::remove_dir_all(&data);
    }
    let ended = program.ended().await;
    assert_refused(&ended, 1, &["was removed"]);
    assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
    assert!(!ended.stdout.contains("ERROR"), "{}", ended.stdout);
}

#[tokio::test]
async fn a_port_in_use_is_an_error_with_a_remedy() {
    let cluster = Cluster::planned(&Options::default());
    let taken = std::net::TcpListener::bind(cluster.nodes[0].rpc).unwrap();
    let node = ["node", "--config", "cluster.toml", "--node", "node1"];
    let ended = run(cluster.dir(), node).await;
    assert_refused(&ended, 1, &["`rpc` address in the config"]);
    assert!(!ended.stderr.contains("--port"), "{}", ended.stderr);
    let port = taken.local_addr().unwrap().port().to_string();
    let ended = run(cluster.dir(), ["--nodes", "1", "--port", &port]).await;
    assert_refused(&ended, 1, &["with `--port`"]);
    let ended = run(cluster.dir(), ["node", "--port", "25100"]).await;
    assert_eq!(ended.status.code(), Some(2));
    let message = "is `rpc` of its `[[member]]` in the config";
    assert!(ended.stderr.contains(message), "{}", ended.stderr);
}

#[tokio::test]
async fn a_command_for_a_running_node_names_the_flag_for_another_port() {
    let dir = tempfile::tempdir().unwrap();
    let url = format!("http://127.0.0.1:{}", free_ports(1));
    for words in [
        &["backup", "--url", &url][..],
        &["export", "x", "--url", &url],
    ] {
        let ended = run(dir.path(), words).await;
        assert_refused(&ended, 1, &["name a running node with `--url"]);
    }
}

/// anvil takes 32 s for this.
#[tokio::test]
async fn thousands_of_blocks_are_mined_in_one_call_on_every_node() {
    let cluster = Cluster::three().await;
    cluster.nodes[1].ask("anvil_mine", json!(["0x1000"])).await;
    assert_eq!(cluster.agree().await["number"], "0x1000");
}

#[tokio::test]
async fn a_fourth_node_is_refused_with_the_names_of_the_running_ones() {
    let cluster = Cluster::three().await;
    let ended = run(cluster.dir(), ["node", "--config", "cluster.toml"]).await;
    assert_refused(&ended, 1, &["node1 is running, node2 is running"]);
}

/// A pipe without a reader holds the start between the opening of the port and the banner.
#[tokio::test]
async fn a_block_that_is_mined_before_the_banner_is_printed_after_it() {
    let dir = tempfile::tempdir().unwrap();
    let pipe = dir.path().join("config.json");
    let made = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(made.unwrap().success());
    let port = free_ports(1);
    let args = format!("--nodes 1 --ephemeral --port {port} --config-out config.json");
    let mut program = Program::start(dir.path(), args.split(' '));
    let node = node_at(port);
    assert!(eventually(async || node.call("evm_mine", json!([])).await.is_ok()).await);
    fs::read(pipe).unwrap();
    program.until_printed("    Block Number: 1", 1).await;
    let printed = program.stdout();
    let (_, after) = printed.split_once("Listening on").unwrap();
    assert!(after.contains("Block Number: 1"), "{printed}");
}
