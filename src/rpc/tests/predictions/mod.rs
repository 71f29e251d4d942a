//! A property test: the node's predictions for a transaction match the result of sending it.
//!
//! `case` and `program` draw transactions from a seed, `law` compares, and `examples` has single cases with their
//! numbers. `PRALINE_PREDICTION_SEEDS=100..200` names other seeds.

mod case;
mod client;
mod examples;
mod law;
mod program;
pub(super) mod upstream;

use client::Client;
use praline_chain::{
    l2::FamilyName,
    spec::{ChainSpec, Hardfork},
    testing::spec,
};
use serde_json::json;
use std::ops::Range;

/// Returns the seeds in `PRALINE_PREDICTION_SEEDS`, or else `default`.
fn seeds(default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("PRALINE_PREDICTION_SEEDS") else {
        return default;
    };
    let (from, to) = text.split_once("..").expect("seeds are FROM..TO");
    from.parse().unwrap()..to.parse().unwrap()
}

fn spec_of(hardfork: Hardfork, family: FamilyName) -> ChainSpec {
    let mut spec = (*spec(hardfork)).clone();
    spec.forks.set_family(family.into());
    if let Some((address, code)) = spec.forks.family.predeploy() {
        spec.genesis.alloc.entry(address).or_default().code = code;
    }
    spec
}

async fn ethereum(hardfork: Hardfork) -> Client {
    Client::start(spec_of(hardfork, FamilyName::Ethereum)).await
}

async fn on_hardforks(range: Range<Hardfork>) {
    for hardfork in Hardfork::ALL.iter().filter(|fork| range.contains(fork)) {
        law::holds(&ethereum(*hardfork).await, seeds(0..1)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_from_berlin_to_shanghai() {
    on_hardforks(Hardfork::Berlin..Hardfork::Cancun).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_from_cancun_to_amsterdam() {
    on_hardforks(Hardfork::Cancun..Hardfork::Amsterdam).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_under_amsterdam() {
    law::holds(&ethereum(Hardfork::Amsterdam).await, seeds(0..3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_on_forks() {
    for hardfork in [Hardfork::Prague, Hardfork::Amsterdam] {
        law::holds(&upstream::fork(hardfork).await, seeds(3..4)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_on_op_and_arbitrum() {
    for family in [FamilyName::Optimism, FamilyName::Arbitrum] {
        for hardfork in [Hardfork::Prague, Hardfork::Amsterdam] {
            let client = Client::start(spec_of(hardfork, family)).await;
            // The prices of OP's contract `L1Block`: the base fee of L1, its scalars, and the operator's fee.
            for (slot, value) in [(1, 1_u128 << 30), (3, 1_000 << 96), (8, (5 << 64) + 7)] {
                let contract = "0x4200000000000000000000000000000000000015";
                client.ask("anvil_setNonce", json!([contract, 1])).await;
                let words = [slot, value].map(|word| format!("{word:#066x}"));
                let params = json!([contract, words[0], words[1]]);
                client.ask("anvil_setStorageAt", params).await;
            }
            law::holds(&client, seeds(4..5)).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn predictions_hold_in_branches() {
    let parents = [
        ethereum(Hardfork::Amsterdam).await,
        upstream::fork(Hardfork::LATEST).await,
    ];
    for parent in parents {
        parent.mine(&json!({"data": "0x60016000f3"})).await.unwrap();
        law::holds(&parent.into_branch().await, seeds(5..6)).await;
    }
}
