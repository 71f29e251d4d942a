//! Blocks and mined transactions in the form that a dump writes.

use super::traces::{Node, nodes};
use crate::{
    block::{BlockRecord, EmptyRange, ReceiptRecord},
    evm::trace::recorded::Trace,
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
    traces: Vec<Node>,
    exit: String,
    out: Option<Bytes>,
    nonce: u64,
    gas_used: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    gas_by_kind: Option<[u64; 3]>,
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
    /// Returns the transactions of a block. `traces` has an element for each of them.
    pub(super) fn all_of(
        block: &'a BlockRecord,
        traces: Vec<Option<Trace>>,
    ) -> impl Iterator<Item = Self> {
        let executed = block.transactions.iter().zip(&block.receipts);
        let traced = executed.zip(traces).enumerate();
        traced.map(move |(index, ((transaction, record), trace))| Self {
            info: Info::new(index, transaction, record, trace),
            receipt: &record.receipt,
            block_hash: block.hash,
            block_number: block.header.number,
            l2: record.l2.as_deref(),
        })
    }
}

impl Info {
    fn new(
        transaction_index: usize,
        transaction: &SignedTransaction,
        record: &ReceiptRecord,
        trace: Option<Trace>,
    ) -> Self {
        let top = trace.as_ref().and_then(|trace| trace.calls.first());
        let by_receipt = if record.receipt.status() {
            "Stop"
        } else {
            "Revert"
        };
        let (input, logs) = (transaction.envelope.input(), record.receipt.logs());
        Self {
            transaction_hash: anvil_hash(transaction),
            transaction_index,
            from: transaction.sender,
            to: transaction.envelope.to(),
            contract_address: record.contract_address,
            exit: top.map_or(by_receipt, |top| top.status.as_str()).to_owned(),
            out: top.map(|top| top.output.clone()),
            nonce: transaction.nonce(),
            gas_used: record.gas_used,
            gas_by_kind: trace.as_ref().and_then(|trace| trace.gas_by_kind),
            traces: trace.map_or_else(Vec::new, |trace| nodes(trace, input, logs)),
        }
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
