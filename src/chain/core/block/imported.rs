//! Imported blocks: decoded from bytes, and with the senders of their transactions.

use super::encode_block;
use crate::{
    transaction::{Envelope, SignedTransaction, TransactionError},
    wire,
};
use alloy::{
    consensus::{Block, Header, Transaction},
    eips::eip4895::Withdrawals,
};
use alloy_rlp::Decodable as _;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Bytes that cannot be decoded as a block.
#[derive(Debug, thiserror::Error)]
pub enum DecodeError {
    /// The RLP is invalid.
    #[error("the bytes are not an RLP block: {0}")]
    Rlp(#[from] alloy_rlp::Error),
    /// A transaction has no valid signature.
    #[error("transaction {index} of block {number}: {source}")]
    Transaction {
        /// The block's number.
        number: u64,
        /// The transaction's index.
        index: usize,
        /// The reason.
        source: TransactionError,
    },
}

/// An imported block with the senders of its transactions.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("ImportedBlock({})", header.number)]
pub struct ImportedBlock {
    /// The header.
    #[serde(with = "wire::rlp")]
    pub header: Header,
    /// The transactions with their senders.
    pub transactions: Vec<Arc<SignedTransaction>>,
    /// Ommers; none after the merge.
    #[serde(with = "wire::rlp")]
    pub ommers: Vec<Header>,
    /// The withdrawals, from Shanghai on.
    #[serde(with = "wire::optional_rlp")]
    pub withdrawals: Option<Withdrawals>,
}

/// A decoded block before its senders are recovered.
#[derive(Clone, Debug)]
pub struct RawBlock(Block<Envelope>);

impl RawBlock {
    /// Decodes one block from the front of `bytes`.
    pub fn decode(bytes: &mut &[u8]) -> Result<Self, DecodeError> {
        Ok(Self(Block::decode(bytes)?))
    }

    /// Returns the header.
    pub fn header(&self) -> &Header {
        &self.0.header
    }

    /// Returns the gas that the block used according to its header.
    pub fn gas_used(&self) -> u64 {
        self.0.header.gas_used
    }

    /// Returns the highest gas limit of its transactions; 0 without any.
    pub fn highest_transaction_gas(&self) -> u64 {
        let limits = self.0.body.transactions.iter().map(Transaction::gas_limit);
        limits.max().unwrap_or_default()
    }

    /// Recovers the senders. This is the expensive part, and blocks are independent of each other.
    pub fn recover(self) -> Result<ImportedBlock, DecodeError> {
        let Block { header, body } = self.0;
        let number = header.number;
        let transactions = body.transactions.into_iter().enumerate();
        let transactions = transactions.map(|(index, envelope)| {
            SignedTransaction::recover_any(envelope)
                .map(Arc::new)
                .map_err(|source| DecodeError::Transaction {
                    number,
                    index,
                    source,
                })
        });
        Ok(ImportedBlock {
            transactions: transactions.collect::<Result<_, _>>()?,
            ommers: body.ommers,
            withdrawals: body.withdrawals,
            header,
        })
    }
}

impl ImportedBlock {
    /// Encodes the block as other clients exchange it.
    pub fn to_rlp(&self) -> Vec<u8> {
        let withdrawals = self.withdrawals.as_ref();
        encode_block(&self.header, &self.transactions, &self.ommers, withdrawals)
    }
}
