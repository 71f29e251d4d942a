//! Counts what a fork asks of its network: with guesses, with a warm cache, and after runs at other blocks.

use super::{CONTRACTS, Chain, FIRST, Proxy, program, start_upstream, stop};
use crate::harness::{eventually, network::word};
use serde_json::{Value, json};
use std::time::Duration;

/// Returns the first value other than zero from the slot in its input downwards, as ERC721A finds an owner.
const SEARCHER: &str = "0x000000000000000000000000000000000000c0c1";
const SEARCH: &str = "0x5f355b60019003805415600257545f5260205ff3";

/// Returns the search that ends at the slot `index << 20`, after `length` reads.
fn search(index: u64, length: u64) -> Value {
    json!({"from": FIRST, "to": SEARCHER, "data": word((index << 20) + length)})
}

async fn add_searcher(port: u16) -> Chain {
    let mut origin = Chain::at(port).await;
    origin
        .call("anvil_setCode", json!([SEARCHER, SEARCH]))
        .await;
    for index in 1..=8 {
        origin
            .call(
                "anvil_setStorageAt",
                json!([SEARCHER, word(index << 20), word(index)]),
            )
            .await;
    }
    origin.call("evm_mine", json!([])).await;
    origin
}

/// Returns the numbers of requests and of calls since the last time.
fn traffic(proxy: &Proxy) -> (usize, usize) {
    let seen = proxy.seen();
    (
        seen.len(),
        seen.iter().map(|request| request.calls.len()).sum(),
    )
}

#[tokio::test]
async fn a_search_for_a_value_fetches_few_guesses() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, network_port) = start_upstream(dir.path()).await;
    add_searcher(network_port).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    std::fs::write(dir.path().join("c.toml"), "[server]\nfork_facts_max = 300").unwrap();
    let flags = [
        "--ephemeral",
        "--config",
        "c.toml",
        "--fork-url",
        &proxy.url(),
    ];
    let (_fork, port) = program(dir.path(), "1", &flags).await;
    let mut node = Chain::at(port).await;
    let assert_calls = |most: usize| {
        let (_, calls) = traffic(&proxy);
        assert!(calls <= most, "{calls} calls");
    };
    proxy.seen();
    assert_eq!(node.call("eth_call", json!([search(1, 3)])).await, word(1));
    assert_calls(50);
    assert_eq!(
        node.call("eth_call", json!([search(2, 300)])).await,
        word(2)
    );
    assert_calls(310);
    let refusal = node.error("eth_call", json!([search(3, 301)])).await;
    assert!(refusal.contains("fork_facts_max"), "{refusal}");
    assert_calls(310);
    node.send(search(4, 3)).await;
    assert_calls(50);
    // With its own gas, a transaction first runs in the leader's block.
    let with_gas = |index| {
        let mut transaction = search(index, 3);
        transaction["gas"] = json!("0xf00000");
        transaction
    };
    node.send(with_gas(5)).await;
    assert_calls(50);
    node.call("evm_setIntervalMining", json!([1])).await;
    let hash = node.call("eth_sendTransaction", json!([with_gas(6)])).await;
    assert!(eventually(async || node.is_mined(&hash).await).await);
    assert_calls(100);
}

#[tokio::test]
async fn a_loop_over_an_array_is_fetched_in_one_round() {
    const SUMMER: &str = "0x000000000000000000000000000000000000c0c2";
    /// Returns the sum of the slots 200 to 1.
    const SUM: &str = "0x5f60c85b8054820191506001900380600357505f5260205ff3";
    let dir = tempfile::tempdir().unwrap();
    let (_network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    origin.call("anvil_setCode", json!([SUMMER, SUM])).await;
    origin
        .call("anvil_setStorageAt", json!([SUMMER, word(7), word(9)]))
        .await;
    origin.call("evm_mine", json!([])).await;
    let proxy = Proxy::start(network_port, Duration::from_millis(50)).await;
    let flags = ["--ephemeral", "--fork-url", &proxy.url()];
    let (_fork, port) = program(dir.path(), "1", &flags).await;
    let mut node = Chain::at(port).await;
    node.call("eth_getCode", json!([SUMMER, "latest"])).await;

    let before = proxy.waves();
    let call = json!([{"from": FIRST, "to": SUMMER}]);
    assert_eq!(node.call("eth_call", call).await, word(9));
    assert_eq!(proxy.waves() - before, 1);
}

#[tokio::test]
async fn a_warm_run_asks_nothing_after_its_start() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, network_port) = start_upstream(dir.path()).await;
    let mut origin = add_searcher(network_port).await;
    let old = origin
        .call("eth_getBlockByNumber", json!(["0x2", false]))
        .await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let flags = [
        "--ephemeral",
        "--fork-cache-path",
        "cache",
        "--fork-url",
        &proxy.url(),
    ];
    for is_warm in [false, true] {
        let (fork, port) = program(dir.path(), "1", &flags).await;
        let mut node = Chain::at(port).await;
        proxy.seen();
        for (method, params) in [
            ("eth_getBlockByNumber", json!(["0x2", false])),
            ("eth_getTransactionReceipt", json!([old["transactions"][0]])),
        ] {
            assert_eq!(
                node.call(method, params.clone()).await,
                origin.call(method, params).await
            );
            assert_eq!(traffic(&proxy).0, usize::from(!is_warm), "{method}");
        }
        assert_eq!(node.sum().await, origin.sum().await);
        assert_eq!(node.call("eth_call", json!([search(1, 3)])).await, word(1));
        node.send(search(2, 3)).await;
        assert_eq!(proxy.seen().is_empty(), is_warm);
        stop(fork).await;
    }
}

#[tokio::test]
async fn a_run_at_a_newer_block_prefetches_the_slots_of_earlier_runs() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let (usual, other) = (
        Proxy::start(network_port, Duration::ZERO).await,
        Proxy::start(network_port, Duration::ZERO).await,
    );
    // Each run reads some slots one by one, as forge does. An account takes three calls, and the first long list
    // a request that tries `eth_getStorageValues`.
    let runs = [
        (&usual, 90, (90, 93)),
        (&usual, 90, (4, 94)),
        (&usual, 1, (2, 53)),
        (&other, 1, (1, 4)),
    ];
    for (run, (proxy, slots, most)) in (0..).zip(runs) {
        origin
            .call(
                "anvil_setStorageAt",
                json!([CONTRACTS[0], "0x5", word(run)]),
            )
            .await;
        origin.call("evm_mine", json!([])).await;
        let flags = [
            "--ephemeral",
            "--fork-cache-path",
            "cache",
            "--fork-url",
            &proxy.url(),
        ];
        let (fork, port) = program(dir.path(), "1", &flags).await;
        let mut node = Chain::at(port).await;
        proxy.seen();
        for slot in (0..slots).map(|slot| format!("{slot:#x}")) {
            assert_eq!(
                node.slot(CONTRACTS[0], &slot).await,
                origin.slot(CONTRACTS[0], &slot).await
            );
        }
        let seen = traffic(proxy);
        assert!(seen.0 <= most.0 && seen.1 <= most.1, "run {run}: {seen:?}");
        stop(fork).await;
    }
}
