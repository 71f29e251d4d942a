//! Defines commit certificates: signatures of a quorum of members for one block, which can be verified offline.
//!
//! A member signs only these bytes, with its ed25519 identity key (RFC 8032):
//!
//! ```text
//! "praline commit certificate 1\n"   29 bytes, so that no signature made for another purpose fits
//! cluster id                         32 bytes
//! index of the log entry             u64, big-endian: the entry that made the block
//! block number                       u64, big-endian
//! block hash                         32 bytes
//! state root                         32 bytes: that of the block's header
//! ```
//!
//! *Meaning.* "I have applied the committed entry `index` of this cluster's log, and it created this block with this
//! state." A quorum of these statements proves that no other block can have been committed there. A later revert
//! (`evm_revert`) removes the block from the chain, but the commit stays proven.
//!
//! *Time of signing.* Certificates are created on demand. Signing every block would add a third of a millisecond to
//! each write, and most blocks of a dev chain need no certificate. The result is the same, because the archive has each
//! block's log index and ed25519 signatures are deterministic; see `collect`.
//!
//! Secret keys, the network and the chain do not belong here.

pub(crate) mod collect;

use alloy::primitives::{B256, B512, hex};
use ed25519_dalek::{Signature, VerifyingKey};
use praline_types::{LogIndex, PublicKey, majority};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::collections::BTreeSet;

const DOMAIN: &[u8] = b"praline commit certificate 1\n";

/// The signed content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statement {
    /// The cluster's id: a digest of the chain spec and the members' names and keys.
    pub cluster_id: B256,
    /// The log entry that created the block; 0 for the genesis block.
    pub index: LogIndex,
    /// The block's number.
    pub block_number: u64,
    /// The hash of its header.
    pub block_hash: B256,
    /// The state root in its header.
    pub state_root: B256,
}

impl Statement {
    /// Returns the signed bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = DOMAIN.to_vec();
        bytes.extend_from_slice(&self.cluster_id[..]);
        bytes.extend_from_slice(&self.index.to_be_bytes());
        bytes.extend_from_slice(&self.block_number.to_be_bytes());
        bytes.extend_from_slice(&self.block_hash[..]);
        bytes.extend_from_slice(&self.state_root[..]);
        bytes
    }

    /// Returns whether `signature` is valid for this statement and key.
    pub fn is_signed(&self, key: &PublicKey, signature: &B512) -> bool {
        let Ok(key) = VerifyingKey::from_bytes(&key.0) else {
            return false;
        };
        key.verify_strict(&self.to_bytes(), &Signature::from_bytes(signature))
            .is_ok()
    }
}

/// A member that may sign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CertifiedMember {
    /// The name of the member.
    pub name: String,
    /// The identity key of the member.
    #[serde(with = "plain_key")]
    pub public_key: PublicKey,
}

/// The signature of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberSignature {
    /// The member's key.
    #[serde(with = "plain_key")]
    pub public_key: PublicKey,
    /// 64 bytes (RFC 8032).
    #[serde(with = "plain_signature")]
    pub signature: B512,
}

/// A certificate in its JSON form: hashes have a 0x prefix, keys and signatures have none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Certificate {
    /// See [`Statement`].
    pub cluster_id: B256,
    /// See [`Statement`].
    pub index: LogIndex,
    /// See [`Statement`].
    pub block_number: u64,
    /// See [`Statement`].
    pub block_hash: B256,
    /// See [`Statement`].
    pub state_root: B256,
    /// The members that may sign.
    pub members: Vec<CertifiedMember>,
    /// The signatures.
    pub signatures: Vec<MemberSignature>,
    /// The number of required signatures: more than half of the members.
    pub quorum: usize,
}

/// Why a certificate is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFault {
    /// A signature does not match the statement.
    #[error("the signature of {0} does not match the certificate: one of the two was changed")]
    Signature(PublicKey),
    /// A signature belongs to no member.
    #[error("{0} has signed, but is not a member of the cluster")]
    Stranger(PublicKey),
    /// A member has signed twice.
    #[error("{0} has signed twice, which counts once")]
    Twice(PublicKey),
    /// Signatures are missing.
    #[error("{signed} of {members} members have signed, and {quorum} are required")]
    TooFew {
        /// The number of valid signatures.
        signed: usize,
        /// The number of members.
        members: usize,
        /// The number of required signatures.
        quorum: usize,
    },
}

impl Certificate {
    /// Returns the signed statement.
    pub fn statement(&self) -> Statement {
        Statement {
            cluster_id: self.cluster_id,
            index: self.index,
            block_number: self.block_number,
            block_hash: self.block_hash,
            state_root: self.state_root,
        }
    }

    /// Verifies the certificate with the keys of a cluster, and returns the number of signatures. The keys must come
    /// from another source, such as a config. Keys from the certificate prove nothing about the cluster.
    pub fn check(&self, keys: &[PublicKey]) -> Result<usize, CertificateFault> {
        let statement = self.statement();
        let keys: BTreeSet<&PublicKey> = keys.iter().collect();
        let mut signed = BTreeSet::new();
        for entry in &self.signatures {
            if !keys.contains(&entry.public_key) {
                return Err(CertificateFault::Stranger(entry.public_key));
            }
            if !statement.is_signed(&entry.public_key, &entry.signature) {
                return Err(CertificateFault::Signature(entry.public_key));
            }
            if !signed.insert(entry.public_key) {
                return Err(CertificateFault::Twice(entry.public_key));
            }
        }
        let quorum = majority(keys.len());
        if signed.len() < quorum {
            return Err(CertificateFault::TooFew {
                signed: signed.len(),
                members: keys.len(),
                quorum,
            });
        }
        Ok(signed.len())
    }
}

mod plain_key {
    use super::{Deserializer, PublicKey, Serializer, bytes};

    pub(super) fn serialize<S: Serializer>(key: &PublicKey, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(key)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<PublicKey, D::Error> {
        bytes(from).map(PublicKey)
    }
}

mod plain_signature {
    use super::{B512, Deserializer, Serializer, bytes, hex};

    pub(super) fn serialize<S: Serializer>(signature: &B512, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&hex::encode(signature))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<B512, D::Error> {
        bytes(from).map(B512::new)
    }
}

/// Decodes a hex string of N bytes, with or without 0x.
fn bytes<'de, D: Deserializer<'de>, const N: usize>(from: D) -> Result<[u8; N], D::Error> {
    let text = String::deserialize(from)?;
    let mut bytes = [0; N];
    hex::decode_to_slice(&text, &mut bytes).map_err(|problem| {
        let shown: String = text.chars().take(140).collect();
        D::Error::custom(format!(
            "`{shown}` is not a hex string of {N} bytes: {problem}"
        ))
    })?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
