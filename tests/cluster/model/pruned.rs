//! The law of pruning: a pruned chain responds as a whole one does, or says that the history is pruned.

use super::{
    reads::{Reads, assert_same, assert_unwritten},
    seeds,
    steps::{self, Dice, Step},
    with,
};
use crate::harness::{Connection, Running, eventually, quantity, run};
use serde_json::{Value, json};

const STEPS: usize = 50;
const KEPT: u128 = 3;
const PRUNED: &str = "pruned history unavailable";

/// Returns the first kept block, once the chain has no more than it should.
async fn first_kept(node: &mut Connection) -> u128 {
    let mut first = 0;
    let is_pruned = eventually(async || {
        let capabilities = node.ask("eth_capabilities", json!([])).await;
        first = quantity(&capabilities["blocks"]["oldestBlock"]);
        first + KEPT > quantity(&capabilities["head"]["number"])
    });
    assert!(is_pruned.await);
    first
}

/// Returns the block that a read is about, by its call or by its response on the whole chain.
fn block_of(call: &str, response: &Value) -> Option<u128> {
    let (method, params) = call.split_once(' ')?;
    let params: Value = serde_json::from_str(params).unwrap();
    match method {
        "eth_getBlockByNumber" => Some(quantity(&params[0])),
        "eth_getLogs" => Some(quantity(&params[0]["fromBlock"])),
        "eth_getTransactionReceipt" => Some(quantity(&response["blockNumber"])),
        _ => None,
    }
}

async fn run_seed(seed: u64) {
    let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(seed));
    let dir = dir.path();
    let (network, flags) = steps::setting(dir, &mut dice).await;
    let own = with(&flags, &["--data-dir", "data", "--keep-history", "3"]);
    let mut whole = Running::start(dir, 1, &with(&flags, &["--ephemeral"])).await;
    let mut pruned = Running::start(dir, 1, &own).await;
    let mut dump = None;
    for _ in 0..STEPS {
        let (method, params) = match Step::draw(&mut dice, &network, false) {
            Step::Call(method, params) => (method, params),
            Step::Dump => {
                dump = Some(pruned.ask("anvil_dumpState", json!([])).await);
                continue;
            }
            Step::Load if dump.is_some() => ("anvil_loadState", json!([dump.take()])),
            // A start checks the history at once.
            _ => {
                pruned.kill().await;
                pruned = Running::start(dir, 1, &own).await;
                let url = json!([network.url]);
                let _ = pruned.nodes[0].call("anvil_setRpcUrl", url).await;
                continue;
            }
        };
        let found = pruned.nodes[0].call(method, params.clone()).await;
        let goes_back = ["anvil_rollback", "anvil_reorg"].contains(&method);
        if goes_back
            && found
                .as_ref()
                .is_err_and(|error| error.to_string().contains(PRUNED))
        {
            continue;
        }
        let wanted = whole.nodes[0].call(method, params.clone()).await;
        let [wanted, found] =
            [wanted, found].map(|response| response.map_err(|error| error.code()));
        assert_eq!(wanted, found, "pruning, seed {seed}: {method} {params}");
    }
    let first = first_kept(&mut pruned.nodes[0]).await;
    let reads = Reads::of(&mut whole.nodes[0]).await;
    let wanted = reads.ask(&mut whole.nodes[0]).await;
    let found = reads.ask(&mut pruned.nodes[0]).await;
    for (call, wanted) in wanted.as_object().unwrap() {
        let (place, found) = (format!("pruning, seed {seed}: {call}"), &found[call]);
        if block_of(call, wanted).is_none_or(|number| number >= first) {
            assert_same(&place, wanted, found);
        } else if call.starts_with("eth_getTransactionReceipt") {
            assert!(found.is_null(), "{place}: {found}");
        } else {
            assert!(
                found["error"].to_string().contains(PRUNED),
                "{place}: {found}"
            );
        }
    }
    assert_unwritten(&mut pruned.nodes[0], reads.is_fork()).await;
    tokio::join!(whole.stop(), pruned.stop());
    let verified = run(dir, ["verify", "data"]).await;
    assert!(
        verified.status.success(),
        "seed {seed}: {}",
        verified.stderr
    );
}

#[tokio::test]
async fn a_pruned_chain_is_the_whole_one_from_its_first_block_on() {
    // The other laws take most of the time.
    for seed in seeds().step_by(4) {
        Box::pin(run_seed(seed)).await;
    }
}
