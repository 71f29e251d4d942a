#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    config::Settings,
    node::{dir::data_dir::Identity, start::settings::stored_settings},
};
use alloy::primitives::B256;
use praline_replica::backup::public_rules;
use serde_json::{Value, json};

const NOW: u64 = 1_800_000_000;
const THEN: u64 = 1_700_000_000;
const RANDOM_ID: ClusterId = B256::repeat_byte(0xdd);
const JOINED: ClusterId = B256::repeat_byte(0xcc);

fn config<const N: usize>(flags: [(&'static str, &'static str); N]) -> Config {
    crate::config::Config::generate(&[[1; 32], [2; 32]], 0, &Settings::from(flags)).unwrap()
}

/// Returns the config with which the chain in the directories began.
fn first() -> Config {
    let mut config = config([]);
    config.settle_genesis_time(THEN);
    config
}

/// Returns the directory of a member of that chain, with other values in `cluster.json`.
fn joined(member: usize, other: Value) -> DirSurvey {
    let config = first();
    let own = &config.members[member].member;
    let mut identity = json!({
        "format": 2, "clusterId": JOINED, "configId": config.cluster_id(), "genesisTimestamp": THEN,
        "memberKey": B256::new(own.public_key.0), "founders": config.initial_members_digest(),
    });
    let Value::Object(other) = other else {
        panic!()
    };
    identity.as_object_mut().unwrap().extend(other);
    DirSurvey {
        path: own.name.clone().into(),
        content: Content::Used,
        identity: Some(serde_json::from_value::<Identity>(identity).unwrap()),
        spec: Some(serde_json::to_string(&public_rules(&config.chain)).unwrap()),
        settings: Some(stored_settings(&config.chain, &config.chain)),
        first_start: None,
    }
}

fn empty(name: &str) -> DirSurvey {
    DirSurvey {
        path: name.into(),
        ..DirSurvey::default()
    }
}

/// Describes a plan in words, or returns the error message.
fn describe(config: Config, own: &[DirSurvey], scope: Scope<'_>) -> String {
    let plan = match plan(config, own, scope) {
        Ok(plan) => plan,
        Err(error) => return error.to_string(),
    };
    let is_first = plan.config.cluster_id() == first().cluster_id();
    let rules = if is_first { "first" } else { "new" };
    let cluster = match plan.cluster {
        Some(RANDOM_ID) => "drawn",
        Some(_) => "kept",
        None => "open",
    };
    let changes = plan.changes.map(|changes| changes.change.cheats.len());
    format!("{rules} rules, {cluster} id, changes {changes:?}")
}

#[test]
fn each_state_of_the_directories_of_a_whole_cluster_has_its_plan() {
    let (one, two) = (joined(0, json!({})), joined(1, json!({})));
    let lost_id = DirSurvey {
        identity: None,
        ..one.clone()
    };
    let half = DirSurvey {
        content: Content::HalfRestored,
        ..empty("node2")
    };
    let copy = DirSurvey {
        path: "node2".into(),
        ..one.clone()
    };
    let other = B256::repeat_byte(9);
    let restored = json!({"clusterId": null, "isRestored": true, "configId": other});
    let gas = || config([("chain.gas_limit", "40000000")]);
    #[rustfmt::skip]
    let table = vec![
        (config([]), vec![], "new rules, drawn id, changes None"),
        (config([]), vec![empty("node1"), empty("node2")], "new rules, drawn id, changes None"),
        (config([]), vec![one.clone(), two.clone()], "first rules, kept id, changes Some(0)"),
        (gas(), vec![one.clone(), two.clone()], "first rules, kept id, changes Some(1)"),
        (gas(), vec![empty("node1"), two.clone()], "first rules, kept id, changes Some(1)"),
        (gas(), vec![lost_id.clone(), two], "first rules, kept id, changes Some(1)"),
        (gas(), vec![lost_id, empty("node2")], "first rules, open id, changes Some(1)"),
        (config([("chain.chain_id", "5")]), vec![one.clone()], "was made with chain id 31337"),
        (config([]), vec![one.clone(), half], "`node2` was not restored completely"),
        (config([]), vec![one.clone(), copy], "is a copy of the directory of node1"),
        (config([]), vec![one.clone(), joined(1, json!({"clusterId": other}))], "members of two clusters"),
        (config([]), vec![one.clone(), joined(1, restored)], "`node2` was restored with other rules"),
        (config([]), vec![one, joined(1, json!({"configId": other}))], "belongs to another cluster"),
    ];
    for (row, (config, own, wanted)) in table.into_iter().enumerate() {
        let (now, random_id) = (NOW, RANDOM_ID);
        let found = describe(config, &own, Scope::All { now, random_id });
        assert!(found.contains(wanted), "row {row}: {found}");
    }
}

#[test]
fn a_single_member_finds_the_initial_spec() {
    let sibling = joined(1, json!({}));
    let gas = || config([("chain.gas_limit", "40000000")]);
    let mut added = gas();
    added.settle_genesis_time(THEN);
    let accounts: Vec<_> = first()
        .chain
        .accounts
        .iter()
        .map(|account| account.address)
        .collect();
    let rules = public_rules(&first().chain);
    let text = json!({"digest": first().cluster_id(), "accounts": accounts, "rules": rules});
    added.first_rules = Some(text.to_string());
    let stranger = joined(1, json!({"founders": B256::repeat_byte(9)}));
    #[rustfmt::skip]
    let table = vec![
        (gas(), joined(0, json!({})), vec![], "first rules, open id, changes Some(1)"),
        (gas(), empty("node1"), vec![sibling.clone()], "first rules, open id, changes None"),
        (added, empty("node1"), vec![], "first rules, open id, changes None"),
        (gas(), empty("node1"), vec![], "new rules, open id, changes None"),
        (gas(), empty("node1"), vec![stranger], "new rules, open id, changes None"),
        (config([("chain.chain_id", "5")]), empty("node1"), vec![sibling], "new rules, open id, changes None"),
    ];
    for (row, (config, own, siblings, wanted)) in table.into_iter().enumerate() {
        let siblings = &siblings;
        assert_eq!(
            describe(config, &[own], Scope::One { siblings }),
            wanted,
            "row {row}"
        );
    }
}
