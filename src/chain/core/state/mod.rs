//! The state of the chain (Yellow Paper 4.1): accounts, storage, code.
//!
//! The Merkle Patricia trie *is* the state: its leaves hold the accounts, an account holds the trie of its storage, and
//! versions share nodes. A clone of [`State`] costs nothing. A reader therefore holds a whole state without a lock, the
//! leader executes ahead on a clone, and a snapshot is a clone. There is no flat map beside the trie, because it would
//! have to be cloned or undone. A read costs one Keccak-256 and about log16(n) steps.
//!
//! *Invariant.* A storage trie has no zero slots, and the account trie no accounts that EIP-161 calls dead.

mod build;
mod changes;
mod compare;
mod diff;
mod known;
mod overlay;
pub(crate) mod size;
#[cfg(test)]
mod tests;
mod witness;

use crate::facts::FactKey;
use alloy::primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, map::B256Map};
use alloy_trie::EMPTY_ROOT_HASH;
use known::{Known, NotKnown};
pub(crate) use leaf::hashed_address;
pub use leaf::limit_hash_cache;
use leaf::{Account, Slot, hashed_slot};
use praline_chain_hot::{account_info, leaf, trie};
pub use revm::bytecode::Bytecode;
use trie::Trie;

pub use account_info::AccountInfo;
pub use build::StateBuilder;
pub(crate) use build::StorageBuilder;
pub(crate) use compare::Update;
pub use diff::StateDiff;
pub(crate) use known::{OWN_STORAGE, is_ring};
pub use overlay::StateOverlay;
pub(crate) use overlay::Unknown;
pub use size::StateSize;
pub(crate) use size::unshared_bytes;
pub use witness::Touched;

/// A value that is absent from a state although something refers to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum MissingValue {
    /// A contract's code, by its hash.
    #[error("the code with hash {0}")]
    Code(B256),
    /// A value of the block from which the chain forks.
    #[error("{0} at the block from which this chain forks")]
    Fact(FactKey),
}

/// A failed read of the state. Callers must return it, never replace it by zero or by an empty account.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The state lacks a value.
    #[error("the state lacks {0}")]
    Missing(MissingValue),
    /// The archive cannot be read.
    #[error(transparent)]
    Store(#[from] crate::store_error::StoreError),
    /// The block comes from a dump without its state.
    #[error(
        "the state of block {0} is not known: it was copied from another chain, or loaded from a dump without historical states (dump with `--preserve-historical-states`), or was pruned since its load"
    )]
    Unknown(u64),
}

