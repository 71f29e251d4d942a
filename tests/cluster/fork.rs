//! Tests forks of upstream networks: `--fork-url`, `anvil_reset` with `forking`, and what a fork needs the network for.
//!
//! The upstream network is another Praline on this machine, behind a proxy that counts requests and can be cut.

// Each test is one long scenario.
#![allow(clippy::too_many_lines)]

mod accounts;
mod amsterdam;
mod answers;
mod anvil;
mod boundary;
mod chain_ids;
mod chaos;
mod clients;
mod dead_urls;
mod delays;
mod failures;
mod logs;
mod mocks;
mod outsiders;
mod precompiles;
mod proxy;
mod purity;
mod restarts;
mod round_trips;
mod secrets;
mod sources;
mod start;

use crate::harness::{
    Cluster, Connection, Options, PATIENCE, Program, eventually, free_ports, listening, quantity,
};
use proxy::{CANARY, Proxy};
use serde_json::{Value, json};
use std::{
    fmt::Write as _,
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

const FIRST: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const FUNDED: &str = "0x00000000000000000000000000000000000000aa";
/// Three contracts; each adds its slots 0 to 19 to the result of the next one, whose address is in slot 100.
const CONTRACTS: [&str; 3] = [
    "0x000000000000000000000000000000000000c0a1",
    "0x000000000000000000000000000000000000c0a2",
    "0x000000000000000000000000000000000000c0a3",
];
/// Stores the first word of its input at slot 0 and logs it.
const WRITER: &str = "0x000000000000000000000000000000000000c0b1";
/// A connection to one node of a chain.
struct Chain(Connection);

impl Chain {
    async fn at(port: u16) -> Self {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        Self(Connection::open(address).await.unwrap())
    }

    async fn call(&mut self, method: &str, params: Value) -> Value {
        self.0.ask(method, params).await
    }

    async fn error(&mut self, method: &str, params: Value) -> String {
        let response = self.0.call(method, params.clone()).await;
        let Err(error) = response else {
            panic!("{method} {params}: {response:?}")
        };
        error.to_string()
    }

    async fn sum(&mut self) -> Value {
        let call = json!([{"to": CONTRACTS[0]}, "latest"]);
        self.call("eth_call", call).await
    }

    async fn slot(&mut self, address: &str, slot: &str) -> Value {
        let params = json!([address, slot, "latest"]);
        self.call("eth_getStorageAt", params).await
    }

    async fn is_mined(&mut self, hash: &Value) -> bool {
        let receipt = self.call("eth_getTransactionReceipt", json!([hash])).await;
        !receipt.is_null()
    }

    /// Sends a transaction that must succeed, and returns its receipt.
    async fn send(&mut self, transaction: Value) -> Value {
        let hash = self.call("eth_sendTransaction", json!([transaction])).await;
        let receipt = self.call("eth_getTransactionReceipt", json!([hash])).await;
        assert_eq!(receipt["status"], "0x1", "{receipt}");
        receipt
    }
}

async fn program(dir: &Path, nodes: &str, flags: &[&str]) -> (Program, u16) {
    listening(&[], dir, nodes.parse().unwrap(), flags, &[]).await
}

/// Starts the upstream network: three contracts of 65 slots, one that writes, and some blocks.
async fn start_upstream(dir: &Path) -> (Program, u16) {
    let (program, port) = program(dir, "1", &["--ephemeral", "--chain-id", "777"]).await;
    let mut chain = Chain::at(port).await;
    for (index, address) in CONTRACTS.iter().enumerate() {
        let mut code = String::from("0x5f");
        for slot in 0..20 {
            // Writing to a String cannot fail.
            let _ = write!(code, "60{slot:02x}5401");
        }
        // staticcall(gas, sload(100), 0, 0, 0, 32), and add what it returns.
        code += "60205f5f5f6064545afa505f5101";
        code += "5f5260205ff3";
        chain.call("anvil_setCode", json!([address, code])).await;
        for slot in 0..20_u64 {
            let value = format!("{:#066x}", 1000 * (index as u64 + 1) + slot);
            let place = format!("{slot:#x}");
            let params = json!([address, place, value]);
            chain.call("anvil_setStorageAt", params).await;
        }
        if let Some(next) = CONTRACTS.get(index + 1) {
            let pointer = format!("0x{:0>64}", &next[2..]);
            let params = json!([address, "0x64", pointer]);
            chain.call("anvil_setStorageAt", params).await;
        }
    }
    let writer = json!([WRITER, "0x5f35805f555f5fa100"]);
    chain.call("anvil_setCode", writer).await;
    for value in 1..=3 {
        let input = format!("{value:#066x}");
        chain
            .send(json!({"from": FIRST, "to": WRITER, "data": input}))
            .await;
    }
    chain
        .call("anvil_setBalance", json!([FUNDED, "0x7b"]))
        .await;
    chain.call("evm_mine", json!([])).await;
    (program, port)
}

async fn stop(program: Program) -> String {
    program.signal("INT");
    let ended = program.ended().await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    ended.stdout + &ended.stderr
}

#[tokio::test]
async fn a_fork_reads_each_value_once_for_all_nodes_and_restarts() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let proxy = Proxy::start(network_port, Duration::from_millis(50)).await;
    let url = proxy.url();
    let flags = ["--data-dir", "data", "--fork-url", &url, "--retries", "0"];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    assert!(
        proxy.requests() <= 4,
        "{} requests to start",
        proxy.requests()
    );
    let mut nodes = Vec::new();
    for index in 0..3 {
        nodes.push(Chain::at(port + index).await);
    }
    let newest = json!(["latest", false]);
    let block = origin.call("eth_getBlockByNumber", newest.clone()).await;
    for node in &mut nodes {
        assert_eq!(node.call("eth_chainId", json!([])).await, "0x7a69");
        let seen = node.call("eth_getBlockByNumber", newest.clone()).await;
        assert_eq!(seen, block);
    }

    // The first call reads 62 slots of three contracts.
    let sum = origin.sum().await;
    let (before, start) = (proxy.requests(), Instant::now());
    assert_eq!(nodes[2].sum().await, sum);
    eprintln!(
        "first call: {} requests, {:?}",
        proxy.requests() - before,
        start.elapsed()
    );
    // Each contract takes one request for its code and one for its slots, and the sender takes one.
    assert!(proxy.requests() - before <= 2 * CONTRACTS.len() + 1);
    let known = proxy.requests();
    for node in &mut nodes {
        assert_eq!(node.sum().await, sum);
    }
    assert_eq!(proxy.requests(), known);

    // A transaction changes upstream state in the fork only.
    let input = format!("{:#066x}", 99);
    let receipt = nodes[1]
        .send(json!({"from": FIRST, "to": WRITER, "data": input}))
        .await;
    assert_eq!(receipt["logs"][0]["topics"][0], input);
    let slot = json!([WRITER, "0x0", "latest"]);
    for node in &mut nodes {
        assert_eq!(node.call("eth_getStorageAt", slot.clone()).await, input);
        let balance = node.call("eth_getBalance", json!([FUNDED])).await;
        assert_eq!(balance, "0x7b");
    }
    let of_network = origin.call("eth_getStorageAt", slot.clone()).await;
    assert_eq!(of_network, format!("{:#066x}", 3));

    // Without the network, known values can still be read, and unknown ones are never taken for zero.
    proxy.cut();
    let unread = json!(["0x00000000000000000000000000000000000000bb"]);
    for node in &mut nodes {
        node.call("evm_mine", json!([])).await;
        assert_eq!(node.sum().await, sum);
        let error = node.error("eth_getBalance", unread.clone()).await;
        assert!(error.contains("http://127.0.0.1"), "{error}");
        assert!(!error.contains(CANARY), "{error}");
    }
    let head = nodes[0].call("eth_getBlockByNumber", newest.clone()).await;
    drop(nodes);
    let printed = stop(forked).await;
    assert!(!printed.contains(CANARY), "{printed}");

    // The chain needs neither flag nor network to continue.
    let (again, port) = program(dir.path(), "3", &["--data-dir", "data"]).await;
    for index in 0..3 {
        let mut node = Chain::at(port + index).await;
        assert_eq!(
            node.call("eth_getBlockByNumber", newest.clone()).await,
            head
        );
        assert_eq!(node.sum().await, sum);
        assert_eq!(node.call("eth_getStorageAt", slot.clone()).await, input);
    }
    Chain::at(port).await.call("evm_mine", json!([])).await;
    stop(again).await;
    stop(network).await;
}

