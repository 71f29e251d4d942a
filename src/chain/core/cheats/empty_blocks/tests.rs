#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    archive::store::Order,
    audit::{audit_block, audit_reads, audit_states},
    cancel::NEVER_CANCELLED,
    command::{Body, Cheat, Outcome},
    dump::{self, Dump, LoadMode},
    history::blocks,
    spec::Hardfork,
    testing::{TestNode, assert_same, spec, transaction},
};
use alloy::primitives::{Address, B256, Bytes, TxKind};

const TO: Address = Address::repeat_byte(0xbb);
const COUNT: u64 = 1_000_000_000;
const LAST: u64 = 1 + COUNT;
const INTERVAL: u64 = 30;
const MIDDLE: u64 = 123_456_789;
const HARDFORKS: [Hardfork; 3] = [Hardfork::London, Hardfork::LATEST, Hardfork::Amsterdam];

fn add_wei(node: &mut TestNode) {
    node.cheat(Cheat::AddBalance {
        address: TO,
        amount: U256::ONE,
    });
}

fn add_range(node: &mut TestNode, count: u64) {
    node.apply(Body::EmptyBlocks {
        count,
        interval_seconds: INTERVAL,
    });
}

/// Returns a chain with block 1, a range, and a transfer. [`TO`] has 1 wei during the range, and 3 at the head.
fn chain(hardfork: Hardfork) -> TestNode {
    let mut node = TestNode::new(spec(hardfork));
    add_wei(&mut node);
    node.mine(&[]);
    add_range(&mut node, COUNT);
    let account = &node.chain.spec().accounts[0];
    let transfer = transaction(account, 0, TxKind::Call(TO), 2, Bytes::new());
    node.mine(&[transfer]);
    node
}

fn block(node: &TestNode, number: u64) -> Arc<BlockRecord> {
    node.archive.block_by_number(number).unwrap().unwrap()
}

fn roll_back_to(node: &mut TestNode, number: u64) {
    node.apply(Body::Rewind {
        depth: node.chain.head().header.number - number,
        blocks: Vec::new(),
    });
}

fn dumped(node: &TestNode, historical: bool) -> Vec<u8> {
    let (mut out, cancel) = (Vec::new(), &NEVER_CANCELLED);
    dump::write(&node.chain, &node.archive, historical, cancel, &mut out).unwrap();
    out
}

fn load(node: &mut TestNode, json: &[u8]) -> Result<(), Rejection> {
    let dump = Dump::parse(json).unwrap();
    let plan = dump.plan(None, LoadMode::Replace).unwrap();
    for part in plan.parts().map(Result::unwrap) {
        node.chain.check_load(&part)?;
        node.apply(Body::Load(Arc::new(part)));
    }
    Ok(())
}

/// Checks the blocks at these numbers by number and by hash, and what BLOCKHASH reaches.
fn assert_linked(node: &TestNode, numbers: &[u64]) {
    for &number in numbers {
        let (parent, own) = (block(node, number - 1), block(node, number));
        assert_eq!(own.header.number, number);
        assert_eq!(own.header.parent_hash, parent.hash);
        if own.range.is_some() {
            assert_eq!(own.header.timestamp, parent.header.timestamp + INTERVAL);
        }
        assert_eq!(node.archive.block_by_hash(own.hash).unwrap(), Some(own));
    }
    let head = node.chain.head().header.number;
    for number in head - 256..=head {
        assert_eq!(node.chain.recent_hash(number), block(node, number).hash);
    }
    assert_eq!(node.chain.hashes.len(), 257);
    assert_eq!(node.archive.block_by_number(head + 1).unwrap(), None);
}

#[test]
fn the_blocks_of_a_range_are_read_alike_from_memory_the_store_and_a_copy() {
    for hardfork in HARDFORKS {
        let node = chain(hardfork);
        let middle = block(&node, MIDDLE);
        assert_linked(&node, &[2, 3, MIDDLE, LAST, LAST + 1]);
        for node in [node.restarted(), node.copied()] {
            assert_linked(&node, &[2, 3, MIDDLE, LAST, LAST + 1]);
            assert_eq!(block(&node, MIDDLE), middle);
            for number in [1, 2, MIDDLE, LAST] {
                assert_eq!(node.balance_at(number, TO), U256::ONE);
            }
            assert_eq!(node.balance_at(LAST + 1, TO), U256::from(3));
            assert_eq!(node.archive.log_index(MIDDLE).unwrap(), Some(0));
            let mut other = middle.hash;
            other[10] ^= 1;
            assert_eq!(node.archive.block_by_hash(other).unwrap(), None);
        }
    }
}

#[test]
fn a_walk_meets_a_range_once_and_the_audit_accepts_it() {
    let node = chain(Hardfork::LATEST).restarted();
    let walk = |last: u64, order| -> Vec<u64> {
        let all = blocks(&*node.archive, 0..=last, order);
        all.map(|block| block.unwrap().header.number).collect()
    };
    assert_eq!(walk(u64::MAX, Order::Ascending), [0, 1, LAST, LAST + 1]);
    assert_eq!(walk(MIDDLE, Order::Ascending), [0, 1, MIDDLE]);
    assert_eq!(walk(MIDDLE, Order::Descending), [MIDDLE, 1, 0]);
    let audit = |number, parent| {
        audit_block(
            &node.archive,
            &node.chain,
            number,
            Some(&block(&node, parent)),
        )
    };
    for (number, parent) in [(LAST, 1), (MIDDLE, MIDDLE - 1), (LAST + 1, LAST)] {
        audit(number, parent).unwrap();
    }
    audit(LAST, 0).unwrap_err();
    assert_eq!(audit_states(&node.chain, &node.archive, |_| ()).unwrap(), 4);
    audit_reads(&node.chain, &node.archive, COUNT).unwrap();
}

