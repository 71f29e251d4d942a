//! Provides the cryptography of the precompiles.
//!
//! By default revm verifies KZG proofs (EIP-4844, address 0x0a) with the whole trusted setup. The first call computes
//! its tables, which takes seconds and 100 MB in the middle of a block. One proof needs only a single point of the
//! setup.

use revm::precompile::{
    Crypto, PrecompileHalt, install_crypto, kzg_point_evaluation::blst::verify_kzg_proof,
};
use std::sync::Once;

/// Verifies KZG proofs with a single point of the setup; all else is revm's own cryptography.
#[derive(Debug)]
struct BlstKzgVerifier;

impl Crypto for BlstKzgVerifier {
    fn verify_kzg_proof(
        &self,
        z: &[u8; 32],
        y: &[u8; 32],
        commitment: &[u8; 48],
        proof: &[u8; 48],
    ) -> Result<(), PrecompileHalt> {
        if verify_kzg_proof(commitment, z, y, proof) {
            Ok(())
        } else {
            Err(PrecompileHalt::BlobVerifyKzgProofFailed)
        }
    }
}

/// Installs [`BlstKzgVerifier`] for all EVMs of this process; further calls do nothing.
pub(super) fn install() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        if !install_crypto(BlstKzgVerifier) {
            tracing::warn!(
                "the first KZG proof will take seconds: revm's own cryptography is in use"
            );
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{evm::environment::strict_environment, spec::Hardfork, testing::spec};
    use alloy::{consensus::Header, primitives::hex};
    use revm::precompile::{crypto, kzg_point_evaluation};

    // The case `verify_kzg_proof_case_correct_proof_4_4` of c-kzg-4844's tests.
    const COMMITMENT: [u8; 48] = hex!(
        "8f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7"
    );
    const Z: [u8; 32] = hex!("73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000000");
    const Y: [u8; 32] = hex!("1522a4a7f34e1ea350ae07c29c96c7e79655aa926122e95fe69fcbd932ca49e9");
    const PROOF: [u8; 48] = hex!(
        "a62ad71d14c5719385c0686f1871430475bf3a00f0aa3f7b8dd99a9abc2160744faf0070725e00b60ad9a026a15b1a8c"
    );

    #[test]
    fn a_kzg_proof_is_checked_without_the_tables_of_the_whole_setup() {
        // Each run of the EVM needs an environment, whose creation must install the verifier.
        strict_environment(&spec(Hardfork::LATEST), 1, &Header::default());
        assert_eq!(format!("{:?}", crypto()), "BlstKzgVerifier");
        let mut input = kzg_point_evaluation::kzg_to_versioned_hash(&COMMITMENT).to_vec();
        for part in [&Z[..], &Y, &COMMITMENT, &PROOF] {
            input.extend_from_slice(part);
        }
        let output = kzg_point_evaluation::run(&input, 50_000).unwrap();
        assert_eq!(output.bytes[..], kzg_point_evaluation::RETURN_VALUE[..]);
        input[40] ^= 1;
        let wrong = kzg_point_evaluation::run(&input, 50_000).unwrap_err();
        assert_eq!(wrong, PrecompileHalt::BlobVerifyKzgProofFailed);
    }
}
