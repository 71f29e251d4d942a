//! Encodes a block in the form of Ethereum's network: RLP of header, transactions, ommers and withdrawals (Yellow Paper
//! 4.3 and appendix B, EIP-4895). Blobs are not part of it.

use super::BlockRecord;
use crate::transaction::SignedTransaction;
use alloy::{consensus::Header, eips::eip4895::Withdrawals};
use alloy_rlp::{Encodable as _, Header as RlpHeader};
use std::sync::Arc;

/// Encodes a block.
pub(crate) fn encode_block(
    header: &Header,
    transactions: &[Arc<SignedTransaction>],
    ommers: &[Header],
    withdrawals: Option<&Withdrawals>,
) -> Vec<u8> {
    let mut payload = Vec::new();
    header.encode(&mut payload);
    let mut list = Vec::new();
    for transaction in transactions {
        if transaction.is_deposit() {
            transaction.encode_2718().encode(&mut list);
        } else {
            transaction.envelope.encode(&mut list);
        }
    }
    let head = RlpHeader {
        list: true,
        payload_length: list.len(),
    };
    head.encode(&mut payload);
    payload.extend(list);
    alloy_rlp::encode_list(ommers, &mut payload);
    if let Some(withdrawals) = withdrawals {
        withdrawals.encode(&mut payload);
    }
    let mut out = Vec::with_capacity(payload.len() + 9);
    let header = RlpHeader {
        list: true,
        payload_length: payload.len(),
    };
    header.encode(&mut out);
    out.extend_from_slice(&payload);
    out
}

impl BlockRecord {
    /// Encodes the block as other clients exchange it.
    pub fn to_rlp(&self) -> Vec<u8> {
        encode_block(
            &self.header,
            &self.transactions,
            &self.ommers,
            self.withdrawals.as_ref(),
        )
    }
}
