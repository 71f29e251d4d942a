//! Chains as JSON in anvil's format (`anvil_dumpState`, `--dump-state`).
//!
//! [`write()`] dumps a chain with its archive, and [`Dump::plan`] turns a dump into parts for
//! [`load`]. Callers handle files and compression.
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
//! | `praline.fork_provider` | 16 bits of a digest of that run's fork URL |
//!
//! *Limits of the format.* Traces have calls, but no instructions. An impersonated account's transaction has the hash
//! of its bytes here (EIP-2718), while anvil derives another one. After a load, both hashes identify the transaction.

mod accounts;
mod blocks;
mod bytecode;
mod facts;
mod json;
pub mod load;
mod marks;
mod mined;
mod numbers;
mod plan;
mod quoting;
mod read;
pub mod recorded;
mod records;
mod spool;
mod steps;
mod stream;
#[cfg(test)]
mod tests;
mod traces;
mod warnings;
mod write;

use crate::{
    Chain, ForkRecord, Rejection,
    archive::store::StoreError,
    command::{Cheat, Write, load::LoadPart},
    fork::genesis_parts_except,
};
use accounts::Accounts;
use alloy::{
    consensus::Header,
    primitives::{Address, B256},
};
use blocks::BlockOutline;
use marks::Marks;
use mined::MinedOutline;
use numbers::optional_number;
use praline_types::memory::Shortage;
use serde::{Deserialize, Deserializer, Serialize, de};
use spool::{Place, Spool};
use std::io;

pub use facts::{FACTS_FORMAT, FactsFile};
pub use plan::{LoadMode, Plan};
pub use spool::{SCRATCH_MEMORY_BYTES, Scratch};
pub use warnings::{DumpedRules, omissions};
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
    #[error("the dump cannot be read: {}", quoting::excerpt(.0))]
    Json(#[from] serde_json::Error),
    /// The input has failed.
    #[error("the dump cannot be read: {0}")]
    Read(io::Error),
    /// The temporary file has failed.
    #[error("the dump cannot be kept in a temporary file in the node's directory: {0}")]
    Scratch(io::Error),
    /// The process lacks the memory for one piece of the dump.
    #[error(transparent)]
    Memory(#[from] Shortage),
    /// The chain cannot load the dump.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The text is no dump, or a part of it contradicts another one.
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

/// A dump that was read. Memory holds its outline, and a temporary file its content.
#[derive(Debug)]
pub struct Dump {
    block: Option<BlockEnv>,
    accounts: Accounts,
    best_block_number: Option<u64>,
    earliest_next_timestamp: Option<u64>,
    blocks: Vec<BlockOutline>,
    transactions: Vec<MinedOutline>,
    /// The JSON of the state after each block, by the block's hash.
    historical_states: Vec<(B256, Place)>,
    praline: Option<Extension>,
    spool: Spool,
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fork_provider: Option<u16>,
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

impl Dump {
    /// Returns the fork that the dumped chain is, if the dump records one.
    pub fn fork(&self) -> Option<&ForkRecord> {
        self.praline.as_ref()?.fork.as_ref()
    }

    /// Makes a fork's dump that of a plain chain, in which the values that it lacks are zero.
    pub fn drop_fork(&mut self) {
        if let Some(extension) = &mut self.praline {
            extension.fork = None;
            extension.fork_flags = None;
        }
    }

    /// Removes the recorded rules, which anvil ignores, so that the chain keeps its own.
    pub fn drop_rules(&mut self) {
        if let Some(extension) = &mut self.praline {
            extension.rules.clear();
        }
    }

    /// Returns whether the dump has Praline's record, which says whether its chain is a fork.
    pub fn is_from_praline(&self) -> bool {
        self.praline.is_some()
    }

    /// Returns whether the dump shows that its chain is no fork: by Praline's record, or else by a genesis block.
    pub fn is_standalone(&self) -> bool {
        let is_genesis = |first: Header| first.parent_hash.is_zero();
        match &self.praline {
            Some(extension) => extension.fork.is_none(),
            None => self.first_header().is_some_and(is_genesis),
        }
    }

    /// Returns the number of blocks in the dump.
    pub fn blocks(&self) -> usize {
        self.blocks.len()
    }

    /// Returns the number of accounts in the dump.
    pub fn accounts(&self) -> usize {
        self.accounts.count()
    }

    /// Estimates the size of the log entries that load the dump.
    pub fn entry_bytes(&self) -> usize {
        // Two hex digits make a byte, and the names of the fields take as much again.
        let blocks = self.blocks.iter().map(|block| block.text.length / 4);
        let transactions = self.transactions.iter().map(|mined| mined.record.length);
        self.accounts.entry_bytes() + blocks.chain(transactions).sum::<usize>()
    }

    /// Returns the header of the dumped chain's first block, if the dump contains blocks.
    pub fn first_header(&self) -> Option<Header> {
        let (_, (_, first)) = self.canonical(None).pop_first()?;
        self.header_of(first)
    }

    /// Returns [`Options::fork_flags`] of the run that wrote the dump.
    pub fn fork_flags(&self) -> Option<B256> {
        self.praline.as_ref()?.fork_flags
    }

    /// Returns [`Options::fork_provider`] of that run.
    pub fn fork_provider(&self) -> Option<u16> {
        self.praline.as_ref()?.fork_provider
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
        let blocks = self.blocks.iter();
        let own = blocks.filter(|block| block.number > chain.spec().genesis.number);
        let full = own.filter(|block| block.had_transactions);
        let (lost, whole): (Vec<&BlockOutline>, Vec<_>) =
            full.partition(|block| block.transactions == 0);
        let last_lost = lost.iter().map(|block| block.number).max()?;
        let first_block = last_lost.saturating_add(1);
        let deletes_nothing = whole.iter().all(|block| block.number >= first_block);
        deletes_nothing.then_some(crate::command::Extension::PruneTransactions { first_block })
    }

    /// Returns whether a fork must be reset to [`Dump::fork`] before it can load the dump: it is of another
    /// block of the same network, or has destroyed a contract whose slots the dump leaves to the network.
    pub fn needs_own_fork(&self, chain: &Chain) -> bool {
        let (Some(extension), Some(own), Some(other)) = (&self.praline, self.fork(), chain.fork())
        else {
            return false;
        };
        let is_destroyed = |address: &Address| {
            !extension.marks.local_storage.contains(address)
                && chain.state().has_lost_storage(*address)
        };
        own.base.has_network_of(&other.base)
            && (own.base.hash != other.base.hash
                || self.accounts.contracts.iter().any(is_destroyed))
    }
}

/// Returns the parts that put the accounts of the genesis file on a new fork. There are none without such a file.
///
/// `dump` is loaded afterwards. The dump of a fork is a complete state, so the accounts that it lists are left to it.
pub fn genesis_parts(chain: &Chain, dump: Option<&Dump>) -> Result<Vec<LoadPart>, Rejection> {
    let dump = dump.filter(|dump| dump.fork().is_some());
    genesis_parts_except(chain, |address| {
        dump.is_some_and(|dump| dump.accounts.lists(&address))
    })
}
