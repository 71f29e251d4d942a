//! Leaders freeze, are slow, or crash during a membership change.
//!
//! Node 1 bootstraps the cluster and leads it.

use super::*;
use crate::{
    plan::{ClusterConfig, Fault, Operation, RunPlan, Step},
    simulation::run_plan,
    world::network::LinkConditions,
};
use praline_consensus::{ConsensusConfig, disk::Sizes};
use praline_types::MemberId;
use std::time::Duration;

fn plan(nodes: u64, consensus: ConsensusConfig, mut steps: Vec<(u64, Step)>) -> RunPlan {
    let latency_us = 500;
    steps.sort_by_key(|(at_ms, _)| *at_ms);
    let timed = |(at_ms, step)| (Duration::from_millis(at_ms), step);
    RunPlan {
        config: ClusterConfig {
            nodes,
            links: LinkConditions {
                latency_min_us: latency_us,
                latency_max_us: latency_us,
                ..LinkConditions::default()
            },
            consensus,
            sizes: Sizes {
                segment_bytes: 65_536,
                window_bytes: 65_536,
            },
            ..ClusterConfig::default()
        },
        steps: steps.into_iter().map(timed).collect(),
    }
}

fn fault(at_ms: u64, fault: Fault) -> (u64, Step) {
    (at_ms, Step::Fault(fault))
}

fn writes(
    node: MemberId,
    times_ms: impl Iterator<Item = u64>,
) -> impl Iterator<Item = (u64, Step)> {
    times_ms.map(move |at_ms| (at_ms, Step::Send(node, Operation::Push(0))))
}

/// Freezes the leader after it has sent an entry. The others elect a new leader, which accepts a write. The old leader
/// resumes, gets reads, and only then the responses to its append.
fn halted(seed: u64, shared_clock: bool) -> Report {
    const SENT_MS: u64 = 1_100;
    const LATE_MS: u64 = 3_000;
    let consensus = ConsensusConfig {
        election_timeout_max_ms: 600,
        shared_clock,
        ..ConsensusConfig::default()
    };
    let reads =
        (SENT_MS + 493..SENT_MS + 501).map(|at_ms| (at_ms, Step::Send(1, Operation::Get(0))));
    let mut steps: Vec<_> = writes(1, (600..1_000).step_by(50)).chain(reads).collect();
    for other in [2, 3] {
        steps.extend(writes(other, (SENT_MS + 350..SENT_MS + 490).step_by(7)));
        let late_us = 497_000 + other * 1_000;
        steps.push(fault(SENT_MS - 1, Fault::Slow(other, 1, late_us, LATE_MS)));
    }
    steps.extend(writes(1, std::iter::once(SENT_MS)));
    steps.push(fault(SENT_MS + 2, Fault::Freeze(1, 490)));
    run_plan(&Settings::new(seed, 0), plan(3, consensus, steps))
}

#[test]
fn a_frozen_leader_serves_no_stale_read() {
    for shared_clock in [false, true] {
        for seed in sample(0..40) {
            let report = halted(seed, shared_clock);
            assert_eq!(report.violation, None, "{report}");
        }
    }
}

#[test]
fn a_read_that_is_confirmed_by_stale_acks_is_found() {
    let found = run_with(Failpoint::StaleAckConfirmsRead, || {
        (0..40).find_map(|seed| Some((seed, halted(seed, false).violation?)))
    });
    let (seed, violation) = found.unwrap();
    println!("seed {seed}: {violation}");
    for shared_clock in [false, true] {
        assert_eq!(halted(seed, shared_clock).violation, None);
    }
}

#[test]
fn a_slow_leader_is_kept_or_replaced_without_failed_writes() {
    for late_ms in [60, 150, 250, 500] {
        let mut steps: Vec<_> = (1..=3)
            .flat_map(|node| writes(node, (600 + node..6_000).step_by(150)))
            .collect();
        for other in [2, 3] {
            steps.push(fault(1_000, Fault::Slow(1, other, late_ms * 1_000, 5_000)));
        }
        let report = run_plan(
            &Settings::new(late_ms, 0),
            plan(3, ConsensusConfig::default(), steps),
        );
        assert_eq!(report.violation, None, "{late_ms} ms late: {report}");
        let (asked, done) = report.operations;
        assert_eq!(asked, done, "{late_ms} ms late: {report}");
    }
}

