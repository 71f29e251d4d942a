#![allow(clippy::unwrap_used)]

use super::{
    Profile,
    dialect::ProviderError,
    dice::Dice,
    faults::Faults,
    journal::Journal,
    ledger::{Ledger, Served, Source},
    script::{Arrival, Fate, Kind, Script},
};
use crate::{
    protocol::{
        format::Json,
        params::{Fields, LogFilter},
    },
    testing::input,
};
use alloy::primitives::{Address, B256};
use praline_chain::chaos::identity;
use praline_types::ByteBudget;
use serde_json::{Value, json};
use std::time::Duration;

fn changed(faults: Faults, change: &Value) -> Result<Faults, String> {
    faults.changed(&Fields::parse(input(&change.to_string()))?, &[])
}

fn script(faults: &Value, seed: u64) -> Script {
    Script::new(changed(Faults::default(), faults).unwrap(), seed)
}

fn fate(script: &mut Script, params: &str, now_ms: u64) -> Fate {
    let call = Arrival {
        method: "eth_call",
        kind: Kind::Read,
        params,
        identity: identity("eth_call", params),
    };
    script.call(call, Duration::from_millis(now_ms)).fate
}

#[test]
fn the_order_of_arrival_does_not_matter_and_the_seed_does() {
    let faults = json!({"errors": 0.3, "backends": [0, 1, 3]});
    let fates = |seed, calls: &mut dyn Iterator<Item = u64>| {
        let mut script = script(&faults, seed);
        let mut by_call = vec![Vec::new(); 10];
        for call in calls {
            let fate = fate(&mut script, &format!("[{call}]"), 0);
            by_call[usize::try_from(call).unwrap()].push(fate);
        }
        by_call
    };
    let in_turns = fates(7, &mut (0..100).map(|index| index % 10));
    assert_eq!(
        in_turns,
        fates(7, &mut (0..100).rev().map(|index| index / 10))
    );
    assert_ne!(in_turns, fates(8, &mut (0..100).map(|index| index % 10)));
    assert!(
        in_turns[0].iter().any(|fate| *fate != in_turns[0][0]),
        "a retry is drawn again"
    );
}

#[test]
fn draws_keep_their_probability() {
    let mut dice = Dice::new(1);
    let draws: Vec<_> = (0..10_000).map(|_| dice.draw(B256::ZERO).0).collect();
    let hits = |probability| {
        draws
            .iter()
            .filter(|draw| draw.hits("a", probability))
            .count()
    };
    assert_eq!((hits(0.0), hits(1.0)), (0, 10_000));
    assert!((150..250).contains(&hits(0.02)), "{}", hits(0.02));
}

#[test]
fn spaces_and_the_case_of_digits_make_no_other_request() {
    assert_eq!(identity("a", r#"[ "0xAB" ]"#), identity("a", r#"["0xab"]"#));
    assert_ne!(identity("a", "[1]"), identity("b", "[1]"));
}

#[test]
fn a_rate_limit_counts_the_calls_of_a_second() {
    let mut script = script(&json!({"rateLimit": {"perSecond": 2}}), 0);
    let refused = [500, 600, 700, 1499, 1500, 1600, 1700]
        .map(|ms| fate(&mut script, "[]", ms) == Fate::Refused(ProviderError::RateLimit));
    assert_eq!(refused, [false, false, true, true, false, false, true]);
}

#[test]
fn alchemy_serves_a_burst_of_ten_seconds_and_refills_steadily() {
    let mut script = Script::new(
        Faults::of_profile(Profile::Alchemy, input("").budget).unwrap(),
        0,
    );
    let served = [0, 39, 40, 1_040, 60_000].map(|ms| {
        let fates = (0..300).map(|_| fate(&mut script, "[]", ms));
        fates
            .filter(|fate| *fate != Fate::Refused(ProviderError::RateLimit))
            .count()
    });
    assert_eq!(served, [250, 0, 1, 25, 250]);
}

#[test]
fn every_profile_is_read_as_it_is_listed() {
    for (name, profile) in Profile::NAMES {
        let faults = Faults::of_profile(*profile, input("").budget).unwrap();
        let listed: Value =
            serde_json::from_slice(Json::object(|o| faults.write(o)).as_bytes()).unwrap();
        let again = changed(Faults::default(), &listed).unwrap();
        let written = |faults: &Faults| Json::object(|o| faults.write(o)).into_bytes();
        assert_eq!(written(&again), written(&faults), "{name}");
        assert_ne!(written(&faults), written(&Faults::default()), "{name}");
    }
}

#[test]
fn a_change_keeps_what_it_does_not_name_and_null_ends_a_fault() {
    let change = json!({"logs": {"maxRange": 5}, "rateLimit": null});
    let faults = changed(
        Faults::of_profile(Profile::FreeTier, input("").budget).unwrap(),
        &change,
    )
    .unwrap();
    assert_eq!(
        (faults.logs_range_max, faults.logs_max),
        (Some(5), Some(1000))
    );
    assert_eq!(
        (faults.calls_per_second, faults.batch_max),
        (None, Some(10))
    );
}

#[test]
fn invalid_faults_are_refused_by_their_key() {
    for (change, words) in [
        (json!({"error": 0.1}), r#"unknown key "error""#),
        (
            json!({"logs": {"range": 1}}),
            r#"logs: unknown key "range""#,
        ),
        (json!({"latency": 5}), "latency: "),
        (json!({"errors": 2}), "errors: 2 is no probability"),
        (
            json!({"logs": {"maxRange": 0}}),
            "logs.maxRange: 0 is less than 1",
        ),
        (
            json!({"logs": {"pastHead": "skip"}}),
            "none of error, empty",
        ),
        (json!({"backends": [129]}), "at most 128 blocks behind"),
        (json!({"methods": ["eth_getlogs"]}), "is no method"),
        (json!({"methods": ["chaos_set"]}), "is no method"),
    ] {
        let problem = changed(Faults::default(), &change).unwrap_err();
        assert!(problem.contains(words), "{change}: {problem}");
    }
}

#[test]
fn a_full_journal_keeps_its_newest_entries_with_their_numbers() {
    let mut journal = Journal::default();
    for _ in 0..1_005 {
        journal.add(None, "reorg", String::new());
    }
    let entries: Vec<Value> = serde_json::from_slice(journal.json().as_bytes()).unwrap();
    assert_eq!((entries.len(), &entries[0]["index"]), (1_000, &json!(5)));
}

#[test]
fn a_ledger_without_memory_gives_no_verdict() {
    let log = |index: u64| {
        let log = json!({
            "blockNumber": "0x1", "blockHash": B256::ZERO, "transactionHash": B256::ZERO,
            "logIndex": format!("{index:#x}"), "address": Address::ZERO, "topics": [],
        });
        serde_json::from_value::<Served>(log).unwrap()
    };
    let mut ledger = Ledger::new(ByteBudget::new(500));
    ledger.record([log(0), log(0)], Source::Logs);
    assert_eq!(
        ledger.matching(&LogFilter::default()),
        Some(vec![(log(0), 2)])
    );
    ledger.record([log(1)], Source::Logs);
    assert_eq!(ledger.matching(&LogFilter::default()), None);
}
