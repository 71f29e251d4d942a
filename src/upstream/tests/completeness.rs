//! Tests that an answer is complete or an error, behind providers that are drawn at random.
//!
//! `PRALINE_FORK_SEEDS` is the number of seeds.

#![allow(clippy::print_stdout)]

use super::{
    providers::Dice,
    simulated::{IGNORES_PHRASES, Limiter, Network, Plan, Refusal, hash_of, install, provider_at},
    *,
};
use crate::rpc::RpcCall;
use alloy::primitives::U64;
use futures::future::join_all;
use praline_replica::upstream::PageSize;
use serde::Deserialize as _;

struct Fork {
    client: Client,
    at: ForkPoint,
    urls: Vec<UpstreamUrl>,
}

impl Fork {
    fn new(network: &Network, plans: &[Plan]) -> Self {
        let urls = install(network, plans);
        let at = ForkPoint {
            number: network.head,
            hash: hash_of(network.head),
        };
        let client = Client::new(urls.clone(), Options::default());
        Self { client, at, urls }
    }

    /// Lets the first provider serve a batch and the fork's block, as it does when a fork starts.
    async fn started(self) -> Self {
        let first = self.client.ranked().unwrap().remove(0);
        let calls = vec![RpcCall::new("eth_blockNumber", &json!([])); 2];
        first.call_all(&calls).await.unwrap();
        crate::start::check(&first, self.at).await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        self.take_requests();
        self
    }

    fn take_requests(&self) -> u64 {
        std::mem::take(&mut provider_at(&self.urls[0]).unwrap().usage.lock().requests)
    }

    async fn call(&self, method: &str, params: Value) -> Result<Value, UpstreamError> {
        let json = self
            .client
            .call(self.at, method.to_owned(), params.to_string());
        Ok(serde_json::from_str(&json.await?).unwrap())
    }

    /// Returns the blocks of all logs from a block on, in pages as `eth_getLogs` requests them.
    async fn search(&self, mut from: u64) -> Result<Vec<u64>, UpstreamError> {
        let (mut size, mut blocks, mut rounds) = (PageSize::default(), Vec::new(), 0);
        while from <= self.at.number {
            rounds += 1;
            if rounds > 1_000 {
                return Err(UpstreamError::Failed(format!(
                    "the pages stay small: {size:?}"
                )));
            }
            let pages = size.next_pages(from, self.at.number);
            let answers = join_all(pages.iter().map(|(first, last)| {
                let filter = json!({"fromBlock": U64::from(*first), "toBlock": U64::from(*last), "address": Address::ZERO});
                self.call("eth_getLogs", json!([filter]))
            }));
            for (answer, (first, last)) in answers.await.into_iter().zip(pages) {
                if first < last
                    && answer
                        .as_ref()
                        .is_err_and(|error| error.refusal().is_some())
                {
                    size.note_refusal(last - first + 1);
                    break;
                }
                for log in answer?.as_array().unwrap() {
                    blocks.push(U64::deserialize(&log["blockNumber"]).unwrap().to());
                }
                size.note_answer(last - first + 1);
                from = last + 1;
            }
        }
        Ok(blocks)
    }

    /// Fails if a read fails, and panics if one is incomplete.
    async fn read_all(
        &self,
        network: &Network,
        from: u64,
        case: &str,
    ) -> Result<(), UpstreamError> {
        let oldest = *network.logs.first().unwrap();
        let logs = self.search(from).await;
        let receipt = self
            .call("eth_getTransactionReceipt", json!([hash_of(oldest)]))
            .await;
        let receipts = self
            .call("eth_getBlockReceipts", json!([U64::from(oldest)]))
            .await;
        let are_complete = [
            logs.map(|logs| logs.iter().eq(network.logs.range(from..))),
            receipt.map(|receipt| receipt.is_object()),
            receipts.map(|receipts| receipts[0].is_object()),
        ];
        assert!(
            !are_complete.contains(&Ok(false)),
            "{are_complete:?} in {case}"
        );
        are_complete.into_iter().try_for_each(|read| read.map(drop))
    }
}

fn draw_refusal(dice: &Dice, statuses: &[u16], codes: &[i64], words: &[&str]) -> Refusal {
    let unknown = format!("oops {:x}", dice.below(1 << 32));
    let message = dice.pick(&[&*unknown, dice.pick(words)]);
    let error = json!({"code": dice.pick(codes), "message": message});
    (
        dice.pick(statuses),
        dice.pick(&[error.clone(), error, Value::Null]),
    )
}

fn draw_archive(dice: &Dice) -> Plan {
    let too_large = [
        "block range is too wide",
        "requested too many blocks",
        "query timeout exceeded",
        "limit exceeded",
        "not available on this plan",
    ];
    let too_fast = ["rate limit", "limit exceeded", "slow down"];
    let limiters = [
        Limiter::None,
        Limiter::Bucket(500.0),
        Limiter::Bucket(3_000.0),
        Limiter::Window(500.0, 1.0),
        Limiter::Window(6_000.0, 10.0),
        Limiter::ChargingWindow(500.0),
        Limiter::Concurrency(2),
    ];
    Plan {
        range: dice.pick(&[None, Some(5_000), Some(10_000), Some(30_000)]),
        when_too_large: draw_refusal(
            dice,
            &[200, 200, 400, 413, 429, 500, 504],
            &[-32000, -32005, -32602, 7],
            &too_large,
        ),
        limiter: dice.pick(&limiters),
        when_too_fast: draw_refusal(
            dice,
            &[200, 429, 429, 503],
            &[-32000, -32005, 429, 7],
            &too_fast,
        ),
        search_time: Duration::from_millis(dice.pick(&[0, 100, 1_000, 10_000])),
        when_down: draw_refusal(dice, &[0, 1, 200, 429, 500, 502], &[-32603, 7], &too_fast),
        needs_address: dice.pick(&[false, true]),
        ..Plan::default()
    }
}

