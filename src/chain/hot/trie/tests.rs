//! Compares the trie with alloy-trie's `HashBuilder`, which builds every root from scratch.
#![allow(clippy::unwrap_used)]

mod witness;

use super::*;
use alloy::primitives::{U256, keccak256};
use alloy_rlp::Encodable;
use alloy_trie::{Nibbles, proof::verify_proof, root::storage_root};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, PartialEq)]
struct Word(U256);

impl TrieValue for Word {
    fn encode_value(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

type Model = BTreeMap<B256, Word>;

impl Trie<Word> {
    fn from_unsorted(pairs: Vec<(B256, Word)>) -> Self {
        let mut leaves = Leaves::default();
        for (key, value) in pairs {
            leaves.push(key, value);
        }
        leaves.into_trie()
    }
}

fn expected_root(model: &Model) -> B256 {
    storage_root(model.iter().map(|(key, value)| (*key, value.0)))
}

/// Generates keys that often share long prefixes, because only few nibbles differ.
fn key() -> impl Strategy<Value = B256> {
    prop_oneof![
        (0_u64..64).prop_map(|n| keccak256(n.to_be_bytes())),
        (0_u8..4, 0_u8..4, 0_u8..3, 0_usize..64).prop_map(|(a, b, c, at)| {
            let mut key = B256::ZERO;
            key.0[0] = a << 4 | b;
            key.0[at / 2] ^= if at % 2 == 0 { c << 4 } else { c };
            key
        }),
    ]
}

/// Generates values of which short ones make embedded nodes.
fn value() -> impl Strategy<Value = Word> {
    prop_oneof![
        (1_u64..200).prop_map(|n| Word(U256::from(n))),
        any::<[u8; 32]>().prop_map(|bytes| Word(U256::from_be_bytes(bytes) | U256::ONE)),
    ]
}

#[derive(Clone, Debug)]
enum Step {
    Insert(usize, B256, Word),
    Change(usize, B256, Word),
    Remove(usize, B256),
    Clone(usize),
    Root(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let which = 0_usize..1000;
    prop_oneof![
        5 => (which.clone(), key(), value()).prop_map(|(i, k, v)| Step::Insert(i, k, v)),
        1 => (which.clone(), key(), value()).prop_map(|(i, k, v)| Step::Change(i, k, v)),
        4 => (which.clone(), key()).prop_map(|(i, k)| Step::Remove(i, k)),
        1 => which.clone().prop_map(Step::Clone),
        2 => which.prop_map(Step::Root),
    ]
}

fn run(versions: &mut Vec<(Trie<Word>, Model)>, step: Step) {
    let count = versions.len();
    match step {
        Step::Insert(i, key, value) => {
            let (trie, model) = &mut versions[i % count];
            assert_eq!(trie.insert(key, value.clone()), model.insert(key, value));
        }
        Step::Change(i, key, value) => {
            let (trie, model) = &mut versions[i % count];
            assert_eq!(trie.get_mut(&key), model.get_mut(&key));
            if let Some(old) = trie.get_mut(&key) {
                *old = value.clone();
                model.insert(key, value);
            }
        }
        Step::Remove(i, key) => {
            let (trie, model) = &mut versions[i % count];
            assert_eq!(trie.remove(&key), model.remove(&key));
        }
        Step::Clone(i) if count < 6 => versions.push(versions[i % count].clone()),
        Step::Clone(i) => {
            versions.swap_remove(i % count);
        }
        Step::Root(i) => {
            let (trie, model) = &versions[i % count];
            assert_eq!(trie.root(), expected_root(model));
        }
    }
}

proptest! {
    #[test]
    fn versions_change_independently_and_hash_to_the_reference_root(
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let mut versions = vec![(Trie::default(), Model::new())];
        for step in steps {
            run(&mut versions, step);
        }
        for (trie, model) in &versions {
            prop_assert_eq!(trie.root(), expected_root(model));
            prop_assert!(trie.iter().eq(model.iter()));
            let mut values = [trie.values(), model.values().collect()];
            for list in &mut values {
                list.sort_by_key(|value| value.0);
            }
            prop_assert_eq!(&values[0], &values[1]);
            for (key, value) in model {
                prop_assert_eq!(trie.get(key), Some(value));
            }
        }
    }

    #[test]
    fn a_comparison_finds_what_differs_between_versions(steps in prop::collection::vec(step(), 1..200)) {
        let mut versions = vec![(Trie::default(), Model::new())];
        for step in steps {
            run(&mut versions, step);
        }
        for ((one, ones), (other, others)) in versions.iter().zip(versions.iter().cycle().skip(1)) {
            let keys: BTreeSet<_> = ones.keys().chain(others.keys()).collect();
            let pairs = keys.iter().map(|key| (ones.get(*key).cloned(), others.get(*key).cloned()));
            let expected: Vec<_> = pairs.filter(|(one, other)| one != other).collect();
            let apart = Trie::from_unsorted(others.clone().into_iter().collect());
            apart.root();
            for other in [other, &apart] {
                let mut found = Vec::new();
                one.compare(other, &mut |one, other| found.push((one.cloned(), other.cloned())));
                found.retain(|(one, other)| one != other);
                prop_assert_eq!(&found, &expected);
            }
        }
    }

    #[test]
    fn a_built_trie_is_the_inserted_one(leaves in prop::collection::vec((key(), value()), 0..60)) {
        let model: Model = leaves.iter().rev().cloned().collect();
        let mut built = Trie::from_unsorted(leaves);
        prop_assert_eq!(built.root(), expected_root(&model));
        prop_assert!(built.iter().eq(model.iter()));
        for key in model.keys() {
            prop_assert_eq!(built.remove(key), model.get(key).cloned());
        }
        prop_assert_eq!(built.root(), alloy_trie::EMPTY_ROOT_HASH);
    }

    #[test]
    fn proofs_of_present_and_absent_keys_verify(
        leaves in prop::collection::vec((key(), value()), 0..40),
        asked in prop::collection::vec(key(), 1..20),
    ) {
        let model: Model = leaves.iter().rev().cloned().collect();
        let trie = Trie::from_unsorted(leaves);
        for key in asked.iter().chain(model.keys()) {
            let expected = model.get(key).map(|value| alloy_rlp::encode(value.0));
            let proof = trie.proof(key);
            let verified = verify_proof(trie.root(), Nibbles::unpack(key), expected, &proof);
            prop_assert!(verified.is_ok(), "{key}: {verified:?}");
        }
    }
}

#[test]
fn a_large_trie_is_built_by_threads_and_is_the_same() {
    let mut leaves = Leaves::default();
    let mut model = Model::new();
    for n in 0..40_000_u64 {
        let (key, value) = (keccak256(n.to_be_bytes()), Word(U256::from(n + 1)));
        model.insert(key, value.clone());
        leaves.push(key, value);
    }
    let mut trie = leaves.into_trie();
    assert!(trie.iter().eq(model.iter()));
    assert_eq!(trie.root(), expected_root(&model));
    let key = keccak256(7_u64.to_be_bytes());
    assert_eq!(trie.remove(&key), model.remove(&key));
    assert_eq!(trie.root(), expected_root(&model));
}

#[test]
fn an_unshared_path_is_changed_in_place() {
    let mut trie = Trie::default();
    for n in 0..1000_u64 {
        trie.insert(keccak256(n.to_be_bytes()), Word(U256::from(n + 1)));
    }
    let node = |trie: &Trie<Word>| std::ptr::from_ref(trie.root.as_ref().unwrap().stored_hash());
    let before = node(&trie);
    trie.insert(keccak256(5_u64.to_be_bytes()), Word(U256::from(9)));
    trie.remove(&keccak256(6_u64.to_be_bytes()));
    assert_eq!(node(&trie), before);
    let clone = trie.clone();
    trie.remove(&keccak256(7_u64.to_be_bytes()));
    assert_eq!(node(&clone), before);
    assert_ne!(node(&trie), before);
}

#[test]
fn a_read_of_a_missing_key_keeps_all_hashes() {
    let mut trie = Trie::default();
    trie.insert(B256::repeat_byte(1), Word(U256::ONE));
    trie.insert(B256::repeat_byte(2), Word(U256::ONE));
    trie.root();
    assert_eq!(trie.remove(&B256::repeat_byte(3)), None);
    assert_eq!(trie.get_mut(&B256::repeat_byte(3)), None);
    assert!(trie.root.as_ref().unwrap().stored_hash().get().is_some());
}

/// An allocator rounds a size up, mimalloc to 64, 160 and 192 bytes among others.
#[test]
#[cfg_attr(
    not(all(target_os = "linux", target_pointer_width = "64")),
    ignore = "needs 64-bit Linux, whose sizes these are"
)]
fn nodes_stay_within_their_size_classes() {
    use crate::leaf::{Account, Slot};
    let with_count = |size: usize| size + size_of::<usize>();
    assert!(with_count(size_of::<Branch<Slot>>()) <= 64);
    assert!(with_count(size_of::<node::Leaf<Slot>>()) <= 160);
    assert!(with_count(size_of::<node::Leaf<Account>>()) <= 192);
}

#[test]
fn a_comparison_skips_shared_nodes_and_those_with_equal_hashes() {
    let leaf = |number: u64| (keccak256(number.to_be_bytes()), Word(U256::MAX));
    let [one, apart] = [(); 2].map(|()| Trie::from_unsorted((0..1000).map(leaf).collect()));
    let visits = |mut other: Trie<Word>| {
        other.insert(leaf(7).0, Word(U256::ONE));
        let mut count = 0;
        one.compare(&other, &mut |_, _| count += 1);
        count
    };
    assert_eq!((visits(one.clone()), visits(apart.clone())), (1, 1000));
    assert_eq!(one.root(), apart.root());
    assert_eq!(visits(apart), 1);
}
