//! Tests `praline backup` and `praline restore`: all nodes write the same file, and new clusters start from it.

use crate::harness::{
    Cluster, Program, assert_refused,
    chains::{backup, populate, read_all, settle, twin},
    free_ports, run,
};
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Creates two contracts, reverts both and creates one again, while one node restarts and keeps their codes.
async fn half_forgotten(cluster: &mut Cluster) {
    let accounts = cluster.nodes[0].ask("eth_accounts", json!([])).await;
    // The code `00`, by PUSH1 1 PUSH1 0 RETURN.
    let deploy = json!([{"from": accounts[2], "data": "0x60016000f3"}]);
    let snapshot = cluster.nodes[0].ask("evm_snapshot", json!([])).await;
    cluster.nodes[0]
        .ask("eth_sendTransaction", deploy.clone())
        .await;
    // The code `0000`, which is not created again.
    let other = json!([{"from": accounts[2], "data": "0x60026000f3"}]);
    cluster.nodes[1].ask("eth_sendTransaction", other).await;
    cluster.nodes[2].stop().await;
    cluster.nodes[2].restart().await;
    let reverted = cluster.nodes[0].ask("evm_revert", json!([snapshot])).await;
    assert_eq!(reverted, true);
    settle(cluster).await;
    cluster.nodes[0].ask("eth_sendTransaction", deploy).await;
}

fn backups(dir: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = files
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "backup")
        })
        .collect();
    files.sort();
    files
}

#[tokio::test]
async fn a_path_with_a_final_slash_is_a_directory_that_is_made() {
    let (cluster, dir) = (Cluster::three().await, tempfile::tempdir().unwrap());
    let ended = backup(&cluster, 0, dir.path(), "daily/backups/").await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    assert_eq!(backups(&dir.path().join("daily/backups")).len(), 1);
}

