//! Tests what an operator sees of a node: its figures, and its log file.

use crate::harness::{SmallDisk, alone_with, eventually, run, skip};
use serde_json::{Value, json};
use std::fs;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

#[tokio::test]
async fn status_and_metrics_show_disk_branches_and_snapshots() {
    let dir = tempfile::tempdir().unwrap();
    let (_program, node) = alone_with(&[], dir.path(), &["--number", "7"]).await;
    for method in [
        "evm_snapshot",
        "evm_snapshot",
        "evm_snapshot",
        "branch_create",
        "branch_create",
    ] {
        node.ask(method, json!([])).await;
    }
    let url = format!("http://{}", node.rpc);
    let shown = run(dir.path(), ["status", "--url", &url, "--json"]).await;
    let row = &serde_json::from_str::<Value>(&shown.stdout).unwrap()[0];
    assert_eq!(
        ["firstBlock", "branches", "snapshots"].map(|key| row[key].as_u64()),
        [7, 2, 3].map(Some)
    );
    for key in ["usedBytes", "freeBytes"] {
        assert!(row["disk"][key].as_u64() > Some(4096), "{row}");
    }

    let table = run(dir.path(), ["status", "--url", &url]).await.stdout;
    let rows: Vec<Vec<&str>> = table
        .lines()
        .map(|line| line.split_whitespace().collect())
        .collect();
    assert_eq!(
        rows[0][6..],
        ["DISK", "FREE", "FIRST", "BRANCHES", "SNAPSHOTS"]
    );
    assert!(
        rows[1][6].ends_with("iB") && rows[1][8..] == ["7", "2", "3"],
        "{table}"
    );

    let (mut stream, mut page) = (TcpStream::connect(node.rpc).await.unwrap(), String::new());
    let request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    stream.read_to_string(&mut page).await.unwrap();
    for line in [
        "chain_first_block 7\n",
        "branches 2\n",
        "chain_snapshots 3\n",
        "branch_bytes ",
        "disk_used_bytes ",
        "disk_free_bytes ",
        "disk_low ",
    ] {
        assert!(page.contains(&format!("\npraline_{line}")), "{line}");
    }
}

#[tokio::test]
async fn a_moved_log_file_is_followed_by_a_new_one() {
    let dir = tempfile::tempdir().unwrap();
    let (log, moved) = (dir.path().join("node.log"), dir.path().join("node.log.1"));
    let (_program, node) = alone_with(&[], dir.path(), &["--log-file", "node.log"]).await;
    fs::rename(&log, &moved).unwrap();
    node.ask("eth_gasPrice", json!([])).await;
    let has_line = |path| fs::read_to_string(path).is_ok_and(|text| text.contains("eth_gasPrice"));
    assert!(eventually(async || has_line(&log)).await);
    assert!(!has_line(&moved));
}

#[tokio::test]
async fn a_node_warns_before_its_disk_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let Some(disk) = SmallDisk::mount(dir.path().join("small"), "40m") else {
        return skip("this user may not mount a small file system");
    };
    let (program, node) = alone_with(&[], &disk.0, &[]).await;
    let before = node.ask("cluster_status", json!([])).await["disk"].clone();
    assert_eq!(before["isLow"], false);
    let filler = usize::try_from(before["freeBytes"].as_u64().unwrap()).unwrap() - (6 << 20);
    fs::write(disk.0.join("filler"), vec![1; filler]).unwrap();
    let warns = async || program.stdout().contains("MiB of disk space left");
    assert!(eventually(warns).await, "{}", program.printed());
    node.ask("evm_mine", json!([])).await;
    let url = format!("http://{}", node.rpc);
    let shown = run(dir.path(), ["status", "--url", &url]).await.stdout;
    assert!(shown.contains("node1 is low on disk space"), "{shown}");
}

#[tokio::test]
async fn commands_find_a_member_of_their_config_while_the_first_one_is_down() {
    let mut cluster = crate::harness::Cluster::three().await;
    cluster.nodes[0].kill().await;
    cluster.nodes[1]
        .call_until_leader("evm_mine", json!([]))
        .await;
    for command in [
        "backup chain.backup",
        "chain create a",
        "snapshot list",
        "token list",
        "export chain.rlp",
    ] {
        let words = command.split(' ').chain(["--config", "cluster.toml"]);
        let ended = run(cluster.dir(), words).await;
        assert!(ended.status.success(), "{command}: {}", ended.stderr);
    }
    let chains = cluster.nodes[2].ask("chain_list", json!([])).await;
    assert_eq!(chains[0]["name"], "a");
}
