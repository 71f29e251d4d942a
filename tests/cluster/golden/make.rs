//! Makes the archives of a version.

use super::{archive, common_facts, ended, facts, fork, imported_account, last_release, pay};
use crate::{
    harness::{
        Cluster, Options, alone,
        chains::{populate, settle},
    },
    rpc::methods,
};
use serde_json::json;
use std::{fs, path::Path, process::Command};

/// Makes the archives of the version in `PRALINE_OLD`.
#[tokio::test]
#[ignore = "makes the data that the other tests read"]
async fn make() {
    let old = last_release().expect("PRALINE_OLD names the program");
    let dir = tempfile::tempdir().unwrap();
    let version = std::env::var("PRALINE_GOLDEN").expect("PRALINE_GOLDEN names the directory");

    fork::make(&old, &version).await;
    let cluster = make_three(&old).await;
    pack(cluster, &version, "three").await;
    let cluster = start_old(&old, &Options::default()).await;
    let cluster = methods::after_all(cluster, methods_of(&version).leak()).await;
    // The table ends with a reset, after which a chain would have little to compare.
    let accounts = cluster.nodes[0].ask("eth_accounts", json!([])).await;
    pay(&cluster, &accounts[0]).await;
    pack(cluster, &version, "methods").await;
    let cluster = make_changed(&old).await;
    pack(cluster, &version, "changed").await;

    let (program, node) = alone(&old, dir.path()).await;
    node.ask("anvil_mine", json!(["0x5"])).await;
    let kept = facts(&node).await.to_string();
    fs::write(dir.path().join("facts.json"), kept).unwrap();
    program.signal("TERM");
    program.ended().await;
    pack_dir(dir.path(), &archive(&version, "alone"));
}

/// Returns the table of methods at the commit that a version's directory names.
fn methods_of(version: &str) -> String {
    let commit = fs::read_to_string(archive(version, "").with_file_name("commit")).unwrap();
    // Up to version 0.2.0, the table is one level higher.
    let shown = ["rpc/methods.txt", "methods.txt"]
        .into_iter()
        .find_map(|path| {
            let table = format!("{}:tests/cluster/{path}", commit.trim());
            let shown = Command::new("git").args(["show", &table]).output().unwrap();
            shown.status.success().then_some(shown)
        });
    let shown = shown.expect("the commit has a table of methods");
    String::from_utf8(shown.stdout).unwrap()
}

async fn start_old(old: &[String], options: &Options) -> Cluster {
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    let mut cluster = Cluster::planned(options);
    // The table of methods creates a token.
    cluster.extend_config("[server]\nanonymous = 'cheat'");
    for node in &mut cluster.nodes {
        node.start_through(&old);
    }
    cluster.started().await
}

async fn make_three(old: &[String]) -> Cluster {
    let cluster = start_old(old, &Options::default()).await;
    let from = imported_account(&cluster.nodes[0]).await;
    let rich = json!([from, "0x56bc75e2d63100000"]);
    cluster.nodes[0].ask("anvil_setBalance", rich).await;
    populate(&cluster).await;
    let url = format!("http://{}", cluster.nodes[0].rpc);
    let backup = ["backup", "chain.backup", "--url", &url];
    ended(old, cluster.dir(), &backup).await;
    let dump = cluster.nodes[0].ask("anvil_dumpState", json!([])).await;
    let dump = alloy::hex::decode(dump.as_str().unwrap()).unwrap();
    fs::write(cluster.dir().join("chain.json"), dump).unwrap();
    cluster
}

async fn make_changed(old: &[String]) -> Cluster {
    let options = Options {
        storage: "snapshot_interval_entries = 10",
        ..Options::default()
    };
    let mut cluster = start_old(old, &options).await;
    let mine = async |cluster: &Cluster, count: usize| {
        for _ in 0..count {
            cluster.nodes[0].ask("evm_mine", json!([])).await;
        }
    };
    mine(&cluster, 25).await;
    let fourth = cluster.add("node4", 0).await;
    let words: Vec<&str> = old.iter().map(String::as_str).collect();
    cluster.nodes[fourth].start_through(&words);
    cluster.nodes[fourth].restart().await;
    mine(&cluster, 1).await;
    settle(&cluster).await;
    let node = &cluster.nodes[0];
    node.ask("cluster_promoteMember", json!(["node4"])).await;
    cluster.nodes[fourth].until_it_votes().await;
    let node = &cluster.nodes[0];
    node.ask("cluster_removeMember", json!(["node3"])).await;
    cluster.nodes[2].kill().await;
    let gone = cluster.data(2);
    cluster.nodes.remove(2);
    fs::remove_dir_all(gone).unwrap();
    mine(&cluster, 25).await;

    // The config of the initial members is packed, too, beside that of the current ones.
    let dir = cluster.dir().to_owned();
    let text = fs::read_to_string(dir.join("node4.toml")).unwrap();
    let mut table: toml::Table = text.parse().unwrap();
    let members = table["member"].as_array_mut().unwrap();
    members.retain(|member| member["name"].as_str() != Some("node3"));
    for (member, number) in members.iter_mut().zip(0..2) {
        let (secret, _) = crate::harness::identity(number);
        let member = member.as_table_mut().unwrap();
        member.insert("secret_key".to_owned(), secret.into());
    }
    fs::rename(dir.join("cluster.toml"), dir.join("founders.toml")).unwrap();
    fs::write(dir.join("cluster.toml"), toml::to_string(&table).unwrap()).unwrap();
    cluster
}

/// Stops a cluster and packs its directory.
async fn pack(mut cluster: Cluster, version: &str, name: &str) {
    let kept = common_facts(&cluster).await.to_string();
    fs::write(cluster.dir().join("facts.json"), kept).unwrap();
    // One node is stopped, the others are killed.
    cluster.nodes[0].stop().await;
    for node in &mut cluster.nodes[1..] {
        node.kill().await;
    }
    if name == "methods" {
        for node in 0..cluster.nodes.len() {
            fs::remove_file(cluster.data(node).join("chain.redb")).unwrap();
        }
    }
    pack_dir(cluster.dir(), &archive(version, name));
}

pub(super) fn pack_dir(dir: &Path, archive: &Path) {
    fs::create_dir_all(archive.parent().unwrap()).unwrap();
    let packed = Command::new("tar")
        .arg("-C")
        .arg(dir)
        .args(["--owner=0", "--group=0", "-cSzf"])
        .arg(archive)
        .arg(".")
        .status();
    assert!(packed.unwrap().success());
}
