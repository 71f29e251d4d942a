//! Facts: the values of accounts, slots and block hashes at the upstream block from which a chain forks.
//!
//! A fork begins with a small part of a state. Facts that an execution needs are fetched from the upstream node and
//! stored in the log. So all nodes have the same facts, and no node needs the network to apply an entry again.
//!
//! *Invariants.* A fact never changes, and holds at every version of the fork. An unknown value is never zero. Reading
//! it fails, or returns a placeholder if the caller collects [`MissingFacts`] and drops the result.

mod speculation;

use alloy::primitives::{
    Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256,
    map::{HashMap, HashSet},
};
use parking_lot::Mutex;
use praline_chain_hot::account_info::AccountInfo;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

pub(crate) use speculation::Guesses;
pub use speculation::Speculation;

/// The largest list of facts in bytes, which must fit into a log entry.
pub const FACTS_BYTES_MAX: usize = 8 << 20;
pub use crate::limits::defaults::REQUEST_FACTS_MAX;

/// The key of a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FactKey {
    /// An account with its code.
    Account(Address),
    /// A storage slot of an account.
    Slot(Address, U256),
    /// The hash of the fork block or of an earlier one.
    BlockHash(u64),
}

impl fmt::Display for FactKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Account(address) => write!(f, "account {address}"),
            Self::Slot(address, slot) => write!(f, "slot {slot:#x} of {address}"),
            Self::BlockHash(number) => write!(f, "the hash of block {number}"),
        }
    }
}

/// How sure a request for facts is that it needs all its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Certainty {
    /// It has found them without an execution.
    Exact,
    /// A run has reached them with guesses in place of earlier values, and is repeated afterwards.
    Guessed,
}

/// Lists keys for a message: the first ones, and how many others there are.
pub(crate) fn list(keys: &[FactKey]) -> String {
    const SHOWN: usize = 3;
    let shown: Vec<_> = keys.iter().take(SHOWN).map(ToString::to_string).collect();
    let shown = shown.join(", ");
    match keys.len().saturating_sub(SHOWN) {
        0 => shown,
        others => format!("{shown} and {others} more"),
    }
}

/// Begins a message about facts that cannot be read.
pub(crate) fn unread(keys: &[FactKey]) -> String {
    if keys.is_empty() {
        return String::new();
    }
    format!("cannot read {} of the forked block: ", list(keys))
}

/// Values at the fork block.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// The fork block's hash.
    pub block: B256,
    /// Accounts; `None` for those that do not exist.
    pub accounts: Vec<(Address, Option<AccountInfo>)>,
    /// The code of each account that has one.
    pub codes: Vec<Bytes>,
    /// Storage slots: the account, the slot, and its value.
    pub slots: Vec<(Address, U256, U256)>,
    /// Hashes of blocks, by number.
    pub block_hashes: Vec<(u64, B256)>,
}

/// A list of facts that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadFacts {
    /// The facts belong to another block.
    #[error("the values are those of block {0}, from which this chain does not fork")]
    OtherBlock(B256),
    /// A contract has no code.
    #[error("the code of {0} is missing")]
    NoCode(Address),
    /// The facts are too large for a log entry.
    #[error("the values have {0} bytes, at most {FACTS_BYTES_MAX} fit into an entry of the log")]
    TooLarge(usize),
}

impl Facts {
    /// Returns the approximate size in bytes.
    pub fn size(&self) -> usize {
        let codes: usize = self.codes.iter().map(|code| code.len()).sum();
        codes + self.accounts.len() * 92 + self.slots.len() * 84 + self.block_hashes.len() * 40
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.accounts.is_empty() && self.slots.is_empty() && self.block_hashes.is_empty()
    }

    /// Adds the facts of another list.
    pub fn extend(&mut self, other: Self) {
        self.accounts.extend(other.accounts);
        self.codes.extend(other.codes);
        self.slots.extend(other.slots);
        self.block_hashes.extend(other.block_hashes);
    }

