//! Tests that a chain from a dump without states gives the traces and searches of the dumped chain.

use super::EMPTY_ACCOUNT;
use crate::testing::Servers;
use alloy::primitives::{Address, hex};
use praline_chain::{spec::Hardfork, testing::spec};
use serde_json::{Value, json};

/// Contracts by the last byte of their address.
const CONTRACTS: [(u8, &str); 6] = [
    // A log; calls of 0xc1, 0xc2 (DELEGATECALL), 0xc3 (STATICCALL) and the precompile 4; a call of 0xc4; a log.
    (
        0xc0,
        "5f5fa0 5f5f5f5f5f60c15af150 5f5f5f5f60c25af450 5f5f5f5f60c3611000fa50 5f5f60015f60045afa50 \
         5f5f5f5f600260c45af150 60aa5f5fa1 602a5f5260205ff3",
    ),
    // A log, then a revert with 0xdeadbeef.
    (0xc1, "5f5fa0 63deadbeef5f526004601cfd"),
    (0xc2, "60bb5f5fa100"),
    // A stack underflow.
    (0xc3, "01"),
    // Sends one wei, creates a contract with one byte of code, and self-destructs.
    (
        0xc4,
        "5f5f5f5f600160ee5af150 6360015ff35f526004601c5ff050 60eeff",
    ),
    // An endless loop.
    (0xc5, "5b5f56"),
];

/// Sends transactions with all kinds of calls, the last ones in one block. Returns their hashes.
async fn populate(servers: &Servers) -> Vec<Value> {
    for (byte, code) in CONTRACTS {
        let code = format!("0x{}", code.replace(' ', ""));
        let params = json!([Address::with_last_byte(byte), code]);
        servers.call(1, "anvil_setCode", params).await;
    }
    let to = |byte| json!({"to": Address::with_last_byte(byte), "value": "0x9", "data": "0x0102"});
    let requests = [
        json!({"data": "0x60015ff3"}),
        to(0xc0),
        to(0xee),
        to(0xc1),
        to(0xc3),
        json!({"to": Address::with_last_byte(0xc5), "gas": "0x8000"}),
        json!({"data": "0x5f5ffd"}),
        to(0xc2),
        to(0xc0),
    ];
    let mut hashes = Vec::new();
    for (index, mut request) in requests.into_iter().enumerate() {
        if index == 3 {
            servers.call(1, "evm_setAutomine", json!([false])).await;
        }
        request["from"] = json!(servers.account(0));
        if request.get("gas").is_none() {
            request["gas"] = json!("0x200000");
        }
        hashes.push(
            servers
                .call(1, "eth_sendTransaction", json!([request]))
                .await,
        );
    }
    servers.call(1, "anvil_mine", json!([2])).await;
    hashes
}

