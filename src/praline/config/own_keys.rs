//! Tells the user's own keys from test keys.
//!
//! A key or a phrase is meant for tests if it is well known, if Praline has generated it, or if the
//! command line or a package's options have it. Any other one may hold real money, so it is never
//! printed, and other machines get its signatures only if the user has said so.

use super::{BUILTIN_CONFIG, ConfigKeys, Settings, Wallet, chain::Resolved, file::File};
use alloy::primitives::{Address, hex};
use praline_chain::{
    accounts::{DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount, GANACHE_MNEMONIC},
    policy::{KeyKind, KeyKinds},
};
use praline_rpc::GivenKeys;
use std::{collections::BTreeSet, sync::Arc};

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

/// Returns the addresses of the accounts whose keys are well known. The chain has `count` accounts.
pub(crate) fn well_known_among<'a>(
    accounts: impl IntoIterator<Item = &'a DevAccount>,
    count: usize,
) -> BTreeSet<Address> {
    let (published, others): (Vec<_>, Vec<_>) = accounts
        .into_iter()
        .partition(|account| !account.key.is_zero() && is_published(account.key));
    let mut known: BTreeSet<_> = published.iter().map(|account| account.address).collect();
    let mut unknown: BTreeSet<_> = others.iter().map(|account| account.address).collect();
    for phrase in WELL_KNOWN_PHRASES {
        if unknown.is_empty() {
            break;
        }
        let count = count.clamp(DERIVED_MIN, DERIVED_MAX);
        let derived = DevAccount::from_mnemonic(phrase, DEFAULT_PATH, count).unwrap_or_default();
        known.extend(derived.iter().filter_map(|own| unknown.take(&own.address)));
    }
    known
}

/// The dev accounts and the phrase that are not meant for tests.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnKeys {
    given: GivenKeys,
    /// The config's keys that any start recognizes as well known.
    well_known: BTreeSet<Address>,
    /// The own keys that only the stored chain has.
    stored: BTreeSet<Address>,
    pub(crate) has_phrase: bool,
}

impl OwnKeys {
    /// Finds them among the accounts that a file and its flags give.
    pub(super) fn of(file: &File, settings: &Settings, chain: &Resolved) -> Self {
        let accounts = &chain.spec.accounts;
        let in_config = settings.parent.config_keys;
        let is_private = |key| match settings.flag_of(key) {
            Some(_) => !settings.is_argument(key),
            None => in_config != ConfigKeys::Test,
        };
        let phrase = file
            .accounts
            .as_ref()
            .and_then(|keys| keys.mnemonic.as_deref());
        let is_generated = settings.flag_of("accounts.mnemonic") == Some("--mnemonic-random");
        let has_phrase = phrase.is_some_and(|phrase| !is_well_known(phrase))
            && !is_generated
            && is_private("accounts.mnemonic");

        let listed = file
            .account
            .iter()
            .filter_map(|keys| keys.private_key.as_ref());
        let listed: BTreeSet<_> = listed.filter_map(|key| hex::decode(key).ok()).collect();
        let has_own_list = is_private("account");
        let private = accounts.iter().filter(|account| {
            if listed.contains(&account.key[..]) {
                has_own_list
            } else {
                has_phrase
            }
        });
        let private = private.chain(&chain.genesis_signers);
        let mut well_known = well_known_among(private.clone(), accounts.len());
        let own = private.filter(|account| !well_known.contains(&account.address));

        let test = accounts.iter().map(|test| (test.address, KeyKind::Test));
        let mut kinds: KeyKinds = test.collect();
        kinds.extend(own.map(|own| (own.address, KeyKind::Own)));

        let is_default = |wallet: &Wallet| {
            is_well_known(&wallet.mnemonic) && wallet.derivation_path == DEFAULT_PATH
        };
        if chain.wallet.as_ref().is_some_and(is_default) {
            let derived = accounts.iter().filter(|account| {
                !listed.contains(&account.key[..]) && kinds[&account.address] == KeyKind::Test
            });
            well_known.extend(derived.map(|account| account.address));
        }
        Self {
            well_known,
            given: GivenKeys {
                kinds: Arc::new(kinds),
                are_hidden: in_config == ConfigKeys::Hidden,
            },
            stored: BTreeSet::new(),
            has_phrase,
        }
    }

    /// Returns the kinds that this start knows without the chain's log.
    pub(crate) fn kinds(&self) -> &KeyKinds {
        &self.given.kinds
    }

    /// Returns those kinds, without the well-known keys among the chain's `first` accounts.
    pub(crate) fn worth_recording(&self, first: &[DevAccount]) -> KeyKinds {
        let mut kinds = self.kinds().clone();
        for DevAccount { address, .. } in first {
            if self.well_known.contains(address) {
                kinds.remove(address);
            }
        }
        kinds
    }

    /// Returns what a server needs to guard the own keys.
    pub(crate) fn for_server(&self) -> GivenKeys {
        self.given.clone()
    }

    pub(crate) fn add_key(&mut self, address: Address, kind: KeyKind) {
        Arc::make_mut(&mut self.given.kinds).insert(address, kind);
    }

    pub(crate) fn add_well_known_key(&mut self, address: Address) {
        self.add_key(address, KeyKind::Test);
        self.well_known.insert(address);
    }

    pub(crate) fn remove_key(&mut self, address: Address) {
        Arc::make_mut(&mut self.given.kinds).remove(&address);
    }

    /// Adds an own key that the stored chain has.
    pub(crate) fn add_stored_key(&mut self, address: Address) {
        self.stored.insert(address);
    }

    pub(crate) fn contains(&self, account: &DevAccount) -> bool {
        self.kinds().get(&account.address) == Some(&KeyKind::Own)
            || self.stored.contains(&account.address)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.stored.is_empty() && !self.kinds().values().any(|kind| *kind == KeyKind::Own)
    }
}