/// The leader rejects the write for missing facts. The receiving node fetches them and retries the request.
#[tokio::test]
async fn a_transaction_with_named_gas_waits_for_the_facts_that_it_needs() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (forked, port) = program(dir.path(), "3", &["--ephemeral", "--fork-url", &url]).await;
    for (index, contract) in (0..3).zip(CONTRACTS) {
        let mut node = Chain::at(port + index).await;
        // Without `gas`, the node would read all facts for the estimate.
        let transaction = json!({"from": FIRST, "to": contract, "gas": "0x100000"});
        node.send(transaction).await;
    }
    stop(forked).await;
    stop(network).await;
}

/// The transaction was queued behind a nonce gap, so no client request is waiting for its facts.
#[tokio::test]
async fn a_transaction_behind_another_one_is_mined_when_its_facts_are_known() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (forked, port) = program(dir.path(), "3", &["--ephemeral", "--fork-url", &url]).await;
    let mut node = Chain::at(port + 1).await;
    let count = json!([FIRST, "latest"]);
    let nonce = quantity(&node.call("eth_getTransactionCount", count).await);
    let next = format!("{:#x}", nonce + 1);
    let behind = json!([{"from": FIRST, "to": CONTRACTS[0], "gas": "0x100000", "nonce": next}]);
    let behind = node.call("eth_sendTransaction", behind).await;
    let first = json!([{"from": FIRST, "to": FIRST, "gas": "0x5208"}]);
    node.call("eth_sendTransaction", first).await;
    assert!(eventually(async || node.is_mined(&behind).await).await);
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn a_member_without_a_url_reads_the_network_through_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let mut cluster = Cluster::planned(&Options::default());
    let url = format!("http://127.0.0.1:{network_port}");
    cluster.nodes[0].launch_with(&["--fork-url", &url]);
    for node in &mut cluster.nodes[1..] {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let sum = origin.sum().await;
    let call = json!([{"to": CONTRACTS[0]}, "latest"]);
    assert_eq!(cluster.nodes[2].ask("eth_call", call.clone()).await, sum);
    let input = format!("{:#066x}", 99);
    let write = json!([{"from": FIRST, "to": WRITER, "data": input}]);
    cluster.nodes[1].ask("eth_sendTransaction", write).await;
    cluster.agree().await;

    // A member that comes back later gets all facts from the log.
    stop(network).await;
    cluster.nodes[2].kill().await;
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    cluster.nodes[2].restart().await;
    assert_eq!(cluster.nodes[2].ask("eth_call", call).await, sum);
    cluster.agree().await;
}

