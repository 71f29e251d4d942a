#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    Limits, context::call::RpcResult, methods::table::methods, protocol::format::Json,
    testing::context,
};
use allocation_counter::measure;
use praline_replica::testing::TestCluster;
use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Instant,
};

/// Returns an endpoint with one more method.
fn serving(limits: Limits, name: &'static str, method: &'static Method) -> (TestCluster, Endpoint) {
    let (cluster, context) = context(limits);
    let mut endpoint = Endpoint::new(context);
    let mut methods = endpoint.methods.clone();
    methods.insert(name, method);
    endpoint.methods = Box::leak(Box::new(methods));
    (cluster, endpoint)
}

async fn respond(endpoint: &Endpoint, message: &str) -> String {
    let response = endpoint
        .dispatch(message.as_bytes(), &Caller::local(endpoint.context()))
        .await
        .unwrap();
    String::from_utf8(response.into_text()).unwrap()
}

#[tokio::test]
async fn ids_are_returned_unchanged() {
    let (_cluster, context) = context(Limits::default());
    let endpoint = Endpoint::new(context);
    for id in [
        "null",
        "-7",
        "1.50",
        "1e3",
        r#""a\u0062""#,
        "123456789012345678901",
    ] {
        let message = format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"eth_chainId"}}"#);
        let expected = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":"0x7a69"}}"#);
        assert_eq!(respond(&endpoint, &message).await, expected);
    }
}

async fn panicking(_: Call) -> RpcResult {
    assert_eq!(1, 2, "on purpose");
    Err(RpcError::internal("it did not panic"))
}

static PANICS: &[Method] = methods![read "test_panic" => panicking;];

#[tokio::test]
async fn a_panic_fails_its_own_call_alone() {
    let (_cluster, endpoint) = serving(Limits::default(), "test_panic", &PANICS[0]);
    let batch = r#"[{"id":1,"method":"test_panic"},{"id":2,"method":"net_listening"}]"#;
    assert_eq!(
        respond(&endpoint, batch).await,
        r#"[{"jsonrpc":"2.0","id":1,"error":{"code":-32603,"message":"the method failed inside the node"}},{"jsonrpc":"2.0","id":2,"result":true}]"#
    );
}

/// The number of running `test_counted` calls.
static RUNNING: AtomicUsize = AtomicUsize::new(0);
/// The peak of that number.
static MOST: AtomicUsize = AtomicUsize::new(0);

async fn counted(_: Call) -> RpcResult {
    let running = RUNNING.fetch_add(1, Ordering::SeqCst) + 1;
    MOST.fetch_max(running, Ordering::SeqCst);
    tokio::task::yield_now().await;
    RUNNING.fetch_sub(1, Ordering::SeqCst);
    Ok(Json::bool(true))
}

static COUNTED: &[Method] = methods![read "test_counted" => counted;];

