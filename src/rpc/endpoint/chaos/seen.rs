//! Reads the logs that an app has kept, and compares them with logs of the chain.

use super::ledger::Served;
use crate::protocol::params::{Argument, Fields, Input, Number};
use alloy::primitives::{B256, U64};
use serde::{Deserialize, Serialize};

/// A log in the format of viem, ethers or plain JSON-RPC, or some of its fields. Hex text is kept as text, because a
/// damaged value is a finding, not bad input.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Seen {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) block_number: Option<U64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) block_hash: Option<B256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) transaction_hash: Option<B256>,
    pub(super) log_index: U64,
    #[serde(skip_serializing_if = "Option::is_none")]
    transaction_index: Option<U64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    block_timestamp: Option<U64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topics: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    removed: Option<bool>,
}

impl Seen {
    /// Returns the fields that identify a served log.
    pub(super) fn of(log: &Served) -> Self {
        Self {
            block_number: Some(log.block_number),
            block_hash: Some(log.block_hash),
            transaction_hash: Some(log.transaction_hash),
            log_index: log.log_index,
            ..Self::default()
        }
    }

    /// Returns the hash by which the chain is asked for the log.
    pub(super) fn hash(&self) -> B256 {
        (self.transaction_hash.or(self.block_hash)).unwrap_or_default()
    }

    /// Returns whether `log` has the same value in each field that both have. An upstream node may lack some.
    pub(super) fn is(&self, log: &Self) -> bool {
        fn same<T: PartialEq>(one: Option<T>, other: Option<T>) -> bool {
            one.zip(other).is_none_or(|(one, other)| one == other)
        }
        fn same_hex(one: Option<&[String]>, other: Option<&[String]>) -> bool {
            one.zip(other).is_none_or(|(one, other)| {
                let mut pairs = one.iter().zip(other);
                one.len() == other.len()
                    && pairs.all(|(one, other)| one.eq_ignore_ascii_case(other))
            })
        }
        fn list(text: Option<&String>) -> Option<&[String]> {
            text.map(std::slice::from_ref)
        }
        self.log_index == log.log_index
            && same(self.block_number, log.block_number)
            && same(self.block_hash, log.block_hash)
            && same(self.transaction_hash, log.transaction_hash)
            && same(self.transaction_index, log.transaction_index)
            && same(self.block_timestamp, log.block_timestamp)
            && self.removed != Some(true)
            && same_hex(list(self.address.as_ref()), list(log.address.as_ref()))
            && same_hex(self.topics.as_deref(), log.topics.as_deref())
            && same_hex(list(self.data.as_ref()), list(log.data.as_ref()))
    }
}

impl Argument for Seen {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let number = |names: &[&str]| {
            let number = fields.get::<Number<u64>>(names)?;
            Ok::<_, String>(number.map(|number| U64::from(number.0)))
        };
        // An app may use these names for values of other types, such as decoded data.
        let text = |name: &str| fields.get::<String>(&[name]).ok().flatten();
        let topics = fields.raw(&["topics"]);
        let seen = Self {
            block_number: number(&["blockNumber"])?,
            block_hash: fields.get(&["blockHash"])?,
            transaction_hash: fields.get(&["transactionHash"])?,
            log_index: number(&["logIndex", "index"])?.ok_or("logIndex is missing")?,
            transaction_index: number(&["transactionIndex"]).ok().flatten(),
            block_timestamp: number(&["blockTimestamp"]).ok().flatten(),
            address: text("address"),
            topics: topics.and_then(|json| serde_json::from_str(json).ok()),
            data: text("data"),
            removed: fields.get(&["removed"]).ok().flatten(),
        };
        if seen.block_hash.is_none() && seen.transaction_hash.is_none() {
            return Err("a log needs a blockHash or a transactionHash".to_owned());
        }
        Ok(seen)
    }
}
