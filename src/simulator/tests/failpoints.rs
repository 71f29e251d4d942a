//! Each failpoint is found within a bounded number of seeds. `recovery`, `leaders` and `repeats` have plans for those
//! that need a fault at one exact time, and `conditions` for those that need one condition.
//!
//! Each search enables the conditions that its failpoint needs, and starts at a seed that is known to find it. After a
//! change of the product, a later seed may be the first to find it.

use super::*;

/// The maximum number of seeds for a failpoint.
const SEEDS_MAX: u64 = 100;

fn settings(seed: u64, conditions: &str) -> Settings {
    Settings {
        conditions: conditions.parse().unwrap(),
        ..Settings::new(seed, STEPS)
    }
}

/// Returns the first seed from `first` on that finds the failpoint, and the violation.
fn find(failpoint: Failpoint, conditions: &str, first: u64) -> Option<(u64, String)> {
    (first..first + SEEDS_MAX).find_map(|seed| {
        let report = run_with(failpoint, || run(&settings(seed, conditions)));
        Some((seed, report.violation?))
    })
}

macro_rules! found {
    ($($name:ident: $failpoint:ident, $conditions:literal, $first:literal;)*) => {
        const ROWS: &[(Failpoint, &str)] = &[$((Failpoint::$failpoint, $conditions),)*];
        $(
            #[test]
            fn $name() {
                let (seed, violation) = find(Failpoint::$failpoint, $conditions, $first).unwrap();
                println!("{:?}: seed {seed}: {violation}", Failpoint::$failpoint);
                let healthy = run(&settings(seed, $conditions));
                assert_eq!(healthy.violation, None, "the seed fails without the failpoint, too");
            }
        )*
    };
}

found! {
    a_vote_that_is_not_synced: VoteNotSynced, "", 0;
    entries_acknowledged_before_they_are_synced: AnsweredBeforeSync, "", 0;
    a_checkpoint_that_is_not_flushed: CheckpointNotFlushed, "", 13;
    a_checkpoint_without_requests: CheckpointWithoutRequests, "", 0;
    a_snapshot_that_leaves_the_old_head: SnapshotLeavesOldHead, "", 8;
    a_member_that_votes_after_data_loss: VotesAfterDataLoss, "+wipe,+isolation,+power-loss", 419;
    a_member_that_follows_any_leader_after_data_loss: FollowsAfterDataLoss, "+leader-return", 22;
    a_read_without_a_read_index: ReadWithoutReadIndex, "", 0;
    a_lease_that_is_not_checked: LeaseNotChecked, "", 52;
    a_retry_that_is_not_recognized: RetryNotDeduplicated, "", 11;
    a_stale_entry_that_is_applied: StaleEntryApplied, "", 98;
    an_entry_that_is_applied_twice: AppliedTwice, "", 0;
    a_tip_that_is_kept: SpeculativeChainKept, "", 98;
    an_unknown_outcome_that_is_reported_as_a_failure: UnknownOutcomeDenied, "", 0;
    a_write_acknowledged_before_its_commit: AnsweredBeforeCommit, "", 0;
    a_member_that_continues_with_a_diverged_history: DivergedHistoryAccepted, "+old-majority", 0;
    a_restored_member_that_votes: BackupVotes, "+restore", 0;
    members_of_another_cluster_that_are_accepted: ClustersMixed, "+foreign-folder", 0;
    a_member_that_asks_only_those_of_its_config: ConfigOnlyAsked, "+first-members,+grow,+remove,+wipe", 0;
    a_guess_about_upstream_state_that_is_proposed: GuessProposed, "+fork", 8;
    a_snapshot_that_leaves_writes_without_a_response: SnapshotLeavesWritesOpen, "+halted-leader,+isolation", 7;
}

/// Prints which seeds find which failpoints. `SIM_BUG` selects failpoints, and `SIM_FROM` and `SIM_TO` the seeds.
/// `SIM_CONDITIONS` replaces the conditions; a `;` separates several sets.
#[test]
#[ignore = "searches for seeds; `SIM_TO=60 cargo test -p simulator search_seeds -- --ignored --nocapture`"]
fn search_seeds() {
    let text = |name| std::env::var(name).unwrap_or_default();
    let number = |name, default| text(name).parse().unwrap_or(default);
    let (from, to): (u64, u64) = (number("SIM_FROM", 0), number("SIM_TO", 60));
    let (wanted, sets) = (text("SIM_BUG"), text("SIM_CONDITIONS"));
    for (failpoint, own) in ROWS {
        if !wanted.is_empty()
            && !wanted
                .split(',')
                .any(|name| name == format!("{failpoint:?}"))
        {
            continue;
        }
        let sets = if sets.is_empty() { own } else { sets.as_str() };
        for conditions in sets.split(';') {
            let start = std::time::Instant::now();
            let reports =
                (from..to).map(|seed| run_with(*failpoint, || run(&settings(seed, conditions))));
            let found: Vec<(u64, String)> = reports
                .filter_map(|report| Some((report.settings.seed, report.violation?)))
                .collect();
            let seeds: Vec<u64> = found.iter().map(|(seed, _)| *seed).collect();
            let first = found
                .first()
                .map(|(_, violation)| violation.chars().take(160).collect::<String>());
            println!(
                "{failpoint:?} [{conditions}]: {seeds:?} in {:?}: {first:?}",
                start.elapsed()
            );
        }
    }
}
