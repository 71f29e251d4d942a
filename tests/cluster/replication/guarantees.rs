//! Tests each guarantee in each way to start Praline. [`check_all`] has the rows of this table, and
//! each test is a column. All nodes imitate Hardhat, which reports a failed send as an error.

use crate::{
    golden::last_release,
    harness::{
        CallError, Cluster, Connection, Running, alone_with, eventually,
        network::{DEV, Network, word},
        quantity,
    },
};
use futures::future::join_all;
use serde_json::{Value, json};
use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
};

const LIKE: &str = "--like=hardhat";
const PAYEE: &str = "0x000000000000000000000000000000000000beef";
const TOKEN: &str = "0x00000000000000000000000000000000000070ce";
const REVERTER: &str = "0x0000000000000000000000000000000000000bad";
const BEACON_ROOTS: &str = "0x000f3df6d732807ef1319fb7b8bb8522d0beac02";

/// One chain, at the nodes that serve it. The first node runs the present version.
struct Chain {
    nodes: Vec<SocketAddr>,
    path: &'static str,
}

impl Chain {
    fn at_ports(first: u16, count: u16, path: &'static str) -> Self {
        let nodes = (first..first + count).map(|port| ([127, 0, 0, 1], port).into());
        Self {
            nodes: nodes.collect(),
            path,
        }
    }

    fn of(cluster: &Cluster) -> Self {
        Self {
            nodes: cluster.nodes.iter().map(|node| node.rpc).collect(),
            path: "/",
        }
    }

    async fn open(&self, node: usize) -> std::io::Result<Connection> {
        let connection = Connection::open(self.nodes[node % self.nodes.len()]).await?;
        Ok(connection.at(self.path.to_owned()))
    }

    async fn ask(&self, method: &str, params: Value) -> Value {
        self.open(0).await.unwrap().ask(method, params).await
    }

    async fn keyed(
        &self,
        node: usize,
        key: &str,
        (method, params): &(&str, Value),
    ) -> Result<Value, CallError> {
        let mut connection = self
            .open(node)
            .await?
            .with_header(&format!("Idempotency-Key: {key}"));
        connection.call(method, params.clone()).await
    }

    /// Deploys the contracts, and returns a transaction whose gas depends on a habit: whether the
    /// block's system call has run the counter before it.
    async fn prepare(&self) -> Value {
        for (address, code) in [
            (TOKEN, "0x6004355f525f60205260405f20545f5260205ff3"),
            (REVERTER, "0x5f5ffd"),
            (BEACON_ROOTS, "0x60015f54015f55"),
        ] {
            self.ask("anvil_setCode", json!([address, code])).await;
        }
        self.ask(
            "eth_sendTransaction",
            json!([{"from": DEV[0], "to": BEACON_ROOTS, "gas": "0x20000"}]),
        )
        .await
    }

    /// Returns the number of empty blocks, the clock's lead in units of 100,000 seconds, and the id
    /// of a new snapshot.
    async fn counters(&self) -> [u128; 3] {
        let mut empty_blocks = 0;
        for number in 0..=quantity(&self.ask("eth_blockNumber", json!([])).await) {
            let block = json!([format!("{number:#x}")]);
            let count = self
                .ask("eth_getBlockTransactionCountByNumber", block)
                .await;
            empty_blocks += u128::from(count == "0x0");
        }
        let lead = self.ask("evm_increaseTime", json!([0])).await;
        let jumps = lead.as_str().unwrap().parse::<u128>().unwrap() / 100_000;
        [
            empty_blocks,
            jumps,
            quantity(&self.ask("evm_snapshot", json!([])).await),
        ]
    }

    /// Returns the payee's wei and tokens.
    async fn totals(&self) -> [u128; 2] {
        let input = format!("0x70a08231{}", &word(0xbeef)[2..]);
        [
            quantity(&self.ask("eth_getBalance", json!([PAYEE, "latest"])).await),
            quantity(
                &self
                    .ask("eth_call", json!([{"to": TOKEN, "data": input}, "latest"]))
                    .await,
            ),
        ]
    }
}

