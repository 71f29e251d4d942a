//! Gives a small process large inputs that no client sends to it: a file, a provider's responses,
//! and a leader's entries.

use super::{
    RULES, body,
    inputs::{LOGGER, WRITER, send_to, slots_dump},
    refusal, within,
};
use crate::harness::{
    Cluster, Connection, Options, Program, Running, assert_refused, lacks_linux, run,
};
use futures::future::join_all;
use serde_json::json;
use std::{fs, path::Path};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

const SMALL: &str = "-d 393216";
/// Emits 10,000 logs, each with two topics and a word of data.
const MANY_LOGS: &str = "0x6127105b808060205fa26001900380600357";

fn write_dump(dir: &Path, slots: usize) {
    fs::write(dir.join("state.json"), slots_dump(slots)).unwrap();
}

async fn mine_logs(node: &mut Connection, logs: usize) {
    node.ask("anvil_setCode", json!([LOGGER, MANY_LOGS])).await;
    for _ in 0..logs / 10_000 {
        send_to(node, LOGGER, "0x").await;
    }
}

#[tokio::test]
#[ignore = "the step `largest-requests` runs it alone"]
async fn three_members_load_a_dump_that_fills_most_of_their_memory_and_start_again() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    write_dump(dir.path(), 700_000);
    let flags = ["--data-dir=data", "--load-state=state.json"];
    for flags in [&flags[..], &flags[..1]] {
        let mut running = Running::start_through(&within("-d 524288"), dir.path(), 3, flags).await;
        for node in &mut running.nodes {
            let last = node.ask("eth_getStorageAt", json!([WRITER, "0xaae5f", "latest"]));
            assert_eq!(last.await, format!("{:#066x}", 7));
        }
        running.stop().await;
    }
}

#[tokio::test]
#[ignore = "the step `largest-requests` runs it alone"]
async fn a_dump_or_a_backup_that_does_not_fit_names_its_size() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let limited = |limit, args: &[&str]| Program::start_through(&within(limit), dir, args, &[]);
    write_dump(dir, 1_500_000);
    let file = fs::read(dir.join("state.json")).unwrap();
    let ended = limited(SMALL, &["--port=0", "--state=state.json"])
        .ended()
        .await;
    assert_refused(
        &ended,
        1,
        &["`state.json` was not loaded", "needs about 301 MiB"],
    );
    assert!(fs::read(dir.join("state.json")).unwrap() == file);

    write_dump(dir, 400_000);
    let running = Running::start(dir, 1, &["--load-state=state.json"]).await;
    let url = format!("http://127.0.0.1:{}", running.port);
    let saved = run(dir, ["backup", "--url", &url, "chain.backup"]).await;
    assert!(saved.status.success(), "{}", saved.stderr);
    let restore = ["restore", "--data-dir=restored", "chain.backup"];
    let ended = limited("-d 160000", &restore).ended().await;
    assert_refused(&ended, 1, &["was not restored", "needs about 81 MiB"]);
    assert!(run(dir, restore).await.status.success());
}

#[tokio::test]
#[ignore = "the step `largest-requests` runs it alone"]
async fn a_providers_large_responses_are_passed_on_or_refused() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let mut network = Running::start(dir.path(), 1, &RULES).await;
    mine_logs(&mut network.nodes[0], 90_000).await;

    for scheme in ["http", "ws"] {
        let url = format!("{scheme}://127.0.0.1:{}", network.port);
        let flags = ["--fork-url", &url, "--no-storage-caching"];
        let fork = Running::start_through(&within(SMALL), dir.path(), 1, &flags).await;
        let all_logs = body("eth_getLogs", r#"{"fromBlock":"0x0"}"#);
        for outcome in join_all([0; 3].map(|_| refusal(fork.port, &all_logs))).await {
            let message = outcome.unwrap();
            assert!(
                message.as_ref().is_none_or(|it| it.contains("-32005")),
                "{message:?}"
            );
        }
        let some_logs = body("eth_getLogs", r#"{"fromBlock":"0x9"}"#);
        assert_eq!(refusal(fork.port, &some_logs).await.unwrap(), None);
    }
}

#[tokio::test]
async fn a_follower_drops_unread_responses_for_a_large_entry() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[2].start_through(&within(SMALL).each_ref().map(String::as_str));
    let cluster = cluster.started().await;
    cluster.lead(0).await;
    let mut leader = Connection::open(cluster.nodes[0].rpc).await.unwrap();
    mine_logs(&mut leader, 40_000).await;

    let search = body("eth_getLogs", r#"{"fromBlock":"0x0"}"#);
    let head = format!(
        "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}",
        search.len()
    );
    let mut readers = Vec::new();
    for _ in 0..8 {
        let mut reader = TcpStream::connect(cluster.nodes[2].rpc).await.unwrap();
        reader
            .write_all(format!("{head}\r\n\r\n{search}").as_bytes())
            .await
            .unwrap();
        reader.peek(&mut [0]).await.unwrap();
        readers.push(reader);
    }

    for byte in ["01", "02"] {
        let code = format!("0x{}", byte.repeat(11 << 20));
        leader.ask("anvil_setCode", json!([WRITER, code])).await;
        cluster.agree().await;
    }
}
