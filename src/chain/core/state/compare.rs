//! Finds the accounts and slots in which two states differ.

use super::{AccountInfo, State, trie::Trie};
use alloy::primitives::{Address, U256};

/// A key with its new value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Update {
    Account(Address, Option<AccountInfo>),
    /// An account, a slot, and its value.
    Slot(Address, U256, U256),
}

impl State {
    /// Passes the updates to `visit` that turn the trie of `before` into this one.
    pub(crate) fn updates_since(&self, before: &Self, mut visit: impl FnMut(Update)) {
        let empty = Trie::default();
        before.accounts.compare(&self.accounts, &mut |old, new| {
            let Some(address) = new.or(old).map(|account| account.address) else {
                return;
            };
            let info = new.map(|account| account.info);
            if info != old.map(|account| account.info) {
                visit(Update::Account(address, info));
            }
            let [old, new] =
                [old, new].map(|account| account.map_or(&empty, |account| &account.storage));
            old.compare(new, &mut |old, new| {
                let [before, value] =
                    [old, new].map(|slot| slot.map_or(U256::ZERO, |slot| slot.value));
                if let Some(slot) = new.or(old).filter(|_| value != before) {
                    visit(Update::Slot(address, slot.slot, value));
                }
            });
        });
    }
}
