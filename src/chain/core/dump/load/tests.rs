#![allow(clippy::unwrap_used)]
use super::*;
use crate::command::load::parts;
use crate::{
    archive::Order,
    command::{Body, Cheat, Outcome},
    spec::Hardfork,
    state::StateRead as _,
    testing::{TestNode, assert_same, spec},
};
use alloy::primitives::{Bytes, U256};

const RECIPIENT: Address = Address::repeat_byte(0xaa);

fn set(nonce: u64, balance: u64, storage: &[(u64, u64)]) -> LoadStep {
    LoadStep::Accounts(vec![AccountChange::Set {
        address: RECIPIENT,
        nonce,
        keeps_higher_nonce: true,
        balance: U256::from(balance),
        code: Some(Bytes::from_static(&[0x60])),
        clears_storage: true,
        storage: storage
            .iter()
            .map(|(slot, value)| (U256::from(*slot), U256::from(*value)))
            .collect(),
    }])
}

fn load(node: &mut TestNode, steps: Vec<LoadStep>) {
    let part = LoadPart { steps };
    node.chain.check_load(&part).unwrap();
    node.apply(Body::Load(Arc::new(part)));
}

#[test]
fn an_account_is_as_in_the_dump_but_its_nonce_does_not_fall() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    node.cheat(Cheat::SetNonce {
        address: RECIPIENT,
        nonce: 7,
    });
    node.cheat(Cheat::SetStorageAt {
        address: RECIPIENT,
        slot: U256::from(1),
        value: U256::from(5),
    });
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    load(&mut node, vec![set(3, 100, &[(2, 6)])]);
    let account = node.chain.state().account(RECIPIENT).unwrap().unwrap();
    assert_eq!((account.nonce, account.balance), (7, U256::from(100)));
    let slots: Vec<_> = node.chain.state().storage_of(RECIPIENT).collect();
    assert_eq!(slots, [(U256::from(2), U256::from(6))]);
    assert_same(&node.restarted().chain, &node.chain);
    // A load without blocks keeps the snapshots.
    assert_eq!(node.cheat(Cheat::Revert { id }), Outcome::Flag(true));
    assert_eq!(
        node.chain
            .state()
            .storage(RECIPIENT, U256::from(1))
            .unwrap(),
        U256::from(5)
    );
}

#[test]
fn blocks_replace_those_of_the_same_number_and_all_above() {
    let mut source = TestNode::new(spec(Hardfork::LATEST));
    source.cheat(Cheat::IncreaseTime { seconds: 5 });
    let hashes: Vec<_> = (0..3).map(|_| source.mine(&[])).collect();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    for _ in 0..5 {
        node.mine(&[]);
    }
    node.cheat(Cheat::Snapshot);
    let steps = (1..=3)
        .map(|number| LoadStep::Block {
            record: source
                .archive
                .block_by_number(number)
                .unwrap()
                .unwrap()
                .encode()
                .into(),
            has_state: number == 3,
        })
        .collect();
    load(&mut node, steps);
    assert_eq!(node.chain.head().header.number, 3);
    for (number, hash) in (1..).zip(&hashes) {
        assert_eq!(node.chain.recent_hash(number), *hash);
        let block = node.archive.block_by_hash(*hash).unwrap().unwrap();
        assert_eq!(block.header.number, number);
    }
    assert!(node.archive.block_by_number(4).unwrap().is_none());
    assert_eq!(node.chain.live_snapshots().count(), 0);
    let view = node.view();
    let at = view.block_and_state(2_u64.into()).unwrap();
    let unknown = at.state.account(RECIPIENT).unwrap_err().to_string();
    assert!(
        unknown.contains("state of block 2 is not known"),
        "{unknown}"
    );
    assert!(node.view().block_and_whole_state(2_u64.into()).is_err());
    assert!(
        node.view()
            .block_and_state(3_u64.into())
            .unwrap()
            .state
            .account(RECIPIENT)
            .is_ok()
    );
    assert_same(&node.restarted().chain, &node.chain);
    // The chain can be extended and rolled back to blocks with a state.
    let head = node.mine(&[]);
    assert_eq!(node.chain.head().header.number, 4);
    assert_ne!(head, hashes[2]);
    let history = &*node.archive;
    assert!(node.chain.rollback_target(1, "Rollback", history).is_ok());
    let refused = node
        .chain
        .rollback_target(2, "Rollback", history)
        .unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("dump without historical states")
    );
    node.cheat(Cheat::Rollback { depth: 1 });
    assert_eq!(node.chain.head().hash, hashes[2]);
    node.cheat(Cheat::Reset);
    assert_eq!(node.chain.head().hash, node.chain.genesis_hash());
    assert_same(&node.restarted().chain, &node.chain);
}

