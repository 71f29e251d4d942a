//! Builds a trie from its leaves, creating each node once. Large tries are built and hashed on all cores.

use super::{
    Trie, TrieValue,
    node::{Branch, Leaf, Node},
    path::{common_nibbles, nibble},
};
use alloy::primitives::B256;
use parking_lot::Mutex;
use std::{hint::black_box, thread};
use triomphe::Arc;

/// The number of leaves from which threads pay off.
const MANY_LEAVES: usize = 16_384;
/// The number of leaves that fit into the cache of a core.
const CACHED_LEAVES: usize = 512;

/// A leaf behind the first bytes of its key, with which a sort rarely follows the pointer.
type Entry<V> = (u64, Arc<Leaf<V>>);

/// The leaves of a new trie, in any order. Of equal keys the first counts.
#[derive(derive_more::Debug)]
#[debug("Leaves({})", _0.len())]
pub struct Leaves<V>(Vec<Entry<V>>);

impl<V> Default for Leaves<V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<V: TrieValue + Send + Sync> Leaves<V> {
    /// Adds a leaf.
    pub fn push(&mut self, key: B256, value: V) {
        let start = key.first_chunk().copied().unwrap_or_default();
        let leaf = Leaf::new(key, value);
        self.0.push((u64::from_be_bytes(start), leaf));
    }

    /// Builds the trie.
    #[inline(never)]
    pub fn into_trie(self) -> Trie<V> {
        let mut leaves = self.0;
        leaves.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| a.1.key.cmp(&b.1.key)));
        leaves.dedup_by(|a, b| a.0 == b.0 && a.1.key == b.1.key);
        let root = match &leaves[..] {
            [] => None,
            all if all.len() < MANY_LEAVES => Some(subtree(all, 0)),
            all => Some(branch(all, 0, on_all_cores)),
        };
        Trie { root }
    }
}

/// The leaves below a child of a branch, with its nibble.
type Group<'a, V> = (usize, &'a [Entry<V>]);

/// Builds the node at `depth` above some sorted leaves.
fn subtree<V: Clone>(leaves: &[Entry<V>], depth: usize) -> Node<V> {
    if let [(_, leaf)] = leaves {
        return Node::Leaf(Arc::clone(leaf));
    }
    branch(leaves, depth, |groups, depth| {
        let groups = groups.iter();
        Branch::new(groups.map(|(nibble, leaves)| (*nibble, subtree(leaves, depth))))
    })
}

/// Does the same, and hashes each small part while the processor's cache still has its leaves.
fn hashed_subtree<V: TrieValue>(leaves: &[Entry<V>], depth: usize) -> Node<V> {
    if leaves.len() > CACHED_LEAVES {
        return branch(leaves, depth, |groups, depth| {
            let groups = groups.iter();
            Branch::new(groups.map(|(nibble, leaves)| (*nibble, hashed_subtree(leaves, depth))))
        });
    }
    // The leaves lie all over the memory. These reads do not depend on each other, so the processor waits for many at once.
    black_box(leaves.iter().fold(0, |sum, (_, leaf)| sum ^ leaf.key[0]));
    let node = subtree(leaves, depth);
    node.hash(depth);
    node
}

/// Builds the node at `depth` above at least two sorted leaves. `build` gets the groups of its branch, and their depth.
fn branch<V>(
    leaves: &[Entry<V>],
    depth: usize,
    build: impl FnOnce(&[Group<'_, V>], usize) -> Branch<V>,
) -> Node<V> {
    // All keys share what the first and the last share.
    let first = leaves[0].1.key;
    let at = common_nibbles(&first, &leaves[leaves.len() - 1].1.key);
    let (mut groups, mut count, mut rest) = ([(0, &leaves[..0]); 16], 0, leaves);
    while let Some((_, leaf)) = rest.first() {
        let index = nibble(&leaf.key, at);
        let length = rest.partition_point(|(_, leaf)| nibble(&leaf.key, at) <= index);
        groups[count] = (index, &rest[..length]);
        (count, rest) = (count + 1, &rest[length..]);
    }
    Node::Branch(Arc::new(build(&groups[..count], at + 1))).below(first, depth..at)
}

/// Builds and hashes the children of a branch.
fn on_all_cores<V: TrieValue + Send + Sync>(groups: &[Group<'_, V>], depth: usize) -> Branch<V> {
    let (waiting, children) = (Mutex::new(groups.iter()), Mutex::new(Vec::new()));
    let work = || {
        loop {
            let next = waiting.lock().next();
            let Some((nibble, leaves)) = next else { return };
            let child = hashed_subtree(leaves, depth);
            children.lock().push((*nibble, child));
        }
    };
    // A browser has one thread and returns an error here.
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 1..threads.min(groups.len()) {
            scope.spawn(work);
        }
        work();
    });
    let mut children = children.into_inner();
    children.sort_unstable_by_key(|(nibble, _)| *nibble);
    Branch::new(children.into_iter())
}
