//! Tests that `--state` keeps all that it accepts.

use crate::harness::{
    Running, eventually,
    network::{DEV, FUNDED},
    refused_start,
};
use serde_json::{Value, json};
use std::{fs, path::Path};

pub(super) const STATE: &str = "--state=state.json";

pub(super) fn dumped_balance(dir: &Path) -> Value {
    let text = fs::read(dir.join("state.json")).unwrap_or_default();
    let mut dump: Value = serde_json::from_slice(&text).unwrap_or_default();
    dump["accounts"][FUNDED]["balance"].take()
}

async fn rules(node: &mut Running) -> Value {
    let mut info = node.ask("anvil_nodeInfo", json!([])).await;
    let network_id = node.ask("net_version", json!([])).await;
    json!([info["hardFork"].take(), info["network"].take(), network_id])
}

#[tokio::test]
async fn each_change_reaches_the_file_without_a_stop_and_nothing_else_does() {
    let dir = tempfile::tempdir().unwrap();
    let payment = json!([{"from": DEV[0], "to": FUNDED, "value": "0x1"}]);
    let mut node = Running::start(dir.path(), 3, &[STATE]).await;
    for _ in 0..5 {
        node.nodes[2]
            .ask("eth_sendTransaction", payment.clone())
            .await;
    }
    assert!(eventually(async || dumped_balance(dir.path()) == "0x5").await);
    node.ask("anvil_setBalance", json!([FUNDED, "0x9"])).await;
    assert!(eventually(async || dumped_balance(dir.path()) == "0x9").await);
    node.kill().await;

    let modified = || {
        dir.path()
            .join("state.json")
            .metadata()
            .unwrap()
            .modified()
            .unwrap()
    };
    let before = modified();
    let mut node = Running::start(dir.path(), 3, &[STATE]).await;
    for _ in 0..200 {
        assert_eq!(node.ask("eth_getBalance", json!([FUNDED])).await, "0x9");
    }
    node.kill().await;
    assert_eq!(modified(), before);
}

#[tokio::test]
async fn a_new_chain_has_the_rules_of_its_dump_unless_flags_name_others() {
    let dir = tempfile::tempdir().unwrap();
    let first = [
        STATE,
        "--chain-id=5",
        "--hardfork=cancun",
        "--optimism",
        "--code-size-limit=99",
    ];
    let mut node = Running::start(dir.path(), 1, &first).await;
    node.ask("evm_mine", json!([])).await;
    let dumped = rules(&mut node).await;
    node.stop().await;

    let deployment = json!([{"from": DEV[0], "data": "0x60645ff3"}]);
    for flags in [
        &[STATE][..],
        &["--load-state=state.json", "--data-dir=data"],
        &["--data-dir=data"],
    ] {
        let mut node = Running::start(dir.path(), 3, flags).await;
        assert_eq!(rules(&mut node).await, dumped, "{flags:?}");
        let too_large = node.nodes[0].call("eth_call", deployment.clone()).await;
        assert!(too_large.unwrap_err().to_string().contains("code size"));
        let printed = node.stop().await;
        assert!(!printed.contains("other rules"), "{printed}");
    }

    let flags = [
        "--load-state=state.json",
        "--chain-id=6",
        "--hardfork=prague",
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert_eq!(rules(&mut node).await, json!(["isthmus", "optimism", "6"]));
}

#[tokio::test]
async fn what_a_dump_cannot_hold_needs_a_data_directory() {
    let dir = tempfile::tempdir().unwrap();
    let both = ["--load-state=state.json", "--dump-state=state.json"];
    for flags in [&[STATE][..], &both] {
        let mut node = Running::start(dir.path(), 1, flags).await;
        for (method, params) in [
            ("chain_create", json!([{"name": "a"}])),
            ("baseline_save", json!([])),
        ] {
            let error = node.nodes[0].call(method, params).await.unwrap_err();
            assert!(error.to_string().contains("`--data-dir DIR`"), "{error}");
        }
        node.stop().await;
    }

    for flag in ["--chains=5", "--mnemonic-random"] {
        for flags in [&[STATE][..], &both] {
            let message = refused_start(dir.path(), &[flags, &[flag]].concat()).await;
            assert!(message.contains("`--load-state state.json`"), "{message}");
        }
        let node = Running::start(
            dir.path(),
            1,
            &[STATE, flag, "--data-dir", flag.trim_matches('-')],
        )
        .await;
        node.stop().await;
    }
}
