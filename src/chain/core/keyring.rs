//! The accounts whose transactions the chain signs: those of the config, and changes by clients (`personal_*`,
//! `evm_addAccount`).
//!
//! They are a part of the replicated chain, so a key that one node imports signs on every node, also after a restart.
//! An account of the config is unlocked from the start and has no passphrase. An added account is locked until a client
//! unlocks it with its passphrase. Without a key (`evm_addAccount`) it behaves like an impersonated account.
//!
//! *Invariant.* Times and new keys are passed in, so there is no clock and no randomness. Passphrases are stored as
//! their Keccak-256. A backup contains imported keys only encrypted with their passphrases, so a key is as safe as its
//! passphrase. It does not contain the keys of the config.

#[cfg(test)]
mod tests;

use crate::{Chain, Rejection, accounts::DevAccount, command::Permission};
use alloy::primitives::{Address, B256, keccak256};
use serde::{Deserialize, Serialize};

pub use crate::limits::defaults::ADDED_MAX;

/// The time until which a permanently unlocked account is unlocked.
pub const FOREVER: u64 = u64::MAX;

/// Changes that clients made to the accounts, as a persistent value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyring {
    /// The added and changed accounts. An account of the config is listed once it has changed.
    #[serde(with = "crate::persistent::map")]
    changed: imbl::OrdMap<Address, Entry>,
}

/// An account that was added or changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    /// The private key; `None` if the account's transactions need no signature.
    key: Option<B256>,
    /// Keccak-256 of the passphrase; `None` if every passphrase is accepted.
    passphrase: Option<B256>,
    /// Unix milliseconds; 0 for a locked account.
    unlocked_until_ms: u64,
    form: Form,
}

/// The form of an entry. Its number is stored where release 9bdc5ad had the flag `removed`, so new forms go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Form {
    /// Key and passphrase are stored unchanged.
    Plain,
    /// The account was removed.
    Removed,
    /// The entry comes from a backup: [`Entry::encrypt`] has changed key and passphrase.
    Encrypted,
}

impl Entry {
    fn is_removed(&self) -> bool {
        self.form == Form::Removed
    }

    /// Locks the account and encrypts its key with its passphrase. The key of a removed or configured one is dropped.
    fn encrypt(&mut self, address: Address) {
        if self.is_removed() {
            self.passphrase = None;
        }
        let Some(passphrase) = self.passphrase else {
            self.key = None;
            return;
        };
        if let (Some(key), Form::Plain) = (self.key, self.form) {
            *self = Self {
                key: Some(key ^ digest("key", passphrase, address)),
                passphrase: Some(digest("passphrase", passphrase, address)),
                unlocked_until_ms: 0,
                form: Form::Encrypted,
            };
        }
    }

    /// Decrypts the entry, if the passphrase is correct.
    fn decrypted(&self, address: Address, passphrase: B256) -> Option<Self> {
        let is_right = self.passphrase == Some(digest("passphrase", passphrase, address));
        (self.form == Form::Encrypted && is_right).then(|| Self {
            key: self.key.map(|key| key ^ digest("key", passphrase, address)),
            passphrase: Some(passphrase),
            unlocked_until_ms: self.unlocked_until_ms,
            form: Form::Plain,
        })
    }

    /// Returns whether the passphrase is correct.
    fn is_opened_by(&self, address: Address, passphrase: B256) -> bool {
        match self.form {
            Form::Encrypted => self.decrypted(address, passphrase).is_some(),
            _ => self.passphrase.is_none_or(|own| own == passphrase),
        }
    }
}

/// Derives a digest from a passphrase, for one purpose and account.
fn digest(purpose: &str, passphrase: B256, address: Address) -> B256 {
    let parts: [&[u8]; 4] = [
        b"praline backup ",
        purpose.as_bytes(),
        passphrase.as_slice(),
        address.as_slice(),
    ];
    keccak256(parts.concat())
}

/// Hashes a passphrase for storage and transport.
pub fn passphrase_hash(passphrase: &str) -> B256 {
    keccak256(passphrase)
}

impl Keyring {
    /// Returns the number of added and changed accounts.
    pub(crate) fn count(&self) -> usize {
        self.changed.len()
    }

