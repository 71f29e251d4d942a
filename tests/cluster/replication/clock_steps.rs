//! Tests real processes whose wall clocks jump, as after a correction by NTP, a resumed laptop or `date -s`.
//!
//! A preloaded library (`clock_steps.c`) shifts the clock of each process by the offset in a file.

use super::one_url::http;
use crate::harness::{Cluster, Node, Options, alone_with, eventually, load::Load, quantity, run};
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

fn library(dir: &Path) -> Option<PathBuf> {
    crate::harness::preloaded("replication/clock_steps.c", dir)
}

/// Three nodes, each with its own clock.
struct Clocks {
    cluster: Cluster,
    files: Vec<PathBuf>,
}

impl Clocks {
    async fn start(library: &Path) -> Self {
        let mut cluster = Cluster::planned(&Options {
            storage: "keep_history = \"7d\"",
            ..Options::default()
        });
        let mut files = Vec::new();
        for (number, node) in cluster.nodes.iter_mut().enumerate() {
            let file = library.with_file_name(format!("clock-{number}"));
            fs::write(&file, "0").unwrap();
            node.start_through(&[
                "env",
                &format!("LD_PRELOAD={}", library.display()),
                &format!("CLOCK_STEP_FILE={}", file.display()),
            ]);
            files.push(file);
        }
        Self {
            cluster: cluster.started().await,
            files,
        }
    }

    /// Shifts a clock to this offset from the true time. The write is atomic for readers.
    fn step(&self, node: usize, seconds: i64) {
        let next = self.files[node].with_extension("next");
        fs::write(&next, seconds.to_string()).unwrap();
        fs::rename(next, &self.files[node]).unwrap();
    }

    async fn head_timestamp(&self) -> i64 {
        let head = self.cluster.running().next().unwrap().head().await;
        i64::try_from(quantity(&head["timestamp"])).unwrap()
    }
}

fn now() -> i64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap();
    i64::try_from(since.as_secs()).unwrap()
}

#[tokio::test]
async fn clocks_that_are_stepped_under_load_lose_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let Some(library) = library(dir.path()) else {
        return;
    };
    let mut clocks = Clocks::start(&library).await;
    let load = Load::start(&clocks.cluster, 8).await;
    load.more(100).await;
    let leader = clocks.cluster.leader().await;
    clocks.step(leader, DAY);
    load.more(100).await;
    let ahead = clocks.head_timestamp().await - now();
    assert!(
        ahead < HOUR,
        "blocks have the time of the leader's clock: {ahead} seconds ahead"
    );
    let followers = [(leader + 1) % 3, (leader + 2) % 3];
    clocks.step(followers[0], -HOUR);
    clocks.step(followers[1], -2 * DAY);
    load.more(100).await;
    // The clock is now before all blocks, but the blocks' timestamps still grow.
    clocks.step(leader, -DAY);
    load.more(100).await;
    clocks.cluster.nodes[leader].kill().await;
    load.more(200).await;
    clocks.cluster.nodes[leader].restart().await;
    for (node, seconds) in [(leader, 0), (followers[0], 0), (followers[1], 7)] {
        clocks.step(node, seconds);
    }
    load.more(100).await;
    let account = load.finish().await;
    assert_eq!(account.refused, Vec::<String>::new());
    account.check_all(&clocks.cluster).await;
    let node = &clocks.cluster.nodes[0];
    let head = quantity(&node.head().await["number"]);
    let mut before = 0;
    for number in 0..=head {
        let block = json!([format!("{number:#x}"), false]);
        let block = node.ask("eth_getBlockByNumber", block).await;
        let timestamp = quantity(&block["timestamp"]);
        assert!(timestamp >= before, "block {number} is before its parent");
        before = timestamp;
    }
}

#[tokio::test]
async fn a_leader_with_a_wrong_clock_is_named_and_neither_stamps_nor_prunes_by_it() {
    let dir = tempfile::tempdir().unwrap();
    let Some(library) = library(dir.path()) else {
        return;
    };
    let mut clocks = Clocks::start(&library).await;
    clocks.cluster.nodes[0].ask("anvil_mine", json!([20])).await;
    clocks.cluster.nodes[1].kill().await;
    clocks.step(1, 30 * DAY);
    clocks.cluster.nodes[1].restart().await;
    clocks.cluster.agree().await;
    let (node, wrong) = (
        &clocks.cluster.nodes[0],
        "the clock of node2 is 30 days ahead",
    );
    node.ask("cluster_transferLeader", json!(["node2"])).await;
    node.ask("anvil_mine", json!([2])).await;
    assert!(clocks.head_timestamp().await - now() < HOUR);
    assert!(eventually(async || clocks.cluster.printed().matches(wrong).count() >= 3).await);
    let url = format!("--url=http://{}", node.rpc);
    let table = run(dir.path(), ["status", &url]).await.stdout;
    assert!(table.contains(wrong) && table.contains("node3"), "{table}");
    let metrics = http(node, "/metrics", "", "").await.1;
    assert!(
        metrics.contains(r#"clock_offset_seconds{peer="node2"} 2592000"#),
        "{metrics}"
    );
}

#[tokio::test]
async fn pruning_by_age_waits_after_a_jump_also_over_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let mine = async |node: &Node| node.ask("anvil_mine", json!([3])).await;
    let status = async |node: &Node| node.ask("cluster_status", json!([])).await;
    for start in 0..2 {
        let (program, node) = alone_with(&[], dir.path(), &["--keep-history=7d"]).await;
        mine(&node).await;
        // A second jump does not count as the time that has passed since the first one.
        node.ask("evm_increaseTime", json!([30 * DAY])).await;
        mine(&node).await;
        assert!(
            eventually(async || status(&node).await["warnings"]
                .to_string()
                .contains("jumps by 30 days at block 4"))
            .await
        );
        assert_eq!(status(&node).await["firstBlock"], 0, "start {start}");
        program.kill().await;
    }
    let (program, node) =
        alone_with(&[], dir.path(), &["--keep-history=7d", "--prune-wait=5"]).await;
    node.ask("anvil_mine", json!([10, 1])).await;
    assert!(eventually(async || status(&node).await["firstBlock"] == 10).await);
    program.kill().await;
}
