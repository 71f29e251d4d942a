//! Measures the longest silence of a leader during heavy work, with three new processes for each kind of work. A stall
//! that is too long fails the run, as do slow reads during mining.
//!
//! `cargo bench --bench heartbeats [-- SECONDS [WORK…]]`; `PRALINE_TEST_PROGRAM` names another program to measure.

#![allow(clippy::print_stdout, clippy::unwrap_used)]

#[path = "../tests/harness/mod.rs"]
#[allow(dead_code, unused_imports)] // tests need more
mod harness;

use harness::{Cluster, Node, Options, PATIENCE, heavy_work::Work};
use serde_json::json;
use std::time::{Duration, Instant};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

const HEARTBEAT_MS: f64 = 50.0;
/// The longest time by which a heartbeat may be late, milliseconds.
const STALL_MAX_MS: f64 = 50.0;
/// The limit for the 99th percentile of reads during [`Work::Mine`], milliseconds.
const MINING_READ_MAX_MS: f64 = 200.0;
/// The interval of another client's reads.
const READ_EVERY: Duration = Duration::from_millis(20);
/// The work that makes the state large before a snapshot is sent.
const LARGE: Work = Work::Load;

/// Returns the longest time between two messages of the leader to a node, milliseconds.
async fn silence(node: &Node) -> Option<f64> {
    let mut stream = TcpStream::connect(node.rpc).await.ok()?;
    let request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await.ok()?;
    let mut lines = response.lines();
    let line = lines.find(|line| line.starts_with("praline_consensus_leader_silence_seconds"))?;
    let seconds: f64 = line.split(' ').nth(1)?.parse().ok()?;
    Some(seconds * 1000.0)
}

/// Reads until it is dropped, and records the time of each read.
async fn read(address: std::net::SocketAddr, times: &std::sync::Mutex<Vec<Duration>>) {
    let mut client = harness::Connection::open(address).await.unwrap();
    loop {
        let start = Instant::now();
        let response = client.call("eth_blockNumber", json!([])).await;
        let time = if response.is_ok() {
            start.elapsed()
        } else {
            PATIENCE
        };
        times.lock().unwrap().push(time);
        tokio::time::sleep(READ_EVERY).await;
    }
}

/// Returns the longest time by which a message of the leader was late, and the 99th percentile of reads, milliseconds.
async fn measure(work: Work, wanted: Duration) -> (f64, f64) {
    let mut cluster = Cluster::start(&Options::default()).await;
    if work == Work::Snapshot {
        LARGE.run(&mut cluster, wanted).await;
    }
    let leader = cluster.leader().await;
    let term = |status: serde_json::Value| status["term"].as_u64().unwrap_or_default();
    let before = term(cluster.nodes[leader].ask("cluster_status", json!([])).await);
    let (start, times) = (Instant::now(), std::sync::Mutex::default());
    let reader = cluster.nodes[leader].rpc;
    tokio::select! {
        () = work.run(&mut cluster, wanted) => {}
        () = read(reader, &times) => {}
    }
    let took = start.elapsed();
    let leader = cluster.leader().await;
    let after = term(cluster.nodes[leader].ask("cluster_status", json!([])).await);
    let mut longest: f64 = 0.0;
    for (place, node) in cluster.nodes.iter().enumerate() {
        if place != leader {
            // A node that does not respond must not count as one without delays.
            longest = longest.max(silence(node).await.unwrap_or(f64::INFINITY));
        }
    }
    let mut times = times.into_inner().unwrap();
    times.sort_unstable();
    let p99 = times[times.len() * 99 / 100].as_secs_f64() * 1000.0;
    let stall = (longest - HEARTBEAT_MS).max(0.0);
    println!(
        "| {work:?} | {:.1} | {longest:.0} | {stall:.0} | {} | {p99:.0} |",
        took.as_secs_f64(),
        after - before,
    );
    (stall, p99)
}

#[tokio::main]
async fn main() {
    let mut words = std::env::args().skip(1).filter(|word| word != "--bench");
    let seconds = words.next().map_or(3, |word| word.parse().unwrap());
    let names: Vec<String> = words.collect();
    println!(
        "| work | s | longest silence of the leader, ms | of that a stall | elections | reads, p99, ms |"
    );
    println!("|---|--:|--:|--:|--:|--:|");
    let (mut longest, mut mining_read) = (0.0_f64, 0.0);
    for work in Work::ALL {
        if names.is_empty() || names.contains(&format!("{work:?}")) {
            let (stall, p99) = measure(work, Duration::from_secs(seconds)).await;
            longest = longest.max(stall);
            if work == Work::Mine {
                mining_read = p99;
            }
        }
    }
    assert!(
        longest < STALL_MAX_MS,
        "a heartbeat was {longest:.0} ms late; at most {STALL_MAX_MS} ms are allowed"
    );
    assert!(
        mining_read < MINING_READ_MAX_MS,
        "the p99 of reads during mining was {mining_read:.0} ms; at most {MINING_READ_MAX_MS} ms are allowed"
    );
}
