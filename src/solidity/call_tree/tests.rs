//! Builds the trees of made-up code. `tests/projects/coverage` measures those of compiled
//! contracts.

#![allow(clippy::unwrap_used)]

use super::call_tree;
use crate::{
    Project,
    testing::{SOLIDITY, address, with_contracts},
};
use praline_chain::evm::trace::effects;

/// Returns the rows of a call of the first contract, indented by their depth.
fn rows(texts: &[&str]) -> Vec<String> {
    with_contracts(texts, |context, call, limits, names| {
        let (costs, effects) = effects::of_call(context, call, None, limits).unwrap();
        let project = Project::default();
        let tree = call_tree(&costs, &effects, &project);
        let text = |row: &super::Row<'_>| format!("{}{}", " ".repeat(row.depth), names.row(row));
        tree.rows.iter().map(text).collect()
    })
}

#[test]
fn writes_and_calls_keep_their_order_and_their_depth() {
    let outer = "5 1 SSTORE 0 0 0 0 0 #1 GAS CALL POP 6 1 SSTORE";
    let rows = rows(&[outer, "9 2 SSTORE"]);

    assert_eq!(rows.len(), 5, "{rows:#?}");
    assert!(rows[1].starts_with(" write slot 0x1"), "{rows:#?}");
    assert!(rows[2].contains(&address(1).to_string()), "{rows:#?}");
    assert!(rows[3].starts_with("  write slot 0x2"), "{rows:#?}");
    assert!(rows[4].starts_with(" write slot 0x1"), "{rows:#?}");
}

#[test]
fn a_write_to_a_mapping_has_its_key_without_sources() {
    let rows = rows(&[&format!(
        "{SOLIDITY} CALLER 0 MSTORE 3 32 MSTORE 1 64 0 KECCAK256 SSTORE"
    )]);
    assert!(rows[1].starts_with(" write slot 3[Account 0]"), "{rows:#?}");
}
