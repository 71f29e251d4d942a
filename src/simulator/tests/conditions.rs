//! Each of these conditions finds a failpoint that the same plan does not find without it.
//!
//! Node 1 bootstraps the cluster and leads it.

use super::*;
use crate::{
    plan::{
        ADD_BALANCE, ClusterConfig, Fault, Operation, RARE_WRITES, RareWrite, RunPlan, Step, Trial,
    },
    simulation::run_plan,
};
use praline_consensus::ConsensusConfig;
use std::time::Duration;

/// The time at which the cluster has applied its first writes, in milliseconds.
const READY_MS: u64 = 1_000;

/// Returns a plan with 30 writes before [`READY_MS`], and these steps at their times after it.
fn plan(config: ClusterConfig, steps: impl IntoIterator<Item = (u64, Step)>) -> RunPlan {
    let first = (600..900).step_by(10).map(|at_ms| (at_ms, push(1)));
    let later = steps
        .into_iter()
        .map(|(at_ms, step)| (READY_MS + at_ms, step));
    let timed = |(at_ms, step)| (Duration::from_millis(at_ms), step);
    let mut steps: Vec<_> = first.chain(later).map(timed).collect();
    steps.sort_by_key(|(at, _)| *at);
    RunPlan { config, steps }
}

fn push(node: u64) -> Step {
    Step::Send(node, Operation::Push(0))
}

fn get(node: u64) -> Step {
    Step::Send(node, Operation::Get(0))
}

/// Returns a config whose logs are purged often.
fn purging() -> ClusterConfig {
    ClusterConfig {
        consensus: ConsensusConfig {
            checkpoint_every_entries: 20,
            keep_entries: 0,
            ..ConsensusConfig::default()
        },
        ..ClusterConfig::default()
    }
}

/// Returns a plan without faults, which may end with a trial.
fn with_trial(trial: Option<Trial>) -> RunPlan {
    let config = ClusterConfig {
        trials: trial.into_iter().collect(),
        ..ClusterConfig::default()
    };
    plan(config, [(0, Step::Nothing)])
}

/// Checks that one of the first `seeds` finds a violation that contains `words`, and only with both the failpoint and
/// the condition. `plan_of` gets the seed, and whether the plan has the condition.
fn is_found(failpoint: Failpoint, words: &str, seeds: u64, plan_of: impl Fn(u64, bool) -> RunPlan) {
    let violation = |seed, has_condition| {
        run_plan(&Settings::new(seed, 0), plan_of(seed, has_condition)).violation
    };
    let (seed, found) = run_with(failpoint, || {
        (0..seeds).find_map(|seed| {
            assert_eq!(
                violation(seed, false),
                None,
                "seed {seed} without the condition"
            );
            Some((seed, violation(seed, true)?))
        })
    })
    .unwrap();
    println!("{failpoint:?}: seed {seed}: {found}");
    assert!(found.contains(words), "{found}");
    assert_eq!(
        violation(seed, true),
        None,
        "seed {seed} without the failpoint"
    );
}

/// The leader is isolated after a write. With short timeouts, the next leader accepts writes within 100 ms.
#[test]
fn other_timings_find_a_lease_that_ignores_the_config() {
    is_found(
        Failpoint::ReadLeaseNotConfigured,
        "began after",
        20,
        |_, is_short| {
            let mut config = ClusterConfig::default();
            config.consensus.shared_clock = true;
            if is_short {
                config.consensus.heartbeat_ms = 20;
                config.consensus.election_timeout_min_ms = 60;
                config.consensus.election_timeout_max_ms = 150;
            }
            let faults = [
                Fault::Isolate(1, 500),
                Fault::Reset(2, 1),
                Fault::Reset(3, 1),
            ];
            let mut steps = vec![(0, get(1)), (5, push(1))];
            steps.extend(faults.map(|fault| (8, Step::Fault(fault))));
            steps.extend((80..110).flat_map(|at_ms| [(at_ms, push(2)), (at_ms, get(1))]));
            steps.push((600, Step::Nothing));
            plan(config, steps)
        },
    );
}

#[test]
fn a_late_leader_finds_heartbeats_that_count_only_in_time() {
    is_found(
        Failpoint::LateHeartbeatsIgnored,
        "no progress",
        4,
        |seed, is_late| with_trial(is_late.then_some(Trial::LateLeader(60_000 * (seed + 1)))),
    );
}

#[test]
fn long_work_finds_a_read_that_does_not_wait_for_it() {
    is_found(
        Failpoint::ReadServedAtTimeout,
        "began after",
        1,
        |_, is_long| {
            let work = Step::Fault(Fault::Work(2, if is_long { 3_000 } else { 0 }));
            let steps = [(0, work), (10, push(1)), (50, push(1)), (100, get(2))];
            plan(
                ClusterConfig::default(),
                steps.into_iter().chain([(3_500, Step::Nothing)]),
            )
        },
    );
}

