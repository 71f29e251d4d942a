//! Writes receipts.
//!
//! Only a receipt's logs have `blockTimestamp`, not the receipt itself, because the execution-apis tests compare all
//! fields. `--like anvil` adds it.

use super::{
    json::{Json, List, Object},
    l2,
    log::{LogPlace, log},
};
use alloy::{
    consensus::{Eip658Value, ReceiptEnvelope, Transaction as _, TxReceipt as _},
    eips::eip7840::BlobParams,
};
use praline_chain::{
    block::{BlockRecord, ReceiptRecord},
    l2::L2Rules,
    spec::ChainSpec,
};

/// The rules of a block on which the prices in its receipts depend.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pricing {
    pub(super) blobs: Option<BlobParams>,
    pub(super) l2: L2Rules,
    /// Whether each receipt has the block's time and its price of blob gas.
    pub(super) is_extended: bool,
}

impl Pricing {
    pub(crate) fn of(spec: &ChainSpec, block: &BlockRecord) -> Self {
        Self {
            blobs: spec.rules(&block.header).blobs,
            l2: spec.forks.l2(),
            is_extended: false,
        }
    }

    /// Sets whether each receipt has `blockTimestamp` and `blobGasPrice`.
    pub(crate) fn extended(self, is_extended: bool) -> Self {
        Self {
            is_extended,
            ..self
        }
    }
}

/// Estimates the JSON size of receipts from their logs.
pub(crate) fn receipts_bytes(receipts: &[ReceiptRecord]) -> usize {
    let logs = receipts.iter().flat_map(|record| record.receipt.logs());
    let sizes = logs.map(|log| 400 + 70 * log.topics().len() + 2 * log.data.data.len());
    sizes.sum()
}

/// Writes the receipt of the transaction at `index`; `null` if there is none.
pub(crate) fn receipt(block: &BlockRecord, index: usize, pricing: Pricing) -> Json {
    Json::build(|out| write_receipt(out, block, index, pricing))
}

/// Writes the receipts of a block.
pub(crate) fn receipts(block: &BlockRecord, pricing: Pricing) -> Json {
    Json::build(|out| {
        List::write(out, |list| {
            for index in 0..block.receipts.len() {
                write_receipt(list.next(), block, index, pricing);
            }
        });
    })
}

/// Appends a receipt without its logs and with the block's time (Otterscan).
pub(crate) fn slim_receipt(out: &mut Vec<u8>, block: &BlockRecord, index: usize, pricing: Pricing) {
    write_with(out, block, index, pricing, Logs::Left);
}

/// Whether logs are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Logs {
    Shown,
    /// The logs are replaced with `null`, and the block's time is added.
    Left,
}

fn write_receipt(out: &mut Vec<u8>, block: &BlockRecord, index: usize, pricing: Pricing) {
    write_with(out, block, index, pricing, Logs::Shown);
}

fn write_with(out: &mut Vec<u8>, block: &BlockRecord, index: usize, pricing: Pricing, logs: Logs) {
    let (Some(record), Some(tx)) = (block.receipts.get(index), block.transactions.get(index))
    else {
        out.extend_from_slice(b"null");
        return;
    };
    let envelope = &tx.envelope;
    let header = &block.header;
    Object::write(out, |o| {
        o.data("transactionHash", envelope.hash());
        o.quantity("transactionIndex", index);
        o.data("blockHash", block.hash);
        o.quantity("blockNumber", header.number);
        o.data("from", tx.sender);
        o.data_or_null("to", envelope.to());
        o.quantity("type", u64::from(tx.type_byte()));
        status(o, &record.receipt);
        o.quantity("cumulativeGasUsed", record.receipt.cumulative_gas_used());
        o.quantity("gasUsed", record.gas_used);
        o.quantity(
            "effectiveGasPrice",
            pricing.l2.gas_price(envelope, header.base_fee_per_gas),
        );
        o.data_or_null("contractAddress", record.contract_address);
        match logs {
            Logs::Shown => logs_fields(o, block, index, record),
            Logs::Left => {
                o.null("logsBloom");
                o.null("logs");
                o.quantity("timestamp", header.timestamp);
            }
        }
        l2::receipt_fields(o, tx, record, pricing.l2);
        o.quantity_if("blobGasUsed", envelope.blob_gas_used());
        if (pricing.is_extended || envelope.blob_gas_used().is_some())
            && let (Some(params), Some(excess)) = (pricing.blobs, header.excess_blob_gas)
        {
            o.quantity("blobGasPrice", params.calc_blob_fee(excess));
        }
        if pricing.is_extended {
            // anvil writes a number, not a quantity.
            o.number("blockTimestamp", header.timestamp);
        }
    });
}

fn logs_fields(o: &mut Object<'_>, block: &BlockRecord, index: usize, record: &ReceiptRecord) {
    o.data("logsBloom", record.receipt.logs_bloom());
    o.list("logs", |list| {
        let mut place = LogPlace {
            block,
            transaction_hash: block.transactions[index].envelope.hash(),
            transaction_index: index,
            log_index: record.first_log_index,
            removed: false,
        };
        for entry in record.receipt.logs() {
            log(list.next(), entry, &place);
            place.log_index += 1;
        }
    });
}

/// Adds EIP-658's status, or the earlier state root.
fn status(o: &mut Object<'_>, receipt: &ReceiptEnvelope) {
    match receipt.status_or_post_state() {
        Eip658Value::Eip658(success) => o.quantity("status", u64::from(success)),
        Eip658Value::PostState(root) => o.data("root", root),
    }
}
