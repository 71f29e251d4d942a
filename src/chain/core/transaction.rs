//! Signed transactions with their senders, which a cluster recovers only once.
//!
//! This module decodes transactions from clients (EIP-2718, and the network forms of EIP-4844 and EIP-7594) and
//! computes their properties. [`super::pool::validate`] checks them against a fork or a state, and [`fill`] turns
//! requests into transactions.
//!
//! *Invariant.* The envelope never contains blobs, because blocks, hashes and roots do not. They are in
//! [`SignedTransaction::sidecar`].

mod blob_error;
mod blobs;
mod codec;
pub mod fill;
#[cfg(feature = "native-crypto")]
mod kzg;
#[cfg(test)]
mod tests;

use alloy::{
    consensus::{
        BlobTransactionSidecarVariant, EthereumTxEnvelope, Signed, Transaction as _, TxEip4844,
        TxEip4844Variant, TxLegacy, Typed2718 as _,
        transaction::{RlpEcdsaDecodableTx as _, RlpEcdsaEncodableTx as _, SignerRecoverable as _},
    },
    eips::{
        eip2718::{Decodable2718 as _, Eip2718Error, Encodable2718 as _},
        eip4844::DATA_GAS_PER_BLOB,
        eip7594::Encodable7594 as _,
    },
    primitives::{Address, B256, Bytes, U256},
};
use std::sync::Arc;

pub use blob_error::BlobError;
pub use blobs::completed_sidecar;
#[cfg(not(feature = "native-crypto"))]
pub use blobs::pending_kzg_setup;
#[cfg(feature = "native-crypto")]
pub use kzg::pending_kzg_setup;

/// The canonical form of a transaction, as in a block: without a blob sidecar (EIP-2718, EIP-4844).
pub type Envelope = EthereumTxEnvelope<TxEip4844>;

/// The form in which clients send a transaction: with or without a blob sidecar.
type NetworkEnvelope = EthereumTxEnvelope<TxEip4844Variant<BlobTransactionSidecarVariant>>;

/// A transaction with its sender and its blobs.
///
/// The sender is stored, not derived, because an impersonated account has no signature. It is recovered when a client's
/// bytes are decoded. Members of a cluster accept it from each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedTransaction {
    /// The transaction, which caches its hash.
    pub envelope: Envelope,
    /// The account that pays for the transaction.
    pub sender: Address,
    /// The blobs of an EIP-4844 transaction that is not mined yet, with commitments and proofs.
    pub sidecar: Option<Arc<BlobTransactionSidecarVariant>>,
}

/// The reason for which bytes are not a transaction, in geth's words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionError {
    /// There are no bytes, or only a type without a body.
    #[error("typed transaction too short")]
    TooShort,
    /// The EIP-2718 type does not exist.
    #[error("transaction type not supported")]
    TypeNotSupported(u8),
    /// The encoding is not that of the type's EIP.
    #[error("rlp: {0}")]
    Rlp(alloy_rlp::Error),
    /// There are bytes after the transaction.
    #[error("rlp: input contains more than one value")]
    TrailingBytes,
    /// The encoding is not canonical, so the transaction would have another hash.
    #[error("rlp: non-canonical encoding")]
    NotCanonical,
    /// The signature has no public key (EIP-2, EIP-155).
    #[error("invalid sender: invalid transaction v, r, s values")]
    InvalidSignature,
}

impl SignedTransaction {
    /// Decodes a client's transaction (`eth_sendRawTransaction`) and recovers its sender, which takes some 30 µs with
    /// the C library. The form is EIP-2718. Type 3 has its sidecar as in EIP-4844 or EIP-7594, or none.
    pub fn decode_network(raw: &[u8]) -> Result<Self, TransactionError> {
        let mut rest = raw;
        let (envelope, sidecar) = match raw {
            [] | [0..0x80] => return Err(TransactionError::TooShort),
            [1..=4, ..] => {
                let network = NetworkEnvelope::decode_2718(&mut rest).map_err(from_eip_2718)?;
                split_sidecar(network)
            }
            [tx_type @ 0..0x80, ..] => {
                return Err(TransactionError::TypeNotSupported(*tx_type));
            }
            _ => {
                let signed = TxLegacy::rlp_decode_signed(&mut rest);
                (signed.map_err(TransactionError::Rlp)?.into(), None)
            }
        };
        if !rest.is_empty() {
            return Err(TransactionError::TrailingBytes);
        }
        // Other nodes receive the canonical encoding, which must have the same hash as the client's bytes.
        if sidecar.is_none() && envelope.encoded_2718() != raw {
            return Err(TransactionError::NotCanonical);
        }
        Self::recover(envelope, sidecar)
    }

    /// Recovers the sender of a signed transaction.
    pub fn recover(
        envelope: Envelope,
        sidecar: Option<BlobTransactionSidecarVariant>,
    ) -> Result<Self, TransactionError> {
        let sender = envelope
            .recover_signer()
            .map_err(|_| TransactionError::InvalidSignature)?;
        Ok(Self {
            envelope,
            sender,
            sidecar: sidecar.map(Arc::new),
        })
    }