#[tokio::test]
async fn batches_share_a_limit_of_concurrent_calls_and_all_make_progress() {
    let limits = Limits {
        extra_calls: 3,
        ..Limits::default()
    };
    let (_cluster, endpoint) = serving(limits, "test_counted", &COUNTED[0]);
    let calls = vec![r#"{"id":1,"method":"test_counted"}"#; 50].join(",");
    let batch = format!("[{calls}]");
    let batches = (0..4).map(|_| respond(&endpoint, &batch));
    for responses in future::join_all(batches).await {
        assert_eq!(responses.matches(r#""result":true"#).count(), 50);
    }
    // One call of each batch, and three more.
    assert_eq!(MOST.load(Ordering::SeqCst), 7);
}

async fn heavy(_: Call) -> RpcResult {
    let begun = Instant::now();
    while begun.elapsed() <= VERY_SHORT {
        std::hint::spin_loop();
    }
    Ok(Json::bool(true))
}

static HEAVY: &[Method] = methods![read "test_heavy" => heavy;];

/// Without yielding, batches of immediately ready reads would block the server's threads for minutes.
#[tokio::test]
async fn other_tasks_run_between_the_heavy_calls_of_a_batch() {
    let (_cluster, endpoint) = serving(Limits::default(), "test_heavy", &HEAVY[0]);
    let calls = vec![r#"{"id":1,"method":"test_heavy"}"#; 50].join(",");
    let batch = format!("[{calls}]");
    let mut pending = Box::pin(respond(&endpoint, &batch));
    let mut pauses = 0;
    let responses = loop {
        match pending.as_mut().now_or_never() {
            Some(responses) => break responses,
            None => pauses += 1,
        }
    };
    assert_eq!(responses.matches(r#""result":true"#).count(), 50);
    // A batch yields at least once every two calls.
    assert!(pauses >= 25, "{pauses}");
}

async fn waiting(_: Call) -> RpcResult {
    future::pending().await
}

static WAITING: &[Method] = methods![send "test_waiting" => waiting;];

/// A web page can keep thousands of batches waiting.
#[tokio::test]
async fn calls_behind_one_that_waits_take_little_memory() {
    let (_cluster, endpoint) = serving(Limits::default(), "test_waiting", &WAITING[0]);
    let more = ",1".repeat(7_900);
    let batch = format!(r#"[{{"id":1,"method":"test_waiting"}}{more}]"#);
    let caller = Caller::local(endpoint.context());
    let mut pending = Box::pin(endpoint.dispatch(batch.as_bytes(), &caller));
    let used = measure(|| assert!(pending.as_mut().now_or_never().is_none()));
    // 16 bytes for each call.
    assert!(used.bytes_current < 200_000, "{used:?}");
}

#[tokio::test]
async fn a_response_beyond_the_limit_is_an_error_that_names_it() {
    let limits = Limits {
        response_bytes: 64,
        ..Limits::default()
    };
    let (_cluster, context) = context(limits);
    let endpoint = Endpoint::new(context);
    assert_eq!(
        respond(&endpoint, r#"{"id":-1,"method":"eth_accounts"}"#).await,
        r#"{"jsonrpc":"2.0","id":-1,"error":{"code":-32000,"message":"response too large: more than 64 bytes (`server.response_bytes_max`); ask for less at once"}}"#
    );
}

#[tokio::test]
async fn a_batch_that_grows_too_large_keeps_its_ids() {
    let limits = Limits {
        response_bytes: 3_000,
        ..Limits::default()
    };
    let (_cluster, context) = context(limits);
    let endpoint = Endpoint::new(context);
    let mut calls: Vec<_> = (1..=5)
        .map(|id| {
            format!(r#"{{"id":{id},"method":"eth_getBlockByNumber","params":["0x0",false]}}"#)
        })
        .collect();
    // A write's short result must not be replaced with an error, which would save no memory.
    calls.extend(vec![r#"{"id":6,"method":"evm_snapshot"}"#.to_owned(); 75]);
    let responses = respond(&endpoint, &format!("[{}]", calls.join(","))).await;
    let responses: Vec<serde_json::Value> = serde_json::from_str(&responses).unwrap();
    assert!(
        responses[..5]
            .iter()
            .any(|response| response["result"].is_object())
    );
    assert!(
        responses[5..]
            .iter()
            .all(|response| response["result"].is_string())
    );
    assert_eq!(responses[4]["id"], 5);
    assert_eq!(responses[4]["error"]["code"], -32000);
}

#[tokio::test]
async fn calls_behind_the_limit_of_a_batch_are_not_read() {
    let limits = Limits {
        batch_calls: 2,
        ..Limits::default()
    };
    let (_cluster, context) = context(limits);
    let endpoint = Endpoint::new(context);
    for (batch, expected) in [
        ("[1,1,1,nonsense", "batch too large: more than 2 calls"),
        ("[]", "empty batch"),
    ] {
        let response = respond(&endpoint, batch).await;
        assert!(response.contains(expected), "{response}");
    }
    assert!(respond(&endpoint, "[1,1] 1").await.contains("-32700"));
    assert!(respond(&endpoint, "[1,").await.contains("-32700"));
}

#[tokio::test]
async fn a_batch_ends_with_its_time() {
    let limits = Limits {
        run: Duration::ZERO,
        ..Limits::default()
    };
    let (_cluster, context) = context(limits);
    let endpoint = Endpoint::new(context);
    let calls = vec![r#"{"id":7,"method":"eth_chainId"}"#; 2_000];
    let responses = respond(&endpoint, &format!("[{}]", calls.join(","))).await;
    let responses: Vec<serde_json::Value> = serde_json::from_str(&responses).unwrap();
    assert_eq!(responses.len(), 2_000);
    assert_eq!(responses[1_999]["id"], 7);
    assert_eq!(responses[1_999]["error"]["code"], -32000);
}

#[tokio::test]
async fn a_long_id_is_not_repeated() {
    let (_cluster, context) = context(Limits::default());
    let call = format!(r#"{{"id":"{}","method":"eth_chainId"}}"#, "a".repeat(2000));
    let refusal = respond(&Endpoint::new(context), &call).await;
    assert!(
        refusal.contains("-32600") && refusal.len() < 200,
        "{refusal}"
    );
}

#[tokio::test]
async fn a_batch_without_memory_for_its_refusals_is_refused_as_a_whole() {
    let (_cluster, context) = context(Limits::default());
    let budget = Caller::local(&context).quota.responses.clone();
    let _unread = budget.reserve(budget.limit()).unwrap();
    let endpoint = Endpoint::new(context);
    let batch = |count| {
        format!(
            "[{}]",
            vec![r#"{"id":1,"method":"eth_chainId"}"#; count].join(",")
        )
    };
    let refusal = respond(&endpoint, &batch(10_000)).await;
    assert!(
        refusal.contains("-32005") && refusal.len() < 256,
        "{refusal}"
    );
    let responses = respond(&endpoint, &batch(100)).await;
    assert_eq!(responses.matches("0x7a69").count(), 100);
}
