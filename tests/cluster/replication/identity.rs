//! Tests members whose data directory lost a part or was restored, clusters that were started separately, and members
//! that return after the membership has changed.

use crate::harness::{
    Cluster, Options, Program, alone, alone_with, assert_refused,
    chains::{backup, settle},
    eventually, free_ports, node_at, quantity, run, unpack,
};
use serde_json::{Value, json};
use std::{fs, path::Path, time::Duration};

const SINK: &str = "0x0000000000000000000000000000000000051d4e";

/// Starts a cluster with a short write timeout, so that refused writes fail fast.
async fn three() -> Cluster {
    Cluster::start(&Options {
        cluster: "write_timeout_ms = 4000",
        ..Options::default()
    })
    .await
}

/// Sends `count` payments of one wei, each acknowledged.
async fn pay(cluster: &Cluster, node: usize, count: u128) {
    let node = &cluster.nodes[node];
    let accounts = node.call_until_leader("eth_accounts", json!([])).await;
    let request = json!([{"from": accounts[0], "to": SINK, "value": "0x1", "gas": "0x5208"}]);
    for _ in 0..count {
        node.call_until_leader("eth_sendTransaction", request.clone())
            .await;
    }
}

/// Asserts that two nodes, one without its data, commit nothing before the third returns, and that no acknowledged
/// write is lost then.
async fn nothing_is_lost_when_the_others_return(cluster: &mut Cluster, alive: [usize; 2]) {
    // No server listens while the node restarts without its backup.
    let responds = eventually(async || {
        let call = cluster.nodes[alive[0]].call("eth_blockNumber", json!([]));
        let error = call.await.expect_err("one of the two has no vote");
        assert!(error.code().is_none() || error.finds_no_leader(), "{error}");
        error.code().is_some()
    });
    assert!(responds.await, "{}", cluster.printed());
    let third = 3 - alive[0] - alive[1];
    cluster.nodes[third].restart().await;
    for node in &cluster.nodes {
        // A node restarts when it discards its backup.
        let votes = eventually(async || {
            let votes = node.call("cluster_votes", json!([])).await;
            matches!(votes, Ok(Value::Bool(true)))
        });
        assert!(votes.await, "{} does not vote", node.name);
        assert_eq!(node.balance(SINK).await, 50, "{}", node.name);
    }
    cluster.agree().await;
}

/// Stops C while A and B acknowledge writes; then damages B with `lose`, and stops A.
async fn a_majority_with_a_gap(lose: impl AsyncFn(&Cluster, &Path)) {
    let mut cluster = three().await;
    pay(&cluster, 0, 10).await;
    let dir = tempfile::tempdir().unwrap();
    let ended = backup(&cluster, 0, dir.path(), "old.backup").await;
    assert!(ended.status.success(), "{}", ended.stderr);
    let file = dir.path().join("old.backup");
    cluster.nodes[2].kill().await;
    pay(&cluster, 0, 40).await;
    cluster.nodes[1].kill().await;
    lose(&cluster, &file).await;
    cluster.nodes[0].kill().await;
    for node in &mut cluster.nodes[1..] {
        node.restart().await;
    }
    nothing_is_lost_when_the_others_return(&mut cluster, [1, 2]).await;
}

