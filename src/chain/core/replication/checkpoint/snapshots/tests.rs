use super::{
    super::testing::{error_without, written_bytes},
    *,
};
use crate::{
    Chain,
    archive::Checkpoint,
    command::{Cheat, Extension, Outcome},
    spec::Hardfork,
    testing::{TestNode, spec},
};
use alloy::primitives::keccak256;
use proptest::prelude::*;

fn separate() -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    node.extend(Extension::SeparateSnapshots);
    node
}

fn ids(chain: &Chain) -> Vec<u64> {
    chain.live_snapshots().map(|(id, ..)| id).collect()
}

#[test]
fn a_flush_writes_only_the_snapshots_that_changed() {
    let mut node = separate();
    for _ in 0..300 {
        node.mine(&[]);
        node.cheat(Cheat::Snapshot);
    }
    let with_all = written_bytes(&node);
    node.archive.flush().unwrap();
    let idle = written_bytes(&node);
    // The chain's own 256 hashes and its head.
    assert!(idle < 11_000, "{idle}");
    assert!(with_all - idle < 300 * 900, "{with_all}");

    node.mine(&[]);
    node.cheat(Cheat::Snapshot);
    node.extend(Extension::DropSnapshots { first: 7, last: 9 });
    // The new snapshot, and the one after the gap.
    assert!(written_bytes(&node) - idle < 2 * 1000);
}

#[test]
fn a_missing_snapshot_is_an_error() {
    for lost in [key(1, 0), key(3, 2)] {
        let mut node = separate();
        for _ in 0..3 {
            node.cheat(Cheat::Snapshot);
        }
        let error = error_without(&node, &lost);
        assert!(error.contains("snapshot"), "{error}");
    }
}

#[test]
fn a_dropped_snapshot_is_gone_and_the_others_stay() {
    let mut node = separate();
    for _ in 0..5 {
        node.cheat(Cheat::Snapshot);
        node.mine(&[]);
    }
    node.extend(Extension::DropSnapshots { first: 0, last: 1 });
    node.extend(Extension::DropSnapshots { first: 4, last: 4 });
    let mut node = node.restarted();
    assert_eq!(ids(&node.chain), [2, 3, 5]);
    assert_eq!(node.cheat(Cheat::Revert { id: 4 }), Outcome::Flag(false));
    assert_eq!(node.cheat(Cheat::Revert { id: 3 }), Outcome::Flag(true));
    assert_eq!(node.chain.head().header.number, 2);
    assert_eq!(node.cheat(Cheat::Snapshot), Outcome::Snapshot(6));
}

#[test]
fn the_entry_of_a_snapshot_keeps_its_bytes() {
    let changes = HashChanges {
        first: 1,
        removed: vec![2],
        added: vec![(3, B256::repeat_byte(4))],
    };
    let bytes = [&[1, 1, 2, 1, 3, 32][..], &[4; 32]].concat();
    assert_eq!(postcard::to_vec(&changes).unwrap(), bytes);

    let mut node = separate();
    node.cheat(Cheat::Snapshot);
    node.archive.flush().unwrap();
    let key = b"snapshot/\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0";
    let value = node.store.get(Table::Meta, key).unwrap().unwrap();
    assert_eq!(
        keccak256(value).to_string(),
        "0x2857b79ad7ebc7a24395576648969091ac15359970a8b37aafd33d4200fe71b1"
    );
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 24,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// The whole checkpoint has every snapshot with all its hashes, so equal bytes mean equal snapshots.
    #[test]
    fn restarts_and_copies_keep_every_snapshot(steps in prop::collection::vec((0..9u8, 0..12u64), 1..40)) {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        for (step, id) in steps {
            let before = node.chain.encode();
            match step {
                0 | 1 => drop(node.cheat(Cheat::Snapshot)),
                2 => (0..id * id).for_each(|_| _ = node.mine(&[])),
                3 => drop(node.cheat(Cheat::Revert { id })),
                4 => node.extend(Extension::DropSnapshots { first: id, last: id + 1 }),
                5 => node.extend(Extension::SeparateSnapshots),
                6 if id == 0 => drop(node.cheat(Cheat::Reset)),
                6 | 7 => {
                    node = node.restarted();
                    prop_assert_eq!(node.chain.encode(), before);
                }
                _ => {
                    node = node.copied();
                    prop_assert_eq!(node.chain.encode(), before);
                }
            }
        }
        prop_assert_eq!(node.restarted().chain.encode(), node.chain.encode());
    }
}
