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
mod encode;
mod iter;
mod path;
#[cfg(test)]
mod tests;
mod witness;

pub(super) use build::Buckets;

use alloy::primitives::B256;
use alloy_trie::nodes::RlpNode;
use path::{NIBBLES, common_nibbles, nibble, with_nibble};
use std::{
    fmt, mem,
    sync::{Arc, OnceLock},
};

/// A value in a leaf.
pub(super) trait TrieValue: Clone {
    /// Appends the RLP that the trie hashes.
    fn encode_value(&self, out: &mut Vec<u8>);
}

/// A persistent map whose root hash commits to its content.
#[derive(Clone)]
pub(super) struct Trie<V> {
    root: Link<V>,
}

type Link<V> = Option<Arc<Node<V>>>;

#[derive(Clone)]
struct Node<V> {
    /// The reference to the node in its parent: its RLP if that is shorter than 32 bytes, else its hash.
    reference: OnceLock<RlpNode>,
    kind: Kind<V>,
}

#[derive(Clone)]
enum Kind<V> {
    Leaf {
        key: B256,
        value: V,
    },
    Extension {
        /// A key below this node.
        key: B256,
        /// The child's depth.
        end: u8,
        child: Arc<Node<V>>,
    },
    Branch([Link<V>; 16]),
}

impl<V> Node<V> {
    fn new(kind: Kind<V>) -> Arc<Self> {
        Arc::new(Self {
            reference: OnceLock::new(),
            kind,
        })
    }
    fn leaf(key: B256, value: V) -> Arc<Self> {
        Self::new(Kind::Leaf { key, value })
    }
    fn extension(key: B256, end: usize, child: Arc<Self>) -> Arc<Self> {
        Self::new(Kind::Extension {
            key,
            end: end as u8,
            child,
        })
    }
}

impl<V> Default for Trie<V> {
    fn default() -> Self {
        Self { root: None }
    }
}

impl<V> fmt::Debug for Trie<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.root.as_deref().map(|node| node.reference.get()) {
            None => f.write_str("Trie(empty)"),
            Some(None) => f.write_str("Trie(not hashed)"),
            Some(Some(reference)) => write!(f, "Trie({reference:?})"),
        }
    }
}

impl<V> Trie<V> {
    /// Returns the value of a key.
    pub(super) fn get(&self, key: &B256) -> Option<&V> {
        let mut node = self.root.as_deref()?;
        let mut depth = 0;
        loop {
            match &node.kind {
                Kind::Leaf { key: own, value } => return (own == key).then_some(value),
                // The leaf holds its whole key, so it decides whether the skipped nibbles match.
                Kind::Extension { end, child, .. } => {
                    depth = usize::from(*end);
                    node = child;
                }
                Kind::Branch(children) => {
                    node = children[nibble(key, depth)].as_deref()?;
                    depth += 1;
                }
            }
        }
    }

    /// Returns all keys and values, in the order of the keys.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&B256, &V)> {
        iter::Iter::new(self.root.as_deref())
    }

    /// Returns those from the key `first` on.
    pub(super) fn iter_from(&self, first: B256) -> impl Iterator<Item = (&B256, &V)> {
        iter::Iter::from_key(self.root.as_deref(), &first)
    }
}

impl<V: TrieValue> Trie<V> {
    /// Returns the value of a key for a change, and invalidates the hashes on the path to it.
    pub(super) fn get_mut(&mut self, key: &B256) -> Option<&mut V> {
        // A missing key must not invalidate any hash.
        self.get(key)?;
        let mut link = self.root.as_mut()?;
        let mut depth = 0;
        loop {
            let node = Arc::make_mut(link);
            node.reference.take();
            match &mut node.kind {
                Kind::Leaf { value, .. } => return Some(value),
                Kind::Extension { end, child, .. } => {
                    depth = usize::from(*end);
                    link = child;
                }
                Kind::Branch(children) => {
                    link = children[nibble(key, depth)].as_mut()?;
                    depth += 1;
                }
            }
        }
    }

