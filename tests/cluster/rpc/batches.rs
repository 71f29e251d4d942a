//! Tests the account cheats of a batch, which share a commit.

use crate::harness::{Connection, Running, network::FUNDED, quantity};
use serde_json::{Value, json};

const MOST: &str = "0xffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff";

/// Sends calls about one account, and returns each result, or the code of its error.
async fn batch(node: &mut Connection, calls: &[(&str, &str)]) -> Value {
    let call = |(id, (method, value))| json!({"jsonrpc": "2.0", "id": id, "method": method, "params": [FUNDED, value]});
    let body: Value = calls.iter().copied().enumerate().map(call).collect();
    let responses: Vec<Value> =
        serde_json::from_slice(&node.post(&body.to_string()).await.unwrap()).unwrap();
    responses
        .iter()
        .map(|response| {
            response
                .get("result")
                .unwrap_or(&response["error"]["code"])
                .clone()
        })
        .collect()
}

async fn last_entry(node: &mut Running) -> u64 {
    node.ask("cluster_status", json!([])).await["appliedIndex"]
        .as_u64()
        .unwrap()
}

#[tokio::test]
async fn consecutive_cheats_share_a_commit_and_have_the_results_of_single_calls() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &[]).await;
    let before = last_entry(&mut node).await;
    batch(&mut node.nodes[0], &vec![("anvil_addBalance", "0x1"); 600]).await;
    assert_eq!(
        quantity(&node.ask("eth_getBalance", json!([FUNDED])).await),
        600
    );
    assert!(last_entry(&mut node).await - before < 10);

    // The chain refuses the second, and the third has no valid parameters.
    for odd in [
        ("hardhat_setNonce", "0x7"),
        ("anvil_addBalance", MOST),
        ("anvil_setCode", "no"),
    ] {
        let calls = [
            ("anvil_setBalance", "0x5"),
            odd,
            ("anvil_addBalance", "0x2"),
            ("eth_getBalance", "latest"),
            ("anvil_setBalance", "0x0"),
        ];
        let together = batch(&mut node.nodes[0], &calls).await;
        for (index, call) in calls.into_iter().enumerate() {
            assert_eq!(
                together[index],
                batch(&mut node.nodes[0], &[call]).await[0],
                "{call:?} beside {odd:?}"
            );
        }
        assert_eq!(together[3], "0x7");
    }
}

#[tokio::test]
async fn a_batch_that_a_proxy_repeats_applies_each_cheat_once() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = Running::start(dir.path(), 3, &[]).await;
    for node in std::mem::take(&mut cluster.nodes) {
        let mut node = node.with_header("Idempotency-Key: 1");
        batch(&mut node, &[("anvil_addBalance", "0x1"); 300]).await;
        batch(
            &mut node,
            &[
                ("anvil_addBalance", "0x2"),
                ("anvil_addBalance", MOST),
                ("anvil_addBalance", "0x2"),
            ],
        )
        .await;
        assert_eq!(
            quantity(&node.ask("eth_getBalance", json!([FUNDED])).await),
            304
        );
    }
}