#[tokio::test]
async fn a_member_without_its_log_does_not_vote_by_itself() {
    a_majority_with_a_gap(async |cluster, _| {
        fs::remove_dir_all(cluster.data(1).join("log")).unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_restored_member_of_a_running_cluster_gets_what_the_backup_lacks() {
    a_majority_with_a_gap(async |cluster, file| {
        fs::remove_dir_all(cluster.data(1)).unwrap();
        let file = file.display().to_string();
        let restore = [
            "restore",
            &file,
            "--config",
            "cluster.toml",
            "--node",
            "node2",
        ];
        let ended = crate::harness::run(cluster.dir(), restore).await;
        assert!(ended.status.success(), "{}", ended.stderr);
    })
    .await;
}

/// The copy records another member's votes, and lacks those that this member has cast.
#[tokio::test]
async fn a_directory_of_another_member_is_refused() {
    let mut cluster = three().await;
    pay(&cluster, 0, 5).await;
    for node in &mut cluster.nodes[1..] {
        node.kill().await;
    }
    fs::remove_dir_all(cluster.data(1)).unwrap();
    fs::create_dir(cluster.data(1)).unwrap();
    let copied = std::process::Command::new("cp")
        .arg("-r")
        .arg(cluster.data(2).join("."))
        .arg(cluster.data(1))
        .status();
    assert!(copied.unwrap().success());
    cluster.nodes[1].launch();
    let ended = cluster.nodes[1].ended().await;
    assert_eq!(ended.status.code(), Some(1), "{}", ended.stderr);
    assert!(
        ended.stderr.contains("is a copy of the directory of node3"),
        "{}",
        ended.stderr
    );
    // The remedy in the message works.
    fs::remove_dir_all(cluster.data(1)).unwrap();
    for node in [2, 1] {
        cluster.nodes[node].restart().await;
    }
    cluster.nodes[1].until_it_votes().await;
    cluster.agree().await;
}

fn parts(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

fn remove(path: &Path) {
    if path.is_dir() {
        fs::remove_dir_all(path).unwrap();
    } else {
        fs::remove_file(path).unwrap();
    }
}

#[tokio::test]
async fn each_part_of_a_members_directory_may_be_lost_alone() {
    let mut cluster = Cluster::start(&Options {
        // The log must be purged, so that it does not begin with the first block.
        storage: "snapshot_interval_entries = 10",
        ..Options::default()
    })
    .await;
    pay(&cluster, 0, 30).await;
    let all = parts(&cluster.data(1));
    assert!(all.len() >= 5, "{all:?}");
    let mut paid = 30;
    for part in all {
        cluster.nodes[1].kill().await;
        remove(&cluster.data(1).join(&part));
        pay(&cluster, 0, 1).await;
        paid += 1;
        cluster.nodes[1].restart().await;
        cluster.nodes[1].until_it_votes().await;
        assert_eq!(cluster.nodes[1].balance(SINK).await, paid, "without {part}");
        // Its vote counts, so one of the others can be stopped.
        let other = if cluster.leader().await == 0 { 2 } else { 0 };
        cluster.nodes[other].kill().await;
        pay(&cluster, 1, 1).await;
        paid += 1;
        cluster.nodes[other].restart().await;
        settle(&cluster).await;
        cluster.agree().await;
    }
}

#[tokio::test]
async fn a_new_cluster_waits_for_all_members_and_names_the_missing_ones() {
    let mut cluster = Cluster::planned(&Options {
        cluster: "write_timeout_ms = 700",
        ..Options::default()
    });
    cluster.nodes[0].launch();
    let program = cluster.nodes[0].program();
    program
        .until_printed("Waiting for node2 and node3", 1)
        .await;
    cluster.nodes[1].launch();
    let program = cluster.nodes[0].program();
    program.until_printed("Waiting for node3: ", 1).await;
    assert!(program.stdout().contains("--bootstrap-majority"));
    let call = cluster.nodes[0].call("evm_mine", json!([])).await;
    assert!(call.unwrap_err().finds_no_leader());
    cluster.nodes[2].launch();
    let program = cluster.nodes[0].program();
    program.until_printed("All needed members run", 1).await;
    cluster.nodes[2].until_listening().await;
    cluster.nodes[1]
        .call_until_leader("evm_mine", json!([]))
        .await;
    assert_eq!(cluster.agree().await["number"], "0x1");
}

/// A cluster was started without its third member, and its first one has lost its disk. Only the second one has the
/// chain.
#[tokio::test]
async fn two_empty_members_do_not_start_a_second_cluster() {
    let mut cluster = Cluster::planned(&Options {
        cluster: "write_timeout_ms = 4000",
        ..Options::default()
    });
    for node in &mut cluster.nodes[..2] {
        node.launch_with(&["--bootstrap-majority"]);
    }
    for node in &mut cluster.nodes[..2] {
        node.until_listening().await;
    }
    pay(&cluster, 0, 20).await;
    for node in &mut cluster.nodes[..2] {
        node.kill().await;
    }
    fs::remove_dir_all(cluster.data(0)).unwrap();
    cluster.nodes[0].restart().await;
    cluster.nodes[2].restart().await;
    let program = cluster.nodes[0].program();
    program.until_printed("Waiting for node2: ", 1).await;
    let call = cluster.nodes[0].call("evm_mine", json!([])).await;
    assert!(call.unwrap_err().finds_no_leader());
}

#[tokio::test]
async fn the_last_member_with_a_log_names_those_without_one() {
    for leader in [0, 1] {
        let mut cluster = Cluster::three().await;
        cluster.lead(leader).await;
        pay(&cluster, 0, 1).await;
        for lost in [2, 1] {
            cluster.nodes[lost].kill().await;
            fs::remove_dir_all(cluster.data(lost)).unwrap();
        }
        for (lost, names) in [(1, "node2"), (2, "node2 and node3")] {
            cluster.nodes[lost].restart().await;
            let line = format!("Waiting for the lost log of {names}: ");
            cluster.nodes[0].program().until_printed(&line, 1).await;
        }
        let status = cluster.nodes[0].ask("cluster_status", json!([])).await;
        assert_eq!(status["canWrite"], false, "{status}");
    }
}

/// Two clusters have the same config. A node of the second one starts at the address of a member of the first.
#[tokio::test]
async fn a_node_of_another_cluster_with_the_same_config_is_refused_by_name() {
    let mut cluster = three().await;
    pay(&cluster, 0, 5).await;
    let mut other = Cluster::planned(&Options::default());
    let file = "cluster.toml";
    fs::copy(cluster.dir().join(file), other.dir().join(file)).unwrap();
    for (node, original) in other.nodes.iter_mut().zip(&cluster.nodes) {
        node.reach(original.rpc);
    }
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    // The second cluster has more writes and later terms.
    let mut other = other.started().await;
    pay(&other, 0, 20).await;
    for node in &mut other.nodes {
        node.kill().await;
    }
    for node in &mut cluster.nodes[..2] {
        node.launch();
    }
    for node in &mut cluster.nodes[..2] {
        node.until_listening().await;
    }
    pay(&cluster, 0, 1).await;
    cluster.nodes[1].kill().await;
    other.nodes[1].restart().await;
    // Neither side has a majority, and each reports the reason.
    for node in [&cluster.nodes[0], &other.nodes[1]] {
        let error = node.call("evm_mine", json!([])).await.unwrap_err();
        assert!(error.finds_no_leader(), "{error}");
    }
    let program = cluster.nodes[0].program();
    let said = program.stderr() + &program.stdout();
    let message = "it belongs to another cluster, which was started separately";
    assert!(said.contains(message), "{said}");
    other.nodes[1].kill().await;
    cluster.nodes[1].restart().await;
    cluster.nodes[2].restart().await;
    for node in &cluster.nodes {
        assert_eq!(node.balance(SINK).await, 6, "{}", node.name);
    }
}

/// The members are 1, 2 and 4. Member 2 has lost its disk, and its config still has 1, 2 and 3.
#[tokio::test]
async fn an_initial_member_comes_back_with_its_first_config_after_members_have_changed() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/0.1.0");
    let mut cluster = Cluster::unpacked(&golden.join("changed.tar.gz"))
        .started()
        .await;
    pay(&cluster, 0, 3).await;
    cluster.nodes[1].kill().await;
    fs::remove_dir_all(cluster.data(1)).unwrap();
    cluster.nodes[1].configure("founders.toml");
    cluster.nodes[1].restart().await;
    cluster.nodes[1].until_it_votes().await;
    assert_eq!(cluster.nodes[1].balance(SINK).await, 3);
    cluster.nodes[0].kill().await;
    pay(&cluster, 1, 1).await;
    assert_eq!(cluster.nodes[2].balance(SINK).await, 4);
}

#[tokio::test]
async fn each_part_of_a_single_nodes_directory_may_be_lost_alone() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/0.1.0");
    let dir = || {
        let dir = tempfile::tempdir().unwrap();
        unpack(&golden.join("alone.tar.gz"), dir.path());
        dir
    };
    let kept: Value =
        serde_json::from_slice(&fs::read(dir().path().join("facts.json")).unwrap()).unwrap();
    let all = parts(&dir().path().join("data/node1"));
    // Without its key the node has another identity.
    for part in all.iter().filter(|part| *part != "node.key") {
        let dir = dir();
        remove(&dir.path().join("data/node1").join(part));
        let (program, node) = alone(&[], dir.path()).await;
        let head = node.head().await;
        assert_eq!(head["number"], "0x5", "without {part}");
        assert_eq!(head["hash"], kept["blocks"][5][0], "without {part}");
        let mined = tokio::time::timeout(Duration::from_mins(1), node.ask("evm_mine", json!([])));
        mined.await.unwrap();
        drop(program);
    }
}

/// Returns the directory of a single node of release 9bdc5ad, at block 5.
fn old_single_node() -> tempfile::TempDir {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/0.1.0");
    let dir = tempfile::tempdir().unwrap();
    unpack(&golden.join("alone.tar.gz"), dir.path());
    dir
}

#[tokio::test]
async fn mining_prices_and_accounts_may_change_from_start_to_start() {
    const UNLOCKED: &str = "0x00000000000000000000000000000000000000c1";
    let dir = old_single_node();
    let flags = [
        "-b",
        "3600",
        "-a",
        "12",
        "-l",
        "20000000",
        "--gas-price",
        "5",
        "-u",
        UNLOCKED,
    ];
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    assert!(program.stdout().contains("(continues at block 5)"));
    let ignored = fs::read_to_string(dir.path().join("data/node1/.gitignore")).unwrap();
    assert_eq!(ignored, "*\n");
    assert_eq!(node.ask("anvil_getAutomine", json!([])).await, false);
    assert_eq!(node.ask("anvil_getIntervalMining", json!([])).await, 3600);
    let accounts = node.ask("eth_accounts", json!([])).await;
    let accounts = accounts.as_array().unwrap();
    assert!(accounts.len() >= 12, "{accounts:?}");
    let new = accounts[11].as_str().unwrap();
    assert_eq!(node.balance(new).await, 10_000 * 10_u128.pow(18));
    let pay = json!([{"from": new, "to": SINK, "value": "0x1", "gas": "0x5208"}]);
    node.ask("eth_sendTransaction", pay.clone()).await;
    node.ask("evm_mine", json!([])).await;
    let head = node.head().await;
    assert_eq!(
        (&head["number"], quantity(&head["gasLimit"])),
        (&json!("0x6"), 20_000_000)
    );
    assert_eq!(node.balance(SINK).await, 1);
    program.signal("TERM");
    program.ended().await;

    // A start with the same flags keeps the settings that clients have changed since.
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    node.ask("evm_setAutomine", json!([true])).await;
    program.signal("TERM");
    program.ended().await;
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    assert_eq!(node.ask("anvil_getAutomine", json!([])).await, true);
    program.signal("TERM");
    program.ended().await;

    let (program, node) = alone_with(&[], dir.path(), &[]).await;
    assert_eq!(node.ask("anvil_getAutomine", json!([])).await, true);
    let accounts = node.ask("eth_accounts", json!([])).await;
    assert_eq!(accounts.as_array().unwrap().len(), 10, "{accounts}");
    node.call("eth_sendTransaction", pay).await.unwrap_err();
    node.ask("evm_mine", json!([])).await;
    assert_eq!(quantity(&node.head().await["gasLimit"]), 30_000_000);
    assert_eq!(node.balance(SINK).await, 1);
    program.kill().await;
}

/// A single node on the data of three must be refused, and must not wait for the others.
#[tokio::test]
async fn a_chain_keeps_its_number_of_nodes_from_start_to_start() {
    let dir = tempfile::tempdir().unwrap();
    for (data, nodes, others, remedy) in [
        ("one", "1", &["3"][..], "use `--nodes 1`"),
        ("three", "3", &["1", "5"], "use `--nodes 3`"),
        ("builtin", "", &["1", "3"], "leave out `--nodes`"),
    ] {
        let start = async |nodes: &str| {
            let port = free_ports(5);
            let text = port.to_string();
            let mut flags = vec!["--data-dir", data, "--port", &text];
            if !nodes.is_empty() {
                flags.extend(["--nodes", nodes]);
            }
            let mut program = Program::start(dir.path(), flags);
            program.until_printed("Listening on", 1).await;
            (program, node_at(&text))
        };
        let (program, node) = start(nodes).await;
        node.call_until_leader("evm_mine", json!([])).await;
        drop(program);
        let before = parts(&dir.path().join(data));
        for other in others {
            let args = ["--data-dir", data, "--port", "0", "--nodes", other];
            let ended = run(dir.path(), args).await;
            assert_refused(&ended, 1, &["keeps the nodes", remedy]);
        }
        assert_eq!(parts(&dir.path().join(data)), before);
        // Without the flag, the chain continues with the nodes that it has.
        let (program, node) = start("").await;
        node.call_until_leader("evm_mine", json!([])).await;
        assert_eq!(node.head().await["number"], "0x2", "{data}");
        drop(program);
    }
}

#[tokio::test]
async fn settings_that_define_the_chain_are_compared() {
    let dir = old_single_node();
    let start = ["--nodes", "1", "--data-dir", "data", "--port", "0"];
    for (flags, message) in [
        (
            ["--chain-id", "1337"],
            "with chain id 31337, and this command asks for 1337",
        ),
        (["--hardfork", "cancun"], "asks for cancun"),
    ] {
        let ended = run(dir.path(), start.iter().chain(&flags)).await;
        assert_eq!(ended.status.code(), Some(1), "{}", ended.stderr);
        assert!(ended.stderr.contains(message), "{}", ended.stderr);
    }
}

#[tokio::test]
async fn manual_mining_and_impersonation_may_change_from_start_to_start() {
    let dir = old_single_node();
    let flags = ["--no-mining", "--auto-impersonate"];
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    assert_eq!(node.ask("anvil_getAutomine", json!([])).await, false);
    node.ask("anvil_setBalance", json!([SINK, "0xde0b6b3a7640000"]))
        .await;
    let send = json!([{"from": SINK, "to": SINK, "gas": "0x5208"}]);
    node.ask("eth_sendTransaction", send).await;
    program.kill().await;
}

/// Copies of one config can be clusters of their own. A start with the chain of another one must not change the log, so
/// that the directory's own file works again.
#[tokio::test]
async fn the_chain_of_another_cluster_is_refused_before_the_log_is_changed() {
    let options = Options {
        storage: "snapshot_interval_entries = 10",
        ..Options::default()
    };
    let (mut own, mut other) = (
        Cluster::start(&options).await,
        Cluster::start(&options).await,
    );
    pay(&own, 0, 60).await;
    pay(&other, 0, 1).await;
    own.nodes[0].kill().await;
    other.nodes[0].stop().await;
    let chain = own.data(0).join("chain.redb");
    let kept = own.data(0).join("kept");
    fs::rename(&chain, &kept).unwrap();
    fs::copy(other.data(0).join("chain.redb"), &chain).unwrap();
    own.nodes[0].launch();
    let ended = own.nodes[0].ended().await;
    assert_refused(&ended, 1, &["belong to two clusters"]);
    fs::rename(&kept, &chain).unwrap();
    // Without its log, the member would have no vote here.
    own.nodes[1].kill().await;
    own.nodes[0].restart().await;
    own.nodes[0].until_it_votes().await;
    pay(&own, 0, 1).await;
    assert_eq!(own.nodes[0].balance(SINK).await, 61);
}

/// A copy of a directory may lack the small files.
#[tokio::test]
async fn a_chain_without_the_record_of_its_cluster_continues() {
    let dir = tempfile::tempdir().unwrap();
    for nodes in ["1", "3"] {
        let port = free_ports(3).to_string();
        let flags = ["--nodes", nodes, "--port", &port, "--data-dir", nodes];
        let start = async || {
            let mut program = Program::start(dir.path(), flags);
            let count = nodes.parse().unwrap();
            program.until_printed("Listening on", count).await;
            program
        };
        let program = start().await;
        let node = node_at(&port);
        node.call_until_leader("evm_mine", json!([])).await;
        program.signal("INT");
        program.ended().await;
        for member in fs::read_dir(dir.path().join(nodes)).unwrap() {
            let record = member.unwrap().path().join("cluster.json");
            if record.exists() {
                fs::remove_file(record).unwrap();
            }
        }
        let program = start().await;
        let node = node_at(&port);
        node.call_until_leader("evm_mine", json!([])).await;
        assert_eq!(node.head().await["number"], "0x2");
        drop(program);
    }
}

/// The others' directories have the chain spec with which the chain began.
#[tokio::test]
async fn a_lost_directory_of_a_chain_with_new_settings_is_made_again() {
    let dir = tempfile::tempdir().unwrap();
    let port = free_ports(3).to_string();
    let start = async |more: &[&str]| {
        let mut flags = vec!["--nodes", "3", "--port", &port, "--data-dir", "data"];
        flags.extend(more);
        let mut program = Program::start(dir.path(), flags);
        program.until_printed("Listening on", 3).await;
        node_at(&port)
            .call_until_leader("evm_mine", json!([]))
            .await;
        program
    };
    let limit = ["--gas-limit", "20000000"];
    for (more, loses_dir) in [(&[][..], false), (&limit, true), (&limit, false)] {
        if loses_dir {
            fs::remove_dir_all(dir.path().join("data/node1")).unwrap();
        }
        let program = start(more).await;
        program.signal("INT");
        program.ended().await;
    }
    let program = start(&limit).await;
    assert_eq!(node_at(&port).head().await["number"], "0x4");
    drop(program);
}
