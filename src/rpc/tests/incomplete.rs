//! Calls every method on chains that lack blocks or states, and compares the outcome with that on a whole chain.
//!
//! What works on the whole chain must work on the others. Only a call that names something absent may fail, and its
//! error message must say so. Another kind of chain is a variant of [`Shape`].

use super::{
    bad_input::kinds::signature,
    loaded::{dump_of, load},
};
use crate::{
    context::access::Access, endpoint::registry, methods::table::Method, testing::Servers,
};
use praline_chain::{
    command::Extension,
    spec::{ChainSpec, Hardfork},
    testing::spec,
};
use praline_replica::api::Backend as _;
use serde_json::{Value, json};
use std::sync::Arc;

/// The number of the newest block before a test's own transactions.
const HEIGHT: u64 = 6;

/// Parts of the error messages about absent blocks and states.
const ABSENT: [&str; 5] = [
    "not found",
    "is not known",
    "pruned history",
    "has no parent",
    "genesis is not traceable",
];

/// How a chain gets to [`HEIGHT`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// By a transaction in each block.
    Whole,
    /// Its genesis block has that number.
    LateGenesis,
    /// By a dump without states.
    WithoutStates,
    /// By a dump without blocks, which leaves a gap after the genesis block.
    WithoutBlocks,
    /// By a dump with only its last two blocks.
    Tail,
    /// By a transaction in each block, of which two are kept, and one state.
    Pruned,
}

/// A chain whose last two blocks have created a contract and called it.
struct Bench {
    servers: Servers,
    contract: Value,
    transaction: Value,
    block_hash: Value,
}

async fn send(servers: &Servers, mut request: Value) -> Value {
    request["from"] = json!(servers.account(0));
    let hash = servers
        .call(1, "eth_sendTransaction", json!([request]))
        .await;
    servers
        .call(1, "eth_getTransactionReceipt", json!([hash]))
        .await
}

async fn whole_chain() -> Servers {
    let servers = Servers::start().await;
    for _ in 0..HEIGHT {
        send(&servers, json!({"to": servers.account(1)})).await;
    }
    servers
}

impl Shape {
    /// `dump` is that of the whole chain.
    async fn start(self, dump: &Value) -> Servers {
        let (mut dump, mut spec) = (dump.clone(), ChainSpec::clone(&spec(Hardfork::LATEST)));
        let blocks = dump["blocks"].as_array_mut().unwrap();
        match self {
            Self::Whole => return whole_chain().await,
            Self::LateGenesis => {
                spec.genesis.number = HEIGHT;
                return Servers::of_chain(&Arc::new(spec), None).await;
            }
            Self::Pruned => {
                let servers = whole_chain().await;
                let prune = Extension::Prune {
                    first_block: HEIGHT - 1,
                    first_state_block: HEIGHT,
                };
                servers
                    .cluster
                    .node(1)
                    .submit(prune.into(), None)
                    .await
                    .unwrap();
                return servers;
            }
            Self::WithoutStates => {}
            Self::WithoutBlocks => blocks.clear(),
            Self::Tail => *blocks = blocks.split_off(blocks.len() - 2),
        }
        let servers = Servers::start().await;
        load(&servers, &dump).await;
        servers
    }
}

impl Bench {
    async fn new(shape: Shape, dump: &Value) -> Self {
        let servers = shape.start(dump).await;
        // The contract's code is `LOG0`.
        let created = send(&servers, json!({"data": "0x625f5fa05f526003601df3"})).await;
        let called = send(&servers, json!({"to": created["contractAddress"]})).await;
        Self {
            servers,
            contract: created["contractAddress"].clone(),
            transaction: called["transactionHash"].clone(),
            block_hash: called["blockHash"].clone(),
        }
    }

    /// Returns parameters for a method, and whether one of them is `block`. Ranges go from the first block to the last.
    fn params(&self, method: &Method, block: &str) -> (Value, bool) {
        let (mut names_block, name) = (false, method.names[0]);
        let takes_block_hash =
            name.contains("Block") || name.contains("Header") || name.contains("Modified");
        let mut value = |word: &str, fitting: Value| match word {
            "block" | "block number" => {
                names_block = true;
                json!(block)
            }
            "address" => self.contract.clone(),
            "hash" if takes_block_hash => self.block_hash.clone(),
            "hash" => self.transaction.clone(),
            "filter" | "trace filter" => json!({"fromBlock": "earliest", "toBlock": "latest"}),
            _ if name == "debug_setHead" => json!("0x9"),
            "quantity" if name == "eth_feeHistory" => json!("0x20"),
            "quantity" | "number" if method.access == Access::Read => json!("0x0"),
            _ => fitting,
        };
        let kinds = signature(method).into_iter();
        let params = kinds
            .map(|(kind, _)| value(kind.word, kind.fitting))
            .collect();
        (params, names_block)
    }