    /// Adds a locked account.
    fn add(&mut self, address: Address, key: Option<B256>, passphrase: B256) {
        let entry = Entry {
            key,
            passphrase: Some(passphrase),
            unlocked_until_ms: 0,
            form: Form::Plain,
        };
        self.changed.insert(address, entry);
    }

    /// Returns the keyring for a backup, with encrypted keys.
    pub(crate) fn encrypted(&self) -> Self {
        let mut changed = self.changed.clone();
        for (address, entry) in &self.changed {
            let mut entry = entry.clone();
            entry.encrypt(*address);
            changed.insert(*address, entry);
        }
        Self { changed }
    }
}

impl Chain {
    /// Returns the entry of an account that was not removed.
    fn keyring_entry(&self, address: Address) -> Option<Entry> {
        let changed = self.settings.keyring.changed.get(&address);
        if changed.is_some_and(|entry| entry.is_removed() || entry.passphrase.is_some()) {
            return changed.filter(|entry| !entry.is_removed()).cloned();
        }
        let mut configured = self.spec.accounts.iter();
        let Some(account) = configured.find(|account| account.address == address) else {
            return changed.cloned();
        };
        // Zero stands for the key of a first account that the config lacks.
        let mut known = [account].into_iter().chain(self.random_accounts());
        let known = known.find(|known| known.address == address && !known.key.is_zero());
        Some(Entry {
            key: known.map(|known| known.key),
            passphrase: None,
            unlocked_until_ms: changed.map_or(FOREVER, |entry| entry.unlocked_until_ms),
            form: Form::Plain,
        })
    }

    /// Returns the accounts of the chain, also locked ones: first the dev accounts in the order of the config in force,
    /// then added ones by address.
    pub fn accounts(&self) -> Vec<Address> {
        let changed = &self.settings.keyring.changed;
        let configured = self.spec.accounts.iter().map(|account| account.address);
        let mut accounts: Vec<Address> = configured
            .filter(|address| changed.get(address).is_none_or(|entry| !entry.is_removed()))
            .collect();
        let known = accounts.len();
        for (address, entry) in changed {
            if !entry.is_removed() && !accounts[..known].contains(address) {
                accounts.push(*address);
            }
        }
        let random = self.random_accounts();
        accounts[known..].sort_by_cached_key(|address| {
            let position = random
                .iter()
                .position(|account| account.address == *address);
            position.unwrap_or(usize::MAX)
        });
        if let Some(adopted) = self.adopted().filter(|_| !changed.is_empty()) {
            let positions: std::collections::BTreeMap<Address, usize> =
                adopted.accounts().zip(0..).collect();
            accounts.sort_by_key(|address| positions.get(address).copied().unwrap_or(usize::MAX));
        }
        accounts
    }

    /// Returns whether the chain comes from a backup that has locked this account, or lacks it.
    pub fn has_lost_account(&self, address: Address) -> bool {
        match self.keyring_entry(address) {
            Some(entry) => entry.form == Form::Encrypted,
            None => self.appendix.instance.is_some(),
        }
    }

    /// Returns whether the account is one of [`Chain::accounts`].
    pub fn has_account(&self, address: Address) -> bool {
        self.keyring_entry(address).is_some()
    }

    /// Returns whether the chain has the private key of an account, even of a locked one.
    pub fn has_key(&self, address: Address) -> bool {
        self.keyring_entry(address)
            .is_some_and(|entry| entry.key.is_some())
    }

    /// Returns the accounts with their keys, except those that only a passphrase can decrypt.
    pub fn held_keys(&self) -> Vec<DevAccount> {
        let changed = &self.settings.keyring.changed;
        let mut held = self.spec.accounts.clone();
        held.retain(|account| {
            let entry = changed.get(&account.address);
            !account.key.is_zero() && entry.is_none_or(|entry| !entry.is_removed())
        });
        for (address, entry) in changed {
            if let (Some(key), Form::Plain) = (entry.key, entry.form) {
                let address = *address;
                held.push(DevAccount { address, key });
            }
        }
        held
    }

    /// Checks that the account is unlocked or impersonated now.
    pub fn can_send(&self, address: Address, now_ms: u64) -> Result<(), Rejection> {
        if self.settings.is_impersonated(&address) {
            return Ok(());
        }
        match self.keyring_entry(address) {
            None => Err(Rejection::UnknownAccount(address)),
            Some(entry) if entry.unlocked_until_ms <= now_ms => {
                Err(Rejection::AccountLocked(address))
            }
            Some(_) => Ok(()),
        }
    }

