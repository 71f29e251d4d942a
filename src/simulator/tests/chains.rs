//! Tests named chains under the usual faults, and that their failpoints are found.

use super::*;
use crate::plan::{FIRST_SEED_WITH_BASELINES, FIRST_SEED_WITH_CHAINS};
use praline_types::failpoint::{self, Failpoint};

/// What is added to a seed to get a run with baselines.
const WITH_BASELINES: u64 = FIRST_SEED_WITH_BASELINES - FIRST_SEED_WITH_CHAINS;

fn settings(seed: u64, conditions: &str) -> Settings {
    Settings {
        conditions: conditions.parse().unwrap(),
        ..Settings::new(FIRST_SEED_WITH_CHAINS + seed, STEPS)
    }
}

#[test]
fn a_cluster_runs_named_chains() {
    for seed in (0..3).chain(WITH_BASELINES..WITH_BASELINES + 3) {
        for conditions in [
            "",
            "+kill,+power-loss,+checkpoint",
            "+wipe,+restore,+isolation",
        ] {
            let report = run(&settings(seed, conditions));
            assert_eq!(report.violation, None, "{report}");
        }
    }
}

#[test]
fn restores_of_known_deployments_are_checked() {
    let checked = (WITH_BASELINES..WITH_BASELINES + 3).map(|seed| {
        let report = run(&settings(seed, "none,+power-loss-in-write"));
        assert_eq!(report.violation, None, "{report}");
        report.faults.get("restored deployment").copied()
    });
    assert!(checked.flatten().sum::<u64>() > 0);
}

#[test]
fn a_chain_outlives_a_bad_read_and_closes_during_a_proposal() {
    for seed in [16, 124] {
        let report = run(&Settings::new(FIRST_SEED_WITH_CHAINS + seed, STEPS));
        assert_eq!(report.violation, None, "{report}");
    }
}

/// Searches from a seed that is known to find the failpoint.
fn find(failpoint: Failpoint, conditions: &str, first: u64) {
    let found = (first..first + 100).find_map(|seed| {
        Some((
            seed,
            failpoint::run_with(failpoint, || run(&settings(seed, conditions))).violation?,
        ))
    });
    let (seed, violation) = found.unwrap();
    println!("{failpoint:?}: seed {seed}: {violation}");
    assert_eq!(
        run(&settings(seed, conditions)).violation,
        None,
        "the seed fails without the failpoint, too"
    );
}

#[test]
fn a_checkpoint_that_is_stored_before_the_named_chains() {
    find(Failpoint::FlushedLate, "+kill,+checkpoint", 0);
}

#[test]
fn a_chain_that_stays_in_memory_after_a_snapshot() {
    find(Failpoint::OpenAfterSnapshot, "+isolation,+checkpoint", 0);
}

#[test]
fn a_deleted_chain_that_is_served_under_its_name() {
    find(Failpoint::OpenAfterDeletion, "none", 0);
}

#[test]
fn a_chain_that_takes_a_write_before_its_part_of_a_joint_entry() {
    find(Failpoint::ChainMovesAfterItsPart, "none", WITH_BASELINES);
}

#[test]
fn a_joint_entry_that_is_not_completed_after_a_kill_between_two_flushes() {
    find(
        Failpoint::JointEntryReplayedOnce,
        "none,+power-loss-in-write",
        WITH_BASELINES,
    );
}
