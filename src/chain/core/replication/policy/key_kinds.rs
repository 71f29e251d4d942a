//! Tells the user's own keys from test keys, among those that configs have given to a chain.
//!
//! A chain can keep a key after the config that brought it is gone, so each start records the kinds
//! of its keys in the log.
//!
//! *Invariant.* A configured key of which nothing is known counts as the user's own.

use crate::{Chain, accounts::DevAccount};
use alloy::primitives::Address;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a key is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum KeyKind {
    /// It is well known or generated, or the user has passed it in the open.
    Test,
    /// It may hold real money.
    Own,
}

/// The kinds of keys, by their addresses.
pub type KeyKinds = BTreeMap<Address, KeyKind>;

impl Chain {
    /// Returns the kind of a key, if the log of this main chain tells it.
    pub fn recorded_key_kind(&self, address: Address) -> Option<KeyKind> {
        let recorded = self.appendix.key_kinds.get(&address).copied();
        recorded.or_else(|| is_among(self.random_accounts(), address).then_some(KeyKind::Test))
    }

    /// Returns whether an account of this chain has, or has had, one of the user's own keys.
    /// `given` has the kinds that this member's start knows, which take precedence over those of
    /// the `main` chain. A key that a client has added is not one: its passphrase guards it.
    pub fn is_own_key(&self, address: Address, given: &KeyKinds, main: &Self) -> bool {
        let known = given.get(&address).copied();
        match known.or_else(|| main.recorded_key_kind(address)) {
            Some(kind) => kind == KeyKind::Own,
            None => self.is_configured(address) || main.is_configured(address),
        }
    }

    fn is_configured(&self, address: Address) -> bool {
        let adopted = self.adopted();
        is_among(&self.spec.accounts, address)
            || self.policy().keys().contains_key(&address)
            || adopted.is_some_and(|adopted| adopted.accounts().any(|listed| listed == address))
    }
}

fn is_among(accounts: &[DevAccount], address: Address) -> bool {
    accounts.iter().any(|account| account.address == address)
}