#[test]
fn a_rollback_cuts_a_range() {
    for (hardfork, flushes) in HARDFORKS.into_iter().zip([true, false, true]) {
        let mut node = TestNode::new(spec(hardfork));
        node.mine(&[]);
        let mut short = node.copied();
        add_range(&mut short, MIDDLE - 1);
        add_range(&mut node, COUNT);
        let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
            panic!("no snapshot");
        };
        let removed = block(&node, MIDDLE + 1).hash;
        if flushes {
            node = node.restarted();
        }
        roll_back_to(&mut node, MIDDLE);
        let (head, expected) = (node.chain.head(), short.chain.head());
        assert_eq!((head.hash, &head.header), (expected.hash, &expected.header));
        assert_eq!(head.total_difficulty, expected.total_difficulty);
        assert_eq!(head.ancestors, expected.ancestors);
        assert_eq!(node.cheat(Cheat::Revert { id }), Outcome::Flag(false));
        assert_linked(&node, &[2, MIDDLE - 1, MIDDLE]);
        assert_same(&node.restarted().chain, &node.chain);
        add_wei(&mut node);
        node.mine(&[]);
        for node in [&node, &node.restarted()] {
            assert_linked(node, &[2, MIDDLE - 1, MIDDLE, MIDDLE + 1]);
            assert_eq!(node.archive.block_by_hash(removed).unwrap(), None);
            assert_eq!(node.balance_at(MIDDLE - 1, TO), U256::ZERO);
            assert_eq!(node.balance_at(MIDDLE, TO), U256::ONE);
        }
    }
}

#[test]
fn a_revert_removes_a_range() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot");
    };
    add_range(&mut node, COUNT);
    let hash = block(&node, 5).hash;
    node.archive.flush().unwrap();
    node.cheat(Cheat::Revert { id });
    for node in [&node, &node.restarted()] {
        assert_eq!(node.archive.block_by_number(5).unwrap(), None);
        assert_eq!(node.archive.block_by_hash(hash).unwrap(), None);
    }
}

#[test]
fn a_dump_holds_a_range_and_replaces_another_one() {
    let mut source = chain(Hardfork::LATEST);
    roll_back_to(&mut source, MIDDLE);
    add_wei(&mut source);
    let json = dumped(&source, true);
    let mut other = TestNode::new(spec(Hardfork::LATEST));
    add_range(&mut other, 2 * COUNT);
    for mut node in [TestNode::new(spec(Hardfork::LATEST)), other.restarted()] {
        load(&mut node, &json).unwrap();
        let node = node.restarted();
        assert_eq!(node.chain.head().hash, source.chain.head().hash);
        assert_linked(&node, &[2, 1000, MIDDLE]);
        assert_eq!(node.balance_at(1000, TO), U256::ONE);
        assert_eq!(node.balance_at(MIDDLE, TO), U256::from(2));
        assert_eq!(dumped(&node, true), json);
    }
}

#[test]
fn a_dump_with_a_wrong_range_is_refused() {
    let json = dumped(&chain(Hardfork::LATEST), false);
    let dump: serde_json::Value = serde_json::from_slice(&json).unwrap();
    assert_eq!(dump["praline"]["format"], 3);
    let wrong = [
        ("first", 0.into()),
        ("first", 1.into()),
        ("first", (LAST + 1).into()),
        ("seed", B256::ZERO.to_string().into()),
    ];
    for (key, value) in wrong {
        let mut dump = dump.clone();
        dump["blocks"][2]["range"][key] = value;
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        let error = load(&mut node, dump.to_string().as_bytes()).unwrap_err();
        assert!(
            error.to_string().contains("of the dump does not"),
            "{error}"
        );
    }
}

#[test]
fn a_range_ends_before_the_rules_change() {
    let mut spec = Arc::unwrap_or_clone(spec(Hardfork::Prague));
    let start = spec.genesis.timestamp;
    let node = TestNode::new(Arc::new(spec.clone()));
    assert_eq!(node.chain.empty_blocks_room(COUNT, 12), COUNT);
    spec.forks.activate(Hardfork::Osaka, start + 1200);
    let node = TestNode::new(Arc::new(spec));
    assert_eq!(node.chain.empty_blocks_room(COUNT, 12), 99);
    assert_eq!(node.chain.empty_blocks_room(7, 12), 7);
    let mut spec = Arc::unwrap_or_clone(crate::testing::spec(Hardfork::Berlin));
    spec.forks.activate(Hardfork::London, 500);
    let node = TestNode::new(Arc::new(spec));
    assert_eq!(node.chain.empty_blocks_room(COUNT, 12), 499);
}
