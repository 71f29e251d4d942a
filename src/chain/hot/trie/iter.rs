//! Visits the leaves of a trie: in the order of their keys, or level by level.

use super::{
    Node,
    path::{common_nibbles, nibble},
};
use alloy::primitives::B256;
use std::slice;

/// Returns the values below a node, level by level. A walk in order waits for the memory at each node, whereas the reads
/// in each of these loops do not depend on each other.
pub(super) fn by_levels<V>(root: &Node<V>) -> Vec<&V> {
    let (mut values, mut level) = (Vec::new(), vec![slice::from_ref(root)]);
    while !level.is_empty() {
        let nodes: Vec<_> = level.drain(..).flatten().collect();
        let leaves = nodes.iter().filter(|node| matches!(node, Node::Leaf(_)));
        values.reserve(leaves.count());
        let mut branches = Vec::new();
        for node in nodes {
            match node {
                Node::Leaf(leaf) => values.push(&leaf.value),
                Node::Extension(extension) => level.push(slice::from_ref(&extension.child)),
                Node::Branch(branch) => branches.push(&**branch),
            }
        }
        level.extend(branches.iter().map(|branch| branch.children_from(0)));
    }
    values
}

/// An iterator over keys and values, in the order of the keys.
pub(super) struct Iter<'a, V> {
    next: Option<&'a Node<V>>,
    /// The unvisited children of the branches above, the root's first.
    above: Vec<slice::Iter<'a, Node<V>>>,
}

impl<'a, V> Iter<'a, V> {
    pub(super) fn new(root: Option<&'a Node<V>>) -> Self {
        Self {
            next: root,
            above: Vec::new(),
        }
    }

    /// Begins at the lowest key that is not below `first`.
    pub(super) fn from_key(root: Option<&'a Node<V>>, first: &B256) -> Self {
        let (mut iter, mut next, mut depth) = (Self::new(None), root, 0);
        while let Some(node) = next {
            next = match node {
                Node::Branch(branch) => {
                    let index = nibble(first, depth);
                    iter.above.push(branch.children_from(index + 1).iter());
                    depth += 1;
                    branch.child(index)
                }
                Node::Extension(extension)
                    if common_nibbles(&extension.key, first) >= extension.end =>
                {
                    depth = extension.end;
                    Some(&extension.child)
                }
                Node::Extension(extension) => {
                    iter.next = (extension.key >= *first).then_some(node);
                    None
                }
                Node::Leaf(leaf) => {
                    iter.next = (leaf.key >= *first).then_some(node);
                    None
                }
            };
        }
        iter
    }

    /// Returns the next node to the right of all visited ones.
    fn climb(&mut self) -> Option<&'a Node<V>> {
        while let Some(branch) = self.above.last_mut() {
            if let Some(child) = branch.next() {
                return Some(child);
            }
            self.above.pop();
        }
        None
    }
}

impl<'a, V> Iterator for Iter<'a, V> {
    type Item = (&'a B256, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let node = match self.next.take() {
                Some(node) => node,
                None => self.climb()?,
            };
            match node {
                Node::Leaf(leaf) => return Some((&leaf.key, &leaf.value)),
                Node::Extension(extension) => self.next = Some(&extension.child),
                Node::Branch(branch) => self.above.push(branch.children_from(0).iter()),
            }
        }
    }
}
