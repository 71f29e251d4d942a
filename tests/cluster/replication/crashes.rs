//! Tests killed nodes, under load and all at once, and their restart.

use crate::harness::{
    Cluster, Options, PATIENCE,
    load::{Load, longest_pause},
    quantity,
};
use serde_json::json;
use std::time::{Duration, Instant};

#[tokio::test]
async fn the_leader_is_killed_under_load() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 24).await;
    load.more(300).await;
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill().await;
    load.more(300).await;
    cluster.nodes[leader].restart().await;
    load.more(300).await;
    let account = load.finish().await;
    assert_eq!(
        account.refused,
        Vec::<String>::new(),
        "a write to a survivor waits for the new leader"
    );
    account.check_all(&cluster).await;
}

#[tokio::test]
async fn one_leader_after_the_other_is_killed_or_stopped_under_load() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 12).await;
    for signal in ["KILL", "TERM", "KILL", "TERM", "KILL"] {
        load.more(100).await;
        let leader = cluster.leader().await;
        cluster.nodes[leader].program().signal(signal);
        cluster.nodes[leader].ended().await;
        load.more(100).await;
        cluster.nodes[leader].restart().await;
        // A read waits until the node has caught up. Then the next node can be killed.
        cluster.nodes[leader].head().await;
    }
    load.finish().await.check_all(&cluster).await;
}

#[test]
fn a_pause_is_measured_within_its_period() {
    let origin = Instant::now();
    let at = |millis| origin + Duration::from_millis(millis);
    let acknowledged_at = [0, 1_010, 1_220, 1_300, 1_400, 2_900].map(at);
    let pause_ms = |start, end| longest_pause(&acknowledged_at, &(at(start)..at(end))).as_millis();

    assert_eq!(pause_ms(1_000, 1_410), 210, "other faults do not count");
    assert_eq!(pause_ms(1_000, 2_000), 600, "a pause need not have ended");
    assert_eq!(pause_ms(100, 1_000), 900, "no write was acknowledged");
}

/// Measures the numbers in the README: the time without an acknowledged write, and the time until a restarted node has
/// caught up.
#[tokio::test]
#[ignore = "minutes; `cargo test --test cluster fifty_leaders -- --ignored --nocapture`"]
async fn fifty_leaders_are_killed_under_load() {
    const KILLS: usize = 50;
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 8).await;
    let mut outages = Vec::new();
    let mut returns = Vec::new();
    for _ in 0..KILLS {
        load.more(100).await;
        let leader = cluster.leader().await;
        let killed = Instant::now();
        cluster.nodes[leader].kill().await;
        load.more(100).await;
        let start = Instant::now();
        cluster.nodes[leader].restart().await;
        cluster.nodes[leader].head().await;
        returns.push(start.elapsed());
        outages.push(killed..Instant::now());
    }
    let account = load.finish().await;
    let mut pauses: Vec<Duration> = outages
        .iter()
        .map(|outage| longest_pause(&account.times, outage))
        .collect();
    pauses.sort_unstable();
    returns.sort_unstable();
    eprintln!(
        "{KILLS} leaders killed, {} writes acknowledged of {}, {} refused; no node responded for p50 {:?}, at most {:?}; in \
         step after the restart: p50 {:?}, at most {:?}",
        account.acknowledged.len(),
        account.attempts,
        account.refused.len(),
        pauses[KILLS / 2],
        pauses[KILLS - 1],
        returns[KILLS / 2],
        returns[KILLS - 1],
    );
    account.check_all(&cluster).await;
}

/// Measures the time that a member needs to catch up with 10,000 missed entries, under load.
#[tokio::test]
#[ignore = "minutes; `cargo test --release --test cluster away_for_ten -- --ignored --nocapture`"]
async fn a_member_away_for_ten_thousand_entries_catches_up_soon() {
    const ROUNDS: usize = 9;
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 8).await;
    let mut returns = Vec::new();
    for _ in 0..ROUNDS {
        let away = cluster.follower().await;
        let applied = async |node: &crate::harness::Node| {
            let status = node.ask("cluster_status", json!([])).await;
            status["appliedIndex"].as_u64().unwrap()
        };
        let other = (away + 1) % 3;
        let goal = applied(&cluster.nodes[other]).await + 10_000;
        cluster.nodes[away].kill().await;
        while applied(&cluster.nodes[other]).await < goal {
            load.more(500).await;
        }
        cluster.nodes[away].restart().await;
        let start = Instant::now();
        cluster.nodes[away].head().await;
        returns.push(start.elapsed());
    }
    load.finish().await.check_all(&cluster).await;
    returns.sort_unstable();
    eprintln!(
        "in step after the start: p50 {:?}, at most {:?}",
        returns[ROUNDS / 2],
        returns[ROUNDS - 1]
    );
}

#[tokio::test]
async fn a_follower_is_killed_under_load() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 24).await;
    load.more(300).await;
    let follower = cluster.follower().await;
    cluster.nodes[follower].kill().await;
    load.more(300).await;
    cluster.nodes[follower].restart().await;
    load.more(300).await;
    let account = load.finish().await;
    assert_eq!(account.refused, Vec::<String>::new());
    account.check_all(&cluster).await;
}

#[tokio::test]
async fn all_nodes_are_killed_under_load_and_come_back_from_disk() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 24).await;
    load.more(600).await;
    for node in &cluster.nodes {
        assert!(node.is_running());
    }
    for node in &mut cluster.nodes {
        node.program().signal("KILL");
    }
    let account = load.finish().await;
    for node in &mut cluster.nodes {
        node.ended().await;
    }
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    account.check_all(&cluster).await;
    let before = quantity(&cluster.nodes[0].head().await["number"]);
    cluster.nodes[2].ask("evm_mine", json!([])).await;
    assert_eq!(quantity(&cluster.agree().await["number"]), before + 1);
}

