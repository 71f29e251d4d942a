//! Implements revm's database over a [`StateOverlay`]: runs read from it and commit to it.

use super::block_access_list::AccessListBuilder;
use crate::{
    cancel::CancelFlag,
    spec::{ForkRules, Hardfork},
    state::{AccountInfo, BlockHashes, MissingValue, StateError, StateOverlay, StateRead, Touched},
};
use alloy::primitives::{
    Address, B256, KECCAK256_EMPTY, U256,
    map::{AddressMap, AddressSet},
};
use revm::{
    Database, DatabaseCommit,
    bytecode::Bytecode,
    database_interface::DBErrorMarker,
    state::{Account, AccountInfo as RevmAccountInfo},
};
use std::collections::BTreeSet;

/// The accounts, slots, codes and block hashes that an execution read.
#[derive(Clone, Debug)]
pub struct AccessRecord {
    /// The accounts and their slots.
    pub touched: Touched,
    /// The hashes of the codes.
    pub codes: BTreeSet<B256>,
    /// The oldest block whose hash was read; the executed block if none was.
    pub oldest_block: u64,
}

/// A failed read of the state during an EVM run.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct DatabaseError(#[from] pub StateError);

impl DBErrorMarker for DatabaseError {}

/// Converts an account to revm's, without its code.
pub fn revm_account(account: AccountInfo) -> RevmAccountInfo {
    RevmAccountInfo {
        balance: account.balance,
        nonce: account.nonce,
        code_hash: account.code_hash,
        ..RevmAccountInfo::default()
    }
    .without_code()
}

/// A database whose changes go into an overlay of the next state.
#[derive(derive_more::Debug)]
#[debug("OverlayDatabase")]
pub struct OverlayDatabase<'a> {
    /// The changes so far.
    pub overlay: &'a mut StateOverlay,
    /// The source of `BLOCKHASH`.
    pub block_hash: BlockHashes<'a>,
    /// Whether touched empty accounts are removed (EIP-161).
    pub clears_empty_accounts: bool,
    /// Records what the run reads, if wanted.
    pub accesses: Option<&'a mut AccessRecord>,
    /// Gets all that is committed, if the block has an access list.
    pub access_list: Option<&'a mut AccessListBuilder>,
    /// Aborts the runs over it.
    pub cancel: &'a CancelFlag,
    /// Whether to fill `occupied`.
    pub tracks_occupied: bool,
    /// Accounts that were read, and that have storage but neither nonce nor code (EIP-7610).
    pub occupied: AddressSet,
}

impl<'a> OverlayDatabase<'a> {
    /// Creates a database that records nothing.
    pub fn new(
        overlay: &'a mut StateOverlay,
        block_hash: BlockHashes<'a>,
        rules: &ForkRules,
        cancel: &'a CancelFlag,
    ) -> Self {
        Self {
            overlay,
            block_hash,
            clears_empty_accounts: rules.is_active(Hardfork::SpuriousDragon),
            accesses: None,
            access_list: None,
            cancel,
            tracks_occupied: false,
            occupied: AddressSet::default(),
        }
    }

    /// Ends the first system calls or a transaction, for the access list.
    pub fn end_step(&mut self) {
        if let Some(list) = &mut self.access_list {
            list.end_step();
        }
    }
}

impl Database for OverlayDatabase<'_> {
    type Error = DatabaseError;

    fn basic(&mut self, address: Address) -> Result<Option<RevmAccountInfo>, DatabaseError> {
        if let Some(accesses) = &mut self.accesses {
            accesses.touched.account(address);
        }
        let account = self.overlay.read_account(address)?;
        if self.tracks_occupied
            && account.is_none_or(|info| info.nonce == 0 && info.code_hash == KECCAK256_EMPTY)
            && self.overlay.state().storage_of(address).next().is_some()
        {
            self.occupied.insert(address);
        }
        Ok(account.map(revm_account))
    }

    fn code_by_hash(&mut self, code_hash: B256) -> Result<Bytecode, DatabaseError> {
        if let Some(accesses) = &mut self.accesses {
            accesses.codes.insert(code_hash);
        }
        Ok(self.overlay.code(code_hash)?)
    }

    fn storage(&mut self, address: Address, slot: U256) -> Result<U256, DatabaseError> {
        if let Some(accesses) = &mut self.accesses {
            accesses.touched.slot(address, slot);
        }
        Ok(self.overlay.read_storage(address, slot)?)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, DatabaseError> {
        if let Some(accesses) = &mut self.accesses {
            accesses.oldest_block = accesses.oldest_block.min(number);
        }
        match (self.block_hash)(number) {
            Err(StateError::Missing(MissingValue::Fact(key))) => {
                Ok(self.overlay.unknown(key, B256::ZERO)?)
            }
            found => Ok(found?),
        }
    }
}

impl DatabaseCommit for OverlayDatabase<'_> {
    /// Checks the cases in this order: untouched, destroyed, created (kept even if empty), empty (EIP-161), updated.
    fn commit(&mut self, changes: AddressMap<Account>) {
        if let Some(list) = &mut self.access_list {
            list.add(&changes);
        }
        for (address, account) in changes {
            if !account.is_touched() {
                continue;
            }
            if account.is_selfdestructed() {
                self.overlay.remove_account(address);
                continue;
            }
            if account.is_created() {
                self.overlay.clear_storage(address);
            } else if account.is_empty() && self.clears_empty_accounts {
                self.overlay.remove_account(address);
                continue;
            }
            if let Some(code) = &account.info.code {
                // revm has hashed the code already, and mostly it is stored: the closure runs for new code only.
                self.overlay
                    .keep_code(account.info.code_hash, || code.original_bytes());
            }
            self.overlay.set_account(
                address,
                AccountInfo {
                    nonce: account.info.nonce,
                    balance: account.info.balance,
                    code_hash: account.info.code_hash,
                },
            );
            for (slot, value) in account.changed_storage_slots() {
                self.overlay
                    .set_storage(address, *slot, value.present_value());
            }
        }
    }
}
