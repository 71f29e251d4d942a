//! Explains failures of made-up code. `tests/projects/stacks` has those of compiled contracts.

#![allow(clippy::unwrap_used)]

use super::{
    Surroundings,
    condition::{Comparison, header, is_logical, on_one_line},
};
use crate::{
    Cause, Project, StackTrace, explain_with_caught,
    testing::{SOLIDITY, address, with_contracts},
};
use praline_chain::evm::trace::failed_run::{Detail, run_call};

/// Reverts unless the word on the stack is true.
const REQUIRE: &str = "@fine JUMPI 0 0 REVERT fine: STOP";
/// Calls the second contract, and leaves its success on the stack and its result in the memory.
const CALL: &str = "32 0 0 0 0 #1 GAS CALL";
const RETURN: &str = "0 MSTORE 32 0 RETURN";

fn explain(texts: &[&str]) -> StackTrace {
    with_contracts(texts, |context, call, limits, names| {
        let root = run_call(Detail::Values, context, call, limits)
            .unwrap()
            .unwrap();
        let writer = &|_: &_| None;
        explain_with_caught(&root, &Project::default(), Surroundings { names, writer })
    })
}

/// Returns the values of the check, and then those of each branch that has decided it.
fn values(trace: &StackTrace) -> Vec<String> {
    let branches = trace.decided_by.iter().map(|branch| &branch.check);
    let lists = trace.check.iter().chain(branches).map(|check| {
        let texts = check
            .values
            .iter()
            .map(|value| format!("{} {}", value.name, value.text));
        texts.collect::<Vec<_>>().join(", ")
    });
    lists.collect()
}

#[test]
fn a_hashed_slot_has_its_keys_in_the_order_of_its_compiler() {
    let solidity = format!("{SOLIDITY} CALLER 0 MSTORE 4 32 MSTORE 64 0 KECCAK256 SLOAD {REQUIRE}");
    assert_eq!(values(&explain(&[&solidity])), ["slot 4[Account 0] 0"]);

    let vyper = format!("4 0 MSTORE 9 32 MSTORE 32 32 ADD 0 KECCAK256 2 ADD SLOAD {REQUIRE}");
    assert_eq!(values(&explain(&[&vyper])), ["slot 4[9]+2 0"]);
}

#[test]
fn a_returned_constant_is_followed_to_the_branch_that_chose_it() {
    let state = "state: TIMESTAMP 1 SLOAD GT @waiting JUMPI 2 SWAP1 JUMP waiting: 1 SWAP1 JUMP";
    let trace = explain(&[&format!("2 @back @state JUMP {state} back: EQ {REQUIRE}")]);
    assert_eq!(
        values(&trace).last().unwrap(),
        "block.timestamp 7, slot 0x1 42"
    );
}

#[test]
fn a_branch_that_both_sides_leave_for_the_same_constant_has_decided_nothing() {
    let unrelated = "TIMESTAMP @joined JUMPI NUMBER @joined JUMPI 1 1 SSTORE joined:";
    let trace = explain(&[&format!("{unrelated} 0 {REQUIRE}")]);
    assert!(trace.decided_by.is_empty(), "{}", trace.explanation());
}

#[test]
fn a_result_is_followed_through_a_proxy_but_not_to_a_dispatcher() {
    let caller = format!("{CALL} POP 0 MLOAD ISZERO {REQUIRE}");
    let proxy = "0 0 0 0 #2 GAS DELEGATECALL POP RETURNDATASIZE 0 0 RETURNDATACOPY 32 0 RETURN";
    let validator = format!("CALLER 1 SLOAD EQ @valid JUMPI 1 {RETURN} valid: 0 {RETURN}");
    let trace = explain(&[&caller, proxy, &validator]);
    assert!(
        values(&trace)[1].contains("slot 0x1"),
        "{}",
        trace.explanation()
    );
    assert_eq!(trace.decided_by[0].place, Some(address(2).to_string()));

    let getter = format!("0 CALLDATALOAD ISZERO @getter JUMPI STOP getter: 18 {RETURN}");
    assert!(explain(&[&caller, &getter]).decided_by.is_empty());
}

#[test]
fn a_caught_failure_is_a_cause_only_if_it_has_chosen_the_result() {
    let caller = format!("{CALL} POP 0 MLOAD {REQUIRE}");
    let inner_call = "0 0 0 0 0 #2 GAS CALL";
    let choosing = format!("{inner_call} @made JUMPI 0 {RETURN} made: 1 {RETURN}");
    let trace = explain(&[&caller, &choosing, "INVALID"]);
    assert_eq!((trace.caused_by.len(), trace.also_failed.len()), (1, 0));

    let ignoring = format!("{inner_call} POP 0 {RETURN}");
    let trace = explain(&[&caller, &ignoring, "INVALID"]);
    assert_eq!((trace.caused_by.len(), trace.also_failed.len()), (0, 1));
    assert!(!trace.explanation().contains("caused by"));
}

#[test]
fn the_checks_around_a_call_need_no_artifact_and_change_no_error() {
    let has_code = explain(&[&format!("#1 EXTCODESIZE {REQUIRE}")]);
    assert_eq!(has_code.cause, Cause::NoCode(address(1)));
    assert_eq!(has_code.cause_by_abis(), Cause::NoReason);

    let decoding = format!("{CALL} POP 32 RETURNDATASIZE LT ISZERO {REQUIRE}");
    assert!(explain(&[&decoding]).message().ends_with("has no code"));
    assert!(
        explain(&[&decoding, "4 0 RETURN"])
            .message()
            .contains("returned 4 bytes")
    );
}

#[test]
fn a_published_error_is_decoded_but_stays_unknown_to_hardhat() {
    let trace = explain(&["0xd93c0665 0 MSTORE 4 28 REVERT"]);
    assert_eq!(trace.message(), "reverted with EnforcedPause()");
    assert!(matches!(trace.cause_by_abis(), Cause::UnknownError(_)));
}

#[test]
fn comments_are_no_part_of_a_condition() {
    let statement = "if (a /* || b) { */ <= f(c > d)) // e && g\n { revert E(); }";
    assert_eq!(on_one_line(header(statement)), "if (a <= f(c > d))");
    assert!(!is_logical("a /* || b */ <= f(c && d)"));

    let comparison = Comparison::of("!(a + 1 >= b /* == c */)").unwrap();
    assert_eq!((comparison.sides, comparison.sign), (["a + 1", "b"], ">="));
}
