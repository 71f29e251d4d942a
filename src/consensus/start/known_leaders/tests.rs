//! Tests of which leaders a recovering member follows. The simulator's failpoints show why this matters.

use super::*;
use crate::{
    Vote,
    network::message::{Details, PeerStatus},
};

fn vote(term: u64, node_id: MemberId) -> Vote {
    Vote::new(term, node_id)
}

/// Returns the state of a member: the term of its vote, whether it votes, and a membership of `voters` set at `at`.
fn probe(id: MemberId, term: u64, votes: bool, at: u64, voters: &[MemberId]) -> (MemberId, Probe) {
    let status = PeerStatus {
        last_log_index: Some(at),
        leads: false,
        votes,
        vote: vote(term, id),
        membership_at: Some(at),
        voters: voters.iter().copied().collect(),
    };
    let probe = Probe {
        details: Details {
            led: status.last_log_index > Some(0),
            ..Details::default()
        },
        status,
        voter_sets: Vec::new(),
        membership_leader: None,
        protocols: [].into(),
    };
    (id, probe)
}

#[test]
fn half_of_the_voters_determine_the_leader_to_follow() {
    let three = [1, 2, 3];
    let one = probe(1, 4, true, 0, &three);
    let other = probe(2, 6, true, 0, &three);
    assert_eq!(newest_leader(&[]), None);
    assert_eq!(newest_leader(std::slice::from_ref(&one)), None);
    let both = newest_leader(&[one.clone(), other.clone()]);
    assert_eq!(both, Some(vote(6, 2).leader_id));
    // A recovering member does not count.
    let recovering = probe(2, 6, false, 0, &three);
    assert_eq!(newest_leader(&[one.clone(), recovering]), None);
    // A learner does not count.
    let learner = probe(4, 6, true, 0, &three);
    assert_eq!(newest_leader(&[one.clone(), learner]), None);
    // In a pair, the other member is enough.
    let pair = probe(1, 4, true, 0, &[1, 3]);
    assert_eq!(newest_leader(&[pair]), Some(vote(4, 1).leader_id));
}

/// Member 4 was promoted, and member 1 was removed. Member 1 restarts with a log that has neither change.
#[test]
fn one_voter_with_an_old_membership_is_not_enough_for_a_member_that_it_does_not_name() {
    let old = probe(1, 4, true, 0, &[1, 2, 3]);
    assert_eq!(newest_leader(std::slice::from_ref(&old)), None);
    // Among half of the old voters, one has the newer membership, whose voters must then respond.
    let newer = probe(2, 6, true, 9, &[2, 3, 4]);
    assert_eq!(newest_leader(&[old.clone(), newer.clone()]), None);
    let last = probe(3, 7, true, 9, &[2, 3, 4]);
    let all = newest_leader(&[old, newer, last]);
    assert_eq!(all, Some(vote(7, 3).leader_id));
}

/// Leader 1 was partitioned while it promoted member 4. Only these two have the change, so they are not enough,
/// although they are half of the new voters.
#[test]
fn half_of_the_voters_before_a_change_are_asked_too() {
    let mut leader = probe(1, 4, true, 9, &[1, 2, 3, 4]);
    leader.1.voter_sets = vec![[1, 2, 3].into(), [1, 2, 3, 4].into()];
    let new = probe(4, 4, true, 0, &[1, 2, 3]);
    assert_eq!(newest_leader(&[leader.clone(), new.clone()]), None);
    let other = probe(2, 6, true, 0, &[1, 2, 3]);
    let all = newest_leader(&[leader, new, other]);
    assert_eq!(all, Some(vote(6, 2).leader_id));
}

/// Member 5 was added later, so the configs of the first four lack it. An unused backup has these four members at a
/// high index, while the running cluster has five.
#[test]
fn an_unused_backup_does_not_determine_the_voters() {
    let five = [1, 2, 3, 4, 5];
    let led = |led: bool, mut peer: (MemberId, Probe)| {
        let details = Details {
            led,
            ..Details::default()
        };
        peer.1.details = details;
        peer
    };
    let backup = led(false, probe(2, 6, false, 5_000, &[1, 2, 3, 4]));
    let running = [
        led(true, probe(3, 8, true, 40, &five)),
        led(true, probe(4, 8, true, 40, &five)),
    ];
    let mut peers = vec![backup];
    peers.extend(running);
    assert_eq!(newest_leader(&peers), None);
    // Member 5 follows a newer leader.
    peers.push(led(true, probe(5, 9, true, 40, &five)));
    assert_eq!(newest_leader(&peers), Some(vote(9, 5).leader_id));
}

/// The backup is of an earlier cluster with the same config and a much higher term. A member that waited for a leader
/// of that term would wait forever.
#[test]
fn the_term_of_an_unused_backup_is_no_leader_to_follow() {
    let three = [1, 2, 3];
    let mut backup = probe(2, 50, false, 0, &three);
    backup.1.status.vote = vote(50, 0);
    let running = probe(3, 4, true, 0, &three);
    let other = probe(1, 4, true, 0, &three);
    let newest = newest_leader(&[backup, running, other]);
    assert_eq!(newest, Some(vote(4, 3).leader_id));
}

/// Leader 1 was partitioned with an uncommitted membership change. The others made another change, in a later term and
/// at a lower index.
#[test]
fn the_latest_membership_is_that_of_the_latest_leader() {
    let mut old = probe(1, 4, true, 70, &[1, 2, 3]);
    old.1.membership_leader = Some(vote(4, 1).leader_id);
    let mut newer = probe(2, 5, true, 57, &[2, 3, 4]);
    newer.1.membership_leader = Some(vote(5, 2).leader_id);
    let peers = [old, newer];
    assert_eq!(newest_leader(&peers), None);
    let mut last = probe(4, 6, true, 57, &[2, 3, 4]);
    last.1.membership_leader = Some(vote(5, 2).leader_id);
    let all = [&peers[..], &[last]].concat();
    assert_eq!(newest_leader(&all), Some(vote(6, 4).leader_id));
}

/// A member that was removed while it was a candidate is restarted.
#[test]
fn the_vote_of_a_removed_member_names_no_leader() {
    let removed = probe(1, 9, true, 0, &[1, 2, 3]);
    let voters = [2, 3].map(|id| probe(id, 6, true, 9, &[2, 3, 4]));
    let peers = [&[removed][..], &voters].concat();
    assert_eq!(newest_leader(&peers), Some(vote(6, 3).leader_id));
}

/// Member 3 was removed and added again with its key; a config still has its first id.
#[test]
fn a_member_that_was_added_again_counts_under_its_new_id() {
    let member = |id: MemberId, key: u8| {
        let member = praline_types::Member {
            name: format!("node{id}"),
            public_key: PublicKey([key; 32]),
            peer_address: String::new(),
            rpc_address: String::new(),
        };
        (id, member)
    };
    let mut first = probe(1, 4, true, 20, &[1, 2, 57]);
    first.1.details = Details {
        led: true,
        members: [member(1, 1), member(2, 2), member(57, 3)].into(),
        ..Details::default()
    };
    let mut third = first.clone();
    third.0 = 3;
    third.1.status.vote = vote(5, 57);
    let peers = [first, third];
    assert_eq!(newest_leader(&peers), None);
    let keys = (1..=3).map(|id| (id, PublicKey([u8::try_from(id).unwrap(); 32])));
    let current = renumbered(&peers, &keys.collect());
    assert_eq!(newest_leader(&current), Some(vote(5, 57).leader_id));
}
