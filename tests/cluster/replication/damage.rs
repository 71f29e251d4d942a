//! Tests damaged and full disks, and wrong keys: the affected node reports the error, and the others lose nothing.

use crate::harness::{
    Cluster, Options, SmallDisk, assert_refused, config, free_ports, identity, load::Load,
};
use serde_json::json;
use std::{
    fs,
    io::{Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path));
        } else {
            files.push(path);
        }
    }
    files
}

#[tokio::test]
async fn a_damaged_file_is_reported_and_the_others_lose_nothing() {
    let mut cluster = Cluster::three().await;
    let load = Load::start(&cluster, 6).await;
    load.more(100).await;
    let account = load.finish().await;
    let victim = cluster.follower().await;
    cluster.nodes[victim].kill().await;
    let databases: Vec<_> = files_below(&cluster.data(victim))
        .into_iter()
        .filter(|path| fs::metadata(path).unwrap().len() > 4096)
        .collect();
    assert!(
        !databases.is_empty(),
        "a node keeps its data in {}",
        cluster.data(victim).display()
    );
    for path in &databases {
        let mut file = fs::OpenOptions::new().write(true).open(path).unwrap();
        let length = file.metadata().unwrap().len();
        file.seek(SeekFrom::Start(0)).unwrap();
        file.write_all(&vec![0xa5; length as usize / 2]).unwrap();
    }
    cluster.nodes[victim].launch();
    let ended = cluster.nodes[victim].ended().await;
    let dir = cluster.data(victim).display().to_string();
    let shown = dir.rsplit('/').next().unwrap().to_owned();
    assert_refused(&ended, 1, &[&shown]);
    let load = Load::start(&cluster, 6).await;
    load.more(50).await;
    load.finish().await;
    for node in cluster.running() {
        for hash in account.acknowledged.values() {
            assert_eq!(
                node.ask("eth_getTransactionReceipt", json!([hash])).await["status"],
                "0x1"
            );
        }
    }
    cluster.agree().await;
}

#[tokio::test]
async fn a_node_whose_disk_is_full_stops_with_an_error_and_the_others_continue() {
    let mut cluster = Cluster::planned(&Options::default());
    let Some(disk) = SmallDisk::mount(cluster.dir().join("small"), "12m") else {
        crate::harness::skip("this user may not mount a small file system");
        return;
    };
    let small = disk.0.join("node3").display().to_string();
    cluster.nodes[0].launch();
    cluster.nodes[1].launch();
    cluster.nodes[2].launch_with(&["--data-dir", &small]);
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    cluster.nodes[0].head().await;
    let accounts = cluster.nodes[0].ask("eth_accounts", json!([])).await;
    let data = format!("0x{}", "5a".repeat(60_000));
    let mut hashes = Vec::new();
    for step in 0..400_usize {
        let request = json!([{"from": accounts[step % 10], "to": accounts[0], "data": data, "gas": "0x700000"}]);
        hashes.push(
            cluster.nodes[step % 2]
                .ask("eth_sendTransaction", request)
                .await,
        );
    }
    let ended = cluster.nodes[2].ended().await;
    assert_refused(&ended, 1, &["node3"]);
    for node in cluster.running() {
        for hash in &hashes {
            assert_eq!(
                node.ask("eth_getTransactionReceipt", json!([hash])).await["status"],
                "0x1"
            );
        }
    }
    cluster.agree().await;
    drop(disk);
}

/// Asserts that the first node has no connection to the third member.
async fn assert_third_is_cut_off(cluster: &Cluster) {
    let status = cluster.nodes[0].ask("cluster_status", json!([])).await;
    let third = status["members"]
        .as_array()
        .unwrap()
        .iter()
        .find(|member| member["name"] == "node3")
        .unwrap();
    assert_eq!(third["reachable"], false, "{status}");
}

