//! Tests mocks on a fork.

use super::*;
use crate::{
    Rejection,
    command::Extension,
    holder::holder,
    mocks::{Mock, MockChange, unmocked_code},
};

fn set(prefix: Bytes) -> MockChange {
    let mock = Mock {
        prefix,
        output: Bytes::new(),
        reverts: false,
    };
    MockChange::Set(CONTRACT, mock)
}

/// Applies a change, and returns the keys of the facts that were fetched for it.
fn change(node: &mut TestNode, upstream: &Chain, change: MockChange) -> Vec<FactKey> {
    let (extension, mut fetched) = (Extension::Mocks(change), Vec::new());
    while let Err(rejection) = node.chain.check_extension(&extension) {
        let Rejection::MissingFacts(keys) = rejection else {
            panic!("{rejection}");
        };
        add_facts(node, upstream, &keys);
        fetched.extend(keys);
    }
    node.extend(extension);
    fetched
}

#[test]
fn a_mock_fetches_only_its_address() {
    let upstream = upstream().chain;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &upstream);
    node.cheat(Cheat::Snapshot);
    let fetched = change(&mut node, &upstream, set(bytes!("01")));
    assert_eq!(fetched, [FactKey::Account(CONTRACT)]);
    node.cheat(Cheat::Revert { id: 1 });
    let root = node.chain.state().root();
    assert!(node.chain.mocked_addresses().is_empty());
    for _ in 0..2 {
        assert!(change(&mut node, &upstream, set(bytes!("02"))).is_empty());
        let restarted = node.restarted();
        assert_same(&node.chain, &restarted.chain);
        node = restarted;
        assert_eq!(unmocked_code(node.chain.state(), CONTRACT).unwrap(), CODE);
        let clear = MockChange::Clear(node.chain.mocked_addresses());
        assert!(change(&mut node, &upstream, clear).is_empty());
        assert_eq!(node.chain.state().root(), root);
    }
}

#[test]
fn the_mocks_of_an_upstream_node_are_a_part_of_its_network() {
    let mut upstream = upstream();
    upstream.extend(Extension::Mocks(set(bytes!("01"))));
    upstream.mine(&[]);
    let upstream = upstream.chain;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &upstream);
    add_facts(&mut node, &upstream, &[FactKey::Account(CONTRACT)]);
    assert!(node.chain.mocked_addresses().is_empty());

    // A mock of other code must not hide the upstream holder from the state before it.
    node.cheat(Cheat::Snapshot);
    node.cheat(Cheat::SetCode {
        address: CONTRACT,
        code: bytes!("00"),
    });
    let fetched = change(&mut node, &upstream, set(bytes!("02")));
    assert_eq!(fetched, [FactKey::Account(holder(CONTRACT))]);
    node.cheat(Cheat::Revert { id: 1 });

    change(&mut node, &upstream, MockChange::Clear(vec![CONTRACT]));
    let account = node.chain.state().account(CONTRACT).unwrap().unwrap();
    assert_eq!(account.code_hash, alloy::primitives::keccak256(CODE));
}
