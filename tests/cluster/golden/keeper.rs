//! Tests the formats that came with 0.4.0, by a pruned chain whose older blocks have lost their transactions and whose
//! replaced codes are freed: its directory (format 5), its backup (format 3) and its dump (format 5).

use super::{RECIPIENT, ended, kept_facts, make::pack_dir, unpack};
use crate::harness::{Running, eventually, network::DEV};
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
};

const CONTRACT: &str = "0x00000000000000000000000000000000000000cc";

fn archive() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/keeper-0.4.0.tar.gz")
}

async fn facts(node: &mut Running) -> Value {
    let mut facts = Vec::new();
    for (method, params, pointer) in [
        (
            "eth_getBlockByNumber",
            json!(["earliest", false]),
            "/number",
        ),
        (
            "eth_getBlockByNumber",
            json!(["earliest", false]),
            "/transactions",
        ),
        ("eth_getBlockByNumber", json!(["latest", false]), "/hash"),
        (
            "eth_getBlockByNumber",
            json!(["latest", false]),
            "/transactions",
        ),
        ("eth_getCode", json!([CONTRACT]), ""),
        // BLOCKHASH of block 1.
        ("eth_call", json!([{"data": "0x6001405f5260205ff3"}]), ""),
    ] {
        facts.push(
            node.ask(method, params)
                .await
                .pointer(pointer)
                .unwrap()
                .clone(),
        );
    }
    facts.into()
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--data-dir=data",
        "--keep-history=8",
        "--transaction-block-keeper=4",
        "--dump-state=state.json",
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    for code in ["01".repeat(70_000), "02".repeat(70_000), "00".to_owned()] {
        node.ask("anvil_setCode", json!([CONTRACT, format!("0x{code}")]))
            .await;
    }
    for _ in 0..12 {
        node.ask(
            "eth_sendTransaction",
            json!([{"from": DEV[0], "to": RECIPIENT, "value": "0x1"}]),
        )
        .await;
    }
    assert!(
        eventually(
            async || node.ask("eth_capabilities", json!([])).await["tx"]["oldestBlock"] == "0x9"
        )
        .await
    );
    fs::write(
        dir.path().join("facts.json"),
        facts(&mut node).await.to_string(),
    )
    .unwrap();
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    ended(&[], dir.path(), &["backup", "chain.backup", &url]).await;
    node.stop().await;
    pack_dir(dir.path(), &archive());
}

#[tokio::test]
async fn a_chain_of_0_4_0_without_older_transactions_opens_and_is_restored_and_loaded() {
    let dir = unpack(&archive());
    let (dir, kept) = (dir.path(), kept_facts(dir.path()));
    assert_eq!([&kept[0], &kept[1]], [&json!("0x5"), &json!([])]);
    assert!(
        fs::read(dir.join("chain.backup"))
            .unwrap()
            .starts_with(b"PRALINE BACKUP 3\n")
    );
    let dump: Value = serde_json::from_slice(&fs::read(dir.join("state.json")).unwrap()).unwrap();
    assert_eq!(dump["praline"]["format"], 5);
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
    for source in [
        "--data-dir=data",
        "--data-dir=restored",
        "--load-state=state.json",
    ] {
        let mut node = Running::start(dir, 1, &[source]).await;
        assert_eq!(facts(&mut node).await, kept, "{source}");
        node.kill().await;
    }
}
