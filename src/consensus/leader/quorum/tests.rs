use super::*;
use openraft_rt_tokio::TokioRuntime as Tokio;

const LEADER: LeaderId = LeaderId {
    term: 3,
    node_id: 1,
};

fn sets(sets: &[&[MemberId]]) -> Vec<BTreeSet<MemberId>> {
    sets.iter()
        .map(|set| set.iter().copied().collect())
        .collect()
}

fn number(acks: &Acks<Tokio>, voters: &[&[MemberId]]) -> Option<u64> {
    Some(acks.of_quorum(LEADER, &sets(voters))?.number)
}

#[test]
fn an_ack_counts_only_for_its_own_append() {
    let acks = Acks::<Tokio>::default();
    let (first, second) = (acks.sending(), acks.sending());
    acks.record_ack(LEADER, 2, first);
    assert_eq!(number(&acks, &[&[1, 2, 3]]), Some(first.number));
    assert!(acks.last_sent() > first.number);
    acks.record_ack(LEADER, 2, second);
    // Responses may arrive in any order.
    acks.record_ack(LEADER, 2, first);
    assert_eq!(number(&acks, &[&[1, 2, 3]]), Some(second.number));
}

#[test]
fn while_voters_change_a_majority_of_both_sets_counts() {
    let acks = Acks::<Tokio>::default();
    let sent = acks.sending();
    acks.record_ack(LEADER, 3, sent);
    assert_eq!(number(&acks, &[&[1, 3], &[1, 2, 3]]), Some(sent.number));
    assert_eq!(number(&acks, &[&[1, 2], &[1, 2, 3]]), None);
    assert_eq!(number(&acks, &[&[1, 2, 3, 4]]), None);
    // A leader that is not a voter does not count.
    assert_eq!(number(&acks, &[&[2, 3]]), None);
}

#[test]
fn acks_of_an_earlier_term_do_not_count() {
    let acks = Acks::<Tokio>::default();
    let old = acks.sending();
    acks.record_ack(LEADER, 2, old);
    let next = LeaderId { term: 5, ..LEADER };
    acks.record_ack(next, 3, acks.sending());
    acks.record_ack(LEADER, 2, old);
    assert_eq!(number(&acks, &[&[1, 2, 3]]), None);
    assert!(acks.of_quorum(next, &sets(&[&[1, 2]])).is_none());
    assert!(acks.of_quorum(next, &sets(&[&[1, 2, 3]])).is_some());
    assert!(!acks.is_recent(next, 2, Duration::from_mins(1)));
    assert!(acks.is_recent(next, 3, Duration::from_mins(1)));
}

#[test]
fn cancelled_waiters_are_removed() {
    let acks = Acks::<Tokio>::default();
    for _ in 0..100 {
        drop(acks.changed());
    }
    assert_eq!(acks.0.record.lock().waiting.len(), 1);
}
