//! Tests data in the formats that came with 0.3.0: a directory of format 4 with an extension in its log, and the dump
//! (format 4) and the facts file (format 3) of a fork of the OP Stack.

use super::{PAID, RECIPIENT, ended, kept_facts, make::pack_dir, unpack};
use crate::harness::{Running, network::DEV};
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
};

fn archive() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/formats-0.3.0.tar.gz")
}

async fn transfer(node: &mut Running) -> Value {
    let transfer = json!([{"from": DEV[0], "to": RECIPIENT, "value": "0x7"}]);
    let hash = node.ask("eth_sendTransaction", transfer).await;
    node.ask("eth_getTransactionReceipt", json!([hash])).await
}

async fn facts(node: &mut Running) -> Value {
    let head = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    json!({
        "head": [head["hash"], head["miner"]],
        "balances": [
            node.ask("eth_getBalance", json!([RECIPIENT, "latest"])).await,
            node.ask("eth_getBalance", json!([PAID, "latest"])).await,
        ],
    })
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let base = ["--ephemeral", "--optimism", "--chain-id=8453"];
    let mut upstream = Running::start(dir.path(), 1, &base).await;
    upstream.ask("evm_mine", json!([])).await;
    let url = format!("--fork-url=http://127.0.0.1:{}", upstream.port);
    let flags = [
        &url,
        "--data-dir=data",
        "--fork-facts=fork.json",
        "--dump-state=chain.json",
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    node.ask("tenderly_setBalance", json!([[RECIPIENT, PAID], "0x10"]))
        .await;
    transfer(&mut node).await;
    let kept = facts(&mut node).await.to_string();
    fs::write(dir.path().join("facts.json"), kept).unwrap();
    node.stop().await;
    upstream.stop().await;
    pack_dir(dir.path(), &archive());
}

#[tokio::test]
async fn the_formats_of_0_3_0_open_with_the_rules_of_their_fork() {
    let dir = unpack(&archive());
    let kept = kept_facts(dir.path());
    assert_eq!(kept["balances"], json!(["0x17", "0x10"]));
    for (file, pointer, format) in [
        ("data/node1/cluster.json", "/format", 4),
        ("chain.json", "/praline/format", 4),
        ("fork.json", "/format", 3),
    ] {
        let json: Value =
            serde_json::from_slice(&fs::read(dir.path().join(file)).unwrap()).unwrap();
        assert_eq!(json.pointer(pointer), Some(&json!(format)), "{file}");
    }
    let replayed = ended(&[], dir.path(), &["replay", "data/node1"]).await;
    assert!(replayed.stdout.contains(kept["head"][0].as_str().unwrap()));
    let offline = ["--ephemeral", "--fork-facts=fork.json", "--fork-offline"];
    let loading = [&offline[..], &["--load-state=chain.json"]].concat();
    for (flags, has_chain) in [
        (&["--data-dir=data"][..], true),
        (&loading, true),
        (&offline, false),
    ] {
        let mut node = Running::start(dir.path(), 1, flags).await;
        assert_eq!(facts(&mut node).await == kept, has_chain, "{flags:?}");
        assert_eq!(transfer(&mut node).await["status"], "0x1", "{flags:?}");
        // Only a fork with the rules of these formats pays its tips to the vault.
        let miner = facts(&mut node).await["head"][1].clone();
        assert_eq!(
            miner, "0x4200000000000000000000000000000000000011",
            "{flags:?}"
        );
        node.kill().await;
    }
}
