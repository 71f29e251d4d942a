//! The nodes of the trie, which are most of a large state's memory.
//!
//! So each kind has an allocation of its own size, a branch has room only for the children that exist, and the pointers
//! are triomphe's, which count no weak references.

use alloy::primitives::B256;
use std::{mem, ops::Range, sync::OnceLock};
use triomphe::Arc;

/// The hash of a node's RLP, once it is computed. It is zero if that RLP is embedded in the parent.
pub(super) type StoredHash = OnceLock<B256>;

/// A shared pointer to a node.
#[derive(Clone)]
pub(super) enum Node<V> {
    Leaf(Arc<Leaf<V>>),
    Extension(Arc<Extension<V>>),
    Branch(Arc<Branch<V>>),
}

#[derive(Clone)]
pub(super) struct Leaf<V> {
    hash: StoredHash,
    pub(super) key: B256,
    pub(super) value: V,
}

#[derive(Clone)]
pub(super) struct Extension<V> {
    hash: StoredHash,
    /// A key below this node.
    pub(super) key: B256,
    /// The child's depth.
    pub(super) end: usize,
    pub(super) child: Node<V>,
}

#[derive(Clone)]
pub(super) struct Branch<V> {
    hash: StoredHash,
    /// A bit for each nibble that has a child.
    mask: u16,
    children: Box<[Node<V>]>,
}

/// A kind of node.
pub(super) trait Hashed: Clone {
    fn hash_mut(&mut self) -> &mut StoredHash;
}

impl<V: Clone> Hashed for Leaf<V> {
    fn hash_mut(&mut self) -> &mut StoredHash {
        &mut self.hash
    }
}

impl<V: Clone> Hashed for Extension<V> {
    fn hash_mut(&mut self) -> &mut StoredHash {
        &mut self.hash
    }
}

impl<V: Clone> Hashed for Branch<V> {
    fn hash_mut(&mut self) -> &mut StoredHash {
        &mut self.hash
    }
}

/// Returns a node for a change: without its hash, and as a copy if another version holds it.
pub(super) fn changed<T: Hashed>(node: &mut Arc<T>) -> &mut T {
    let node = Arc::make_mut(node);
    node.hash_mut().take();
    node
}

impl<V> Leaf<V> {
    pub(super) fn new(key: B256, value: V) -> Arc<Self> {
        let hash = StoredHash::new();
        Arc::new(Self { hash, key, value })
    }
}

impl<V> Node<V> {
    pub(super) fn leaf(key: B256, value: V) -> Self {
        Self::Leaf(Leaf::new(key, value))
    }

    /// Returns the node that begins with some nibbles of `key`, and continues as this one. Only a branch needs an
    /// extension for that.
    pub(super) fn below(self, key: B256, nibbles: Range<usize>) -> Self {
        if nibbles.is_empty() || !matches!(self, Self::Branch(_)) {
            return self;
        }
        Self::Extension(Arc::new(Extension {
            hash: StoredHash::new(),
            key,
            end: nibbles.end,
            child: self,
        }))
    }

    pub(super) fn stored_hash(&self) -> &StoredHash {
        match self {
            Self::Leaf(leaf) => &leaf.hash,
            Self::Extension(extension) => &extension.hash,
            Self::Branch(branch) => &branch.hash,
        }
    }
}

impl<V> Branch<V> {
    /// Creates a branch from children with their nibbles, ascending.
    pub(super) fn new(children: impl ExactSizeIterator<Item = (usize, Node<V>)>) -> Self {
        let (mut mask, mut nodes) = (0, Vec::with_capacity(children.len()));
        for (nibble, child) in children {
            mask |= 1 << nibble;
            nodes.push(child);
        }
        Self {
            hash: StoredHash::new(),
            mask,
            children: nodes.into(),
        }
    }

    pub(super) fn mask(&self) -> u16 {
        self.mask
    }

    /// Returns the number of children before a nibble, which may be 16.
    fn rank(&self, nibble: usize) -> usize {
        (u32::from(self.mask) & ((1 << nibble) - 1)).count_ones() as usize
    }

    fn index(&self, nibble: usize) -> Option<usize> {
        (self.mask & (1 << nibble) != 0).then(|| self.rank(nibble))
    }

    pub(super) fn child(&self, nibble: usize) -> Option<&Node<V>> {
        self.children.get(self.index(nibble)?)
    }

    pub(super) fn child_mut(&mut self, nibble: usize) -> Option<&mut Node<V>> {
        self.children.get_mut(self.index(nibble)?)
    }

    /// Returns the children from a nibble on.
    pub(super) fn children_from(&self, nibble: usize) -> &[Node<V>] {
        &self.children[self.rank(nibble)..]
    }

    /// Returns the child with its nibble, if there is just one.
    pub(super) fn only_child(&mut self) -> Option<(usize, &mut Node<V>)> {
        match &mut *self.children {
            [only] => Some((self.mask.trailing_zeros() as usize, only)),
            _ => None,
        }
    }

    /// Adds a child at a nibble that has none.
    pub(super) fn insert(&mut self, nibble: usize, child: Node<V>) {
        let mut children = mem::take(&mut self.children).into_vec();
        children.reserve_exact(1);
        children.insert(self.rank(nibble), child);
        self.children = children.into();
        self.mask |= 1 << nibble;
    }

    /// Removes the child at a nibble that has one.
    pub(super) fn remove(&mut self, nibble: usize) {
        let mut children = mem::take(&mut self.children).into_vec();
        children.remove(self.rank(nibble));
        self.children = children.into();
        self.mask &= !(1 << nibble);
    }
}
