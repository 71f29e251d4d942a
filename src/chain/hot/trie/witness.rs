//! Collects the nodes that a stateless execution needs to read and change some keys.
//!
//! The removal of a key may leave a branch with one child, which then replaces the branch. The witness contains this
//! child too, although no key leads to it. A stateless execution may remove keys before it inserts others, so only
//! remaining children count.

use super::{
    Node, Trie, TrieValue, common_nibbles,
    encode::{HASH_LENGTH, Scratch},
    node::Extension,
    path::nibble,
};
use alloy::primitives::{B256, Bytes};
use std::collections::BTreeSet;

struct Walk<'a> {
    is_removed: &'a dyn Fn(&B256) -> bool,
    scratch: Scratch,
    nodes: &'a mut BTreeSet<Bytes>,
}

impl<V: TrieValue> Trie<V> {
    /// Adds the RLP of the nodes that are needed to read `keys` and to remove those for which `is_removed` returns
    /// `true`. The keys must be ascending and distinct.
    pub fn witness(
        &self,
        keys: &[B256],
        is_removed: &dyn Fn(&B256) -> bool,
        nodes: &mut BTreeSet<Bytes>,
    ) {
        let Some(root) = self.root.as_ref() else {
            return;
        };
        let mut walk = Walk {
            is_removed,
            scratch: Scratch::new(),
            nodes,
        };
        walk.keep(root, 0, true);
        walk.visit(root, 0, keys);
    }
}

impl Walk<'_> {
    /// Adds a node.
    fn keep<V: TrieValue>(&mut self, node: &Node<V>, depth: usize, is_root: bool) {
        let rlp = node.rlp(depth, &mut self.scratch);
        if is_root || rlp.len() >= HASH_LENGTH {
            self.nodes.insert(Bytes::copy_from_slice(rlp));
        }
    }

    /// Adds the nodes below an added node, and returns whether any leaf remains there. All `keys` lead to the node.
    fn visit<V: TrieValue>(&mut self, node: &Node<V>, depth: usize, keys: &[B256]) -> bool {
        match node {
            Node::Leaf(leaf) => {
                keys.binary_search(&leaf.key).is_err() || !(self.is_removed)(&leaf.key)
            }
            Node::Extension(extension) => {
                let (Extension { key, child, .. }, end) = (&**extension, extension.end);
                let first = keys.partition_point(|k| k < key && common_nibbles(k, key) < end);
                let count = keys[first..].partition_point(|k| common_nibbles(k, key) >= end);
                let keys = &keys[first..first + count];
                if keys.is_empty() {
                    return true;
                }
                self.keep(child, end, false);
                self.visit(child, end, keys)
            }
            Node::Branch(branch) => {
                let (mut rest, mut staying, mut lost) = (keys, Vec::new(), false);
                for index in 0..16 {
                    let count = rest.partition_point(|key| nibble(key, depth) == index);
                    let (here, others) = rest.split_at(count);
                    rest = others;
                    let Some(child) = branch.child(index) else {
                        continue;
                    };
                    if here.is_empty() {
                        staying.push(child);
                        continue;
                    }
                    self.keep(child, depth + 1, false);
                    if self.visit(child, depth + 1, here) {
                        staying.push(child);
                    } else {
                        lost = true;
                    }
                }
                if let ([only], true) = (staying.as_slice(), lost) {
                    self.keep(only, depth + 1, false);
                }
                !staying.is_empty()
            }
        }
    }
}
