//! Requests arrive twice while the leader is busy. In random plans both copies are hardly ever queued together.

use super::*;
use crate::{
    plan::{ClusterConfig, Operation, RunPlan, Step},
    simulation::run_plan,
    world::network::LinkConditions,
};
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