/// Returns the hash of an older block by its number, as BLOCKHASH does; zero for a block out of its reach.
pub type BlockHashes<'a> = &'a (dyn Fn(u64) -> Result<B256, StateError> + 'a);

/// Read access to one state: the head, an overlay on it, or an old version in the archive.
pub trait StateRead {
    /// Returns the account, or `None` if it does not exist.
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError>;
    /// Returns the value of a storage slot, zero if it is not set.
    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError>;
    /// Returns the code with this hash.
    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError>;
}

/// A whole state as a persistent trie. A clone costs nothing.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("State({:?}, {} codes)", accounts, codes.len())]
pub struct State {
    accounts: Trie<Account>,
    /// Every code that an account has, or had in the kept history, with its jump table.
    codes: imbl::HashMap<B256, Bytecode>,
    /// The facts about the upstream network, on a fork.
    known: Option<Known>,
}

impl State {
    /// Returns the Merkle root (Yellow Paper 4.1). Only nodes that changed since the last call, on this or an older
    /// clone, are hashed.
    pub fn root(&self) -> B256 {
        self.accounts.root()
    }

    /// Returns whether two states have their trie in the same memory.
    #[cfg(any(test, feature = "test-utils"))]
    pub fn is_shared_with(&self, other: &Self) -> bool {
        let all = |state: &Self| {
            state
                .accounts
                .iter()
                .map(|(key, _)| &raw const *key)
                .collect::<Vec<_>>()
        };
        all(self) == all(other)
    }

    /// Hashes the trie from its end, as the second thread of [`State::root`].
    pub(crate) fn hash_backwards(&self) {
        self.accounts.hash_backwards();
    }

    /// Returns an account and some of its slots with their Merkle proofs (EIP-1186).
    pub fn proof(&self, address: Address, slots: &[U256]) -> AccountProof {
        let key = hashed_address(address);
        let account = self.accounts.get(&key);
        let empty = Trie::default();
        let storage = account.map_or(&empty, |account| &account.storage);
        let slots = slots.iter().map(|slot| {
            let key = hashed_slot(*slot);
            let value = storage.get(&key).map_or(U256::ZERO, |slot| slot.value);
            (*slot, value, storage.proof(&key))
        });
        AccountProof {
            account: account.map(|account| account.info),
            storage_root: storage.root(),
            proof: self.accounts.proof(&key),
            storage: slots.collect(),
        }
    }

    /// Returns the root of an account's storage trie, or the empty root if the account does not exist.
    pub fn storage_root(&self, address: Address) -> B256 {
        self.leaf(address)
            .map_or(EMPTY_ROOT_HASH, |account| account.storage.root())
    }

    /// Returns all accounts, in the order of their hashed addresses.
    pub fn accounts(&self) -> impl Iterator<Item = (Address, AccountInfo)> + '_ {
        self.accounts
            .iter()
            .map(|(_, account)| (account.address, account.info))
    }

    /// Returns the same in no particular order, each with whether it has any slot.
    pub(crate) fn unordered_accounts(&self) -> impl Iterator<Item = (Address, &AccountInfo, bool)> {
        let accounts = self.accounts.values().into_iter();
        accounts.map(|account| (account.address, &account.info, !account.storage.is_empty()))
    }

    /// Returns all slots of an account that a contract can have set, in the order of their hashes.
    pub fn storage_of(&self, address: Address) -> impl Iterator<Item = (U256, U256)> + '_ {
        let slots = self.stored_storage_of(address);
        slots.filter(|(slot, _)| *slot != OWN_STORAGE)
    }

    /// Returns the same in no particular order.
    pub(crate) fn unordered_storage(&self, address: Address) -> Vec<(U256, U256)> {
        let slots = self.leaf(address).map(|account| account.storage.values());
        let slots = slots.unwrap_or_default().into_iter();
        let mut slots: Vec<_> = slots.map(|slot| (slot.slot, slot.value)).collect();
        slots.retain(|(slot, _)| *slot != OWN_STORAGE);
        slots
    }

    /// Returns the slots of [`Self::storage_of`] whose hashes are not below `first`.
    pub fn storage_from(
        &self,
        address: Address,
        first: B256,
    ) -> impl Iterator<Item = (U256, U256)> + '_ {
        let slots = self.leaf(address).map(|leaf| leaf.storage.iter_from(first));
        let slots = slots.into_iter().flatten();
        let slots = slots.map(|(_, slot)| (slot.slot, slot.value));
        slots.filter(|(slot, _)| *slot != OWN_STORAGE)
    }

    /// Returns all slots of an account in the trie, in the order of their hashes.
    pub(crate) fn stored_storage_of(
        &self,
        address: Address,
    ) -> impl Iterator<Item = (U256, U256)> + '_ {
        let slots = self.leaf(address).map(|account| account.storage.iter());
        slots
            .into_iter()
            .flatten()
            .map(|(_, slot)| (slot.slot, slot.value))
    }

    /// Returns all codes in no particular order, also those that no account has any more.
    pub fn codes(&self) -> impl Iterator<Item = (&B256, Bytes)> + '_ {
        self.codes
            .iter()
            .map(|(hash, code)| (hash, code.original_bytes()))
    }

    pub(crate) fn code_hashes(&self) -> impl Iterator<Item = B256> + '_ {
        self.codes.keys().copied()
    }

    /// Returns whether two states have their codes in the same memory, and so the same ones.
    pub(crate) fn shares_codes_with(&self, other: &Self) -> bool {
        self.codes.ptr_eq(&other.codes)
    }

    /// Returns the codes that neither an account nor a fact of a fork has, with their sizes.
    pub(crate) fn orphaned_codes(&self) -> B256Map<usize> {
        let sizes = self.codes.iter().map(|(hash, code)| (*hash, code.len()));
        let mut orphans: B256Map<usize> = sizes.collect();
        let facts = self
            .known
            .iter()
            .flat_map(|known| known.index.accounts.values());
        let facts = facts.filter_map(|(_, info)| info.as_ref());
        for info in self
            .unordered_accounts()
            .map(|account| account.1)
            .chain(facts)
        {
            orphans.remove(&info.code_hash);
        }
        orphans
    }

    /// Removes codes that no kept state has.
    pub(crate) fn remove_codes(&mut self, hashes: &[B256]) {
        for hash in hashes {
            self.codes.remove(hash);
        }
    }

    /// Returns the account in the trie, for the archive. Executions and clients read through [`StateRead::account`].
    pub(crate) fn stored_account(&self, address: Address) -> Option<AccountInfo> {
        self.leaf(address).map(|account| account.info)
    }

    /// Returns the value of a slot in the trie, for the archive; see [`Self::stored_account`].
    pub(crate) fn stored_slot(&self, address: Address, slot: U256) -> U256 {
        self.slot_at(&hashed_address(address), &hashed_slot(slot))
    }

    /// Returns whether the state has this code.
    pub fn has_code(&self, code_hash: &B256) -> bool {
        self.codes.contains_key(code_hash)
    }

    /// Undoes one step by its previous values. The codes that it added stay, because nothing refers to them.
    pub fn undo(&mut self, diff: &StateDiff) {
        for (address, before) in &diff.accounts {
            self.write_account(&hashed_address(address), *address, *before);
        }
        for ((address, slot), before) in &diff.storage {
            self.write_slot(
                &hashed_address(address),
                &hashed_slot(*slot),
                *slot,
                *before,
            );
        }
    }

    /// Returns the same state with the codes of a later one.
    #[must_use]
    pub(crate) fn with_codes_of(mut self, later: &Self) -> Self {
        self.codes = later.codes.clone();
        self
    }

    /// Returns the accounts and slots alone, without codes and facts.
    pub(crate) fn bare(&self) -> Self {
        Self {
            accounts: self.accounts.clone(),
            ..Self::default()
        }
    }

    fn leaf(&self, address: Address) -> Option<&Account> {
        self.accounts.get(&hashed_address(address))
    }

    /// Returns the value of a slot by the hashed keys.
    fn slot_at(&self, key: &B256, slot_key: &B256) -> U256 {
        self.accounts
            .get(key)
            .and_then(|account| account.storage.get(slot_key))
            .map_or(U256::ZERO, |slot| slot.value)
    }

    /// Sets or removes an account. A new account has no storage, and a removed one loses it.
    fn write_account(&mut self, key: &B256, address: Address, info: Option<AccountInfo>) {
        let Some(info) = info else {
            self.accounts.remove(key);
            return;
        };
        match self.accounts.get_mut(key) {
            Some(account) => account.info = info,
            None => {
                self.accounts.insert(
                    *key,
                    Account {
                        address,
                        info,
                        storage: Trie::default(),
                    },
                );
            }
        }
    }

    /// Sets a slot of an account, or removes it if the value is zero. Does nothing without the account.
    fn write_slot(&mut self, key: &B256, slot_key: &B256, slot: U256, value: U256) {
        let Some(account) = self.accounts.get_mut(key) else {
            return;
        };
        if value.is_zero() {
            account.storage.remove(slot_key);
        } else {
            account.storage.insert(*slot_key, Slot { slot, value });
        }
    }

    /// Stores a code.
    fn write_code(&mut self, hash: B256, code: Bytes) {
        self.codes.insert(hash, analysed(code));
    }
}

