//! Compares two tries, in a time that depends on the nodes which they do not share.

use super::{Node, Trie, iter::Iter};
use std::ptr;

impl<V> Trie<V> {
    /// Passes the values in this trie and in `other` to `visit`, for each key at which they may differ. Nothing is hashed.
    pub(in super::super) fn compare(
        &self,
        other: &Self,
        visit: &mut impl FnMut(Option<&V>, Option<&V>),
    ) {
        compare(self.root.as_ref(), other.root.as_ref(), visit);
    }
}

/// Compares the nodes at the end of one path.
fn compare<V>(
    one: Option<&Node<V>>,
    other: Option<&Node<V>>,
    visit: &mut impl FnMut(Option<&V>, Option<&V>),
) {
    match (one, other) {
        (None, None) => {}
        (Some(one), Some(other)) if is_known_equal(one, other) => {}
        (Some(Node::Branch(one)), Some(Node::Branch(other))) => {
            for nibble in 0..16 {
                compare(one.child(nibble), other.child(nibble), visit);
            }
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
