//! Tests the formats of named chains, which came with 0.4.0, and a cluster that still has a member of 0.3.0.

use super::{
    RECIPIENT, VERSIONS, archive, ended, kept_facts, make::pack_dir, release_to_record, unpack,
};
use crate::harness::{
    Connection, Running,
    network::{DEV, Network, STORE, word},
};
use serde_json::{Value, json};
use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

const NAMES: [&str; 3] = ["plain", "fork", "copy"];

/// Returns the data of an early build of 0.4.0.
fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/chains-0.4.0.tar.gz")
}

async fn at(node: &Running, name: &str) -> Connection {
    let connection = Connection::open(SocketAddr::from(([127, 0, 0, 1], node.port))).await;
    connection.unwrap().at(format!("/chain/{name}"))
}

async fn facts(node: &mut Running) -> Value {
    let mut facts = vec![node.ask("cluster_tokens", json!([])).await];
    for name in NAMES {
        let mut chain = at(node, name).await;
        let head = chain
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        facts.push(json!([
            head["hash"],
            chain.ask("eth_chainId", json!([])).await,
            chain
                .ask("eth_getStorageAt", json!([STORE, word(1), "latest"]))
                .await,
        ]));
    }
    facts.into()
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make_of_release() {
    let (old, archive) = release_to_record("chains");
    let (dir, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut network = Network::start(elsewhere.path(), &[]).await;
    let networks = format!("--networks=net={}", network.url);
    let mut node = Running::start_through(
        &old,
        dir.path(),
        1,
        &["--data-dir=data", &networks, "--anonymous=cheat"],
    )
    .await;
    node.ask(
        "cluster_createToken",
        json!([{"name": "ci", "role": "cheat", "only": ["pr-*"]}]),
    )
    .await;
    node.ask("chain_create", json!([{"name": "gone"}])).await;
    node.ask("chain_delete", json!(["gone"])).await;
    let all = [
        json!({"chainId": 5}),
        json!({"fork": {"network": "net"}}),
        json!({"from": "plain"}),
    ];
    for (name, mut options) in NAMES.into_iter().zip(all) {
        (options["name"], options["ttl"]) = (name.into(), 0.into());
        node.ask("chain_create", json!([options])).await;
        let mut chain = at(&node, name).await;
        chain
            .ask("anvil_setStorageAt", json!([STORE, word(1), word(7)]))
            .await;
        if name == "fork" {
            network.move_on().await;
            chain
                .ask("anvil_reset", json!([{"forking": {}, "keepChanges": true}]))
                .await;
        }
        chain
            .ask(
                "eth_sendTransaction",
                json!([{"from": DEV[0], "to": RECIPIENT, "value": "0x1"}]),
            )
            .await;
    }
    fs::write(
        dir.path().join("facts.json"),
        facts(&mut node).await.to_string(),
    )
    .unwrap();
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    ended(&old, dir.path(), &["backup", "chain.backup", &url]).await;
    node.stop().await;
    pack_dir(dir.path(), &archive);
}

#[tokio::test]
async fn named_chains_open_and_are_restored_without_their_network() {
    open_and_restore(&data()).await;
    for version in &VERSIONS[5..] {
        open_and_restore(&archive(version, "chains")).await;
    }
}

async fn open_and_restore(archive: &Path) {
    let dir = unpack(archive);
    let (dir, kept) = (dir.path(), kept_facts(dir.path()));
    assert_eq!(
        [&kept[0][0]["only"][0], &kept[2][2], &kept[3][1]],
        [&json!("pr-*"), &json!(word(7)), &json!("0x5")]
    );
    ended(&[], dir, &["verify", "data/node1"]).await;
    ended(&[], dir, &["replay", "data/node1"]).await;
    ended(
        &[],
        dir,
        &[
            "restore",
            "chain.backup",
            "--nodes=1",
            "--data-dir=restored",
        ],
    )
    .await;
    for source in ["--data-dir=data", "--data-dir=restored"] {
        let mut node = Running::start(dir, 1, &[source, "--anonymous=cheat"]).await;
        if source.ends_with("restored") {
            node.ask("cluster_resumeToken", json!(["ci"])).await;
        }
        assert_eq!(facts(&mut node).await, kept, "{source}");
        at(&node, "plain").await.ask("evm_mine", json!([])).await;
        node.kill().await;
    }
}

/// Returns the names of the chains that will expire.
async fn expiring(node: &mut Running) -> Vec<Value> {
    let listed = node.ask("chain_list", json!([])).await;
    let chains = listed.as_array().unwrap().iter();
    let expiring = chains.filter(|chain| !chain["expiresAt"].is_null());
    expiring.map(|chain| chain["name"].clone()).collect()
}

#[tokio::test]
async fn an_upgraded_chain_that_has_only_the_earlier_default_no_longer_expires() {
    let Some(old) = super::last_release() else {
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--data-dir=data"];
    let mut node = Running::start_through(&old, dir.path(), 1, &flags).await;
    node.ask("chain_create", json!([{"name": "usual"}])).await;
    node.ask("chain_create", json!([{"name": "own", "ttl": 604_800}]))
        .await;
    // Up to 0.10.0, which `PRALINE_OLD` may name, the usual chain expires too.
    assert!(expiring(&mut node).await.contains(&json!("own")));
    node.stop().await;

    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert!(crate::harness::eventually(async || expiring(&mut node).await == ["own"]).await);
    node.stop().await;

    // Format 5 stored the default as a chain's own `ttl`.
    let path = dir.path().join("data/node1/cluster.json");
    let mut identity: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    identity["format"] = 5.into();
    fs::write(path, identity.to_string()).unwrap();
    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert!(crate::harness::eventually(async || expiring(&mut node).await.is_empty()).await);
}
