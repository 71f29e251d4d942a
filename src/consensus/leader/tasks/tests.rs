use super::*;

const LIMIT: Duration = Duration::from_millis(300);
const STEP: Duration = Duration::from_millis(50);

/// Returns, for each of `steps` steps without a new acknowledgement, whether the leader sends.
fn silence(check: &mut CheckQuorum, steps: usize) -> Vec<bool> {
    (0..steps).map(|_| check.sends(STEP, Some(7), 2)).collect()
}

#[test]
fn a_leader_without_acks_pauses_for_an_election_and_resumes() {
    let mut check = CheckQuorum::new(LIMIT);
    assert!(check.sends(STEP, Some(7), 2));
    let sent = silence(&mut check, 41);
    // The timeout takes 5 steps, the pause 18 and the next attempt 12.
    let expected = [(5, true), (18, false), (12, true), (6, false)];
    let expected = expected.map(|(steps, sends)| vec![sends; steps]).concat();
    assert_eq!(sent, expected);
}

#[test]
fn a_new_ack_or_a_new_connection_ends_the_pause() {
    let mut check = CheckQuorum::new(LIMIT);
    silence(&mut check, 10);
    assert!(!check.sends(STEP, Some(7), 2));
    assert!(check.sends(STEP, Some(8), 2));
    silence(&mut check, 10);
    assert!(!check.sends(STEP, Some(7), 2));
    assert!(check.sends(STEP, Some(7), 3));
}

#[test]
fn a_single_voter_never_pauses() {
    let mut check = CheckQuorum::new(LIMIT);
    assert!((0..100).all(|_| check.sends(STEP, Some(u64::MAX), 0)));
}