/// Asks the leader to transfer to a member that has lost its disk, while no other one can lead.
fn transfer_to_the_recovering() -> Report {
    let mut steps: Vec<_> = writes(1, (2_500..4_000).step_by(50)).collect();
    steps.extend(writes(1, (600..900).step_by(50)));
    steps.extend([
        fault(1_000, Fault::Isolate(3, 700)),
        fault(1_005, Fault::Wipe(2, 10)),
        fault(1_100, Fault::Transfer(2)),
    ]);
    run_plan(
        &Settings::new(0, 0),
        plan(3, ConsensusConfig::default(), steps),
    )
}

/// Asks the leader to transfer to a member that is killed `ends_after_us` later. The clients' timeout is shorter than
/// an election.
fn interrupted_transfer(ends_after_us: u64) -> Report {
    let mut steps: Vec<_> = writes(1, (600..4_000).step_by(50)).collect();
    steps.push(fault(1_030, Fault::InterruptedTransfer(2, ends_after_us)));
    let mut plan = plan(3, ConsensusConfig::default(), steps);
    plan.config.timeout_ms = 100;
    run_plan(&Settings::new(ends_after_us, 0), plan)
}

/// Grows a cluster of two. Its leader is killed during the change, and later the other initial member.
fn interrupted_change(moment_ms: u64) -> Report {
    let mut steps: Vec<_> = writes(1, (4_000..7_000).step_by(50)).collect();
    steps.extend(writes(1, (600..900).step_by(50)));
    steps.extend([
        fault(1_000, Fault::Grow),
        fault(1_000 + moment_ms, Fault::Kill(1, 100)),
        fault(3_900, Fault::Kill(2, 5_000)),
    ]);
    run_plan(
        &Settings::new(moment_ms, 0),
        plan(2, ConsensusConfig::default(), steps),
    )
}

/// Freezes node 5 while node 2 recovers. Then node 1 is killed, so that a majority needs node 2.
fn silent_member() -> Report {
    let mut steps: Vec<_> = writes(3, (1_600..5_000).step_by(50)).collect();
    steps.extend(writes(1, (600..900).step_by(50)));
    steps.extend([
        fault(1_000, Fault::Freeze(5, 6_000)),
        fault(1_000, Fault::Wipe(2, 20)),
        fault(1_500, Fault::Kill(1, 5_000)),
    ]);
    run_plan(
        &Settings::new(0, 0),
        plan(5, ConsensusConfig::default(), steps),
    )
}

/// Restarts node 3 after other members have joined. One of those leads; `entries` sets the log's length before it
/// joined.
fn unknown_leader(entries: u64) -> Report {
    let mut steps: Vec<_> = writes(1, (600..600 + entries).step_by(2)).collect();
    steps.extend(writes(3, (7_000..8_000).step_by(50)));
    steps.push(fault(500, Fault::Kill(3, 4_000)));
    steps.extend([800, 1_100, 1_400].map(|at_ms| fault(at_ms, Fault::Grow)));
    steps.push(fault(2_500, Fault::Transfer(18)));
    steps.extend(writes(1, (900..2_400).step_by(10)));
    run_plan(
        &Settings::new(entries, 0),
        plan(3, ConsensusConfig::default(), steps),
    )
}

/// A request for many blocks takes several entries. Its leader applies them slowly, and another member leads meanwhile.
fn interrupted_mining(away_ms: u64) -> Report {
    const ASKED_AT_MS: u64 = 1_000;
    let mut steps: Vec<_> = writes(1, (600..900).step_by(50)).collect();
    let back_at = ASKED_AT_MS + 50 + away_ms;
    steps.extend([
        fault(ASKED_AT_MS - 1, Fault::Work(1, 1_000)),
        (ASKED_AT_MS, Step::Send(1, Operation::Mine(250))),
        fault(ASKED_AT_MS + 50, Fault::Transfer(2)),
        (back_at - 20, Step::Send(2, Operation::Push(0))),
        fault(back_at, Fault::Transfer(1)),
    ]);
    run_plan(
        &Settings::new(away_ms, 0),
        plan(3, ConsensusConfig::default(), steps),
    )
}

/// Returns whether no invariant is violated and at most `failures` operations did not succeed.
fn stays_available(report: &Report, failures: u64) -> bool {
    let (asked, done) = report.operations;
    report.violation.is_none() && asked - done <= failures
}

