//! Implements `anvil_impersonateSignature`: for impersonated signatures the precompile `ecrecover` (Yellow Paper,
//! appendix E.1) returns the address that a cheat set.
//!
//! The gas cost does not change. An authorization (EIP-7702) with such a signature belongs to the impersonated account,
//! too.

use alloy::{
    eips::eip7702::{RecoveredAuthority, RecoveredAuthorization, SignedAuthorization},
    primitives::{Address, B256, Bytes},
};
use alloy_evm::precompiles::{DynPrecompile, Precompile as _, PrecompileInput, PrecompilesMap};
use revm::{context::TxEnv, context_interface::either::Either, precompile::PrecompileOutput};

/// The impersonated signatures (r, s, v; 65 bytes, v as 27 or 28), each with the address that `ecrecover` returns.
///
/// Keys with `AUTHORIZATION_MAGIC` in front apply to authorizations; release 9bdc5ad made no such entries.
pub type Signatures = imbl::OrdMap<Bytes, Address>;

/// The byte before an authorization in its signing hash (EIP-7702).
const AUTHORIZATION_MAGIC: u8 = 5;
/// The address of the precompile.
const ECRECOVER: Address = Address::with_last_byte(1);
/// The gas cost of the precompile.
const GAS: u64 = 3000;

/// Returns a signature in the form of the keys of [`Signatures`]: v is 27 or 28, as in the precompile's input.
pub(crate) fn normalized(signature: &[u8]) -> Bytes {
    let mut signature = signature.to_vec();
    if let Some(v) = signature.get_mut(64)
        && *v < 27
    {
        *v += 27;
    }
    signature.into()
}

/// Returns the key in [`Signatures`] for the signature of an authorization.
pub(crate) fn of_authorization(signature: &[u8]) -> Bytes {
    [&[AUTHORIZATION_MAGIC], &normalized(signature)[..]]
        .concat()
        .into()
}

/// Sets the impersonated accounts as authorities of the authorizations with impersonated signatures. `signed`: the
/// transaction's authorizations as they were signed.
pub fn impersonate_authorities(
    transaction: &mut TxEnv,
    signed: Option<&[SignedAuthorization]>,
    signatures: &Signatures,
) {
    if signatures.is_empty() {
        return;
    }
    let authorizations = transaction.authorization_list.iter_mut();
    for (authorization, signed) in authorizations.zip(signed.unwrap_or_default()) {
        if let Some(authority) = signatures.get(&of_authorization(&signature_of(signed))) {
            let authority = RecoveredAuthority::Valid(*authority);
            let recovered =
                RecoveredAuthorization::new_unchecked(signed.inner().clone(), authority);
            *authorization = Either::Right(recovered);
        }
    }
}

fn signature_of(signed: &SignedAuthorization) -> Vec<u8> {
    let (r, s) = (
        signed.r().to_be_bytes::<32>(),
        signed.s().to_be_bytes::<32>(),
    );
    [&r[..], &s[..], &[signed.y_parity()]].concat()
}

/// Wraps the precompile if there are impersonated signatures.
pub fn impersonate(precompiles: &mut PrecompilesMap, signatures: &Signatures) {
    if signatures.is_empty() {
        return;
    }
    let signatures = signatures.clone();
    precompiles.map_precompile(&ECRECOVER, move |real| {
        let id = real.precompile_id().clone();
        DynPrecompile::new(id, move |input: PrecompileInput<'_>| {
            match signer(input.data, &signatures) {
                Some(signer) if input.gas >= GAS => {
                    let word = B256::left_padding_from(signer.as_slice());
                    Ok(PrecompileOutput::new(GAS, word.into(), input.reservoir))
                }
                _ => real.call(input),
            }
        })
    });
}

/// Looks up the signature in the input: hash, v, r and s, 32 bytes each, padded with zeros.
fn signer(input: &[u8], signatures: &Signatures) -> Option<Address> {
    let mut padded = [0; 128];
    let length = input.len().min(128);
    padded[..length].copy_from_slice(&input[..length]);
    if padded[32..63].iter().any(|byte| *byte != 0) {
        return None;
    }
    let mut signature = [0; 65];
    signature[..64].copy_from_slice(&padded[64..]);
    signature[64] = padded[63];
    signatures.get(&Bytes::copy_from_slice(&signature)).copied()
}
