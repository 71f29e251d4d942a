//! Tests that no provider's incomplete answer outlives that provider, and what a fork does with other dev chains.

use super::{
    Chain, FIRST, Proxy,
    clients::{CLIENTS, Client},
    program,
    proxy::Delivery,
    stop,
};
use crate::harness::{
    Program, listening,
    network::{STORE, STORE_CODE, word},
    run,
};
use alloy::primitives::keccak256;
use serde_json::{Value, json};
use std::{
    path::Path,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

const ACCOUNTS: u64 = 24;

fn account(index: u64) -> String {
    format!("{:#042x}", 0xa000 + index)
}

/// Starts a network with accounts, and with a transaction and a log in each of the blocks 2 to 4.
async fn network(dir: &Path) -> (Program, u16, Chain, Value) {
    let (program, port) = program(dir, "1", &["--ephemeral"]).await;
    let mut origin = Chain::at(port).await;
    origin
        .call("anvil_setCode", json!([STORE, STORE_CODE]))
        .await;
    for index in 0..ACCOUNTS {
        origin
            .call("anvil_setBalance", json!([account(index), 7 + index]))
            .await;
        origin
            .call("anvil_setNonce", json!([account(index), index % 3 * 21]))
            .await;
        origin
            .call(
                "anvil_setStorageAt",
                json!([STORE, word(index), word(index + 1)]),
            )
            .await;
    }
    origin.call("evm_mine", json!([])).await;
    let mut hash = Value::Null;
    for _ in 0..3 {
        hash = origin
            .call("eth_sendTransaction", json!([{"from": FIRST, "to": STORE}]))
            .await;
    }
    origin.call("evm_mine", json!([])).await;
    (program, port, origin, hash)
}

/// Starts a fork whose default cache is in `dir`.
async fn fork(dir: &Path, urls: &[String], more: &[&str]) -> (Program, Chain) {
    let mut flags = vec!["--fork-retry-backoff", "1", "--no-rate-limit"];
    flags.extend(
        urls.iter()
            .flat_map(|url| ["--fork-url", url])
            .chain(more.iter().copied()),
    );
    let (program, port) = listening(
        &[],
        dir,
        1,
        &flags,
        &[("XDG_CACHE_HOME", dir.to_str().unwrap())],
    )
    .await;
    (program, Chain::at(port).await)
}

async fn provider(port: u16, client: Client) -> Proxy {
    let proxy = Proxy::start(port, Duration::ZERO).await;
    client.serve(&proxy, || false);
    proxy
}

/// Returns reads, each with whether it is one of the state.
fn reads(index: u64, transaction: &Value) -> Vec<(bool, &'static str, Value)> {
    let mut reads = vec![
        (
            false,
            "eth_getLogs",
            json!([{"fromBlock": "0x2", "toBlock": format!("{:#x}", 2 + index % 3)}]),
        ),
        (false, "eth_getTransactionReceipt", json!([transaction])),
        (
            false,
            "debug_traceBlockByNumber",
            json!(["0x2", {"tracer": "callTracer"}]),
        ),
    ];
    for block in ["0x2", "latest"] {
        reads.push((
            true,
            "eth_getTransactionCount",
            json!([account(index), block]),
        ));
        reads.push((true, "eth_getBalance", json!([account(index), block])));
        reads.push((true, "eth_getStorageAt", json!([STORE, word(index), block])));
    }
    reads
}

async fn mixed_run(seed: usize) {
    let mut state = keccak256(seed.to_be_bytes());
    let mut draw = |below: u64| {
        state = keccak256(state);
        u64::from(state[0]) % below
    };
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, transaction) = network(dir.path()).await;
    let client = CLIENTS[seed / 2];
    let (pruned, archive) = (
        provider(port, client).await,
        provider(port, CLIENTS[draw(CLIENTS.len() as u64) as usize]).await,
    );
    let (mut urls, mut data) = (vec![pruned.url()], "data".to_owned());
    let (mut running, mut node) = fork(dir.path(), &urls, &["--data-dir", &data]).await;
    for step in 0..16 {
        // Every second seed has a load balancer with an archive node beside the pruned one.
        let requests = AtomicUsize::new(step);
        client.serve(&pruned, move || {
            seed.is_multiple_of(2) || requests.fetch_add(1, Relaxed).is_multiple_of(2)
        });
        for proxy in [&pruned, &archive] {
            let delay = Duration::from_millis(draw(4));
            proxy.rule(move |_| Delivery::Passed(delay));
        }
        let is_complete = urls[0] == archive.url();
        if is_complete && urls.len() > 1 {
            // The fallback answers during an outage, and nothing of that may stay.
            archive.cut();
            for (_, method, params) in (0..3).flat_map(|index| reads(index, &transaction)) {
                let _ = node.0.call(method, params).await;
            }
            archive.rule(|_| Delivery::Passed(Duration::ZERO));
        }
        let index = if step % 2 == 0 {
            draw(3)
        } else {
            draw(ACCOUNTS)
        };
        for (is_state, method, params) in reads(index, &transaction) {
            let context = format!("seed {seed}, step {step}, {client:?}: {method} {params}");
            match node
                .0
                .call(method, params.clone())
                .await
                .map_err(|error| error.to_string())
            {
                Ok(result) if is_state || is_complete => {
                    assert_eq!(result, origin.call(method, params).await, "{context}");
                }
                Ok(_) => {}
                Err(error) => {
                    assert_eq!(urls, [pruned.url()], "{context}: {error}");
                    let is_clear = if params.to_string().contains("latest") {
                        error.contains("praline fork refresh")
                    } else {
                        error.contains("available") || error.contains("pruned")
                    };
                    assert!(
                        is_clear && !error.contains("anvil_reset"),
                        "{context}: {error}"
                    );
                }
            }
        }
        // A pruned node still has the newest state, which a start and a refresh read.
        client.serve(&pruned, || false);
        let choices = [
            vec![archive.url()],
            vec![pruned.url()],
            vec![pruned.url(), archive.url()],
            vec![archive.url(), pruned.url()],
        ];
        match draw(5) {
            0 => {
                origin.call("anvil_rollback", json!([1])).await;
                origin.call("evm_increaseTime", json!([9])).await;
                origin
                    .call("anvil_addBalance", json!([account(draw(3)), 1]))
                    .await;
                origin.call("anvil_mine", json!([2])).await;
                node.call("anvil_reset", json!([{"forking": {}, "keepChanges": true}]))
                    .await;
            }
            kind @ (1 | 2) => {
                running.kill().await;
                urls.clone_from(&choices[draw(4) as usize]);
                if kind == 2 {
                    data = format!("data{step}");
                }
                (running, node) = fork(dir.path(), &urls, &["--data-dir", &data]).await;
            }
            _ => {
                urls.clone_from(&choices[usize::from(is_complete)]);
                node.call("anvil_setRpcUrl", json!(urls)).await;
            }
        }
    }
    for file in std::fs::read_dir(dir.path().join("praline/forks")).unwrap() {
        assert!(
            !std::fs::read_to_string(file.unwrap().path())
                .unwrap()
                .contains(super::proxy::CANARY)
        );
    }
}

