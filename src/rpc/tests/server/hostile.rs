//! Tests malicious requests.

use crate::testing::Servers;
use alloy::primitives::hex;
use flate2::{Compression, write::GzEncoder};
use serde_json::{Value, json};
use std::{io::Write as _, time::Duration};

/// A parser or signer that recurses over the data would overflow its stack, which aborts the process.
#[tokio::test(flavor = "multi_thread")]
async fn data_that_nests_or_doubles_without_end_is_refused_and_the_node_lives() {
    let servers = Servers::start().await;
    let account = servers.account(0);
    let typed = |types: Value| {
        let data = json!({"types": types, "primaryType": "T0", "domain": {}, "message": {"a": []}});
        ("eth_signTypedData_v4", json!([account, data]).to_string())
    };
    let chain = |levels: usize, names: &[&str]| -> Value {
        let members = |level: usize| -> Value {
            let of = |name| json!({"name": name, "type": format!("T{}", level + 1)});
            names.iter().map(of).collect()
        };
        let types = (0..levels).map(|level| (format!("T{level}"), members(level)));
        Value::Object(types.collect())
    };
    let many = |open: &str, close: &str| format!("{}{}", open.repeat(20_000), close.repeat(20_000));
    let dimensions = format!("uint256{}", "[]".repeat(40_000));
    let mux = many(r#"{"muxTracer":"#, "}").replace(":}", ":{}}");
    let calls = [
        typed(json!({"T0": [{"name": "a", "type": dimensions}]})),
        typed(json!({"T0": [{"name": "a", "type": many("(", ")")}]})),
        typed(chain(20_000, &["a"])),
        typed(chain(40, &["a", "b"])),
        (
            "eth_getLogs",
            format!(r#"[{{"topics":{}}}]"#, many("[", "]")),
        ),
        (
            "eth_newFilter",
            format!(r#"[{{"topics":{}}}]"#, many("[", "]")),
        ),
        (
            "debug_traceCall",
            format!(r#"[{{}},"latest",{{"tracer":"muxTracer","tracerConfig":{mux}}}]"#),
        ),
    ];
    for (method, params) in calls {
        let call = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{params}}}"#);
        let response: Value = serde_json::from_str(&servers.post(1, &call).await).unwrap();
        let shown = &params[..params.len().min(100)];
        assert_eq!(
            response["error"]["code"], -32602,
            "{method} {shown}: {response}"
        );
    }
    assert_eq!(servers.call(1, "eth_chainId", json!([])).await, "0x7a69");
}

/// Every malformed request gets an error.
#[tokio::test(flavor = "multi_thread")]
async fn broken_requests_of_any_depth_and_size_get_a_response() {
    let servers = Servers::start().await;
    let call = |params: &str| {
        format!(r#"{{"jsonrpc":"2.0","id":1,"method":"eth_getBalance","params":{params}}}"#)
    };
    let digits = "9".repeat(1_000_000);
    for (body, code) in [
        ("[".repeat(1_000_000), -32700),
        (r#"{"a":"#.repeat(1_000_000), -32700),
        (call(&"[".repeat(1_000_000)), -32700),
        (call(&format!("[{digits}]")), -32602),
        (call(&format!(r#"["{digits}"]"#)), -32602),
        (call("[]").replace("\"id\":1", "\"id\":1,\"id\":2"), -32600),
        (call("[]").replace("\"id\":1", "\"id\":{\"a\":1}"), -32600),
    ] {
        let response: Value = serde_json::from_str(&servers.post(1, &body).await).unwrap();
        let shown = &body[..body.len().min(100)];
        assert_eq!(response["error"]["code"], code, "{shown}: {response}");
    }
    assert_eq!(servers.call(1, "eth_chainId", json!([])).await, "0x7a69");
}

fn compressed(text: &str) -> String {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).unwrap();
    hex::encode_prefixed(encoder.finish().unwrap())
}

/// Short texts that take many times their size in memory.
#[tokio::test(flavor = "multi_thread")]
async fn lists_without_content_are_refused_before_they_are_built() {
    let servers = Servers::start().await;
    let nothing = vec!["{}"; 300_000].join(",");
    let dump = format!(r#"{{"accounts":{{}},"blocks":[{{"transactions":[{nothing}]}}]}}"#);
    let calls = [
        (
            "eth_callMany",
            format!(r#"[[{{"transactions":[{nothing}]}}],{{}}]"#),
        ),
        (
            "eth_simulateV1",
            format!(r#"[{{"blockStateCalls":[{{"calls":[{nothing}]}}]}},"latest"]"#),
        ),
        ("anvil_loadState", format!(r#"["{}"]"#, compressed(&dump))),
    ];
    for (method, params) in calls {
        let call = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{params}}}"#);
        let response: Value = serde_json::from_str(&servers.post(1, &call).await).unwrap();
        assert_eq!(response["error"]["code"], -32602, "{method}: {response}");
    }
}

/// `serde_json` parses the string behind its reserved key again, with a new limit of depth, until the stack overflows.
#[tokio::test(flavor = "multi_thread")]
async fn json_inside_of_json_is_not_parsed() {
    let servers = Servers::start().await;
    let inner = json!({"$serde_json::private::RawValue": "[[1]]"});
    let typed = json!({"types": {"EIP712Domain": [], "A": []}, "primaryType": "A", "domain": {}, "message": inner});
    let options = json!({"tracer": "{}", "tracerConfig": inner});
    let account = servers.account(0);
    for (method, params) in [
        ("eth_signTypedData_v4", json!([account, typed])),
        ("eth_signTypedData_v4", json!([account, typed.to_string()])),
        ("debug_traceCall", json!([{}, "latest", options])),
    ] {
        let (_, message) = servers.error(1, method, params).await;
        assert!(message.contains("too many values"), "{method}: {message}");
    }
}

/// Each checkpoint stores the pool of every snapshot.
#[tokio::test(flavor = "multi_thread")]
async fn snapshots_of_a_large_pool_have_a_limit() {
    let servers = Servers::start().await;
    servers.call(1, "evm_setAutomine", json!([false])).await;
    let data = format!("0x{}", "00".repeat(1_600_000));
    for nonce in 0..7 {
        let transaction = json!({
            "from": servers.account(0), "to": servers.account(1),
            "gas": "0xffffff", "data": data, "nonce": format!("{nonce:#x}"),
        });
        servers
            .call(1, "eth_sendTransaction", json!([transaction]))
            .await;
    }
    let mut taken = 0;
    let refusal = loop {
        let call = r#"{"jsonrpc":"2.0","id":1,"method":"evm_snapshot","params":[]}"#;
        let response: Value = serde_json::from_str(&servers.post(1, call).await).unwrap();
        if response["error"].is_object() {
            break response;
        }
        taken += 1;
        assert!(taken < 100);
    };
    assert!(taken > 10, "{refusal}");
    let message = refusal["error"]["message"].as_str().unwrap();
    assert!(message.contains("wait in snapshots"), "{message}");
    // Without the transactions there is room again.
    servers
        .call(1, "anvil_dropAllTransactions", json!([]))
        .await;
    servers.call(1, "evm_snapshot", json!([])).await;
}

/// A client that asks to mine years of blocks and disconnects does not hold up the others.
#[tokio::test(flavor = "multi_thread")]
async fn mining_ends_with_its_client() {
    let servers = Servers::start().await;
    let mine = r#"{"jsonrpc":"2.0","id":1,"method":"anvil_mine","params":["0x100000"]}"#;
    let left = tokio::time::timeout(Duration::from_millis(200), servers.post(1, mine)).await;
    assert!(left.is_err());
    let payment = json!({"from": servers.account(0), "to": servers.account(1)});
    servers
        .call(1, "eth_sendTransaction", json!([payment]))
        .await;
    let head = servers.call(1, "eth_blockNumber", json!([])).await;
    let head = u64::from_str_radix(&head.as_str().unwrap()[2..], 16).unwrap();
    assert!(head < 0x10_0000, "{head}");
}

/// Many short lists in a long one.
#[tokio::test(flavor = "multi_thread")]
async fn nested_lists_share_their_room() {
    let servers = Servers::start().await;
    let bundle = format!(r#"{{"transactions":[{}]}}"#, vec!["{}"; 120].join(","));
    for (count, is_refused) in [(1, false), (2_000, true)] {
        let bundles = vec![bundle.as_str(); count].join(",");
        let call = format!(
            r#"{{"jsonrpc":"2.0","id":1,"method":"eth_callMany","params":[[{bundles}],{{}}]}}"#
        );
        let response: Value = serde_json::from_str(&servers.post(1, &call).await).unwrap();
        let message = response["error"]["message"].as_str().unwrap_or_default();
        assert_eq!(
            message.contains("`server.list_bytes_max`"),
            is_refused,
            "{count}: {message}"
        );
    }
}
