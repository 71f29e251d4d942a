//! Chains as JSON in anvil's format (`anvil_dumpState`, `--dump-state`).
//!
//! [`write()`] dumps a chain with its archive, and [`Dump::steps_for`] turns a dump into steps for [`load`].
//! Callers handle files and compression.
//!
//! The format is the serialization of `SerializableState` in anvil 1.7.1. Older forms of transactions and numbers are
//! accepted, too. All nodes write the same bytes, because accounts, slots, facts and blocks are sorted. anvil ignores
//! the fields that are added:
//!
//! | field | content |
//! |---|---|
//! | `earliest_next_timestamp` | the time of the next block, if a cheat has moved it |
//! | `hash` of a block | its hash, which other networks compute differently |
//! | `range` of a block | the empty blocks before it, which are not listed |
//! | `praline.format` | [`FORMAT`], 3 with a `range`, 4 for a fork of an L2, 5 with `earlier_hashes`; a dump without it has format 1, or is anvil's |
//! | `praline.marks`, `marks` of an old state | see `marks` |
//! | `praline.fork` | the block from which the chain forks, with all facts, so that a load needs no network |
//! | `praline.first_block` | the first kept block, if earlier ones were pruned |
//! | `praline.earlier_hashes` | the hashes that BLOCKHASH reaches from that block, ascending |
//! | `praline.clock_offset` | the clock's distance from real time in seconds, if it was set back |
//! | `praline.rules` | the values of the flags that decide the results of transactions |
//! | `gas_by_kind` of a transaction, `error` and `precompile` of a call | what `callTracer` shows beyond anvil's traces |
//! | `praline.fork_flags` | a digest of the fork flags of the run that wrote the file |
//!
//! *Limits of the format.* Traces have calls, but no instructions. An impersonated account's transaction has the hash
//! of its bytes here (EIP-2718), while anvil derives another one. After a load, both hashes identify the transaction.

mod blocks;
mod bytecode;
mod facts;
mod json;
pub mod load;
mod marks;
mod read;
pub mod recorded;
mod records;
#[cfg(test)]
mod tests;
mod traces;
mod warnings;
mod write;

use crate::command::{Cheat, Write};
use crate::{
    Chain, ForkRecord, Rejection,
    archive::store::StoreError,
    command::load::LoadPart,
    dump::recorded::Trace,
    fork::genesis_parts_except,
    state::{State, StateRead as _},
};
use alloy::{
    consensus::{Header, ReceiptEnvelope},
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes, U256},
};
use marks::Marks;
use praline_types::parsed_json_bytes;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::{Value, value::RawValue};
use std::{
    collections::BTreeMap,
    io::{self, Read as _},
};

pub use facts::{FACTS_FORMAT, FactsFile};
pub use warnings::DumpedRules;
pub use write::{Options, write, write_buffered, write_with};

/// The number of the format that this version writes.
pub const FORMAT: u32 = 2;
/// The same for a chain with a range of empty blocks, which a reader of format 2 would lose.
const FORMAT_WITH_RANGES: u32 = 3;
/// The same for a fork with rules of an L2 that a reader of format 3 would ignore.
const FORMAT_WITH_L2_DETAILS: u32 = 4;
/// The same for a pruned chain, whose earlier hashes a reader of format 4 would lose.
const FORMAT_WITH_HASHES: u32 = 5;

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
    #[serde(default)]
    praline: Option<Extension>,
}

/// The fields that extend anvil's format.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Extension {
    #[serde(deserialize_with = "known_format")]
    format: u32,
    #[serde(default)]
    marks: Marks,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fork: Option<ForkRecord>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fork_flags: Option<B256>,
    #[serde(default)]
    rules: warnings::Rules,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_block: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier_hashes: Vec<B256>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    clock_offset: Option<i64>,
}

fn known_format<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    match u32::deserialize(deserializer)? {
        format @ ..=FORMAT_WITH_HASHES => Ok(format),
        format => Err(de::Error::custom(format!(
            "it has format {format}, and this version reads up to {FORMAT_WITH_HASHES}; use the newer version of praline that wrote it"
        ))),
    }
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
    #[serde(default)]
    hash: Option<B256>,
    /// Parsed one by one: a tree of JSON values takes many times its text.
    #[serde(default)]
    transactions: Vec<Box<RawValue>>,
    #[serde(default)]
    ommers: Vec<Header>,
    #[serde(default)]
    withdrawals: Option<Withdrawals>,
    /// The RLP of the access list (EIP-7928), which only Praline writes.
    #[serde(default)]
    access_list: Option<Bytes>,
    #[serde(default)]
    range: Option<crate::block::EmptyRange>,
}

