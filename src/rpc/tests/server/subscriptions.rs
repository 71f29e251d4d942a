//! Filters, and subscriptions over WebSocket.

use crate::{Limits, testing::Servers};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_tungstenite::{WebSocketStream, tungstenite::Message};

const LOGGER: &str = "0x602a60005260aa60206000a100";
const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";

struct Socket(WebSocketStream<TcpStream>);

impl Socket {
    async fn open(servers: &Servers, node: usize) -> Self {
        Self(servers.websocket(node).await)
    }

    async fn send(&mut self, message: Value) {
        self.0
            .send(Message::text(message.to_string()))
            .await
            .unwrap();
    }

    async fn next(&mut self) -> Value {
        loop {
            let next = tokio::time::timeout(Duration::from_mins(1), self.0.next())
                .await
                .unwrap();
            match next.unwrap().unwrap() {
                Message::Text(text) => return serde_json::from_str(&text).unwrap(),
                Message::Ping(_) | Message::Pong(_) => {}
                other => panic!("{other}"),
            }
        }
    }

    async fn call(&mut self, method: &str, params: Value) -> Value {
        self.send(json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
            .await;
        let mut response = self.next().await;
        assert_eq!(response["id"], 1, "{response}");
        response["result"].take()
    }

    /// The next event of a subscription.
    async fn event(&mut self, subscription: &Value) -> Value {
        let mut message = self.next().await;
        assert_eq!(message["method"], "eth_subscription", "{message}");
        assert_eq!(&message["params"]["subscription"], subscription);
        message["params"]["result"].take()
    }
}

async fn log_something(servers: &Servers, node: usize) -> Value {
    let from = servers.account(0);
    servers
        .call(node, "anvil_setCode", json!([CONTRACT, LOGGER]))
        .await;
    servers
        .call(
            node,
            "eth_sendTransaction",
            json!([{"from": from, "to": CONTRACT}]),
        )
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn receipts_are_sent_for_all_transactions_or_for_named_ones() {
    let servers = Servers::start().await;
    let (mut all, mut named) = (
        Socket::open(&servers, 2).await,
        Socket::open(&servers, 3).await,
    );
    let of_all = all
        .call("eth_subscribe", json!(["transactionReceipts"]))
        .await;
    // An empty block has no notification.
    servers.call(1, "evm_mine", json!([])).await;
    servers.call(1, "evm_setAutomine", json!([false])).await;
    let hashes = [
        log_something(&servers, 1).await,
        log_something(&servers, 1).await,
    ];
    let query = |hash: &Value| json!(["transactionReceipts", {"transactionHashes": [hash]}]);
    assert!(
        named
            .call("eth_subscribe", query(&json!("0x12")))
            .await
            .is_null()
    );
    let of_named = named.call("eth_subscribe", query(&hashes[1])).await;
    servers.call(1, "evm_mine", json!([])).await;
    let receipts = servers
        .call(1, "eth_getBlockReceipts", json!(["latest"]))
        .await;
    assert_eq!(receipts[1]["transactionHash"], hashes[1]);
    assert_eq!(all.event(&of_all).await, receipts);
    assert_eq!(named.event(&of_named).await, json!([receipts[1]]));
}

#[tokio::test(flavor = "multi_thread")]
async fn filters_have_all_acknowledged_events() {
    let servers = Servers::start().await;
    let blocks = servers.call(2, "eth_newBlockFilter", json!([])).await;
    let logs = servers
        .call(2, "eth_newFilter", json!([{"address": CONTRACT}]))
        .await;
    let pending = servers
        .call(2, "eth_newPendingTransactionFilter", json!([]))
        .await;
    let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
    let hash = log_something(&servers, 2).await;
    assert_eq!(
        servers
            .call(2, "eth_getFilterChanges", json!([pending]))
            .await,
        json!([hash])
    );
    let head = servers
        .call(2, "eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(
        servers
            .call(2, "eth_getFilterChanges", json!([blocks]))
            .await,
        json!([head["hash"]])
    );
    let found = servers.call(2, "eth_getFilterChanges", json!([logs])).await;
    let receipt = servers
        .call(2, "eth_getTransactionReceipt", json!([hash]))
        .await;
    assert_eq!(found, receipt["logs"]);
    assert_eq!(
        servers.call(2, "eth_getFilterLogs", json!([logs])).await,
        receipt["logs"]
    );
    assert_eq!(
        servers.call(2, "eth_getFilterChanges", json!([logs])).await,
        json!([])
    );
    servers.call(2, "evm_revert", json!([snapshot])).await;
    let removed = servers.call(2, "eth_getFilterChanges", json!([logs])).await;
    assert_eq!(
        (&removed[0]["removed"], &removed[0]["transactionHash"]),
        (&json!(true), &hash)
    );
    assert_eq!(
        servers.call(2, "eth_uninstallFilter", json!([logs])).await,
        true
    );
    assert_eq!(
        servers
            .error(2, "eth_getFilterChanges", json!([logs]))
            .await,
        (-32000, "filter not found".to_owned())
    );
    assert_eq!(
        servers
            .call(1, "eth_uninstallFilter", json!([blocks]))
            .await,
        true,
        "at another node"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn events_follow_the_response_to_eth_subscribe() {
    let servers = Servers::start().await;
    let mut socket = Socket::open(&servers, 3).await;
    let heads = socket.call("eth_subscribe", json!(["newHeads"])).await;
    servers.call(1, "evm_mine", json!([])).await;
    let head = socket.event(&heads).await;
    let block = servers
        .call(3, "eth_getBlockByNumber", json!(["0x1", false]))
        .await;
    for member in [
        "hash",
        "number",
        "parentHash",
        "timestamp",
        "logsBloom",
        "miner",
        "baseFeePerGas",
    ] {
        assert_eq!(head[member], block[member], "{member}");
    }
    assert_eq!(socket.call("eth_unsubscribe", json!([heads])).await, true);
    assert_eq!(socket.call("eth_unsubscribe", json!([heads])).await, false);
    let logs = socket
        .call("eth_subscribe", json!(["logs", {"address": CONTRACT}]))
        .await;
    let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
    let hash = log_something(&servers, 2).await;
    let log = socket.event(&logs).await;
    assert_eq!(
        (&log["transactionHash"], &log["removed"]),
        (&hash, &json!(false))
    );
    servers.call(2, "evm_revert", json!([snapshot])).await;
    assert_eq!(socket.event(&logs).await["removed"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn pending_transactions_as_hashes_and_in_full() {
    let servers = Servers::start().await;
    let mut hashes = Socket::open(&servers, 1).await;
    let mut whole = Socket::open(&servers, 2).await;
    let by_hash = hashes
        .call("eth_subscribe", json!(["newPendingTransactions"]))
        .await;
    let in_full = whole
        .call("eth_subscribe", json!(["newPendingTransactions", true]))
        .await;
    let hash = log_something(&servers, 3).await;
    assert_eq!(hashes.event(&by_hash).await, hash);
    let tx = whole.event(&in_full).await;
    assert_eq!((&tx["hash"], &tx["blockHash"]), (&hash, &Value::Null));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subscription_announces_a_transaction_when_its_gap_closes() {
    let servers = Servers::start().await;
    servers.call(1, "miner_stop", json!([])).await;
    let mut socket = Socket::open(&servers, 2).await;
    let id = socket
        .call("eth_subscribe", json!(["newPendingTransactions"]))
        .await;
    let send = |nonce: &str| {
        let request = json!([{"from": servers.account(0), "to": CONTRACT, "nonce": nonce}]);
        servers.call(3, "eth_sendTransaction", request)
    };
    let second = send("0x1").await;
    let first = send("0x0").await;
    let third = send("0x2").await;
    for hash in [first, second, third] {
        assert_eq!(socket.event(&id).await, hash);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batched_eth_subscribe_gets_one_response() {
    let servers = Servers::start().await;
    let mut socket = Socket::open(&servers, 1).await;
    socket
        .send(json!([
            {"jsonrpc": "2.0", "id": 7, "method": "eth_subscribe", "params": ["newHeads"]},
            {"jsonrpc": "2.0", "id": 8, "method": "eth_chainId"}
        ]))
        .await;
    let response = socket.next().await;
    assert_eq!(
        (&response[0]["id"], &response[1]["result"]),
        (&json!(7), &json!("0x7a69"))
    );
    servers.call(1, "evm_mine", json!([])).await;
    assert_eq!(socket.event(&response[0]["result"]).await["number"], "0x1");
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_of_one_socket_run_side_by_side() {
    let servers = Servers::start().await;
    let mut socket = Socket::open(&servers, 1).await;
    let (from, calls) = (servers.account(0), 40);
    for id in 0..calls {
        let params = json!([{"from": from, "to": CONTRACT, "value": "0x1", "gas": "0x5208"}]);
        socket.send(json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendTransaction", "params": params})).await;
    }
    let mut seen = Vec::new();
    for _ in 0..calls {
        let response = socket.next().await;
        assert!(response["result"].is_string(), "{response}");
        seen.push(response["id"].as_u64().unwrap());
    }
    seen.sort_unstable();
    assert_eq!(seen, (0..calls).collect::<Vec<_>>());
    assert_eq!(
        servers
            .call(2, "eth_getTransactionCount", json!([from]))
            .await,
        "0x28"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_is_too_large_ends_the_connection() {
    let limits = Limits {
        request_bytes: 1000,
        ..Limits::default()
    };
    let servers = Servers::with(limits).await;
    let mut socket = Socket::open(&servers, 1).await;
    assert_eq!(socket.call("eth_chainId", json!([])).await, "0x7a69");
    socket
        .0
        .send(Message::text(" ".repeat(1001)))
        .await
        .unwrap();
    let end = socket.0.next().await;
    assert!(
        matches!(end, Some(Ok(Message::Close(_)) | Err(_)) | None),
        "{end:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_local_program_need_not_answer_pings() {
    use tokio::io::AsyncReadExt as _;
    let servers =
        Servers::configured(|config, _| config.settings.limits.ping = Duration::from_millis(20))
            .await;
    let mut socket = Socket::open(&servers, 1).await;
    assert_eq!(socket.call("eth_blockNumber", json!([])).await, "0x0");
    // These reads bypass the codec, which would answer.
    for _ in 0..5 {
        assert_eq!(socket.0.get_mut().read_u16().await.unwrap(), 0x8900);
    }
    assert_eq!(socket.call("eth_blockNumber", json!([])).await, "0x0");
}

/// ganache sends the event of a block after the response to its write, but not after a later read.
#[tokio::test]
async fn an_event_precedes_every_read_that_has_seen_its_block() {
    const BLOCKS: u64 = 100;
    let servers =
        Servers::configured(|config, _| config.settings.like = Some(crate::Like::Ganache)).await;
    let mut socket = Socket::open(&servers, 2).await;
    socket.call("eth_subscribe", json!(["newHeads"])).await;
    let mining = async {
        for _ in 0..BLOCKS {
            servers.call(1, "evm_mine", json!([])).await;
        }
    };
    let polling = async {
        let request = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_blockNumber"});
        for _ in 0..8 {
            socket.send(request.clone()).await;
        }
        let mut events = 0;
        while events < BLOCKS {
            let message = socket.next().await;
            let Some(height) = message["result"].as_str() else {
                events += 1;
                continue;
            };
            assert!(u64::from_str_radix(&height[2..], 16).unwrap() <= events);
            socket.send(request.clone()).await;
        }
    };
    tokio::join!(mining, polling);
}
