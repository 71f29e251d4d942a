//! Two laws of chaos URLs, on three nodes, with and without a fork:
//!
//! 6. two runs with one seed give one chain and one journal, regardless of the serving node and the leader;
//! 7. `chaos_check` agrees with a comparison of sets (`chaos/check.rs`).
//!
//! ```sh
//! PRALINE_MODEL_SEEDS=100..140 PRALINE_RECIPE_RUNS=100 cargo test --test cluster model::chaos
//! ```

mod check;

use super::steps::Dice;
use crate::harness::{
    Connection, Running, eventually,
    network::{DEV, HEIGHT, Network, SLOTS, STORE, STORE_CODE, word},
    quantity,
};
use serde_json::{Value, json};
use std::{collections::BTreeSet, ops::Range, path::Path};

const STEPS: usize = 40;
const FLAGS: [&str; 5] = [
    "--ephemeral",
    "--timestamp=1800000000",
    "--timestamp-increment=12",
    "--slots-in-an-epoch=4",
    "--no-storage-caching",
];
/// The number of interval blocks that are compared.
const INTERVAL_BLOCKS: u128 = 8;
const DEPTH_MAX: u64 = 3;

fn seeds() -> Range<u64> {
    match std::env::var("PRALINE_MODEL_SEEDS") {
        Ok(_) => super::seeds(),
        Err(_) => 0..2,
    }
}

/// Starts three nodes with the contract [`STORE`], as a fork if there is a network.
async fn start(dir: &Path, network: Option<&Network>) -> Running {
    let fork = network.map(|network| format!("--fork-url={}", network.url));
    let flags: Vec<&str> = FLAGS.into_iter().chain(fork.as_deref()).collect();
    let mut running = Running::start(dir, 3, &flags).await;
    if network.is_none() {
        (running.ask("anvil_setCode", json!([STORE, STORE_CODE]))).await;
        running.ask("anvil_mine", json!([HEIGHT])).await;
    }
    running
}

/// Creates a chaos URL at a node, and connects to it.
async fn chaos_url(running: &mut Running, node: usize, mut faults: Value) -> Connection {
    faults["name"] = json!("app");
    (running.nodes[node].ask("chaos_create", json!([faults]))).await;
    let port = running.port + u16::try_from(node).unwrap();
    let connection = Connection::open(([127, 0, 0, 1], port).into()).await;
    connection.unwrap().at("/chaos/app".to_owned())
}

/// Returns a transaction that writes a slot and logs.
fn storing(dice: &mut Dice, from: &str) -> Value {
    let data = word(dice.below(SLOTS)) + &word(dice.below(3))[2..];
    json!([{"from": from, "to": STORE, "data": data, "gas": "0x100000", "gasPrice": "0x174876e800"}])
}

/// Returns a call, and whether it goes to the chaos URL.
fn step(dice: &mut Dice) -> (&'static str, Value, bool) {
    let (method, params) = match dice.below(20) {
        0..=4 => return ("eth_sendTransaction", storing(dice, DEV[0]), true),
        5 | 6 => return ("eth_getLogs", json!([{"fromBlock": "0x0"}]), true),
        7 => return ("eth_getBlockByNumber", json!(["latest", false]), true),
        8..=11 => ("eth_sendTransaction", storing(dice, DEV[2])),
        12 | 13 => ("anvil_mine", json!([1 + dice.below(4)])),
        14 => ("evm_increaseTime", json!([1_000])),
        15 => (
            "anvil_setNextBlockBaseFeePerGas",
            json!([7 + dice.below(9)]),
        ),
        16 => ("evm_setAutomine", json!([dice.below(3) > 0])),
        17 => ("evm_snapshot", json!([])),
        18 => ("evm_revert", json!([format!("{:#x}", 1 + dice.below(2))])),
        _ => ("anvil_reorg", json!([1, []])),
    };
    (method, params, false)
}