/// Each member has been started with the first network's URL.
#[tokio::test]
async fn all_members_read_the_network_of_the_last_fork() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let (other, other_port) = program(dir.path(), "1", &["--ephemeral"]).await;
    let mut elsewhere = Chain::at(other_port).await;
    elsewhere.call("anvil_mine", json!(["0x3"])).await;
    let mut cluster = Cluster::planned(&Options::default());
    let url = format!("http://127.0.0.1:{network_port}");
    for node in &mut cluster.nodes {
        node.launch_with(&["--fork-url", &url]);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let url = format!("http://127.0.0.1:{other_port}");
    let forking = json!([{"forking": {"jsonRpcUrl": url}}]);
    cluster.nodes[1].ask("anvil_reset", forking).await;
    let early = json!(["0x1", false]);
    let wanted = elsewhere.call("eth_getBlockByNumber", early.clone()).await;
    for node in &cluster.nodes {
        let found = node.ask("eth_getBlockByNumber", early.clone()).await;
        assert_eq!(found["hash"], wanted["hash"]);
    }
    drop(elsewhere);
    stop(other).await;
    stop(network).await;
}

#[tokio::test]
async fn data_before_the_fork_comes_from_upstream() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let (forked, port) = program(dir.path(), "1", &["--ephemeral"]).await;
    let mut fork = Chain::at(port).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let forking = json!([{"forking": {"jsonRpcUrl": url, "blockNumber": 2}}]);
    fork.call("anvil_reset", forking).await;
    assert_eq!(fork.call("eth_blockNumber", json!([])).await, "0x2");
    let info = fork.call("anvil_nodeInfo", json!([])).await;
    assert_eq!(info["forkConfig"]["forkBlockNumber"], 2);
    assert_eq!(info["forkConfig"]["forkUrl"], url);

    // Block 3 of the network is later than the fork, so nothing of it is seen.
    let third = origin
        .call("eth_getBlockByNumber", json!(["0x3", false]))
        .await;
    let later = json!([third["transactions"][0]]);
    for method in ["eth_getTransactionByHash", "eth_getTransactionReceipt"] {
        assert_eq!(fork.call(method, later.clone()).await, Value::Null);
    }
    let hash = json!([third["hash"], false]);
    assert_eq!(fork.call("eth_getBlockByHash", hash).await, Value::Null);

    let second = origin
        .call("eth_getBlockByNumber", json!(["0x2", false]))
        .await;
    let sent = &second["transactions"][0];
    for (method, params) in [
        ("eth_getTransactionByHash", json!([sent])),
        ("eth_getTransactionReceipt", json!([sent])),
        ("eth_getBlockByNumber", json!(["0x1", true])),
        ("eth_getBlockByNumber", json!(["0x2", true])),
        ("eth_getBlockByHash", json!([second["hash"], false])),
        ("eth_getBlockReceipts", json!(["0x2"])),
        ("eth_getBalance", json!([FIRST, "0x1"])),
        ("eth_getStorageAt", json!([WRITER, "0x0", "0x1"])),
        ("eth_getStorageAt", json!([WRITER, "0x0", "0x2"])),
        ("eth_getCode", json!([WRITER, "0x0"])),
    ] {
        let wanted = origin.call(method, params.clone()).await;
        assert_eq!(
            fork.call(method, params.clone()).await,
            wanted,
            "{method} {params}"
        );
    }

    // Logs and fees come from both sides.
    let input = format!("{:#066x}", 99);
    fork.send(json!({"from": FIRST, "to": WRITER, "data": input}))
        .await;
    let range = json!([{"fromBlock": "0x0", "toBlock": "latest", "address": WRITER}]);
    let logs = fork.call("eth_getLogs", range).await;
    let topics: Vec<_> = logs
        .as_array()
        .unwrap()
        .iter()
        .map(|log| &log["topics"][0])
        .collect();
    let wanted: Vec<_> = [1, 2, 99]
        .map(|value| json!(format!("{value:#066x}")))
        .into();
    assert_eq!(topics, wanted.iter().collect::<Vec<_>>());
    let fees = fork
        .call("eth_feeHistory", json!(["0x3", "latest", [50.0]]))
        .await;
    assert_eq!(fees["oldestBlock"], "0x1");
    assert_eq!(fees["baseFeePerGas"].as_array().unwrap().len(), 4);
    assert_eq!(fees["gasUsedRatio"].as_array().unwrap().len(), 3);
    let with_pending = json!(["0x3", "pending", [50.0]]);
    let fees = fork.call("eth_feeHistory", with_pending).await;
    assert_eq!(fees["oldestBlock"], "0x2");
    assert_eq!(fees["gasUsedRatio"].as_array().unwrap().len(), 3);

    // A revert works across facts that were fetched after the snapshot, and a reset leaves the fork.
    let snapshot = fork.call("evm_snapshot", json!([])).await;
    let sum = origin.sum().await;
    assert_eq!(fork.sum().await, sum);
    fork.call("evm_mine", json!([])).await;
    fork.call("evm_revert", json!([snapshot])).await;
    stop(network).await;
    assert_eq!(fork.sum().await, sum);
    fork.call("evm_mine", json!([])).await;
    fork.call("anvil_reset", json!([])).await;
    assert_eq!(fork.call("eth_blockNumber", json!([])).await, "0x0");
    assert_eq!(fork.sum().await, "0x");
    stop(forked).await;
}

