use super::*;

const LEASE: Duration = Duration::from_millis(300);

#[test]
fn reads_need_a_majority_of_the_current_term() {
    let lease = Lease::new(Some(LEASE));
    let age = Confirmation::Ago(Duration::from_millis(1));
    assert_eq!(lease.read_index(1, age, Some(9)), None);
    lease.confirm(1, 5);
    assert_eq!(lease.read_index(1, age, Some(9)), Some(9));
    assert_eq!(lease.read_index(1, age, Some(2)), Some(5));
    assert_eq!(lease.read_index(2, age, Some(9)), None);
    lease.confirm(2, 12);
    lease.confirm(1, 30);
    assert_eq!(lease.read_index(2, age, Some(9)), Some(12));
}

#[test]
fn reads_end_at_half_of_the_lease() {
    let lease = Lease::new(Some(LEASE));
    lease.confirm(1, 5);
    assert!(
        lease
            .read_index(1, Confirmation::Ago(LEASE / 2), Some(5))
            .is_none()
    );
    let before = Confirmation::Ago((LEASE / 2).saturating_sub(Duration::from_nanos(1)));
    assert_eq!(lease.read_index(1, before, Some(5)), Some(5));
}

#[test]
fn reads_wait_for_the_advertised_commit() {
    let lease = Lease::new(Some(LEASE));
    lease.confirm(1, 5);
    lease.advertised().raise(8);
    lease.advertised().raise(7);
    let age = Confirmation::Ago(Duration::from_millis(1));
    assert_eq!(lease.read_index(1, age, Some(6)), Some(8));
}

#[test]
fn without_a_shared_clock_only_a_single_voter_reads_by_lease() {
    let lease = Lease::new(None);
    lease.confirm(1, 5);
    let now = Confirmation::Ago(Duration::ZERO);
    assert_eq!(lease.read_index(1, now, Some(5)), None);
    let itself = Confirmation::SingleVoter;
    assert_eq!(lease.read_index(1, itself, Some(5)), Some(5));
}

#[test]
fn a_transfer_ends_the_term_s_leases() {
    let lease = Lease::new(Some(LEASE));
    lease.confirm(3, 5);
    lease.revoke(3);
    lease.confirm(3, 6);
    let age = Confirmation::Ago(Duration::from_millis(1));
    assert_eq!(lease.read_index(3, age, Some(6)), None);
    lease.confirm(4, 7);
    assert_eq!(lease.read_index(4, age, Some(6)), Some(7));
}
