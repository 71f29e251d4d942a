//! Tests limits: no client can block others, and abandoned work ends.

use crate::{CallGas, Limits, Origins, testing::Servers};
use futures::{
    SinkExt as _, StreamExt,
    stream::{FuturesUnordered, select_all},
};
use serde_json::{Value, json};
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tokio_tungstenite::{
    client_async,
    tungstenite::{Message, client::IntoClientRequest as _, protocol::frame::coding::CloseCode},
};

const PATIENCE: Duration = Duration::from_mins(1);
const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";
/// `JUMPDEST PUSH0 JUMP`: loops until it runs out of gas.
const ENDLESS: &str = "0x5b5f56";
/// `PUSH3 2,000,000 PUSH0 RETURN`.
const LONG_RESPONSE: &str = "0x621e84805ff3";
const CALL: &str = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;

fn call(code: &str) -> Value {
    json!([{"to": CONTRACT}, "latest", {CONTRACT: {"code": code}}])
}

fn request(method: &str, params: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
}

/// A call that runs until its client disconnects.
pub(super) fn endless() -> String {
    request("eth_call", &call(ENDLESS))
}

/// Pads a call with spaces.
fn padded(call: &str, spaces: usize) -> String {
    format!("{call}{}", " ".repeat(spaces))
}

async fn serves_a_large_request(servers: &Servers) {
    let large = padded(CALL, 500_000);
    let response = timeout(PATIENCE, servers.post(1, &large)).await.unwrap();
    assert!(response.contains("0x7a69"));
}

fn post(body: &str) -> String {
    let length = body.len();
    format!("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n{body}")
}

/// Unlimited gas, so that a run ends only if it is cancelled.
pub(super) fn endless_gas() -> Limits {
    Limits {
        evm_runs: 2,
        call_gas: CallGas {
            least: u64::MAX,
            is_fixed: true,
            ..CallGas::default()
        },
        ..Limits::default()
    }
}