/// A suite that ran once runs again without the network, from the file that the first run wrote.
#[tokio::test]
async fn the_facts_of_a_run_are_enough_for_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let sum = Chain::at(network_port).await.sum().await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = [
        "--ephemeral",
        "--fork-facts",
        "facts.json",
        "--fork-url",
        &url,
    ];
    let (first, port) = program(dir.path(), "1", &flags).await;
    let mut chain = Chain::at(port).await;
    assert_eq!(chain.sum().await, sum);
    let input = format!("{:#066x}", 99);
    let write = json!({"from": FIRST, "to": WRITER, "data": input});
    chain.send(write.clone()).await;

    // The fetched values are proven by the blocks that follow.
    let key = json!([CONTRACTS[0], ["0x0", "0x1"], "latest"]);
    let proof = chain.call("eth_getProof", key.clone()).await;
    assert_eq!(proof["storageProof"][1]["value"], format!("{:#x}", 1001));
    let unread = json!([FUNDED, ["0x5"], "latest"]);
    let error = chain.error("eth_getProof", unread.clone()).await;
    assert!(error.contains("mine a block"), "{error}");
    chain.call("evm_mine", json!([])).await;
    let proof = chain.call("eth_getProof", unread).await;
    assert_eq!(proof["balance"], "0x7b");
    drop(chain);
    stop(first).await;
    stop(network).await;

    let flags = [
        "--ephemeral",
        "--fork-facts",
        "facts.json",
        "--fork-offline",
    ];
    let (second, port) = program(dir.path(), "1", &flags).await;
    let mut chain = Chain::at(port).await;
    assert_eq!(chain.call("eth_chainId", json!([])).await, "0x7a69");
    assert_eq!(chain.sum().await, sum);
    chain.send(write).await;
    let unread = json!(["0x00000000000000000000000000000000000000bb"]);
    chain.error("eth_getBalance", unread).await;
    drop(chain);
    stop(second).await;
}

#[tokio::test]
async fn a_network_that_is_not_there_is_named_without_its_key() {
    let dir = tempfile::tempdir().unwrap();
    let url = format!("http://127.0.0.1:{}/{CANARY}", free_ports(1));
    let args = [
        "--nodes",
        "1",
        "--ephemeral",
        "--port",
        "0",
        "--retries",
        "0",
        "--fork-url",
        &url,
    ];
    let ended = tokio::time::timeout(PATIENCE, Program::start(dir.path(), args).ended());
    let ended = ended.await.unwrap();
    assert_eq!(ended.status.code(), Some(1));
    assert!(
        ended.stderr.contains("http://127.0.0.1:"),
        "{}",
        ended.stderr
    );
    assert!(!ended.stderr.contains(CANARY), "{}", ended.stderr);
}
