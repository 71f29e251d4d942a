//! Iterates over a trie in the order of its keys.

use super::{
    Node,
    path::{common_nibbles, nibble},
};
use alloy::primitives::B256;
use std::slice;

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
