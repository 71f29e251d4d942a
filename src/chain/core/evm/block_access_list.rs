//! Builds a block's access list (EIP-7928): every account and slot that its execution reads, and the value after each
//! change.
//!
//! *Invariant.* Only what is committed enters the list, so a transaction that is tried and left out leaves no trace.

use crate::spec::{ForkRules, Hardfork};
use alloy::primitives::{Address, Bytes, U256};
use revm::state::{
    EvmState,
    bal::{Bal, BlockAccessIndex},
};

/// The access list of a block that is being executed.
#[derive(Debug)]
pub struct AccessListBuilder {
    list: Bal,
    /// The running step: 0 for the first system calls, then one for each transaction, then one for the rest.
    index: BlockAccessIndex,
}

impl AccessListBuilder {
    /// Begins a list, if blocks of these rules have one.
    pub fn new(rules: &ForkRules) -> Option<Self> {
        rules.is_active(Hardfork::Amsterdam).then(|| Self {
            list: Bal::new(),
            index: BlockAccessIndex::PRE_EXECUTION,
        })
    }

    /// Ends the first system calls, or a transaction.
    pub(super) fn end_step(&mut self) {
        self.index.increment();
    }

    /// Adds what a run has read and changed.
    pub(super) fn add(&mut self, changes: &EvmState) {
        for (address, account) in changes {
            self.list.update_account(self.index, *address, account);
        }
    }

    /// Adds a slot that was accessed without the EVM. It counts as read if its value stays.
    pub(super) fn add_slot(&mut self, address: Address, slot: U256, before: U256, after: U256) {
        let slots = &mut self
            .list
            .accounts
            .entry(address)
            .or_default()
            .storage
            .storage;
        slots
            .entry(slot)
            .or_default()
            .update(self.index, &before, after);
    }

    /// Returns the number of accounts and slots.
    pub(super) fn items(&self) -> u64 {
        let accounts = self.list.accounts.values();
        accounts
            .map(|account| 1 + account.storage.storage.len() as u64)
            .sum()
    }

    /// Returns the list's RLP, whose hash is in the header.
    pub fn finish(self) -> Bytes {
        alloy_rlp::encode(self.list.into_alloy_bal()).into()
    }
}