    /// Recovers the sender of a mined transaction. The signature may have a high `s`, as on Frontier.
    pub fn recover_any(envelope: Envelope) -> Result<Self, TransactionError> {
        let sender = envelope
            .recover_signer_unchecked()
            .map_err(|_| TransactionError::InvalidSignature)?;
        Ok(Self {
            envelope,
            sender,
            sidecar: None,
        })
    }

    /// Returns the Keccak-256 of the canonical encoding.
    pub fn hash(&self) -> &B256 {
        self.envelope.hash()
    }

    /// Returns the sender's nonce.
    pub fn nonce(&self) -> u64 {
        self.envelope.nonce()
    }

    /// Returns the highest price of a unit of gas, wei: `maxFeePerGas`, or the gas price of older types.
    pub fn fee_cap(&self) -> u128 {
        self.envelope.max_fee_per_gas()
    }

    /// Returns the highest tip for a unit of gas, wei: `maxPriorityFeePerGas`, or the gas price of older types.
    pub fn tip_cap(&self) -> u128 {
        self.envelope.priority_fee_or_price()
    }

    /// Returns the tip for a unit of gas at `base_fee` (EIP-1559); `None` if the fee cap is below it.
    pub fn effective_tip(&self, base_fee: u64) -> Option<u128> {
        // A deposit has paid on L1, and comes first.
        if self.is_deposit() {
            return Some(u128::MAX);
        }
        self.envelope.effective_tip_per_gas(base_fee)
    }

    /// Returns whether the transaction carries blobs (EIP-4844).
    pub fn is_blob(&self) -> bool {
        self.envelope.is_eip4844()
    }

    /// Returns the highest possible cost, wei: gas at the fee cap, value, and blob gas at its fee cap. It saturates.
    pub fn max_cost(&self) -> U256 {
        // A deposit without funds is mined, and fails.
        if self.is_deposit() {
            return U256::ZERO;
        }
        let gas = U256::from(self.envelope.gas_limit()) * U256::from(self.fee_cap());
        let blob_count = self
            .envelope
            .blob_versioned_hashes()
            .map_or(0, <[B256]>::len);
        let blobs = U256::from(blob_count)
            * U256::from(DATA_GAS_PER_BLOB)
            * U256::from(self.envelope.max_fee_per_blob_gas().unwrap_or_default());
        gas.saturating_add(blobs)
            .saturating_add(self.envelope.value())
    }

    /// Returns the size in a pool: the bytes of the canonical encoding and of the blobs.
    pub fn size(&self) -> usize {
        let blobs = self
            .sidecar
            .as_ref()
            .map_or(0, |sidecar| sidecar.encode_7594_len());
        self.envelope.encode_2718_len() + blobs
    }

    /// Returns the canonical encoding (EIP-2718), which has no blobs.
    pub fn encode_2718(&self) -> Bytes {
        match self.deposit() {
            Some(deposit) => deposit.encoded_2718().into(),
            None => self.envelope.encoded_2718().into(),
        }
    }

    /// Returns the encoding with blobs that [`SignedTransaction::decode_network`] reads.
    pub fn network_encoding(&self) -> Bytes {
        let (Envelope::Eip4844(signed), Some(sidecar)) = (&self.envelope, &self.sidecar) else {
            return self.encode_2718();
        };
        // EIP-4844: 0x03 ‖ rlp([transaction, (version,) blobs, commitments, proofs]).
        let body_length = signed
            .tx()
            .rlp_encoded_length_with_signature(signed.signature());
        let payload_length = body_length + sidecar.encode_7594_len();
        let mut out = Vec::with_capacity(payload_length + 10);
        out.push(signed.tx().ty());
        alloy_rlp::Header {
            list: true,
            payload_length,
        }
        .encode(&mut out);
        signed.tx().rlp_encode_signed(signed.signature(), &mut out);
        sidecar.encode_7594(&mut out);
        out.into()
    }
}

fn from_eip_2718(error: Eip2718Error) -> TransactionError {
    match error {
        Eip2718Error::UnexpectedType(tx_type) => TransactionError::TypeNotSupported(tx_type),
        Eip2718Error::RlpError(error) => TransactionError::Rlp(error),
        other => TransactionError::Rlp(other.into()),
    }
}

/// Splits the blobs off a transaction.
fn split_sidecar(envelope: NetworkEnvelope) -> (Envelope, Option<BlobTransactionSidecarVariant>) {
    match envelope {
        NetworkEnvelope::Legacy(signed) => (signed.into(), None),
        NetworkEnvelope::Eip2930(signed) => (signed.into(), None),
        NetworkEnvelope::Eip1559(signed) => (signed.into(), None),
        NetworkEnvelope::Eip7702(signed) => (signed.into(), None),
        NetworkEnvelope::Eip4844(signed) => {
            let (variant, signature, _) = signed.into_parts();
            let (transaction, sidecar) = match variant {
                TxEip4844Variant::TxEip4844(transaction) => (transaction, None),
                TxEip4844Variant::TxEip4844WithSidecar(with) => {
                    let (transaction, sidecar) = with.into_parts();
                    (transaction, Some(sidecar))
                }
            };
            // The hash does not cover the blobs, so it is computed again.
            (Signed::new_unhashed(transaction, signature).into(), sidecar)
        }
    }
}