#[tokio::test]
async fn all_nodes_give_the_same_file_and_a_cluster_restored_from_it_responds_the_same() {
    let mut cluster = Cluster::three().await;
    half_forgotten(&mut cluster).await;
    populate(&cluster).await;
    settle(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    for node in 0..3 {
        let ended = backup(&cluster, node, dir.path(), ".").await;
        assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
        assert!(ended.stdout.contains("Saving"), "{}", ended.stdout);
    }
    // The hash is in the name, so all three names are equal.
    let files = backups(dir.path());
    assert_eq!(files.len(), 1, "{files:?}");
    let file = files[0].display().to_string();
    let name = files[0].file_stem().unwrap().to_str().unwrap();
    let hash = alloy::hex::encode(&fs::read(&files[0]).unwrap()[..]);
    assert_eq!(name, format!("praline-{}", &hash[hash.len() - 64..][..16]));
    let expected = read_all(&cluster, 0).await;
    let certificate = cluster.nodes[0]
        .ask("cluster_getCertificate", json!(["0x3"]))
        .await;

    let mut restored = twin();
    let restore = ["restore", &file, "--config", "cluster.toml"];
    let ended = run(restored.dir(), restore).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    assert!(ended.stdout.contains("Restored"), "{}", ended.stdout);
    // A restore does not change a directory with a chain.
    let again = run(restored.dir(), restore).await;
    assert_refused(&again, 1, &["holds a chain already"]);
    // The third member starts later, without data.
    fs::remove_dir_all(restored.data(2)).unwrap();
    for node in &mut restored.nodes[..2] {
        node.launch_with(&["--bootstrap-majority"]);
    }
    for node in &mut restored.nodes[..2] {
        node.until_listening().await;
    }
    assert_eq!(read_all(&restored, 0).await, expected);
    assert_eq!(read_all(&restored, 1).await, expected);
    restored.nodes[2].launch();
    restored.nodes[2].until_listening().await;
    restored.nodes[2].until_it_votes().await;
    assert_eq!(read_all(&restored, 2).await, expected);
    // The entries of the log keep their numbers.
    let again = restored.nodes[2]
        .call_until_leader("cluster_getCertificate", json!(["0x3"]))
        .await;
    assert_eq!(again["index"], certificate["index"]);

    // Both chains continue in the same way: with the pending transaction, then from the first snapshot.
    for cluster in [&cluster, &restored] {
        cluster.nodes[1].ask("evm_setAutomine", json!([true])).await;
        let mine = json!([{"timestamp": 2_000_000_000}]);
        cluster.nodes[1].ask("evm_mine", mine).await;
    }
    assert_eq!(restored.agree().await, cluster.agree().await);
    for cluster in [&cluster, &restored] {
        let id = cluster.nodes[0].ask("evm_snapshot", json!([])).await;
        assert_eq!(id, "0x5", "snapshots keep their numbers");
        let reverted = cluster.nodes[2].ask("evm_revert", json!(["0x2"])).await;
        assert_eq!(reverted, true);
    }
    assert_eq!(restored.agree().await, cluster.agree().await);
    assert_eq!(restored.agree().await["number"], "0x7");
    // They stay equal over a restart.
    for cluster in [&mut cluster, &mut restored] {
        cluster.nodes[0].kill().await;
        cluster.nodes[0].restart().await;
    }
    assert_eq!(restored.agree().await, cluster.agree().await);
}

#[tokio::test]
async fn a_cut_or_changed_file_and_a_wrong_config_are_refused_and_nothing_is_made() {
    let cluster = Cluster::three().await;
    populate(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let ended = backup(&cluster, 1, dir.path(), "seed.backup").await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    let ended = backup(&cluster, 1, dir.path(), "seed.backup").await;
    assert_refused(&ended, 1, &["`seed.backup` exists"]);
    let whole = fs::read(dir.path().join("seed.backup")).unwrap();
    let target = twin();
    let restore = async |bytes: &[u8]| {
        fs::write(target.dir().join("bad.backup"), bytes).unwrap();
        let restore = ["restore", "bad.backup", "--config", "cluster.toml"];
        let ended = run(target.dir(), restore).await;
        assert!(!target.data(0).join("chain.redb").exists());
        ended
    };
    for length in [10, whole.len() / 2, whole.len() - 1] {
        let ended = restore(&whole[..length]).await;
        assert_refused(&ended, 1, &["`bad.backup`"]);
    }
    for at in [30, whole.len() / 2, whole.len() - 5] {
        let mut changed = whole.clone();
        changed[at] ^= 4;
        let ended = restore(&changed).await;
        assert_refused(&ended, 1, &["the backup was changed"]);
    }
    let config = target.dir().join("cluster.toml");
    let text = fs::read_to_string(&config).unwrap();
    let other = text.replace("chain_id = 31337", "chain_id = 5");
    assert_ne!(other, text);
    fs::write(&config, other).unwrap();
    let words = ["was made with chain id 31337", "ask for the same"];
    assert_refused(&restore(&whole).await, 1, &words);
}

/// The machine stops while the second of three directories is written.
#[tokio::test]
async fn no_node_starts_from_half_a_backup_and_the_same_command_restores_all_of_it() {
    let cluster = Cluster::three().await;
    populate(&cluster).await;
    let mut target = twin();
    let ended = backup(&cluster, 0, target.dir(), "seed.backup").await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    let restore = ["restore", "seed.backup", "--config", "cluster.toml"];
    let restoring = Program::start(target.dir(), restore);
    while !target.data(1).join("chain.redb").exists() {
        tokio::time::sleep(Duration::from_micros(100)).await;
    }
    restoring.kill().await;
    let last = target.data(2).join("cluster.json");
    assert!(!last.exists(), "the restoration was complete");

    let node = ["node", "--config", "cluster.toml", "--node", "node1"];
    let ended = run(target.dir(), node).await;
    assert_refused(&ended, 1, &["was not restored completely"]);
    let ended = run(target.dir(), restore).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    for node in &mut target.nodes {
        node.launch();
    }
    for node in &mut target.nodes {
        node.until_listening().await;
    }
    assert_eq!(target.agree().await, cluster.agree().await);
}

#[tokio::test]
async fn twenty_clusters_start_from_one_file() {
    const CLUSTERS: usize = 20;
    let cluster = Cluster::three().await;
    populate(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let ended = backup(&cluster, 0, dir.path(), "seed.backup").await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    fs::copy(
        cluster.dir().join("cluster.toml"),
        dir.path().join("cluster.toml"),
    )
    .unwrap();
    let head = cluster.agree().await;
    let timestamp = cluster.nodes[0]
        .ask("eth_getBlockByNumber", json!(["0x0", false]))
        .await["timestamp"]
        .clone();
    assert_ne!(timestamp, "0x0");
    let port = free_ports(CLUSTERS as u16);
    let mut programs = Vec::new();
    let mut restored_ms = Vec::new();
    for number in 0..CLUSTERS {
        let data = format!("c{number}");
        let start = Instant::now();
        // The last cluster is restored and started by one command.
        if number >= CLUSTERS / 2 {
            let port = (port + number as u16).to_string();
            let args = ["--nodes", "1", "--restore", "seed.backup", "--port", &port];
            programs.push(Program::start(dir.path(), args));
            continue;
        }
        let restore = [
            "restore",
            "seed.backup",
            "--nodes",
            "1",
            "--data-dir",
            &data,
        ];
        let ended = run(dir.path(), restore).await;
        restored_ms.push(start.elapsed().as_millis());
        assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
        let port = (port + number as u16).to_string();
        let args = ["--nodes", "1", "--data-dir", &data, "--port", &port];
        programs.push(Program::start(dir.path(), args));
    }
    restored_ms.sort_unstable();
    eprintln!(
        "restored in {} ms (median), {} ms (max)",
        restored_ms[restored_ms.len() / 2],
        restored_ms[restored_ms.len() - 1]
    );
    for (number, program) in programs.iter_mut().enumerate() {
        program.until_printed("Listening on", 1).await;
        let address = format!("127.0.0.1:{}", port + number as u16)
            .parse()
            .unwrap();
        let mut connection = crate::harness::Connection::open(address).await.unwrap();
        let block = connection
            .call("eth_getBlockByNumber", json!(["latest", true]))
            .await
            .unwrap();
        assert_eq!(block, head);
        connection.call("evm_mine", json!([])).await.unwrap();
    }
    for program in programs {
        program.kill().await;
    }
}

#[tokio::test]
async fn web_pages_get_no_backup_and_programs_do() {
    let cluster = Cluster::three().await;
    let address = cluster.nodes[0].rpc;
    let get = async |headers: &str| {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
        let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
        let request = format!("GET /backup HTTP/1.1\r\nConnection: close\r\n{headers}\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).await.unwrap();
        String::from_utf8_lossy(&response).into_owned()
    };
    let own = format!("Host: {address}\r\n");
    let from_page = format!("{own}Origin: http://localhost:3000\r\n");
    let rebound = "Host: rebound.example:8545\r\n";
    for headers in [&*from_page, rebound] {
        let refused = get(headers).await;
        assert!(refused.starts_with("HTTP/1.1 403"), "{refused}");
    }
    for headers in [&*own, "Host: localhost\r\n"] {
        let given = get(headers).await;
        assert!(given.starts_with("HTTP/1.1 200"), "{given}");
        assert!(given.contains("PRALINE BACKUP 4"), "{given}");
    }
}
