//! A persistent Merkle Patricia trie (Yellow Paper, appendix D) over 32-byte keys.
//!
//! Versions share nodes, so a clone of [`Trie`] costs nothing. An insertion or a removal touches only the path to its
//! key, and changes nodes in place that no other version holds. Leaves hold the *values* themselves, which are only
//! encoded to be hashed. Every node keeps its hash, so that only changed nodes are hashed again.
//!
//! Leaves and extensions hold a whole key instead of the rest of the path. The nibbles that belong to a node follow
//! from its depth, so a split or a merge moves nodes without rewriting keys.
//!
//! *Invariants.* A branch has at least two children, and the child of an extension is a branch. A node whose depth or
//! content changed has no stored hash. Versions share a leaf or an extension only at one depth. All keys have the same
//! length, so a branch never holds a value.

mod build;
mod compare;
mod encode;
mod iter;
mod node;
mod path;
#[cfg(test)]
mod tests;
mod witness;

pub use build::Leaves;

use alloy::primitives::B256;
use node::{Branch, Node};
use path::{NIBBLES, common_nibbles, nibble, with_nibble};
use std::{fmt, mem};
use triomphe::Arc;

/// A value in a leaf.
pub trait TrieValue: Clone {
    /// Appends the RLP that the trie hashes.
    fn encode_value(&self, out: &mut Vec<u8>);
}

/// A persistent map whose root hash commits to its content.
#[derive(Clone)]
pub struct Trie<V> {
    root: Option<Node<V>>,
}

impl<V> Default for Trie<V> {
    fn default() -> Self {
        Self { root: None }
    }
}

impl<V> fmt::Debug for Trie<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.root.as_ref().map(|node| node.stored_hash().get()) {
            None => f.write_str("Trie(empty)"),
            Some(None) => f.write_str("Trie(not hashed)"),
            Some(Some(hash)) => write!(f, "Trie({hash})"),
        }
    }
}

impl<V> Trie<V> {
    /// Returns the value of a key.
    #[inline(never)]
    pub fn get(&self, key: &B256) -> Option<&V> {
        let mut node = self.root.as_ref()?;
        let mut depth = 0;
        loop {
            (node, depth) = match node {
                Node::Leaf(leaf) => return (leaf.key == *key).then_some(&leaf.value),
                // The leaf holds its whole key, so it decides whether the skipped nibbles match.
                Node::Extension(extension) => (&extension.child, extension.end),
                Node::Branch(branch) => (branch.child(nibble(key, depth))?, depth + 1),
            };
        }
    }

    /// Returns whether the trie has no keys.
    pub fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// Returns all keys and values, in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&B256, &V)> {
        iter::Iter::new(self.root.as_ref())
    }

    /// Returns those from the key `first` on.
    pub fn iter_from(&self, first: B256) -> impl Iterator<Item = (&B256, &V)> {
        iter::Iter::from_key(self.root.as_ref(), &first)
    }

    /// Returns all values in no particular order, which is faster on a large trie.
    #[inline(never)]
    pub fn values(&self) -> Vec<&V> {
        self.root.as_ref().map_or_default(iter::by_levels)
    }
}

impl<V: TrieValue> Trie<V> {
    /// Returns the value of a key for a change, and invalidates the hashes on the path to it.
    #[inline(never)]
    pub fn get_mut(&mut self, key: &B256) -> Option<&mut V> {
        // A missing key must not invalidate any hash.
        self.get(key)?;
        let mut node = self.root.as_mut()?;
        let mut depth = 0;
        loop {
            (depth, node) = match node {
                Node::Leaf(leaf) => return Some(&mut node::changed(leaf).value),
                Node::Extension(extension) => (extension.end, &mut node::changed(extension).child),
                Node::Branch(branch) => {
                    let child = node::changed(branch).child_mut(nibble(key, depth))?;
                    (depth + 1, child)
                }
            };
        }
    }

    /// Sets the value of a key and returns the previous one.
    #[inline(never)]
    pub fn insert(&mut self, key: B256, value: V) -> Option<V> {
        let Some(mut node) = self.root.as_mut() else {
            self.root = Some(Node::leaf(key, value));
            return None;
        };
        let mut depth = 0;
        loop {
            let covered = match node {
                Node::Leaf(leaf) => Some((leaf.key, NIBBLES)),
                Node::Extension(extension) => Some((extension.key, extension.end)),
                Node::Branch(_) => None,
            };
            if let Some((own, _)) = covered.filter(|(own, end)| common_nibbles(own, &key) < *end) {
                split(node, depth, &own, key, value);
                return None;
            }
            (depth, node) = match node {
                Node::Leaf(leaf) => {
                    return Some(mem::replace(&mut node::changed(leaf).value, value));
                }
                Node::Extension(extension) => (extension.end, &mut node::changed(extension).child),
                Node::Branch(branch) => {
                    let (branch, index) = (node::changed(branch), nibble(&key, depth));
                    if branch.child(index).is_none() {
                        branch.insert(index, Node::leaf(key, value));
                        return None;
                    }
                    (depth + 1, branch.child_mut(index)?)
                }
            };
        }
    }

    /// Removes a key and returns its value.
    #[inline(never)]
    pub fn remove(&mut self, key: &B256) -> Option<V> {
        // A missing key must not invalidate any hash.
        let value = self.get(key)?.clone();
        if !remove_at(self.root.as_mut()?, 0, key) {
            self.root = None;
        }
        Some(value)
    }
}

/// Inserts a branch above `node`, which is at `depth` and continues along `own`. The branch also receives a new leaf,
/// whose key leaves that path there.
fn split<V: Clone>(node: &mut Node<V>, depth: usize, own: &B256, key: B256, value: V) {
    let at = common_nibbles(own, &key);
    let mut branch = Branch::new([(nibble(&key, at), Node::leaf(key, value))].into_iter());
    let old = match node {
        Node::Extension(extension) if extension.end == at + 1 => extension.child.clone(),
        _ => moved(node),
    };
    branch.insert(nibble(own, at), old);
    *node = Node::Branch(Arc::new(branch)).below(key, depth..at);
}

/// Returns a leaf or an extension for another depth, where it covers another part of its key and has another hash.
/// Another version may hold the node at the old depth, so that node stays unchanged. A branch keeps its depth.
fn moved<V: Clone>(node: &mut Node<V>) -> Node<V> {
    match node {
        Node::Leaf(leaf) => _ = node::changed(leaf),
        Node::Extension(extension) => _ = node::changed(extension),
        Node::Branch(_) => {}
    }
    node.clone()
}

/// Removes `key`, which must exist, from the node at `depth`. Returns whether anything is left of the node.
fn remove_at<V: Clone>(node: &mut Node<V>, depth: usize, key: &B256) -> bool {
    match node {
        Node::Leaf(_) => return false,
        Node::Extension(extension) => {
            let extension = node::changed(extension);
            remove_at(&mut extension.child, extension.end, key);
            if !matches!(extension.child, Node::Branch(_)) {
                *node = moved(&mut extension.child);
            }
        }
        Node::Branch(branch) => {
            let (branch, index) = (node::changed(branch), nibble(key, depth));
            let child = branch.child_mut(index);
            if child.is_some_and(|child| !remove_at(child, depth + 1, key)) {
                branch.remove(index);
            }
            if let Some((index, only)) = branch.only_child() {
                *node = moved(only).below(with_nibble(key, depth, index), depth..depth + 1);
            }
        }
    }
    true
}
