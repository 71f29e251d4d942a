//! Tells the user's own keys from test keys.
//!
//! A key or a phrase is meant for tests if it is well known, if Praline has generated it, or if the
//! command line or a package's options have it. Any other one may hold real money, so it is never
//! printed, and other machines get its signatures only if the user has said so.

use super::{BUILTIN_CONFIG, Settings, chain::Resolved, file::File};
use alloy::primitives::{Address, hex};
use praline_chain::accounts::{DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount, GANACHE_MNEMONIC};
use std::collections::BTreeSet;

/// The configs in Praline's repository. The one for Docker has the keys of the first.
const PUBLISHED_CONFIGS: [&str; 4] = [
    BUILTIN_CONFIG,
    include_str!("../../../chain-config/browser.toml"),
    include_str!("../../../chain-config/decentralized-ganache.toml"),
    include_str!("../../../chain-config/single.toml"),
];
const WELL_KNOWN_PHRASES: [&str; 2] = [DEFAULT_MNEMONIC, GANACHE_MNEMONIC];
/// The bounds of the number of accounts that are derived from a phrase to recognize its keys.
/// Hardhat prints the first 20.
const DERIVED_MIN: usize = 20;
const DERIVED_MAX: usize = 1000;

/// Returns whether a key is in one of the repository's configs.
pub(crate) fn is_published(key: impl AsRef<[u8]>) -> bool {
    let digits = hex::encode(key);
    PUBLISHED_CONFIGS.iter().any(|text| text.contains(&digits))
}

/// Returns whether a phrase is the default of anvil and Hardhat, or ganache's deterministic one.
pub(crate) fn is_well_known(phrase: &str) -> bool {
    let has_same_words = |known: &&str| known.split(' ').eq(phrase.split_whitespace());
    WELL_KNOWN_PHRASES.iter().any(has_same_words)
}

/// The dev accounts and the phrase that are not meant for tests.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnKeys {
    accounts: BTreeSet<Address>,
    pub(crate) has_phrase: bool,
}

impl OwnKeys {
    /// Finds them among the accounts that a file and its flags give.
    pub(super) fn of(file: &File, settings: &Settings, chain: &Resolved) -> Self {
        let accounts = &chain.spec.accounts;
        let phrase = file
            .accounts
            .as_ref()
            .and_then(|keys| keys.mnemonic.as_deref());
        let is_generated = settings.flag_of("accounts.mnemonic") == Some("--mnemonic-random");
        let mut own = Self {
            accounts: BTreeSet::new(),
            has_phrase: phrase.is_some_and(|phrase| !is_well_known(phrase))
                && !is_generated
                && !settings.is_argument("accounts.mnemonic"),
        };

        let listed = file
            .account
            .iter()
            .filter_map(|keys| keys.private_key.as_ref());
        let listed: BTreeSet<_> = listed.filter_map(|key| hex::decode(key).ok()).collect();
        let has_own_list = !settings.is_argument("account");
        let has_phrase = own.has_phrase;
        let candidates = accounts.iter().filter(|account| {
            if listed.contains(&account.key[..]) {
                has_own_list
            } else {
                has_phrase
            }
        });
        own.add(candidates.chain(&chain.genesis_signers), accounts.len());
        own
    }

    /// Adds the accounts whose keys are not well known. The chain has `count` accounts in all.
    pub(crate) fn add<'a>(&mut self, accounts: impl Iterator<Item = &'a DevAccount>, count: usize) {
        let unknown = accounts.filter(|account| !is_published(account.key));
        let mut unknown: BTreeSet<_> = unknown.map(|account| account.address).collect();
        for phrase in WELL_KNOWN_PHRASES {
            if unknown.is_empty() {
                return;
            }
            let count = count.clamp(DERIVED_MIN, DERIVED_MAX);
            for known in DevAccount::from_mnemonic(phrase, DEFAULT_PATH, count).unwrap_or_default()
            {
                unknown.remove(&known.address);
            }
        }
        self.accounts.extend(unknown);
    }

    pub(crate) fn contains(&self, account: &DevAccount) -> bool {
        self.accounts.contains(&account.address)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.accounts.is_empty()
    }
}
