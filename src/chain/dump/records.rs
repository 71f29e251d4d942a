//! Blocks and mined transactions in the form that a dump writes.

use crate::{
    block::{BlockRecord, EmptyRange},
    l2::L2Receipt,
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{Header, ReceiptEnvelope, Transaction as _},
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes, U256, keccak256},
};
use serde::Serialize;

/// An element of `blocks`.
#[derive(Serialize)]
pub(super) struct Block<'a> {
    header: &'a Header,
    hash: B256,
    transactions: Vec<Sent<'a>>,
    ommers: &'a [Header],
    withdrawals: Option<&'a Withdrawals>,
    #[serde(skip_serializing_if = "Option::is_none")]
    access_list: Option<&'a Bytes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    range: Option<EmptyRange>,
}

#[derive(Serialize)]
struct Sent<'a> {
    transaction: &'a Envelope,
    impersonated_sender: Option<Address>,
}

/// An element of `transactions`.
#[derive(Serialize)]
pub(super) struct Mined<'a> {
    info: Info,
    receipt: &'a ReceiptEnvelope,
    block_hash: B256,
    block_number: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    l2: Option<&'a L2Receipt>,
}

#[derive(Serialize)]
struct Info {
    transaction_hash: B256,
    transaction_index: usize,
    from: Address,
    to: Option<Address>,
    contract_address: Option<Address>,
    traces: [(); 0],
    exit: &'static str,
    out: Option<()>,
    nonce: u64,
    gas_used: u64,
}

impl<'a> Block<'a> {
    pub(super) fn of(block: &'a BlockRecord) -> Self {
        let transactions = block.transactions.iter().map(|transaction| Sent {
            transaction: &transaction.envelope,
            impersonated_sender: impersonated(transaction).then_some(transaction.sender),
        });
        Self {
            header: &block.header,
            hash: block.hash,
            transactions: transactions.collect(),
            ommers: &block.ommers,
            withdrawals: block.withdrawals.as_ref().filter(|list| !list.is_empty()),
            access_list: block.access_list.as_ref(),
            range: block.range,
        }
    }
}

impl<'a> Mined<'a> {
    pub(super) fn all_of(block: &'a BlockRecord) -> impl Iterator<Item = Self> {
        let executed = block.transactions.iter().zip(&block.receipts).enumerate();
        executed.map(move |(transaction_index, (transaction, record))| Self {
            info: Info {
                transaction_hash: anvil_hash(transaction),
                transaction_index,
                from: transaction.sender,
                to: transaction.envelope.to(),
                contract_address: record.contract_address,
                traces: [],
                exit: if record.receipt.status() {
                    "Stop"
                } else {
                    "Revert"
                },
                out: None,
                nonce: transaction.nonce(),
                gas_used: record.gas_used,
            },
            receipt: &record.receipt,
            block_hash: block.hash,
            block_number: block.header.number,
            l2: record.l2.as_deref(),
        })
    }
}

/// Returns whether the sender was impersonated. The signature's `r` then contains the sender.
fn impersonated(transaction: &SignedTransaction) -> bool {
    let signature = transaction.envelope.signature();
    let unsigned = signature.s() == U256::from(1) || signature.s().is_zero();
    unsigned && signature.r() <= U256::from_be_slice(transaction.sender.as_slice())
}

/// Returns anvil's hash of a transaction. For an impersonated account, anvil also hashes the sender, because equal
/// transactions of two senders have the same bytes there.
pub(super) fn anvil_hash(transaction: &SignedTransaction) -> B256 {
    if !impersonated(transaction) {
        return *transaction.hash();
    }
    let mut bytes = alloy_rlp::encode(&transaction.envelope);
    bytes.extend_from_slice(transaction.sender.as_slice());
    keccak256(bytes)
}
