//! `tests/projects/stacks` compares whole stack traces of compiled contracts with Hardhat's.

#![allow(clippy::unwrap_used)]

use crate::{
    Cause,
    abi::Abi,
    code_map::CodeMap,
    outline::{Owner, Source},
};
use alloy::{primitives::U256, sol, sol_types::SolError as _};
use serde_json::json;
use std::collections::BTreeMap;

#[test]
fn functions_are_found_beside_comments_strings_and_function_types() {
    let text = r#"import {A} from "./é{.sol";
        function free() pure { /* } */ }
        library Math { function min() internal {} }
        abstract contract Vault is Base({a: 1}) {
            struct Order { uint256 a; }
            function(uint256) external hook;
            function declared() external virtual;
            // function old() {
            modifier only { require(ok, "\"}"); _; }
            receive() external payable only { Math.min(); }
        }"#;
    let source = Source::new("project/src/Vault.sol", text.to_owned());
    let found: Vec<_> = (source.functions.iter())
        .map(|it| (it.name.as_str(), &it.owner, source.line(it.range.start)))
        .collect();
    let expected = [
        ("free", &Owner::File, 2),
        ("min", &Owner::Library("Math".to_owned()), 3),
        ("only", &Owner::Contract, 9),
        ("receive", &Owner::Contract, 10),
    ];
    assert_eq!(found, expected);
    assert_eq!(source.path, "src/Vault.sol");
    assert!(source.functions[3].mentions.contains("min"));
}

#[test]
fn the_place_of_a_merged_block_is_not_believed() {
    let text = "contract C { function f() { first; second; } }";
    let sources = BTreeMap::from([(0, Source::new("C.sol", text.to_owned()))]);
    let at = |word: &str| format!("{}:{}:0", text.find(word).unwrap(), word.len());
    // PUSH1 4, JUMP, INVALID, JUMPDEST, REVERT: the second statement jumps into the code of the first.
    let code = [0x60, 4, 0x56, 0xfe, 0x5b, 0xfd];
    let map = format!("{};;;{};", at("second"), at("first"));
    let map = CodeMap::new(&code, &map, &sources);
    let stack = map.stack([0..=2, 4..=5].into_iter(), Some("f"));
    assert_eq!(
        stack.iter().map(|it| it.text()).collect::<Vec<_>>(),
        ["second"]
    );
}

#[test]
fn texts_of_contracts_cannot_steer_a_terminal() {
    sol! { error Said(string text, uint256); }
    let inputs = json!([{"name": "text", "type": "string"}, {"name": "", "type": "uint256"}]);
    let abi = Abi::new(&json!([{"type": "error", "name": "Said", "inputs": inputs}]));
    let data = Said {
        text: "\x1b[2J\n".to_owned(),
        _1: U256::from(7),
    }
    .abi_encode();
    let error = abi.error(&data).unwrap();
    let cause = Cause::CustomError {
        name: error.name.clone(),
        arguments: error.arguments(&data).unwrap(),
    };
    assert_eq!(
        cause.to_string(),
        r#"reverted with Said(text: "\u{1b}[2J\n", 7)"#
    );
    assert_eq!(error.arguments(&data[..40]), None);
}
