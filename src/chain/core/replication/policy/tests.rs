#![allow(clippy::unwrap_used)]

use super::{names::*, *};
use crate::{
    spec::{Hardfork, Order},
    testing,
};
use serde_json::json;

const ADDED: MemberId = 16;
const ALL: [MemberId; 4] = [1, 2, 3, ADDED];

fn config(member: MemberId, kept: Option<&str>) -> Declaration {
    Declaration {
        members: vec![member],
        is_added: member == ADDED,
        mentioned: kept
            .map(|kept| (KEEP_BLOCKS.to_owned(), json!(kept)))
            .into_iter()
            .collect(),
        ..Declaration::default()
    }
}

/// Starts members one after the other, each with a value or none, and checks the value in force.
fn check(
    policy: &mut Policy,
    cluster: &[MemberId],
    starts: &[(MemberId, Option<&str>, Option<&str>)],
) {
    for (step, &(member, kept, expected)) in starts.iter().enumerate() {
        policy.declare(&config(member, kept), Some(cluster), false);
        assert!(policy.has(&config(member, kept)));
        let values = policy.values();
        assert_eq!(
            values.get(KEEP_BLOCKS).and_then(Value::as_str),
            expected,
            "step {step}"
        );
    }
}

#[test]
fn the_newest_edit_is_in_force_until_no_config_mentions_the_setting() {
    let (week, day) = (Some("7d"), Some("1d"));
    let starts = [
        (1, week, week),
        (2, week, week),
        (3, None, week),
        (1, day, day),
        (2, week, day),
        (3, None, day),
        (1, None, week),
        (2, None, None),
    ];
    check(&mut Policy::default(), &ALL, &starts);
}

#[test]
fn a_new_member_overrides_nothing_until_its_config_is_edited() {
    let (week, day, hour) = (Some("7d"), Some("1d"), Some("1h"));
    let starts = [
        (1, week, week),
        (ADDED, day, week),
        (ADDED, day, week),
        (ADDED, hour, hour),
    ];
    check(&mut Policy::default(), &ALL, &starts);

    let mut upgraded = Policy::default();
    check(&mut upgraded, &ALL, &[(ADDED, day, day)]);
    assert!(!upgraded.is_complete());
    check(&mut upgraded, &ALL, &[(2, week, week)]);
    assert!(upgraded.is_complete());
}

#[test]
fn a_window_outlives_its_members_but_not_a_restore() {
    let (mut policy, week) = (Policy::default(), Some("7d"));
    check(&mut policy, &ALL, &[(1, week, week)]);
    check(
        &mut policy.for_backup(),
        &ALL,
        &[(1, None, None), (1, week, week), (1, None, None)],
    );
    check(
        &mut policy,
        &[ADDED],
        &[
            (ADDED, None, week),
            (ADDED, week, week),
            (ADDED, None, None),
        ],
    );
}

#[test]
fn after_a_restore_only_a_new_value_is_an_edit() {
    let (mut policy, week, day, all) = (Policy::default(), Some("7d"), Some("1d"), Some("all"));
    check(&mut policy, &ALL, &[(1, day, day), (2, week, week)]);
    check(
        &mut policy.for_backup(),
        &ALL,
        &[(1, day, week), (3, all, all), (2, week, all)],
    );
}

#[test]
fn only_the_keys_of_the_clusters_accounts_are_kept_and_none_in_a_backup() {
    let (mut policy, spec) = (Policy::default(), testing::spec(Hardfork::LATEST));
    let with_account = |member, index: usize| {
        let (mut config, mut own) = (config(member, None), crate::spec::ChainSpec::clone(&spec));
        own.accounts = vec![spec.accounts[index].clone()];
        config.defaults = spec::values_of(&own);
        config.set_keys(&own.accounts);
        config.has_default_mnemonic = index == 1;
        config
    };
    policy.declare(&with_account(1, 0), Some(&ALL), false);
    policy.declare(&with_account(ADDED, 1), Some(&ALL), false);
    policy.declare(&with_account(2, 1), Some(&ALL), true);
    assert_eq!(*policy.keys(), with_account(1, 0).keys);
    assert_eq!(policy.for_backup(), Policy::default());
}

#[test]
fn a_spec_survives_its_values() {
    let first = testing::spec(Hardfork::LATEST);
    let mut asked = crate::spec::ChainSpec::clone(&first);
    (asked.mining.automine, asked.mining.interval_ms, asked.order) = (false, 700, Order::Fifo);
    (asked.dev.default_gas_price, asked.dev.extra_data) =
        (Some(u64::MAX.into()), vec![1, 2].into());
    asked.dev.unlocked.push(Address::repeat_byte(7));
    asked.local.shares_seconds = Some(true);
    asked.accounts.reverse();
    let mut config = Declaration::default();
    config.set_keys(&asked.accounts);
    let stored = serde_json::to_string(&spec::values_of(&asked)).unwrap();
    assert_eq!(
        spec::with_values(
            &first,
            &serde_json::from_str(&stored).unwrap(),
            &config.keys
        ),
        asked
    );
}

/// Starts a member with a window in its file and one as a flag, and returns the window in force.
fn start(policy: &mut Policy, member: MemberId, file: &str, flag: Option<&str>) -> Value {
    let mut own = config(member, Some(file));
    if let Some(flag) = flag {
        own.mentioned.insert(
            KEEP_BLOCKS.to_owned(),
            json!((flag != "all").then_some(flag)),
        );
        own.mark_flag(KEEP_BLOCKS, json!(file));
    }
    policy.declare(&policy.declaration_for(&own), Some(&ALL), false);
    assert!(
        policy.has(&policy.declaration_for(&own)),
        "the member would declare again"
    );
    policy.values().remove(KEEP_BLOCKS).unwrap_or_default()
}

#[test]
fn the_end_of_a_flag_never_narrows_a_window() {
    let mut policy = Policy::default();
    for (step, (member, file, flag, expected)) in [
        (1, "10", None, Some("10")),
        (2, "10", None, Some("10")),
        (1, "100000", None, Some("100000")),
        (2, "10", Some("all"), None),
        (2, "10", None, None),
        (2, "10", None, None),
        (1, "500", None, Some("500")),
        (2, "10", None, Some("500")),
        (2, "10", Some("5"), Some("5")),
        (2, "10", None, Some("10")),
        (2, "10", Some("7d"), Some("7d")),
        (2, "10", None, Some("7d")),
        (2, "11", None, Some("11")),
        (2, "11", Some("all"), None),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(
            start(&mut policy, member, file, flag),
            json!(expected),
            "step {step}"
        );
    }
    assert_eq!(start(&mut policy.for_backup(), 2, "11", None), Value::Null);
}

#[test]
fn the_flag_all_ends_every_kind_of_pruning_also_of_other_configs() {
    let (mut policy, mut other) = (Policy::default(), config(1, Some("10")));
    for name in [
        super::names::KEEP_STATES,
        super::names::KEEP_TRANSACTIONS,
        "chains.a.keep_history",
    ] {
        other.mentioned.insert(name.to_owned(), json!("5"));
    }
    policy.declare(&other, Some(&ALL), false);
    for flag in [Some("all"), None] {
        start(&mut policy, 2, "10", flag);
        assert_eq!(
            policy.values().into_values().collect::<Vec<_>>(),
            [const { Value::Null }; 4]
        );
    }
}
