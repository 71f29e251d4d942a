//! Tests that honest clients are served on all nodes while others flood a node or ignore its responses.

use crate::harness::{Cluster, Connection, Options, PATIENCE, quantity};
use serde_json::{Value, json};
use std::{collections::BTreeSet, io::Write as _, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

/// The number of silent connections; fewer if the system allows fewer file descriptors.
const SILENT_MAX: u64 = 10_000;
/// File descriptors that the test and a node need for other purposes.
const SPARE_HANDLES: u64 = 1_000;
/// `JUMPDEST PUSH0 JUMP`: a loop that runs until it is out of gas.
const ENDLESS: &str = "0x5b5f56";
const CONTRACT: &str = "0x00000000000000000000000000000000000e4d1e";
const RECIPIENT: &str = "0x000000000000000000000000000000000000beef";

/// Sends a transfer through each node with a new client, and reads it at the next node.
async fn honest_clients_are_served(cluster: &Cluster) {
    for (place, node) in cluster.nodes.iter().enumerate() {
        let mut here = Connection::open(node.rpc).await.unwrap();
        let next = cluster.nodes[(place + 1) % cluster.nodes.len()].rpc;
        let mut there = Connection::open(next).await.unwrap();
        let served = async {
            let before = balance(&mut there).await;
            let accounts = here.call("eth_accounts", json!([])).await.unwrap();
            let send = json!([{"from": accounts[place], "to": RECIPIENT, "value": "0x1"}]);
            let hash = here.call("eth_sendTransaction", send).await.unwrap();
            let receipt = json!([hash]);
            let receipt = here.call("eth_getTransactionReceipt", receipt).await;
            assert_eq!(receipt.unwrap()["status"], "0x1");
            assert_eq!(balance(&mut there).await, before + 1);
        };
        timeout(PATIENCE, served).await.unwrap();
    }
}

async fn balance(connection: &mut Connection) -> u128 {
    let params = json!([RECIPIENT, "latest"]);
    quantity(&connection.call("eth_getBalance", params).await.unwrap())
}

/// Opens connections that send these bytes and then nothing.
async fn silent(address: SocketAddr, count: u64, begun: &[u8]) -> Vec<std::net::TcpStream> {
    let begun = begun.to_vec();
    let open = move || {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        stream.write_all(&begun).unwrap();
        stream
    };
    let opening = move || (0..count).map(|_| open()).collect();
    tokio::task::spawn_blocking(opening).await.unwrap()
}

/// Sends these bytes, and returns the head of the response.
async fn response_to(address: SocketAddr, head: &str, body: &[u8], times: usize) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    for _ in 0..times {
        // The server may have closed the connection already.
        if stream.write_all(body).await.is_err() {
            break;
        }
    }
    let mut response = [0; 512];
    let read = timeout(PATIENCE, stream.read(&mut response)).await.unwrap();
    String::from_utf8_lossy(&response[..read.unwrap_or(0)]).into_owned()
}

#[tokio::test]
async fn ten_thousand_silent_connections_exclude_no_client() {
    let limit = rlimit::increase_nofile_limit(rlimit::INFINITY).unwrap_or(1_024);
    let count = SILENT_MAX.min(limit.saturating_sub(SPARE_HANDLES) / 2);
    if count < SILENT_MAX {
        eprintln!("only {count} connections: the system gives {limit} handles");
    }
    let mut cluster = Cluster::three().await;
    let rpc = cluster.nodes[0].rpc;
    let peers = SocketAddr::new(rpc.ip(), rpc.port() + 3);
    let one = silent(rpc, count / 2, b"").await;
    let other = silent(
        rpc,
        count / 2 + 1,
        b"POST / HTTP/1.1\r\nHost: localhost\r\n",
    )
    .await;
    let strangers = silent(peers, 300, b"PRA").await;
    honest_clients_are_served(&cluster).await;
    // A restarted member can connect in spite of them, too.
    cluster.nodes[1].kill().await;
    cluster.nodes[1].restart().await;
    honest_clients_are_served(&cluster).await;
    drop((one, other, strangers));
}