#[test]
fn leaving_clients_find_a_task_that_ends_with_its_client() {
    is_found(
        Failpoint::HangUpEndsReads,
        "serve reads",
        10,
        |_, leaves| {
            let config = ClusterConfig {
                leaving: if leaves { 300 } else { 0 },
                ..ClusterConfig::default()
            };
            plan(config, (0..200).map(|at_ms| (at_ms, get(2))))
        },
    );
}

#[test]
fn all_writes_find_a_setting_that_a_restart_loses() {
    is_found(
        Failpoint::PriceBumpNotRestored,
        "stored form",
        1,
        |_, is_rare| {
            let write = if is_rare {
                Operation::Rare(RareWrite::PriceBump, 5)
            } else {
                Operation::Cheat(ADD_BALANCE, 5)
            };
            let restart = Step::Fault(Fault::Kill(2, 20));
            plan(
                ClusterConfig::default(),
                [(0, Step::Send(1, write)), (500, restart)],
            )
        },
    );
}

#[test]
fn a_minority_that_stays_down_finds_a_leader_that_needs_all_voters() {
    is_found(
        Failpoint::ConfirmationNeedsAllVoters,
        "no progress",
        1,
        |seed, is_down| with_trial(is_down.then_some(Trial::MinorityDown(seed))),
    );
}

/// A checkpoint frees several segments. Their unsynced removals all survive a kill, but only some survive a power loss.
#[test]
fn a_power_loss_finds_a_log_that_refuses_the_gap_of_unsynced_removals() {
    is_found(
        Failpoint::GapOfRemovalsRefused,
        "is missing",
        20,
        |seed, loses_power| {
            let mut config = purging();
            config.nodes = 1;
            config.consensus.checkpoint_every_entries = 1_000;
            config.sizes.segment_bytes = 8_192;
            let end = if loses_power {
                Fault::PowerLoss(1, 20)
            } else {
                Fault::Kill(1, 20)
            };
            let mut steps: Vec<_> = (0..100 + seed).map(|at_ms| (at_ms, push(1))).collect();
            steps.extend([
                (150, Step::Fault(Fault::Checkpoint(1))),
                (250, push(1)),
                (260, Step::Fault(end)),
            ]);
            plan(config, steps)
        },
    );
}

#[test]
fn a_lost_chain_finds_a_log_that_is_kept_without_it() {
    is_found(
        Failpoint::LostChainIgnored,
        "cannot start",
        1,
        |_, is_lost| {
            let end = if is_lost {
                Fault::LoseChain(2, 20)
            } else {
                Fault::Kill(2, 20)
            };
            plan(purging(), [(0, Step::Fault(end))])
        },
    );
}

#[test]
fn a_long_mine_finds_a_request_that_is_completed_early() {
    is_found(
        Failpoint::MiningCompletedEarly,
        "2 times",
        1,
        |_, is_long| {
            let mine = Step::Send(2, Operation::Mine(if is_long { 65 } else { 2 }));
            plan(ClusterConfig::default(), [(0, mine), (100, Step::Nothing)])
        },
    );
}

#[test]
fn an_old_copy_finds_a_leader_that_refuses_a_shorter_log() {
    is_found(
        Failpoint::ShorterLogRefused,
        "reversion",
        5,
        |seed, is_old| with_trial(is_old.then_some(Trial::OldCopy(seed))),
    );
}

/// The trial detects that the cluster is still in joint consensus.
#[test]
fn an_interrupted_change_finds_voters_that_stay_in_joint_consensus() {
    is_found(
        Failpoint::ChangeLeftHalf,
        "does not end",
        30,
        |seed, is_interrupted| {
            let config = ClusterConfig {
                nodes: 2,
                trials: vec![Trial::MinorityDown(seed)],
                ..ClusterConfig::default()
            };
            let grow = if is_interrupted {
                Fault::InterruptedGrow(seed)
            } else {
                Fault::Grow
            };
            plan(config, [(0, Step::Fault(grow)), (500, Step::Nothing)])
        },
    );
}

#[test]
fn an_interrupted_transfer_finds_writes_that_stay_paused() {
    is_found(
        Failpoint::TransferKeepsPause,
        "no progress",
        16,
        |seed, is_interrupted| {
            let transfer = if is_interrupted {
                Fault::InterruptedTransfer(2, 250 * seed)
            } else {
                Fault::Transfer(2)
            };
            plan(
                ClusterConfig::default(),
                [(0, Step::Fault(transfer)), (100, Step::Nothing)],
            )
        },
    );
}

/// A write that is always rejected would test nothing.
#[test]
fn every_rare_write_can_succeed() {
    let funds = [RareWrite::Funds, RareWrite::Account];
    let writes = funds.iter().chain(RARE_WRITES);
    let send = |write: &RareWrite| Step::Send(2, Operation::Rare(*write, 501));
    // A replay waits for the upstream network, and no other write may overtake it.
    let times_ms = (0..).step_by(500);
    let steps = times_ms
        .zip(writes.map(send))
        .chain([(10_000, Step::Nothing)]);
    let report = run_plan(&Settings::new(0, 0), plan(ClusterConfig::default(), steps));
    assert_eq!(report.violation, None, "{report}");
    assert_eq!(report.operations.0, report.operations.1, "{report}");
}
