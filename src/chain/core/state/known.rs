//! Keeps a forked state's facts about the block from which it forks.
//!
//! The trie of a forked state holds the known facts and the changes since. So its root commits to all known values, and
//! is the same on all nodes. An account or a slot that is not in the trie is absent only if there is such a fact, or if
//! it was removed here.
//!
//! A contract that is destroyed here and made again inherits no slot from the upstream network: [`OWN_STORAGE`] marks
//! it. The mark is a slot like others, so that reverts, restarts and roots include it.
//!
//! Facts are known by the version of the chain that brought them. A state of an older version may get newer facts
//! ([`State::informed_by`]): its trie lacks them, and they are read beside it.

use super::{
    AccountInfo, MissingValue, State, StateDiff, StateError,
    leaf::{Account, Slot, hashed_address, hashed_slot},
};
use crate::facts::{FactKey, Facts, MissingFacts};
use alloy::{
    eips::{eip2935::HISTORY_STORAGE_ADDRESS, eip4788::BEACON_ROOTS_ADDRESS},
    primitives::{Address, B256, U256, keccak256},
};
use revm::bytecode::Bytecode;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::{Arc, LazyLock},
};

/// The slot that marks a storage that inherits no values from the upstream network. Its number is a text, which no
/// contract computes.
pub(crate) const OWN_STORAGE: U256 = U256::from_be_bytes(*b"praline: a storage that is local");
/// Its key in a storage trie.
static OWN_STORAGE_KEY: LazyLock<B256> = LazyLock::new(|| hashed_slot(OWN_STORAGE));

/// The facts of a forked state.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    pub(super) index: Arc<Index>,
    /// The version up to which the facts are in the trie.
    settled: u64,
    /// Collects unknown keys.
    missing: Option<MissingFacts>,
}

/// There is no fact about the account.
pub(super) struct NotKnown;

/// The facts by key, each with the version that brought it.
#[derive(Clone, Debug, Default)]
pub(super) struct Index {
    pub(super) accounts: imbl::HashMap<Address, (u64, Option<AccountInfo>)>,
    pub(super) slots: imbl::HashMap<(Address, U256), (u64, U256)>,
    pub(super) block_hashes: imbl::HashMap<u64, B256>,
    lists: imbl::OrdMap<u64, Arc<Facts>>,
}

/// Returns whether the account is a contract whose slots each block overwrites in turn (EIP-2935, EIP-4788). A block
/// must not need the network for the values that it overwrites, so the slots of these contracts are never put into the
/// trie as facts. What a block writes there is never zero on a fork.
pub(crate) fn is_ring(address: Address) -> bool {
    address == HISTORY_STORAGE_ADDRESS || address == BEACON_ROOTS_ADDRESS
}

impl Index {
    /// Adds facts. The first value of a key counts. A slot needs its account, which only an earlier fork may have had
    /// when the slot was requested.
    fn add(&mut self, version: u64, facts: &Arc<Facts>) {
        for (address, info) in &facts.accounts {
            self.accounts.entry(*address).or_insert((version, *info));
        }
        for (address, slot, value) in &facts.slots {
            if self.accounts.contains_key(address) {
                let entry = self.slots.entry((*address, *slot));
                entry.or_insert((version, *value));
            }
        }
        for (number, hash) in &facts.block_hashes {
            self.block_hashes.entry(*number).or_insert(*hash);
        }
        self.lists.insert(version, Arc::clone(facts));
    }

    fn lists_after(&self, version: u64) -> impl DoubleEndedIterator<Item = (&u64, &Arc<Facts>)> {
        let range = (Bound::Excluded(version), Bound::Unbounded);
        self.lists.range::<_, u64>(range)
    }
}

impl Known {
    /// Returns an account that is not in the trie.
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, NotKnown> {
        let (version, info) = self.index.accounts.get(&address).ok_or(NotKnown)?;
        // An account that was in the trie and is not there any more was removed.
        Ok(info.filter(|_| *version > self.settled))
    }

