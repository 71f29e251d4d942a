//! Checks that blobs belong to their transaction (EIP-4844, EIP-7594).
//!
//! The KZG functions are in [`super::kzg`]. A build without C libraries rejects blobs, because it cannot check them.

#[cfg(feature = "native-crypto")]
use super::kzg::{check_proofs, made_sidecar};
use super::{SignedTransaction, blob_error::BlobError};
#[cfg(not(feature = "native-crypto"))]
use alloy::eips::eip4844::Blob;
use alloy::{
    consensus::{BlobTransactionSidecarVariant, Transaction as _},
    eips::{eip4844::VERSIONED_HASH_VERSION_KZG, eip7594::CELLS_PER_EXT_BLOB},
    primitives::B256,
};

impl SignedTransaction {
    /// Checks that the blobs exist and match the transaction's versioned hashes, and their KZG proofs. The cheap checks
    /// come first, because a proof takes about a millisecond, and the first one loads the trusted setup. Returns `Ok`
    /// for other types.
    pub fn verify_blobs(&self) -> Result<(), BlobError> {
        let Some(hashes) = self.envelope.blob_versioned_hashes() else {
            return Ok(());
        };
        let sidecar = self.sidecar.as_deref().ok_or(BlobError::Missing)?;
        let want = hashes.len();
        let (proofs, proofs_wanted) = match sidecar {
            BlobTransactionSidecarVariant::Eip4844(sidecar) => (sidecar.proofs.len(), want),
            BlobTransactionSidecarVariant::Eip7594(sidecar) => {
                (sidecar.cell_proofs.len(), want * CELLS_PER_EXT_BLOB)
            }
        };
        let count = |what, have, want| {
            if have == want {
                Ok(())
            } else {
                Err(BlobError::Count { what, have, want })
            }
        };
        count("blobs", sidecar.blobs().len(), want)?;
        count("blob commitments", sidecar.commitments().len(), want)?;
        count("blob proofs", proofs, proofs_wanted)?;
        for (index, (have, computed)) in hashes.iter().zip(sidecar.versioned_hashes()).enumerate() {
            if *have != computed {
                return Err(BlobError::Hash {
                    index,
                    computed,
                    have: *have,
                });
            }
        }
        check_proofs(sidecar, hashes)
    }

    /// Returns the versioned hashes of the blobs in the sidecar.
    pub fn sidecar_hashes(&self) -> &[B256] {
        match self.sidecar {
            Some(_) => self.envelope.blob_versioned_hashes().unwrap_or_default(),
            None => &[],
        }
    }

    /// Returns whether all versioned hashes have the version of EIP-4844.
    pub fn has_known_blob_version(&self) -> bool {
        self.envelope.blob_versioned_hashes().is_none_or(|hashes| {
            hashes
                .iter()
                .all(|hash| hash[0] == VERSIONED_HASH_VERSION_KZG)
        })
    }
}

/// Completes the sidecar of an unsigned transaction with commitments and proofs, as cell proofs if `has_cells`
/// (EIP-7594). Missing parts are computed, and existing ones are checked. This takes tenths of a second per blob.
pub fn completed_sidecar(
    sidecar: BlobTransactionSidecarVariant,
    has_cells: bool,
) -> Result<BlobTransactionSidecarVariant, BlobError> {
    let has_proofs = match &sidecar {
        BlobTransactionSidecarVariant::Eip4844(sidecar) => !sidecar.proofs.is_empty(),
        BlobTransactionSidecarVariant::Eip7594(sidecar) => !sidecar.cell_proofs.is_empty(),
    };
    let given = sidecar.commitments().to_vec();
    if has_proofs && !given.is_empty() {
        let hashes: Vec<B256> = sidecar.versioned_hashes().collect();
        check_proofs(&sidecar, &hashes)?;
        if sidecar.is_eip7594() == has_cells {
            return Ok(sidecar);
        }
    }
    let made = made_sidecar(sidecar.into_blobs(), has_cells)?;
    if !given.is_empty() && made.commitments() != given {
        return Err(BlobError::Proof(
            "the commitments are not those of the blobs".into(),
        ));
    }
    Ok(made)
}

/// Returns `None`, because this build has no KZG library.
#[cfg(not(feature = "native-crypto"))]
pub fn pending_kzg_setup() -> Option<fn()> {
    None
}

#[cfg(not(feature = "native-crypto"))]
fn made_sidecar(_: Vec<Blob>, _: bool) -> Result<BlobTransactionSidecarVariant, BlobError> {
    Err(BlobError::Proof(
        "this build of praline cannot make KZG proofs".into(),
    ))
}

#[cfg(not(feature = "native-crypto"))]
fn check_proofs(_: &BlobTransactionSidecarVariant, _: &[B256]) -> Result<(), BlobError> {
    Err(BlobError::Proof(
        "this build of praline cannot check KZG proofs".into(),
    ))
}

#[cfg(not(feature = "native-crypto"))]
impl SignedTransaction {
    /// Fails, because this build has no KZG library.
    pub fn with_cell_proofs(self) -> Result<Self, BlobError> {
        Err(BlobError::Proof(
            "this build of praline cannot compute cell proofs".into(),
        ))
    }
}
