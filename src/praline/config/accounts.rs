//! Creates the accounts of the genesis block, from a mnemonic or one by one.

use super::{
    Ether, Wallet,
    document::Key,
    error::{ConfigError, Problem},
    file::{AccountSection, AccountsSection, ChainSection},
    settings::Provenance,
    values::{AccountAddress, Coinbase, number},
};
use alloy::primitives::{Address, B256, hex};
use praline_chain::{
    accounts::{AccountError, DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount},
    spec::{ChainSpec, GenesisAccount},
};
use std::collections::{BTreeMap, BTreeSet};

const DEFAULT_COUNT: u64 = 10;
const DEFAULT_BALANCE_ETHER: u64 = 10_000;

/// The keys of every node, the balances of the genesis block, and the mnemonic.
pub(super) struct Accounts {
    pub(super) signers: Vec<DevAccount>,
    pub(super) alloc: BTreeMap<Address, GenesisAccount>,
    pub(super) wallet: Option<Wallet>,
}

/// Reads `[accounts]` (a mnemonic) and `[[account]]` (one by one). The default is anvil's ten accounts.
pub(super) fn resolve(
    phrase: Option<&AccountsSection>,
    named: &[AccountSection],
    origins: &Provenance<'_>,
) -> Result<Accounts, ConfigError> {
    let mut all = Accounts {
        signers: Vec::new(),
        alloc: BTreeMap::new(),
        wallet: None,
    };
    let default = AccountsSection::default();
    let phrase = phrase.or_else(|| named.is_empty().then_some(&default));
    if let Some(section) = phrase {
        all.add_phrase(section, origins)?;
    }
    for (index, section) in named.iter().enumerate() {
        all.add_named(section).map_err(|(name, problem)| {
            origins.invalid(Key::in_item("account", index, name), problem)
        })?;
    }
    Ok(all)
}

impl Accounts {
    /// Returns the addresses that are only funded.
    pub(super) fn without_keys(&self) -> Vec<Address> {
        let mut others: BTreeSet<Address> = self.alloc.keys().copied().collect();
        for signer in &self.signers {
            others.remove(&signer.address);
        }
        others.into_iter().collect()
    }

    /// Returns the configured beneficiary of blocks, which may be one of these accounts.
    pub(super) fn coinbase(
        &self,
        section: &ChainSection,
        origins: &Provenance<'_>,
    ) -> Result<Option<Address>, ConfigError> {
        let address = section.coinbase.map(|coinbase| match coinbase {
            Coinbase::Address(address) => Ok(address),
            Coinbase::DevAccount(index) => {
                let address = self
                    .signers
                    .get(usize::from(index))
                    .map(|account| account.address);
                address.ok_or_else(|| Problem::Type(format!("there is no dev account {index}")))
            }
        });
        address
            .transpose()
            .map_err(|problem| origins.invalid(Key::of("chain", "coinbase"), problem))
    }

    fn add_phrase(
        &mut self,
        section: &AccountsSection,
        origins: &Provenance<'_>,
    ) -> Result<(), ConfigError> {
        let count = number(section.count).unwrap_or(DEFAULT_COUNT);
        let wallet = Wallet {
            mnemonic: section
                .mnemonic
                .clone()
                .unwrap_or_else(|| DEFAULT_MNEMONIC.to_owned()),
            derivation_path: section
                .derivation_path
                .clone()
                .unwrap_or_else(|| DEFAULT_PATH.to_owned()),
        };
        let balance = section
            .balance_ether
            .unwrap_or_else(|| Ether::whole(DEFAULT_BALANCE_ETHER))
            .0;
        let derive = match section.check_mnemonic {
            Some(false) => DevAccount::from_any_phrase,
            Some(true) | None => DevAccount::from_mnemonic,
        };
        let accounts =
            derive(&wallet.mnemonic, &wallet.derivation_path, count as usize).map_err(|error| {
                let name = match error {
                    AccountError::Path(..) => "derivation_path",
                    _ => "mnemonic",
                };
                origins.invalid(Key::of("accounts", name), Problem::Account(error))
            })?;
        for account in accounts {
            let genesis = GenesisAccount {
                balance,
                ..GenesisAccount::default()
            };
            self.alloc.insert(account.address, genesis);
            self.signers.push(account);
        }
        self.wallet = Some(wallet);
        let mut funded = section.funded.iter().flat_map(|list| list.split(','));
        funded
            .try_for_each(|pair| self.fund(pair.trim()))
            .map_err(|problem| origins.invalid(Key::of("accounts", "funded"), problem))
    }