    /// Returns a slot that is not in the trie; `exists`: whether its account is there.
    fn slot(&self, address: Address, slot: U256, exists: bool) -> Option<U256> {
        let (version, info) = self.index.accounts.get(&address)?;
        if info.is_none() || (!exists && *version <= self.settled) {
            return Some(U256::ZERO);
        }
        let (version, value) = self.index.slots.get(&(address, slot))?;
        let is_beside = *version > self.settled || is_ring(address);
        Some(if is_beside { *value } else { U256::ZERO })
    }
}

/// Returns whether the account's storage inherits no values from the upstream network.
pub(super) fn is_own(account: &Account) -> bool {
    account.storage.get(&OWN_STORAGE_KEY).is_some()
}

impl State {
    /// Creates the state of a fork without facts.
    pub(crate) fn forked(before: &Self) -> Self {
        Self {
            known: Some(Known::default()),
            // The codes stay, because they are stored already and a restarted member would have them.
            codes: before.codes.clone(),
            ..Self::default()
        }
    }

    /// Returns the same state, which collects the keys of unknown facts in `missing` and returns guesses.
    #[must_use]
    pub(crate) fn collecting(&self, missing: &MissingFacts) -> Self {
        let mut state = self.clone();
        if let Some(known) = &mut state.known {
            known.missing = Some(missing.clone());
        }
        state
    }

    /// Returns whether this is the state of a fork.
    pub(crate) fn is_forked(&self) -> bool {
        self.known.is_some()
    }

    /// Returns whether reads may return guesses.
    pub(crate) fn is_collecting(&self) -> bool {
        let known = self.known.as_ref();
        known.is_some_and(|known| known.missing.is_some())
    }

    /// Returns whether a read of this state, or of a clone, returned a guess.
    pub fn has_guessed(&self) -> bool {
        let missing = self.known.as_ref().and_then(|known| known.missing.as_ref());
        missing.is_some_and(|missing| !missing.is_empty())
    }

    /// Returns the list in which this state collects unknown keys.
    pub fn missing_facts(&self) -> Option<&MissingFacts> {
        self.known.as_ref()?.missing.as_ref()
    }

    /// Returns the version of the newest facts.
    pub(crate) fn last_facts(&self) -> Option<u64> {
        let known = self.known.as_ref()?;
        known.index.lists.get_max().map(|(version, _)| *version)
    }

    /// Returns whether the fact is not known.
    pub fn lacks(&self, key: &FactKey) -> bool {
        let Some(known) = &self.known else {
            return false;
        };
        match key {
            FactKey::Account(address) => !known.index.accounts.contains_key(address),
            // An older block needs the value, which a later block overwrote without reading it.
            FactKey::Slot(address, slot) if is_ring(*address) => {
                known.slot(*address, *slot, true).is_none()
            }
            FactKey::Slot(address, slot) => {
                let key = hashed_address(address);
                self.known_slot(&key, &hashed_slot(*slot), *address, *slot)
                    .is_none()
            }
            FactKey::BlockHash(number) => !known.index.block_hashes.contains_key(number),
        }
    }

    /// Returns whether a write of the slot needs a fact that is not known.
    pub(crate) fn lacks_for_write(&self, address: Address, slot: U256) -> bool {
        !is_ring(address) && self.lacks(&FactKey::Slot(address, slot))
    }

    /// Returns the fact that is read beside the trie if the trie lacks the slot; see [`is_ring`].
    pub(crate) fn fact_beside(&self, address: Address, slot: U256) -> Option<U256> {
        let known = self.known.as_ref().filter(|_| is_ring(address))?;
        let (_, value) = known.index.slots.get(&(address, slot))?;
        Some(*value).filter(|value| !value.is_zero())
    }