#[tokio::test]
async fn archive_nodes_give_right_answers_whatever_came_before() {
    for seed in praline_test_features::sample(0..2 * CLIENTS.len(), 3) {
        mixed_run(seed).await;
    }
}

#[tokio::test]
async fn a_fallback_does_not_overrule_a_slow_archive_node() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, transaction) = network(dir.path()).await;
    let (slow, fallback) = (
        provider(port, Client::Geth).await,
        provider(port, Client::Reth).await,
    );
    let (_fork, mut node) = fork(dir.path(), &[slow.url(), fallback.url()], &[]).await;
    Client::Reth.serve(&fallback, || true);
    let is_slow = |request: &super::proxy::Request| {
        request.has("debug_traceBlockByNumber") || request.has("eth_getLogs")
    };
    slow.rule(move |request| {
        Delivery::Passed(Duration::from_millis(if is_slow(request) {
            4_500
        } else {
            0
        }))
    });
    for (_, method, params) in reads(0, &transaction) {
        assert_eq!(
            node.call(method, params.clone()).await,
            origin.call(method, params).await,
            "{method}"
        );
    }
    assert!(fallback.seen().iter().any(is_slow));
}

#[tokio::test]
async fn a_pruned_fallback_gives_no_partial_answer_in_an_outage() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, transaction) = network(dir.path()).await;
    let (archive, pruned) = (
        provider(port, Client::Geth).await,
        provider(port, Client::Reth).await,
    );
    let (_alone, mut node) = fork(dir.path(), &[pruned.url()], &[]).await;
    Client::Reth.serve(&pruned, || true);
    // The cache now has a partial list under the fallback's name.
    let search = reads(2, &transaction).remove(0).2;
    let partial = node.call("eth_getLogs", search.clone()).await;
    assert_ne!(partial, origin.call("eth_getLogs", search.clone()).await);

    let (_fork, mut node) = fork(dir.path(), &[archive.url(), pruned.url()], &[]).await;
    archive.cut();
    for (_, method, params) in reads(2, &transaction).into_iter().take(2) {
        let error = node.error(method, params).await;
        assert!(error.contains("may be pruned"), "{method}: {error}");
    }
    let error = node.error("eth_getBalance", json!([account(9)])).await;
    assert!(
        error.contains(&archive.host()) && error.contains(&pruned.host()),
        "{error}"
    );
    archive.rule(|_| Delivery::Passed(Duration::ZERO));
    for (_, method, params) in reads(2, &transaction) {
        assert_eq!(
            node.call(method, params.clone()).await,
            origin.call(method, params).await,
            "{method}"
        );
    }
}

