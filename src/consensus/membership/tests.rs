#![allow(clippy::unwrap_used)]

use super::*;
use praline_types::PublicKey;

fn member(number: u8) -> Member {
    Member {
        name: format!("node{number}"),
        public_key: PublicKey([number; 32]),
        peer_address: format!("127.0.0.1:30{number:02}"),
        rpc_address: format!("127.0.0.1:85{number:02}"),
    }
}

/// Returns a cluster of `voters` voters and `learners` learners.
fn membership(voters: u8, learners: u8) -> Membership {
    Membership {
        members: (1..=voters + learners)
            .map(|number| (number.into(), member(number)))
            .collect(),
        voters: (1..=u64::from(voters)).collect(),
        index: Some(7),
    }
}

fn up(ids: &[MemberId]) -> BTreeSet<MemberId> {
    ids.iter().copied().collect()
}

type Change = fn(&mut Member);

#[test]
fn names_and_addresses_of_other_members_are_refused() {
    let membership = membership(3, 1);
    membership.admit(&member(5)).unwrap();
    let cases: [(&str, Change); 4] = [
        ("the name `node2` belongs to node2", |new| {
            new.name = "node2".into();
        }),
        ("the public key `0404", |new| {
            new.public_key = member(4).public_key;
        }),
        (
            "the peer address `127.0.0.1:3001` belongs to node1",
            |new| {
                new.peer_address = member(1).peer_address;
            },
        ),
        // A peer address must not be another member's RPC address.
        ("the RPC address `127.0.0.1:3003` belongs to node3", |new| {
            new.rpc_address = member(3).peer_address;
        }),
    ];
    for (message, change) in cases {
        let mut new = member(5);
        change(&mut new);
        let error = membership.admit(&new).unwrap_err().to_string();
        assert!(error.starts_with(message), "{error}");
    }
    let unknown_port = Member {
        rpc_address: "127.0.0.1:0".into(),
        ..member(5)
    };
    membership.admit(&unknown_port).unwrap();
}

#[test]
fn invalid_names_unreachable_addresses_and_too_many_members_are_refused() {
    for name in ["", "a b", "node/4", &"x".repeat(33)] {
        let new = Member {
            name: name.into(),
            ..member(5)
        };
        let error = membership(3, 0).admit(&new).unwrap_err();
        assert!(matches!(error, MembershipError::Name(_)), "{error}");
    }
    let elsewhere = Member {
        peer_address: "192.0.2.4:3000".into(),
        ..member(5)
    };
    let error = membership(3, 0).admit(&elsewhere).unwrap_err();
    assert!(
        matches!(error, MembershipError::Unreachable { .. }),
        "{error}"
    );
    assert_eq!(
        membership(10, 5).admit(&member(16)),
        Err(MembershipError::TooMany)
    );
}

#[test]
fn member_ids_are_never_reused() {
    let mut membership = membership(3, 0);
    let first = membership.next_id();
    assert!(!is_initial_member(first) && is_initial_member(3));
    // The index of the membership entry only grows, also after a removal.
    membership.index = Some(9);
    assert!(membership.next_id() > first);
    // A restored cluster continues at the backup's index, and its config may have a member that was added later.
    let newest = membership.next_id();
    let node = membership.members[&1].clone();
    membership.members.insert(newest, node);
    assert!(membership.next_id() > newest);
}

#[test]
fn a_change_without_a_majority_is_refused_with_the_missing_members() {
    let three = membership(3, 1);
    let removing = |up: &BTreeSet<MemberId>, id| {
        three.keeps_majority(&format!("removing node{id}"), None, Some(id), up)
    };
    removing(&up(&[1, 2, 3]), 2).unwrap();
    // With one member down, that member may be removed, but no other.
    removing(&up(&[1, 2]), 3).unwrap();
    let error = removing(&up(&[1, 2]), 2).unwrap_err().to_string();
    assert_eq!(
        error,
        "removing node2 would leave 2 voters, of which 2 must be reachable, and only 1 would be: node3 is down; start \
         at least 1 of these voters first, or remove them instead"
    );
    // Promoting the learner makes four voters, of which three are needed.
    let joining = Some((4, "node4"));
    three
        .keeps_majority("promoting node4", joining, None, &up(&[1, 2, 4]))
        .unwrap();
    let error = three
        .keeps_majority("adding node4 as a voter", joining, None, &up(&[1, 2]))
        .unwrap_err()
        .to_string();
    assert!(error.contains("4 voters, of which 3"), "{error}");
    assert!(error.contains("node3 and node4 are down"), "{error}");
}

#[test]
fn without_a_majority_the_error_names_the_missing_members() {
    let error = membership(5, 1).no_majority(&MemberChange::Remove("node6".into()), &up(&[2, 6]));
    assert_eq!(
        error.to_string(),
        "removing node6 needs 3 of the 5 voters, and only 1 can be reached: node1, node3, node4 and node5 are down; \
         start at least 2 more"
    );
}

#[test]
fn a_retry_returns_the_first_outcome() {
    let membership = membership(3, 1);
    let add = |number, voter| MemberChange::Add {
        member: member(number),
        voter,
    };
    let cases = [
        (add(4, false), Some(4)),
        (add(4, true), None),
        (add(5, false), None),
        (MemberChange::Promote("node3".into()), Some(3)),
        (MemberChange::Promote("node4".into()), None),
        (MemberChange::Remove("node5".into()), Some(0)),
        (MemberChange::Remove("node4".into()), None),
        (MemberChange::Transfer(None), None),
    ];
    for (change, expected) in cases {
        assert_eq!(change.has_happened(&membership), expected, "{change:?}");
    }
}