    /// Returns whether the state's root commits to the key: to its value, or to its absence. It does not if a fork
    /// fetched the key later.
    pub fn covers(&self, key: &FactKey) -> bool {
        let Some(known) = &self.known else {
            return true;
        };
        let covers_account = |address: &Address| {
            let fact = known.index.accounts.get(address);
            fact.filter(|(version, _)| *version <= known.settled)
        };
        match key {
            FactKey::Account(address) => covers_account(address).is_some(),
            FactKey::Slot(address, slot) => {
                let leaf = self.leaf(*address);
                let is_in_trie =
                    leaf.is_some_and(is_own) || !self.stored_slot(*address, *slot).is_zero();
                let fact = known.index.slots.get(&(*address, *slot));
                let is_zero = fact.is_some_and(|(version, value)| {
                    *version <= known.settled && (value.is_zero() || !is_ring(*address))
                });
                let account = covers_account(address);
                account.is_some_and(|(_, info)| info.is_none() || is_in_trie || is_zero)
            }
            FactKey::BlockHash(_) => false,
        }
    }

    /// Returns an account, or fails if it is not known whether it exists. `key`: the hashed address.
    pub(super) fn known_account(
        &self,
        key: &B256,
        address: Address,
    ) -> Result<Option<AccountInfo>, NotKnown> {
        match (self.accounts.get(key), &self.known) {
            (Some(account), _) => Ok(Some(account.info)),
            (None, None) => Ok(None),
            (None, Some(known)) => known.account(address),
        }
    }

    /// Returns a slot, or `None` if its value is not known. `key` and `slot_key`: the hashed address and slot.
    pub(super) fn known_slot(
        &self,
        key: &B256,
        slot_key: &B256,
        address: Address,
        slot: U256,
    ) -> Option<U256> {
        let account = self.accounts.get(key);
        if let Some(found) = account.and_then(|account| account.storage.get(slot_key)) {
            return Some(found.value);
        }
        match &self.known {
            Some(known) if !account.is_some_and(is_own) => {
                known.slot(address, slot, account.is_some())
            }
            _ => Some(U256::ZERO),
        }
    }

    /// Returns whether the account exists on the upstream network, as far as is known.
    pub(super) fn is_on_network(&self, address: Address) -> bool {
        let known = self.known.as_ref();
        let fact = known.and_then(|known| known.index.accounts.get(&address));
        fact.is_some_and(|(_, info)| info.is_some())
    }

    /// Returns whether the upstream network has an account whose storage was removed here.
    pub(crate) fn has_lost_storage(&self, address: Address) -> bool {
        self.is_on_network(address) && self.leaf(address).is_none_or(is_own)
    }

    /// Returns whether the upstream network may have slots of the account that this fork has not read.
    pub fn has_unread_slots(&self, address: Address) -> bool {
        let Some(known) = &self.known else {
            return false;
        };
        match known.index.accounts.get(&address) {
            Some((_, info)) => info.is_some() && !self.has_lost_storage(address),
            None => true,
        }
    }

    /// Returns a slot as the upstream network has it, whatever was done here.
    pub(crate) fn network_slot(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let known = self.known.as_ref();
        let fact = known.and_then(|known| known.index.slots.get(&(address, slot)));
        match fact {
            Some((_, value)) => Ok(*value),
            None => self.unknown_slot(address, slot),
        }
    }

    /// Returns a slot from the history of changes. The values that blocks overwrite in the contracts of EIP-2935 and
    /// EIP-4788 are not known, so zero replaces such a fact.
    pub(crate) fn changed_slot(
        &self,
        (address, slot): (Address, U256),
        before: U256,
    ) -> Result<U256, StateError> {
        let Some(known) = self.known.as_ref().filter(|_| is_ring(address)) else {
            return Ok(before);
        };
        if !before.is_zero() {
            return Ok(before);
        }
        match known.slot(address, slot, true) {
            Some(value) => Ok(value),
            None => self.unknown_slot(address, slot),
        }
    }

