//! Implements revm's database over any [`StateRead`], for runs whose changes are discarded.
//!
//! The database caches reads, because the runs of one request (an estimate) read the same. It also holds the caller's
//! overrides and the changes of replayed transactions. Gas bounds only what one run adds to it, so a sequence of
//! calls or transactions checks [`StateDatabase::memory_bytes`] after each one.
//!
//! *Invariant.* The state below is never written.

mod timeline;

use super::cancel::Cancellable;
use alloy::primitives::{
    Address, B256, U256,
    map::{AddressMap, AddressSet, B256Map, HashMap},
};
use alloy_evm::eth::EthEvmContext;
use praline_chain_core::{
    cancel::CancelFlag,
    evm::overlay_database::{DatabaseError, revm_account},
    state::{BlockHashes, StateRead},
};
use revm::{
    Database, DatabaseCommit, DatabaseRef, Inspector,
    bytecode::Bytecode,
    state::{Account, AccountInfo as RevmAccountInfo},
};
use std::collections::BTreeMap;
use timeline::Moment;
pub(crate) use timeline::Timeline;

/// The inspector of a run. With a type for each inspector, revm would be compiled once for each.
pub(crate) type AnyInspector<'i, 'a> = &'i mut dyn Inspector<EthEvmContext<StateDatabase<'a>>>;

/// The approximate memory of an account in a table, or of the table for an account's slots, bytes.
const ACCOUNT_BYTES: usize = 256;
/// The approximate memory of a slot, a hash or a reference to a code in a table, bytes.
const WORD_BYTES: usize = 128;

/// A read-only state with a cache and overrides on top.
#[derive(derive_more::Debug)]
#[debug("StateDatabase")]
pub(crate) struct StateDatabase<'a> {
    state: &'a dyn StateRead,
    hash_of_block: BlockHashes<'a>,
    cancel: &'a CancelFlag,
    /// The changes of earlier transactions, if a kept replay has them. They lie between `state` and the other fields.
    earlier: Option<Moment>,
    accounts: AddressMap<Option<RevmAccountInfo>>,
    slots: AddressMap<HashMap<U256, U256>>,
    /// The number of slots of all accounts in `slots`.
    slot_count: usize,
    codes: B256Map<Bytecode>,
    /// The size of the codes that were overridden or created. Those that were read belong to the state.
    code_bytes: usize,
    /// Accounts whose storage was replaced: slots that are not in `slots` are zero.
    emptied: AddressSet,
    /// The hashes of blocks that were overridden or read.
    block_hashes: BTreeMap<u64, B256>,
    /// Whether touched empty accounts are kept, as before EIP-161.
    keeps_empty: bool,
    /// Whether slots are taken for zero, because a system call overwrites them.
    overwrites: bool,
}

impl<'a> StateDatabase<'a> {
    /// Creates a database without overrides. `cancel`: aborts the runs over it.
    pub(crate) fn new(
        state: &'a dyn StateRead,
        hash_of_block: BlockHashes<'a>,
        cancel: &'a CancelFlag,
    ) -> Self {
        Self {
            state,
            hash_of_block,
            cancel,
            earlier: None,
            accounts: AddressMap::default(),
            slots: AddressMap::default(),
            slot_count: 0,
            codes: B256Map::default(),
            code_bytes: 0,
            emptied: AddressSet::default(),
            block_hashes: BTreeMap::new(),
            keeps_empty: false,
            overwrites: false,
        }
    }

    /// Sets whether touched empty accounts are kept, as before EIP-161.
    pub(crate) fn keep_empty(&mut self, keeps_empty: bool) {
        self.keeps_empty = keeps_empty;
    }

    /// Sets whether unknown slots count as zero. System calls overwrite such slots, so a fork does not need them.
    pub(crate) fn overwrite(&mut self, overwrites: bool) {
        self.overwrites = overwrites;
    }

    /// Creates an empty database over the same state.
    pub(crate) fn fresh(&self) -> Self {
        Self::new(self.state, self.hash_of_block, self.cancel)
    }

