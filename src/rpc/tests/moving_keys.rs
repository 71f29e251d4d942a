//! Tests that a fork finishes requests whose storage keys depend on the block or on other writers.
//!
//! `PRALINE_FORK_SEEDS` is the number of seeds.

#![allow(clippy::print_stdout)]

mod load;
mod world;

use alloy::primitives::{B256, Bytes, U256, keccak256};
use futures::future::{LocalBoxFuture, join_all};
use praline_chain::{
    chaos::Draw,
    command::{Cheat, Write},
    spec::Instamine,
};
use praline_replica::api::Backend as _;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::{
    cell::Cell, fmt::Debug, panic::AssertUnwindSafe, sync::atomic::Ordering::Relaxed,
    time::Duration,
};
use tokio::time::{Instant, sleep, timeout};
use world::{CONTRACT, Place, World};

/// The instructions from which a key is derived, by the field of the block that they read, if any.
const SOURCES: [(&str, &str); 10] = [
    ("timestamp", "42"),
    ("number", "43"),
    ("mixHash", "44"),
    ("baseFeePerGas", "48"),
    ("parentHash", "6001430340"),
    ("miner", "41"),
    ("gasLimit", "45"),
    ("a balance", "47"),
    ("a slot", "5f54"),
    ("a constant", "6007"),
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mining {
    Auto,
    Strict,
    Manual,
    Interval(u64),
    Mixed(u64),
}

#[derive(Clone, Copy, Debug)]
struct Case {
    source: (&'static str, &'static str),
    /// The number of reads, each of which gives the next one's key.
    depth: usize,
    mining: Mining,
    place: Place,
    delay_ms: u64,
    writer_pause_ms: Option<u64>,
    senders: usize,
    gas: Option<&'static str>,
}

const ATTESTATION: Case = Case {
    source: SOURCES[0],
    depth: 1,
    mining: Mining::Interval(2_000),
    place: Place::ThreeNodes,
    delay_ms: 200,
    writer_pause_ms: None,
    senders: 1,
    gas: Some("0x30000"),
};

fn pick<T: Copy>(seed: u64, purpose: &str, choices: &[T]) -> T {
    let index = Draw::new(seed, B256::ZERO, 0).below(purpose, choices.len() as u64);
    choices[usize::try_from(index).unwrap()]
}

impl Case {
    fn draw(seed: u64) -> Self {
        let ms = pick(seed, "interval", &[300, 1_000, 2_000]);
        Self {
            source: pick(seed, "source", &SOURCES),
            depth: pick(seed, "depth", &[1, 2, 5]),
            mining: pick(
                seed,
                "mining",
                &[
                    Mining::Auto,
                    Mining::Strict,
                    Mining::Manual,
                    Mining::Interval(ms),
                    Mining::Mixed(ms),
                ],
            ),
            place: pick(
                seed,
                "place",
                &[Place::OneNode, Place::ThreeNodes, Place::Branch],
            ),
            delay_ms: pick(seed, "delay", &[10, 200, 1_100, 2_000]),
            writer_pause_ms: pick(seed, "writer", &[None, Some(400), Some(1_500)]),
            senders: pick(seed, "senders", &[1, 1, 2]),
            gas: pick(seed, "gas", &[None, Some("0x30000")]),
        }
    }

    /// The contract hashes its source and its caller, and follows that key through its storage. It
    /// logs and returns the source, the caller and the last value.
    async fn start(self) -> World {
        let reads = "54".repeat(self.depth);
        let code = format!(
            "{}5f523360205260405f20{reads}60405260605fa060605ff3",
            self.source.1
        );
        let world = World::new(&code, self.place).await;
        let cheat = match self.mining {
            Mining::Auto => Cheat::SetAutomine { enabled: true },
            Mining::Strict => Cheat::SetInstamine {
                mode: Instamine::Strict,
            },
            Mining::Manual => Cheat::SetAutomine { enabled: false },
            Mining::Interval(interval_ms) => Cheat::SetIntervalMining { interval_ms },
            Mining::Mixed(interval_ms) => Cheat::SetMixedMining { interval_ms },
        };
        world.backend.write(Write::Cheat(cheat)).await.unwrap();
        world
            .ask(0, "eth_getStorageAt", json!([CONTRACT, "0x0"]))
            .await;
        world.network.delay_ms.store(self.delay_ms, Relaxed);
        world.network.fetches.store(0, Relaxed);
        world
    }

    /// Checks an output against the network's whole storage, and returns the source's value.
    fn check_output(self, output: &Value) -> U256 {
        let output = Bytes::deserialize(output).unwrap();
        let expected = (0..self.depth).fold(keccak256(&output[..64]), |key, _| keccak256(key));
        assert_eq!(output[64..], expected[..]);
        U256::from_be_slice(&output[..32])
    }

    /// Sends a transaction, and returns the number of its block.
    async fn send(self, world: &World, client: usize) -> u64 {
        let request = json!([{"from": world.accounts[client], "to": CONTRACT, "gas": self.gas}]);
        let hash = world.ask(client, "eth_sendTransaction", request).await;
        if self.mining == Mining::Manual {
            world.ask(client, "evm_mine", json!([])).await;
        }
        let receipt = loop {
            match world
                .ask(client, "eth_getTransactionReceipt", json!([hash]))
                .await
            {
                Value::Null => sleep(Duration::from_millis(500)).await,
                receipt => break receipt,
            }
        };

        let source = self.check_output(&receipt["logs"][0]["data"]);
        let block = world
            .ask(
                client,
                "eth_getBlockByHash",
                json!([receipt["blockHash"], false]),
            )
            .await;
        if !self.source.0.starts_with("a ") {
            assert_eq!(U256::deserialize(&block[self.source.0]).unwrap(), source);
        }
        U256::deserialize(&block["number"]).unwrap().to()
    }

    /// Keeps changing the source, and records the longest time that a change has taken.
    async fn disturb(self, world: &World, longest: &Cell<Duration>) {
        let payer = world.accounts[2];
        for turn in 1..usize::MAX {
            sleep(
                self.writer_pause_ms
                    .map_or(Duration::from_hours(1), Duration::from_millis),
            )
            .await;
            let number = U256::from(20_000_000 + turn);
            let (method, params) = match self.source.0 {
                "miner" => (
                    "anvil_setCoinbase",
                    json!([world.accounts[turn % world.accounts.len()]]),
                ),
                "gasLimit" => ("evm_setBlockGasLimit", json!([number])),
                "a slot" => (
                    "anvil_setStorageAt",
                    json!([CONTRACT, "0x0", B256::from(number)]),
                ),
                "a balance" | "a constant" => ("anvil_setBalance", json!([CONTRACT, number])),
                _ if self.mining == Mining::Manual => ("evm_mine", json!([])),
                _ => (
                    "eth_sendTransaction",
                    json!([{"from": payer, "to": payer, "gas": "0x5208"}]),
                ),
            };
            let began = Instant::now();
            world.ask(turn, method, params).await;
            longest.set(longest.get().max(began.elapsed()));
        }
    }

    /// Returns the longest wait of another write.
    async fn run(self) -> Duration {
        let world = self.start().await;
        let check_fetches = |most: usize| {
            let fetches = world.network.fetches.swap(0, Relaxed);
            assert!(fetches <= most as u64, "{fetches} fetches");
        };
        let requests = async {
            let call = json!({"from": world.accounts[0], "to": CONTRACT, "gasPrice": U256::from(1_u64 << 41)});
            for block in ["latest", "pending"] {
                self.check_output(&world.ask(0, "eth_call", json!([call, block])).await);
                check_fetches(self.depth + 2);
            }
            world.ask(0, "eth_estimateGas", json!([call])).await;
            check_fetches(self.depth + 2);

            join_all((0..self.senders).map(|client| self.send(&world, client))).await;
            check_fetches(self.senders * (5 * self.depth + 12));
        };

        let longest = Cell::default();
        tokio::select! {
            biased;
            done = timeout(Duration::from_millis(20_000 + 150 * self.delay_ms), requests) => done.unwrap(),
            () = self.disturb(&world, &longest) => unreachable!(),
        }
        longest.get()
    }
}

/// Checks the case of each seed in virtual time, and prints those that fail.
fn check_seeds<C: Copy + Debug>(
    known: &[u64],
    draw: fn(u64) -> C,
    check: fn(C) -> LocalBoxFuture<'static, ()>,
) {
    let seeds = std::env::var("PRALINE_FORK_SEEDS").map_or(40, |count| count.parse().unwrap());
    let fails = |seed: &u64| {
        let case = draw(*seed);
        let ended = std::panic::catch_unwind(AssertUnwindSafe(|| {
            let mut builder = tokio::runtime::Builder::new_current_thread();
            let runtime = builder.enable_time().start_paused(true).build().unwrap();
            runtime.block_on(check(case));
        }));
        ended
            .inspect_err(|_| println!("seed {seed}: {case:?}"))
            .is_err()
    };
    let seeds = (0..seeds).chain(known.iter().copied());
    assert_eq!(seeds.filter(fails).count(), 0);
}

#[test]
fn every_request_finishes_after_a_bounded_number_of_fetches() {
    // In these two, clients of different nodes mine at the same time.
    check_seeds(&[1572, 1630], Case::draw, |case| {
        Box::pin(async move {
            let longest = Box::pin(case.run()).await;
            assert!(
                case.source.0 != "a constant" || longest.is_zero(),
                "a write has waited for {longest:?}"
            );
        })
    });
}

#[tokio::test(start_paused = true)]
async fn a_key_with_the_time_is_mined_in_the_first_interval_block() {
    let world = ATTESTATION.start().await;
    assert_eq!(ATTESTATION.send(&world, 0).await, 1_001);
    assert_eq!(world.network.fetches.load(Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn the_next_leader_mines_a_transaction_for_which_blocks_have_waited() {
    let case = Case {
        delay_ms: 1_500,
        depth: 5,
        ..ATTESTATION
    };
    let world = case.start().await;
    let change = async {
        sleep(Duration::from_secs(7)).await;
        assert_eq!(world.backend.local().head().header.number, 1_000);
        world.cluster.move_leader(Some(3));
    };
    assert!(tokio::join!(case.send(&world, 0), change).0 <= 1_004);
}

#[tokio::test(start_paused = true)]
async fn a_pause_that_was_too_short_doubles() {
    let case = Case {
        source: SOURCES[7],
        mining: Mining::Auto,
        delay_ms: 10_000,
        depth: 2,
        writer_pause_ms: Some(1_500),
        ..ATTESTATION
    };
    assert!((15..=30).contains(&Box::pin(case.run()).await.as_secs()));
}

#[tokio::test(start_paused = true)]
async fn blocks_go_on_if_the_network_fails_during_a_pause() {
    let world = ATTESTATION.start().await;
    let outage = async {
        sleep(Duration::from_secs(1)).await;
        world.network.is_down.store(true, Relaxed);
        sleep(Duration::from_mins(1)).await;
        world.network.is_down.store(false, Relaxed);
    };
    let (number, ()) = tokio::join!(ATTESTATION.send(&world, 0), outage);
    assert!((1_030..1_034).contains(&number), "{number}");
}

#[tokio::test(start_paused = true)]
async fn an_estimate_does_without_the_facts_of_later_blocks() {
    let case = Case {
        source: SOURCES[1],
        depth: 5,
        delay_ms: 10,
        gas: None,
        ..ATTESTATION
    };
    let world = case.start().await;
    let call = json!({"from": world.accounts[0], "to": CONTRACT});
    world.ask(0, "eth_call", json!([call, "pending"])).await;
    world.network.is_down.store(true, Relaxed);

    world.ask(0, "eth_estimateGas", json!([call])).await;
    assert_eq!(case.send(&world, 0).await, 1_001);
}