#[tokio::test]
async fn with_the_leader_killed_a_write_to_a_survivor_succeeds_once_within_the_bound() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    for round in 1..=3_u64 {
        let leader = cluster.leader().await;
        let survivor = (leader + 1) % 3;
        let before = quantity(&cluster.nodes[survivor].head().await["number"]);
        cluster.nodes[leader].kill().await;
        cluster.nodes[survivor]
            .ask("evm_increaseTime", json!([100_000]))
            .await;
        cluster.nodes[survivor].ask("evm_mine", json!([])).await;
        let head = cluster.agree().await;
        assert_eq!(
            quantity(&head["number"]),
            before + 1,
            "evm_mine happened once"
        );
        let genesis = cluster.nodes[survivor]
            .ask("eth_getBlockByNumber", json!(["earliest", false]))
            .await;
        let clock = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .unwrap()
            .as_secs();
        let offset = quantity(&head["timestamp"]).cast_signed() - i128::from(clock);
        assert!(
            (offset - i128::from(round) * 100_000).abs() < 120,
            "round {round}: offset {offset}, genesis {genesis}"
        );
        cluster.nodes[leader].restart().await;
        cluster.agree().await;
    }
}

#[tokio::test]
async fn a_stopped_leader_does_not_respond_for_the_cluster_when_it_wakes() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let leader = cluster.leader().await;
    let survivor = (leader + 1) % 3;
    let to = "0x00000000000000000000000000000000000577ab";
    cluster.nodes[leader].program().signal("STOP");
    cluster.nodes[survivor]
        .ask("anvil_setBalance", json!([to, "0x1"]))
        .await;
    cluster.nodes[leader].program().signal("CONT");
    assert_eq!(
        cluster.nodes[leader].balance(to).await,
        1,
        "the old leader must not show the old state"
    );
    cluster.agree().await;
}

/// A machine that is suspended (a closed laptop, a halted virtual machine) changes leaders in the middle of writes.
/// A leader that then built on a replaced chain would never commit another write.
#[tokio::test]
async fn a_machine_that_stands_still_again_and_again_refuses_nothing() {
    let mut cluster = Cluster::start(&Options::for_elections()).await;
    let load = Load::start(&cluster, 16).await;
    for _ in 0..8 {
        for node in &mut cluster.nodes {
            node.program().signal("STOP");
        }
        // The pause is the fault itself, and must be longer than an election.
        tokio::time::sleep(std::time::Duration::from_millis(900)).await;
        for node in &mut cluster.nodes {
            node.program().signal("CONT");
        }
        load.more(40).await;
    }
    let account = load.finish().await;
    assert_eq!(account.refused, Vec::<String>::new());
    account.check_all(&cluster).await;
}

#[tokio::test]
async fn a_node_that_was_away_for_long_gets_a_snapshot() {
    let options = Options {
        storage: "snapshot_interval_entries = 50",
        ..Options::for_elections()
    };
    let mut cluster = Cluster::start(&options).await;
    let away = cluster.follower().await;
    cluster.nodes[away].kill().await;
    let load = Load::start(&cluster, 12).await;
    load.more(1200).await;
    let other = &cluster.nodes[(away + 1) % 3];
    for step in 0..300_u32 {
        other
            .ask(
                "anvil_setBalance",
                json!([format!("0x{:040x}", 0x5a9_0000 + step), "0x1"]),
            )
            .await;
    }
    let account = load.finish().await;
    let snapshot = other.ask("evm_snapshot", json!([])).await;
    // Two valid snapshots of the chain with a block between them, so that their states differ.
    other.ask("evm_mine", json!([])).await;
    other.ask("evm_snapshot", json!([])).await;
    cluster.nodes[away].restart().await;
    account.check_all(&cluster).await;
    assert_eq!(
        cluster.nodes[away]
            .balance("0x0000000000000000000000000000000005a90007")
            .await,
        1
    );
    // The log's snapshot must also have the chain's snapshots and the request ids.
    cluster.nodes[away].ask("evm_mine", json!([])).await;
    assert_eq!(
        cluster.nodes[away]
            .ask("evm_revert", json!([snapshot]))
            .await,
        true
    );
    cluster.agree().await;
    cluster.nodes[away].kill().await;
    cluster.nodes[away].restart().await;
    account.check_all(&cluster).await;
}

#[tokio::test]
async fn a_cluster_restarts_from_snapshots_of_its_log() {
    let options = Options {
        storage: "snapshot_interval_entries = 20",
        ..Options::for_elections()
    };
    let mut cluster = Cluster::start(&options).await;
    let load = Load::start(&cluster, 6).await;
    load.more(400).await;
    let account = load.finish().await;
    let head = cluster.agree().await;
    for node in &mut cluster.nodes {
        assert!(node.stop().await.status.success());
    }
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    assert_eq!(cluster.agree().await, head);
    account.check_all(&cluster).await;
}

#[tokio::test]
async fn a_single_node_keeps_its_chain_over_kills() {
    let mut cluster = Cluster::start(&Options {
        nodes: 1,
        ..Options::for_elections()
    })
    .await;
    let load = Load::start(&cluster, 4).await;
    load.more(200).await;
    cluster.nodes[0].program().signal("KILL");
    let account = load.finish().await;
    cluster.nodes[0].ended().await;
    let start = Instant::now();
    cluster.nodes[0].restart().await;
    account.check_all(&cluster).await;
    assert!(start.elapsed() < PATIENCE);
}