    /// Returns the hash of the fork block or of an earlier one.
    pub(crate) fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        let known = self.known.as_ref();
        match known.and_then(|known| known.index.block_hashes.get(&number)) {
            Some(hash) => Ok(*hash),
            None => self.unknown(FactKey::BlockHash(number), B256::ZERO),
        }
    }

    /// Returns the placeholder for an unknown slot, after an overlay has `collected` other keys.
    pub(super) fn slot_guess(&self, collected: usize) -> U256 {
        self.missing_facts()
            .map_or(U256::ZERO, |missing| missing.slot_guess(collected))
    }

    pub(super) fn unknown_slot(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.unknown(FactKey::Slot(address, slot), self.slot_guess(0))
    }

    /// Collects the key of an unknown fact and returns the guess, or fails if no further keys are collected.
    pub(super) fn unknown<T>(&self, key: FactKey, guess: T) -> Result<T, StateError> {
        let known = self.known.as_ref();
        match known.and_then(|known| known.missing.as_ref()) {
            Some(missing) if missing.add(key) => Ok(guess),
            _ => Err(StateError::Missing(MissingValue::Fact(key))),
        }
    }

    /// Adds the facts of a version.
    pub(crate) fn add_facts(&mut self, version: u64, facts: &Arc<Facts>) {
        if let Some(known) = &mut self.known {
            Arc::make_mut(&mut known.index).add(version, facts);
            self.settle();
        }
    }

    /// Returns all lists of facts, by the version that brought them.
    pub(crate) fn facts(&self) -> impl Iterator<Item = (u64, Arc<Facts>)> + '_ {
        let lists = self.known.iter().flat_map(|known| known.index.lists.iter());
        lists.map(|(version, facts)| (*version, Arc::clone(facts)))
    }

    /// Returns the facts with these keys as the upstream network has them at the fork block, and the keys of unknown
    /// ones.
    pub fn known_facts(&self, block: B256, keys: &BTreeSet<FactKey>) -> (Facts, Vec<FactKey>) {
        let mut facts = Facts {
            block,
            ..Facts::default()
        };
        let mut copy = |key: &FactKey| {
            let index = &self.known.as_ref()?.index;
            match *key {
                FactKey::Account(address) => {
                    let (_, info) = index.accounts.get(&address)?;
                    let code = info.and_then(|info| self.codes.get(&info.code_hash));
                    facts.codes.extend(code.map(Bytecode::original_bytes));
                    facts.accounts.push((address, *info));
                }
                FactKey::Slot(address, slot) => {
                    let value = match index.accounts.get(&address)? {
                        (_, None) => U256::ZERO,
                        _ => index.slots.get(&(address, slot))?.1,
                    };
                    facts.slots.push((address, slot, value));
                }
                FactKey::BlockHash(number) => {
                    let hash = index.block_hashes.get(&number)?;
                    facts.block_hashes.push((number, *hash));
                }
            }
            Some(())
        };
        let unknown = keys.iter().filter(|key| copy(key).is_none());
        let unknown = unknown.copied().collect();
        (facts, unknown)
    }

    /// Returns the accounts that the upstream network is known to have or to lack, in order.
    pub(crate) fn account_facts(&self) -> BTreeMap<Address, Option<AccountInfo>> {
        let facts = self.known.iter().flat_map(|known| &known.index.accounts);
        facts
            .map(|(address, (_, info))| (*address, *info))
            .collect()
    }

    /// Returns the slots that it is known to have, in order.
    pub(crate) fn slot_facts(&self) -> BTreeMap<(Address, U256), U256> {
        let facts = self.known.iter().flat_map(|known| &known.index.slots);
        facts.map(|(key, (_, value))| (*key, *value)).collect()
    }

    /// Returns the version of the first facts, with which the fork began.
    pub(crate) fn forked_at(&self) -> Option<u64> {
        let known = self.known.as_ref()?;
        known.index.lists.get_min().map(|(version, _)| *version)
    }

    /// Returns the same state with the facts of a later one.
    #[must_use]
    pub(crate) fn informed_by(mut self, later: &Self) -> Self {
        if let (Some(own), Some(known)) = (&mut self.known, &later.known) {
            own.index = Arc::clone(&known.index);
            own.missing.clone_from(&known.missing);
            // The facts name codes that came with them.
            self.codes = later.codes.clone();
        }
        self
    }

    /// Returns this state, which is built on an earlier `base`, as if it were built on the present one. The facts since
    /// must not have changed the root of `base`.
    #[must_use]
    pub(crate) fn with_facts_of(mut self, base: &Self) -> Self {
        self.known.clone_from(&base.known);
        self
    }

    /// Prepares a step to a later version: adds the keys of the facts up to it to `keys`, which the caller then sets to
    /// their values in that version's trie.
    pub(crate) fn settle_by(&mut self, version: u64, keys: &mut StateDiff) {
        let Some(known) = &mut self.known else { return };
        let lists = known.index.lists_after(known.settled);
        for (_, facts) in lists.take_while(|(learned, _)| **learned <= version) {
            let accounts = facts.accounts.iter().map(|account| (account.0, None));
            keys.accounts.extend(accounts);
            // A slot that came before its account counts only when it comes again.
            let counts = |key: &_| {
                known
                    .index
                    .slots
                    .get(key)
                    .is_some_and(|(learned, _)| *learned <= version)
            };
            let slots = facts
                .slots
                .iter()
                .map(|slot| (slot.0, slot.1))
                .filter(counts);
            keys.storage.extend(slots.map(|key| (key, U256::ZERO)));
        }
        known.settled = known.settled.max(version);
    }

    /// Inserts the known facts that the trie lacks.
    pub(crate) fn settle(&mut self) {
        let Some(known) = &self.known else { return };
        let (index, settled) = (Arc::clone(&known.index), known.settled);
        for (version, facts) in index.lists_after(settled) {
            for code in &facts.codes {
                self.write_code(keccak256(code), code.clone());
            }
            for (address, info) in &facts.accounts {
                let is_first = index.accounts.get(address) == Some(&(*version, *info));
                let key = hashed_address(address);
                if info.is_some() && is_first && self.accounts.get(&key).is_none() {
                    self.write_account(&key, *address, *info);
                }
            }
            for (address, slot, value) in &facts.slots {
                let is_first = index.slots.get(&(*address, *slot)) == Some(&(*version, *value));
                if value.is_zero() || !is_first || is_ring(*address) {
                    continue;
                }
                let (key, slot_key) = (hashed_address(address), hashed_slot(*slot));
                if let Some(account) = self.accounts.get_mut(&key)
                    && account.storage.get(&slot_key).is_none()
                    && !is_own(account)
                {
                    let (slot, value) = (*slot, *value);
                    account.storage.insert(slot_key, Slot { slot, value });
                }
            }
        }
        if let (Some(known), Some((last, _))) = (&mut self.known, index.lists.get_max()) {
            known.settled = *last;
        }
    }

    /// Removes the facts newer than a version from the trie, which then has the root of that version again.
    pub(crate) fn unsettle(&mut self, version: u64) {
        let Some(known) = &mut self.known else { return };
        if known.settled <= version {
            return;
        }
        known.settled = version;
        let index = Arc::clone(&known.index);
        for (version, facts) in index.lists_after(version).rev() {
            for (address, slot, value) in &facts.slots {
                let is_first = index.slots.get(&(*address, *slot)) == Some(&(*version, *value));
                let key = hashed_address(address);
                let is_own = || self.accounts.get(&key).is_some_and(is_own);
                if !value.is_zero() && is_first && !is_ring(*address) && !is_own() {
                    self.write_slot(&key, &hashed_slot(*slot), *slot, U256::ZERO);
                }
            }
            for (address, info) in &facts.accounts {
                if info.is_some() && index.accounts.get(address) == Some(&(*version, *info)) {
                    self.accounts.remove(&hashed_address(address));
                }
            }
        }
    }

    /// Restores the facts that were stored beside a state.
    pub(crate) fn with_stored_facts(mut self, lists: &[(u64, Arc<Facts>)]) -> Self {
        let Some((last, _)) = lists.last() else {
            return self;
        };
        let mut known = Known {
            settled: *last,
            ..Known::default()
        };
        let index = Arc::make_mut(&mut known.index);
        for (version, facts) in lists {
            index.add(*version, facts);
            for code in &facts.codes {
                self.write_code(keccak256(code), code.clone());
            }
        }
        self.known = Some(known);
        self
    }
}
