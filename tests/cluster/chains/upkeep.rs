//! Tests the sleep, the size limit and the end of named chains.

use super::{at, durability::until_asleep, height, status};
use crate::harness::{Cluster, Options, eventually, network::FUNDED, quantity};
use futures::future::join_all;
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;

#[tokio::test]
async fn an_unused_chain_sleeps_mines_what_it_has_missed_and_expires() {
    let cluster = Cluster::start(&Options {
        cluster: "chain_idle_seconds = 1\nchains_max = 3\nchain_bytes_max = 100_000",
        ..Options::default()
    })
    .await;
    let (leader, follower) = (
        &cluster.nodes[cluster.leader().await],
        &cluster.nodes[cluster.follower().await],
    );
    for options in [
        json!({"name": "timed", "blockTime": 0.2}),
        json!({"name": "used", "ttl": 6}),
        json!({"name": "unused", "ttl": 6}),
    ] {
        follower.ask("chain_create", json!([options])).await;
    }
    assert!(
        follower
            .call("chain_create", json!([{"name": "more"}]))
            .await
            .unwrap_err()
            .to_string()
            .contains("cluster.chains_max")
    );
    let mut timed = at(follower.rpc, "/chain/timed").await;
    assert!(eventually(async || height(&mut timed).await > 0).await);
    let mut used = at(follower.rpc, "/chain/used").await;
    let mut slept_at = Value::Null;
    let is_over = eventually(async || {
        height(&mut used).await;
        let listed = leader.ask("chain_list", json!([])).await;
        let was_asleep = !std::mem::replace(&mut slept_at, listed[0]["blockNumber"].clone())
            .is_null()
            && listed[0]["asleep"] == true;
        was_asleep && listed.as_array().unwrap().len() == 2
    });
    assert!(is_over.await, "{}", cluster.printed());
    assert_eq!(
        status(&mut at(follower.rpc, "/chain/unused").await).await,
        404
    );
    let (newest, first) = (
        timed
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await,
        timed
            .ask("eth_getBlockByNumber", json!(["0x0", false]))
            .await,
    );
    let (blocks, seconds) = (
        quantity(&newest["number"]),
        quantity(&newest["timestamp"]) - quantity(&first["timestamp"]),
    );
    assert!(
        blocks > u128::from(slept_at.as_u64().unwrap()) && seconds >= 2,
        "{blocks} blocks in {seconds} s, asleep at {slept_at}"
    );

    let snapshot = used.ask("evm_snapshot", json!([])).await;
    used.ask(
        "anvil_setCode",
        json!([FUNDED, format!("0x{}", "5b".repeat(110_000))]),
    )
    .await;
    assert!(
        eventually(async || used
            .call("evm_mine", json!([]))
            .await
            .is_err_and(|error| error.to_string().contains("cluster.chain_bytes_max")))
        .await
    );
    assert_eq!(used.ask("evm_revert", json!([snapshot])).await, true);
}

#[tokio::test]
async fn every_client_that_wakes_a_chain_sees_the_missed_blocks() {
    let cluster = Cluster::start(&Options {
        cluster: "chain_idle_seconds = 1",
        ..Options::default()
    })
    .await;
    let follower = &cluster.nodes[cluster.follower().await];
    let options = json!([{"name": "timed", "blockTime": 0.1}]);
    follower.ask("chain_create", options).await;
    let mut clients = join_all((0..8).map(|_| at(follower.rpc, "/chain/timed"))).await;
    assert!(eventually(async || height(&mut clients[0]).await > 0).await);

    until_asleep(&cluster).await;
    let listed = follower.ask("chain_list", json!([])).await;
    let slept_at = u128::from(listed[0]["blockNumber"].as_u64().unwrap());

    let heights = join_all(clients.iter_mut().map(height)).await;
    assert!(
        heights.iter().all(|height| *height > slept_at),
        "{heights:?}, asleep at {slept_at}"
    );
}

#[tokio::test]
async fn a_chain_that_was_due_during_an_outage_gets_more_time() {
    let mut cluster = Cluster::start(&Options::default()).await;
    let node = &cluster.nodes[0];
    node.ask("chain_create", json!([{"name": "kept", "ttl": 5}]))
        .await;
    let due = node.ask("chain_list", json!([])).await[0]["expiresAt"]
        .as_u64()
        .unwrap();
    for node in &mut cluster.nodes {
        node.kill().await;
    }
    // The creation counts as a use, which may have postponed the end by a little.
    assert!(eventually(async || UNIX_EPOCH.elapsed().unwrap().as_secs() > due + 2).await);
    for node in &mut cluster.nodes {
        node.restart().await;
    }
    let is_named = async || {
        cluster
            .printed()
            .contains("1 of the named chains were due to expire")
    };
    assert!(eventually(is_named).await, "{}", cluster.printed());
    let is_gone = async || cluster.nodes[1].ask("chain_list", json!([])).await == json!([]);
    assert!(eventually(is_gone).await);
}
