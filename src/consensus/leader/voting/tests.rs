use super::*;
use praline_types::MemberId;

fn vote(term: u64, node_id: MemberId) -> Vote {
    Vote::new(term, node_id)
}

#[test]
fn a_recovering_member_rejects_older_leaders() {
    let voting = VotingState::new(false, false);
    assert!(!voting.follows(&vote(7, 1)));
    voting.follow(Follows::From(vote(5, 2).leader_id));
    assert!(!voting.follows(&vote(4, 3)));
    assert!(!voting.follows(&vote(5, 1)));
    assert!(voting.follows(&vote(5, 2)));
    assert!(voting.follows(&vote(6, 1)));
    assert!(!voting.can_vote());
    voting.enable();
    assert!(voting.can_vote());
    assert!(voting.follows(&vote(1, 1)));
}

#[test]
fn a_member_with_its_vote_follows_any_leader() {
    for votes in [false, true] {
        let voting = VotingState::new(votes, true);
        assert!(voting.follows(&vote(1, 1)));
        assert_eq!(voting.can_vote(), votes);
    }
}
