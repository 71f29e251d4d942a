//! Encodes transactions for the disk and the replicated log.
//!
//! The form is RLP: `[sender, transaction, sidecar?]`. The transaction is a byte string in its EIP-2718 form without
//! blobs. An optional sidecar follows as in EIP-4844 and EIP-7594. Unlike Ethereum's network format, this one contains
//! the sender, so no node has to recover it again.

use super::{Envelope, SignedTransaction};
use alloy::{
    consensus::BlobTransactionSidecarVariant,
    eips::eip2718::{Decodable2718, Encodable2718},
    primitives::{Address, Bytes},
};
use alloy_rlp::{BufMut, Decodable, Encodable, Error, Header};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::sync::Arc;

impl SignedTransaction {
    /// Encodes the transaction with its blobs.
    pub fn to_bytes(&self) -> Vec<u8> {
        alloy_rlp::encode(self)
    }

    /// Decodes a transaction, which must be the only content of the bytes. The sender is not verified.
    pub fn from_bytes(bytes: &[u8]) -> alloy_rlp::Result<Self> {
        alloy_rlp::decode_exact(bytes)
    }

    fn transaction_header(&self) -> Header {
        Header {
            list: false,
            payload_length: self.envelope.encode_2718_len(),
        }
    }

    fn list_header(&self) -> Header {
        let payload_length = self.sender.length()
            + self.transaction_header().length_with_payload()
            + self.sidecar.as_ref().map_or(0, Encodable::length);
        Header {
            list: true,
            payload_length,
        }
    }
}

impl Encodable for SignedTransaction {
    fn encode(&self, out: &mut dyn BufMut) {
        self.list_header().encode(out);
        self.sender.encode(out);
        self.transaction_header().encode(out);
        self.envelope.encode_2718(out);
        if let Some(sidecar) = &self.sidecar {
            sidecar.encode(out);
        }
    }

    fn length(&self) -> usize {
        self.list_header().length_with_payload()
    }
}

impl Decodable for SignedTransaction {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let mut fields = Header::decode_bytes(buf, true)?;
        let sender = Address::decode(&mut fields)?;
        let mut transaction = Header::decode_bytes(&mut fields, false)?;
        let envelope = Envelope::decode_2718(&mut transaction)
            .map_err(|_| Error::Custom("not an EIP-2718 transaction"))?;
        let sidecar = if fields.is_empty() {
            None
        } else {
            Some(Arc::new(BlobTransactionSidecarVariant::decode(
                &mut fields,
            )?))
        };
        if !transaction.is_empty() || !fields.is_empty() {
            return Err(Error::UnexpectedLength);
        }
        let decoded = Self {
            envelope,
            sender,
            sidecar,
        };
        Ok(decoded.with_own_hash())
    }
}

/// In serde's formats a transaction is a byte string of its RLP.
impl Serialize for SignedTransaction {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Bytes::from(self.to_bytes()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SignedTransaction {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = Bytes::deserialize(deserializer)?;
        Self::from_bytes(&bytes).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests;
