//! Measures forks of an upstream network that is 50 ms away, and prints a Markdown table: the requests of a program
//! until it listens, for a first call that reads 65 slots, and for the first swap over proxies.
//!
//! The network is a Praline of this machine behind a proxy that delays each request. A *wave* is a group of requests
//! that are in flight together. `scripts/bench.sh --fork` finds anvil and starts this; other programs are named by
//! `--target`. `PRALINE_TEST_PROGRAM` names another program than the one that cargo has built.

#![allow(clippy::print_stdout, clippy::print_stderr, clippy::unwrap_used)]
#![allow(clippy::cast_precision_loss)]

#[path = "../../tests/harness/http.rs"]
#[allow(dead_code)] // tests look at more of an error
mod http;
#[path = "../../tests/cluster/fork/proxy.rs"]
#[allow(dead_code)] // tests also let requests fail
mod proxy;

/// The parts of the test harness that the proxy needs.
mod harness {
    pub(crate) use crate::http::Connection;
}

use http::Connection;
use proxy::Proxy;
use serde_json::{Value, json};
use std::{
    fmt::Write as _,
    net::{SocketAddr, TcpListener},
    process::Stdio,
    time::{Duration, Instant},
};
use tokio::process::{Child, Command};

const DELAY: Duration = Duration::from_millis(50);
const ROUNDS: usize = 3;
const USAGE: &str = "\
usage: fork [--anvil PROGRAM] [--target 'NAME=COMMAND']…
COMMAND has {port} where the port stands, and {url} for that of the network";

/// The first of three contracts that read 20 slots each, and call each other by an address in their storage.
const CALLER: u64 = 0xc000;
/// The first of six proxies, each with a contract behind it: 60 slots in 12 contracts.
const ROUTER: u64 = 0xd000;

fn address(number: u64) -> String {
    format!("0x{number:040x}")
}

/// Returns code that adds `slots` slots to the result of the contract in slot 100.
fn adder(slots: u64) -> String {
    let mut code = String::from("0x5f");
    for slot in 0..slots {
        write!(code, "60{slot:02x}5401").unwrap();
    }
    code + "60205f5f5f6064545afa505f51015f5260205ff3"
}

/// Runs the contract in slot 255 with its own storage.
const PROXY: &str = "0x60205f5f5f60ff545af45060205ff3";

