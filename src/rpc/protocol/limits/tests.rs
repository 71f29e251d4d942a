//! Compares the table of limits with the manual and with the errors. `PRALINE_REWRITE=1` writes the manual's table.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{Listen, ServerConfig, testing::Servers};
use alloy::primitives::Address;
use serde_json::{Value, json};
use std::{fs, path::Path};

const BEGIN: &str = "<!-- limits table: begin -->";
const END: &str = "<!-- limits table: end -->";
/// The sections of the manual. The comment of each limit begins with one of them.
const HEADINGS: [&str; 12] = [
    "Requests and responses",
    "Connections and concurrency",
    "Calls, simulations and proofs",
    "Transactions and the pool",
    "Signing",
    "Traces and debugging",
    "Logs, filters and subscriptions",
    "Mining and cheats",
    "Dumps",
    "Forks",
    "Branches and chaos URLs",
    "Tokens and stored values",
];

fn shown(limit: Limit) -> String {
    if limit.value == Limit::NONE {
        return "none".to_owned();
    }
    if limit.key.ends_with("bytes_max") {
        return match limit.value >> 10 {
            kib @ ..1_024 => format!("{kib} KiB"),
            kib if kib.is_multiple_of(1 << 20) => format!("{} GiB", kib >> 20),
            kib => format!("{} MiB", kib >> 10),
        };
    }
    let mut digits = limit.value.to_string();
    for at in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(at, ',');
    }
    if limit.key.ends_with("_seconds") {
        digits.push_str(" s");
    }
    digits
}

#[test]
fn the_manual_lists_each_limit() {
    let limits = Limits {
        evm_runs: EVM_RUNS_MIN,
        ..Limits::default()
    };
    let mut sections = HEADINGS.map(|heading| (heading, String::new()));
    for (comment, of_groups) in limits.rows() {
        let key = of_groups[0].key;
        let (heading, what) = comment.trim().split_once(": ").unwrap_or_default();
        let section = sections.iter_mut().find(|(known, _)| *known == heading);
        let (_, rows) = section.unwrap_or_else(|| {
            panic!("begin the comment of `{key}` with one of {HEADINGS:?} and a colon")
        });
        let values = of_groups.map(shown);
        let values = if values.iter().all(|value| *value == values[0]) {
            &values[..1]
        } else {
            &values[..]
        };
        let (what, values) = (what.trim_end_matches('.'), values.join(" / "));
        rows.extend(["| ", what, " | `", key, "` | ", &values, " |\n"]);
    }
    let mut table = format!("{BEGIN}\n");
    for (heading, rows) in &sections {
        let titles = "\n\n| limit | key | default |\n| --- | --- | --: |\n";
        table.extend(["## ", heading, titles, rows, "\n"]);
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/limits.md");
    let mut page = fs::read_to_string(&path).unwrap();
    let range = page.find(BEGIN).unwrap()..page.find(END).unwrap();
    if std::env::var_os("PRALINE_REWRITE").is_some() {
        page.replace_range(range, &table);
        return fs::write(&path, page).unwrap();
    }
    assert_eq!(page[range], table, "`PRALINE_REWRITE=1` writes it");
}

fn limits_of(keys: Value) -> Limits {
    let config: ServerConfig = serde_json::from_value(keys).unwrap();
    let listen = Listen::Address(([127, 0, 0, 1], 0).into());
    config.serve_on(listen, []).settings.limits
}

#[test]
fn each_key_sets_its_own_limit_and_no_other() {
    assert_eq!(limits_of(json!({})), Limits::default());
    let defaults = Limits::default().rows();
    for (_, [_, changed, _]) in &defaults {
        let rows = limits_of(json!({changed.key: 7_777_760})).rows();
        for ((_, [_, new, _]), (_, [_, old, _])) in rows.iter().zip(&defaults) {
            let expected = if new.key == changed.key {
                usize::of(7_777_760 / new.parts)
            } else {
                old.value
            };
            assert_eq!(new.value, expected, "{} after {}", new.key, changed.key);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_names_its_key_with_a_code_that_clients_do_not_retry() {
    let (zero, topic) = (Address::ZERO, format!("{:#066x}", 1));
    let three = |item: Value| json!([item, item, item]);
    let addresses = json!([zero, Address::repeat_byte(1), Address::repeat_byte(2)]);
    let topics = json!([[topic, format!("{:#066x}", 2), format!("{:#066x}", 3)]]);
    let calls = three(json!({"to": zero}));
    for (key, method, params) in [
        (
            "log_alternatives_max",
            "eth_getLogs",
            json!([{"address": addresses}]),
        ),
        (
            "log_alternatives_max",
            "eth_newFilter",
            json!([{"topics": topics}]),
        ),
        (
            "slots_max",
            "eth_getProof",
            json!([zero, three(json!(topic)), "latest"]),
        ),
        (
            "percentiles_max",
            "eth_feeHistory",
            json!([1, "latest", [1, 2, 3]]),
        ),
        (
            "bundle_calls_max",
            "eth_callMany",
            json!([[{"transactions": calls}], {}]),
        ),
        ("response_bytes_max", "eth_accounts", json!([])),
    ] {
        let limits = limits_of(json!({key: 2}));
        let servers = Servers::with(limits).await;
        let call = json!({"id": 1, "method": method, "params": params}).to_string();
        let response: Value = serde_json::from_str(&servers.post(1, &call).await).unwrap();
        let (code, message) = (
            &response["error"]["code"],
            response["error"]["message"].to_string(),
        );
        assert!(message.contains(&format!("`server.{key}`")), "{response}");
        assert!(code == -32602 || code == -32000, "{response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ordinary_work_meets_no_limit() {
    let servers = Servers::start().await;
    // The contract logs once, in its constructor.
    let creation = json!([{"from": servers.account(0), "data": "0x5f5fa0"}]);
    let receipt = servers.call(1, "eth_sendTransactionSync", creation).await;
    let others =
        (0..10_000_u64).map(|index| json!(Address::left_padding_from(&index.to_be_bytes())));
    let mut addresses: Vec<Value> = others.collect();
    for found in [0, 1] {
        let filter = json!([{"fromBlock": "earliest", "address": addresses}]);
        let logs = servers.call(1, "eth_getLogs", filter).await;
        assert_eq!(logs.as_array().unwrap().len(), found);
        addresses.insert(77, receipt["contractAddress"].clone());
    }
    let percentiles: Vec<u32> = (0..=100).collect();
    let fees = json!([1, "latest", percentiles]);
    let fees = servers.call(1, "eth_feeHistory", fees).await;
    assert_eq!(fees["reward"][0].as_array().unwrap().len(), 101);
    let empty = |blocks| json!([{"blockStateCalls": vec![json!({}); blocks]}]);
    let blocks = servers.call(1, "eth_simulateV1", empty(256)).await;
    assert_eq!(blocks.as_array().unwrap().len(), 256);
    let call = json!({"id": 1, "method": "eth_simulateV1", "params": empty(257)});
    assert!(servers.post(1, &call.to_string()).await.contains("-38026"));
}