/// Returns calls that together give the payee six wei and two tokens.
fn additions() -> [(&'static str, Value); 7] {
    let payment = json!({"from": DEV[0], "to": PAYEE, "value": "0x1", "gas": "0x5208"});
    [
        ("anvil_addBalance", json!([PAYEE, "0x1"])),
        ("tenderly_addBalance", json!([PAYEE, "0x1"])),
        (
            "tenderly_addErc20Balance",
            json!([TOKEN, [PAYEE, PAYEE], "0x1"]),
        ),
        ("eth_sendTransaction", json!([payment])),
        ("eth_sendTransactionSync", json!([payment])),
        ("eth_sendUnsignedTransaction", json!([payment])),
        (
            "wallet_sendCalls",
            json!([{"from": DEV[0], "calls": [{"to": PAYEE, "value": "0x1"}]}]),
        ),
    ]
}

fn after_rounds([wei, tokens]: [u128; 2], rounds: u128) -> [u128; 2] {
    [wei + 6 * rounds, tokens + 2 * rounds]
}

async fn a_retry_counts_once(chain: &Chain) {
    let before = chain.totals().await;
    for (key, first, second) in [("forth", 0, 1), ("back", 1, 0)] {
        for call in &additions() {
            let result = chain.keyed(first, key, call).await.unwrap();
            assert_eq!(
                chain.keyed(second, key, call).await.unwrap(),
                result,
                "{call:?}"
            );
        }
    }
    assert_eq!(chain.totals().await, after_rounds(before, 2));
}

async fn concurrent_additions_all_count(chain: &Chain) {
    let before = chain.totals().await;
    join_all((0..4).map(async |client| {
        let mut connection = chain.open(client).await.unwrap();
        for (method, params) in additions() {
            for _ in 0..5 {
                connection.ask(method, params.clone()).await;
            }
        }
    }))
    .await;
    assert_eq!(chain.totals().await, after_rounds(before, 20));
}

async fn a_failed_send_reports_its_failure(chain: &Chain) {
    let (mut sender, mut other) = (chain.open(0).await.unwrap(), chain.open(0).await.unwrap());
    let send = (
        "eth_sendTransaction",
        json!([{"from": DEV[0], "to": REVERTER, "gas": "0x7530"}]),
    );
    for _ in 0..30 {
        let snapshot = other.ask("evm_snapshot", json!([])).await;
        let (sent, _) = tokio::join!(
            sender.call(send.0, send.1.clone()),
            other.ask("evm_revert", json!([snapshot]))
        );
        let error = sent.unwrap_err().to_string();
        assert!(error.contains("reverted"), "{error}");
    }
    let snapshot = other.ask("evm_snapshot", json!([])).await;
    for _ in 0..2 {
        let error = chain
            .keyed(0, "failing", &send)
            .await
            .unwrap_err()
            .to_string();
        assert!(error.contains("reverted"), "{error}");
    }
    other.ask("evm_revert", json!([snapshot])).await;
    let error = chain
        .keyed(0, "failing", &send)
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("is unknown"), "{error}");
}

/// Returns the transaction's gas.
async fn a_trace_matches_its_receipt(chain: &Chain, hash: &Value) -> Value {
    let mut receipt = chain.ask("eth_getTransactionReceipt", json!([hash])).await;
    let trace = chain
        .ask(
            "debug_traceTransaction",
            json!([hash, {"tracer": "callTracer"}]),
        )
        .await;
    assert_eq!(trace["gasUsed"], receipt["gasUsed"]);
    receipt["gasUsed"].take()
}

async fn check_all(chain: &Chain, old_transaction: &Value) {
    a_retry_counts_once(chain).await;
    concurrent_additions_all_count(chain).await;
    a_failed_send_reports_its_failure(chain).await;
    a_trace_matches_its_receipt(chain, old_transaction).await;
}

async fn check_process(nodes: u16, flags: &[&str], path: &'static str) {
    let dir = tempfile::tempdir().unwrap();
    let running = Running::start(dir.path(), nodes, &[&[LIKE], flags].concat()).await;
    let chain = Chain::at_ports(running.port, nodes, path);
    check_all(&chain, &chain.prepare().await).await;
}

#[tokio::test]
async fn on_one_node() {
    check_process(1, &[], "/").await;
}

#[tokio::test]
async fn with_the_default_command() {
    check_process(3, &[], "/").await;
}

#[tokio::test]
async fn on_a_named_chain() {
    check_process(3, &["--chains=7"], "/chain/7").await;
}

#[tokio::test]
async fn on_a_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    check_process(3, &["--fork-url", &network.url], "/").await;
}

#[tokio::test]
async fn in_three_processes() {
    let cluster = Cluster::planned_like("hardhat").started().await;
    let chain = Chain::of(&cluster);
    check_all(&chain, &chain.prepare().await).await;
}

#[tokio::test]
async fn on_a_branch() {
    let dir = tempfile::tempdir().unwrap();
    let mut running = Running::start(dir.path(), 3, &[LIKE]).await;
    let old_transaction = Chain::at_ports(running.port, 3, "/").prepare().await;
    running.ask("branch_create", json!([{"name": "a"}])).await;
    check_all(
        &Chain::at_ports(running.port, 3, "/branch/a"),
        &old_transaction,
    )
    .await;
}