/// Returns all that a seed shows. `placement` decides which nodes get the calls, and who leads.
async fn run(seed: u64, placement: u64, network: Option<&Network>) -> Vec<Value> {
    let dir = tempfile::tempdir().unwrap();
    let (mut dice, mut places) = (Dice::new(seed), Dice::new(placement));
    let mut running = start(dir.path(), network).await;
    let faults = json!({
        "seed": seed, "backends": [0, 2], "errors": 0.1, "send": {"delayBlocks": 1 + dice.below(3), "lose": 0.1},
        "reorg": {"rate": 0.5, "depth": 1 + dice.below(DEPTH_MAX)},
    });
    let home = places.pick(&[0, 1, 2]);
    let mut app = chaos_url(&mut running, home, faults).await;
    let mut shown = Vec::new();
    for index in 0..STEPS {
        let node = &mut running.nodes[places.pick(&[0, 1, 2])];
        if index % 16 == 15 {
            let to = places.pick(&["node1", "node2", "node3"]);
            node.ask("cluster_transferLeader", json!([to])).await;
        }
        let (method, params, is_of_app) = step(&mut dice);
        let response = if is_of_app { &mut app } else { node }.call(method, params);
        let response = response.await.map_err(|error| error.to_string());
        // The result of an increase is an offset from the real time.
        if method != "evm_increaseTime" {
            shown.push(json!([method, response]));
        }
    }
    app.call("eth_sendTransaction", storing(&mut dice, DEV[0]))
        .await
        .ok();
    let home = &mut running.nodes[home];
    let journal = home.ask("chaos_journal", json!(["app"])).await;
    assert!(journal.to_string().contains("replaced"), "{journal}");
    shown.push(journal);
    shown.push(
        home.ask("eth_getBlockByNumber", json!(["latest", false]))
            .await,
    );
    shown.push(after_intervals(home, network.is_some()).await);
    running.kill().await;
    shown
}

/// Mines at intervals, and returns a block that no later reorg replaces. How far the chain gets depends on the clock.
async fn after_intervals(node: &mut Connection, is_fork: bool) -> Value {
    if is_fork {
        // An interval block does not wait for the network, so the pooled transactions get their values first.
        node.ask("anvil_mine", json!([4])).await;
    }
    let last = quantity(&node.ask("eth_blockNumber", json!([])).await) + INTERVAL_BLOCKS;
    node.ask("evm_setIntervalMining", json!([0.005])).await;
    let is_safe = async || {
        quantity(&node.ask("eth_blockNumber", json!([])).await) > last + u128::from(DEPTH_MAX)
    };
    assert!(eventually(is_safe).await);
    (node.ask("eth_getBlockByNumber", json!([format!("{last:#x}"), false]))).await
}

#[tokio::test]
async fn two_runs_with_one_seed_give_one_chain_and_one_journal() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    for seed in seeds() {
        let network = (seed % 2 == 1).then_some(&network);
        let (one, other) = tokio::join!(
            Box::pin(run(seed, 2 * seed, network)),
            Box::pin(run(seed, 2 * seed + 1, network))
        );
        for (one, other) in one.iter().zip(&other) {
            assert_eq!(one, other, "law 6, seed {seed}");
        }
    }
}

/// The recipe of `docs/chaos.md`: transactions one by one through the plain URL, while an app polls the other.
#[tokio::test]
async fn the_recipe_of_the_manual_gives_one_head() {
    let runs = std::env::var("PRALINE_RECIPE_RUNS").map_or(3, |runs| runs.parse().unwrap());
    let mut heads = BTreeSet::new();
    for _ in 0..runs {
        let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(0));
        let mut running = Running::start(dir.path(), 1, &FLAGS).await;
        (running.ask("anvil_setCode", json!([STORE, STORE_CODE]))).await;
        let faults = json!({"profile": "load-balanced", "reorg": {"rate": 0.3}, "seed": 7});
        let mut app = chaos_url(&mut running, 0, faults).await;
        let polling = tokio::spawn(async move {
            loop {
                let _ = app.call("eth_getLogs", json!([{"fromBlock": "0x0"}])).await;
                tokio::time::sleep(std::time::Duration::from_millis(10)).await;
            }
        });
        for _ in 0..20 {
            (running.ask("eth_sendTransaction", storing(&mut dice, DEV[0]))).await;
        }
        polling.abort();
        let head = (running.ask("eth_getBlockByNumber", json!(["latest", false]))).await;
        // Each reorg moves its blocks by a second.
        assert!(quantity(&head["timestamp"]) > 1_800_000_000 + 20 * 12);
        heads.insert(head["hash"].to_string());
        running.kill().await;
    }
    assert_eq!(heads.len(), 1, "{heads:?}");
}
