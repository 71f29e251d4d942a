//! Defines the error of blobs.

use alloy::primitives::B256;

/// The reason for which blobs do not belong to their transaction (EIP-4844, EIP-7594), in geth's words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlobError {
    /// The transaction has no sidecar.
    #[error("missing sidecar in blob transaction")]
    Missing,
    /// The number of blobs, commitments or proofs is wrong.
    #[error("invalid number of {have} {what} compared to {want} blob hashes")]
    Count {
        /// The items that were counted.
        what: &'static str,
        /// Their number.
        have: usize,
        /// The correct number.
        want: usize,
    },
    /// A commitment does not match its versioned hash.
    #[error("blob {index}: computed hash {computed} mismatches transaction one {have}")]
    Hash {
        /// The blob's index.
        index: usize,
        /// The hash of the commitment.
        computed: B256,
        /// The hash in the transaction.
        have: B256,
    },
    /// A proof is invalid.
    #[error("invalid blob: {0}")]
    Proof(String),
}
