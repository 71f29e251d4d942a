//! Tests that heavy work causes no election: the consensus has its own threads.

use crate::harness::{Cluster, Options, heavy_work::Work};
use serde_json::{Value, json};
use std::time::Duration;

/// The time of each piece of work, longer than the election timeout.
const WORK: Duration = Duration::from_secs(4);
/// The time limit on a busy machine.
const TIMING: &str = "heartbeat_interval_ms = 50\nelection_timeout_min_ms = 2000\n\
                      election_timeout_max_ms = 2400\nwrite_timeout_ms = 20000\n";

async fn term(cluster: &Cluster) -> Value {
    let leader = cluster.leader().await;
    let status = cluster.nodes[leader].ask("cluster_status", json!([])).await;
    status["term"].clone()
}

#[tokio::test]
async fn no_work_however_long_causes_an_election() {
    let options = Options {
        cluster: TIMING,
        ..Options::default()
    };
    let mut cluster = Cluster::start(&options).await;
    let before = term(&cluster).await;
    for work in Work::ALL {
        // A debug build needs longer election timeouts for it; `writes.rs` has that test.
        if work == Work::LargestWrites {
            continue;
        }
        work.run(&mut cluster, WORK).await;
        assert_eq!(term(&cluster).await, before, "{work:?}");
    }
    cluster.agree().await;
}
