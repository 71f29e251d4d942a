#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    command::Answer,
    spec::Hardfork,
    testing::{NOW_MS, TestNode, entry, spec},
};
use alloy::primitives::U256;
use praline_types::LogPosition;
use std::sync::Arc;

const NEW: Address = Address::repeat_byte(0xaa);

/// Checks and applies a write of the start with this number.
fn write(node: &mut TestNode, start: u8, body: Body) -> Result<(), Rejection> {
    let mut request = RequestId([start; 16]);
    request.0[8..].copy_from_slice(&node.chain.version().to_be_bytes());
    if let Body::Start(step) = &body {
        node.chain.check_start(step, &request)?;
    }
    let (mut entry, digest) = entry(&node.chain, body);
    entry.answers.push(Answer {
        request,
        outcome: None,
        complete: true,
    });
    let at = LogPosition::default();
    let applied = node.chain.apply_with(&entry, digest, at, &*node.archive);
    let applied = applied.unwrap();
    let chain = Arc::new(applied.chain.clone());
    let appended = node
        .archive
        .append(&applied.changes, chain.state(), chain.clone());
    appended.unwrap();
    node.chain = applied.chain;
    Ok(())
}

fn step(node: &mut TestNode, start: u8, step: StartStep) -> Result<(), Rejection> {
    write(node, start, Body::Start(Arc::new(step)))
}

fn begin(replaces: Option<Claim>) -> StartStep {
    StartStep::Begin {
        member: 1,
        replaces: replaces.map(|claim| claim.request),
        resets: true,
    }
}

fn pay(wei: u64) -> Body {
    Body::Cheat(Cheat::SetBalance {
        address: NEW,
        balance: U256::from(wei),
    })
}

fn balance(node: &TestNode) -> U256 {
    node.balance_at(node.chain.head().header.number, NEW)
}

#[test]
fn one_start_fills_a_chain_and_a_reset_does_not_make_it_new() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    step(&mut node, 1, begin(None)).unwrap();
    assert!(step(&mut node, 2, begin(None)).is_err());
    assert!(step(&mut node, 2, StartStep::Finish).is_err());
    step(&mut node, 1, StartStep::Finish).unwrap();
    write(&mut node, 2, Body::Cheat(Cheat::Reset)).unwrap();
    assert_eq!(node.restarted().chain.startup().filling, Filling::Finished);
    assert!(step(&mut node, 3, begin(None)).is_err());
}

#[test]
fn the_next_start_replaces_what_an_interrupted_one_has_left() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    step(&mut node, 1, begin(None)).unwrap();
    write(&mut node, 1, pay(7)).unwrap();
    let mut node = node.restarted();
    let claim = node.chain.startup().claim().unwrap();
    assert!(!claim.is_stalled(NOW_MS) && claim.is_stalled(NOW_MS + STALLED_MS));
    step(&mut node, 2, begin(Some(claim))).unwrap();
    assert_eq!(balance(&node), U256::ZERO);
    assert!(step(&mut node, 1, StartStep::Finish).is_err());
}

#[test]
fn a_write_of_a_client_ends_the_filling_and_stays() {
    for is_abandoned in [false, true] {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        step(&mut node, 1, begin(None)).unwrap();
        let claim = node.chain.startup().claim();
        if is_abandoned {
            step(&mut node, 1, StartStep::Abandon).unwrap();
            assert!(node.chain.is_new());
        }
        write(&mut node, 2, pay(7)).unwrap();
        assert_eq!(node.chain.startup().filling, Filling::Overtaken);
        for replaces in [None, claim] {
            assert!(step(&mut node, 3, begin(replaces)).is_err());
        }
        assert_eq!(balance(&node), U256::from(7));
    }
}

#[test]
fn a_change_of_the_config_is_applied_once_for_all_members() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let change = StartStep::Configure(SettingsChange {
        digest: B256::repeat_byte(1),
        cheats: vec![Cheat::SetBlockGasLimit { gas_limit: 5 }],
        funded: vec![(NEW, U256::from(9))],
    });
    step(&mut node, 1, change.clone()).unwrap();
    assert_eq!(balance(&node), U256::from(9));
    assert_eq!(node.chain.settings().block_gas_limit, 5);
    write(&mut node, 2, pay(0)).unwrap();
    node.cheat(Cheat::SetBlockGasLimit { gas_limit: 6 });
    let mut node = node.restarted();
    step(&mut node, 3, change).unwrap();
    assert_eq!(balance(&node), U256::ZERO);
    assert_eq!(node.chain.settings().block_gas_limit, 6);
}

#[test]
fn a_member_without_a_record_of_old_resets_agrees_after_the_next_one() {
    let mut nodes = [(); 2].map(|()| TestNode::new(spec(Hardfork::LATEST)));
    let reset = |node: &mut TestNode| {
        write(node, 1, Body::Cheat(Cheat::Reset)).unwrap();
        node.chain.startup().last_reset
    };
    let [first, _] = nodes.each_mut().map(reset);
    // As from a checkpoint of release 5780f8d.
    nodes[1].chain.startup = Startup::default();
    let [second, upgraded] = nodes.each_mut().map(reset);
    assert!(0 < first && first < second);
    assert_eq!(second, upgraded);
}
