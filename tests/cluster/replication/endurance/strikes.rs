//! The faults of an endurance run. After each all nodes run again, and the cluster can recover.

use super::Random;
use crate::harness::Cluster;
use serde_json::{Value, json};
use std::{
    fs,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// A fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Strike {
    KillLeader,
    KillFollower,
    KillLeaderAndAnother,
    KillAll,
    /// A node gets SIGTERM, and starts again.
    StopLeader,
    StopFollower,
    HaltLeader,
    HaltFollower,
    HaltAll,
    /// The leader is suspended while another node is killed and restarted.
    HaltLeaderAndKillAnother,
    Wipe,
    WipeLeader,
    CutOffLeader,
    CutOffAll,
    /// The leader is isolated, and another node loses its disk meanwhile.
    CutOffLeaderThenWipeAnother,
    DelayLeader,
}

/// The choice of faults; a fault that is listed more often is more frequent.
const ALL: [Strike; 22] = [
    Strike::KillLeader,
    Strike::KillLeader,
    Strike::KillLeader,
    Strike::KillFollower,
    Strike::KillLeaderAndAnother,
    Strike::KillAll,
    Strike::StopLeader,
    Strike::StopFollower,
    Strike::HaltLeader,
    Strike::HaltLeader,
    Strike::HaltLeader,
    Strike::HaltLeader,
    Strike::HaltFollower,
    Strike::HaltAll,
    Strike::HaltLeaderAndKillAnother,
    Strike::Wipe,
    Strike::WipeLeader,
    Strike::CutOffLeader,
    Strike::CutOffLeader,
    Strike::CutOffAll,
    Strike::CutOffLeaderThenWipeAnother,
    Strike::DelayLeader,
];

impl Strike {
    pub(super) fn draw(random: &mut Random) -> Self {
        ALL[random.below(ALL.len() as u64) as usize]
    }
}

/// Starts a node's process and waits until it listens.
pub(super) async fn restart(cluster: &mut Cluster, place: usize) {
    let node = &mut cluster.nodes[place];
    node.launch_with(&["--allow-faults"]);
    node.until_listening().await;
}

fn halt(cluster: &mut Cluster, places: &[usize], still: bool) {
    for place in places {
        let signal = if still { "STOP" } else { "CONT" };
        cluster.nodes[*place].program().signal(signal);
    }
}

async fn wipe(cluster: &mut Cluster, place: usize) {
    if cluster.nodes[place].is_running() {
        cluster.nodes[place].kill().await;
    }
    fs::remove_dir_all(cluster.data(place)).unwrap();
    restart(cluster, place).await;
}

/// Injects a network fault through any node.
async fn order(cluster: &Cluster, asked: usize, method: &str, params: Value) {
    let report = cluster.nodes[asked].ask(method, params).await;
    assert_eq!(report["unreachable"], json!([]), "{method}: {report}");
}

/// Isolates the leader, or all nodes from each other, and waits until the fault is over.
async fn cut_off(cluster: &Cluster, leader: usize, all: bool, time: Duration) {
    let names: Vec<&str> = cluster
        .nodes
        .iter()
        .map(|node| node.name.as_str())
        .collect();
    let others: Vec<&str> = names
        .iter()
        .copied()
        .filter(|name| *name != names[leader])
        .collect();
    let groups = if all {
        json!(names.iter().map(|name| [name]).collect::<Vec<_>>())
    } else {
        json!([[names[leader]], others])
    };
    let asked = (leader + 1) % names.len();
    order(
        cluster,
        asked,
        "cluster_partition",
        json!([groups, time.as_secs_f64()]),
    )
    .await;
    sleep(time).await;
}

/// Causes a fault and ends it. Returns the time at which the leader was killed while the others ran.
pub(super) async fn strike(
    cluster: &mut Cluster,
    strike: Strike,
    random: &mut Random,
) -> Option<Instant> {
    let leader = cluster.leader().await;
    let count = cluster.nodes.len();
    let another = (leader + 1 + random.below(count as u64 - 1) as usize) % count;
    let everyone: Vec<usize> = (0..count).collect();
    let time = random.millis(50, 2_500);
    match strike {
        Strike::KillLeader => {
            let killed = Instant::now();
            kill(cluster, &[leader], time.max(Duration::from_secs(1))).await;
            return Some(killed);
        }
        Strike::KillFollower => kill(cluster, &[another], time).await,
        Strike::KillLeaderAndAnother => kill(cluster, &[leader, another], time).await,
        Strike::KillAll => kill(cluster, &everyone, time).await,
        Strike::StopLeader | Strike::StopFollower => {
            let place = if strike == Strike::StopLeader {
                leader
            } else {
                another
            };
            cluster.nodes[place].stop().await;
            sleep(time).await;
            restart(cluster, place).await;
        }
        Strike::HaltLeader => stand_still(cluster, &[leader], time).await,
        Strike::HaltFollower => stand_still(cluster, &[another], time).await,
        Strike::HaltAll => stand_still(cluster, &everyone, time).await,
        Strike::HaltLeaderAndKillAnother => {
            halt(cluster, &[leader], true);
            cluster.nodes[another].kill().await;
            sleep(time).await;
            halt(cluster, &[leader], false);
            restart(cluster, another).await;
        }
        Strike::Wipe => wipe(cluster, another).await,
        Strike::WipeLeader => wipe(cluster, leader).await,
        Strike::CutOffLeader => cut_off(cluster, leader, false, time).await,
        Strike::CutOffAll => cut_off(cluster, leader, true, time).await,
        Strike::CutOffLeaderThenWipeAnother => {
            cut_off(cluster, leader, false, time).await;
            wipe(cluster, another).await;
        }
        Strike::DelayLeader => {
            let from = [cluster.nodes[leader].name.clone()];
            let (delay_ms, seconds) = (10 + random.below(60), time.as_secs_f64());
            let how = json!([delay_ms, {"from": from, "seconds": seconds}]);
            order(cluster, another, "cluster_delay", how).await;
            sleep(time).await;
        }
    }
    None
}

/// Kills processes, and starts them again later.
async fn kill(cluster: &mut Cluster, places: &[usize], away: Duration) {
    for place in places {
        cluster.nodes[*place].program().signal("KILL");
    }
    for place in places {
        cluster.nodes[*place].ended().await;
    }
    sleep(away).await;
    for place in places {
        cluster.nodes[*place].launch_with(&["--allow-faults"]);
    }
    for place in places {
        cluster.nodes[*place].until_listening().await;
    }
}

async fn stand_still(cluster: &mut Cluster, places: &[usize], time: Duration) {
    halt(cluster, places, true);
    sleep(time).await;
    halt(cluster, places, false);
}