#[derive(Clone, Debug, Deserialize)]
struct MinedTransaction {
    #[serde(deserialize_with = "info")]
    info: TransactionInfo,
    #[serde(deserialize_with = "receipt")]
    receipt: DumpedReceipt,
    block_hash: B256,
    #[serde(default, deserialize_with = "optional_number")]
    block_number: Option<u64>,
    /// The fields that an L2 adds to the receipt; anvil has none.
    #[serde(default)]
    l2: Option<Box<crate::l2::L2Receipt>>,
}

#[derive(Clone, Debug)]
struct DumpedReceipt {
    envelope: ReceiptEnvelope,
    /// The nonce of a deposit of the OP Stack, which anvil records only in the receipt.
    deposit_nonce: Option<u64>,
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
    #[serde(default, deserialize_with = "traces::read")]
    traces: Option<Trace>,
    #[serde(default)]
    gas_by_kind: Option<[u64; 3]>,
}

/// The whole state after a block.
#[derive(Clone, Debug, Default, Deserialize)]
struct HistoricalState {
    accounts: BTreeMap<Address, HistoricalAccount>,
    #[serde(default)]
    storage: BTreeMap<Address, BTreeMap<U256, U256>>,
    #[serde(default)]
    marks: Option<Marks>,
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
        refuse_wrapping(json)?;
        Ok(serde_json::from_slice(json)?)
    }

    /// Reads a dump from a stream of JSON text.
    pub fn read(mut json: impl io::Read) -> Result<Self, DumpError> {
        Self::read_from(&mut json)
    }

    /// Not generic, so that the parser is compiled here. The program's crate is optimized for size.
    #[inline(never)]
    fn read_from(json: &mut dyn io::Read) -> Result<Self, DumpError> {
        let mut start = Vec::new();
        let read = json.take(START_BYTES).read_to_end(&mut start);
        read.map_err(serde_json::Error::io)?;
        refuse_wrapping(&start)?;
        let whole = io::BufReader::new(start.as_slice().chain(json));
        Ok(serde_json::from_reader(whole)?)
    }

    /// Returns the fork that the dumped chain is, if the dump records one.
    pub fn fork(&self) -> Option<&ForkRecord> {
        self.praline.as_ref()?.fork.as_ref()
    }

    /// Returns whether the dump shows that its chain is no fork: by Praline's record, or else by a genesis block.
    pub fn is_standalone(&self) -> bool {
        let is_genesis = |first: &Header| first.parent_hash.is_zero();
        match &self.praline {
            Some(extension) => extension.fork.is_none(),
            None => self.first_header().is_some_and(is_genesis),
        }
    }

    /// Estimates the memory of the accounts, codes and slots that a load would add to a chain.
    /// Without a chain it counts all of them, which is faster.
    pub fn added_state_bytes(&self, chain: Option<&Chain>) -> usize {
        const ACCOUNT_BYTES: usize = 200;
        const SLOT_BYTES: usize = 160;

        let sizes = self.accounts.iter().map(|(address, account)| {
            let has_account = |state: &&State| matches!(state.account(*address), Ok(Some(_)));
            let Some(state) = chain.map(Chain::state).filter(has_account) else {
                return ACCOUNT_BYTES + account.code.len() + SLOT_BYTES * account.storage.len();
            };
            let is_set = |slot: &&U256| {
                state
                    .storage(*address, **slot)
                    .is_ok_and(|value| !value.is_zero())
            };
            SLOT_BYTES * account.storage.keys().filter(|slot| !is_set(slot)).count()
        });
        sizes.sum()
    }

    /// Returns whether the dump has an account.
    pub(crate) fn lists(&self, address: Address) -> bool {
        self.accounts.contains_key(&address)
    }

    /// Returns the header of the dumped chain's first block, if the dump contains blocks.
    pub fn first_header(&self) -> Option<&Header> {
        let chain = self.canonical(None);
        chain.values().next().map(|(_, block)| &block.header)
    }

    /// Returns [`Options::fork_flags`] of the run that wrote the dump.
    pub fn fork_flags(&self) -> Option<B256> {
        self.praline.as_ref()?.fork_flags
    }

    /// Returns the first kept block of the dumped chain, if earlier ones were pruned.
    pub fn first_kept_block(&self) -> Option<u64> {
        self.praline.as_ref()?.first_block
    }

    /// Returns the write that sets the clock back as far as that of the dumped chain.
    pub fn clock_setting(&self, now_ms: u64) -> Option<Write> {
        let timestamp = (now_ms / 1000).saturating_add_signed(self.praline.as_ref()?.clock_offset?);
        Some(Write::Cheat(Cheat::SetTime { timestamp, now_ms }))
    }

    /// Returns the entry with the hashes of the blocks before that one, if the dump has them.
    pub fn earlier_hashes(&self) -> Option<crate::command::Extension> {
        let own = self.praline.as_ref()?;
        let reached = own
            .earlier_hashes
            .rchunks(crate::block::HASHES as usize)
            .next()?;
        Some(crate::command::Extension::EarlierHashes {
            first_block: own.first_block?,
            hashes: reached.to_vec(),
        })
    }

    /// Returns the entry that marks the blocks without their transactions, as `--transaction-block-keeper` leaves them.
    pub fn lost_transactions(&self, chain: &Chain) -> Option<crate::command::Extension> {
        let own = self
            .blocks
            .iter()
            .filter(|block| block.header.number > chain.spec().genesis.number);
        let full = own.filter(|block| !block.header.transaction_root_is_empty());
        let (lost, whole): (Vec<_>, Vec<_>) = full.partition(|block| block.transactions.is_empty());
        let first_block = lost
            .iter()
            .map(|block| block.header.number)
            .max()?
            .saturating_add(1);
        let deletes_nothing = whole.iter().all(|block| block.header.number >= first_block);
        deletes_nothing.then_some(crate::command::Extension::PruneTransactions { first_block })
    }

    /// Returns whether a fork must be reset to [`Dump::fork`] before it can load the dump: it is of another
    /// block of the same network, or has destroyed a contract whose slots the dump leaves to the network.
    pub fn needs_own_fork(&self, chain: &Chain) -> bool {
        let (Some(extension), Some(own), Some(other)) = (&self.praline, self.fork(), chain.fork())
        else {
            return false;
        };
        let is_destroyed = |(address, account): (&Address, &DumpedAccount)| {
            !account.code.is_empty()
                && !extension.marks.local_storage.contains(address)
                && chain.state().has_lost_storage(*address)
        };
        own.base.has_network_of(&other.base)
            && (own.base.hash != other.base.hash || self.accounts.iter().any(is_destroyed))
    }
}