    /// Checks that the account can send a transaction now, or with this permission.
    pub fn may_send(
        &self,
        address: Address,
        permission: Option<Permission>,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        match (self.can_send(address, now_ms), permission) {
            (Ok(()), _) | (Err(_), Some(Permission::Impersonation)) => Ok(()),
            (Err(_), Some(Permission::Passphrase(hash))) => self.check_passphrase(address, hash),
            (Err(rejection), None) => Err(rejection),
        }
    }

    /// Returns the key that signs the account's transactions; `None` if there is none, or if it is locked and the
    /// permission does not open it. [`Chain::may_send`] is no proof of that, for it accepts impersonated accounts.
    pub fn signing_key(
        &self,
        address: Address,
        permission: Option<Permission>,
        now_ms: u64,
    ) -> Option<DevAccount> {
        if let Ok(open) = self.open_key(address, now_ms) {
            return open;
        }
        let Some(Permission::Passphrase(passphrase)) = permission else {
            return None;
        };
        self.check_passphrase(address, passphrase).ok()?;
        let entry = self.keyring_entry(address)?;
        let entry = entry.decrypted(address, passphrase).unwrap_or(entry);
        entry.key.map(|key| DevAccount { address, key })
    }

    /// Returns the key of an unlocked account; `None` if it has no key.
    pub fn open_key(&self, address: Address, now_ms: u64) -> Result<Option<DevAccount>, Rejection> {
        let entry = self
            .keyring_entry(address)
            .ok_or(Rejection::UnknownAccount(address))?;
        if entry.unlocked_until_ms <= now_ms {
            return Err(Rejection::AccountLocked(address));
        }
        Ok(entry.key.map(|key| DevAccount { address, key }))
    }

    /// Checks the account's passphrase.
    pub(crate) fn check_passphrase(
        &self,
        address: Address,
        passphrase: B256,
    ) -> Result<(), Rejection> {
        let entry = self
            .keyring_entry(address)
            .ok_or(Rejection::UnknownAccount(address))?;
        if entry.is_opened_by(address, passphrase) {
            Ok(())
        } else {
            Err(Rejection::WrongPassphrase(address))
        }
    }

    /// Checks that one more account can be added.
    pub(crate) fn check_room_for_account(
        &self,
        limit: crate::limits::Limit,
    ) -> Result<(), Rejection> {
        Ok(limit.check(self.settings.keyring.changed.len() + 1, "added accounts")?)
    }

    /// Adds a locked account. Returns `false` if it exists already.
    pub(crate) fn add_account(
        &mut self,
        address: Address,
        key: Option<B256>,
        passphrase: B256,
    ) -> bool {
        if self.has_account(address) {
            return false;
        }
        self.settings.keyring.add(address, key, passphrase);
        true
    }

    /// Removes an account. Returns `false` if it does not exist.
    pub(crate) fn remove_account(&mut self, address: Address) -> bool {
        self.change_account(address, |entry| entry.form = Form::Removed)
    }

    /// Locks an account. Returns `false` if it does not exist.
    pub(crate) fn lock_account(&mut self, address: Address) -> bool {
        self.change_account(address, |entry| entry.unlocked_until_ms = 0)
    }

    /// Unlocks an account until a time. Returns `false` if it does not exist. The passphrase was checked before.
    pub(crate) fn unlock_account(
        &mut self,
        address: Address,
        passphrase: B256,
        until_ms: u64,
    ) -> bool {
        self.change_account(address, |entry| {
            if let Some(decrypted) = entry.decrypted(address, passphrase) {
                *entry = decrypted;
            }
            if entry.form != Form::Encrypted {
                entry.unlocked_until_ms = until_ms;
            }
        })
    }

    fn change_account(&mut self, address: Address, change: impl FnOnce(&mut Entry)) -> bool {
        let Some(mut entry) = self.keyring_entry(address) else {
            return false;
        };
        change(&mut entry);
        let configured = self
            .spec
            .accounts
            .iter()
            .any(|account| account.address == address);
        let changed = &mut self.settings.keyring.changed;
        if entry.is_removed() && !configured {
            changed.remove(&address);
        } else {
            changed.insert(address, entry);
        }
        true
    }
}
