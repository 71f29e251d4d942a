#![allow(clippy::unwrap_used)]
use super::*;
use alloy::primitives::{TxKind, bytes};
use praline_chain::{
    spec::Hardfork,
    testing::{TestNode, spec, transaction},
};

const MAX_BYTES: usize = 1_000_000;

/// Each paused search may hold a long list. Without accounting, one batch of 250 searches would exhaust the memory.
#[test]
fn lists_of_unfinished_searches_are_counted() {
    let spec = spec(Hardfork::LATEST);
    let mut node = TestNode::new(spec.clone());
    // `PUSH3 100,000 PUSH0 LOG0`.
    let code = bytes!("620186a05fa0");
    node.mine(&[transaction(&spec.accounts[0], 0, TxKind::Create, 0, code)]);
    for _ in 0..STEP_BLOCKS {
        node.mine(&[]);
    }
    let search = |budget: &ByteBudget| {
        let range = FilterRange::Blocks {
            from: Some(BlockNumberOrTag::Earliest),
            to: None,
        };
        let criteria = FilterCriteria {
            range,
            ..FilterCriteria::default()
        };
        Search::new(node.view(), criteria, MAX_BYTES, budget).unwrap()
    };
    let budget = ByteBudget::new(200_000);
    let Step::More(first) = search(&budget).step().unwrap() else {
        panic!("there is a second step");
    };
    let error = search(&budget).step().unwrap_err();
    assert!(format!("{error:?}").contains("the node is busy"));
    let Step::Done(logs) = first.step().unwrap() else {
        panic!("there are two steps");
    };
    assert!(logs.into_bytes().len() > 200_000);
    assert!(budget.reserve(200_000).is_some(), "all of it is free again");
}

/// On a runtime thread, such a search would block all other requests.
#[test]
fn a_search_in_few_large_blocks_needs_a_thread_of_its_own() {
    let spec = spec(Hardfork::LATEST);
    let mut node = TestNode::new(spec.clone());
    // `PUSH3 100,000 PUSH0 LOG0`.
    let code = bytes!("620186a05fa0");
    let creations = [0, 1, 2]
        .map(|nonce| transaction(&spec.accounts[0], nonce, TxKind::Create, 0, code.clone()));
    let hash = node.mine(&creations);
    let by_number = FilterRange::Blocks {
        from: Some(BlockNumberOrTag::Earliest),
        to: None,
    };
    for range in [by_number, FilterRange::Hash(hash)] {
        let criteria = FilterCriteria {
            range,
            ..FilterCriteria::default()
        };
        let budget = ByteBudget::new(MAX_BYTES);
        let search = Search::new(node.view(), criteria, MAX_BYTES, &budget).unwrap();
        assert!(!search.is_long(), "the size is not known yet");
        let Step::More(search) = search.step().unwrap() else {
            panic!("the block was searched at once");
        };
        assert!(search.is_long());
        let Step::Done(logs) = search.step().unwrap() else {
            panic!("there are two steps");
        };
        assert!(logs.into_bytes().len() > 600_000);
    }
}
