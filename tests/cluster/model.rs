//! A seeded model test of forks, dumps and restarts together. It sends random steps to two chains, and checks four
//! laws:
//!
//! 1. with restarts at any point, and without any, every response is the same;
//! 2. every member, and `replay`, gives the same responses as the leader;
//! 3. a new node with the same flags and the dump gives the same responses, and writes the same dump;
//! 4. a value that was never written equals the upstream value.
//!
//! `model/branches.rs` adds a law for branches, `model/lagging.rs` one for lagging backends, and `model/chaos.rs` two
//! for chaos URLs. `model/pruned.rs` and `model/swept.rs` have those of pruning.
//!
//! ```sh
//! PRALINE_MODEL_SEEDS=100..400 cargo test --test cluster model::
//! ```
//!
//! With `PRALINE_MODEL_UNSHARED`, each of the three members executes every entry itself.

mod branches;
mod chaos;
mod lagging;
mod pruned;
mod reads;
mod steps;
mod swept;

use crate::harness::{CallError, Program, Running, free_ports, network::Network};
use futures::FutureExt as _;
use reads::{Reads, assert_same, assert_unwritten};
use serde_json::{Value, json};
use std::{fs, ops::Range, panic::AssertUnwindSafe, path::Path};
use steps::{Dice, Step};

const STEPS: usize = 40;
const DEFAULT_SEEDS: Range<u64> = 0..12;

/// The two chains of a seed.
struct World<'a> {
    dir: &'a Path,
    network: Network,
    /// The flags of both.
    flags: Vec<String>,
    /// Three nodes that never stop.
    steady: Running,
    /// One node that writes a checkpoint every few entries, and is killed.
    crashing: Running,
    /// The gas limit in the flags of the crashing node, once it was changed.
    gas_limit: Option<u64>,
    /// An earlier dump of each.
    dumps: Option<[Value; 2]>,
}

