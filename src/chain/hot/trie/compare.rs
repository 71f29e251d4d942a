//! Compares two tries, in a time that depends on the nodes which they do not share.

use super::{Node, Trie, iter::Iter};
use std::{array, ptr};

/// The nodes of two tries at the end of one path.
type Pair<'a, V> = (Option<&'a Node<V>>, Option<&'a Node<V>>);

impl<V> Trie<V> {
    /// Passes the values in this trie and in `other` to `visit`, for each key at which they may differ. Nothing is hashed.
    pub fn compare(&self, other: &Self, visit: &mut impl FnMut(Option<&V>, Option<&V>)) {
        if let Some(roots) = unless_equal(self.root.as_ref(), other.root.as_ref()) {
            compare(roots, visit);
        }
    }
}

/// Returns two nodes if they may differ.
fn unless_equal<'a, V>(
    one: Option<&'a Node<V>>,
    other: Option<&'a Node<V>>,
) -> Option<Pair<'a, V>> {
    match (one, other) {
        (None, None) => None,
        (Some(one), Some(other)) if is_known_equal(one, other) => None,
        pair => Some(pair),
    }
}

fn compare<V>((one, other): Pair<'_, V>, visit: &mut impl FnMut(Option<&V>, Option<&V>)) {
    match (one, other) {
        (Some(Node::Branch(one)), Some(Node::Branch(other))) => {
            // All children are read before the first descent, so the processor waits for them at once.
            let pairs: [_; 16] =
                array::from_fn(|nibble| unless_equal(one.child(nibble), other.child(nibble)));
            for pair in pairs.into_iter().flatten() {
                compare(pair, visit);
            }
        }
        (Some(Node::Leaf(one)), Some(Node::Leaf(other))) if one.key == other.key => {
            visit(Some(&one.value), Some(&other.value));
        }
        // The keys are hashes, so one side has only a few leaves.
        _ => {
            let mut others = Iter::new(other).peekable();
            for (key, value) in Iter::new(one) {
                while let Some((_, lower)) = others.next_if(|(other, _)| *other < key) {
                    visit(None, Some(lower));
                }
                let same = others.next_if(|(other, _)| *other == key);
                visit(Some(value), same.map(|(_, value)| value));
            }
            others.for_each(|(_, value)| visit(None, Some(value)));
        }
    }
}

/// Returns whether two nodes are one in memory, or have the same hash already.
fn is_known_equal<V>(one: &Node<V>, other: &Node<V>) -> bool {
    let (one, other) = (one.stored_hash(), other.stored_hash());
    let is_other = |hash: &_| other.get() == Some(hash);
    ptr::eq(one, other)
        || one
            .get()
            .is_some_and(|hash| !hash.is_zero() && is_other(hash))
}
