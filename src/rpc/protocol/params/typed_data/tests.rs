#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::input;
use alloy::{dyn_abi::TypedData, primitives::b256};
use serde_json::{Value, json};

fn data(types: &Value, message: &Value) -> String {
    json!({"types": types, "primaryType": "T0", "domain": {}, "message": message}).to_string()
}

fn refusal(types: &Value, message: &Value) -> String {
    TypedDataHash::read(input(&data(types, message))).unwrap_err()
}

/// `levels` types, each with these members of the next one's type.
fn chain(levels: usize, members: &[&str]) -> Value {
    let types = (0..levels).map(|level| {
        let next = format!("T{}", level + 1);
        let members = members
            .iter()
            .map(|name| json!({"name": name, "type": next}));
        (format!("T{level}"), members.collect())
    });
    let mut types: serde_json::Map<String, Value> = types.collect();
    types.insert(format!("T{levels}"), json!([]));
    types.into()
}

#[test]
fn data_of_honest_clients_is_as_alloy_reads_it() {
    // The tree of a bulk order, as marketplaces sign it: many dimensions, some types, each used twice.
    let types = json!({
        "EIP712Domain": [{"name": "name", "type": "string"}],
        "T0": [{"name": "tree", "type": format!("Order{}", "[2]".repeat(2))}, {"name": "note", "type": "string"}],
        "Order": [{"name": "offer", "type": "Item[]"}, {"name": "asked", "type": "Item"}],
        "Item": [{"name": "token", "type": "address"}, {"name": "amount", "type": "uint256"}]
    });
    let item = json!({"token": "0xCD2a3d9F938E13CD947Ec05AbC7FE734Df8DD826", "amount": "12"});
    let order = json!({"offer": [item, item], "asked": item});
    let message = json!({"tree": [[order, order], [order, order]], "note": "{{{"});
    let text = data(&types, &message).replace(r#""domain":{}"#, r#""domain":{"name":"a"}"#);
    let ours = TypedDataHash::read(input(&text)).unwrap();
    let theirs: TypedData = serde_json::from_str(&text).unwrap();
    assert_eq!(ours.0, theirs.eip712_signing_hash().unwrap());
}

#[test]
fn types_that_would_grow_without_bound_are_refused() {
    let dimensions =
        json!({"T0": [{"name": "a", "type": format!("uint8{}", "[]".repeat(40_000))}]});
    assert!(refusal(&dimensions, &json!({"a": []})).contains("in one another"));
    let deep = refusal(&chain(20_000, &["a"]), &json!({}));
    assert!(deep.contains("the limit is 64"), "{deep}");
    let doubling = refusal(&chain(40, &["a", "b"]), &json!({}));
    assert!(doubling.contains("written out"), "{doubling}");
    let tuples = json!({"T0": [{"name": "a", "type": "(".repeat(100_000)}]});
    assert!(refusal(&tuples, &json!({})).contains("no type has"));
    let tuples = json!({"T0": [], ("(".repeat(100_000)): []});
    assert!(refusal(&tuples, &json!({})).contains("no type has"));
}

#[test]
fn types_that_name_a_member_twice_are_refused() {
    let twice = json!({"T0": [{"name": "a", "type": "bool"}, {"name": "a", "type": "bool"}]});
    assert!(refusal(&twice, &json!({"a": true})).contains("two members"));
}

#[test]
fn many_values_of_large_types_are_refused() {
    let name = "a".repeat(4_000);
    let types =
        json!({"T0": [{"name": "a", "type": "T1[]"}], "T1": [{"name": name, "type": "bool"}]});
    let values = vec![json!({}); 10_000];
    let error = refusal(&types, &json!({ "a": values }));
    assert!(error.contains("too many"), "{error}");
}

#[test]
fn a_text_within_the_text_is_not_looked_into() {
    let inner = data(&chain(1, &["a"]), &json!({"a": {}}));
    for text in [json!(inner), json!([inner]), json!(7)] {
        assert!(TypedDataHash::read(input(&text.to_string())).is_err());
    }
}

/// Nested lists take several hundred times their text.
#[test]
fn data_that_would_take_much_memory_is_refused() {
    let nested = format!("{}{}", "[".repeat(100), "]".repeat(100));
    let lists = vec![nested.as_str(); 2_000].join(",");
    let json = format!(r#"{{"types":{{}},"primaryType":"A","domain":{{}},"message":[{lists}]}}"#);
    let refusal = TypedDataHash::read(input(&json)).unwrap_err();
    assert!(refusal.contains("too many values"), "{refusal}");
}

/// The hashes are those of `@metamask/eth-sig-util`.
#[test]
fn the_declared_domain_counts_and_a_type_may_contain_itself() {
    for (data, hash) in [
        (
            json!({
                "types": {
                    "EIP712Domain": [{"name": "name", "type": "string"}, {"name": "chainId", "type": "uint256"}],
                    "T0": [{"name": "a", "type": "int8"}]
                },
                "primaryType": "T0", "domain": {"name": "a", "version": "1", "chainId": 1},
                "message": {"a": -1}
            }),
            b256!("6aee5b6de4153908e3d75fb84a1733b0e1bea430f6d7e9dc3eaa83bd0e380a39"),
        ),
        (
            json!({
                "types": {
                    "EIP712Domain": [{"name": "shop", "type": "bytes"}, {"name": "name", "type": "string"}]
                },
                "primaryType": "EIP712Domain", "domain": {"name": "a", "shop": "0x01"},
                "message": {}
            }),
            b256!("1f8b68553e88ac5de9c05dedcfa3acdc3b7e7f9c45f42388d2e43be1a6fb7400"),
        ),
        (
            json!({
                "types": {
                    "EIP712Domain": [],
                    "T0": [{"name": "next", "type": "T0"}, {"name": "all", "type": "T1[]"}],
                    "T1": [{"name": "up", "type": "T0[]"}]
                },
                "primaryType": "T0", "domain": {},
                "message": {"next": {"next": null, "all": []}, "all": [{"up": [{"all": []}]}]}
            }),
            b256!("16c880bab2a343d287424fa42a3b76dddf17d641580f8737eb7c8eba2b2e15d8"),
        ),
    ] {
        let ours = TypedDataHash::read(input(&data.to_string())).unwrap();
        assert_eq!(ours.0, hash, "{data}");
    }
}

#[test]
fn a_domain_without_a_declared_type_has_that_of_its_values() {
    let domain = json!({"chainId": "0x5", "name": "a", "salt": null});
    let text = json!({"types": {"T0": []}, "primaryType": "T0", "domain": domain, "message": {}});
    let theirs: TypedData = serde_json::from_value(text.clone()).unwrap();
    let ours = TypedDataHash::read(input(&text.to_string())).unwrap();
    assert_eq!(ours.0, theirs.eip712_signing_hash().unwrap());
}

#[test]
fn a_value_that_does_not_fit_its_type_is_named() {
    for (kind, value, wanted) in [
        (
            "uint8",
            json!(256),
            r#""a" of "T0" is missing, or not of type "uint8""#,
        ),
        ("bool[2]", json!([true]), "not of type"),
        ("string", json!(null), "is missing"),
        ("T9[]", json!([]), r#""T9" is not defined"#),
    ] {
        let types = json!({"T0": [{"name": "a", "type": kind}]});
        let error = refusal(&types, &json!({ "a": value }));
        assert!(error.contains(wanted), "{error}");
    }
}