#[tokio::test]
async fn a_member_with_a_wrong_key_is_refused() {
    let options = Options::default();
    let mut cluster = Cluster::planned(&options);
    cluster.nodes[0].launch_with(&["--bootstrap-majority"]);
    cluster.nodes[1].launch_with(&["--bootstrap-majority"]);
    // An attacker starts the third member with other keys.
    let honest = fs::read_to_string(cluster.dir().join("cluster.toml")).unwrap();
    let ((secret, public), (false_secret, false_public)) = (identity(2), identity(77));
    let stolen = honest
        .replace(&secret, &false_secret)
        .replace(&public, &false_public);
    fs::write(cluster.dir().join("stolen.toml"), stolen).unwrap();
    for node in &mut cluster.nodes[..2] {
        node.until_listening().await;
    }
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    let mut stranger = crate::harness::Program::start(
        cluster.dir(),
        [
            "node",
            "--config",
            "stolen.toml",
            "--node",
            "node3",
            "--data-dir",
            "stolen-data",
        ],
    );
    stranger.until_printed("Listening on", 1).await;
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    let error = cluster.nodes[2]
        .call("eth_blockNumber", json!([]))
        .await
        .expect_err("it is no member");
    assert!(error.finds_no_leader(), "{error}");
    assert_third_is_cut_off(&cluster).await;
    stranger.kill().await;
    cluster.nodes[2].restart().await;
    cluster.agree().await;
}

#[tokio::test]
async fn configs_that_contradict_each_other_do_not_meet() {
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[0].launch_with(&["--bootstrap-majority"]);
    cluster.nodes[1].launch_with(&["--bootstrap-majority"]);
    let honest = fs::read_to_string(cluster.dir().join("cluster.toml")).unwrap();
    fs::write(
        cluster.dir().join("other.toml"),
        honest.replace("chain_id = 31337", "chain_id = 1"),
    )
    .unwrap();
    for node in &mut cluster.nodes[..2] {
        node.until_listening().await;
    }
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    let other = crate::harness::Program::start(
        cluster.dir(),
        ["node", "--config", "other.toml", "--node", "node3"],
    );
    // The process may end or keep waiting, but it must not join this cluster.
    let _ = cluster.nodes[2].call("eth_blockNumber", json!([])).await;
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    assert_third_is_cut_off(&cluster).await;
    other.kill().await;
}

#[tokio::test]
async fn wrong_configs_name_file_line_and_key() {
    let options = Options::default();
    let good = config(&options, free_ports(6));
    let (secret, _) = identity(0);
    let (_, second) = identity(1);
    let cases: [(&str, String, &[&str]); 6] = [
        (
            "an unknown key",
            good.replace("chain_id = 31337", "chian_id = 1"),
            &["wrong.toml:7", "chian_id"],
        ),
        (
            "broken TOML",
            good.replace("[chain]", "[chain"),
            &["wrong.toml:6"],
        ),
        (
            "a value of the wrong type",
            good.replace("chain_id = 31337", "chain_id = \"one\""),
            &["wrong.toml:7", "chain_id"],
        ),
        (
            "a broken key",
            good.replace(&secret, "00ff"),
            &["wrong.toml", "secret_key"],
        ),
        (
            "keys that are no pair",
            good.replacen(&second, &identity(9).1, 1),
            &["wrong.toml"],
        ),
        (
            "two members of one name",
            good.replace("\"node2\"", "\"node1\""),
            &["wrong.toml", "node1"],
        ),
    ];
    let dir = tempfile::tempdir().unwrap();
    for (what, text, words) in cases {
        fs::write(dir.path().join("wrong.toml"), text).unwrap();
        let ended = crate::harness::run(
            dir.path(),
            ["node", "--config", "wrong.toml", "--node", "node1"],
        )
        .await;
        assert!(!ended.status.success(), "{what}");
        assert_refused(&ended, ended.status.code().unwrap_or_default(), words);
    }
    let ended = crate::harness::run(dir.path(), ["node", "--config", "absent.toml"]).await;
    assert!(!ended.status.success());
    assert!(ended.stderr.contains("absent.toml"), "{}", ended.stderr);
    fs::write(dir.path().join("good.toml"), &good).unwrap();
    let ended = crate::harness::run(
        dir.path(),
        ["node", "--config", "good.toml", "--node", "node9"],
    )
    .await;
    assert!(!ended.status.success());
    assert!(ended.stderr.contains("node9"), "{}", ended.stderr);
}
