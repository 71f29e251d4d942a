//! The newest proof-of-work blocks, as far back as an ommer reaches (Yellow Paper 11.1).
//!
//! *Invariant.* They are a part of the head, so all nodes judge ommers alike, also after a restart or a revert. From
//! the merge on there are none.

use alloy::{
    consensus::Header,
    primitives::{B256, Bytes},
};
use alloy_rlp::Decodable as _;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A block and its ommers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ancestor {
    /// The block's hash.
    pub hash: B256,
    /// Its header.
    pub header: Header,
    /// The hashes of its ommers.
    pub ommers: Vec<B256>,
}

/// The newest proof-of-work blocks, oldest first. The last one is the head itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<WireAncestor>", into = "Vec<WireAncestor>")]
pub struct RecentAncestors(Arc<[Arc<Ancestor>]>);

#[derive(Serialize, Deserialize)]
struct WireAncestor {
    header: Bytes,
    ommers: Vec<B256>,
}

impl RecentAncestors {
    /// The number of ancestors that are kept. The parent of an ommer is one of them, but not the block's own parent.
    pub(crate) const DEPTH: u64 = 7;

    /// Returns the ancestors of the next block.
    pub(crate) fn with(&self, hash: B256, header: &Header, ommers: &[Header]) -> Self {
        if header.difficulty.is_zero() {
            return Self::default();
        }
        let newest = Arc::new(Ancestor {
            hash,
            header: header.clone(),
            ommers: ommers.iter().map(Header::hash_slow).collect(),
        });
        let kept = self.0.len().saturating_sub(Self::DEPTH as usize - 1);
        let ancestors = self.0[kept..].iter().cloned();
        Self(ancestors.chain(std::iter::once(newest)).collect())
    }

    /// Returns the hashes, oldest first.
    pub(crate) fn hashes(&self) -> Vec<B256> {
        self.0.iter().map(|ancestor| ancestor.hash).collect()
    }

    /// Returns the same ancestors with these hashes. Other networks may hash their headers differently.
    pub(crate) fn with_hashes(&self, hashes: &[B256]) -> Self {
        let named = self.0.iter().zip(hashes).map(|(ancestor, hash)| Ancestor {
            hash: *hash,
            ..Ancestor::clone(ancestor)
        });
        Self(named.map(Arc::new).collect())
    }

    /// Returns the header of the ancestor with this hash.
    pub(crate) fn header(&self, hash: B256) -> Option<&Header> {
        let found = self.0.iter().find(|ancestor| ancestor.hash == hash)?;
        Some(&found.header)
    }

    /// Returns whether one of the ancestors has this ommer.
    pub(crate) fn has_ommer(&self, hash: B256) -> bool {
        self.0
            .iter()
            .any(|ancestor| ancestor.ommers.contains(&hash))
    }
}

impl From<Vec<WireAncestor>> for RecentAncestors {
    fn from(ancestors: Vec<WireAncestor>) -> Self {
        let read = |wire: WireAncestor| {
            // The checkpoint as a whole has a checksum, so its parts can be decoded.
            let header = Header::decode(&mut wire.header.as_ref()).unwrap_or_default();
            Arc::new(Ancestor {
                hash: header.hash_slow(),
                header,
                ommers: wire.ommers,
            })
        };
        Self(ancestors.into_iter().map(read).collect())
    }
}

impl From<RecentAncestors> for Vec<WireAncestor> {
    fn from(ancestors: RecentAncestors) -> Self {
        let write = |ancestor: &Arc<Ancestor>| WireAncestor {
            header: alloy_rlp::encode(&ancestor.header).into(),
            ommers: ancestor.ommers.clone(),
        };
        ancestors.0.iter().map(write).collect()
    }
}

#[cfg(test)]
mod tests;
