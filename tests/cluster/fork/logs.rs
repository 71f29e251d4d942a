//! Tests what searches for logs cost on a fork of a long chain.

use super::{
    Chain, FIRST, Proxy, WRITER, program,
    proxy::{Delivery, Request},
    start_upstream,
};
use crate::harness::{Program, quantity};
use serde_json::{Value, json};
use std::{path::Path, time::Duration};

/// Deploys a contract of one byte, and emits an event.
const CREATION: &str = "0x5f5fa060015ff3";

/// Starts three nodes on a fork of a chain with 24 million blocks, and returns their first port.
async fn long_fork(dir: &Path) -> ([Program; 2], Proxy, u16) {
    let (network, port) = start_upstream(dir).await;
    Chain::at(port)
        .await
        .call("anvil_mine", json!([24_000_000]))
        .await;
    let proxy = Proxy::start(port, Duration::ZERO).await;
    let (fork, port) = program(dir, "3", &["--ephemeral", "--fork-url", &proxy.url()]).await;
    ([network, fork], proxy, port)
}

fn limit_range(proxy: &Proxy, blocks: u128, delay_ms: u64) {
    let is_too_wide = move |call: &Value| {
        let filter = &call["params"][0];
        filter["toBlock"].is_string()
            && quantity(&filter["toBlock"]) - quantity(&filter["fromBlock"]) >= blocks
    };
    proxy.rule(move |request| {
        if !request.calls.iter().any(is_too_wide) {
            return Delivery::Passed(Duration::from_millis(delay_ms));
        }
        let error = json!({"code": -32602, "message": "block range is too wide"});
        request.respond(|call| {
            if is_too_wide(call) {
                json!({"id": call["id"], "error": error})
            } else {
                json!({"id": call["id"], "result": null})
            }
        })
    });
}

/// Counts the searches since the last count.
fn searches(proxy: &Proxy) -> usize {
    let is_search = |request: &&Request| request.has("eth_getLogs");
    proxy.seen().iter().filter(is_search).count()
}

fn events_of(address: impl Into<Value>) -> Value {
    json!([{"address": address.into(), "fromBlock": "0x0", "toBlock": "latest"}])
}

#[tokio::test]
async fn a_new_contract_needs_no_search_and_an_old_one_only_the_first_time() {
    let dir = tempfile::tempdir().unwrap();
    let (_programs, proxy, port) = long_fork(dir.path()).await;
    limit_range(&proxy, 500_000, 0);
    let mut fork = Chain::at(port).await;
    let receipt = fork
        .call(
            "eth_sendTransactionSync",
            json!([{"from": FIRST, "data": CREATION}]),
        )
        .await;
    let created = receipt["contractAddress"].as_str().unwrap();
    assert_eq!(
        fork.call("eth_getLogs", events_of(created)).await,
        receipt["logs"]
    );
    assert_eq!(searches(&proxy), 0);

    for (addresses, count) in [(vec![created, WRITER], 4), (vec![FIRST], 0)] {
        let logs = fork.call("eth_getLogs", events_of(addresses.clone())).await;
        assert_eq!(logs.as_array().unwrap().len(), count);
        assert!((48..90).contains(&searches(&proxy)));
        let mut other_node = Chain::at(port + 1).await;
        assert_eq!(
            other_node.call("eth_getLogs", events_of(addresses)).await,
            logs
        );
        assert_eq!(proxy.seen().len(), 0);
    }
}

#[tokio::test]
async fn a_search_that_cannot_finish_fails_early() {
    let dir = tempfile::tempdir().unwrap();
    let (_programs, proxy, port) = long_fork(dir.path()).await;
    limit_range(&proxy, 2_000, 0);
    let error = Chain::at(port)
        .await
        .error("eth_getLogs", events_of(FIRST))
        .await;
    assert!(error.contains("`fromBlock`"), "{error}");
    assert!(searches(&proxy) < 40);
}

#[tokio::test]
async fn a_long_search_runs_in_parallel_shows_progress_and_ends_with_its_client() {
    let dir = tempfile::tempdir().unwrap();
    let ([_network, fork], proxy, port) = long_fork(dir.path()).await;
    limit_range(&proxy, 10_000, 50);
    let client = tokio::spawn(async move {
        Chain::at(port)
            .await
            .call("eth_getLogs", events_of(FIRST))
            .await
    });
    while !fork.printed().contains("searching the logs") || proxy.requests() < 2 * proxy.waves() {
        assert!(!client.is_finished());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    client.abort();
    let mut total = 0;
    while let count @ 1.. = searches(&proxy) {
        total += count;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    assert!(total < 2_000, "{total}");
}