/// Analyses a code: computes its jump table, or recognises an EIP-7702 delegation. Only a cheat can set a malformed
/// delegation, which is then ordinary code with an invalid first instruction.
fn analysed(code: Bytes) -> Bytecode {
    Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code))
}

impl StateRead for State {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        match self.known_account(&hashed_address(address), address) {
            Ok(account) => Ok(account),
            Err(NotKnown) => self.unknown(FactKey::Account(address), None),
        }
    }
    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let (key, slot_key) = (hashed_address(address), hashed_slot(slot));
        match self.known_slot(&key, &slot_key, address, slot) {
            Some(value) => Ok(value),
            None => self.unknown_slot(address, slot),
        }
    }
    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError> {
        match self.codes.get(&code_hash) {
            Some(code) => Ok(code.clone()),
            None if code_hash == KECCAK256_EMPTY => Ok(Bytecode::default()),
            None => Err(StateError::Missing(MissingValue::Code(code_hash))),
        }
    }
}

/// An account with its Merkle proofs (EIP-1186).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountProof {
    /// The account; `None` if the proof shows that it does not exist.
    pub account: Option<AccountInfo>,
    /// The root of the storage trie; the empty root if the account does not exist.
    pub storage_root: B256,
    /// The trie nodes from the root to the account.
    pub proof: Vec<alloy::primitives::Bytes>,
    /// For each requested slot: its key, its value, and the trie nodes from the storage root.
    pub storage: Vec<(U256, U256, Vec<alloy::primitives::Bytes>)>,
}