    /// Divides the list into parts of at most `limit` bytes, or of a single account.
    pub fn split(self, limit: usize) -> Vec<Self> {
        if self.size() <= limit {
            return vec![self];
        }
        let part = || Self {
            block: self.block,
            ..Self::default()
        };
        let codes: HashMap<B256, Bytes> = self
            .codes
            .into_iter()
            .map(|code| (keccak256(&code), code))
            .collect();
        let mut parts = vec![part()];
        let mut add = |fact: Self| match parts.last_mut() {
            Some(last) if last.size() + fact.size() <= limit => last.extend(fact),
            _ => parts.push(fact),
        };
        for (address, info) in self.accounts {
            let code = info.and_then(|info| codes.get(&info.code_hash));
            add(Self {
                accounts: vec![(address, info)],
                codes: code.cloned().into_iter().collect(),
                ..part()
            });
        }
        for slot in self.slots {
            add(Self {
                slots: vec![slot],
                ..part()
            });
        }
        for hash in self.block_hashes {
            add(Self {
                block_hashes: vec![hash],
                ..part()
            });
        }
        parts
    }

    /// Checks that each contract comes with its code.
    pub(crate) fn check(&self) -> Result<(), BadFacts> {
        if self.size() > FACTS_BYTES_MAX {
            return Err(BadFacts::TooLarge(self.size()));
        }
        let codes: HashSet<B256> = self.codes.iter().map(keccak256).collect();
        let lacks_code = |(_, info): &&(Address, Option<AccountInfo>)| {
            info.is_some_and(|info| {
                info.code_hash != KECCAK256_EMPTY && !codes.contains(&info.code_hash)
            })
        };
        match self.accounts.iter().find(lacks_code) {
            Some((address, _)) => Err(BadFacts::NoCode(*address)),
            None => Ok(()),
        }
    }
}

/// The facts that a run asked for and that are not known. The run got a placeholder for each, so its result must be
/// dropped if there are any.
#[derive(Clone, Debug, Default)]
pub struct MissingFacts {
    guesses: Arc<Mutex<Guesses>>,
    skips_refinements: bool,
    has_other_guesses: bool,
}

impl MissingFacts {
    /// Creates a list for a run that leaves out all optional work, because a fetch has failed.
    pub fn without_refinements() -> Self {
        Self {
            skips_refinements: true,
            ..Self::default()
        }
    }

    /// Creates a list for a second run, in which no unknown slot is zero; see
    /// [`Speculation::compare`].
    pub fn with_other_guesses() -> Self {
        Self {
            has_other_guesses: true,
            ..Self::default()
        }
    }

    /// Returns the placeholder for the next unknown slot. Small numbers overflow no sum, and
    /// distinct ones let a walk along a linked list end at the limit of guesses.
    pub(crate) fn slot_guess(&self, collected: usize) -> U256 {
        if self.has_other_guesses {
            U256::from(self.guesses.lock().keys().len() + collected + 1)
        } else {
            U256::ZERO
        }
    }

    /// Returns whether the run's result so far will be used.
    pub fn has_result(&self) -> bool {
        !self.has_other_guesses && self.is_empty()
    }

    /// Adds a key. Returns `false` if the run has guessed too much to go on.
    pub(crate) fn add(&self, key: FactKey) -> bool {
        self.guesses.lock().add(key)
    }

    /// Returns whether nothing was missing.
    pub fn is_empty(&self) -> bool {
        self.guesses.lock().is_empty()
    }

    /// Returns whether optional work is to be left out.
    pub fn skips_refinements(&self) -> bool {
        self.skips_refinements
    }

    /// Runs optional work, and forgets the slots that it has missed if it returns `true`.
    pub fn forget_slots_if(&self, work: impl FnOnce() -> bool) -> bool {
        let before = self.guesses.lock().keys().len();
        let is_needless = work();

        let mut guesses = self.guesses.lock();
        let forgets = is_needless
            && guesses
                .keys()
                .iter()
                .skip(before)
                .all(|key| matches!(key, FactKey::Slot(..)));
        if forgets {
            guesses.truncate(before);
        }
        forgets
    }

    /// Takes the keys out, in the order of their reads.
    pub fn take(&self) -> Vec<FactKey> {
        self.guesses.lock().take()
    }
}

#[cfg(test)]
mod tests;