fn draw_network(dice: &Dice) -> Network {
    Network {
        head: 100_000,
        logs: (0..20).map(|_| 1 + dice.below(100_000)).collect(),
        busy_from: dice.pick(&[1, 5, 4_000, u64::MAX]),
    }
}

fn draw_pruned(dice: &Dice, network: &Network) -> Plan {
    let receipts_from = 10_000 + dice.below(90_000);
    let refusal = draw_refusal(
        dice,
        &[200],
        &[4444, -32000],
        &["pruned history unavailable"],
    );
    // On a chain of almost only empty blocks, nothing but the state reveals pruning.
    let keeps_states = network.busy_from < network.head && dice.below(2) == 0;
    Plan {
        receipts_from,
        states_from: if keeps_states { 0 } else { receipts_from },
        when_pruned: dice.pick(&[None, None, Some(refusal)]),
        ..draw_archive(dice)
    }
}

async fn fallbacks_only_help() {
    let seeds = std::env::var("PRALINE_FORK_SEEDS").map_or(40, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let dice = Dice(u64::rotate_left(seed, 32).into());
        let network = draw_network(&dice);
        let from = dice.pick(&[0, dice.below(90_000)]);
        let down_for = |down_for| Plan {
            down_for,
            ..draw_archive(&dice)
        };
        let archive = down_for(Duration::from_secs(dice.pick(&[0, 0, 5])));
        let (dead, complete) = (down_for(Duration::MAX), draw_archive(&dice));
        let pruned = draw_pruned(&dice, &network);
        for (plans, must_succeed) in [
            (vec![&archive], true),
            (vec![&archive, &pruned], true),
            (vec![&archive, &dead], true),
            (vec![&archive, &complete], true),
            (vec![&dead, &pruned, &complete], true),
            (vec![&dead, &pruned], false),
        ] {
            let plans: Vec<Plan> = plans.into_iter().cloned().collect();
            let case = format!("seed {seed}, from block {from} of {network:?} at {plans:?}");
            let mut fork = Fork::new(&network, &plans);
            if plans[0].down_for.is_zero() {
                fork = fork.started().await;
            }
            let read = fork.read_all(&network, from, &case).await;
            assert!(read.is_ok() || !must_succeed, "{read:?} in {case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_fallback_never_makes_an_answer_worse_and_a_complete_one_takes_over() {
    fallbacks_only_help().await;
}

#[tokio::test(start_paused = true)]
async fn answers_are_complete_without_any_known_phrase() {
    IGNORES_PHRASES.set(true);
    fallbacks_only_help().await;
}

#[tokio::test(start_paused = true)]
async fn a_rate_limit_costs_at_most_three_times_the_requests() {
    let network = draw_network(&Dice(0.into()));
    let mut counts = Vec::new();
    // The last one admits as many searches as Alchemy's free plan.
    for (limiter, range) in [
        (Limiter::Bucket(500.0), 10_000),
        (Limiter::Window(500.0, 1.0), 10_000),
        (Limiter::ChargingWindow(500.0), 10_000),
        (Limiter::Concurrency(2), 10_000),
        (Limiter::Bucket(2_000.0), 500),
    ] {
        for code in [-32602, -32005, -32000] {
            let plan = Plan {
                range: Some(range),
                when_too_large: (200, json!({"code": code, "message": "range exceeds limit"})),
                limiter,
                when_too_fast: (429, json!({"code": -32005, "message": "Too Many Requests"})),
                search_time: Duration::from_millis(100),
                ..Plan::default()
            };
            let fork = Fork::new(&network, &[plan]).started().await;
            assert!(fork.search(0).await.unwrap().iter().eq(&network.logs));
            counts.push((limiter, fork.take_requests(), network.head / range + 1));
        }
    }
    println!("{counts:?}");
    assert!(
        counts
            .iter()
            .all(|(_, requests, pages)| *requests <= 3 * pages)
    );
}

#[tokio::test(start_paused = true)]
async fn a_search_of_pruned_blocks_fails_soon_unless_a_fallback_has_them() {
    let network = draw_network(&Dice(0.into()));
    let pruned = Plan {
        receipts_from: 50_000,
        when_pruned: Some((
            200,
            json!({"code": 4444, "message": "pruned history unavailable"}),
        )),
        ..Plan::default()
    };
    let fork = Fork::new(&network, std::slice::from_ref(&pruned))
        .started()
        .await;
    let error = fork.search(0).await.unwrap_err().to_string();
    assert!(
        error.contains("pruned history") && error.contains("later `fromBlock`"),
        "{error}"
    );
    assert!(fork.take_requests() <= 7);
    let fork = Fork::new(&network, &[pruned, Plan::default()])
        .started()
        .await;
    assert!(fork.search(0).await.unwrap().iter().eq(&network.logs));
}
