//! Reads by 16 connections at once.

use crate::{
    Effort,
    report::{Cost, Report},
    server::{Kind, Server},
    transfers::receipt,
    writes::send_to,
};
use alloy::primitives::{B256, keccak256};
use serde_json::{Value, json};
use tokio::task::JoinSet;

const CONNECTIONS: usize = 16;
/// The artifact of a real token, Uniswap v2's pair, which `scripts/bench.sh` installs.
const TOKEN_ARTIFACT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../tests/go/node_modules/@uniswap/v2-core/build/UniswapV2Pair.json"
);
const TOKEN: &str = "0x00000000000000000000000000000000000000ca";
const HOLDER: B256 = B256::with_last_byte(0xb0);
/// A contract that makes a log with the topic 1 and nine with the topic 2: `PUSH0 DUP1 …`.
const LOGGER: &str = "0x00000000000000000000000000000000000010e5";
/// Blocks in which logs are searched; one in a hundred has some.
const BLOCKS: usize = 10_000;
const BLOCKS_WITH_LOGS: usize = 100;

/// Returns the code of [`LOGGER`]: `PUSH1 topic PUSH0 PUSH0 LOG1`, ten times.
fn logger_code() -> String {
    let logs = (0..10).map(|number| {
        if number == 0 {
            "60015f5fa1"
        } else {
            "60025f5fa1"
        }
    });
    format!("0x{}", logs.collect::<String>())
}

fn balance_of() -> Value {
    json!([{"to": TOKEN, "data": format!("0x70a08231{HOLDER:x}")}, "latest"])
}

/// Measures the reads that clients make most.
pub(crate) async fn all(server: &Server, effort: Effort, report: &mut Report) {
    let hash = prepare(server).await;
    // The write of the new blocks must not count as a cost of reads.
    server.rest().await;
    // Praline's searches are so short that a few would end within some steps of the processor time.
    let searches = effort.reads / if server.kind.is_peer() { 150 } else { 10 };
    let topic = format!("{:#066x}", 1);
    let logs =
        json!([{"address": LOGGER, "topics": [topic], "fromBlock": "0x1", "toBlock": "latest"}]);
    let reads = [
        ("eth_call", balance_of(), effort.reads),
        ("eth_getBalance", json!([TOKEN, "latest"]), effort.reads),
        ("eth_getTransactionReceipt", json!([hash]), effort.reads),
        ("eth_getLogs", logs, searches),
    ];
    for (method, params, count) in reads {
        if server.kind == Kind::Ganache && method == "eth_getLogs" {
            continue;
        }
        let count = share(server, count);
        let cost = Cost::of(server, read(server, method, &params, count)).await;
        let name = match method {
            "eth_getLogs" => "eth_getLogs over 10,000 blocks",
            _ => method,
        };
        report.add_cost(server.kind, name, cost, count);
    }
}

/// Returns how many of `count` reads a target gets: the same for each connection, and fewer for the slowest targets.
fn share(server: &Server, count: usize) -> usize {
    let divisor = match server.kind {
        Kind::Hardhat => 10,
        Kind::Ganache => 20,
        _ => 1,
    };
    (count / divisor).div_ceil(CONNECTIONS) * CONNECTIONS
}

/// Makes the contracts and the blocks, and returns the hash of a transaction.
async fn prepare(server: &Server) -> Value {
    let mut connection = server.connect(0).await;
    let set_code = server.kind.setter("Code");
    let artifact: Value = serde_json::from_slice(&std::fs::read(TOKEN_ARTIFACT).unwrap()).unwrap();
    let token_code = artifact["evm"]["deployedBytecode"]["object"]
        .as_str()
        .unwrap();
    for (address, code) in [(TOKEN, format!("0x{token_code}")), (LOGGER, logger_code())] {
        let set = connection.call(&set_code, json!([address, code]));
        set.await.unwrap();
    }
    // The token's balances are the mapping at slot 1.
    let (slot, balance) = (
        keccak256([HOLDER, B256::with_last_byte(1)].concat()),
        B256::with_last_byte(7),
    );
    connection
        .call(
            &server.kind.setter("StorageAt"),
            json!([TOKEN, slot, balance]),
        )
        .await
        .unwrap();
    assert_eq!(
        connection.call("eth_call", balance_of()).await.unwrap(),
        json!(balance)
    );
    let mut hash = Value::Null;
    for _ in 0..BLOCKS_WITH_LOGS {
        hash = send_to(server, LOGGER, 100_000).await;
        // ganache would need minutes to mine and search the blocks.
        if server.kind == Kind::Ganache {
            break;
        }
        let count = format!("{:#x}", BLOCKS / BLOCKS_WITH_LOGS - 1);
        let mined = connection.call(server.kind.mine(), json!([count]));
        mined.await.unwrap();
    }
    let logs = receipt(&mut connection, &hash).await["logs"].clone();
    assert_eq!(logs.as_array().map(Vec::len), Some(10));
    hash
}

/// Sends the same call `count` times. Responses are not parsed, so that the client costs little.
pub(crate) async fn read(server: &Server, method: &str, params: &Value, count: usize) {
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string();
    let mut tasks = JoinSet::new();
    for number in 0..CONNECTIONS {
        let mut connection = server.connect(number).await;
        let body = body.clone();
        tasks.spawn(async move {
            for _ in 0..count / CONNECTIONS {
                let response = connection.post(&body).await.unwrap();
                let start = String::from_utf8_lossy(&response[..response.len().min(200)]);
                assert!(start.contains(r#""result":"#), "{start}");
            }
        });
    }
    tasks.join_all().await;
}