/// The maximum number of clients that time out while a leader is replaced. The successor may be killed just after it
/// was elected, so that the others wait for an election timeout.
const FAILURES_MAX: u64 = 8;

/// openraft's own transfer refuses all writes until another leader is elected.
#[test]
fn writes_continue_when_the_target_of_a_transfer_crashes() {
    for ends_after_us in (0..4_000).step_by(250) {
        let report = interrupted_transfer(ends_after_us);
        let stays_available = stays_available(&report, FAILURES_MAX);
        assert!(stays_available, "after {ends_after_us} µs: {report}");
    }
    let report = transfer_to_the_recovering();
    assert!(stays_available(&report, 0), "{report}");
}

/// Asks the leader to transfer to a frozen member. The clients' timeout is much shorter than the election timeout.
fn transfer_to_a_paused_member() -> Report {
    let consensus = ConsensusConfig {
        election_timeout_min_ms: 1_000,
        election_timeout_max_ms: 1_200,
        ..ConsensusConfig::default()
    };
    let mut steps: Vec<_> = writes(1, (3_000..4_500).step_by(50)).collect();
    steps.extend([
        fault(3_120, Fault::Freeze(2, 500)),
        fault(3_130, Fault::Transfer(2)),
    ]);
    let mut plan = plan(3, consensus, steps);
    plan.config.timeout_ms = 100;
    run_plan(&Settings::new(0, 0), plan)
}

#[test]
fn a_transfer_that_refuses_writes_is_found() {
    let healthy = transfer_to_a_paused_member();
    assert_eq!(healthy.violation, None, "{healthy}");
    assert_eq!(healthy.operations.0, healthy.operations.1, "{healthy}");
    let failed = run_with(
        Failpoint::TransferRefusesWrites,
        transfer_to_a_paused_member,
    );
    assert!(failed.operations.1 < failed.operations.0, "{failed}");
}

/// Regression (seed 0, interrupted changes): the member applied the first entries and closed its connection to the
/// leader, which was not in their membership.
#[test]
fn a_member_follows_a_leader_that_joined_while_it_was_away() {
    for entries in [0, 100, 300] {
        let report = unknown_leader(entries);
        assert!(stays_available(&report, 0), "{entries} entries: {report}");
    }
}

/// In joint consensus, the loss of an old voter would stop the cluster.
#[test]
fn a_change_of_the_voters_that_lost_its_leader_is_completed() {
    let moments = || 100..140;
    for moment_ms in moments() {
        let report = interrupted_change(moment_ms);
        assert!(
            stays_available(&report, 3),
            "after {moment_ms} ms: {report}"
        );
    }
    let is_found = |moment_ms| {
        let report = run_with(Failpoint::ChangeLeftHalf, || interrupted_change(moment_ms));
        !stays_available(&report, 3)
    };
    assert!(moments().any(is_found));
}

#[test]
fn a_request_for_many_blocks_outlives_a_change_of_the_leader() {
    for away_ms in (40..400).step_by(20) {
        let report = interrupted_mining(away_ms);
        assert!(
            stays_available(&report, 0),
            "away for {away_ms} ms: {report}"
        );
    }
}

#[test]
fn a_recovering_member_does_not_wait_for_silent_ones() {
    let report = silent_member();
    assert!(stays_available(&report, 5), "{report}");
    let report = run_with(Failpoint::SilentMembersAwaited, silent_member);
    assert!(!stays_available(&report, 5), "{report}");
}

/// A vote among five takes two round trips. The timeouts are the program's defaults.
#[test]
fn five_voters_elect_a_leader_over_round_trips_of_60_ms() {
    let consensus = ConsensusConfig {
        election_timeout_min_ms: 300,
        election_timeout_max_ms: 400,
        ..ConsensusConfig::default()
    };
    let mut steps: Vec<_> = writes(2, (3_000..5_000).step_by(200)).collect();
    for (from, to) in (2..=5).flat_map(|from| (2..=5).map(move |to| (from, to))) {
        steps.extend((from != to).then(|| fault(900, Fault::Slow(from, to, 30_000, 9_000))));
    }
    steps.extend([fault(1_000, Fault::Kill(1, 9_000)), (9_000, Step::Nothing)]);
    let report = run_plan(&Settings::new(0, 0), plan(5, consensus, steps));
    assert_eq!(report.violation, None, "{report}");
    assert_eq!(report.operations.0, report.operations.1, "{report}");
}
