//! Builds a whole state at once, from a genesis or from the store at start.

use super::{
    AccountInfo, State, analysed,
    leaf::{Account, Slot},
    trie::Leaves,
};
use alloy::primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256};

/// Builds a state from accounts, several times faster than a [`super::StateOverlay`]. Large states are built and hashed
/// on all cores. Each key is hashed once, so the cache of hashes is not used.
#[derive(Debug, Default)]
pub struct StateBuilder {
    accounts: Leaves<Account>,
    codes: imbl::HashMap<B256, revm::bytecode::Bytecode>,
}

/// Collects the slots of one account.
#[derive(Debug, Default)]
pub(crate) struct StorageBuilder(Leaves<Slot>);

impl StorageBuilder {
    /// Adds a slot, unless its value is zero.
    pub(crate) fn add(&mut self, slot: U256, value: U256) {
        if !value.is_zero() {
            let key = keccak256(slot.to_be_bytes::<32>());
            self.0.push(key, Slot { slot, value });
        }
    }
}

impl StateBuilder {
    /// Adds an account and its storage without zero slots. If an address is added twice, the first one counts.
    pub fn add_account(
        &mut self,
        address: Address,
        info: AccountInfo,
        storage: impl IntoIterator<Item = (U256, U256)>,
    ) {
        let mut slots = StorageBuilder::default();
        for (slot, value) in storage {
            slots.add(slot, value);
        }
        self.add_with_storage(address, info, slots);
    }

    /// Does the same with slots that were collected before.
    pub(crate) fn add_with_storage(
        &mut self,
        address: Address,
        info: AccountInfo,
        slots: StorageBuilder,
    ) {
        let account = Account {
            address,
            info,
            storage: slots.0.into_trie(),
        };
        self.accounts.push(keccak256(address), account);
    }

    /// Adds a code and returns its hash.
    pub fn add_code(&mut self, code: Bytes) -> B256 {
        let hash = keccak256(&code);
        if hash != KECCAK256_EMPTY {
            self.codes.insert(hash, analysed(code));
        }
        hash
    }

    /// Builds the state.
    pub fn finish(self) -> State {
        State {
            accounts: self.accounts.into_trie(),
            codes: self.codes,
            known: None,
        }
    }
}
