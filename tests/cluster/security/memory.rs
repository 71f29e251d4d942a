//! Tests the memory that malicious clients can use. The bounds suit a build without optimisation, but an unlimited
//! buffer exceeds them.

use crate::harness::{Cluster, Connection, Node, Options};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use std::{fmt::Write as _, time::Duration};
use tokio::{io::AsyncWriteExt as _, net::TcpStream, time::timeout};
use tokio_tungstenite::{client_async, tungstenite::Message};

const CONTRACT: &str = "0x00000000000000000000000000000000000e4d1e";
const MIB: u64 = 1 << 20;
/// The time for which clients send more than the node reads.
const FLOOD_TIME: Duration = Duration::from_secs(8);

async fn one_node() -> Cluster {
    let options = Options {
        nodes: 1,
        ..Options::default()
    };
    Cluster::start(&options).await
}

fn call(method: &str, params: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
}

fn assert_peak(node: &Node, limit: u64) {
    let peak = node.peak_memory() / MIB;
    eprintln!("peak: {peak} MiB");
    assert!(peak < limit, "{peak} MiB, at most {limit} are allowed");
}

async fn post(node: &Node, body: &str) -> Value {
    let mut connection = Connection::open(node.rpc).await.unwrap();
    serde_json::from_slice(&connection.post(body).await.unwrap()).unwrap()
}

/// Sends requests without reading the responses, or with unfinished bodies.
async fn send(node: &Node, count: usize, length: usize, body: &[u8]) -> Vec<TcpStream> {
    let head = format!("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n");
    let mut clients = Vec::new();
    for _ in 0..count {
        let mut client = TcpStream::connect(node.rpc).await.unwrap();
        client.write_all(head.as_bytes()).await.unwrap();
        clients.push(client);
    }
    let sending = clients.iter_mut().map(|client| async move {
        // The server may refuse the connection, or never accept it.
        let sent = client.write_all(body);
        let _ = timeout(FLOOD_TIME, sent).await;
    });
    futures::future::join_all(sending).await;
    clients
}

#[tokio::test]
async fn a_thousand_filters_keep_a_block_once() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    // 1,000 times an empty LOG0.
    let code = format!("0x{}", "5f5fa0".repeat(1_000));
    node.ask("anvil_setCode", json!([CONTRACT, code])).await;
    let filters = vec![call("eth_newFilter", &json!([{}])); 1_000].join(",");
    let made = post(node, &format!("[{filters}]")).await;
    assert_eq!(made.as_array().unwrap().len(), 1_000);
    let account = node.ask("eth_accounts", json!([])).await[0].clone();
    for _ in 0..20 {
        let send = json!([{"from": account, "to": CONTRACT, "gas": "0xf4240"}]);
        node.ask("eth_sendTransaction", send).await;
    }
    let logs = node.ask("eth_getFilterChanges", json!([made[7]["result"]]));
    assert_eq!(logs.await.as_array().unwrap().len(), 20_000);
    assert_peak(node, 300);
}

#[tokio::test]
async fn large_batches_of_nothing_are_not_kept() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    let mut batch = "1,".repeat(24_000_000);
    batch.insert(0, '[');
    batch.push_str("1]");
    let clients = (0..6).map(|_| post(node, &batch));
    for refused in futures::future::join_all(clients).await {
        assert_eq!(refused["error"]["code"], -32600, "{refused}");
    }
    assert_peak(node, 600);
}

#[tokio::test]
async fn the_console_output_of_a_contract_is_limited() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    // 500 times `console.log` of a string of 2 MB.
    let mut code = String::from("0x6341304fac5f52602060205262");
    write!(code, "{:06x}604052", 2_000_000).unwrap();
    for _ in 0..500 {
        write!(
            code,
            "5f5f62{:06x}601c73000000000000000000636f6e736f6c652e6c6f675afa50",
            2_000_068
        )
        .unwrap();
    }
    let talk = json!([{"to": CONTRACT}, "latest", {CONTRACT: {"code": code}}]);
    node.ask("eth_call", talk).await;
    assert_peak(node, 300);
}

#[tokio::test]
async fn bodies_that_never_end_are_bounded() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    let length = 49 * 1024 * 1024;
    let stuck = send(node, 20, length + 1, &vec![b' '; length]).await;
    let large = format!(
        "{}{}",
        call("eth_chainId", &json!([])),
        " ".repeat(10_000_000)
    );
    assert_eq!(post(node, &large).await["result"], "0x7a69");
    assert_peak(node, 400);
    drop(stuck);
}

#[tokio::test]
async fn unread_responses_are_bounded() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    // PUSH3 4,000,000 PUSH0 RETURN.
    let code = json!([{"to": CONTRACT}, "latest", {CONTRACT: {"code": "0x623d09005ff3"}}]);
    let batch = format!("[{}]", vec![call("eth_call", &code); 30].join(","));
    let unread = send(node, 4, batch.len(), batch.as_bytes()).await;
    for client in &unread {
        client.readable().await.unwrap();
    }
    assert_eq!(node.ask("eth_chainId", json!([])).await, "0x7a69");
    assert_peak(node, 650);
}

/// Each message is too small to be counted, and has a hundred calls that run until they are out of gas.
#[tokio::test]
async fn calls_that_wait_are_bounded() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    let endless = call("eth_estimateGas", &json!([{"data": "0x5b5f56"}]));
    let batch = format!("[{}]", vec![endless; 100].join(","));
    let flooding = (0..10).map(|_| async {
        let stream = TcpStream::connect(node.rpc).await.unwrap();
        let (mut socket, _) = client_async("ws://localhost/", stream).await.unwrap();
        let sending = async { while socket.send(Message::text(&batch)).await.is_ok() {} };
        assert!(timeout(FLOOD_TIME, sending).await.is_err());
        socket
    });
    let flood = futures::future::join_all(flooding).await;
    assert_eq!(node.ask("eth_chainId", json!([])).await, "0x7a69");
    assert_peak(node, 600);
    drop(flood);
}

#[tokio::test]
async fn subscribers_do_not_keep_the_logs_of_a_whole_transaction() {
    let cluster = one_node().await;
    let node = &cluster.nodes[0];
    let subscribe = call("eth_subscribe", &json!(["logs", {}]));
    let mut sockets = Vec::new();
    for _ in 0..20 {
        let stream = TcpStream::connect(node.rpc).await.unwrap();
        let (mut socket, _) = client_async("ws://localhost/", stream).await.unwrap();
        socket.send(Message::text(&subscribe)).await.unwrap();
        socket.next().await.unwrap().unwrap();
        sockets.push(socket);
    }
    let account = node.ask("eth_accounts", json!([])).await[0].clone();
    // 60,000 times an empty LOG0.
    let code = "0x61ea605b5f5fa0600190038060035700";
    let send = json!([{"from": account, "data": code, "gas": "0x1c9c380"}]);
    node.ask("eth_sendTransaction", send).await;
    for socket in &mut sockets {
        assert!(socket.next().await.unwrap().unwrap().is_text());
    }
    assert_peak(node, 300);
}
