//! A member loses power while it recovers from the loss of its disk. Random plans hardly ever reach this case.
//!
//! Node 1 leads without a connection to node 3, so nodes 1 and 2 have the acknowledged entries. Node 2 gets an empty
//! disk. During its recovery the power of node 2 fails, and node 1 is isolated. Node 3 never had the entries, and node
//! 2 has some of them or none. These two must not elect a leader.

use super::*;
use crate::{
    plan::{ClusterConfig, Fault, Operation, RunPlan, Step},
    simulation::run_plan,
    world::network::LinkConditions,
};
use praline_consensus::ConsensusConfig;
use praline_types::MemberId;
use std::time::Duration;

const WIPED_AT_MS: u64 = 1_200;
/// The times of the power loss after the wipe, in milliseconds. They cover the whole recovery.
const MOMENTS_MS: std::ops::Range<u64> = 20..320;
const AWAY_MS: u64 = 3_000;

fn config() -> ClusterConfig {
    let latency_us = 2_000;
    ClusterConfig {
        links: LinkConditions {
            latency_min_us: latency_us,
            latency_max_us: latency_us,
            ..LinkConditions::default()
        },
        consensus: ConsensusConfig {
            checkpoint_every_entries: 20,
            keep_entries: 0,
            ..ConsensusConfig::default()
        },
        ..ClusterConfig::default()
    }
}

fn ordered(mut steps: Vec<(u64, Step)>) -> RunPlan {
    steps.sort_by_key(|(at_ms, _)| *at_ms);
    let timed = |(at_ms, step)| (Duration::from_millis(at_ms), step);
    RunPlan {
        config: config(),
        steps: steps.into_iter().map(timed).collect(),
    }
}

fn plan(power_fails_at_ms: u64) -> RunPlan {
    let ask = |at_ms: u64| (at_ms, Step::Send(1, Operation::Push(0)));
    let fault = |at_ms: u64, fault: Fault| (at_ms, Step::Fault(fault));
    let both_know = (600..700).step_by(10).map(ask);
    let one_knows = (720..1_180).step_by(10).map(ask);
    let mut steps: Vec<_> = both_know.chain(one_knows).collect();
    steps.extend([
        fault(710, Fault::Cut(1, 3, AWAY_MS)),
        fault(710, Fault::Cut(3, 1, AWAY_MS)),
        // Slow writes of the new disk prolong the recovery.
        fault(WIPED_AT_MS + 1, Fault::SlowDisk(2, 15_000, AWAY_MS)),
        fault(WIPED_AT_MS, Fault::Wipe(2, 20)),
        fault(power_fails_at_ms, Fault::PowerLoss(2, 20)),
        fault(power_fails_at_ms, Fault::Isolate(1, AWAY_MS)),
        (power_fails_at_ms + 1_500, Step::Send(3, Operation::Get(0))),
    ]);
    ordered(steps)
}

fn at(moment_ms: u64) -> Report {
    run_plan(&Settings::new(0, 0), plan(WIPED_AT_MS + moment_ms))
}

/// Nodes 1 and 2 have the acknowledged entries. A bit flips at node 2, and node 1 is isolated. The seed chooses the bit.
#[test]
fn corruption_that_is_truncated_is_found() {
    let flipped = |seed| {
        let asks = (600..1_180).step_by(50);
        let mut steps: Vec<_> = asks
            .map(|at_ms| (at_ms, Step::Send(1, Operation::Push(0))))
            .collect();
        steps.extend([
            (590, Step::Fault(Fault::Cut(1, 3, AWAY_MS))),
            (590, Step::Fault(Fault::Cut(3, 1, AWAY_MS))),
            (590, Step::Fault(Fault::Work(2, AWAY_MS))),
            (1_200, Step::Fault(Fault::BitFlip(2, 20))),
            (1_200, Step::Fault(Fault::Isolate(1, AWAY_MS))),
            (2_700, Step::Send(3, Operation::Get(0))),
        ]);
        let mut plan = ordered(steps);
        // An applied entry, a checkpoint or a later segment would show that entries are missing.
        plan.config.consensus = ConsensusConfig::default();
        plan.config.sizes.segment_bytes = 1 << 20;
        run_plan(&Settings::new(seed, 0), plan).violation
    };
    let found = run_with(Failpoint::CorruptionTruncated, || {
        (0..100).find(|seed| flipped(*seed).is_some())
    });
    assert_eq!(
        flipped(found.unwrap()),
        None,
        "the seed fails without the failpoint, too"
    );
}

/// Nodes 1 and 2 have the acknowledged entries. Node 2 loses its log, and then node 1 is isolated. Nodes 2 and 3 must
/// not continue.
fn lost_log() -> Report {
    let mut steps: Vec<_> = (600..1_200)
        .step_by(10)
        .map(|at_ms| (at_ms, Step::Send(1, Operation::Push(0))))
        .collect();
    steps.extend([
        (700, Step::Fault(Fault::Kill(3, 460))),
        // The chain's last flush is older than this.
        (1_150, Step::Fault(Fault::LoseLog(2, 20))),
        (1_151, Step::Fault(Fault::Isolate(1, AWAY_MS))),
        (2_500, Step::Send(3, Operation::Push(0))),
    ]);
    run_plan(&Settings::new(0, 0), ordered(steps))
}

