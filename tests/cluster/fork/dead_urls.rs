//! Tests the start of a fork by members of which only some have a URL that works.

use super::{CANARY, Proxy, clients::Client, proxy::Delivery};
use crate::harness::{
    Cluster, Options, eventually,
    network::{FUNDED, HEIGHT, Network, STORE, stored, word},
    quantity,
};
use serde_json::json;
use std::time::Duration;

const WAITS: &str = "waiting for a member whose URL works";

async fn proxy(network: &Network) -> Proxy {
    let (_, port) = network.url.rsplit_once(':').unwrap();
    Proxy::start(port.parse().unwrap(), Duration::ZERO).await
}

/// Returns a cluster that two of its three members can start.
fn planned_for_majority() -> Cluster {
    Cluster::planned(&Options {
        cluster: "bootstrap_majority = true",
        ..Options::default()
    })
}

fn launch(cluster: &mut Cluster, node: usize, url: &str) {
    cluster.nodes[node].launch_with(&["--fork-url", url, "--retries", "0"]);
}

async fn until_it_waits(cluster: &mut Cluster, node: usize) {
    let program = cluster.nodes[node].program();
    let waits = eventually(async || program.stderr().contains(WAITS)).await;
    assert!(waits, "{}", program.printed());
}

/// Checks that all members serve the fork, also values that only the network has.
async fn assert_forked(cluster: &mut Cluster) {
    for (slot, node) in (0..).zip(&mut cluster.nodes) {
        node.until_listening().await;
        assert!(quantity(&node.head().await["number"]) >= HEIGHT.into());
        let read = json!([STORE, word(slot), "latest"]);
        assert_eq!(node.ask("eth_getStorageAt", read).await, stored(slot));
        assert_eq!(node.balance(FUNDED).await, 123);
    }
}

#[tokio::test]
async fn a_majority_with_failing_urls_waits_for_the_last_member() {
    let mut cluster = planned_for_majority();
    let network = Network::start(cluster.dir(), &[]).await;
    let (cut, late) = (proxy(&network).await, proxy(&network).await);
    cut.cut();
    // This server has the block, and then refuses to read state.
    late.rule(|request| {
        if !request.has("eth_getBalance") && !request.has("eth_getStorageAt") {
            return Delivery::Passed(Duration::ZERO);
        }
        let error = json!({"code": -32000, "message": "the quota is used up"});
        request.respond(|call| json!({"jsonrpc": "2.0", "id": call["id"], "error": error}))
    });
    launch(&mut cluster, 0, &cut.url());
    launch(&mut cluster, 1, &late.url());
    for node in 0..2 {
        until_it_waits(&mut cluster, node).await;
    }
    launch(&mut cluster, 2, &network.url);
    assert_forked(&mut cluster).await;
    let sources = ["an upstream network", "an upstream network", &network.url];
    for (node, source) in cluster.nodes.iter_mut().zip(sources) {
        let banner = node.program().stdout();
        assert!(
            banner.contains(&format!("of {source} at block")),
            "{banner}"
        );
    }
    cluster.nodes[0].kill().await;
    launch(&mut cluster, 0, &cut.url());
    assert_forked(&mut cluster).await;
    for node in 0..2 {
        let emptied = json!([FUNDED, "0x0"]);
        cluster.nodes[node].ask("anvil_setBalance", emptied).await;
        let reset = json!([{"forking": {}}]);
        cluster.nodes[node].ask("anvil_reset", reset).await;
        assert_forked(&mut cluster).await;
    }
}

#[tokio::test]
async fn another_members_provider_must_show_that_it_has_the_logs() {
    let mut cluster = planned_for_majority();
    let network = Network::start(cluster.dir(), &[]).await;
    let origin = crate::harness::node_at(network.url.rsplit_once(':').unwrap().1);
    origin
        .ask("eth_sendTransaction", json!([{"data": "0x5f5fa0"}]))
        .await;
    origin.ask("anvil_mine", json!([10])).await;
    let search = json!([{"fromBlock": format!("{:#x}", HEIGHT + 1)}]);
    let (own, foreign) = (proxy(&network).await, proxy(&network).await);
    launch(&mut cluster, 0, &own.url());
    launch(&mut cluster, 1, &foreign.url());
    launch(&mut cluster, 2, &foreign.url());
    assert_forked(&mut cluster).await;
    own.cut();
    Client::Reth.serve(&foreign, || true);
    let error = cluster.nodes[0]
        .call("eth_getLogs", search.clone())
        .await
        .unwrap_err();
    assert!(error.to_string().contains(&own.host()), "{error}");

    // The members have kept the pruned provider's pages under its URL.
    let complete = proxy(&network).await;
    cluster.nodes[2].kill().await;
    launch(&mut cluster, 2, &complete.url());
    cluster.nodes[2].until_listening().await;
    let logs = origin.ask("eth_getLogs", search.clone()).await;
    let is_complete = async || {
        let found = cluster.nodes[0].call("eth_getLogs", search.clone()).await;
        found.inspect(|found| assert_eq!(*found, logs)).is_ok()
    };
    assert!(eventually(is_complete).await);
}

/// The requests of the first two members would time out after ten minutes.
#[tokio::test]
async fn urls_that_hang_block_neither_the_start_nor_reads() {
    let mut cluster = planned_for_majority();
    let network = Network::start(cluster.dir(), &[]).await;
    let hanging = proxy(&network).await;
    hanging.rule(|_| Delivery::Passed(Duration::from_hours(1)));
    for node in &mut cluster.nodes[..2] {
        node.launch_with(&["--fork-url", &hanging.url(), "--timeout", "600000"]);
    }
    assert!(eventually(async || hanging.requests() >= 2).await);
    launch(&mut cluster, 2, &network.url);
    assert_forked(&mut cluster).await;
}

#[tokio::test]
async fn without_a_working_url_all_members_end_and_the_next_start_forks() {
    let options = Options {
        storage: "[mining]\ninterval_ms = 100",
        ..Options::default()
    };
    let mut cluster = Cluster::planned(&options);
    let network = Network::start(cluster.dir(), &[]).await;
    let proxy = proxy(&network).await;
    proxy.cut();
    for node in 0..3 {
        launch(&mut cluster, node, &proxy.url());
    }
    for node in &mut cluster.nodes {
        let ended = node.ended().await;
        assert!(ended.stderr.contains(WAITS), "{}", ended.stderr);
        assert!(!ended.stderr.contains(CANARY), "{}", ended.stderr);
        assert_eq!(ended.status.code(), Some(1));
        let last = ended.stderr.lines().last().unwrap();
        let error = format!("the chain cannot fork {}", proxy.host());
        assert!(last.contains(&error) && !last.contains(WAITS), "{last}");
    }
    for node in 0..3 {
        launch(&mut cluster, node, &network.url);
    }
    assert_forked(&mut cluster).await;
}