    /// Sets the value of a key and returns the previous one.
    pub(super) fn insert(&mut self, key: B256, value: V) -> Option<V> {
        let Some(mut link) = self.root.as_mut() else {
            self.root = Some(Node::leaf(key, value));
            return None;
        };
        let mut depth = 0;
        loop {
            let diverging = match &link.kind {
                Kind::Leaf { key: own, .. } => {
                    let at = common_nibbles(own, &key);
                    (at < NIBBLES).then_some((*own, at))
                }
                Kind::Extension { key: own, end, .. } => {
                    let at = common_nibbles(own, &key);
                    (at < usize::from(*end)).then_some((*own, at))
                }
                Kind::Branch(_) => None,
            };
            if let Some((own, at)) = diverging {
                split(link, depth, at, &own, key, value);
                return None;
            }
            let node = Arc::make_mut(link);
            node.reference.take();
            match &mut node.kind {
                Kind::Leaf { value: own, .. } => return Some(mem::replace(own, value)),
                Kind::Extension { end, child, .. } => {
                    depth = usize::from(*end);
                    link = child;
                }
                Kind::Branch(children) => match &mut children[nibble(&key, depth)] {
                    Some(child) => {
                        depth += 1;
                        link = child;
                    }
                    empty => {
                        *empty = Some(Node::leaf(key, value));
                        return None;
                    }
                },
            }
        }
    }

    /// Removes a key and returns its value.
    pub(super) fn remove(&mut self, key: &B256) -> Option<V> {
        // A missing key must not invalidate any hash.
        self.get(key)?;
        remove_at(&mut self.root, 0, key)
    }
}

/// Inserts a branch at depth `at` above `link`, which is at `depth` and continues along `own`. The branch also receives
/// a new leaf, whose key leaves that path there.
fn split<V: Clone>(
    link: &mut Arc<Node<V>>,
    depth: usize,
    at: usize,
    own: &B256,
    key: B256,
    value: V,
) {
    let mut children: [Link<V>; 16] = Default::default();
    children[nibble(&key, at)] = Some(Node::leaf(key, value));
    let branch = Node::new(Kind::Branch(children));
    let old = mem::replace(link, branch);
    let old = match &old.kind {
        Kind::Extension { end, child, .. } if usize::from(*end) == at + 1 => Arc::clone(child),
        _ => moved(old),
    };
    if let Kind::Branch(children) = &mut Arc::make_mut(link).kind {
        children[nibble(own, at)] = Some(old);
    }
    if at > depth {
        *link = Node::extension(key, at, Arc::clone(link));
    }
}

/// Returns a leaf or an extension for another depth, where it covers another part of its key and has another hash.
/// Another version may hold the node at the old depth, so that node stays unchanged.
fn moved<V: Clone>(mut node: Arc<Node<V>>) -> Arc<Node<V>> {
    Arc::make_mut(&mut node).reference.take();
    node
}

/// Removes `key`, which must exist, from the node at `depth`.
fn remove_at<V: TrieValue>(link: &mut Link<V>, depth: usize, key: &B256) -> Option<V> {
    if let Some(Kind::Leaf { .. }) = link.as_deref().map(|node| &node.kind) {
        return match Arc::unwrap_or_clone(link.take()?).kind {
            Kind::Leaf { value, .. } => Some(value),
            _ => None,
        };
    }
    let node = Arc::make_mut(link.as_mut()?);
    node.reference.take();
    match &mut node.kind {
        Kind::Leaf { .. } => None,
        Kind::Extension { end, child, .. } => {
            let mut below = Some(Arc::clone(child));
            let end = usize::from(*end);
            // Drop this node's reference to the child, so that the child is changed in place.
            *link = None;
            let value = remove_at(&mut below, end, key);
            *link = below.map(|child| match &child.kind {
                Kind::Branch(_) => Node::extension(*key, end, child),
                _ => moved(child),
            });
            value
        }
        Kind::Branch(children) => {
            let value = remove_at(&mut children[nibble(key, depth)], depth + 1, key);
            let mut left = children
                .iter_mut()
                .enumerate()
                .filter(|(_, child)| child.is_some());
            if let (Some((index, only)), None) = (left.next(), left.next()) {
                *link = only.take().map(|child| match &child.kind {
                    Kind::Branch(_) => {
                        Node::extension(with_nibble(key, depth, index), depth + 1, child)
                    }
                    _ => moved(child),
                });
            }
            value
        }
    }
}
