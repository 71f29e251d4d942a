//! The law of lagging backends: one that is k blocks behind reads as a branch of that block, at each member.

use super::{
    reads::{Reads, assert_same},
    seeds,
    steps::{self, Dice, FRESH, Step},
    with,
};
use crate::harness::{
    Connection, Running,
    network::{DEV, Network, STORE, word},
    quantity,
};
use serde_json::{Map, Value, json};

const ROUNDS: usize = 3;
const STEPS: usize = 20;

async fn head(chain: &mut Connection) -> u64 {
    let number = chain.call("eth_blockNumber", json!([])).await.unwrap();
    quantity(&number).try_into().unwrap()
}

/// Takes a step of the model, or one with reorgs, time, the pool or interval mining. It may be refused.
async fn step(chain: &mut Connection, dice: &mut Dice, network: &Network) {
    let (method, params) = match dice.below(12) {
        0 | 1 => ("anvil_reorg", json!([1 + dice.below(3), []])),
        2 => ("evm_increaseTime", json!([dice.below(1_000)])),
        3 => ("evm_setAutomine", json!([dice.below(2) == 0])),
        4 => {
            let before = head(chain).await;
            let on = chain.call("anvil_setIntervalMining", json!([0.005])).await;
            on.unwrap();
            let wanted = before + 1 + dice.below(3);
            while head(chain).await < wanted {}
            // A longer interval alone would leave the block that is already due.
            chain.ask("anvil_setIntervalMining", json!([0])).await;
            ("anvil_setIntervalMining", json!([3_600]))
        }
        _ => match Step::draw(dice, network, false) {
            Step::Call(method, params) => (method, params),
            _ => ("anvil_mine", json!([3])),
        },
    };
    let _ = chain.call(method, params).await;
}

/// Reads the pool, and the states and traces of the blocks from `first` to `last` that are near one of the two.
async fn history(chain: &mut Connection, first: u64, last: u64, is_fork: bool) -> Value {
    let mut calls = vec![
        ("txpool_status", json!([])),
        ("eth_getBlockByNumber", json!(["finalized", false])),
        ("eth_getBlockByNumber", json!([last + 1, false])),
    ];
    calls.extend(DEV.map(|account| ("eth_getTransactionCount", json!([account, "pending"]))));
    let oldest = first..=last.min(first + 3);
    for number in oldest.chain(last.saturating_sub(4).max(first)..=last) {
        let at = format!("{number:#x}");
        let balance = |account| ("eth_getBalance", json!([account, at]));
        calls.extend([DEV[0], DEV[1], FRESH].map(balance));
        calls.push(("eth_getStorageAt", json!([STORE, word(1), at])));
        calls.push(("eth_call", json!([{"to": STORE, "data": word(1)}, at])));
        let tracer = json!({"tracer": "callTracer"});
        calls.push(("debug_traceBlockByNumber", json!([at, tracer])));
        // A fork's trie has the facts that its chain has read, and the two chains read at different times.
        if !is_fork {
            calls.push(("eth_getProof", json!([DEV[0], [], at])));
        }
    }
    let mut responses = Map::new();
    for (method, params) in calls {
        let response = chain.call(method, params.clone()).await;
        let response = response.unwrap_or_else(|error| json!({"error": error.to_string()}));
        responses.insert(format!("{method} {params}"), response);
    }
    Value::Object(responses)
}

async fn compare(cluster: &mut Running, node: usize, (name, lag): (String, u64), place: &str) {
    let address = ([127, 0, 0, 1], cluster.port + u16::try_from(node).unwrap()).into();
    let plain = &mut cluster.nodes[node];
    let info = plain.call("anvil_nodeInfo", json!([])).await.unwrap();
    let first = info["forkConfig"]["forkBlockNumber"].as_u64().unwrap_or(0);
    let block = head(plain).await.saturating_sub(lag).max(first);
    let options = json!([{"name": name, "backends": [lag]}]);
    plain.call("chaos_create", options).await.unwrap();
    let options = json!([{"name": name, "block": block}]);
    plain.call("branch_create", options).await.unwrap();

    let open = async |kind: &str| {
        let connection = Connection::open(address).await.unwrap();
        connection.at(format!("/{kind}/{name}"))
    };
    let (mut lagging, mut branch) = (open("chaos").await, open("branch").await);
    assert_eq!(head(&mut branch).await, block, "{place}");
    let reads = Reads::of(&mut branch).await;
    let mut responses = Vec::new();
    for chain in [&mut lagging, &mut branch] {
        let older = history(chain, first, block, reads.is_fork()).await;
        responses.push(json!([reads.ask(chain).await, older]));
    }
    assert_same(place, &responses[0], &responses[1]);
}

async fn run(seed: u64) {
    let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(seed));
    let (network, flags) = steps::setting(dir.path(), &mut dice).await;
    let mut cluster = Running::start(dir.path(), 3, &with(&flags, &["--data-dir", "data"])).await;
    for round in 0..ROUNDS {
        for _ in 0..STEPS {
            let node = &mut cluster.nodes[dice.below(3) as usize];
            step(node, &mut dice, &network).await;
        }
        let lag = 1 + dice.below(4);
        if round == 1 {
            // The backend's head is the last block that a reorg has kept.
            cluster.ask("anvil_mine", json!([lag + 3])).await;
            cluster.ask("anvil_reorg", json!([lag, []])).await;
        }
        let place = format!("seed {seed}, round {round}, {lag} behind");
        compare(&mut cluster, round, (round.to_string(), lag), &place).await;
    }
    cluster.stop().await;
}

#[tokio::test]
async fn a_backend_that_is_behind_reads_as_a_branch_of_that_block() {
    // Each seed starts three nodes. The default ones are a plain chain and a fork.
    for seed in seeds().step_by(6) {
        Box::pin(run(seed)).await;
    }
}
