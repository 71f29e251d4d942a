//! Requests arrive twice: while the leader is busy, or late on a pruning chain. In random plans,
//! both copies are hardly ever queued together, and there are too few outcomes to drop any.

use super::*;
use crate::{
    plan::{ADD_BALANCE, ClusterConfig, Operation, RunPlan, Step},
    simulation::run_plan,
    world::network::LinkConditions,
};
use praline_types::failpoint::{self, Failpoint};
use std::time::Duration;

/// Sends many transactions to two followers at once. The network delivers each packet twice.
fn repeated(seed: u64) -> Report {
    let sends = (0..60).map(|number| {
        let at = Duration::from_micros(900_000 + number / 10);
        (
            at,
            Step::Send(2 + number % 2, Operation::Send(number % 3, 1)),
        )
    });
    let usual = ClusterConfig::default();
    let plan = RunPlan {
        config: ClusterConfig {
            links: LinkConditions {
                repeat: 1_000,
                ..usual.links
            },
            ..usual
        },
        steps: sends.collect(),
    };
    run_plan(&Settings::new(seed, 0), plan)
}

#[test]
fn a_request_that_arrives_twice_happens_once() {
    for seed in 0..5 {
        let report = repeated(seed);
        assert_eq!(report.violation, None, "{report}");
        assert_eq!(report.operations.0, report.operations.1, "{report}");
    }
}

#[test]
fn a_request_that_happens_twice_is_found() {
    let found = run_with(Failpoint::DuplicateInBatch, || {
        (0..20).find_map(|seed| repeated(seed).violation)
    });
    println!("{}", found.unwrap());
}

/// Sends more keyed writes than a pruning chain always remembers, and each again after `delay`.
fn copied_late(delay: Duration) -> Report {
    let burst = (0..1_400).map(|number| Duration::from_millis(1_000 + number / 20 * 10));
    let trickle = (2..delay.as_secs() + 10)
        .step_by(5)
        .map(Duration::from_secs);
    let steps = burst.chain(trickle).zip(0..).map(|(at, number)| {
        let operation = match number % 50 {
            0 => Operation::Send(number % 3, 1),
            _ => Operation::Cheat(ADD_BALANCE, number),
        };
        (at, Step::Send(1 + number % 3, operation))
    });
    let plan = RunPlan {
        config: ClusterConfig {
            kept_blocks: Some(2),
            late_copy_after: Some(delay),
            ..ClusterConfig::default()
        },
        steps: steps.collect(),
    };
    run_plan(&Settings::new(0, 0), plan)
}

#[test]
fn a_copy_that_is_nine_minutes_late_has_no_effect_on_a_pruning_chain() {
    let report = copied_late(Duration::from_mins(9));
    assert_eq!(report.violation, None, "{report}");
    assert_eq!(report.operations.0, report.operations.1, "{report}");
}

#[test]
fn outcomes_that_are_dropped_early_are_found() {
    let report = failpoint::run_with(Failpoint::OutcomesDroppedEarly, || {
        copied_late(Duration::from_secs(20))
    });
    let violation = report.violation.unwrap();
    assert!(violation.contains("took effect 2 times"), "{violation}");
}
