use super::{
    super::testing::{error_without, written_bytes},
    *,
};
use crate::{
    archive::Checkpoint,
    command::{Body, Cheat, Outcome},
    session::SESSIONS_MAX,
    spec::Hardfork,
    testing::{TestNode, spec},
};
use alloy::primitives::hex;
use proptest::prelude::*;

fn new_node() -> TestNode {
    TestNode::new(spec(Hardfork::LATEST))
}

/// Records the outcomes of some requests, which the node's next entry brings to the archive.
fn answer(node: &mut TestNode, numbers: std::ops::Range<u64>) {
    for number in numbers {
        let session = Session {
            outcome: Outcome::Transaction(node.chain.position()),
            complete: true,
        };
        let request = RequestId(u128::from(number).to_be_bytes());
        node.chain.sessions.put(request, session);
    }
}

fn push(node: &mut TestNode, key: u64, value: String) {
    let key = key.to_string();
    node.apply(Body::KvPut { key, value });
}

/// Returns the chain on a member that has got it from this one.
fn sent(node: &TestNode) -> TestNode {
    let snapshot = node.archive.swept_snapshot().unwrap();
    let stored = snapshot.checkpoint().unwrap().unwrap();
    let whole = snapshot.whole_checkpoint(&stored).unwrap();
    assert_eq!(whole, node.chain.encode());
    let other = new_node();
    let chunks = snapshot.peer_chunks(whole).unwrap();
    other.archive.install(chunks).unwrap();
    other.crashed()
}

#[test]
fn a_flush_writes_only_the_outcomes_and_values_that_changed() {
    let mut node = new_node();
    let most = SESSIONS_MAX as u64;
    answer(&mut node, 0..most);
    for key in 0..10 {
        push(&mut node, key, "7".repeat(100_000));
    }
    assert!(written_bytes(&node) > 4_000_000);
    let mut node = node.restarted();
    assert!(written_bytes(&node) < 6_000, "{}", written_bytes(&node));

    // The oldest page and the newest one change.
    answer(&mut node, most..most + 1);
    push(&mut node, 3, "8".to_owned());
    assert!(written_bytes(&node) < 13_000, "{}", written_bytes(&node));
    assert_eq!(node.restarted().chain.encode(), node.chain.encode());

    // Dropped outcomes leave the store.
    answer(&mut node, most + 1..most + 200);
    node.mine(&[]);
    assert_eq!(node.restarted().chain.encode(), node.chain.encode());
    let oldest = key(PAGE, &0_u64.to_be_bytes());
    assert_eq!(node.store.get(Table::Meta, &oldest).unwrap(), None);
}

#[test]
fn a_missing_entry_is_an_error() {
    let value = key(VALUE, keccak256("1").as_slice());
    for lost in [key(SUMMARY, &[]), key(PAGE, &1_u64.to_be_bytes()), value] {
        let mut node = new_node();
        answer(&mut node, 0..200);
        push(&mut node, 1, "2".to_owned());
        let error = error_without(&node, &lost);
        assert!(error.contains("outcomes of"), "{error}");
    }
}

#[test]
fn the_entries_keep_their_bytes() {
    let mut node = new_node();
    push(&mut node, 1, "2".to_owned());
    node.archive.flush().unwrap();
    let stored = |key: &[u8]| hex::encode(node.store.get(Table::Meta, key).unwrap().unwrap());
    // The version, one value, and one page with its last age and its count.
    assert_eq!(stored(b"requests/s"), "0101010001");
    // One outcome: its age, its request, its kind with the log index, and that it is complete.
    let page = format!("0100{}080001", "07".repeat(16));
    assert_eq!(stored(b"requests/p\0\0\0\0\0\0\0\0"), page);
    // Key and value, then index, term, position and time of their entry.
    let position = hex::encode(node.chain.position());
    let value = format!("01310132000020{position}80d095ffbc31");
    let key = [&b"requests/v"[..], keccak256("1").as_slice()].concat();
    assert_eq!(stored(&key), value);
    assert_eq!(stored(b"checkpoint")[..2], *"07");
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 24,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// The whole checkpoint has every outcome and value in order, so equal bytes mean that all are equal.
    #[test]
    fn restarts_and_copies_keep_every_outcome_and_value(steps in prop::collection::vec((0..9u8, 0..200u64), 1..40)) {
        let mut node = new_node();
        for (step, number) in steps {
            let before = node.chain.encode();
            match step {
                // Requests that are known get a new age, and leave their pages.
                0..=2 => {
                    answer(&mut node, number..number + number % 90);
                    node.mine(&[]);
                }
                3 => push(&mut node, number % 5, number.to_string()),
                4 if number < 50 => drop(node.cheat(Cheat::Reset)),
                4 | 5 => node.archive.flush().unwrap(),
                _ => {
                    node = [TestNode::restarted, TestNode::copied, sent][usize::from(step % 3)](&node);
                    prop_assert_eq!(node.chain.encode(), before);
                }
            }
        }
        prop_assert_eq!(node.restarted().chain.encode(), node.chain.encode());
    }
}
