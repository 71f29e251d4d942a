//! Tests what a restore and a changed config do to pruning and to the dev accounts.

use crate::harness::{Running, eventually, network::FUNDED, run};
use serde_json::{Value, json};
use std::path::Path;

async fn start(dir: &Path, data: &str, nodes: u16, flags: &[&str]) -> Running {
    Running::start(dir, nodes, &[&["--data-dir", data], flags].concat()).await
}

/// Backs a chain up, and starts its restored copy without flags.
async fn restored(dir: &Path, nodes: u16, running: Running) -> Running {
    let url = format!("http://127.0.0.1:{}", running.port);
    let backup = run(dir, ["backup", "--url", &url, "saved"]).await;
    running.stop().await;
    let restore = run(
        dir,
        [
            "restore",
            "saved",
            "--data-dir",
            "restored",
            "--nodes",
            &nodes.to_string(),
        ],
    )
    .await;
    assert!(dir.join("restored").exists(), "{backup:?} {restore:?}");
    start(dir, "restored", nodes, &[]).await
}

async fn assert_usable_and_in_order(running: &mut Running) {
    let keys = running.ask("cluster_devKeys", json!([])).await;
    let keys = keys.get("accounts").unwrap_or(&keys).as_array().unwrap();
    let accounts = running.ask("eth_accounts", json!([])).await;
    assert_eq!(keys.len(), 10);
    for (index, key) in keys.iter().enumerate() {
        assert_eq!(accounts[index], key["address"], "account {index}");
        running
            .ask(
                "eth_sendTransaction",
                json!([{"from": accounts[index], "to": FUNDED}]),
            )
            .await;
    }
}

#[tokio::test]
async fn accounts_are_usable_and_in_order_after_edits_and_a_restore() {
    for (nodes, last) in [
        (1, &[][..]),
        (3, &[]),
        (1, &["--seed", "a"]),
        (3, &["--seed", "a"]),
    ] {
        let dir = tempfile::tempdir().unwrap();
        for flags in [&[][..], &["--accounts", "3"]] {
            start(dir.path(), "data", nodes, flags).await.stop().await;
        }
        let mut running = start(dir.path(), "data", nodes, last).await;
        let mut fresh = Running::start(dir.path(), 1, last).await;
        assert_eq!(
            running.ask("eth_accounts", json!([])).await,
            fresh.ask("eth_accounts", json!([])).await
        );
        assert_usable_and_in_order(&mut restored(dir.path(), nodes, running).await).await;
    }
}

async fn windows(running: &mut Running) -> Value {
    running.ask("cluster_status", json!([])).await["history"].take()
}

#[tokio::test]
async fn a_restored_chain_prunes_only_by_its_own_config() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--keep-history",
        "50",
        "--transaction-block-keeper",
        "5",
        "--prune-history",
        "5",
    ];
    let mut running = start(dir.path(), "data", 1, &flags).await;
    assert_eq!(windows(&mut running).await.as_array().unwrap().len(), 3);
    let url = format!("http://127.0.0.1:{}", running.port);
    let status = format!("{:?}", run(dir.path(), ["status", "--url", &url]).await);
    assert!(
        status.contains("`storage.keep_history` keeps 50 blocks, set by node1"),
        "{status}"
    );
    let mut running = restored(dir.path(), 1, running).await;
    assert_eq!(windows(&mut running).await, json!([]));
    assert!(running.stop().await.contains("no longer deletes history"));
}

#[tokio::test]
async fn a_file_prunes_again_after_the_flag_all_only_when_it_is_confirmed() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("own.toml"), "[storage]\nkeep_history = 10").unwrap();
    for (flags, keeps) in [
        (&["--keep-history", "all"][..], "all"),
        (&[], "all"),
        (&["--keep-history", "10"], "10"),
        (&[], "10"),
    ] {
        let mut running = start(
            dir.path(),
            "data",
            3,
            &[&["--config", "own.toml"], flags].concat(),
        )
        .await;
        running.ask("anvil_mine", json!([20])).await;
        assert_eq!(windows(&mut running).await[0]["keeps"], keeps);
        assert!(
            eventually(
                async || (running.ask("cluster_status", json!([])).await["firstBlock"] == 0)
                    == (keeps == "all")
            )
            .await
        );
        running.stop().await;
    }
}
