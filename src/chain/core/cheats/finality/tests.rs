#![allow(clippy::unwrap_used)]

use crate::{
    command::{Cheat, Outcome},
    spec::Hardfork,
    testing::{TestNode, spec},
};
use std::sync::Arc;

fn node(slots_in_an_epoch: u64) -> TestNode {
    let mut rules = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    rules.dev.slots_in_an_epoch = slots_in_an_epoch;
    TestNode::new(Arc::new(rules))
}

/// Mines blocks, and returns the numbers of the latest, the safe and the finalized one.
fn after(node: &mut TestNode, blocks: u64) -> [u64; 3] {
    for _ in 0..blocks {
        node.mine(&[]);
    }
    let chain = &node.chain;
    let head = chain.head().header.number;
    [head, chain.safe_number(), chain.finalized_number()]
}

fn set(node: &mut TestNode, slots_in_an_epoch: Option<u64>, halted: Option<bool>) {
    node.cheat(Cheat::SetFinality {
        slots_in_an_epoch,
        halted,
    });
}

#[test]
fn blocks_are_final_after_two_epochs() {
    assert_eq!(after(&mut node(0), 5), [5, 5, 5]);
    assert_eq!(after(&mut node(1), 5), [5, 4, 3]);
    assert_eq!(after(&mut node(3), 5), [5, 2, 0]);
    assert_eq!(after(&mut node(u64::MAX), 5), [5, 0, 0]);
}

#[test]
fn longer_epochs_take_no_finality_back() {
    let mut node = node(0);
    after(&mut node, 5);
    set(&mut node, Some(2), None);
    assert_eq!(after(&mut node, 3), [8, 6, 5]);
    assert_eq!(after(&mut node, 3), [11, 9, 7]);
}

#[test]
fn a_halt_lasts_through_a_restart_until_it_is_lifted() {
    let mut node = node(1);
    after(&mut node, 5);
    set(&mut node, None, Some(true));
    assert_eq!(after(&mut node, 5), [10, 4, 3]);
    assert_eq!(after(&mut node.restarted(), 1), [11, 4, 3]);
    set(&mut node, None, Some(false));
    assert_eq!(after(&mut node, 0), [10, 9, 8]);
}

#[test]
fn the_epochs_of_the_config_outlast_a_restart_and_a_reset() {
    let mut node = node(1);
    after(&mut node, 3);
    assert_eq!(after(&mut node.restarted(), 0), [3, 2, 1]);
    set(&mut node, Some(0), None);
    assert_eq!(after(&mut node.restarted(), 0), [3, 3, 3]);
    node.cheat(Cheat::Reset);
    assert_eq!(after(&mut node, 4), [4, 3, 2]);
}

#[test]
fn blocks_that_replace_final_ones_wait_for_their_own_finality() {
    let mut node = node(0);
    after(&mut node, 2);
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot");
    };
    after(&mut node, 8);
    set(&mut node, Some(2), None);
    node.cheat(Cheat::Revert { id });
    assert_eq!(after(&mut node, 0), [2, 2, 2]);
    assert_eq!(after(&mut node, 5), [7, 5, 3]);
}