/// Returns the calls whose results a dump must keep.
fn questions(sender: &str, hashes: &[Value]) -> Vec<(&'static str, Value)> {
    let tracers = [
        json!({"tracer": "callTracer", "tracerConfig": {"withLog": true}}),
        json!({"tracer": "callTracer", "tracerConfig": {"withLog": true, "onlyTopCall": true}}),
        json!({"tracer": "flatCallTracer"}),
    ];
    let mut all = vec![
        ("trace_filter", json!([{}])),
        ("cluster_contracts", json!([])),
    ];
    for (nonce, hash) in hashes.iter().enumerate() {
        for method in [
            "trace_transaction",
            "ots_traceTransaction",
            "ots_getInternalOperations",
            "ots_getTransactionError",
        ] {
            all.push((method, json!([hash])));
        }
        all.push(("trace_get", json!([hash, ["0x1"]])));
        all.push(("trace_replayTransaction", json!([hash, ["trace"]])));
        all.push(("debug_traceTransaction", json!([hash, tracers[0]])));
        all.push(("ots_getTransactionBySenderAndNonce", json!([sender, nonce])));
    }
    for number in ["0x0", "0x2", "0x4", "0x5"] {
        all.push(("trace_block", json!([number])));
        all.push(("trace_replayBlockTransactions", json!([number, ["trace"]])));
        let traced = |tracer: &Value| ("debug_traceBlockByNumber", json!([number, tracer]));
        all.extend(tracers.iter().map(traced));
    }
    for number in ["0x0", "0x5"] {
        let params = json!([number, ["trace", "stateDiff"]]);
        all.push(("trace_replayBlockTransactions", params));
        all.push(("trace_blockOpcodeGas", json!([number])));
    }
    let operator = Address::with_last_byte(0xc4);
    let deployed = sender.parse::<Address>().unwrap().create(0);
    for address in [
        operator,
        operator.create(0),
        deployed,
        Address::repeat_byte(9),
    ] {
        all.push(("ots_getContractCreator", json!([address])));
        all.push(("ots_searchTransactionsBefore", json!([address, 0, 25])));
        all.push(("ots_searchTransactionsAfter", json!([address, 0, 1])));
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
async fn a_loaded_chain_has_the_traces_of_the_dumped_one_on_every_node() {
    for hardfork in [Hardfork::LATEST, Hardfork::Amsterdam] {
        let source = Servers::of_chain(&spec(hardfork), None).await;
        let hashes = populate(&source).await;
        let frames = source
            .call(1, "ots_traceTransaction", json!([hashes[1]]))
            .await;
        assert_eq!(frames.as_array().unwrap().len(), 9, "{frames}");
        let dump = source.call(1, "anvil_dumpState", json!([])).await;
        let loaded = Servers::of_chain(&spec(hardfork), None).await;
        loaded.call(2, "anvil_loadState", json!([dump])).await;
        let questions = questions(&source.account(0), &hashes);
        for (count, (method, params)) in questions.into_iter().enumerate() {
            assert_eq!(
                loaded.call(count % 3 + 1, method, params.clone()).await,
                source.call(1, method, params.clone()).await,
                "{hardfork:?}: {method} {params}"
            );
        }
        assert_eq!(loaded.call(3, "anvil_dumpState", json!([])).await, dump);
        let diffs = json!(["0x2", ["stateDiff"]]);
        let (_, message) = loaded
            .error(1, "trace_replayBlockTransactions", diffs)
            .await;
        assert!(
            message.contains("--preserve-historical-states"),
            "{message}"
        );
    }
}

/// Returns a chain's dump as JSON.
pub(super) async fn dump_of(servers: &Servers, has_states: bool) -> Value {
    let dump = servers
        .call(1, "anvil_dumpState", json!([has_states]))
        .await;
    let bytes = hex::decode(dump.as_str().unwrap()).unwrap();
    serde_json::from_reader(std::io::BufReader::new(flate2::read::GzDecoder::new(
        &bytes[..],
    )))
    .unwrap()
}

pub(super) async fn load(servers: &Servers, dump: &Value) {
    let params = json!([hex::encode_prefixed(dump.to_string())]);
    servers.call(1, "anvil_loadState", params).await;
}

/// Returns the hashes of the transactions with an address, the newest first.
async fn found(servers: &Servers, address: Value) -> Vec<Value> {
    let params = json!([address, 0, 25]);
    let page = servers
        .call(3, "ots_searchTransactionsBefore", params)
        .await;
    let transactions = page["txs"].as_array().unwrap().iter();
    transactions.map(|tx| tx["hash"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn receipts_stand_in_for_traces_that_a_dump_lacks() {
    let source = Servers::start().await;
    let hashes = populate(&source).await;
    let mut dump = dump_of(&source, false).await;
    for (index, mined) in dump["transactions"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        // Earlier versions wrote an empty list, and other programs may write anything.
        mined["info"]["traces"] = [json!([]), json!({"arena": 1})][index % 2].clone();
    }
    let loaded = Servers::start().await;
    load(&loaded, &dump).await;
    let sender = source.account(0);
    assert_eq!(found(&loaded, json!(sender)).await.len(), hashes.len());
    assert_eq!(
        found(&loaded, json!(EMPTY_ACCOUNT)).await,
        [hashes[2].clone()]
    );
    let deployed = sender.parse::<Address>().unwrap().create(0);
    for (method, params) in [
        ("ots_getContractCreator", json!([deployed])),
        ("ots_traceTransaction", json!([hashes[2]])),
        (
            "debug_traceTransaction",
            json!([hashes[2], {"tracer": "callTracer"}]),
        ),
        (
            "debug_traceTransaction",
            json!([hashes[5], {"tracer": "callTracer"}]),
        ),
        ("eth_getTransactionBySenderAndNonce", json!([sender, "0x4"])),
    ] {
        let expected = source.call(1, method, params.clone()).await;
        assert!(!expected.is_null(), "{method}");
        assert_eq!(loaded.call(2, method, params).await, expected, "{method}");
    }
    let frames = loaded.call(1, "trace_filter", json!([{}])).await;
    assert_eq!(frames.as_array().unwrap().len(), hashes.len());
    assert_eq!(frames[3]["error"], "Reverted");
}

/// Berlin has no transactions of EIP-1559, so the blocks cannot be executed although their states are known.
#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_cannot_be_executed_fails_no_search() {
    let source = Servers::start().await;
    let hashes = populate(&source).await;
    let mut dump = dump_of(&source, true).await;
    for mined in dump["transactions"].as_array_mut().unwrap() {
        mined["info"]["traces"] = json!([]);
    }
    let loaded = Servers::of_chain(&spec(Hardfork::Berlin), None).await;
    load(&loaded, &dump).await;
    let (_, message) = loaded
        .error(1, "trace_transaction", json!([hashes[2]]))
        .await;
    assert!(message.starts_with("tracing failed"), "{message}");
    assert_eq!(
        found(&loaded, json!(source.account(0))).await.len(),
        hashes.len()
    );
    let frames = loaded.call(1, "trace_filter", json!([{}])).await;
    assert_eq!(frames.as_array().unwrap().len(), hashes.len());
}
