//! Tests that two concurrent calls give the results and the chain of one of their two orders.
//!
//! Each writing method meets itself, a send, a mine and a revert. One call of a pair runs to its
//! end between two uses that the other one makes of its backend, and each such point has its turn.
//! The leader's own steps are not interrupted here; the simulator and the tests of races do that.

mod defaults;
mod gate;
mod request_ids;
mod scene;

use crate::{
    context::steps::{ANSWERED_BY_LATER_READ, WITH_SEVERAL_WRITES},
    endpoint::registry,
};
use scene::{Request, Scene, Setup};
use std::collections::BTreeSet;

/// The methods that change the cluster and not a chain, so that no send or revert affects them.
const OF_THE_CLUSTER: &[&str] = &[
    "chain_delete",
    "cluster_addMember",
    "cluster_createToken",
    "cluster_forgetContracts",
    "cluster_promoteMember",
    "cluster_removeMember",
    "cluster_resumeToken",
    "cluster_revokeToken",
    "cluster_transferLeader",
    "raft_addLearner",
    "raft_addPeer",
    "raft_promoteToPeer",
    "raft_removePeer",
];

/// A scene begins as a branch, so it has no baseline. `tests/cluster/chains/baselines.rs` repeats
/// this method, the simulator races it, and `variants.txt` pins the bytes of which its ids are
/// made.
const NEEDS_BASELINE: &str = "baseline_restore";

/// The methods whose first sample meets every other sample.
const PARTNERS: [&str; 3] = ["eth_sendTransaction", "evm_mine", "evm_revert"];

/// Groups of methods that also meet each other, because they share a setting.
const RELATED: [&[&str]; 3] = [
    &[
        "evm_setAutomine",
        "evm_setIntervalMining",
        "miner_start",
        "miner_stop",
    ],
    &[
        "anvil_mine",
        "anvil_setBlockTimestampInterval",
        "evm_setTime",
        "evm_increaseTime",
    ],
    &[
        "eth_sendTransaction",
        "miner_setGasPrice",
        "anvil_setNextBlockBaseFeePerGas",
    ],
];

/// A method's first name, and parameters for it.
type Sample = (&'static str, &'static str);

fn samples() -> Vec<Sample> {
    let lines = include_str!("samples.txt").lines();
    lines
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(' '))
        .collect()
}

fn pairs() -> BTreeSet<[Sample; 2]> {
    let samples = samples();
    let partners = PARTNERS.map(|name| samples.iter().find(|sample| sample.0 == name).unwrap());
    let mut pairs = BTreeSet::new();
    for one in &samples {
        for other in &samples {
            let has_both = |group: &&[&str]| group.contains(&one.0) && group.contains(&other.0);
            if one.0 == other.0 || partners.contains(&other) || RELATED.iter().any(has_both) {
                pairs.insert([*one.min(other), *one.max(other)]);
            }
        }
    }
    pairs
}

#[test]
fn each_writing_method_has_a_sample_or_is_listed() {
    let writing = registry::all()
        .filter(|method| method.writes())
        .map(|method| method.names[0]);
    let sampled = samples().into_iter().map(|(name, _)| name);
    let listed = WITH_SEVERAL_WRITES.iter().chain(OF_THE_CLUSTER).copied();
    assert_eq!(
        writing.collect::<BTreeSet<_>>(),
        sampled.chain(listed).chain([NEEDS_BASELINE]).collect()
    );
}

/// Returns the first interleaving of two calls that is like neither of their orders.
async fn race_of(scene: &Scene, pair: [Sample; 2]) -> Option<String> {
    let requests: [Request; 2] = pair.map(|(name, params)| scene.request(name, params));
    let run = async |first: usize, gate: Option<usize>| {
        let (mut ending, gates) = scene.run(&requests, first, gate).await;
        for (result, (name, _)) in ending.results.iter_mut().zip(pair) {
            if ANSWERED_BY_LATER_READ.contains(&name) {
                result.take();
            }
        }
        (ending, gates)
    };
    let orders = [run(0, None).await, run(1, None).await];
    for (first, (_, gates)) in orders.iter().enumerate() {
        for gate in 0..*gates {
            let (ending, _) = run(first, Some(gate)).await;
            if orders.iter().all(|(order, _)| *order != ending) {
                let (outer, inner, [one, other]) = (pair[first], pair[1 - first], ending.results);
                return Some(format!(
                    "{outer:?} with {inner:?} at gate {gate}: {one} {other}"
                ));
            }
        }
    }
    None
}

async fn check_all_pairs(like: Option<&str>) {
    let (mut races, mut never_succeeded) = (Vec::new(), samples());
    for setup in [Setup::Automine, Setup::Waiting, Setup::Fork] {
        let scene = Scene::new(like, setup).await;
        for (name, params) in samples() {
            if scene.accepts(&scene.request(name, params)).await {
                never_succeeded.retain(|sample| sample.0 != name);
            }
        }
        for pair in pairs() {
            let race = race_of(&scene, pair).await;
            races.extend(race.map(|race| format!("{setup:?}: {race}")));
        }
    }
    assert!(
        races.is_empty(),
        "{} races:\n{}",
        races.len(),
        races.join("\n")
    );
    // A call that is always refused would pass without showing anything.
    assert_eq!(never_succeeded, []);
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_act_as_if_in_order() {
    check_all_pairs(None).await;
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_act_as_if_in_order_like_anvil() {
    check_all_pairs(Some("anvil")).await;
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_act_as_if_in_order_like_ganache() {
    check_all_pairs(Some("ganache")).await;
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_act_as_if_in_order_like_ganache_6() {
    check_all_pairs(Some("ganache-6")).await;
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_act_as_if_in_order_like_hardhat() {
    check_all_pairs(Some("hardhat")).await;
}