#[tokio::test]
async fn too_large_requests_are_refused_and_others_are_served() {
    let cluster = Cluster::three().await;
    let rpc = cluster.nodes[0].rpc;
    let head = "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1073741824\r\n\r\n";
    // The server refuses it by its length, before the first byte.
    let response = response_to(rpc, head, b"", 0).await;
    assert!(response.starts_with("HTTP/1.1 413 "), "{response}");
    let piece = format!("{:x}\r\n{}\r\n", 1 << 20, " ".repeat(1 << 20));
    let head = "POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n";
    let response = response_to(rpc, head, piece.as_bytes(), 51).await;
    assert!(
        response.is_empty() || response.starts_with("HTTP/1.1 413 "),
        "{response}"
    );
    let call = r#"{"jsonrpc":"2.0","id":1,"method":"eth_mining","params":[]}"#;
    let batch = format!("[{}]", vec![call; 100_000].join(","));
    let mut client = Connection::open(rpc).await.unwrap();
    let response = client.post(&batch).await.unwrap();
    let response: Value = serde_json::from_slice(&response).unwrap();
    assert_eq!(response["error"]["code"], -32600, "{response}");
    honest_clients_are_served(&cluster).await;
}

#[tokio::test]
async fn slow_readers_and_endless_senders_do_not_delay_others() {
    let cluster = Cluster::three().await;
    let node = &cluster.nodes[0];
    node.ask("anvil_setCode", json!([CONTRACT, ENDLESS])).await;
    node.ask(
        "anvil_setCode",
        json!([RECIPIENT, format!("0x{}", "00".repeat(20_000))]),
    )
    .await;
    let call = format!(
        r#"{{"jsonrpc":"2.0","id":1,"method":"eth_getCode","params":["{RECIPIENT}","latest"]}}"#
    );
    let batch = format!("[{}]", vec![call; 1_000].join(","));
    let request = format!(
        "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n{batch}",
        batch.len()
    );
    // Responses of 40 MB each, which the client does not read.
    let unread = silent(node.rpc, 4, request.as_bytes()).await;
    let endless = json!([{"to": CONTRACT, "gas": "0x2faf080"}, "latest"]);
    let flood: Vec<_> = (0..32)
        .map(|_| {
            let (rpc, endless) = (node.rpc, endless.clone());
            tokio::spawn(async move {
                let mut connection = Connection::open(rpc).await.unwrap();
                loop {
                    // Each call runs out of gas.
                    let response = connection.call("eth_call", endless.clone()).await;
                    assert!(response.is_err(), "{response:?}");
                }
            })
        })
        .collect();
    honest_clients_are_served(&cluster).await;
    honest_clients_are_served(&cluster).await;
    for task in &flood {
        assert!(!task.is_finished());
        task.abort();
    }
    drop(unread);
    timeout(Duration::from_mins(1), cluster.agree())
        .await
        .unwrap();
}

/// The estimates of a reorg run in the task that orders all writes.
#[tokio::test]
async fn an_endless_transaction_of_a_reorg_ends() {
    let cluster = Cluster::start(&Options {
        cluster: "write_timeout_ms = 3000",
        ..Options::default()
    })
    .await;
    let node = &cluster.nodes[0];
    let endless = "0x00000000000000000000000000000000000000aa";
    node.ask("anvil_setCode", json!([endless, "0x5b600056"]))
        .await;
    node.ask("evm_setBlockGasLimit", json!(["0x38d7ea4c68000"]))
        .await;
    for _ in 0..2 {
        node.ask("evm_mine", json!([])).await;
    }
    // Its outcome does not matter.
    let _ = node
        .call("anvil_reorg", json!([1, [[{"to": endless}, 0]]]))
        .await;
    let accounts = node.ask("eth_accounts", json!([])).await;
    let payment = json!([{"from": accounts[0], "to": accounts[1], "gas": "0x5208"}]);
    node.call_until_leader("eth_sendTransaction", payment).await;
    cluster.agree().await;
}

/// The blocks are mined in small batches, so each read between them sees a new head.
#[tokio::test]
async fn reads_are_served_while_many_blocks_are_mined() {
    let cluster = Cluster::three().await;
    let address = cluster.nodes[0].rpc;
    let mut miner = Connection::open(address).await.unwrap();
    let mining = tokio::spawn(async move { miner.call("anvil_mine", json!(["0x2710"])).await });
    let mut reader = Connection::open(address).await.unwrap();
    let mut heads = BTreeSet::new();
    while !mining.is_finished() {
        let head = reader.call("eth_blockNumber", json!([])).await.unwrap();
        heads.insert(quantity(&head));
    }
    mining.await.unwrap().unwrap();
    assert!(
        heads.len() >= 30,
        "{} heads of 10,000 were seen",
        heads.len()
    );
    assert_eq!(quantity(&cluster.agree().await["number"]), 10_000);
}
