//! Transfers: one client, 64 at once, full blocks.

use crate::{
    ANVIL_CONCURRENT_MAX, Effort,
    report::{Better, Cost, Report, milliseconds, percentile},
    server::Server,
    transfers::{Sender, confirm, senders},
};
use serde_json::{Value, json};
use std::time::Instant;
use tokio::{runtime::Builder, task::JoinSet};

const SENDERS: usize = 64;
const BLOCK_TRANSACTIONS: usize = 100;
/// Transfers before the measured ones.
const FIRST: usize = 20;

/// Measures one client that waits for each receipt. The client has one thread: with more, each response would wake two
/// threads, which costs as much as a read.
pub(crate) fn one_by_one(server: &Server, effort: Effort, report: &mut Report) {
    tokio::task::block_in_place(|| {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(sequential(server, effort, report));
    });
}

async fn sequential(server: &Server, effort: Effort, report: &mut Report) {
    let mut sender = senders(server, SENDERS + 1).await.pop().unwrap();
    let transfers = sender.transfers(effort.sequential + FIRST);
    let mut connection = server.connect(0).await;
    for transfer in &transfers[..FIRST] {
        confirm(&mut connection, transfer).await;
    }
    let mut times = Vec::new();
    let cost = Cost::of(server, async {
        for transfer in &transfers[FIRST..] {
            let start = Instant::now();
            confirm(&mut connection, transfer).await;
            times.push(milliseconds(start.elapsed()));
        }
    })
    .await;
    for percent in [50, 99] {
        let name = format!("transfer to receipt, p{percent}, ms");
        let time = percentile(&mut times, percent);
        report.add(server.kind, &name, Better::Less, time);
    }
    report.add_processor_time(server.kind, "transfer", cost, effort.sequential);
}

/// Measures 64 clients that wait for their receipts.
pub(crate) async fn concurrent(server: &Server, effort: Effort, report: &mut Report) {
    let wanted = if server.kind.is_peer() {
        effort.concurrent.min(ANVIL_CONCURRENT_MAX)
    } else {
        effort.concurrent
    };
    let each = wanted / SENDERS;
    let (mut ready, mut addresses) = (Vec::new(), Vec::new());
    for (number, mut sender) in senders(server, SENDERS).await.into_iter().enumerate() {
        let connection = server.connect(number).await;
        ready.push((connection, sender.transfers(each)));
        addresses.push(sender.address());
    }
    let cost = Cost::of(server, async {
        let mut tasks = JoinSet::new();
        for (mut connection, transfers) in ready {
            tasks.spawn(async move {
                for transfer in &transfers {
                    confirm(&mut connection, transfer).await;
                }
            });
        }
        tasks.join_all().await;
    })
    .await;
    // This read comes last: anvil without old states may fail a read of `latest` while it mines.
    let mut connection = server.connect(0).await;
    for address in addresses {
        let nonce = connection.call("eth_getTransactionCount", json!([address, "latest"]));
        assert_eq!(nonce.await.unwrap(), format!("{each:#x}"));
    }
    report.add_cost(server.kind, "transfers of 64 clients", cost, each * SENDERS);
}

/// Mines a block of 100 transfers from 100 senders, and reads it with its transactions.
pub(crate) async fn full_block(server: &Server, report: &mut Report) {
    let mut connection = server.connect(0).await;
    let (mut mine, mut read, mut from) = (Vec::new(), Vec::new(), Vec::new());
    for number in 0..BLOCK_TRANSACTIONS {
        from.push(Sender::funded(server.kind, 1000 + number, &mut connection).await);
    }
    let automine = |on: bool| ("evm_setAutomine", json!([on]));
    for _ in 0..5 {
        let (method, params) = automine(false);
        connection.call(method, params).await.unwrap();
        for sender in &mut from {
            let send = connection.call("eth_sendRawTransaction", json!([sender.transfer()]));
            send.await.unwrap();
        }
        let start = Instant::now();
        connection.call("evm_mine", json!([])).await.unwrap();
        mine.push(milliseconds(start.elapsed()));
        for _ in 0..10 {
            let start = Instant::now();
            let block = connection.call("eth_getBlockByNumber", json!(["latest", true]));
            let block = block.await.unwrap();
            read.push(milliseconds(start.elapsed()));
            let transactions = block["transactions"].as_array().map(Vec::len);
            assert_eq!(transactions, Some(BLOCK_TRANSACTIONS));
        }
        let (method, params) = automine(true);
        connection.call(method, params).await.unwrap();
    }
    for (name, times) in [
        ("mine 100 transactions, ms", &mut mine),
        ("read a block of 100 transactions, ms", &mut read),
    ] {
        report.add(server.kind, name, Better::Less, percentile(times, 50));
    }
}

/// Sends a transaction of the first dev account, and returns its hash.
pub(crate) async fn send_to(server: &Server, to: &str, gas: u64) -> Value {
    let mut connection = server.connect(0).await;
    let accounts = connection.call("eth_accounts", json!([])).await.unwrap();
    let request = json!([{"from": accounts[0], "to": to, "gas": format!("{gas:#x}")}]);
    let sent = connection.call("eth_sendTransaction", request);
    sent.await.unwrap()
}
