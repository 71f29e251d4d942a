//! `tests/projects/stacks` compares whole stack traces of compiled contracts with Hardhat's.

#![allow(clippy::unwrap_used)]

use crate::{
    Cause,
    abi::{Abi, Item},
    code_map::{CodeMap, Span},
    outline::{Owner, Source},
};
use alloy::{
    primitives::{U256, keccak256},
    sol,
    sol_types::SolError as _,
};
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
        .map(|function| {
            (
                function.name.as_str(),
                &function.owner,
                source.line(function.range.start),
            )
        })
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
fn the_span_of_a_merged_block_is_skipped() {
    let text = "contract C { function f() { first; second; } }";
    let sources = BTreeMap::from([(0, Source::new("C.sol", text.to_owned()).into())]);
    let at = |word: &str| format!("{}:{}:0", text.find(word).unwrap(), word.len());
    // PUSH1 4, JUMP, INVALID, JUMPDEST, REVERT: the second statement jumps into the code of the first.
    let code = [0x60, 4, 0x56, 0xfe, 0x5b, 0xfd];
    let map = format!("{};;;{};", at("second"), at("first"));
    let mut program = crate::profile::program::Program::of_any(None, &code, false);
    program.map = CodeMap::new(&code, &map, &sources);
    let stack = program
        .stack([0..=2, 4..=5].into_iter(), Some("f"), None)
        .stack;
    assert_eq!(stack.iter().map(Span::text).collect::<Vec<_>>(), ["second"]);
}

#[test]
fn control_characters_in_revert_data_are_escaped() {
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
        name: error.name().to_owned(),
        arguments: error.arguments(&data).unwrap(),
    };
    assert_eq!(
        cause.to_string(),
        r#"reverted with Said(text: "\u{1b}[2J\n", 7)"#
    );
    assert_eq!(error.arguments(&data[..40]), None);
}

#[test]
fn abis_of_old_compilers_are_read() {
    let abi = Abi::new(&json!([
        {"type": "function", "name": "pay", "inputs": [], "outputs": [], "payable": true, "constant": false},
        {"type": "function", "name": "get", "inputs": [], "outputs": [], "payable": false, "constant": true},
        {"type": "function", "name": "both", "inputs": [], "outputs": [], "payable": true, "constant": true},
        {"name": "untyped", "inputs": [{"name": "a", "type": "uint256"}]},
        {"type": "constructor", "payable": true},
        {"type": "fallback", "payable": true},
    ]));
    for (signature, expected) in [
        ("pay()", ("pay", true)),
        ("get()", ("get", false)),
        ("both()", ("both", true)),
        ("untyped(uint256)", ("untyped", false)),
        ("other()", ("fallback", true)),
    ] {
        let item = abi.called(&keccak256(signature)[..4]).unwrap();
        assert_eq!((item.name(), item.is_payable()), expected);
    }
    assert!(abi.constructor().unwrap().is_payable());
}

#[test]
fn an_invalid_item_hides_no_other() {
    let color = json!([{"name": "color", "type": "Lib.Color", "internalType": "enum Lib.Color"}]);
    let abi = Abi::new(&json!([
        7,
        {"type": "unheard of"},
        {"type": "function", "name": "bad", "inputs": [{"type": "[["}]},
        {"type": "function", "name": "paint", "inputs": color, "outputs": [{"type": "Lib.Data storage"}]},
        {"type": "receive", "stateMutability": "payable"},
    ]));
    let signatures: Vec<_> = abi
        .functions()
        .map(alloy_json_abi::Function::signature)
        .collect();
    assert_eq!(signatures, ["paint(Lib.Color)"]);
    assert_eq!(abi.called(&[]).map(Item::name), Some("receive"));
    assert!(abi.called(&[1]).is_none());
}

#[test]
fn a_struct_in_an_error_has_the_names_of_its_fields_except_for_hardhat() {
    sol! { error Late((uint256, bool) order); }
    let components = json!([{"name": "id", "type": "uint256"}, {"name": "open", "type": "bool"}]);
    let order = json!({"name": "order", "type": "tuple", "internalType": "struct Book.Order", "components": components});
    let abi = Abi::new(&json!([{"type": "error", "name": "Late", "inputs": [order]}]));
    let data = Late {
        order: (U256::from(7), true),
    }
    .abi_encode();
    let arguments = abi.error(&data).unwrap().arguments(&data).unwrap();
    let name = "Late".to_owned();
    let cause = Cause::CustomError { name, arguments };
    assert_eq!(
        cause.to_string(),
        "reverted with Late(order: {id: 7, open: true})"
    );
    assert!(cause.hardhat_message().ends_with("'Late([7, true])'"));
}
