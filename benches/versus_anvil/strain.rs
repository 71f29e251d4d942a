//! Measures latency on a busy machine: reads beside a heavy block, the leader's messages, writes to a slow
//! disk.

use crate::{
    reads,
    report::{Better, Report, milliseconds, percentile},
    server::{GAS_LIMIT, Server},
    transfers::{Sender, confirm},
    writes::send_to,
};
use serde_json::json;
use std::{
    fs,
    net::SocketAddr,
    path::PathBuf,
    process::Stdio,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    process::{Child, Command},
};

/// `JUMPDEST PUSH0 JUMP`: a loop that runs until it is out of gas.
const LOOP_CODE: &str = "0x5b5f56";
const LOOP: &str = "0x0000000000000000000000000000000000001009";
/// The duration of a sync on the slow disk.
const SYNC_MS: u64 = 20;
/// Reads in the burst.
const BURST: usize = 64_000;

/// Runs these measurements on a new target.
pub(crate) async fn measure(server: &Server, report: &mut Report) {
    let balance = json!([LOOP, "latest"]);
    reads::read(server, "eth_getBalance", &balance, BURST).await;
    leaders_silence(server, "a burst of reads", report).await;
    beside_heavy_block(server, report).await;
    leaders_silence(server, "a heavy block", report).await;
    if server.kind.is_durable() {
        on_slow_disk(server, report).await;
    }
}

/// Mines a block of a billion gas, and reads meanwhile.
async fn beside_heavy_block(server: &Server, report: &mut Report) {
    let mut connection = server.connect(0).await;
    let set = connection.call("hardhat_setCode", json!([LOOP, LOOP_CODE]));
    set.await.unwrap();
    let mut slowest = Duration::ZERO;
    let heavy = send_to(server, LOOP, GAS_LIMIT - 1);
    tokio::pin!(heavy);
    loop {
        let start = Instant::now();
        let mut read = Box::pin(connection.call("eth_getBalance", json!([LOOP, "latest"])));
        let is_mined = tokio::select! {
            biased;
            response = &mut read => {
                response.unwrap();
                false
            }
            _ = &mut heavy => {
                read.await.unwrap();
                true
            }
        };
        slowest = slowest.max(start.elapsed());
        if is_mined {
            break;
        }
    }
    let name = "slowest read beside a block of a billion gas, ms";
    report.add(server.kind, name, Better::Less, milliseconds(slowest));
}

/// Adds the longest time since the start without a message of the leader, as its followers saw it.
async fn leaders_silence(server: &Server, after: &str, report: &mut Report) {
    let mut longest: Option<f64> = None;
    for node in &server.nodes {
        let page = metrics(*node).await;
        let line = page.lines().find_map(|line| {
            line.strip_prefix("praline_consensus_leader_silence_seconds ")?
                .parse::<f64>()
                .ok()
        });
        if server.nodes.len() > 1 {
            longest = longest.into_iter().chain(line).reduce(f64::max);
        }
    }
    if let Some(seconds) = longest {
        let name = format!("longest silence of the leader up to {after}, ms");
        report.add(server.kind, &name, Better::Less, seconds * 1e3);
    }
}

async fn metrics(node: SocketAddr) -> String {
    let mut stream = TcpStream::connect(node).await.unwrap();
    let request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

/// Measures a client that waits for each receipt, while the log's disk takes [`SYNC_MS`] for each write.
async fn on_slow_disk(server: &Server, report: &mut Report) {
    let mut connection = server.connect(0).await;
    let mut sender = Sender::funded(server.kind, 0, &mut connection).await;
    let Some(brakes) = slow_down(server).await else {
        eprintln!("    no slow disk: strace is missing, or may not attach to processes");
        return;
    };
    let mut times = Vec::new();
    for _ in 0..30 {
        let transfer = sender.transfer();
        let start = Instant::now();
        confirm(&mut connection, &transfer).await;
        times.push(milliseconds(start.elapsed()));
    }
    drop(brakes);
    let time = percentile(&mut times, 50);
    assert!(time > SYNC_MS as f64, "the disk was not slow");
    let name = format!("transfer to receipt where a sync takes {SYNC_MS} ms, p50, ms");
    report.add(server.kind, &name, Better::Less, time);
}

/// Delays the writes to the logs of all processes, until the result is dropped.
async fn slow_down(server: &Server) -> Option<Vec<Child>> {
    let delay = format!("inject=pwrite64,fdatasync:delay_exit={}", SYNC_MS * 1000);
    let mut brakes = Vec::new();
    for id in server.process_ids() {
        let mut command = Command::new("strace");
        command.args(["-f", "-o", "/dev/null", "-p", &id.to_string()]);
        for file in open_logs(id) {
            command.arg("-P").arg(file);
        }
        command.args(["-e", "trace=pwrite64,fdatasync", "-e", &delay]);
        command.stderr(Stdio::piped()).kill_on_drop(true);
        let mut brake = command.spawn().ok()?;
        let mut said = BufReader::new(brake.stderr.take()?).lines();
        let attached = said.next_line().await.ok()??;
        if !attached.contains("attached") {
            return None;
        }
        // The process blocks if its output is not read.
        tokio::spawn(async move { while let Ok(Some(_)) = said.next_line().await {} });
        brakes.push(brake);
    }
    Some(brakes)
}

/// Returns the files of consensus logs that a process has open.
fn open_logs(id: u32) -> Vec<PathBuf> {
    let open = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten();
    let mut files: Vec<PathBuf> = open
        .filter_map(|entry| fs::read_link(entry.ok()?.path()).ok())
        .filter(|file| file.parent().is_some_and(|dir| dir.ends_with("log")))
        .collect();
    files.sort();
    files.dedup();
    files
}
