//! Decides whether a fallback holds the blocks on which its answer depends.
//!
//! A pruned node leaves logs out of a list, and returns `null` for old transactions, without any
//! error. Nodes drop their oldest blocks first, so one that serves the receipts of a block has all
//! later ones too. An empty block proves nothing, so the proof uses a *witness*: a block with a
//! transaction.

use super::{UpstreamError, Worth};
use alloy::primitives::{Address, B256, Bloom, U64};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use praline_chain::ForkPoint;
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};

/// The number of consecutive blocks in which a witness is sought, before blocks are skipped.
const CONSECUTIVE_BLOCKS: u64 = 16;
/// These methods return a list too, but a node that lacks their data cannot return a part of it.
const WHOLE_LISTS: [&str; 3] = ["eth_callMany", "eth_simulateV1", "trace_callMany"];

/// Calls a method at the provider whose history is in question.
pub type AskProvider<'a> =
    dyn Fn(&'static str, Value) -> BoxFuture<'a, Result<String, UpstreamError>> + Send + Sync + 'a;

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Block {
    number: U64,
    #[serde(default)]
    logs_bloom: Bloom,
    transactions: Vec<B256>,
}

/// A block that vouches for all blocks from `first` on. Without a transaction, it is `first` itself
/// on a chain where none was found.
#[derive(Clone, Debug)]
struct Witness {
    first: u64,
    block: Block,
    /// Whether blocks between `first` and this one were not read, and so may have transactions.
    has_skipped: bool,
}

/// Remembers the last witness of a fork, so that each page of a search need not find its own.
#[derive(Debug, Default)]
pub struct HistoryProof(Mutex<Option<(ForkPoint, Witness)>>);

impl HistoryProof {
    /// Returns whether a pruned node could give this result in place of a fuller one.
    pub fn is_needed(method: &str, result: &str) -> bool {
        result == "null"
            || method.starts_with("ots_search")
            || (result.starts_with('[') && !WHOLE_LISTS.contains(&method))
    }

    /// Fails if a result may have gaps, unless the provider shows that it holds the call's oldest
    /// block. The witness is read again each time, because the provider may have pruned it since.
    pub async fn check(
        &self,
        ask: &AskProvider<'_>,
        at: ForkPoint,
        method: &str,
        params: &str,
        result: &str,
    ) -> Result<(), UpstreamError> {
        if !Self::is_needed(method, result) {
            return Ok(());
        }
        if Worth::has_failed_item(result) {
            let reason = "its list has an error in place of an item";
            return Err(UpstreamError::Failed(reason.to_owned()));
        }
        let provider = Provider { ask, at };
        // The genesis block has no transactions, and pruned nodes keep it.
        let first = provider.oldest_block(method, params).await?.max(1);
        if first > at.number {
            return Ok(());
        }
        let known = self.0.lock().clone();
        if let Some((_, witness)) =
            known.filter(|(fork, witness)| *fork == at && witness.first <= first)
            && provider.serves(&witness, method).await?
        {
            return Ok(());
        }
        if let Some(witness) = provider.find_witness(first).await?
            && provider.serves(&witness, method).await?
        {
            *self.0.lock() = Some((at, witness));
            return Ok(());
        }
        Err(UpstreamError::Failed(format!(
            "it may be pruned, because it has not shown that it holds block {first}"
        )))
    }
}

struct Provider<'a, 'b> {
    ask: &'a AskProvider<'b>,
    at: ForkPoint,
}

impl Provider<'_, '_> {
    /// Returns a result, or `null` if the provider refuses the call.
    async fn read(&self, method: &'static str, params: Value) -> Result<Value, UpstreamError> {
        match (self.ask)(method, params).await {
            Ok(json) => Ok(serde_json::from_str(&json).unwrap_or_default()),
            Err(error) if error.refusal().is_some() => Ok(Value::Null),
            Err(error) => Err(error),
        }
    }

    async fn has_items(&self, method: &'static str, params: Value) -> Result<bool, UpstreamError> {
        Ok(!self.read(method, params).await?[0].is_null())
    }

    /// Returns the oldest block that a call concerns. An unknown hash or an account may be in any.
    async fn oldest_block(&self, method: &str, params: &str) -> Result<u64, UpstreamError> {
        let params: Vec<&RawValue> = serde_json::from_str(params).unwrap_or_default();
        let first = params.first().map_or("null", |json| json.get());
        let first: Value = serde_json::from_str(first).unwrap_or_default();
        let keys = ["fromBlock", "blockHash", "blockNumber"];
        let subject = keys.iter().find_map(|key| first.get(key)).unwrap_or(&first);
        let number = |json: &Value| U64::deserialize(json).ok().map(|number| number.to::<u64>());
        if Address::deserialize(subject).is_ok() {
            return Ok(0);
        }
        if B256::deserialize(subject).is_err() {
            return Ok(number(subject).unwrap_or(0));
        }
        for (lookup, params, key) in [
            ("eth_getBlockByHash", json!([subject, false]), "number"),
            ("eth_getTransactionByHash", json!([subject]), "blockNumber"),
        ] {
            if lookup != method
                && let Some(found) = number(&self.read(lookup, params).await?[key])
            {
                return Ok(found);
            }
        }
        Ok(0)
    }

    /// Finds a block with a transaction: right at `first`, or else before it, or else after it.
    /// Returns `None` if the provider lacks one of the blocks on the way.
    async fn find_witness(&self, first: u64) -> Result<Option<Witness>, UpstreamError> {
        let unread = first.saturating_add(CONSECUTIVE_BLOCKS);
        let distances = (0..u64::BITS).map(|bits| 1 << bits);
        let mut numbers: Vec<u64> = (first..unread).collect();
        if unread <= self.at.number {
            numbers.extend(distances.clone().filter_map(|gap| first.checked_sub(gap)));
            numbers.extend(distances.filter_map(|gap| unread.checked_add(gap - 1)));
        }
        numbers.retain(|number| (1..=self.at.number).contains(number));
        let mut without_transaction = None;
        for number in numbers {
            let params = json!([U64::from(number), false]);
            let block = self.read("eth_getBlockByNumber", params).await?;
            let Ok(block) = Block::deserialize(block) else {
                return Ok(None);
            };
            if !block.transactions.is_empty() {
                return Ok(Some(Witness {
                    first: first.min(number),
                    block,
                    has_skipped: number > unread,
                }));
            }
            without_transaction.get_or_insert(Witness {
                first,
                block,
                has_skipped: unread <= self.at.number,
            });
        }
        Ok(without_transaction)
    }

    /// Returns the address of a log in a block, if the provider has its receipt.
    async fn emitter(&self, block: &Block) -> Result<Option<Address>, UpstreamError> {
        /// The number of receipts that are read one by one.
        const RECEIPTS_MAX: usize = 32;
        let emitter_of =
            |receipt: &Value| Address::deserialize(&receipt["logs"][0]["address"]).ok();

        if let Value::Array(receipts) = self
            .read("eth_getBlockReceipts", json!([block.number]))
            .await?
        {
            return Ok(receipts.iter().find_map(emitter_of));
        }
        for transaction in block.transactions.iter().take(RECEIPTS_MAX) {
            let receipt = self
                .read("eth_getTransactionReceipt", json!([transaction]))
                .await?;
            if receipt.is_null() || emitter_of(&receipt).is_some() {
                return Ok(emitter_of(&receipt));
            }
        }
        Ok(None)
    }

    /// Returns whether the provider has the witness's data of the kind that `method` reads. Nodes
    /// prune receipts, their index of transactions, their index of logs and states separately.
    async fn serves(&self, witness: &Witness, method: &str) -> Result<bool, UpstreamError> {
        let (first, block) = (U64::from(witness.first), &witness.block);
        let reads_receipts = matches!(method, "eth_getLogs" | "eth_getBlockReceipts");
        // Only an archive node is believed about the blocks that were skipped, and about traces.
        if witness.has_skipped || method.starts_with("trace_") || method.starts_with("ots_") {
            let balance = self.read("eth_getBalance", json!([Address::ZERO, first]));
            if balance.await?.is_null() {
                return Ok(false);
            }
        }
        if witness.has_skipped {
            let receipts = self.read("eth_getBlockReceipts", json!([first]));
            if !receipts.await?.is_array() {
                return Ok(false);
            }
        }
        let Some(transaction) = block.transactions.first() else {
            return Ok(true);
        };
        if method == "eth_getLogs" && !block.logs_bloom.is_zero() {
            let filter = json!([{"fromBlock": block.number, "toBlock": block.number}]);
            let logs = self.read("eth_getLogs", filter).await?;
            if logs.is_array() {
                return Ok(!logs[0].is_null());
            }

            // Some providers refuse every search without an address.
            let Some(address) = self.emitter(block).await? else {
                return Ok(false);
            };
            let filter =
                json!([{"fromBlock": block.number, "toBlock": block.number, "address": address}]);
            return self.has_items("eth_getLogs", filter).await;
        }
        let receipt = self.read("eth_getTransactionReceipt", json!([transaction]));
        if receipt.await?.is_object() {
            return Ok(true);
        }
        Ok(reads_receipts
            && self
                .has_items("eth_getBlockReceipts", json!([block.number]))
                .await?)
    }
}