    /// Sets a balance from anvil's `ADDRESS:ETHER`.
    fn fund(&mut self, pair: &str) -> Result<(), Problem> {
        let refuse = || Problem::Type(format!("`{pair}` is not `ADDRESS:ETHER`"));
        let (address, ether) = pair.split_once(':').ok_or_else(refuse)?;
        let Ether(balance) = toml::Value::from(ether).try_into().map_err(|_| refuse())?;
        let AccountAddress(address) = address.parse()?;
        self.alloc.entry(address).or_default().balance = balance;
        Ok(())
    }

    /// Returns the account of the mnemonic with this index.
    fn derive(&self, index: u16) -> Result<DevAccount, Problem> {
        let (phrase, path) = match &self.wallet {
            Some(wallet) => (&*wallet.mnemonic, &*wallet.derivation_path),
            None => (DEFAULT_MNEMONIC, DEFAULT_PATH),
        };
        let mut accounts = DevAccount::from_any_phrase(phrase, path, usize::from(index) + 1)?;
        accounts.pop().ok_or(Problem::AccountIdentity)
    }

    fn add_named(&mut self, section: &AccountSection) -> Result<(), (&'static str, Problem)> {
        let (name, address, account) = match (
            &section.private_key,
            &section.address,
            section.mnemonic_index,
        ) {
            (None, None, Some(index)) => {
                let account = self
                    .derive(index)
                    .map_err(|problem| ("mnemonic_index", problem))?;
                ("mnemonic_index", account.address, Some(account))
            }
            (Some(key), None, None) => {
                let account = parse_account(key).map_err(|problem| ("private_key", problem))?;
                ("private_key", account.address, Some(account))
            }
            (None, Some(address), None) => {
                let address = address
                    .parse::<AccountAddress>()
                    .map_err(|problem| ("address", problem))?
                    .0;
                ("address", address, None)
            }
            _ => return Err(("private_key", Problem::AccountIdentity)),
        };
        let balance = section.balance_ether.0;
        let genesis = GenesisAccount {
            balance,
            ..GenesisAccount::default()
        };
        if self.alloc.insert(address, genesis).is_some() {
            return Err((name, Problem::DuplicateAccount(address.to_string())));
        }
        self.signers.extend(account);
        Ok(())
    }
}

fn parse_account(text: &str) -> Result<DevAccount, Problem> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    if digits.chars().count() != 64 {
        return Err(Problem::PrivateKeyLength(digits.chars().count()));
    }
    let mut key = B256::ZERO;
    hex::decode_to_slice(digits, key.as_mut_slice()).or(Err(Problem::SecretHex))?;
    Ok(DevAccount::from_key(key)?)
}

/// Returns the indexes of the dev accounts to lock: all but those that `chain.unlocked` names by index or by address.
pub(super) fn locked(section: &ChainSection, spec: &ChainSpec) -> Vec<usize> {
    let is_named = |index: usize| {
        section
            .unlocked
            .iter()
            .flatten()
            .any(|text| text.parse() == Ok(index))
            || spec.dev.unlocked.contains(&spec.accounts[index].address)
    };
    (0..spec.accounts.len())
        .filter(|index| section.lock_accounts && !is_named(*index))
        .collect()
}
