//! The law of the sweep: three pruned members, of which one is killed now and then, respond as one plain node does, or say
//! that the history is pruned. The steps come in bursts that leave the sweep much to do, and the reads run beside it.

use super::{reads::assert_same, seeds, steps::Dice};
use crate::harness::{
    CallError, Cluster, Node, Options, Running, eventually, network::DEV, node_at, quantity,
};
use serde_json::{Value, json};
use std::fs;

const ROUNDS: usize = 5;
const CONTRACT: &str = "0x00000000000000000000000000000000000000aa";
/// Logs, and fills 100 slots of this block with the hash of the block that its input's number lies back.
const CODE: &str = "0x5f5fa060645b5f35430340814360081b01556001900380600557";
const MOCKED: &str = "0x00000000000000000000000000000000000000bb";
/// With these lines, members and the plain node build the same blocks.
const RULES: &str = "genesis_timestamp = 1800000000\n[mining]\ntimestamp_increment_seconds = 1\nslots_in_an_epoch = 2\n[accounts]";

struct Pair {
    seed: u64,
    dice: Dice,
    plain: Node,
    cluster: Cluster,
    snapshots: Vec<Value>,
    transactions: Vec<Value>,
    /// The numbers of reads with a result, and of those that were pruned.
    counts: [usize; 2],
}

fn is_pruned(response: &Result<Value, CallError>) -> bool {
    response
        .as_ref()
        .is_err_and(|error| error.to_string().contains("pruned history"))
}

impl Pair {
    fn member(&mut self) -> &Node {
        &self.cluster.nodes[self.dice.below(3) as usize]
    }

    async fn write(&mut self, method: &str, params: Value) -> Value {
        let found = self.member().call(method, params.clone()).await;
        if is_pruned(&found) && method == "anvil_rollback" {
            return Value::Null;
        }
        let wanted = self.plain.call(method, params.clone()).await;
        let [wanted, found] =
            [wanted, found].map(|response| response.map_err(|error| error.to_string()));
        assert_eq!(wanted, found, "seed {}: {method} {params}", self.seed);
        found.unwrap_or_default()
    }

    async fn step(&mut self) {
        let number = self.dice.below(256);
        match self.dice.below(12) {
            0 | 1 => {
                let id = self.write("evm_snapshot", json!([])).await;
                self.snapshots.push(id);
            }
            2 => drop(self.write("anvil_mine", json!([1 + number % 30])).await),
            3 => drop(self.write("anvil_rollback", json!([1 + number % 3])).await),
            // Each code is large enough to be freed.
            4 => {
                let result = format!("0x{}", format!("{number:02x}").repeat(70_000));
                self.write("anvil_mockCall", json!([MOCKED, "0x", result]))
                    .await;
            }
            _ => {
                let data = format!("0x{:064x}", number + 1);
                let call =
                    json!([{"from": DEV[0], "to": CONTRACT, "data": data, "gas": "0x400000"}]);
                let hash = self.write("eth_sendTransaction", call).await;
                self.transactions.push(hash);
            }
        }
    }

    async fn compare(&mut self) {
        let head = quantity(&self.plain.ask("eth_blockNumber", json!([])).await) as u64;
        let number = head.saturating_sub(self.dice.below(14));
        let (block, slot) = (format!("{number:#x}"), format!("{:#x}", (number << 8) + 1));
        let back = self.dice.below(6) as usize;
        let hash = self
            .transactions
            .iter()
            .nth_back(back)
            .cloned()
            .unwrap_or_default();
        let hash_of = format!(
            "0x61{:04x}4303405f5260205ff3",
            self.dice.pick(&[1, 20, 255, 256])
        );
        for (method, params) in [
            ("eth_getBlockByNumber", json!([block, true])),
            ("eth_getBlockReceipts", json!([block])),
            ("eth_getLogs", json!([{"fromBlock": block}])),
            ("eth_getProof", json!([CONTRACT, [slot], block])),
            ("eth_getStorageAt", json!([CONTRACT, slot, "latest"])),
            ("eth_call", json!([{"data": hash_of}, block])),
            ("eth_call", json!([{"to": MOCKED}, block])),
            (
                "debug_traceBlockByNumber",
                json!([block, {"tracer": "prestateTracer"}]),
            ),
            ("eth_getTransactionReceipt", json!([hash])),
        ] {
            let found = self.member().call(method, params.clone()).await;
            let is_gone = is_pruned(&found)
                || (method == "eth_getTransactionReceipt" && matches!(found, Ok(Value::Null)));
            self.counts[usize::from(is_gone)] += 1;
            if !is_gone {
                let wanted = self.plain.call(method, params.clone()).await;
                let [wanted, found] = [wanted, found]
                    .map(|response| response.unwrap_or_else(|error| error.to_string().into()));
                assert_same(
                    &format!("seed {}: {method} {params}", self.seed),
                    &wanted,
                    &found,
                );
            }
        }
        for tag in ["safe", "finalized"] {
            self.member()
                .ask("eth_getBalance", json!([CONTRACT, tag]))
                .await;
        }
    }

    async fn round(&mut self) {
        for _ in 0..25 {
            self.step().await;
        }
        // The newest entries have their states in memory.
        for _ in 0..self.dice.pick(&[0, 66, 66]) {
            self.write("anvil_setBalance", json!([DEV[1], "0x1"])).await;
        }
        let is_pruned = async || {
            self.compare().await;
            let kept = self.member().ask("eth_capabilities", json!([])).await;
            quantity(&kept["blocks"]["oldestBlock"]) + 8 > quantity(&kept["head"]["number"])
        };
        assert!(eventually(is_pruned).await);
        for _ in 0..self.dice.below(4) {
            self.compare().await;
        }
        if self.dice.below(2) == 0 {
            let victim = &mut self.cluster.nodes[self.dice.below(3) as usize];
            victim.kill().await;
            victim.restart().await;
            self.cluster.agree().await;
        }
        let kept = self.dice.below(self.snapshots.len() as u64 + 1) as usize;
        for id in self.snapshots.split_off(kept).into_iter().rev() {
            self.write("evm_revert", json!([id])).await;
            self.compare().await;
        }
    }
}

async fn run_seed(seed: u64) {
    let storage = "keep_history = 8\nsnapshot_interval_entries = 50";
    let cluster = Cluster::planned(&Options {
        storage,
        ..Options::default()
    });
    let file = cluster.dir().join("cluster.toml");
    let config = fs::read_to_string(&file)
        .unwrap()
        .replace("[accounts]", RULES);
    fs::write(
        cluster.dir().join("plain.toml"),
        config.replace(storage, ""),
    )
    .unwrap();
    fs::write(file, config).unwrap();
    let cluster = cluster.started().await;
    let plain = Running::start(cluster.dir(), 1, &["--config=plain.toml", "--ephemeral"]).await;
    let mut pair = Pair {
        seed,
        dice: Dice::new(seed),
        plain: node_at(plain.port),
        cluster,
        snapshots: Vec::new(),
        transactions: Vec::new(),
        counts: [0; 2],
    };
    pair.write("anvil_setCode", json!([CONTRACT, CODE])).await;
    pair.write("anvil_mine", json!([260])).await;
    for _ in 0..ROUNDS {
        pair.round().await;
    }
    assert!(
        pair.counts.iter().all(|count| *count > 0),
        "{:?}",
        pair.counts
    );
    pair.cluster.agree().await;
    plain.kill().await;
}

#[tokio::test]
async fn a_pruned_cluster_under_kills_equals_a_plain_node() {
    for seed in seeds().step_by(6) {
        Box::pin(run_seed(seed)).await;
    }
}