async fn until_it_responds(port: u16) -> Connection {
    let start = Instant::now();
    loop {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        if let Ok(mut connection) = Connection::open(address).await
            && connection.call("eth_blockNumber", json!([])).await.is_ok()
        {
            return connection;
        }
        assert!(
            start.elapsed() < Duration::from_mins(1),
            "nothing at port {port}"
        );
        // Nothing signals when the port will be open.
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

fn free_ports() -> u16 {
    let first = 26_000 + (std::process::id() % 4_000) as u16;
    let is_free = |port| TcpListener::bind(("127.0.0.1", port)).is_ok();
    let mut ports = (first..32_000).step_by(4);
    ports
        .find(|first| (*first..first + 4).all(is_free))
        .expect("free ports")
}

fn spawn(command: &str, port: u16, url: &str, home: &std::path::Path) -> Child {
    let words = command.split_whitespace();
    let port = port.to_string();
    let mut words = words.map(|word| word.replace("{port}", &port).replace("{url}", url));
    let program = words.next().expect(USAGE);
    Command::new(program)
        .args(words)
        .env("HOME", home)
        .current_dir(home)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap()
}

/// Starts the network and gives it its contracts.
async fn network(home: &std::path::Path) -> (Child, u16) {
    let port = free_ports();
    let program = program();
    let command = format!("{program} --nodes 1 --ephemeral --chain-id 777 --port {{port}}");
    let child = spawn(&command, port, "", home);
    let mut chain = until_it_responds(port).await;
    let set = |number: u64, code: &str, slots: u64, next: Option<u64>| {
        let mut calls = vec![("anvil_setCode", json!([address(number), code]))];
        for slot in 0..slots {
            let value = format!("{:#066x}", number + slot);
            calls.push((
                "anvil_setStorageAt",
                json!([address(number), format!("{slot:#x}"), value]),
            ));
        }
        let next = format!("{:#066x}", next.unwrap_or_default());
        calls.push(("anvil_setStorageAt", json!([address(number), "0x64", next])));
        calls
    };
    let mut calls = Vec::new();
    for step in 0..3 {
        let next = (step < 2).then_some(CALLER + step + 1);
        calls.extend(set(CALLER + step, &adder(20), 20, next));
    }
    for step in 0..6 {
        let (own, behind) = (ROUTER + 2 * step, ROUTER + 2 * step + 1);
        calls.extend(set(own, PROXY, 8, (step < 5).then_some(own + 2)));
        calls.extend(set(behind, &adder(8), 0, None));
        let behind = format!("{behind:#066x}");
        let params = json!([address(own), "0xff", behind]);
        calls.push(("anvil_setStorageAt", params));
    }
    calls.push(("evm_mine", json!([])));
    for (method, params) in calls {
        chain.call(method, params).await.unwrap();
    }
    (child, port)
}

/// The cost of a step: requests, waves, milliseconds.
#[derive(Clone, Copy, Debug, Default)]
struct Cost(f64, f64, f64);

async fn cost(proxy: &Proxy, work: impl Future) -> Cost {
    let (requests, waves) = (proxy.requests(), proxy.waves());
    let start = Instant::now();
    work.await;
    let elapsed = start.elapsed().as_secs_f64() * 1000.0;
    Cost(
        (proxy.requests() - requests) as f64,
        (proxy.waves() - waves) as f64,
        elapsed,
    )
}

/// Measures one start of a program: the rows of the table.
async fn measure(command: &str, proxy: &Proxy) -> Vec<(&'static str, Cost)> {
    let home = tempfile::tempdir().unwrap();
    let port = free_ports();
    let mut rows = Vec::new();
    let mut child = None;
    let start = cost(proxy, async {
        child = Some(spawn(command, port, &proxy.url(), home.path()));
        until_it_responds(port).await;
    });
    rows.push(("start", start.await));
    let mut chain = until_it_responds(port).await;
    // Hardhat executes calls after blocks of its own only.
    chain.call("evm_mine", json!([])).await.unwrap();
    let call = |to: u64| json!([{"to": address(to)}, "latest"]);
    for (name, to) in [
        ("first call: 65 slots, 3 contracts", CALLER),
        ("first swap: 60 slots, 12 contracts, depth 6", ROUTER),
        ("the same again", ROUTER),
    ] {
        let mut response = Value::Null;
        let asked = cost(proxy, async {
            response = chain.call("eth_call", call(to)).await.unwrap();
        });
        rows.push((name, asked.await));
        assert!(response.as_str().unwrap().len() == 66, "{response}");
    }
    child.unwrap().kill().await.unwrap();
    rows
}

/// Returns the program to measure: the one that cargo has built, or another one.
fn program() -> String {
    let named = std::env::var("PRALINE_TEST_PROGRAM");
    named.unwrap_or_else(|_| env!("CARGO_BIN_EXE_praline").to_owned())
}

fn targets() -> Vec<(String, String)> {
    let program = program();
    let own = |nodes: u8| {
        (
            format!("praline, {nodes} nodes"),
            format!("{program} --nodes {nodes} --ephemeral --port {{port}} --fork-url {{url}}"),
        )
    };
    let mut targets = vec![own(1), own(3)];
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let value = words.next();
        match (word.as_str(), value) {
            ("--anvil", Some(path)) => targets.insert(
                0,
                (
                    "anvil".to_owned(),
                    format!("{path} --silent --port {{port}} --fork-url {{url}}"),
                ),
            ),
            ("--target", Some(text)) if text.contains('=') => {
                let (name, command) = text.split_once('=').unwrap_or_default();
                targets.push((name.to_owned(), command.to_owned()));
            }
            ("--bench", _) => {}
            _ => {
                eprintln!("{USAGE}");
                std::process::exit(2);
            }
        }
    }
    targets
}

#[tokio::main]
async fn main() {
    let home = tempfile::tempdir().unwrap();
    let (mut network, port) = network(home.path()).await;
    let proxy = Proxy::start(port, DELAY).await;
    let targets = targets();
    let mut table = String::from("| requests / waves / ms |");
    let mut columns = Vec::new();
    for (name, command) in &targets {
        let mut rounds = Vec::new();
        for round in 0..ROUNDS {
            eprintln!("{name}, round {}", round + 1);
            rounds.push(measure(command, &proxy).await);
        }
        write!(table, " {name} |").unwrap();
        columns.push(rounds);
    }
    write!(table, "\n|---|{}", "--:|".repeat(targets.len())).unwrap();
    for row in 0..columns[0][0].len() {
        write!(table, "\n| {} |", columns[0][0][row].0).unwrap();
        for rounds in &columns {
            let median = |part: fn(&Cost) -> f64| {
                let mut values: Vec<f64> = rounds.iter().map(|rows| part(&rows[row].1)).collect();
                values.sort_by(f64::total_cmp);
                values[ROUNDS / 2]
            };
            let (requests, waves, ms) = (
                median(|cost| cost.0),
                median(|cost| cost.1),
                median(|cost| cost.2),
            );
            write!(table, " {requests:.0} / {waves:.0} / {ms:.0} |").unwrap();
        }
    }
    println!("{table}");
    network.kill().await.unwrap();
}
