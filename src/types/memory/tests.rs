//! Tests the arithmetic of a budget, with measurements that never change.

#![allow(clippy::unwrap_used)]

use super::*;

const MIB: usize = 1 << 20;

/// Returns the budget of a process that uses 100 MiB, and has `FREE` MiB left.
fn budget<const FREE: usize>(members: usize) -> &'static Budget {
    let budget = Box::leak(Box::new(Budget::new()));
    let measure = || {
        Some(Free {
            unmapped: FREE * MIB,
            reusable: 0,
            for_data: FREE * MIB / 2,
            used: 100 * MIB,
        })
    };
    budget.measure_with(measure, members);
    budget
}

#[test]
fn a_budget_that_cannot_measure_limits_nothing() {
    static UNMEASURED: Budget = Budget::new();
    assert!(UNMEASURED.reserve(User::Requests, 1 << 30).is_ok());
}

#[test]
fn large_work_leaves_a_margin_of_which_moderate_work_may_use_half() {
    assert!(budget::<148>(1).reserve(User::Requests, 100 * MIB).is_ok());
    assert!(budget::<147>(1).reserve(User::Requests, 100 * MIB).is_err());
    assert!(budget::<32>(1).reserve(User::Requests, 8 * MIB).is_ok());
    assert!(budget::<31>(1).reserve(User::Requests, 8 * MIB).is_err());
    assert!(budget::<0>(1).reserve(User::Requests, MIB).is_ok());
}

#[test]
fn announced_memory_counts_until_it_is_allocated_or_dropped() {
    let budget = budget::<200>(1);
    let reserve = || budget.reserve(User::Responses, 100 * MIB);
    let mut first = reserve().unwrap();
    assert!(reserve().is_err());
    first.settle();
    drop(reserve().unwrap());
    assert!(reserve().is_ok());
    assert_eq!(budget.held_by(User::Responses), 100 * MIB);
    drop(first);
    assert_eq!(budget.held_by(User::Responses), 0);
}

#[test]
fn a_shortage_names_what_is_missing_and_the_largest_user() {
    let budget = budget::<100>(1);
    let refusal = || {
        budget
            .reserve(User::Requests, 60 * MIB)
            .unwrap_err()
            .to_string()
    };
    assert!(refusal().contains("at least 8 MiB more"), "{}", refusal());
    assert!(refusal().contains("taken by the chains"), "{}", refusal());
    let filters = budget.holding(User::Filters);
    filters.set(51 * MIB);
    assert!(refusal().ends_with("changes of filters"), "{}", refusal());
}

#[test]
fn a_smaller_cluster_does_not_lower_the_copies_of_a_larger_one() {
    let one = budget::<100>(1);
    let three = budget::<100>(3);
    three.measure_with(|| None, 1);
    assert_eq!(three.write_bytes(MIB), 3 * one.write_bytes(MIB));
}

#[test]
fn a_load_needs_room_for_one_state_for_lagging_followers_and_for_each_store_in_memory() {
    let fits = |members, state_mib, is_in_memory| {
        let budget = budget::<400>(members);
        let reserved = budget.reserve_load(state_mib * MIB, 20 * MIB, is_in_memory);
        reserved.is_ok()
    };
    assert!(fits(1, 200, false) && !fits(1, 201, false));
    assert!(fits(1, 160, true) && !fits(1, 161, true));
    assert!(fits(3, 134, false) && !fits(3, 135, false));
    assert!(fits(3, 62, true) && !fits(3, 63, true));
}

#[test]
fn memory_that_cannot_be_refused_counts_even_if_it_is_not_free() {
    let budget = budget::<100>(1);
    assert!(budget.insist(User::Requests, 52 * MIB).1);
    let (memory, is_free) = budget.insist(User::Requests, 90 * MIB);
    assert!(!is_free && budget.reserve(User::Responses, 2 * MIB).is_err());
    drop(memory);
    assert!(budget.reserve(User::Responses, 2 * MIB).is_ok());
}

#[test]
fn a_buffer_takes_a_smaller_step_if_it_cannot_double() {
    let grown = |budget: &'static Budget| {
        let mut buffer = vec![0; 16 * MIB];
        let outcome = budget.grow_buffer(&mut buffer, 8, usize::MAX, User::Responses);
        outcome.ok().map(|()| buffer.capacity() / MIB)
    };
    assert_eq!(grown(budget::<80>(1)), Some(32));
    assert_eq!(grown(budget::<79>(1)), Some(18));
    assert_eq!(grown(budget::<66>(1)), None);
}

#[test]
fn executions_take_turns_under_pressure_and_one_always_runs() {
    let budget = budget::<111>(1);
    let first = budget.try_take_turn().unwrap();
    assert!(budget.try_take_turn().is_some());
    budget.set_pressure(Pressure::Low);
    assert!(budget.try_take_turn().is_none());
    drop(first);
    assert!(budget.try_take_turn().is_some());
}

#[test]
fn traces_share_a_limit_but_always_get_their_minimum() {
    let budget = budget::<1000>(1);
    budget.set_shares(100, 20 * MIB);
    let mut first = budget.trace_share();
    let mut second = budget.trace_share();
    assert!(first.grow(18 * MIB));
    assert!(!second.grow(3 * MIB));
    drop(first);
    budget.set_shares(100, 0);
    assert!(second.grow(16 * MIB));
    assert!(!second.grow(1));
}

#[test]
fn caches_shrink_before_unread_events_do() {
    let budget = budget::<100>(1);
    budget.set_shares(25, usize::MAX);
    budget.set_pressure(Pressure::Low);
    assert_eq!(budget.cache_bytes(1_000), 250);
    assert_eq!(budget.kept_bytes(64 * MIB), 64 * MIB);
    budget.set_pressure(Pressure::High);
    assert_eq!(budget.kept_bytes(64 * MIB), 2 * MIB);
}

#[test]
fn the_peak_of_requests_outlasts_them_until_it_is_taken() {
    let budget = budget::<100>(1);
    budget.holding(User::Requests).set(5);
    budget.holding(User::Filters).set(9);
    assert_eq!([budget.take_work_peak(), budget.take_work_peak()], [5, 0]);
}
