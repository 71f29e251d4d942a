//! Chains as JSON in anvil's format (`anvil_dumpState`, `--dump-state`).
//!
//! [`write()`] dumps a chain with its archive, and [`Dump::steps`] turns a dump into steps for [`super::load`]. Callers
//! handle files and compression.
//!
//! The format is the serialization of `SerializableState` in anvil 1.7.1. Older forms of transactions and numbers are
//! accepted, too. All nodes write the same bytes, because accounts, slots and blocks are sorted. One field is
//! added, which anvil ignores: `earliest_next_timestamp`, if a cheat has moved the time since the newest block.
//!
//! *Limits of the format.* A mined transaction has no call traces. An impersonated account's transaction has the hash
//! of its bytes here (EIP-2718), while anvil derives another one. After a load, both hashes identify the transaction.

mod bytecode;
mod read;
#[cfg(test)]
mod tests;
mod write;

use crate::store::StoreError;
use alloy::{
    consensus::{Header, ReceiptEnvelope},
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes, U256},
};
use praline_types::parsed_json_bytes;
use serde::{Deserialize, Deserializer, de};
use serde_json::{Value, value::RawValue};
use std::{collections::BTreeMap, io};

pub use write::write;

/// A dump that cannot be written or read.
#[derive(Debug, thiserror::Error)]
pub enum DumpError {
    /// The JSON is not a dump.
    #[error("the dump cannot be read: {0}")]
    Json(#[from] serde_json::Error),
    /// A part of the dump contradicts another one.
    #[error("the dump cannot be read: {0}")]
    Malformed(String),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The output cannot be written.
    #[error("the dump could not be written: {0}")]
    Write(#[from] io::Error),
    /// The chain was reverted during the dump.
    #[error("the chain was reverted during the dump; retry it")]
    Changed,
}

/// A parsed dump.
#[derive(Clone, Debug, Deserialize)]
pub struct Dump {
    #[serde(default)]
    block: Option<BlockEnv>,
    accounts: BTreeMap<Address, DumpedAccount>,
    #[serde(default, deserialize_with = "optional_number")]
    best_block_number: Option<u64>,
    #[serde(default, deserialize_with = "optional_number")]
    earliest_next_timestamp: Option<u64>,
    #[serde(default)]
    blocks: Vec<DumpedBlock>,
    #[serde(default)]
    transactions: Vec<MinedTransaction>,
    #[serde(default)]
    historical_states: Option<Vec<(B256, HistoricalState)>>,
}

/// The environment of the newest block, without the fields that a load does not need.
#[derive(Clone, Debug, Deserialize)]
struct BlockEnv {
    #[serde(default, deserialize_with = "optional_number")]
    number: Option<u64>,
    #[serde(default, alias = "coinbase")]
    beneficiary: Option<Address>,
    #[serde(default, deserialize_with = "optional_number")]
    gas_limit: Option<u64>,
    #[serde(default, deserialize_with = "optional_number")]
    timestamp: Option<u64>,
    #[serde(default, deserialize_with = "optional_number")]
    basefee: Option<u64>,
}

#[derive(Clone, Debug, Deserialize)]
struct DumpedAccount {
    #[serde(deserialize_with = "number")]
    nonce: u64,
    balance: U256,
    #[serde(default)]
    code: Bytes,
    #[serde(default)]
    storage: BTreeMap<U256, U256>,
}

#[derive(Clone, Debug, Deserialize)]
struct DumpedBlock {
    header: Header,
    /// Parsed one by one: a tree of JSON values takes many times its text.
    #[serde(default)]
    transactions: Vec<Box<RawValue>>,
    #[serde(default)]
    ommers: Vec<Header>,
    #[serde(default)]
    withdrawals: Option<Withdrawals>,
}

#[derive(Clone, Debug, Deserialize)]
struct MinedTransaction {
    info: TransactionInfo,
    #[serde(deserialize_with = "receipt")]
    receipt: ReceiptEnvelope,
    block_hash: B256,
}

#[derive(Clone, Debug, Deserialize)]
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
}

/// The whole state after a block.
#[derive(Clone, Debug, Default, Deserialize)]
struct HistoricalState {
    accounts: BTreeMap<Address, HistoricalAccount>,
    #[serde(default)]
    storage: BTreeMap<Address, BTreeMap<U256, U256>>,
}

#[derive(Clone, Debug, Deserialize)]
struct HistoricalAccount {
    balance: U256,
    #[serde(deserialize_with = "number")]
    nonce: u64,
    #[serde(default)]
    code: Option<Box<RawValue>>,
}

impl Dump {
    /// Reads a dump from JSON text.
    pub fn parse(json: &[u8]) -> Result<Self, DumpError> {
        Ok(serde_json::from_slice(json)?)
    }

    /// Reads a dump from a stream of JSON text.
    pub fn read(json: impl io::Read) -> Result<Self, DumpError> {
        Ok(serde_json::from_reader(json)?)
    }
}

/// The memory of a receipt as a tree of JSON values, bytes. One with 80,000 logs takes a third of it.
const RECEIPT_BYTES_MAX: usize = 256 << 20;

/// Parses a receipt. alloy first builds a tree of all its values, also of unknown fields.
fn receipt<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ReceiptEnvelope, D::Error> {
    let text = Box::<RawValue>::deserialize(deserializer)?;
    if parsed_json_bytes(text.get().as_bytes()) > RECEIPT_BYTES_MAX {
        return Err(de::Error::custom("a receipt has too many values"));
    }
    serde_json::from_str(text.get()).map_err(de::Error::custom)
}

/// The longest text of a number.
const NUMBER_BYTES_MAX: usize = 100;

/// Parses a number: a JSON number or hex text.
fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    optional_number(deserializer)?.ok_or_else(|| de::Error::custom("a number is missing"))
}

fn optional_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    let text = Option::<Box<RawValue>>::deserialize(deserializer)?;
    let Some(text) = text else { return Ok(None) };
    if text.get().len() > NUMBER_BYTES_MAX {
        return Err(de::Error::custom("a number is too long"));
    }
    let value: Value = serde_json::from_str(text.get()).map_err(de::Error::custom)?;
    if let Some(number) = value.as_u64() {
        return Ok(Some(number));
    }
    let wide: U256 = serde_json::from_value(value).map_err(de::Error::custom)?;
    u64::try_from(wide)
        .map(Some)
        .map_err(|_| de::Error::custom(format!("{wide} is too large a number")))
}
