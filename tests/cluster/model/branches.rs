//! The fifth law: a branch responds as its parent would have, whatever happens to the parent.

use super::{
    reads::{Reads, assert_same, assert_unwritten},
    seeds,
    steps::{self, Dice, Step},
    with,
};
use crate::harness::{CallError, Connection, Running};
use serde_json::{Value, json};

const ROUNDS: usize = 3;
const STEPS: usize = 15;

async fn response(
    chain: &mut Connection,
    method: &str,
    params: &Value,
) -> Result<Value, Option<i64>> {
    let response = chain.call(method, params.clone()).await;
    response.map_err(|error: CallError| error.code())
}

/// One node takes all steps on its main chain. On the other they go to a series of branches, each created from the one
/// before, which then gets other steps.
async fn run(seed: u64) {
    let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(seed));
    let (network, flags) = steps::setting(dir.path(), &mut dice).await;
    let mut plain = Running::start(dir.path(), 1, &with(&flags, &["--ephemeral"])).await;
    let mut branching = Running::start(dir.path(), 1, &with(&flags, &["--data-dir", "data"])).await;
    let address = ([127, 0, 0, 1], branching.port).into();
    let (mut chain, mut parent) = (branching.nodes.remove(0), None);
    // A reset may name the network's URL, which a branch accepts only if its node uses it.
    let lacks_url = !flags.iter().any(|flag| flag.starts_with("--fork-url"));
    let mut next_call = || loop {
        if let Step::Call(method, params) = Step::draw(&mut dice, &network, false)
            && !(lacks_url && params[0]["forking"].is_object())
        {
            break (method, params);
        }
    };
    for round in 0..ROUNDS {
        for _ in 0..STEPS {
            let (method, params) = next_call();
            let wanted = response(&mut plain.nodes[0], method, &params).await;
            let found = response(&mut chain, method, &params).await;
            assert_eq!(wanted, found, "law 5, seed {seed}: {method} {params}");
            if let Some(parent) = &mut parent {
                let (method, params) = next_call();
                let _ = response(parent, method, &params).await;
            }
        }
        let options = json!([{"name": round.to_string()}]);
        chain.call("branch_create", options).await.unwrap();
        let branch = Connection::open(address).await.unwrap();
        let branch = branch.at(format!("/branch/{round}"));
        parent = Some(std::mem::replace(&mut chain, branch));
    }
    let reads = Reads::of(&mut plain.nodes[0]).await;
    let mut responses = [
        reads.ask(&mut plain.nodes[0]).await,
        reads.ask(&mut chain).await,
    ];
    if reads.is_fork() {
        // A fork's roots cover the facts that a chain has, and a branch copies none that it does not read.
        let with_hashes = ["eth_getBlock", "eth_getTransactionReceipt", "eth_getLogs"];
        for responses in responses.iter_mut().filter_map(Value::as_object_mut) {
            responses.retain(|call, _| !with_hashes.iter().any(|method| call.starts_with(method)));
        }
    }
    assert_same(&format!("law 5, seed {seed}"), &responses[0], &responses[1]);
    assert_unwritten(&mut chain, reads.is_fork()).await;
    tokio::join!(plain.stop(), branching.stop());
}

#[tokio::test]
async fn a_branch_is_its_parent_at_that_time() {
    for seed in seeds() {
        Box::pin(run(seed)).await;
    }
}
