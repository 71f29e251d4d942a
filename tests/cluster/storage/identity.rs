//! Tests that a random mnemonic and the `instanceId` outlive restarts, lost directories and restores.

use crate::harness::{
    Cluster, Node, Options, Program, alone_with, chains::backup, listening, node_at, run,
};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt as _};

const OPEN: &str = "--anonymous=cheat";
const RANDOM: &str = "--mnemonic-random";
/// The first account of the default mnemonic.
const PUBLIC: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";

/// Returns what a team relies on: the accounts in order, their keys, and the instance id. The first account must be
/// able to sign and to pay.
async fn identity(node: &Node) -> Value {
    let accounts = node.call_until_leader("eth_accounts", json!([])).await;
    let first = &accounts[0];
    let signature = node.ask("eth_sign", json!([first, "0x01"])).await;
    let payment = json!([{"from": first, "to": accounts[9], "value": "0x1"}]);
    node.call_until_leader("eth_sendTransaction", payment).await;
    let keys = node.ask("cluster_devKeys", json!([])).await;
    assert_eq!(keys[0]["address"], *first);
    let instance = &node.ask("hardhat_metadata", json!([])).await["instanceId"];
    json!({"accounts": accounts, "signature": signature, "keys": keys, "instance": instance})
}

/// Returns the banner's mnemonic, after checking that the banner begins with this account.
fn phrase(program: &Program, identity: &Value) -> String {
    let printed = program.stdout();
    let first = format!("(0) {}", identity["accounts"][0].as_str().unwrap());
    assert!(printed.to_lowercase().contains(&first), "{printed}");
    let line = printed
        .lines()
        .find_map(|line| line.strip_prefix("Mnemonic:"));
    line.unwrap().trim().to_owned()
}

#[tokio::test]
async fn one_process_keeps_its_identity_through_restarts_and_restores() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let (program, node) = alone_with(&[], dir, &[RANDOM, OPEN]).await;
    let first = identity(&node).await;
    let words = phrase(&program, &first);
    assert_ne!(first["accounts"][0], PUBLIC);
    let url = format!("http://{}", node.rpc);
    assert!(
        run(
            dir,
            ["token", "create", "gone", "--role", "read", "--url", &url]
        )
        .await
        .status
        .success()
    );
    assert!(
        run(dir, ["backup", "chain.backup", "--url", &url])
            .await
            .status
            .success()
    );
    program.kill().await;
    let file = dir.join("data/node1/mnemonic");
    assert_eq!(
        fs::metadata(&file).unwrap().permissions().mode() & 0o777,
        0o600
    );

    let restored = run(
        dir,
        ["restore", "chain.backup", "--nodes", "1", "--data-dir", "a"],
    )
    .await;
    assert!(
        restored.stderr.contains("revoked them since: gone"),
        "{restored:?}"
    );
    for flags in [
        "--data-dir data --mnemonic-random 24",
        "--data-dir data",
        "--data-dir a",
        "--data-dir b --restore chain.backup --mnemonic-random",
    ] {
        let flags: Vec<&str> = flags.split(' ').chain([OPEN]).collect();
        let (program, port) = listening(&[], dir, 1, &flags, &[]).await;
        assert_eq!(identity(&node_at(port)).await, first, "{flags:?}");
        assert_eq!(phrase(&program, &first), words);
        program.kill().await;
    }

    // The chain has the phrase, too. A reset changes the instance id alone.
    fs::remove_file(dir.join("b/node1/mnemonic")).unwrap();
    let (program, port) = listening(&[], dir, 1, &["--data-dir", "b", RANDOM, OPEN], &[]).await;
    assert_eq!(phrase(&program, &first), words);
    node_at(port).ask("anvil_reset", json!([])).await;
    let reset = identity(&node_at(port)).await;
    assert_eq!(reset["accounts"], first["accounts"]);
    assert_ne!(reset["instance"], first["instance"]);

    let named = format!("{} junk", ["test"; 11].join(" "));
    let (_program, node) = alone_with(&[], dir, &["--mnemonic", &named, OPEN]).await;
    let accounts = node.ask("eth_accounts", json!([])).await;
    let accounts = accounts.as_array().unwrap();
    assert!(accounts.contains(&json!(PUBLIC)) && !accounts.contains(&first["accounts"][0]));
}

/// Starts a member in a data directory of its own, as on another machine.
fn launch(node: &mut Node) {
    let dir = format!("of-{}", node.name);
    node.launch_with(&[RANDOM, "--data-dir", &dir]);
}

#[tokio::test]
async fn separate_members_agree_on_one_random_mnemonic() {
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes.iter_mut().for_each(launch);
    let mut seen = Vec::new();
    for node in &mut cluster.nodes {
        node.until_listening().await;
        node.until_it_votes().await;
        let own = identity(node).await;
        seen.push((phrase(node.program(), &own), own));
    }
    let (words, first) = seen[0].clone();
    assert!(seen.iter().all(|other| *other == seen[0]), "{seen:?}");
    assert!(
        backup(&cluster, 1, cluster.dir(), "chain.backup")
            .await
            .status
            .success()
    );

    cluster.nodes[2].kill().await;
    fs::remove_dir_all(cluster.dir().join("of-node3")).unwrap();
    launch(&mut cluster.nodes[2]);
    cluster.nodes[2].until_listening().await;
    assert_eq!(identity(&cluster.nodes[2]).await, first);
    assert_eq!(phrase(cluster.nodes[2].program(), &first), words);
    cluster.nodes[0].ask("anvil_reset", json!([])).await;
    assert_eq!(identity(&cluster.nodes[2]).await["keys"], first["keys"]);

    let flags = ["--data-dir", "restored", "--restore", "chain.backup"];
    let (_program, port) = listening(&[], cluster.dir(), 1, &flags, &[]).await;
    assert_eq!(identity(&node_at(port)).await, first);
}
