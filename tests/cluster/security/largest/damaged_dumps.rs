//! Gives a small process dumps whose errors or traces would take far more memory than their text.

use super::within;
use crate::harness::{Connection, Program, Running, assert_refused, lacks_linux, network::DEV};
use serde_json::{Value, json};
use std::{fs, path::Path};

const SMALL: &str = "-d 393216";

/// Returns the hash of a transfer, and the dump of a chain with it.
async fn dump_with_transfer(dir: &Path) -> (Value, Value) {
    let flags = ["--dump-state=state.json", "--preserve-historical-states"];
    let mut node = Running::start(dir, 1, &flags).await;
    let transfer = json!([{"from": DEV[0], "to": DEV[1], "value": "0x1"}]);
    let hash = node.ask("eth_sendTransaction", transfer).await;
    node.stop().await;
    let dump = fs::read(dir.join("state.json")).unwrap();
    (hash, serde_json::from_slice(&dump).unwrap())
}

#[tokio::test]
async fn a_long_wrong_value_gets_a_short_error() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let (_, dump) = dump_with_transfer(dir.path()).await;
    let balance = format!("/accounts/{}/balance", DEV[0].to_lowercase());
    for (place, unit, count) in [
        (&*balance, "z", 40 << 20),
        // An error escapes this character with six.
        (&balance, "\u{7f}", 12 << 20),
        (&balance, "z", 1 << 20),
        ("/praline/format", "z", 1 << 20),
        ("/blocks/1/header/difficulty", "z", 1 << 20),
        ("/blocks/1/transactions/0/transaction/value", "z", 1 << 20),
        ("/transactions/0/receipt/logs", "z", 1 << 20),
        ("/historical_states/0/1/accounts", "z", 1 << 20),
    ] {
        let mut dump = dump.clone();
        *dump.pointer_mut(place).expect(place) = "$WRONG".into();
        let text = dump.to_string().replace("$WRONG", &unit.repeat(count));
        fs::write(dir.path().join("wrong.json"), text).unwrap();
        let flags = ["--nodes=1", "--port=0", "--load-state=wrong.json"];
        let program = Program::start_through(&within(SMALL), dir.path(), flags, &[]);
        let ended = program.ended().await;
        assert!(ended.stderr.len() < 1_000, "{place}: {:.300}", ended.stderr);
        assert_refused(&ended, 1, &["wrong.json"]);
    }
}

#[tokio::test]
async fn no_deep_trace_ends_the_node() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let (hash, mut dump) = dump_with_transfer(dir.path()).await;
    dump["historical_states"].take();
    let call = dump["transactions"][0]["info"]["traces"][0]["trace"].take();
    let mut load = async |depths: &mut dyn Iterator<Item = usize>| {
        let calls = depths.map(|depth| {
            let mut call = call.clone();
            call["depth"] = depth.into();
            json!({"trace": call})
        });
        dump["transactions"][0]["info"]["traces"] = calls.collect();
        fs::write(dir.path().join("deep.json"), dump.to_string()).unwrap();
        Running::start_through(&within(SMALL), dir.path(), 1, &["--load-state=deep.json"]).await
    };
    let trace = async |node: &mut Connection| {
        let frames = node.call("trace_transaction", json!([hash])).await;
        assert_eq!(node.ask("eth_blockNumber", json!([])).await, "0x1");
        frames.map(|frames| frames.as_array().unwrap().len())
    };

    let mut deepest = load(&mut (0..=1_025)).await;
    assert_eq!(trace(&mut deepest.nodes[0]).await.unwrap(), 1_026);

    // No EVM makes this trace, so the load leaves it out.
    let mut impossible = load(&mut (0..20_000)).await;
    let frames = trace(&mut impossible.nodes[0]).await;
    assert!(!matches!(frames, Ok(2..)), "{frames:?}");

    // Each of these frames has a path of two kilobytes.
    let mut wide = load(&mut (0..1_024).chain(std::iter::repeat_n(1_024, 60_000))).await;
    let refused = trace(&mut wide.nodes[0]).await.unwrap_err();
    assert!(refused.to_string().contains("trace too large"), "{refused}");
    let flat = json!([hash, {"tracer": "flatCallTracer"}]);
    let refused = wide.nodes[0].call("debug_traceTransaction", flat).await;
    let refused = refused.map(drop).unwrap_err().to_string();
    assert!(refused.contains("too little free memory"), "{refused}");
}