/// The leader and the new member are partitioned from the others, `moment_ms` after the cluster began to grow. The
/// other two continue. Then one of them loses its disk, and the other one is down when the partition heals.
fn change_begun_alone(moment_ms: u64) -> Report {
    const GROWS_AT_MS: u64 = 1_000;
    const CUT_MS: u64 = 1_500;
    let cut_at = GROWS_AT_MS + moment_ms;
    let heals_at = cut_at + CUT_MS;
    let ask = |node: MemberId| move |at_ms: u64| (at_ms, Step::Send(node, Operation::Push(0)));
    let mut steps: Vec<_> = (600..900).step_by(10).map(ask(1)).collect();
    steps.extend((heals_at - 300..heals_at - 50).step_by(10).map(ask(2)));
    steps.extend((heals_at + 100..heals_at + 1_000).step_by(50).map(ask(1)));
    let new_and_leader = 0b1001;
    steps.extend([
        (GROWS_AT_MS, Step::Fault(Fault::Grow)),
        (cut_at, Step::Fault(Fault::Split(new_and_leader, CUT_MS))),
        (heals_at - 20, Step::Fault(Fault::Wipe(3, 10))),
        (heals_at - 19, Step::Fault(Fault::Kill(2, AWAY_MS))),
    ]);
    run_plan(&Settings::new(0, 0), ordered(steps))
}

#[test]
fn a_lost_log_that_is_trusted_is_found() {
    let healthy = lost_log();
    assert_eq!(healthy.violation, None, "{healthy}");
    let found = run_with(Failpoint::LostLogTrusted, lost_log);
    println!("{}", found.violation.unwrap());
}

/// Orders a search by the distance from a moment at which it is known to have found its bug.
fn nearest_first(moments: impl Iterator<Item = u64>, known_ms: u64) -> impl Iterator<Item = u64> {
    let mut moments: Vec<_> = moments.collect();
    moments.sort_by_key(|moment_ms| moment_ms.abs_diff(known_ms));
    moments.into_iter()
}

#[test]
fn a_recovery_without_its_marker_is_found() {
    let found = run_with(Failpoint::RecoveryNotMarked, || {
        nearest_first(MOMENTS_MS.step_by(5), 65)
            .find_map(|moment_ms| Some((moment_ms, at(moment_ms).violation?)))
    });
    let (moment_ms, violation) = found.unwrap();
    println!("{moment_ms} ms after the wiping: {violation}");
    assert_eq!(at(moment_ms).violation, None);
}

/// Node 2 recovers from entries instead of a snapshot, and applies them before they are synced.
#[test]
fn a_recovery_ends_only_when_its_entries_are_synced() {
    let violation = |moment_ms| {
        let mut plan = plan(WIPED_AT_MS + moment_ms);
        plan.config.consensus = ConsensusConfig::default();
        for (_, step) in &mut plan.steps {
            if let Step::Fault(Fault::SlowDisk(_, delay_us, _)) = step {
                *delay_us = 80_000;
            }
        }
        run_plan(&Settings::new(0, 0), plan).violation
    };
    let found: Vec<u64> = run_with(Failpoint::RecoveryNotSynced, || {
        let moments = (20..600).step_by(10);
        let found = moments.filter(|moment_ms| violation(*moment_ms).is_some());
        found.take(3).collect()
    });
    assert!(!found.is_empty());
    for moment_ms in found {
        assert_eq!(violation(moment_ms), None, "after {moment_ms} ms");
    }
}

/// The reachable members are a majority of the new voters but not of the old ones, so no write may succeed before node
/// 2 is back.
#[test]
fn a_change_of_an_isolated_leader_does_not_give_it_a_majority() {
    let moments = || 50..250;
    for moment_ms in sample(moments()) {
        let report = change_begun_alone(moment_ms);
        assert_eq!(report.violation, None, "cut after {moment_ms} ms: {report}");
    }
    let found = run_with(Failpoint::VoterSetsMerged, || {
        nearest_first(moments(), 115)
            .find_map(|moment_ms| Some((moment_ms, change_begun_alone(moment_ms).violation?)))
    });
    let (moment_ms, violation) = found.unwrap();
    println!("cut after {moment_ms} ms: {violation}");
    assert_eq!(change_begun_alone(moment_ms).violation, None);
}

#[test]
fn a_recovery_may_be_interrupted_at_any_moment() {
    let mut snapshots = 0;
    for moment_ms in sample(MOMENTS_MS.step_by(10)) {
        let report = at(moment_ms);
        assert_eq!(
            report.violation, None,
            "{moment_ms} ms after the wiping: {report}"
        );
        assert!(report.operations.1 > 50, "{report}");
        snapshots += report.snapshots;
    }
    assert!(snapshots > 0, "no snapshot was interrupted");
}

/// Regression (seed 61): the disk was full when the recovery marker was to be written. The member gave up and never
/// voted again.
#[test]
fn a_full_disk_only_delays_a_recovery() {
    for full_ms in (50..1_000).step_by(50) {
        let mut steps: Vec<_> = (600..1_180)
            .step_by(20)
            .map(|at_ms| (at_ms, Step::Send(1, Operation::Push(0))))
            .collect();
        let fault = |at_ms: u64, fault: Fault| (at_ms, Step::Fault(fault));
        steps.extend([
            fault(WIPED_AT_MS, Fault::Wipe(2, 20)),
            fault(WIPED_AT_MS + 1, Fault::DiskFull(2, full_ms)),
            // Without the vote of node 2 there is no majority after this.
            fault(3_000, Fault::Isolate(3, 60_000)),
            (4_000, Step::Send(1, Operation::Push(0))),
        ]);
        let report = run_plan(&Settings::new(0, 0), ordered(steps));
        assert_eq!(report.violation, None, "full for {full_ms} ms: {report}");
    }
}
