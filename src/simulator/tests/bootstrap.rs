//! Members crash or lose their disks while the cluster bootstraps. The faults of random plans begin later.

use super::*;
use crate::{
    plan::{ClusterConfig, Fault, Operation, RunPlan, Step},
    simulation::run_plan,
};
use praline_types::MemberId;
use std::time::Duration;

/// Starts a cluster of three and an additional node. The times of `faults` are in milliseconds.
fn interrupted(seed: u64, faults: &[(u64, Fault)]) -> Report {
    let mut steps = vec![(Duration::from_millis(1), Step::Fault(Fault::Grow))];
    let faults = faults.iter();
    steps.extend(faults.map(|(at_ms, fault)| (Duration::from_millis(*at_ms), Step::Fault(*fault))));
    steps.push((Duration::from_secs(4), Step::Send(1, Operation::Push(0))));
    steps.sort_by_key(|(at, _)| *at);
    let config = ClusterConfig::default();
    run_plan(&Settings::new(seed, 0), RunPlan { config, steps })
}

/// Starts node 3 late. Before that, one of the others loses its disk while the other one is down.
fn latecomer(variant: u64) -> Report {
    let ms = Duration::from_millis;
    // A majority needs about two seconds to start without node 3.
    let writes = (2_600..3_000).step_by(20);
    let mut steps: Vec<_> = writes
        .map(|at| (ms(at), Step::Send(1 + at / 20 % 2, Operation::Push(0))))
        .collect();
    steps.push((ms(3_000), Step::Fault(Fault::Latecomer(variant))));
    steps.push((ms(7_000), Step::Send(1, Operation::Push(0))));
    let config = ClusterConfig {
        late_ms: vec![5_000],
        ..ClusterConfig::default()
    };
    run_plan(&Settings::new(variant, 0), RunPlan { config, steps })
}

#[test]
fn a_majority_that_starts_a_cluster_without_the_others_is_found() {
    for variant in 0..4 {
        assert_started(&latecomer(variant), variant);
    }
    let found = run_with(Failpoint::MajorityBootstraps, || {
        (0..10).find_map(|variant| latecomer(variant).violation)
    });
    println!("{}", found.unwrap());
}

fn assert_started(report: &Report, what: impl std::fmt::Debug) {
    assert_eq!(report.violation, None, "{what:?}: {report}");
    assert!(report.operations.1 > 0, "{what:?}: {report}");
}

/// Regression (seed 741): the members agreed on the cluster id with a node that was not a member.
#[test]
fn a_cluster_starts_although_a_member_ends_or_loses_its_disk_at_once() {
    for at_ms in (2..60).step_by(6) {
        for node in 1..=3 {
            for fault in [Fault::PowerLoss(node, 30), Fault::Wipe(node, 30)] {
                let report = interrupted(at_ms, &[(at_ms, fault)]);
                assert_started(&report, (at_ms, fault));
            }
        }
    }
}

/// The third member has never seen a leader when another one loses its disk. With no entries to recover, that member
/// must still get to vote.
#[test]
fn a_disk_may_be_lost_before_all_members_have_an_entry() {
    for lost in [1, 2] as [MemberId; 2] {
        for at_ms in (6..60).step_by(6) {
            let faults = [
                (at_ms, Fault::PowerLoss(3, 400)),
                (at_ms + 200, Fault::Wipe(lost, 50)),
            ];
            assert_started(&interrupted(at_ms, &faults), faults);
        }
    }
}