async fn served(servers: &Servers) {
    let short_call = servers.call(1, "eth_call", call("0x"));
    assert_eq!(timeout(PATIENCE, short_call).await.unwrap(), "0x");
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_whose_clients_have_left_end() {
    let servers = Servers::with(endless_gas()).await;
    let many = json!([[{"transactions": [{"to": CONTRACT}]}], {}, {CONTRACT: {"code": ENDLESS}}]);
    let simulated = json!([{"blockStateCalls": [
        {"stateOverrides": {CONTRACT: {"code": ENDLESS}}, "calls": [{"to": CONTRACT}]}
    ]}]);
    for (method, params) in [
        ("eth_call", call(ENDLESS)),
        ("eth_estimateGas", call(ENDLESS)),
        ("eth_createAccessList", call(ENDLESS)),
        ("eth_callMany", many),
        ("eth_simulateV1", simulated),
    ] {
        for _ in 0..3 {
            let mut client = servers.connect(1).await;
            let sent = post(&request(method, &params));
            client.write_all(sent.as_bytes()).await.unwrap();
            // The call is running or waiting.
            let silence = timeout(Duration::from_millis(20), client.read_u8()).await;
            assert!(silence.is_err(), "{method} ended");
        }
        served(&servers).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_of_heavy_calls_does_not_delay_others() {
    let servers = Servers::with(endless_gas()).await;
    let batch = vec![request("eth_call", &call(ENDLESS)); 250].join(",");
    let mut greedy = servers.connect(1).await;
    let sent = post(&format!("[{batch}]"));
    greedy.write_all(sent.as_bytes()).await.unwrap();
    for _ in 0..5 {
        served(&servers).await;
    }
    drop(greedy);
}

/// Starts servers as `--allow-origin '*'` does.
async fn open_to_any_page(limits: Limits) -> Servers {
    Servers::configured(|config, _| {
        config.settings.limits = limits.clone();
        config.origins = Origins::Any;
    })
    .await
}

/// Sends calls from pages of other sites, each once the previous one is running or queued. Returns their connections.
async fn call_from_pages(servers: &Servers, count: usize, body: &str) -> Vec<TcpStream> {
    let mut pages = Vec::new();
    for number in 0..count {
        let mut page = servers.connect(1).await;
        let origin = format!("host: x\r\norigin: https://{number}.evil.example");
        let sent = post(body).replace("host: x", &origin);
        page.write_all(sent.as_bytes()).await.unwrap();
        pages.push(page);
        servers.wait_for_calls(pages.len()).await;
    }
    pages
}

/// A page can open many connections, and under many names.
#[tokio::test(flavor = "multi_thread")]
async fn pages_of_other_sites_leave_half_of_the_threads_to_others() {
    let servers = open_to_any_page(endless_gas()).await;
    let pages = call_from_pages(&servers, 4, &endless()).await;
    for _ in 0..5 {
        // Unlike a short call, an estimate always runs on a blocking thread.
        let estimate = servers.call(1, "eth_estimateGas", call("0x"));
        assert_eq!(timeout(PATIENCE, estimate).await.unwrap(), "0x5208");
    }
    drop(pages);
}

/// Starts servers that allow four filters, and returns them with a batch that creates ten.
async fn four_filters_and_a_batch_of_ten() -> (Servers, String) {
    let limits = Limits {
        filters: 4,
        ..Limits::default()
    };
    let servers = open_to_any_page(limits).await;
    let create = request("eth_newBlockFilter", &json!([]));
    (servers, format!("[{}]", vec![create; 10].join(",")))
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_of_other_sites_leave_filters_to_others() {
    let (servers, batch) = four_filters_and_a_batch_of_ten().await;
    let head = "host: x\r\nconnection: close\r\norigin: https://evil.example";
    let sent = post(&batch).replace("host: x", head);
    let (_, _, responses) = servers.http(1, &sent).await;
    assert_eq!(responses.matches(r#""result""#).count(), 1, "{responses}");
    for _ in 0..4 {
        servers.call(1, "eth_newBlockFilter", json!([])).await;
    }
}

/// The filter limit reveals a client's group, which also determines its threads and memory.
#[tokio::test(flavor = "multi_thread")]
async fn clients_of_a_proxy_on_this_machine_have_the_share_of_other_machines() {
    for (node, origin) in [(1, ""), (2, "\r\norigin: http://localhost")] {
        let (servers, batch) = four_filters_and_a_batch_of_ten().await;
        let head = format!("host: x\r\nconnection: close\r\nx-forwarded-for: 203.0.113.7{origin}");
        let sent = post(&batch).replace("host: x", &head);
        let (_, _, responses) = servers.http(node, &sent).await;
        assert_eq!(responses.matches(r#""result""#).count(), 2, "{responses}");
    }
    let (servers, batch) = four_filters_and_a_batch_of_ten().await;
    let mut opening = "ws://localhost/".into_client_request().unwrap();
    let client = "203.0.113.7".parse().unwrap();
    opening.headers_mut().insert("x-forwarded-for", client);
    let stream = servers.connect(3).await;
    let (mut socket, _) = client_async(opening, stream).await.unwrap();
    socket.send(Message::text(&batch)).await.unwrap();
    let responses = socket.next().await.unwrap().unwrap().into_text().unwrap();
    assert_eq!(responses.matches(r#""result""#).count(), 2, "{responses}");
    let responses = servers.post(3, &batch).await;
    assert_eq!(responses.matches(r#""result""#).count(), 4, "{responses}");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_permit_messages_of_a_websocket_run_one_after_another() {
    let limits = Limits {
        extra_calls: 0,
        run: Duration::from_secs(1),
        ..endless_gas()
    };
    let servers = Servers::with(limits).await;
    let mut socket = servers.websocket(1).await;
    for message in [endless().as_str(), CALL, CALL] {
        socket.send(Message::text(message)).await.unwrap();
    }
    for expected in ["execution aborted", "0x7a69", "0x7a69"] {
        let response = timeout(PATIENCE, socket.next()).await.unwrap();
        let response = response.unwrap().unwrap();
        assert!(response.to_text().unwrap().contains(expected), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_websockets_are_evicted_and_those_with_a_subscription_stay() {
    let limits = Limits {
        connections: 4,
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let mut subscribed = servers.websocket(1).await;
    let subscribe = request("eth_subscribe", &json!(["newHeads"]));
    subscribed.send(Message::text(subscribe)).await.unwrap();
    subscribed.next().await.unwrap().unwrap();
    let mut idle = Vec::new();
    for _ in 0..12 {
        idle.push(timeout(PATIENCE, servers.websocket(1)).await.unwrap());
    }
    let response = timeout(PATIENCE, servers.post(1, CALL)).await.unwrap();
    assert!(response.contains("0x7a69"));
    servers.call(2, "evm_mine", json!([])).await;
    let event = timeout(PATIENCE, subscribed.next()).await.unwrap();
    assert!(
        event
            .unwrap()
            .unwrap()
            .to_text()
            .unwrap()
            .contains("eth_subscription")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn subscribers_are_evicted_if_no_other_connection_is_idle() {
    let limits = Limits {
        connections: 4,
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let subscribe = request("eth_subscribe", &json!(["newHeads"]));
    let mut subscribed = Vec::new();
    for _ in 0..4 {
        let mut socket = servers.websocket(1).await;
        socket.send(Message::text(&subscribe)).await.unwrap();
        socket.next().await.unwrap().unwrap();
        subscribed.push(socket);
    }
    let response = timeout(PATIENCE, servers.post(1, CALL)).await.unwrap();
    assert!(response.contains("0x7a69"));
    // A connection becomes idle after its response is sent, so the client cannot know which is the oldest.
    let mut messages = select_all(subscribed);
    let end = timeout(PATIENCE, messages.next()).await.unwrap();
    let has_close_code =
        matches!(&end, Some(Ok(Message::Close(Some(frame)))) if frame.code == CloseCode::Again);
    assert!(has_close_code, "{end:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_is_idle_after_a_failed_upgrade() {
    let limits = Limits {
        connections: 1,
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let mut client = servers.connect(1).await;
    let upgrade = "GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n";
    client.write_all(upgrade.as_bytes()).await.unwrap();
    client.read_u8().await.unwrap();
    served(&servers).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn websockets_of_other_machines_evict_only_each_other() {
    static IS_LOCAL: AtomicBool = AtomicBool::new(true);
    let is_first = |_, _| IS_LOCAL.swap(false, Ordering::SeqCst);
    let servers =
        Servers::for_clients(is_first, |config, _| config.settings.limits.connections = 4).await;
    let mut sockets = Vec::new();
    for _ in 0..8 {
        let mut socket = servers.websocket(1).await;
        socket.send(Message::text(CALL)).await.unwrap();
        socket.next().await.unwrap().unwrap();
        sockets.push(socket);
    }
    let (local, remote) = sockets.split_first_mut().unwrap();
    let mut ends: FuturesUnordered<_> = remote.iter_mut().map(StreamExt::next).collect();
    for _ in 0..4 {
        let end = timeout(PATIENCE, ends.next()).await.unwrap().unwrap();
        assert!(matches!(end, Some(Ok(Message::Close(_)))), "{end:?}");
    }
    local.send(Message::text(CALL)).await.unwrap();
    assert!(local.next().await.unwrap().unwrap().is_text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_filter_is_removed_when_its_changes_are_refused() {
    let limits = Limits {
        response_bytes: 1_000,
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let create = async || json!([servers.call(1, "eth_newBlockFilter", json!([])).await]);
    let filters = [create().await, create().await];
    servers.call(1, "anvil_mine", json!([10])).await;
    let polls = filters
        .each_ref()
        .map(|id| request("eth_getFilterChanges", id));
    // The third call is the earliest poll that can follow the refusal.
    let batch = format!("[{},{1},{1}]", polls[0], polls[1]);
    let responses = servers.post(1, &batch).await;
    assert_eq!(responses.matches("too large").count(), 1, "{responses}");
    assert!(responses.contains("filter not found"), "{responses}");
    assert!(servers.post(1, &polls[0]).await.contains(r#""result":[]"#));
    assert!(
        servers
            .post(2, &polls[1])
            .await
            .contains("filter not found")
    );
}

/// Reads the remaining bytes, and returns whether the server has closed the connection.
async fn is_closed(mut client: TcpStream) -> bool {
    let mut part = vec![0; 1 << 20];
    timeout(PATIENCE, async {
        while client.read(&mut part).await.is_ok_and(|read| read > 0) {}
    })
    .await
    .is_ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn unread_responses_are_bounded_and_dropped() {
    let limits = Limits {
        response_bytes: 17_000_000,
        answer_bytes: 17_000_000,
        send: Duration::from_secs(1),
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let long = request("eth_call", &call(LONG_RESPONSE));
    let batch = format!("[{}]", vec![long.clone(); 4].join(","));
    let mut unread = servers.connect(1).await;
    unread.write_all(post(&batch).as_bytes()).await.unwrap();
    // Once the head of the response arrives, the whole body is in the server's memory.
    unread.readable().await.unwrap();
    let (code, message) = servers.error(1, "eth_call", call(LONG_RESPONSE)).await;
    assert_eq!(code, -32005, "{message}");
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert!(is_closed(unread).await);
    let served = servers.call(1, "eth_call", call(LONG_RESPONSE)).await;
    assert_eq!(served.as_str().unwrap().len(), 4_000_002);
}

/// Sends `count` padded calls, each without its last byte.
async fn unfinished(servers: &Servers, count: usize) -> Vec<TcpStream> {
    let whole = post(&padded(CALL, 900_000));
    let mut clients = Vec::new();
    for _ in 0..count {
        let mut client = servers.connect(1).await;
        let begun = &whole.as_bytes()[..whole.len() - 1];
        client.write_all(begun).await.unwrap();
        clients.push(client);
    }
    clients
}

fn for_one_large_body() -> Limits {
    Limits {
        request_bytes: 1_000_000,
        incoming_bytes: 1_000_000,
        ..Limits::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bodies_that_never_end_are_dropped_for_a_new_one() {
    let servers = Servers::with(for_one_large_body()).await;
    let stuck = unfinished(&servers, 3).await;
    // Small requests do not wait; a large one waits for memory.
    assert!(servers.post(1, CALL).await.contains("0x7a69"));
    serves_a_large_request(&servers).await;
    drop(stuck);
}

/// A request keeps its memory until its response is ready.
#[tokio::test(flavor = "multi_thread")]
async fn pages_of_other_sites_leave_memory_for_large_requests_to_others() {
    let limits = Limits {
        request_bytes: 1_000_000,
        incoming_bytes: 1_000_000,
        ..endless_gas()
    };
    let servers = open_to_any_page(limits).await;
    let body = padded(&endless(), 900_000);
    // One body fills the budget, and the other takes the exempt permit.
    let pages = call_from_pages(&servers, 2, &body).await;
    serves_a_large_request(&servers).await;
    drop(pages);
}

/// If declared lengths were charged, ten slow clients could block all requests above 16 KB.
#[tokio::test(flavor = "multi_thread")]
async fn announced_bodies_delay_no_other_request_and_can_still_come() {
    let servers = Servers::with(for_one_large_body()).await;
    let large = post(&padded(CALL, 900_000));
    let (begin, rest) = large.split_at(100);
    let mut slow = Vec::new();
    for _ in 0..10 {
        let mut client = servers.connect(1).await;
        client.write_all(begin.as_bytes()).await.unwrap();
        slow.push(client);
    }
    serves_a_large_request(&servers).await;
    for mut client in slow {
        client.write_all(rest.as_bytes()).await.unwrap();
        let mut status = [0; 12];
        let read = timeout(PATIENCE, client.read_exact(&mut status)).await;
        read.unwrap().unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_local_clients_load_a_dump_of_more_than_128_mib() {
    use flate2::{Compression, write::GzEncoder};
    use std::io::Write as _;
    let servers = Servers::start().await;
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let zeros = vec![b' '; 1 << 20];
    for _ in 0..129 {
        encoder.write_all(&zeros).unwrap();
    }
    encoder.write_all(br#"{"accounts":{}}"#).unwrap();
    let dump = alloy::hex::encode_prefixed(encoder.finish().unwrap());
    let refused = &of_another_machine(&servers, "anvil_loadState", json!([dump])).await["error"];
    assert_eq!(refused["code"], -32602);
    assert!(refused.to_string().contains("--load-state"), "{refused}");
    assert_eq!(
        servers.call(1, "anvil_loadState", json!([dump])).await,
        true
    );
}

async fn of_another_machine(servers: &Servers, method: &str, params: Value) -> Value {
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string();
    let headers = "host: x\r\nx-forwarded-for: 192.0.2.1\r\nconnection: close";
    let (_, _, response) = servers
        .http(1, &post(&body).replace("host: x", headers))
        .await;
    serde_json::from_str(&response).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_transactions_of_a_given_block_are_counted_before_they_are_decoded() {
    let servers = Servers::start().await;
    // An empty list as the header, and 50,001 of them as the transactions.
    let block = format!("0xf9c355c0f9c351{}", "c0".repeat(50_001));
    let (code, message) = servers.error(1, "debug_traceBlock", json!([block])).await;
    assert_eq!(code, -32602);
    assert!(message.contains("transactions: 50001"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_local_calls_get_all_gas_of_a_very_large_block() {
    let servers = Servers::with(Limits::default()).await;
    servers
        .call(1, "evm_setBlockGasLimit", json!([4_000_000_000_u64]))
        .await;
    servers.call(1, "evm_mine", json!([])).await;
    // Returns GAS, in units of 100 million.
    let units = call("0x6305f5e1005a045f5260205ff3");
    let of_others = of_another_machine(&servers, "eth_call", units.clone()).await;
    assert_eq!(of_others["result"], format!("{:#066x}", 9));
    assert_eq!(
        servers.call(1, "eth_call", units).await,
        format!("{:#066x}", 39)
    );
}