#[tokio::test]
async fn a_complete_fallback_takes_over_in_an_outage() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, transaction) = network(dir.path()).await;
    let first = provider(port, Client::Geth).await;
    let fallback = provider(port, Client::Reth).await;
    let (_fork, mut node) = fork(dir.path(), &[first.url(), fallback.url()], &[]).await;
    first.cut();
    let unknown = (false, "eth_getTransactionReceipt", json!([word(1)]));
    for (_, method, params) in reads(2, &transaction).into_iter().chain([unknown]) {
        let answer = node.call(method, params.clone()).await;
        assert_eq!(answer, origin.call(method, params).await, "{method}");
    }
}

#[tokio::test]
async fn an_offline_fork_resets_to_its_block_and_invites_no_retries() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, ..) = network(dir.path()).await;
    let (online, mut node) = fork(
        dir.path(),
        &[format!("http://127.0.0.1:{port}")],
        &["--fork-facts=facts.json"],
    )
    .await;
    let balance = node.call("eth_getBalance", json!([account(0)])).await;
    stop(online).await;
    let flags = [
        "--fork-offline",
        "--fork-facts=facts.json",
        "--retries=1000000",
    ];
    let (_offline, mut node) = fork(dir.path(), &[], &flags).await;
    for forking in [
        json!({}),
        json!({"blockNumber": 5}),
        json!({"blockNumber": "0x5"}),
    ] {
        node.send(json!({"from": FIRST, "to": account(0), "value": 1}))
            .await;
        node.call("anvil_reset", json!([{"forking": forking}]))
            .await;
        assert_eq!(node.call("eth_blockNumber", json!([])).await, "0x5");
        assert_eq!(
            node.call("eth_getBalance", json!([account(0)])).await,
            balance
        );
    }
    node.error("anvil_reset", json!([{"forking": {"blockNumber": 4}}]))
        .await;
    let miss = node.error("eth_getBalance", json!([account(1)])).await;
    assert!(miss.contains(r#""retryable":false"#), "{miss}");
    let closed = format!("http://127.0.0.1:{}", crate::harness::free_ports(1));
    let refusal = node.error("anvil_setRpcUrl", json!([closed])).await;
    assert!(refusal.contains("(1 try)"), "{refusal}");
}

#[tokio::test]
async fn a_dev_chain_is_not_cached_and_a_chain_does_not_fork_itself() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, _) = network(dir.path()).await;
    let url = Proxy::start(port, Duration::ZERO).await.url();
    let (_fork, mut node) = fork(dir.path(), std::slice::from_ref(&url), &[]).await;
    for balance in ["0x1", "0x2"] {
        origin
            .call("anvil_setBalance", json!([account(0), balance]))
            .await;
        node.call("anvil_reset", json!([{"forking": {}}])).await;
        assert_eq!(
            node.call("eth_getBalance", json!([account(0)])).await,
            balance
        );
    }
    let branch = node.call("branch_create", json!([{"name": "a"}])).await["url"].take();
    assert!(
        node.error("anvil_setRpcUrl", json!([branch]))
            .await
            .contains("the chain itself")
    );
    assert!(
        origin
            .error("anvil_reset", json!([{"forking": {"jsonRpcUrl": url}}]))
            .await
            .contains("the chain itself")
    );
    assert_eq!(origin.call("eth_blockNumber", json!([])).await, "0x5");
}

