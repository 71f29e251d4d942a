//! Tests that the baselines of several chains change for all of them or for none.

use super::{ask, at_port, deploy, height, refusal, storing};
use crate::harness::{Running, run};
use serde_json::{Value, json};
use std::{fs, time::Duration};
use tokio::time::timeout;

const FLAGS: [&str; 2] = ["--data-dir=data", "--chains=7,8"];
const PATHS: [&str; 3] = ["/", "/chain/7", "/chain/8"];

/// Mines a block on each chain, which stands for a deployment.
async fn deploy_next(port: u16) {
    for path in PATHS {
        ask(&mut at_port(port, path).await, "evm_mine").await;
    }
}

async fn heights(port: u16) -> Vec<u128> {
    let mut heights = Vec::new();
    for path in PATHS {
        heights.push(height(&mut at_port(port, path).await).await);
    }
    heights
}

/// Returns the block of the chains' baselines, which must be the same.
async fn saved_block(port: u16) -> Option<u64> {
    let mut blocks = Vec::new();
    // One call reads all chains, unless the main chain has no baseline.
    while blocks.is_empty() {
        let main = &mut at_port(port, "/").await;
        if let Value::Array(chains) = ask(main, "baseline_get").await["chains"].take() {
            blocks = chains;
            break;
        }
        for path in PATHS {
            blocks.push(ask(&mut at_port(port, path).await, "baseline_get").await);
        }
        // A save whose caller has hung up may have come between these reads.
        if !ask(main, "baseline_get").await.is_null() {
            blocks.clear();
        }
    }
    let blocks: Vec<_> = blocks.iter().map(|it| it["blockNumber"].as_u64()).collect();
    assert_eq!(blocks, [blocks[0]; 3]);
    blocks[0]
}

#[tokio::test]
async fn of_two_saves_at_once_the_refused_one_changes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 3, &FLAGS).await;
    for round in 1..=10 {
        deploy_next(node.port).await;
        let [_, one, other] = &mut node.nodes[..] else {
            unreachable!()
        };
        let results = tokio::join!(
            one.call("baseline_save", json!([])),
            other.call("baseline_save", json!([]))
        );
        let ((Ok(names), Err(refused)) | (Err(refused), Ok(names))) = results else {
            panic!("{results:?}");
        };
        assert_eq!(names, json!(["main", "7", "8"]));
        let refused = refused.to_string();
        assert!(refused.contains("already has") && !refused.contains("concerns"));

        deploy_next(node.port).await;
        refusal(one, "baseline_save", json!([])).await;
        ask(other, "baseline_restore").await;
        assert_eq!(heights(node.port).await, [round; 3]);
        assert_eq!(ask(one, "baseline_drop").await, names);
    }
}

#[tokio::test]
async fn a_caller_that_hangs_up_leaves_one_deployment() {
    let dir = tempfile::tempdir().unwrap();
    let node = Running::start(dir.path(), 3, &FLAGS).await;
    for round in 0..24 {
        deploy_next(node.port).await;
        let (method, params) = match round % 3 {
            2 => ("baseline_drop", json!([])),
            _ => ("baseline_save", json!([{"replace": true}])),
        };
        let mut caller = at_port(node.port + 1, "/").await;
        let patience = Duration::from_millis(round / 2);
        drop(timeout(patience, caller.call(method, params)).await);
        drop(caller);
        // This write follows whatever the leader has begun.
        let main = &mut at_port(node.port + 1, "/").await;
        main.ask("evm_setAutomine", json!([true])).await;
        saved_block(node.port + 2).await;
    }
}

#[tokio::test]
async fn the_log_brings_back_each_change_for_a_restart_and_for_the_tools() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let mut node = Running::start(dir, 1, &FLAGS).await;
    deploy_next(node.port).await;
    node.ask("baseline_save", json!([])).await;
    node.stop().await;
    let store = dir.join("data/node1/chain.redb");
    let stored = fs::read(&store).unwrap();

    let mut node = Running::start(dir, 1, &FLAGS).await;
    deploy_next(node.port).await;
    node.ask("baseline_save", json!([{"replace": true}])).await;
    deploy_next(node.port).await;
    node.ask("baseline_restore", json!([])).await;
    node.kill().await;
    fs::write(&store, stored).unwrap();

    for tool in ["verify", "replay"] {
        let ended = run(dir, [tool, "data/node1"]).await;
        assert!(ended.status.success(), "{tool}: {}", ended.stderr);
    }
    let node = Running::start(dir, 1, &FLAGS).await;
    assert_eq!(saved_block(node.port).await, Some(2));
    assert_eq!(heights(node.port).await, [2; 3]);
    node.stop().await;
    for tool in ["verify", "replay"] {
        let ended = run(dir, [tool, "data/node1"]).await;
        assert!(ended.status.success(), "{tool}: {}", ended.stderr);
    }
}

#[tokio::test]
async fn each_chain_reports_its_removed_logs_and_takes_the_same_transaction_again() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 3, &FLAGS).await;
    let mut chains = Vec::new();
    for path in PATHS {
        let mut chain = at_port(node.port + 2, path).await;
        let mut store = storing(&deploy(&mut chain).await, 1, 7);
        store[0]["nonce"] = "0x1".into();
        let filter = chain.ask("eth_newFilter", json!([{}])).await;
        chains.push((chain, store, filter));
    }
    node.ask("baseline_save", json!([])).await;

    for _ in 0..2 {
        for (chain, store, filter) in &mut chains {
            chain.ask("eth_sendTransaction", store.clone()).await;
            let changes = chain.ask("eth_getFilterChanges", json!([filter])).await;
            assert_eq!(changes[0]["removed"], false);
        }
        node.ask("baseline_restore", json!([])).await;
        for (chain, _, filter) in &mut chains {
            let changes = chain.ask("eth_getFilterChanges", json!([filter])).await;
            assert_eq!(changes[0]["removed"], true);
        }
    }
}

#[tokio::test]
async fn a_token_changes_its_chains_together_and_leaves_the_main_chain_alone() {
    let dir = tempfile::tempdir().unwrap();
    let node = Running::start(dir.path(), 1, &["--chains=7,8", "--anonymous=cheat"]).await;
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    let create = ["token", "create", "ci", "--role=cheat", "--only=7,8", &url];
    let token = run(dir.path(), create).await.stdout;
    let limited = &mut at_port(node.port, &format!("/t/{}", token.trim())).await;

    let refused = refusal(limited, "baseline_restore", json!([])).await;
    assert!(refused.contains("has no baseline"), "{refused}");
    assert_eq!(ask(limited, "baseline_save").await, json!(["7", "8"]));
    deploy_next(node.port).await;
    assert_eq!(ask(limited, "baseline_restore").await, json!(["7", "8"]));
    assert_eq!(heights(node.port).await, [1, 0, 0]);

    ask(&mut at_port(node.port, PATHS[1]).await, "baseline_drop").await;
    assert_eq!(ask(limited, "baseline_get").await["blockNumber"], 0);
    assert_eq!(ask(limited, "baseline_restore").await, json!(["8"]));
    let main = &mut at_port(node.port, "/").await;
    assert_eq!(ask(main, "baseline_get").await, Value::Null);
}