/// The dump replaces blocks 3 to 5. Block 2 had another state than the last one of them.
#[test]
fn the_block_before_a_loaded_one_keeps_its_state() {
    let mut source = TestNode::new(spec(Hardfork::LATEST));
    (0..3).for_each(|_| {
        source.mine(&[]);
    });
    let third = source.archive.block_by_number(3).unwrap().unwrap();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    for balance in 1..=5 {
        let balance = U256::from(balance);
        let address = RECIPIENT;
        node.cheat(Cheat::SetBalance { address, balance });
        node.mine(&[]);
    }
    let record = third.encode().into();
    let block = LoadStep::Block {
        record,
        has_state: true,
    };
    load(&mut node, vec![block]);
    for mut node in [node.restarted(), node] {
        assert_eq!(node.balance_at(3, RECIPIENT), U256::from(5));
        assert_eq!(node.balance_at(2, RECIPIENT), U256::from(2));
        node.cheat(Cheat::Rollback { depth: 1 });
        assert_eq!(node.balance_at(2, RECIPIENT), U256::from(2));
    }
}

/// The accounts of a large dump are in parts before that of its last block.
#[test]
fn a_part_with_accounts_does_not_change_the_block_before() {
    let mut source = TestNode::new(spec(Hardfork::LATEST));
    let blocks: Vec<_> = (1..=2)
        .map(|number| {
            source.mine(&[]);
            let block = source.archive.block_by_number(number).unwrap().unwrap();
            LoadStep::Block {
                record: block.encode().into(),
                has_state: true,
            }
        })
        .collect();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, vec![set(0, 1, &[]), blocks[0].clone()]);
    load(&mut node, vec![set(0, 2, &[])]);
    load(&mut node, vec![set(0, 3, &[]), blocks[1].clone()]);
    assert_eq!(node.balance_at(1, RECIPIENT), U256::from(1));
    assert_eq!(node.balance_at(2, RECIPIENT), U256::from(3));
}

/// The dump of a fork begins at a high block. Nothing may try the numbers before it one by one.
#[test]
fn a_gap_of_any_length_takes_one_search() {
    const FAR: u64 = 1_000_000_000_000_000_000;
    for hardfork in [Hardfork::London, Hardfork::LATEST] {
        let mut node = TestNode::new(spec(hardfork));
        node.mine(&[]);
        let resume = LoadStep::Resume {
            number: FAR,
            timestamp: 0,
            base_fee: None,
        };
        load(&mut node, vec![resume]);
        node.mine(&[]);
        for flushes in [false, true] {
            if flushes {
                node.archive.flush().unwrap();
            }
            let numbers = |order| {
                let all = crate::history::blocks(&*node.archive, 0..=u64::MAX, order);
                let numbers = all.map(|block| block.unwrap().header.number);
                numbers.collect::<Vec<_>>()
            };
            assert_eq!(numbers(Order::Ascending), [0, 1, FAR, FAR + 1]);
            assert_eq!(numbers(Order::Descending), [FAR + 1, FAR, 1, 0]);
            let mut dump = Vec::new();
            crate::dump::write(
                &node.chain,
                &node.archive,
                true,
                &crate::cancel::NEVER_CANCELLED,
                &mut dump,
            )
            .unwrap();
            assert!(!dump.is_empty());
        }
        let head = node.chain.head().header.number;
        let (_, removed) = node.apply(Body::Cheat(Cheat::Rollback { depth: head }));
        assert_eq!(removed.len(), 3);
        assert_eq!(node.chain.head().hash, node.chain.genesis_hash());
    }
}

#[test]
fn invalid_dumps_are_refused() {
    let node = TestNode::new(spec(Hardfork::LATEST));
    let block = |record: Bytes| LoadStep::Block {
        record,
        has_state: true,
    };
    let genesis = node.archive.block_by_number(0).unwrap().unwrap();
    let genesis: Bytes = genesis.encode().into();
    for (steps, message) in [
        (vec![block(Bytes::from_static(&[1, 2]))], "the dump holds"),
        (
            vec![block(genesis.clone()), block(genesis)],
            "block 0 of the dump does not follow",
        ),
        (
            vec![block(vec![0; STEP_BYTES_MAX + 1].into())],
            "at most 11534336 are allowed",
        ),
    ] {
        let refused = node.chain.check_load(&LoadPart { steps }).unwrap_err();
        assert!(refused.to_string().contains(message), "{refused}");
    }
}

/// foundry#9562: a large dump must not be held as one value.
#[test]
fn a_large_dump_goes_in_parts() {
    let step = || LoadStep::Block {
        record: vec![7; 1 << 20].into(),
        has_state: false,
    };
    let grouped = parts((0..10).map(|_| step())).unwrap();
    let sizes: Vec<_> = grouped.iter().map(|part| part.steps.len()).collect();
    assert_eq!(sizes, [4, 4, 2]);
    let huge = LoadStep::Block {
        record: vec![7; STEP_BYTES_MAX + 1].into(),
        has_state: false,
    };
    let refused = parts([huge]).unwrap_err().to_string();
    assert!(refused.contains("11534337 bytes"), "{refused}");
}

/// Existing logs have this step, and their later blocks name the hash of its block.
#[test]
fn the_first_form_of_resuming_stays_later_than_the_newest_block() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let genesis = node.chain.head().header.timestamp;
    let resume = LoadStep::Resume {
        number: 2,
        timestamp: 5,
        base_fee: None,
    };
    load(&mut node, vec![resume]);
    assert_eq!(node.chain.head().header.timestamp, genesis + 1);
}