    /// Returns the error message of a call, if it fails.
    async fn failure(&self, method: &Method, params: Value) -> Option<String> {
        let response = self.servers.response(1, method.names[0], params).await;
        Some(response.get("error")?["message"].as_str()?.to_owned())
    }
}

/// Returns each call's method, its block if it has one, and its error message.
async fn outcomes(
    shape: Shape,
    dump: &Value,
) -> Vec<(&'static str, Option<&'static str>, Option<String>)> {
    let mut bench = Bench::new(shape, dump).await;
    let mut methods: Vec<&Method> = registry::all().collect();
    methods.sort_by_key(|method| method.access != Access::Read);
    let mut outcomes = Vec::new();
    for method in methods {
        for block in [
            "latest",
            "pending",
            "finalized",
            "0x7",
            "earliest",
            "0x0",
            "0x3",
            "0x5",
            "0x6",
        ] {
            let (params, names_block) = bench.params(method, block);
            let failure = bench.failure(method, params).await;
            outcomes.push((method.names[0], names_block.then_some(block), failure));
            if !names_block {
                break;
            }
        }
        if method.access != Access::Read {
            if method.names[0].ends_with("IntervalMining") {
                // Blocks that the clock mines would make the outcomes differ between the chains.
                let off = json!([0]);
                bench.servers.call(1, "evm_setIntervalMining", off).await;
            }
            let last = json!([bench.block_hash]);
            let count = bench
                .servers
                .call(1, "eth_getBlockTransactionCountByHash", last);
            if count.await.is_null() {
                bench = Bench::new(shape, dump).await;
            }
        }
    }
    outcomes
}

#[tokio::test(flavor = "multi_thread")]
async fn every_method_works_on_chains_that_lack_blocks_or_states() {
    let dump = dump_of(&whole_chain().await, false).await;
    let whole = outcomes(Shape::Whole, &dump).await;
    let working = whole.iter().filter(|(.., failure)| failure.is_none());
    assert!(working.count() > 400);
    let mut wrong = Vec::new();
    for shape in [
        Shape::LateGenesis,
        Shape::WithoutStates,
        Shape::WithoutBlocks,
        Shape::Tail,
        Shape::Pruned,
    ] {
        for ((method, block, failure), (.., on_whole)) in
            outcomes(shape, &dump).await.into_iter().zip(&whole)
        {
            let (Some(message), None) = (failure, on_whole) else {
                continue;
            };
            let is_old = block
                .is_some_and(|block| ["earliest", "0x0", "0x3", "0x5", "0x6"].contains(&block));
            if !is_old || !ABSENT.iter().any(|words| message.contains(words)) {
                wrong.push(format!("{shape:?}: {method} at {block:?}: {message}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn searches_and_fee_histories_skip_a_gap() {
    let mut dump = dump_of(&whole_chain().await, false).await;
    dump["best_block_number"] = json!(20_000_000);
    let Bench {
        servers,
        contract,
        transaction,
        ..
    } = Bench::new(Shape::WithoutBlocks, &dump).await;
    let history = servers
        .call(2, "eth_feeHistory", json!(["0xa", "latest", [50]]))
        .await;
    assert_eq!(history["oldestBlock"], format!("{:#x}", 20_000_000));
    assert_eq!(history["baseFeePerGas"].as_array().unwrap().len(), 4);
    let frames = servers
        .call(2, "trace_filter", json!([{"toAddress": [contract]}]))
        .await;
    assert_eq!(
        frames.as_array().unwrap().last().unwrap()["transactionHash"],
        transaction
    );
    let creator = servers
        .call(2, "ots_getContractCreator", json!([contract]))
        .await;
    assert_eq!(creator["creator"], servers.account(0));
    let by_nonce = |nonce| json!([servers.account(0), nonce]);
    let method = "ots_getTransactionBySenderAndNonce";
    assert_eq!(
        servers.call(2, method, by_nonce(HEIGHT + 1)).await,
        transaction
    );
    assert_eq!(servers.call(2, method, by_nonce(1)).await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_finalized_block_in_a_gap_is_the_one_before_the_gap() {
    let mut spec = ChainSpec::clone(&spec(Hardfork::LATEST));
    spec.dev.slots_in_an_epoch = 32;
    let servers = Servers::of_chain(&Arc::new(spec), None).await;
    load(
        &servers,
        &json!({"accounts": {}, "block": {"number": 1000}}),
    )
    .await;
    let params = json!(["finalized", false]);
    let block = servers.call(2, "eth_getBlockByNumber", params).await;
    assert_eq!(block["number"], "0x0");
}
