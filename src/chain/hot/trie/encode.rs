//! Encodes the trie's nodes as RLP, for roots (Yellow Paper, appendix D) and proofs (EIP-1186).

use super::{Node, Trie, TrieValue, path::nibble};
use alloy::primitives::{B256, Bytes, keccak256};
use alloy_rlp::Encodable;
use alloy_trie::{
    EMPTY_ROOT_HASH, Nibbles, TrieMask,
    nodes::{BranchNodeRef, ExtensionNodeRef, LeafNodeRef, RlpNode},
};

/// The length of a hash. A shorter node is embedded in its parent.
pub(super) const HASH_LENGTH: usize = 32;
/// The length of a full branch's RLP: 16 hashes, an empty value, the list's header.
const LONGEST_BRANCH: usize = 16 * 33 + 1 + 3;

/// Buffers that are reused for all nodes of one call.
pub(super) struct Scratch {
    node: Vec<u8>,
    value: Vec<u8>,
}

impl Scratch {
    pub(super) fn new() -> Self {
        Self {
            node: Vec::with_capacity(LONGEST_BRANCH),
            value: Vec::with_capacity(128),
        }
    }
}

impl<V: TrieValue> Trie<V> {
    /// Returns the root hash. Only nodes that changed since the last call, on this or an older version, are hashed.
    #[inline(never)]
    pub fn root(&self) -> B256 {
        let Some(root) = &self.root else {
            return EMPTY_ROOT_HASH;
        };
        match root.stored_hash().get() {
            Some(hash) if !hash.is_zero() => *hash,
            _ => {
                let reference = root.reference(0, &mut Scratch::new());
                let of_short = || keccak256(reference.as_slice());
                reference.as_hash().unwrap_or_else(of_short)
            }
        }
    }

    /// Hashes the nodes below the root, from the last child to the first. A second thread runs this beside
    /// [`Trie::root`], which starts with the first child. Each node is hashed once, by the thread that reaches it
    /// first.
    #[inline(never)]
    pub fn hash_backwards(&self) {
        if let Some(Node::Branch(branch)) = &self.root {
            for child in branch.children_from(0).iter().rev() {
                child.hash(1);
            }
        }
    }

    /// Returns the nodes from the root to a key, which prove its value or its absence (EIP-1186). Nodes that are
    /// embedded in their parent are not listed, and an empty trie has none.
    pub fn proof(&self, key: &B256) -> Vec<Bytes> {
        let mut proof = Vec::new();
        let mut scratch = Scratch::new();
        let mut next = self.root.as_ref();
        let mut depth = 0;
        while let Some(node) = next {
            node.encode(depth, &mut scratch);
            if proof.is_empty() || scratch.node.len() >= HASH_LENGTH {
                proof.push(Bytes::copy_from_slice(&scratch.node));
            }
            next = match node {
                Node::Leaf(_) => None,
                Node::Extension(extension) => {
                    depth = extension.end;
                    let leads_on = super::common_nibbles(&extension.key, key) >= depth;
                    leads_on.then_some(&extension.child)
                }
                Node::Branch(branch) => {
                    depth += 1;
                    branch.child(nibble(key, depth - 1))
                }
            };
        }
        proof
    }
}

impl<V: TrieValue> Node<V> {
    /// Hashes the node at `depth` and all nodes below it.
    pub(super) fn hash(&self, depth: usize) {
        self.reference(depth, &mut Scratch::new());
    }

    /// Returns the reference to the node at `depth` in its parent: its RLP if that is short, else its hash.
    fn reference(&self, depth: usize, scratch: &mut Scratch) -> RlpNode {
        let hash = self.stored_hash().get_or_init(|| {
            let rlp = self.rlp(depth, scratch);
            if rlp.len() < HASH_LENGTH {
                B256::ZERO
            } else {
                keccak256(rlp)
            }
        });
        if hash.is_zero() {
            RlpNode::from_rlp(self.rlp(depth, scratch))
        } else {
            RlpNode::word_rlp(hash)
        }
    }

    /// Returns the RLP of the node at `depth`.
    pub(super) fn rlp<'s>(&self, depth: usize, scratch: &'s mut Scratch) -> &'s [u8] {
        self.encode(depth, scratch);
        &scratch.node
    }

    /// Writes the node's RLP to `scratch.node`.
    fn encode(&self, depth: usize, scratch: &mut Scratch) {
        match self {
            Self::Leaf(leaf) => {
                scratch.value.clear();
                leaf.value.encode_value(&mut scratch.value);
                let path = Nibbles::unpack_array(&leaf.key.0).slice(depth..);
                scratch.node.clear();
                LeafNodeRef::new(&path, &scratch.value).encode(&mut scratch.node);
            }
            Self::Extension(extension) => {
                let path = Nibbles::unpack_array(&extension.key.0).slice(depth..extension.end);
                let child = extension.child.reference(extension.end, scratch);
                scratch.node.clear();
                ExtensionNodeRef::new(&path, &child).encode(&mut scratch.node);
            }
            Self::Branch(branch) => {
                let children = branch.children_from(0);
                let mut references: [RlpNode; 16] = Default::default();
                for (reference, child) in references.iter_mut().zip(children) {
                    *reference = child.reference(depth + 1, scratch);
                }
                scratch.node.clear();
                BranchNodeRef::new(&references[..children.len()], TrieMask::new(branch.mask()))
                    .encode(&mut scratch.node);
            }
        }
    }
}