fn with<'a>(flags: &'a [String], more: &[&'a str]) -> Vec<&'a str> {
    let flags = flags.iter().map(String::as_str);
    flags.chain(more.iter().copied()).collect()
}

async fn start_crashing(dir: &Path, flags: &[String], gas_limit: Option<u64>) -> Running {
    let own = ["--config", "often.toml", "--data-dir", "crashing"];
    let mut flags = with(flags, &own);
    flags.extend(["--dump-state", "first.json"]);
    let gas_limit = gas_limit.map(|limit| format!("--gas-limit={limit}"));
    flags.extend(gas_limit.as_deref());
    Running::start(dir, 1, &flags).await
}

impl<'a> World<'a> {
    async fn start(dir: &'a Path, dice: &mut Dice) -> Self {
        let (network, flags) = steps::setting(dir, dice).await;
        let often = "[storage]\nsnapshot_interval_entries = 10\n";
        fs::write(dir.join("often.toml"), often).unwrap();
        let mut steady = with(&flags, &["--data-dir", "steady"]);
        if std::env::var_os("PRALINE_MODEL_UNSHARED").is_some() {
            let unshared = "[cluster]\nexecute_on_each_member = true\n";
            fs::write(dir.join("unshared.toml"), unshared).unwrap();
            steady.extend(["--config", "unshared.toml"]);
        }
        let (steady, crashing) = tokio::join!(
            Running::start(dir, 3, &steady),
            start_crashing(dir, &flags, None)
        );
        Self {
            dir,
            network,
            flags,
            steady,
            crashing,
            gas_limit: None,
            dumps: None,
        }
    }

    /// Calls both chains, the steady one at `node`, and asserts the first law.
    async fn call(&mut self, node: usize, method: &str, params: [Value; 2]) {
        let [one, other] = params;
        let (steady, crashing) = tokio::join!(
            self.steady.nodes[node].call(method, one),
            self.crashing.nodes[0].call(method, other)
        );
        let shown = |response: Result<Value, CallError>| response.map_err(|error| error.code());
        assert_eq!(shown(steady), shown(crashing), "law 1: {method}");
    }

    /// Sets the upstream URL again, because a node does not store one set by RPC. A chain that is no fork rejects it.
    async fn set_url(&mut self) {
        let url = json!([self.network.url]);
        let _ = self.crashing.nodes[0].call("anvil_setRpcUrl", url).await;
    }

    async fn dump_both(&mut self) -> [Value; 2] {
        let steady = self.steady.ask("anvil_dumpState", json!([])).await;
        let crashing = self.crashing.ask("anvil_dumpState", json!([])).await;
        [json!([steady]), json!([crashing])]
    }

    async fn take(mut self, step: Step, node: usize) -> Self {
        match step {
            Step::Call(method, params) => self.call(node, method, [params.clone(), params]).await,
            Step::Dump => self.dumps = Some(self.dump_both().await),
            Step::Load => {
                let dumps = match self.dumps.take() {
                    Some(earlier) => earlier,
                    None => self.dump_both().await,
                };
                self.call(node, "anvil_loadState", dumps).await;
            }
            Step::Kill => {
                self.crashing.kill().await;
                self.crashing = start_crashing(self.dir, &self.flags, self.gas_limit).await;
                self.set_url().await;
            }
            Step::RestartWithGasLimit(limit) => {
                self.crashing.stop().await;
                if self.gas_limit.replace(limit) != Some(limit) {
                    self.steady
                        .ask("evm_setBlockGasLimit", json!([limit]))
                        .await;
                }
                self.crashing = start_crashing(self.dir, &self.flags, self.gas_limit).await;
                self.set_url().await;
            }
        }
        self
    }

    /// Asserts all laws.
    async fn check(mut self) {
        let reads = Reads::of(&mut self.steady.nodes[0]).await;
        let steady = reads.ask(&mut self.steady.nodes[0]).await;
        for node in &mut self.steady.nodes[1..] {
            assert_same("law 2", &steady, &reads.ask(node).await);
        }
        let crashing = reads.ask(&mut self.crashing.nodes[0]).await;
        assert_same("law 1", &steady, &crashing);
        tokio::join!(self.steady.stop(), self.crashing.stop());

        self.network.move_on().await;
        let own = [
            "--ephemeral",
            "--load-state",
            "first.json",
            "--dump-state",
            "second.json",
        ];
        let mut flags = with(&self.flags, &own);
        let gas_limit = self.gas_limit.map(|limit| format!("--gas-limit={limit}"));
        flags.extend(gas_limit.as_deref());
        Running::start(self.dir, 1, &flags).await.stop().await;
        let [first, second] = ["first.json", "second.json"].map(|name| {
            let text = fs::read(self.dir.join(name)).unwrap();
            serde_json::from_slice::<Value>(&text).unwrap()
        });
        let mut loaded = Running::start(self.dir, 1, &flags).await;
        assert_same("law 3", &crashing, &reads.ask(&mut loaded.nodes[0]).await);
        assert_unwritten(&mut loaded.nodes[0], reads.is_fork()).await;
        assert_same("law 3, second dump", &first, &second);
        loaded.ask("evm_mine", json!([])).await;
        loaded.kill().await;

        let port = free_ports(1);
        let replay = ["replay", "steady/node2", "--serve", &port.to_string()];
        let mut replay = Running::connect(Program::start(self.dir, replay), port, 1).await;
        assert_same(
            "law 2, replay",
            &steady,
            &reads.ask(&mut replay.nodes[0]).await,
        );
        replay.kill().await;
    }
}

async fn run(seed: u64, log: &mut Vec<String>) {
    let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(seed));
    let mut world = World::start(dir.path(), &mut dice).await;
    log.push(format!("{:?}, {:?}", world.flags, world.network));
    for _ in 0..STEPS {
        let step = Step::draw(&mut dice, &world.network, world.gas_limit.is_some());
        log.push(format!("{step:?}"));
        world = Box::pin(world.take(step, dice.below(3) as usize)).await;
    }
    Box::pin(world.check()).await;
}

fn seeds() -> Range<u64> {
    let Ok(range) = std::env::var("PRALINE_MODEL_SEEDS") else {
        return DEFAULT_SEEDS;
    };
    let (first, end) = range.split_once("..").expect("a range, such as 100..400");
    first.parse().unwrap()..end.parse().unwrap()
}

#[tokio::test]
async fn forks_dumps_and_restarts_lose_nothing() {
    let mut failed = Vec::new();
    let stride = if seeds() == DEFAULT_SEEDS { 3 } else { 1 };
    for seed in praline_test_features::sample(seeds(), stride) {
        let mut log = Vec::new();
        let running = AssertUnwindSafe(Box::pin(run(seed, &mut log)));
        if running.catch_unwind().await.is_err() {
            eprintln!("seed {seed} failed after:\n{}", log.join("\n"));
            failed.push(seed);
        }
    }
    assert!(failed.is_empty(), "the seeds {failed:?} failed");
}
