//! Tests a fork under streams and bursts of sends, beside which unrelated payments must go on.

use super::{
    ATTESTATION, Case, Mining, SOURCES, check_seeds, pick,
    world::{CONTRACT, Place, World},
};
use alloy::primitives::{Address, U256};
use futures::future::join_all;
use praline_chain::command::{Cheat, Extension};
use praline_replica::api::Backend as _;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::{cell::Cell, sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// The length of a first pause.
const PAUSE_MS: u64 = 15_000;
/// The number of unrelated payments, one in each second.
const PAYMENTS: u64 = 12;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Provider {
    Slow,
    /// Each request fails.
    Dead,
    /// No request gets a response.
    Silent,
    /// The fork is offline.
    Absent,
}

#[derive(Clone, Copy, Debug)]
struct Load {
    case: Case,
    provider: Provider,
    sends: u64,
    /// The number of accounts among which the sends are divided.
    senders: u64,
    /// The time between two sends. Zero makes them a burst.
    pause_ms: u64,
}

const BURST: Load = Load {
    case: Case {
        mining: Mining::Auto,
        delay_ms: 300,
        ..ATTESTATION
    },
    provider: Provider::Slow,
    sends: 40,
    senders: 40,
    pause_ms: 0,
};

fn account(group: u8, index: u64) -> Address {
    Address::left_padding_from(&[&[group][..], &index.to_be_bytes()].concat())
}

async fn receipt(world: &World, hash: &Value) -> Value {
    loop {
        match world
            .ask(0, "eth_getTransactionReceipt", json!([hash]))
            .await
        {
            Value::Null => sleep(Duration::from_millis(500)).await,
            receipt => return receipt,
        }
    }
}

impl Load {
    fn draw(seed: u64) -> Self {
        let sends = pick(seed, "sends", &[5, 20, 20, 40, 40, 200]);
        let providers = [Provider::Slow, Provider::Slow, Provider::Slow];
        let failing = [Provider::Dead, Provider::Silent, Provider::Absent];
        Self {
            case: Case {
                source: pick(
                    seed,
                    "key",
                    &[SOURCES[0], SOURCES[0], SOURCES[1], SOURCES[9]],
                ),
                depth: pick(seed, "depth", &[1, 1, 2]),
                delay_ms: pick(seed, "delay", &[10, 300, 1_100]),
                ..Case::draw(seed)
            },
            provider: pick(seed, "provider", &[providers, providers, failing].concat()),
            sends,
            senders: pick(seed, "accounts", &[1, 4, sends, sends]),
            pause_ms: pick(seed, "pace", &[0, 0, 50, 200]),
        }
    }

    /// Starts a fork whose senders and payers are known and funded.
    async fn start(self) -> World {
        let world = self.case.start().await;
        let senders = (0..self.senders).map(|index| account(1, index));
        let cheats = senders.chain((0..PAYMENTS).map(|index| account(2, index)));
        let balance = U256::from(u128::MAX);
        let cheats = cheats.map(|address| Cheat::SetBalance { address, balance });
        let funding = Extension::AccountCheats(cheats.collect());
        world.backend.submit(funding.into(), None).await.unwrap();
        let impersonation = json!([true]);
        world
            .ask(0, "anvil_autoImpersonateAccount", impersonation)
            .await;

        let network = &world.network;
        network.slots.lock().clear();
        network
            .is_down
            .store(self.provider == Provider::Dead, Relaxed);
        network
            .is_absent
            .store(self.provider == Provider::Absent, Relaxed);
        if self.provider == Provider::Silent {
            network.delay_ms.store(3_600_000, Relaxed);
        }
        world
    }

    async fn send(self, world: &World, index: u64) {
        sleep(Duration::from_millis(index * self.pause_ms)).await;
        let from = account(1, index % self.senders);
        let request = json!([{"from": from, "to": CONTRACT, "gas": "0x10000"}]);
        if self.provider != Provider::Slow {
            // It fails or stays in the pool, depending on the mining mode.
            world
                .call(index as usize, "eth_sendTransaction", request)
                .await;
            return;
        }
        let hash = world
            .ask(index as usize, "eth_sendTransaction", request)
            .await;
        let receipt = receipt(world, &hash).await;
        self.case.check_output(&receipt["logs"][0]["data"]);
    }

    /// Pays an account that must be fetched, if that is possible. Returns the time until the
    /// payment is mined, or with manual mining, until it is accepted.
    async fn pay(self, world: &World, index: u64) -> Duration {
        sleep(Duration::from_millis(100 + index * 1_000)).await;
        let to = account(
            if self.provider == Provider::Slow {
                3
            } else {
                2
            },
            index,
        );
        let request = json!([{"from": account(2, index), "to": to, "gas": "0x5208"}]);
        let began = Instant::now();
        let hash = world
            .ask(index as usize, "eth_sendTransaction", request)
            .await;
        if self.case.mining != Mining::Manual {
            receipt(world, &hash).await;
        }
        began.elapsed()
    }

    /// Mines on request, and checks that each request returns with all that was pending before it.
    async fn keep_mining(self, world: &World, returned: &Cell<u64>) {
        for client in 0.. {
            sleep(Duration::from_millis(700)).await;
            if self.case.mining != Mining::Manual || self.provider == Provider::Silent {
                continue;
            }
            let before = world.backend.read().await.unwrap();
            let response = world.call(client, "evm_mine", json!([])).await;
            returned.set(returned.get() + 1);
            if self.provider == Provider::Slow {
                assert!(response["error"].is_null(), "{response}");
                let after = world.backend.read().await.unwrap();
                assert!(
                    before
                        .pool()
                        .iter()
                        .all(|it| after.pool().get(it.hash()).is_none())
                );
            }
        }
    }

    /// Returns the longest wait of a payment, and the number of slots that were read.
    async fn run(self) -> (Duration, u64) {
        let world = self.start().await;
        let sends = join_all((0..self.sends).map(|index| self.send(&world, index)));
        let payments = join_all((0..PAYMENTS).map(|index| self.pay(&world, index)));
        let requests = async {
            if self.provider != Provider::Silent {
                return tokio::join!(sends, payments).1;
            }
            tokio::select! {
                biased;
                () = async { sends.await; std::future::pending().await } => unreachable!(),
                waits = payments => waits,
            }
        };

        // anvil fetches one value after the other, and a pause may be followed by two intervals.
        let fetches = self.sends * self.case.depth as u64;
        let limit = Duration::from_millis(60_000 + fetches * (3 * self.case.delay_ms + 4_000));
        let returned = Cell::new(0);
        let waits = tokio::select! {
            biased;
            waits = timeout(limit, requests) => waits.unwrap(),
            () = self.keep_mining(&world, &returned) => unreachable!(),
        };
        let has_miner = self.case.mining == Mining::Manual && self.provider != Provider::Silent;
        assert!(!has_miner || returned.get() > 0);
        let slots = world.network.slots.lock().len() as u64;
        (waits.into_iter().max().unwrap(), slots)
    }

    async fn check(self) {
        let (longest, slots) = self.run().await;
        let anvils_slots = self.sends * self.case.depth as u64;
        assert!(slots <= 4 * anvils_slots, "{slots} slots");

        let interval_ms = match self.case.mining {
            Mining::Interval(ms) => ms,
            _ => 0,
        };
        let may_pause = matches!(self.provider, Provider::Slow | Provider::Silent)
            && self.case.source.0 != "a constant";
        // A payment also needs its own fetch and its block, and is noticed by polling.
        let own_ms = 3 * self.case.delay_ms + 2 * interval_ms + 600;
        let most_ms = own_ms + u64::from(may_pause) * PAUSE_MS;
        assert!(
            longest <= Duration::from_millis(most_ms),
            "a payment has waited for {longest:?}"
        );
    }
}

#[test]
fn no_payment_waits_for_more_than_one_pause_and_few_slots_are_read() {
    check_seeds(&[], Load::draw, |load| Box::pin(load.check()));
}

#[tokio::test(start_paused = true)]
async fn concurrent_sends_share_their_attempts() {
    for (sends, place) in [(40, Place::OneNode), (200, Place::ThreeNodes)] {
        let load = Load {
            case: Case {
                place,
                ..BURST.case
            },
            sends,
            senders: sends,
            ..BURST
        };
        let (longest, slots) = load.run().await;
        assert!(slots <= 2 * sends, "{slots} slots");
        assert!(longest < Duration::from_secs(2), "{longest:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_row_of_one_senders_transactions_lets_payments_pass() {
    let load = Load {
        case: Case {
            mining: Mining::Interval(2_000),
            ..BURST.case
        },
        sends: 150,
        senders: 1,
        ..BURST
    };
    load.check().await;
}

#[tokio::test(start_paused = true)]
async fn a_mining_request_keeps_its_time_and_its_transactions_under_a_stream() {
    for (method, params, blocks) in [
        ("evm_mine", json!([]), 1),
        ("anvil_mine", json!([1_000]), 1_000),
    ] {
        let case = Case {
            mining: Mining::Manual,
            delay_ms: 2_000,
            ..ATTESTATION
        };
        let world = case.start().await;
        let pay = |index| {
            let request =
                json!({"from": world.accounts[0], "to": account(3, index), "gas": "0x5208"});
            world.ask(1, "eth_sendTransaction", json!([request]))
        };
        let first = [pay(0).await, pay(1).await];
        let stream = async {
            for index in 2..u64::MAX {
                sleep(Duration::from_millis(200)).await;
                pay(index).await;
            }
        };

        let timestamp = world.backend.local().next_timestamp(world.backend.now_ms());
        let mining = timeout(Duration::from_secs(5), world.ask(0, method, params));
        tokio::select! {
            mined = mining => drop(mined.unwrap()),
            () = stream => unreachable!(),
        }
        let block = world
            .ask(0, "eth_getBlockByNumber", json!(["0x3e9", false]))
            .await;
        assert_eq!(block["transactions"], json!(first));
        let time = U256::deserialize(&block["timestamp"]).unwrap();
        assert!(
            time.abs_diff(U256::from(timestamp)) <= U256::from(1),
            "{time}"
        );
        let chain = world.backend.local();
        assert_eq!(chain.head().header.number, 1_000 + blocks);
        assert_eq!(chain.nonce(world.accounts[0]).unwrap(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_mining_request_follows_drops_and_replacements() {
    let case = Case {
        mining: Mining::Manual,
        ..ATTESTATION
    };
    let world = case.start().await;
    let pay = |from: usize, nonce: u64, price: u64| {
        let request = json!({
            "from": world.accounts[from],
            "to": account(3, price),
            "gas": "0x5208",
            "nonce": U256::from(nonce),
            "gasPrice": U256::from(price << 41),
        });
        world.ask(0, "eth_sendTransaction", json!([request]))
    };
    pay(0, 0, 1).await;
    let successor = pay(0, 1, 1).await;
    let dropped = pay(1, 0, 1).await;

    let change = async {
        sleep(Duration::from_millis(100)).await;
        world
            .ask(0, "anvil_dropTransaction", json!([dropped]))
            .await;
        pay(0, 0, 2).await
    };
    let (_, replacement) = tokio::join!(world.ask(0, "evm_mine", json!([])), change);
    let block = world
        .ask(0, "eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(block["transactions"], json!([replacement, successor]));
}
