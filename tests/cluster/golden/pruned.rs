//! Tests a directory and a backup (format 2) of 0.3.0 with all that this version keeps beside the blocks: a horizon,
//! snapshots before it, rules of blocks, a random mnemonic, an instance id and a remembered contract.

use super::{RECIPIENT, ended, kept_facts, make::pack_dir, unpack};
use crate::harness::{Running, eventually, node_at};
use alloy::primitives::{Bytes, keccak256};
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
};

const CONTRACT: &str = "0x00000000000000000000000000000000000000cc";
const CODE: &str = "0x5f5ffd";
const FLAGS: [&str; 2] = ["--mnemonic-random", "--share-timestamps"];

/// The chain with a `chain.redb` of format 1, of format 2 with packed values, and of format 3 with short keys.
const ARCHIVES: [&str; 3] = [
    "pruned-0.3.0.tar.gz",
    "packed-0.3.0.tar.gz",
    "short-0.3.0.tar.gz",
];

fn archive(name: &str) -> PathBuf {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden");
    golden.join(name)
}

async fn start(dir: &Path, more: &[&str]) -> Running {
    Running::start(dir, 1, &[&FLAGS[..], more].concat()).await
}

async fn facts(node: &mut Running) -> Value {
    let mut facts = Vec::new();
    for (method, params, pointer) in [
        (
            "eth_getBlockByNumber",
            json!(["earliest", false]),
            "/number",
        ),
        ("eth_getBlockByNumber", json!(["latest", false]), "/hash"),
        ("eth_accounts", json!([]), "/0"),
        ("anvil_metadata", json!([]), "/instanceId"),
        ("anvil_metadata", json!([]), "/snapshots"),
        ("cluster_artifactAt", json!([CONTRACT]), "/name"),
    ] {
        let result = node.ask(method, params).await;
        facts.push(result.pointer(pointer).unwrap().clone());
    }
    facts.into()
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = start(dir.path(), &["--data-dir=data", "--keep-history=4"]).await;
    let contract = json!({"name": "Refuser", "abi": [], "deployedBytecode": CODE});
    let publication = json!([{"contracts": [contract]}]);
    node.ask("cluster_publish", publication).await;
    node.ask("anvil_setCode", json!([CONTRACT, CODE])).await;
    let from = node.ask("eth_accounts", json!([])).await[0].clone();
    for block in 1..=12 {
        let transfer = json!([{"from": from, "to": RECIPIENT, "value": "0x1"}]);
        node.ask("eth_sendTransaction", transfer).await;
        if block % 3 == 0 {
            node.ask("evm_snapshot", json!([])).await;
        }
    }
    let reader = node_at(node.port);
    let is_pruned = async || {
        let params = json!(["earliest", false]);
        reader.ask("eth_getBlockByNumber", params).await["number"] == "0x9"
    };
    assert!(eventually(is_pruned).await);
    let kept = facts(&mut node).await.to_string();
    fs::write(dir.path().join("facts.json"), kept).unwrap();
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    ended(&[], dir.path(), &["backup", "chain.backup", &url]).await;
    node.stop().await;
    pack_dir(dir.path(), &archive(ARCHIVES[2]));
}

#[tokio::test]
async fn a_pruned_chain_of_0_3_0_opens_and_is_restored() {
    for name in ARCHIVES {
        opens_and_is_restored(name).await;
    }
}

async fn opens_and_is_restored(name: &str) {
    let dir = unpack(&archive(name));
    let kept = kept_facts(dir.path());
    assert_eq!([&kept[0], &kept[5]], ["0x9", "Refuser"]);
    let backup = fs::read(dir.path().join("chain.backup")).unwrap();
    assert!(backup.starts_with(b"PRALINE BACKUP 2\n"));
    let restore = [
        "restore",
        "chain.backup",
        "--nodes=1",
        "--data-dir=restored",
    ];
    ended(&[], dir.path(), &restore).await;
    for data in ["--data-dir=data", "--data-dir=restored"] {
        let mut node = start(dir.path(), &[data]).await;
        assert_eq!(facts(&mut node).await, kept, "{data}");
        // An old state needs the history of the rings.
        let header = node
            .ask("eth_getBlockByNumber", json!(["0xa", false]))
            .await;
        let proof = node
            .ask("eth_getProof", json!([RECIPIENT, [], "0xa"]))
            .await;
        let top: Bytes = proof["accountProof"][0].as_str().unwrap().parse().unwrap();
        assert_eq!(json!(keccak256(top)), header["stateRoot"], "{data}");
        assert_eq!(node.ask("evm_revert", json!(["0x1"])).await, true);
        let balance = node.ask("eth_getBalance", json!([RECIPIENT, "latest"]));
        assert_eq!(balance.await, "0x3", "{data}");
        node.kill().await;
    }
}
