#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::input;
use serde_json::{Value, json};

fn data(types: &Value, message: &Value) -> String {
    json!({"types": types, "primaryType": "T0", "domain": {}, "message": message}).to_string()
}

fn refusal(types: &Value, message: &Value) -> String {
    TypedData::read(input(&data(types, message))).unwrap_err()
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
    let text = data(&types, &message);
    let ours = TypedData::read(input(&text)).unwrap();
    let theirs: TypedData = serde_json::from_str(&text).unwrap();
    assert_eq!(ours, theirs);
    ours.eip712_signing_hash().unwrap();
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
fn types_that_contain_themselves_or_name_a_member_twice_are_refused() {
    let circle =
        json!({"T0": [{"name": "a", "type": "T1"}], "T1": [{"name": "b", "type": "T0[]"}]});
    assert!(refusal(&circle, &json!({"a": {"b": []}})).contains("circular"));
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
        assert!(TypedData::read(input(&text.to_string())).is_err());
    }
}

/// Nested lists take several hundred times their text.
#[test]
fn data_that_would_take_much_memory_is_refused() {
    let nested = format!("{}{}", "[".repeat(100), "]".repeat(100));
    let lists = vec![nested.as_str(); 2_000].join(",");
    let json = format!(r#"{{"types":{{}},"primaryType":"A","domain":{{}},"message":[{lists}]}}"#);
    let refusal = TypedData::read(input(&json)).unwrap_err();
    assert!(refusal.contains("too many values"), "{refusal}");
}
