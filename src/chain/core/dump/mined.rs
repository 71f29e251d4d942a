//! Reads the mined transactions of a dump: their receipts and their traces.

use super::{
    DumpError,
    numbers::{number, optional_number},
    recorded::Trace,
    spool::{Place, Spool, damaged},
    traces,
};
use crate::{block::ReceiptRecord, l2::L2Receipt};
use alloy::{
    consensus::ReceiptEnvelope,
    eips::eip2718::{Decodable2718 as _, Encodable2718 as _},
    primitives::{Address, B256, Bytes},
};
use op_alloy_consensus::OpReceiptEnvelope;
use praline_types::parsed_json_bytes;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::value::RawValue;

/// The memory of a receipt as a tree of JSON values, bytes. One with 80,000 logs takes a third of
/// it.
const RECEIPT_BYTES_MAX: usize = 256 << 20;

/// An element of `transactions`.
#[derive(Deserialize)]
pub(super) struct MinedTransaction {
    info: TransactionInfo,
    #[serde(deserialize_with = "receipt")]
    receipt: DumpedReceipt,
    block_hash: B256,
    #[serde(default, deserialize_with = "optional_number")]
    block_number: Option<u64>,
    /// The fields that an L2 adds to the receipt; anvil has none.
    #[serde(default)]
    l2: Option<Box<L2Receipt>>,
}

#[derive(Deserialize)]
struct TransactionInfo {
    #[serde(deserialize_with = "number")]
    transaction_index: u64,
    #[serde(default)]
    transaction_hash: Option<B256>,
    from: Address,
    #[serde(default)]
    contract_address: Option<Address>,
    #[serde(deserialize_with = "number")]
    gas_used: u64,
    #[serde(default, deserialize_with = "traces::read")]
    traces: Option<Trace>,
    #[serde(default)]
    gas_by_kind: Option<[u64; 3]>,
}

struct DumpedReceipt {
    envelope: ReceiptEnvelope,
    deposit_nonce: Option<u64>,
}

/// What stays in memory of a mined transaction.
#[derive(Debug)]
pub(super) struct MinedOutline {
    pub(super) block_hash: B256,
    pub(super) block_number: Option<u64>,
    pub(super) index: u64,
    pub(super) has_trace: bool,
    /// Its [`MinedRecord`].
    pub(super) record: Place,
}

/// The rest of it, in the spool.
#[derive(Serialize, Deserialize)]
pub(super) struct MinedRecord {
    /// The hash by which the dump knows it.
    pub(super) hash: Option<B256>,
    pub(super) from: Address,
    /// The nonce of a deposit of the OP Stack, which anvil records only in the receipt.
    pub(super) deposit_nonce: Option<u64>,
    pub(super) trace: Option<Trace>,
    contract_address: Option<Address>,
    gas_used: u64,
    /// In the encoding of EIP-2718.
    receipt: Bytes,
    /// As JSON, because its fields are optional.
    l2: String,
}

impl MinedTransaction {
    pub(super) fn put_into(self, spool: &Spool) -> Result<MinedOutline, DumpError> {
        let info = self.info;
        let record = MinedRecord {
            hash: info.transaction_hash,
            from: info.from,
            deposit_nonce: self.receipt.deposit_nonce,
            trace: info.traces.map(|trace| Trace {
                gas_by_kind: info.gas_by_kind,
                ..trace
            }),
            contract_address: info.contract_address,
            gas_used: info.gas_used,
            receipt: self.receipt.envelope.encoded_2718().into(),
            l2: serde_json::to_string(&self.l2)?,
        };
        Ok(MinedOutline {
            block_hash: self.block_hash,
            block_number: self.block_number,
            index: info.transaction_index,
            has_trace: record.trace.is_some(),
            record: spool.put(&record)?,
        })
    }
}

impl MinedRecord {
    pub(super) fn receipt(&self, first_log_index: u64) -> Result<ReceiptRecord, DumpError> {
        Ok(ReceiptRecord {
            receipt: ReceiptEnvelope::decode_2718_exact(&self.receipt).map_err(damaged)?,
            gas_used: self.gas_used,
            contract_address: self.contract_address,
            first_log_index,
            l2: serde_json::from_str(&self.l2)?,
        })
    }
}

/// Parses a receipt. alloy first builds a tree of all its values, also of unknown fields.
fn receipt<'de, D: Deserializer<'de>>(deserializer: D) -> Result<DumpedReceipt, D::Error> {
    let text = Box::<RawValue>::deserialize(deserializer)?;
    if parsed_json_bytes(text.get().as_bytes()) > RECEIPT_BYTES_MAX {
        return Err(de::Error::custom("a receipt has too many values"));
    }
    let (envelope, deposit_nonce) = match serde_json::from_str(text.get()) {
        Ok(envelope) => (envelope, None),
        Err(error) => match serde_json::from_str(text.get()) {
            Ok(OpReceiptEnvelope::Deposit(deposit)) => {
                let plain = ReceiptEnvelope::Legacy(deposit.receipt.inner.into());
                (plain, deposit.receipt.deposit_nonce)
            }
            _ => return Err(de::Error::custom(error)),
        },
    };
    Ok(DumpedReceipt {
        envelope,
        deposit_nonce,
    })
}