/// Returns the parts that put the accounts of the genesis file on a new fork. There are none without such a file.
///
/// `dump` is loaded afterwards. The dump of a fork is a complete state, so the accounts that it lists are left to it.
pub fn genesis_parts(
    chain: &Chain,
    dump: Option<&Dump>,
) -> Result<Vec<std::sync::Arc<LoadPart>>, Rejection> {
    let dump = dump.filter(|dump| dump.fork().is_some());
    genesis_parts_except(chain, |address| {
        dump.is_some_and(|dump| dump.lists(address))
    })
}

/// The number of bytes in which [`Dump::read`] looks for text before the JSON.
const START_BYTES: u64 = 1024;

/// Refuses the forms in which dumps are copied from pages and repositories, for which JSON's errors say nothing.
fn refuse_wrapping(start: &[u8]) -> Result<(), DumpError> {
    let problem = match start.trim_ascii_start() {
        [b'`', b'`', b'`', ..] | [b'~', b'~', b'~', ..] => {
            "it begins with a Markdown fence; remove that line, and the fence at the end"
        }
        [b'/', b'/' | b'*', ..] | [b'#', ..] | [b'<', b'!', b'-', b'-', ..] => {
            "it begins with a comment, which JSON does not allow; remove everything before the dump's first `{`"
        }
        text if text.starts_with(b"version https://git-lfs") => {
            "it is a pointer of Git LFS; get its content with `git lfs pull`"
        }
        _ => return Ok(()),
    };
    Err(DumpError::Malformed(problem.to_owned()))
}

/// Parses the details of a transaction, whose gas by kind belongs to its trace.
fn info<'de, D: Deserializer<'de>>(deserializer: D) -> Result<TransactionInfo, D::Error> {
    let mut info = TransactionInfo::deserialize(deserializer)?;
    if let Some(trace) = &mut info.traces {
        trace.gas_by_kind = info.gas_by_kind;
    }
    Ok(info)
}

/// The memory of a receipt as a tree of JSON values, bytes. One with 80,000 logs takes a third of it.
const RECEIPT_BYTES_MAX: usize = 256 << 20;

/// Parses a receipt. alloy first builds a tree of all its values, also of unknown fields.
fn receipt<'de, D: Deserializer<'de>>(deserializer: D) -> Result<DumpedReceipt, D::Error> {
    let text = Box::<RawValue>::deserialize(deserializer)?;
    if parsed_json_bytes(text.get().as_bytes()) > RECEIPT_BYTES_MAX {
        return Err(de::Error::custom("a receipt has too many values"));
    }
    let (envelope, deposit_nonce) = match serde_json::from_str(text.get()) {
        Ok(envelope) => (envelope, None),
        Err(error) => match serde_json::from_str(text.get()) {
            Ok(op_alloy_consensus::OpReceiptEnvelope::Deposit(deposit)) => {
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
    if let Ok(number) = text.get().parse() {
        return Ok(Some(number));
    }
    let value: Value = serde_json::from_str(text.get()).map_err(de::Error::custom)?;
    let wide: U256 = serde_json::from_value(value).map_err(de::Error::custom)?;
    u64::try_from(wide)
        .map(Some)
        .map_err(|_| de::Error::custom(format!("{wide} is too large a number")))
}
