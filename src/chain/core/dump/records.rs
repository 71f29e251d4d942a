//! Blocks and mined transactions in the form that a dump writes.

use super::{
    DumpError,
    json::{Out, data, field},
    traces,
};
use crate::{
    block::{BlockRecord, EmptyRange, ReceiptRecord},
    dump::recorded::Trace,
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{Header, Transaction as _},
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes, U256, keccak256},
};
use serde::Serialize;
use std::io::Write as _;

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
pub(super) struct Mined<'a> {
    block: &'a BlockRecord,
    index: usize,
    transaction: &'a SignedTransaction,
    record: &'a ReceiptRecord,
    trace: Option<Trace>,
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
            block,
            index,
            transaction,
            record,
            trace,
        })
    }

    pub(super) fn write(&self, out: &mut Out<'_>) -> Result<(), DumpError> {
        out.write_all(br#"{"info":"#)?;
        self.write_info(out)?;
        field(r#","receipt":"#, &self.record.receipt, out)?;
        data(r#","block_hash":"#, &self.block.hash[..], out)?;
        field(r#","block_number":"#, &self.block.header.number, out)?;
        if let Some(l2) = &self.record.l2 {
            field(r#","l2":"#, l2, out)?;
        }
        Ok(out.write_all(b"}")?)
    }

    fn write_info(&self, out: &mut Out<'_>) -> Result<(), DumpError> {
        let (transaction, record, trace) = (self.transaction, self.record, self.trace.as_ref());
        data(r#"{"transaction_hash":"#, &anvil_hash(transaction)[..], out)?;
        field(r#","transaction_index":"#, &self.index, out)?;
        field(r#","from":"#, &transaction.sender, out)?;
        field(r#","to":"#, &transaction.envelope.to(), out)?;
        field(r#","contract_address":"#, &record.contract_address, out)?;
        out.write_all(br#","traces":["#)?;
        if let Some(trace) = trace {
            let input = transaction.envelope.input();
            traces::write(trace, input, record.receipt.logs(), out)?;
        }
        let top = trace.and_then(|trace| trace.calls.first());
        let exit = match top {
            Some(top) => &top.status,
            None if record.receipt.status() => "Stop",
            None => "Revert",
        };
        field(r#"],"exit":"#, &exit, out)?;
        field(r#","out":"#, &top.map(|top| &top.output), out)?;
        field(r#","nonce":"#, &transaction.nonce(), out)?;
        field(r#","gas_used":"#, &record.gas_used, out)?;
        if let Some(gas) = trace.and_then(|trace| trace.gas_by_kind) {
            field(r#","gas_by_kind":"#, &gas, out)?;
        }
        Ok(out.write_all(b"}")?)
    }
}

/// Returns whether the sender was impersonated. The signature's `r` then contains the sender.
fn impersonated(transaction: &SignedTransaction) -> bool {
    let signature = transaction.envelope.signature();
    let unsigned = signature.s() == U256::from(1) || signature.s().is_zero();
    unsigned && signature.r() <= crate::accounts::impersonation_mark(transaction.sender)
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
