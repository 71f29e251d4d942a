//! Computes and checks KZG proofs of blobs with the C library.

use super::{SignedTransaction, blob_error::BlobError};
use alloy::{
    consensus::{
        BlobTransactionSidecar, BlobTransactionSidecarEip7594, BlobTransactionSidecarVariant,
    },
    eips::eip4844::{Blob, BlobTransactionValidationError, c_kzg},
    primitives::B256,
};
use std::sync::{Arc, OnceLock};

/// The level of precomputation in the KZG setup. It would only speed up the computation of cell proofs, which is rare,
/// and take 96 MiB.
const KZG_PRECOMPUTE: u64 = 0;

static SETTINGS: OnceLock<&'static c_kzg::KzgSettings> = OnceLock::new();

fn settings() -> &'static c_kzg::KzgSettings {
    SETTINGS.get_or_init(|| c_kzg::ethereum_kzg_settings(KZG_PRECOMPUTE))
}

/// Returns the work that loads the trusted setup, unless this process has done it. It takes seconds.
pub fn pending_kzg_setup() -> Option<fn()> {
    let load: fn() = || {
        settings();
    };
    SETTINGS.get().is_none().then_some(load)
}

/// Checks the proofs against the versioned hashes. The first call loads the trusted setup.
pub(super) fn check_proofs(
    sidecar: &BlobTransactionSidecarVariant,
    hashes: &[B256],
) -> Result<(), BlobError> {
    let settings = settings();
    sidecar.validate(hashes, settings).map_err(|error| {
        BlobError::Proof(match error {
            BlobTransactionValidationError::InvalidProof => "kzg proof does not match".into(),
            other => other.to_string(),
        })
    })
}

/// Computes commitments and proofs for blobs.
pub(super) fn made_sidecar(
    blobs: Vec<Blob>,
    has_cells: bool,
) -> Result<BlobTransactionSidecarVariant, BlobError> {
    let settings = settings();
    let made = if has_cells {
        BlobTransactionSidecarEip7594::try_from_blobs_with_settings(blobs, settings)
            .map(BlobTransactionSidecarVariant::Eip7594)
    } else {
        BlobTransactionSidecar::try_from_blobs_with_settings(blobs, settings)
            .map(BlobTransactionSidecarVariant::Eip4844)
    };
    made.map_err(|error| BlobError::Proof(error.to_string()))
}

impl SignedTransaction {
    /// Converts a sidecar with one proof per blob to cell proofs (EIP-7594), after checking the old proofs.
    pub fn with_cell_proofs(mut self) -> Result<Self, BlobError> {
        self.verify_blobs()?;
        if let Some(sidecar) = self.sidecar.take() {
            let settings = settings();
            let converted =
                Arc::unwrap_or_clone(sidecar).try_convert_into_eip7594_with_settings(settings);
            let converted = converted.map_err(|error| BlobError::Proof(error.to_string()))?;
            self.sidecar = Some(Arc::new(converted));
        }
        Ok(self)
    }
}
