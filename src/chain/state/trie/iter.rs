//! Iterates over a trie in the order of its keys.

use super::{
    Kind, Node,
    path::{common_nibbles, nibble},
};
use alloy::primitives::B256;
use std::slice;

/// An iterator over keys and values, in the order of the keys.
pub(super) struct Iter<'a, V> {
    next: Option<&'a Node<V>>,
    /// The unvisited children of the branches above, the root's first.
    above: Vec<slice::Iter<'a, super::Link<V>>>,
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
            next = match &node.kind {
                Kind::Branch(children) => {
                    let index = nibble(first, depth);
                    iter.above.push(children[index + 1..].iter());
                    depth += 1;
                    children[index].as_deref()
                }
                Kind::Extension { key, end, child }
                    if common_nibbles(key, first) >= usize::from(*end) =>
                {
                    depth = usize::from(*end);
                    Some(&**child)
                }
                Kind::Extension { key, .. } | Kind::Leaf { key, .. } => {
                    iter.next = (key >= first).then_some(node);
                    None
                }
            };
        }
        iter
    }

    /// Returns the next node to the right of all visited ones.
    fn climb(&mut self) -> Option<&'a Node<V>> {
        while let Some(branch) = self.above.last_mut() {
            if let Some(child) = branch.find_map(|child| child.as_deref()) {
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
            match &node.kind {
                Kind::Leaf { key, value } => return Some((key, value)),
                Kind::Extension { child, .. } => self.next = Some(child),
                Kind::Branch(children) => self.above.push(children.iter()),
            }
        }
    }
}
