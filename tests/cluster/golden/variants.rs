//! Pins the bytes of every variant that the log stores, or from which a request's id is computed.
//!
//! postcard stores a variant's position and the order of its fields, but no names. Each line of
//! `variants.txt` has an enum, a value as JSON, and its bytes. Add a line for a new variant, and
//! never change one.

use alloy::hex;
use praline_chain::{
    appendix::identity::Identity,
    archive::ContractsChange,
    baseline::BaselineChange,
    catalogue::CatalogueChange,
    chaos::ChaosStep,
    command::{
        Body, Cheat, Extension, Intent, Outcome, Permission, ReorgTransaction, Rule, SendRule,
        StartStep, Write,
        load::{AccountChange, LoadStep},
    },
    mocks::MockChange,
    policy::PolicyChange,
    spec::Instamine,
    tokens::{Role, TokenChange},
};
use serde::{Serialize, de::DeserializeOwned};
use std::{any::type_name, fmt::Debug};

const TABLE: &str = include_str!("variants.txt");

/// Returns the names of an enum's variants, which serde lists when it meets an unknown one.
fn variants_of<T: DeserializeOwned + Debug>() -> Vec<String> {
    let error = serde_json::from_str::<T>(r#""?""#).unwrap_err().to_string();
    let quoted = error.split('`').skip(3).step_by(2);
    quoted.map(str::to_owned).collect()
}

/// Returns what is wrong with the lines of an enum.
fn problems<T: Serialize + DeserializeOwned + Debug + PartialEq>() -> Vec<String> {
    let name = type_name::<T>().rsplit("::").next().unwrap();
    let mut unpinned = variants_of::<T>();
    assert!(unpinned.len() > 1, "{name}");

    let mut problems = Vec::new();
    for line in TABLE.lines() {
        let Some(rest) = line.strip_prefix(&format!("{name} ")) else {
            continue;
        };
        let (json, pinned) = rest.rsplit_once(' ').unwrap();
        unpinned.retain(|variant| json.split('"').nth(1) != Some(variant));
        let value = match serde_json::from_str::<T>(json) {
            Ok(value) => value,
            Err(error) => {
                problems.push(format!("{line}: {error}"));
                continue;
            }
        };

        let bytes = postcard::to_vec(&value).unwrap();
        if hex::encode(&bytes) != pinned || postcard::from_bytes(&bytes) != Ok(value) {
            problems.push(format!("{name} {json} is now {}", hex::encode(&bytes)));
        }
    }
    problems.extend(unpinned.iter().map(|v| format!("{name}::{v} has no line")));
    problems
}

#[test]
fn every_variant_keeps_its_bytes() {
    let problems = [
        problems::<AccountChange>(),
        problems::<BaselineChange>(),
        problems::<Body>(),
        problems::<CatalogueChange>(),
        problems::<ChaosStep>(),
        problems::<Cheat>(),
        problems::<ContractsChange>(),
        problems::<Extension>(),
        problems::<Identity>(),
        problems::<Instamine>(),
        problems::<Intent>(),
        problems::<LoadStep>(),
        problems::<MockChange>(),
        problems::<Outcome>(),
        problems::<Permission>(),
        problems::<PolicyChange>(),
        problems::<ReorgTransaction>(),
        problems::<Role>(),
        problems::<Rule>(),
        problems::<SendRule>(),
        problems::<StartStep>(),
        problems::<TokenChange>(),
        problems::<Write>(),
    ]
    .concat();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