    /// Returns the approximate memory of all that was read or written, bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        let accounts = self.accounts.len() + self.slots.len();
        let words =
            self.slot_count + self.codes.len() + self.emptied.len() + self.block_hashes.len();
        ACCOUNT_BYTES * accounts + WORD_BYTES * words + self.code_bytes
    }

    /// Overrides an account, with its code if `info` has it.
    pub(crate) fn override_account(&mut self, address: Address, mut info: RevmAccountInfo) {
        if let Some(code) = info.code.take() {
            let bytes = code.len();
            if self.codes.insert(info.code_hash, code).is_none() {
                self.code_bytes += bytes;
            }
        }
        self.accounts.insert(address, Some(info));
    }

    /// Overrides a storage slot.
    pub(crate) fn override_slot(&mut self, address: Address, slot: U256, value: U256) {
        let before = self.slots.entry(address).or_default().insert(slot, value);
        self.slot_count += usize::from(before.is_none());
    }

    /// Sets all storage slots of the account to zero.
    pub(crate) fn empty_storage(&mut self, address: Address) {
        self.emptied.insert(address);
        self.slot_count -= self.slots.remove(&address).map_or(0, |slots| slots.len());
    }

    /// Returns whether all slots of the account are zero, except for [`Self::known_slots`].
    pub(crate) fn is_emptied(&self, address: Address) -> bool {
        let is_gone = matches!(self.accounts.get(&address), Some(None));
        is_gone || self.emptied.contains(&address)
    }

    fn known_slot(&self, address: Address, slot: U256) -> Option<U256> {
        self.slots.get(&address)?.get(&slot).copied()
    }

    /// Returns the account's slots that were read or written, without those of a kept replay.
    pub(crate) fn known_slots(&self, address: Address) -> impl Iterator<Item = (U256, U256)> + '_ {
        let known = self.slots.get(&address).into_iter().flatten();
        known.map(|(slot, value)| (*slot, *value))
    }

    fn read_account(&self, address: Address) -> Result<Option<RevmAccountInfo>, DatabaseError> {
        let earlier = self
            .earlier
            .as_ref()
            .and_then(|earlier| earlier.account(address));
        earlier.map_or_else(|| Ok(self.state.account(address)?.map(revm_account)), Ok)
    }

    fn read_slot(&self, address: Address, slot: U256) -> Result<U256, DatabaseError> {
        let earlier = self
            .earlier
            .as_ref()
            .and_then(|earlier| earlier.slot(address, slot));
        earlier.map_or_else(|| Ok(self.state.storage(address, slot)?), Ok)
    }

    fn read_code(&self, hash: B256) -> Result<Bytecode, DatabaseError> {
        let earlier = self.earlier.as_ref().and_then(|earlier| earlier.code(hash));
        earlier.map_or_else(|| Ok(self.state.code(hash)?), Ok)
    }

    /// Overrides the hash of a block.
    pub(crate) fn override_block_hash(&mut self, number: u64, hash: B256) {
        self.block_hashes.insert(number, hash);
    }
}

impl Cancellable for StateDatabase<'_> {
    fn cancel_flag(&self) -> &CancelFlag {
        self.cancel
    }
}

impl Database for StateDatabase<'_> {
    type Error = DatabaseError;

    fn basic(&mut self, address: Address) -> Result<Option<RevmAccountInfo>, DatabaseError> {
        if let Some(account) = self.accounts.get(&address) {
            return Ok(account.clone());
        }
        let account = self.read_account(address)?;
        self.accounts.insert(address, account.clone());
        Ok(account)
    }

    fn code_by_hash(&mut self, code_hash: B256) -> Result<Bytecode, DatabaseError> {
        if let Some(code) = self.codes.get(&code_hash) {
            return Ok(code.clone());
        }
        let code = self.read_code(code_hash)?;
        self.codes.insert(code_hash, code.clone());
        Ok(code)
    }

    fn storage(&mut self, address: Address, slot: U256) -> Result<U256, DatabaseError> {
        if let Some(value) = self.known_slot(address, slot) {
            return Ok(value);
        }
        if self.overwrites || self.emptied.contains(&address) {
            return Ok(U256::ZERO);
        }
        let value = self.read_slot(address, slot)?;
        self.override_slot(address, slot, value);
        Ok(value)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, DatabaseError> {
        if let Some(hash) = self.block_hashes.get(&number) {
            return Ok(*hash);
        }
        // The lookup may have to decode a block.
        let hash = (self.hash_of_block)(number)?;
        self.block_hashes.insert(number, hash);
        Ok(hash)
    }
}

/// Reads without caching.
impl DatabaseRef for StateDatabase<'_> {
    type Error = DatabaseError;

    fn basic_ref(&self, address: Address) -> Result<Option<RevmAccountInfo>, DatabaseError> {
        match self.accounts.get(&address) {
            Some(account) => Ok(account.clone()),
            None => self.read_account(address),
        }
    }

    fn code_by_hash_ref(&self, code_hash: B256) -> Result<Bytecode, DatabaseError> {
        match self.codes.get(&code_hash) {
            Some(code) => Ok(code.clone()),
            None => self.read_code(code_hash),
        }
    }

    fn storage_ref(&self, address: Address, slot: U256) -> Result<U256, DatabaseError> {
        match self.known_slot(address, slot) {
            Some(value) => Ok(value),
            None if self.emptied.contains(&address) => Ok(U256::ZERO),
            None => self.read_slot(address, slot),
        }
    }

    fn block_hash_ref(&self, number: u64) -> Result<B256, DatabaseError> {
        Ok(match self.block_hashes.get(&number) {
            Some(hash) => *hash,
            None => (self.hash_of_block)(number)?,
        })
    }
}

/// Applies a transaction's changes for the runs after it.
impl DatabaseCommit for StateDatabase<'_> {
    /// Checks the cases in this order, as `OverlayDatabase` does: untouched, destroyed, created (kept even if empty),
    /// empty (EIP-161), updated.
    fn commit(&mut self, changes: AddressMap<Account>) {
        for (address, account) in changes {
            if !account.is_touched() {
                continue;
            }
            if account.is_selfdestructed() {
                self.empty_storage(address);
                self.accounts.insert(address, None);
                continue;
            }
            if account.is_created() {
                self.empty_storage(address);
            } else if account.is_empty() && !self.keeps_empty {
                self.accounts.insert(address, None);
                continue;
            }
            for (slot, value) in account.changed_storage_slots() {
                self.override_slot(address, *slot, value.present_value());
            }
            self.override_account(address, account.info);
        }
    }
}

#[cfg(test)]
mod tests;