#[tokio::test]
async fn a_batch_of_cold_calls_fetches_each_key_once_in_few_requests() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, mut origin, _) = network(dir.path()).await;
    origin
        .call("anvil_setCode", json!([STORE, "0x5f35545f5260205ff3"]))
        .await;
    let proxy = provider(port, Client::Geth).await;
    let (_fork, mut node) = fork(dir.path(), &[proxy.url()], &[]).await;
    proxy.rule(|_| Delivery::Passed(Duration::from_millis(500)));
    proxy.seen();
    let call = |slot| json!({"jsonrpc": "2.0", "id": slot, "method": "eth_call", "params": [{"to": STORE, "data": word(slot)}]});
    let responses = node
        .0
        .post(&(0..100).map(call).collect::<Value>().to_string())
        .await
        .unwrap();
    assert_eq!(
        serde_json::from_slice::<Value>(&responses).unwrap()[5]["result"],
        word(6)
    );
    let seen = proxy.seen();
    let count = |method| {
        seen.iter()
            .flat_map(|request| &request.calls)
            .filter(|call| call["method"] == method && call["params"][0] == STORE)
            .count()
    };
    assert_eq!([count("eth_getCode"), count("eth_getStorageAt")], [1, 100]);
    assert!(seen.len() < 50, "{} requests", seen.len());
}

#[tokio::test]
async fn an_offline_fork_does_not_find_unknown_hashes() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port, ..) = network(dir.path()).await;
    let (online, _) = fork(
        dir.path(),
        &[format!("http://127.0.0.1:{port}")],
        &["--fork-facts", "facts.json"],
    )
    .await;
    stop(online).await;
    let (_offline, mut node) = fork(
        dir.path(),
        &[],
        &["--fork-offline", "--fork-facts", "facts.json"],
    )
    .await;
    for method in [
        "eth_getTransactionByHash",
        "eth_getTransactionReceipt",
        "eth_getRawTransactionByHash",
        "eth_getBlockByHash",
    ] {
        assert_eq!(
            node.call(method, json!([word(1)])).await,
            Value::Null,
            "{method}"
        );
    }
}

#[tokio::test]
async fn a_mistake_in_the_env_file_is_named() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(
        dir.path().join("foundry.toml"),
        "[rpc_endpoints]\nnet = \"${NET_URL}\"",
    )
    .unwrap();
    for (text, words) in [
        (
            "A=1\nNOTE=team's\nNET_URL=secret",
            ".env:2 cannot be parsed",
        ),
        ("N\0E\0T\0", "not in UTF-8"),
    ] {
        std::fs::write(dir.path().join(".env"), text).unwrap();
        let ended = format!("{:?}", run(dir.path(), ["--fork-url", "net"]).await);
        assert!(
            ended.contains(words) && !ended.contains("secret"),
            "{ended}"
        );
    }
}

#[tokio::test]
async fn a_node_does_not_start_as_a_fork_of_its_own_port() {
    let (dir, port) = (
        tempfile::tempdir().unwrap(),
        crate::harness::free_ports(1).to_string(),
    );
    let url = format!("http://localhost:{port}");
    let ended = crate::harness::run(
        dir.path(),
        ["--nodes", "1", "--port", &port, "--fork-url", &url],
    )
    .await;
    assert!(
        format!("{ended:?}").contains("leads to the chain itself"),
        "{ended:?}"
    );
}
