//! Tests a cluster without a majority: the first requests fail after their time limit, later ones at once, and nothing
//! changes.

use crate::harness::{Cluster, Options, quantity};
use serde_json::json;
use std::time::{Duration, Instant};

const TO: &str = "0x0000000000000000000000000000000000a77e57";

#[tokio::test]
async fn writes_and_reads_without_a_leader_are_errors_and_change_nothing() {
    let mut cluster = Cluster::start(&Options {
        cluster: "write_timeout_ms = 5000",
        ..Options::default()
    })
    .await;
    cluster.nodes[0]
        .call_until_leader("anvil_setBalance", json!([TO, "0x5"]))
        .await;
    let head = cluster.agree().await;
    let survivor = cluster.follower().await;
    let accounts = cluster.nodes[survivor].ask("eth_accounts", json!([])).await;
    for other in [(survivor + 1) % 3, (survivor + 2) % 3] {
        cluster.nodes[other].kill().await;
    }
    let (node, start) = (&cluster.nodes[survivor], Instant::now());
    for (method, params) in [
        ("anvil_setBalance", json!([TO, "0x6"])),
        ("evm_mine", json!([])),
        (
            "eth_sendTransaction",
            json!([{"from": accounts[0], "to": TO, "value": "0x1"}]),
        ),
    ] {
        let error = node
            .call(method, params)
            .await
            .expect_err("there is no majority");
        assert!(error.finds_no_leader(), "{method}: {error}");
    }
    let waited = start.elapsed();
    assert!(waited > Duration::from_secs(3), "they waited {waited:?}");
    let error = node
        .call("eth_getBalance", json!([TO, "latest"]))
        .await
        .expect_err("reads say so too");
    assert!(error.finds_no_leader(), "{error}");

    for other in [(survivor + 1) % 3, (survivor + 2) % 3] {
        cluster.nodes[other].launch();
    }
    for other in [(survivor + 1) % 3, (survivor + 2) % 3] {
        cluster.nodes[other].until_listening().await;
    }
    let back = cluster.agree().await;
    // A refused write may be in the remaining node's log. Then it is committed once or not at all, on all nodes.
    let balance = cluster.nodes[survivor].balance(TO).await;
    let blocks = quantity(&back["number"]) - quantity(&head["number"]);
    assert!((5..=7).contains(&balance), "{balance}");
    assert!(blocks <= 2, "{blocks}");
}

#[tokio::test]
async fn local_reads_work_without_a_majority() {
    let mut cluster = Cluster::start(&Options {
        cluster: "reads = \"local\"",
        ..Options::default()
    })
    .await;
    cluster.nodes[0]
        .ask("anvil_setBalance", json!([TO, "0x5"]))
        .await;
    let head = cluster.nodes[0].head().await;
    cluster.nodes[1].kill().await;
    cluster.nodes[2].kill().await;
    assert_eq!(
        cluster.nodes[0]
            .ask("eth_getBalance", json!([TO, "latest"]))
            .await,
        "0x5"
    );
    assert_eq!(
        cluster.nodes[0]
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await,
        head
    );
    let error = cluster.nodes[0]
        .call("evm_mine", json!([]))
        .await
        .expect_err("there is no majority");
    assert!(error.finds_no_leader(), "{error}");
    assert_eq!(
        cluster.nodes[0]
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await,
        head,
        "nothing changed"
    );
}

#[tokio::test]
async fn the_bound_is_a_setting() {
    let mut cluster = Cluster::start(&Options {
        cluster: "write_timeout_ms = 700",
        ..Options::default()
    })
    .await;
    cluster.nodes[1].kill().await;
    cluster.nodes[2].kill().await;
    let start = Instant::now();
    let error = cluster.nodes[0]
        .call("evm_mine", json!([]))
        .await
        .expect_err("there is no majority");
    assert!(error.finds_no_leader(), "{error}");
    assert!(
        start.elapsed() < Duration::from_secs(20),
        "{:?}",
        start.elapsed()
    );
}
