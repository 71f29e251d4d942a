//! Replays runs that once violated an invariant, shrunk to the steps that they need.

use super::*;

/// Runs the steps of `only`.
fn again(seed: u64, steps: u64, only: &str, conditions: &str) -> Report {
    run(&Settings {
        only: Some(parse_steps(only).unwrap()),
        conditions: conditions.parse().unwrap(),
        ..Settings::new(seed, steps)
    })
}

fn passes(report: &Report) {
    assert_eq!(report.violation, None, "{report}");
    assert!(!report.faults.is_empty(), "{report}");
}

/// The leader removed node 3 while node 2 was recovering from the loss of its disk. The other two voters then waited
/// for each other.
#[test]
fn a_voter_is_not_removed_while_another_one_recovers() {
    passes(&again(400_133, 900, "6-7,12,23-24,33,39,158", ""));
}

/// A new member adopted the cluster id of a peer that ran on a foreign disk. It kept waiting for a leader of that
/// cluster after the peer had its own, empty disk back.
#[test]
fn a_new_member_leaves_a_cluster_that_no_member_has() {
    passes(&again(401_074, 900, "22,24,57", ""));
    let conditions = "+foreign-folder,+late-start";
    passes(&again(184, 40, "5,25-26,30-31", conditions));
}

/// openraft mistook the backup's last entry for one of the running cluster, and stopped.
#[test]
fn a_restored_backup_may_lose_its_log() {
    let only = "464-465,512-513,517-519,522-525,657-658,665,669-670,672,674-677,736-738,740-741,807-808,810,883,896";
    passes(&again(401_697, 900, only, ""));
}

/// The log's first entries have the first member as the only one. After a restart that member probed no peer.
#[test]
fn the_first_member_of_a_grown_cluster_may_restart_during_its_recovery() {
    let only = "228,243,246-248,329-330,402-403,406,427,450";
    passes(&again(401_956, 900, only, ""));
}

/// A member installed a snapshot and then lost its chain, before the purge of its log was durable.
#[test]
fn a_chain_may_be_lost_just_after_its_recovery() {
    let only = "58-61,64-65,72,88,93-98,101-102,119,126,149-150,161-162,167-169,172-174,194-197,202-205,207,209-213,\
                215-216,218,220,223,225,678,736,739,743,745,748,750-751,753";
    passes(&again(401_979, 900, only, ""));
}

/// A member with a foreign data directory connected to a new member, which then waited for the foreign cluster.
#[test]
fn a_directory_of_another_cluster_does_not_mislead_a_new_member() {
    let only = "64,70,73,100,106,227,321,402,450";
    passes(&again(432_724, 900, only, ""));
}

/// A transaction waited for upstream facts. Once they arrived, both its delayed first attempt and its retry took
/// effect.
#[test]
fn a_delayed_attempt_of_a_write_without_facts_takes_no_second_effect() {
    let only = "1-7,9-12,14-24,33,35,37-48,51-52,55-60,63-64,66-68,70-79,81-88,94-104,106,110-129,131-139,143-147,150-156,\
                165-168";
    passes(&again(432_539, 900, only, ""));
}

/// A fork request timed out while its node was catching up. The node applied the fork, but still responded with an
/// error.
#[test]
fn a_fork_that_is_applied_after_its_time_limit_succeeds() {
    let only = "1251-1256,1259-1265,1271-1275,1281-1290,1430-1432,1436-1441,1445-1449,1470-1489,1495-1504,1515-1521,\
        1528-1536,1540-1542,1546-1554,1560-1574,1580-1582,1591-1605,1609,1620-1636,1640-1645,1649-1659,1670-1674,\
        1690-1694,1711-1728,1732-1744,1750-1751,1755-1769,1780-1784,1790-1799,1814-1816,1820-1822,1826-1828,\
        1832-1834,1838-1839";
    passes(&again(600_088, 5_000, only, ""));
}

/// A walk over old states took a slot that had come before its account.
#[test]
fn a_fact_for_an_earlier_fork_stays_out_of_old_states() {
    passes(&again(1_000_490, 60, "1-33,35-36,57", ""));
}

/// The check kept a node whose addition the next leader dropped, and then expected it to serve.
#[test]
fn a_node_whose_addition_is_lost_is_no_member() {
    passes(&again(11_182, 60, "1-13,15-50,53-60", ""));
}

#[test]
fn the_disk_of_a_node_that_never_joined_its_cluster_is_not_foreign() {
    passes(&again(5_001_604, 60, "3,15", ""));
}

#[test]
fn a_leader_that_has_applied_nothing_gives_no_backup() {
    passes(&again(5_002_210, 60, "3-4,9,15", ""));
}

#[test]
fn a_named_chain_may_fail_to_open_during_a_power_loss() {
    passes(&again(5_003_030, 60, "1-6,14,16-17,26,28,30", ""));
}

/// Only the leader had left joint consensus, so the others still needed its vote.
#[test]
fn a_trial_waits_until_the_membership_is_committed() {
    passes(&again(801_071, 60, "1-60", ""));
}