#[tokio::test]
async fn with_little_free_memory() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let dir = tempfile::tempdir().unwrap();
    let limited = ["sh", "-c", r#"ulimit -d 524288; exec "$@""#, "sh"].map(str::to_owned);
    let (_program, node) = alone_with(&limited, dir.path(), &[LIKE]).await;
    let chain = Chain::at_ports(node.rpc.port(), 1, "/");
    let old_transaction = chain.prepare().await;
    let mut index = 0x10_0000;
    while !node
        .ask("cluster_status", json!([]))
        .await
        .to_string()
        .contains("the node's memory")
    {
        index += 1;
        let code = format!("0x{index:08x}{}", "7f".repeat(250_000));
        node.ask("anvil_setCode", json!([format!("{index:#042x}"), code]))
            .await;
    }
    check_all(&chain, &old_transaction).await;
}

#[tokio::test]
async fn after_a_restart_with_other_habits() {
    let dir = tempfile::tempdir().unwrap();
    let mut sent = Vec::new();
    for flags in [&[][..], &["--like=anvil"], &[]] {
        let (program, node) = alone_with(&[], dir.path(), flags).await;
        let chain = Chain::at_ports(node.rpc.port(), 1, "/");
        node.ask(
            "anvil_setStorageAt",
            json!([BEACON_ROOTS, word(0), word(0)]),
        )
        .await;
        sent.push(chain.prepare().await);
        let gas = join_all(
            sent.iter()
                .map(|hash| a_trace_matches_its_receipt(&chain, hash)),
        )
        .await;
        assert!(gas.windows(2).all(|pair| pair[0] != pair[1]), "{gas:?}");
        program.kill().await;
    }
}

async fn old_cluster(old: &[String]) -> Cluster {
    let mut cluster = Cluster::planned_like("hardhat");
    for node in &mut cluster.nodes {
        node.start_through(&old.iter().map(String::as_str).collect::<Vec<_>>());
    }
    cluster.started().await
}

async fn kill_and_upgrade(cluster: &mut Cluster, node: usize) {
    let node = &mut cluster.nodes[node];
    node.kill().await;
    node.start_through(&[]);
    node.restart().await;
    node.until_it_votes().await;
}

#[tokio::test]
async fn in_a_half_upgraded_cluster() {
    if let Some(old) = last_release() {
        for leader in [0, 1] {
            let mut cluster = old_cluster(&old).await;
            let chain = Chain::of(&cluster);
            let old_transaction = chain.prepare().await;
            kill_and_upgrade(&mut cluster, 0).await;
            cluster.lead(leader).await;
            for node in [leader, 1 - leader] {
                let creation = ("chain_create", json!([{"name": "a"}]));
                chain.keyed(node, "creation", &creation).await.unwrap();
            }
            check_all(&chain, &old_transaction).await;
        }
    }
}

/// Each call is sent until two members have answered it, while each member is killed as the leader.
#[tokio::test]
async fn each_keyed_call_counts_once_while_members_are_killed_and_upgraded() {
    if let Some(old) = last_release() {
        let mut cluster = old_cluster(&old).await;
        let chain = Chain::of(&cluster);
        let old_transaction = chain.prepare().await;
        let [blocks, jumps, snapshots] = chain.counters().await;
        let mut calls = additions().to_vec();
        calls.extend([
            ("evm_mine", json!([])),
            ("anvil_mine", json!([2])),
            ("evm_increaseBlocks", json!(["0x1"])),
            ("evm_increaseTime", json!([100_000])),
            ("chain_increaseTime", json!([100_000, ["main"]])),
            ("evm_snapshot", json!([])),
        ]);
        let (rounds, is_over) = (AtomicU32::new(0), AtomicBool::new(false));
        let load = join_all((0..3).map(async |mut node| {
            while !is_over.load(Relaxed) {
                let key = rounds.fetch_add(1, Relaxed).to_string();
                for call in calls.iter().flat_map(|call| [call, call]) {
                    let is_answered = eventually(async || {
                        node += 1;
                        chain.keyed(node, &key, call).await.is_ok()
                    });
                    assert!(is_answered.await, "{call:?}");
                }
            }
        }));
        let upgrade = async {
            for node in 0..3 {
                cluster.lead(node).await;
                kill_and_upgrade(&mut cluster, node).await;
                let before = rounds.load(Relaxed);
                assert!(eventually(async || rounds.load(Relaxed) > before + 3).await);
            }
            is_over.store(true, Relaxed);
        };
        tokio::join!(load, upgrade);
        let rounds = u128::from(rounds.into_inner());
        assert_eq!(chain.totals().await, after_rounds([0, 0], rounds));
        assert_eq!(
            chain.counters().await,
            [
                blocks + 4 * rounds,
                jumps + 2 * rounds,
                snapshots + rounds + 1
            ]
        );
        a_trace_matches_its_receipt(&chain, &old_transaction).await;
        cluster.agree().await;
    }
}
