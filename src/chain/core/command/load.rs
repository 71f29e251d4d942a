//! Dumps as parts that fit into log entries.

use crate::Rejection;
use alloy::primitives::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};

/// The approximate size of a part in bytes.
pub const PART_BYTES: usize = 4 << 20;
/// The largest step in bytes, which must fit into a log entry.
pub const STEP_BYTES_MAX: usize = 11 << 20;
/// The number of slots in one change of an account.
pub(crate) const SLOTS_PER_CHANGE: usize = 16_384;

/// A part of a dump: consecutive steps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadPart {
    /// The steps.
    pub steps: Vec<LoadStep>,
}

/// One step of a load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoadStep {
    /// Changes accounts.
    Accounts(Vec<AccountChange>),
    /// Makes a block the head.
    Block {
        /// The block from `BlockRecord::encode`. Its version is ignored.
        record: Bytes,
        /// Whether the current state is the one after this block. Otherwise the block's state is unknown.
        has_state: bool,
    },
    /// Sets the settings with which the chain continues.
    Finish {
        /// The gas limit of blocks from now on.
        gas_limit: Option<u64>,
        /// The beneficiary of blocks from now on.
        coinbase: Option<Address>,
    },
    /// Continues the chain of a dump without blocks, with a block that is later than the newest one. Dumps that name
    /// their time use [`LoadStep::ResumeAt`].
    Resume {
        /// The number of the dump's newest block.
        number: u64,
        /// The timestamp of that block.
        timestamp: u64,
        /// The base fee of the next block.
        base_fee: Option<u64>,
    },
    /// Adds hashes that also identify transactions, each with the transaction's own hash.
    Aliases(Vec<(B256, B256)>),
    /// Continues the chain of a dump without blocks, with a block of exactly this time.
    ResumeAt {
        /// The number of the dump's newest block.
        number: u64,
        /// The timestamp of that block.
        timestamp: u64,
        /// The base fee of the next block.
        base_fee: Option<u64>,
    },
    /// Restores an increase of time that no block has used.
    IncreaseTo {
        /// The earliest timestamp of the next block.
        timestamp: u64,
    },
}

/// A change of one account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// Sets the account.
    Set {
        /// The account.
        address: Address,
        /// The next nonce.
        nonce: u64,
        /// Whether a higher current nonce stays.
        keeps_higher_nonce: bool,
        /// Wei.
        balance: U256,
        /// Runtime code; `None` keeps the current code.
        code: Option<Bytes>,
        /// Whether the current storage is removed first.
        clears_storage: bool,
        /// Slots and their values; zero removes a slot.
        storage: Vec<(U256, U256)>,
    },
    /// Removes the account with its storage.
    Removed {
        /// The account.
        address: Address,
    },
    /// Sets an account without nonce, balance and code. Unlike [`AccountChange::Set`] it keeps the account, as chains
    /// before EIP-161 and genesis files do.
    Empty {
        /// The account.
        address: Address,
        /// Whether the current storage is removed first.
        clears_storage: bool,
        /// Slots and their values; zero removes a slot.
        storage: Vec<(U256, U256)>,
    },
}

impl LoadStep {
    /// Returns the approximate size in bytes.
    pub fn size(&self) -> usize {
        match self {
            Self::Accounts(changes) => changes.iter().map(AccountChange::size).sum(),
            Self::Block { record, .. } => record.len(),
            Self::Finish { .. }
            | Self::Resume { .. }
            | Self::ResumeAt { .. }
            | Self::IncreaseTo { .. } => 32,
            Self::Aliases(aliases) => aliases.len() * 64,
        }
    }
}

impl AccountChange {
    /// Returns the account, whether its storage is removed, and the slots that are set.
    pub(crate) fn target(&self) -> (Address, bool, &[(U256, U256)]) {
        match self {
            Self::Set {
                address,
                clears_storage,
                storage,
                ..
            }
            | Self::Empty {
                address,
                clears_storage,
                storage,
            } => (*address, *clears_storage, storage),
            Self::Removed { address } => (*address, true, &[]),
        }
    }

    /// Returns the approximate size in bytes.
    pub(crate) fn size(&self) -> usize {
        match self {
            Self::Set { code, storage, .. } => {
                64 + code.as_ref().map_or(0, |code| code.len()) + storage.len() * 68
            }
            Self::Removed { .. } => 21,
            Self::Empty { storage, .. } => 24 + storage.len() * 68,
        }
    }
}

/// Groups steps into parts of about [`PART_BYTES`].
#[derive(Debug, Default)]
pub(crate) struct PartBuilder {
    part: LoadPart,
    bytes: usize,
}

impl PartBuilder {
    /// Adds a step, and returns the part before it if that is full. Fails if the step exceeds
    /// [`STEP_BYTES_MAX`].
    pub(crate) fn add(&mut self, step: LoadStep) -> Result<Option<LoadPart>, Rejection> {
        let size = step.size();
        if size > STEP_BYTES_MAX {
            return Err(Rejection::InvalidValue(format!(
                "the dump has a block of {size} bytes; at most {STEP_BYTES_MAX} fit into an entry of the log"
            )));
        }
        let full = if self.bytes + size > PART_BYTES {
            self.finish()
        } else {
            None
        };
        self.bytes += size;
        self.part.steps.push(step);
        Ok(full)
    }

    /// Returns the part so far, unless it is empty.
    pub(crate) fn finish(&mut self) -> Option<LoadPart> {
        let part = std::mem::take(self).part;
        (!part.steps.is_empty()).then_some(part)
    }
}

/// Groups steps that are all in memory into parts.
pub(crate) fn parts(steps: impl IntoIterator<Item = LoadStep>) -> Result<Vec<LoadPart>, Rejection> {
    let mut parts = Vec::new();
    let mut builder = PartBuilder::default();
    for step in steps {
        parts.extend(builder.add(step)?);
    }
    parts.extend(builder.finish());
    Ok(parts)
}
