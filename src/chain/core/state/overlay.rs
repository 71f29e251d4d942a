//! Changes on top of a state.
//!
//! An overlay writes to its own clone of the state, so its root is available at any time. For each account and slot
//! that it touches, it keeps the previous value, the current one and the hashed key. Touching or reading them again
//! therefore needs no hashing.

use super::{
    AccountInfo, MissingValue, OWN_STORAGE, State, StateDiff, StateError, StateRead,
    leaf::{hashed_address, hashed_slot},
};
use crate::facts::{FactKey, Guesses};
use alloy::primitives::{
    Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256,
    map::{AddressMap, HashMap, hash_map::Entry},
};
use praline_types::failpoint::{self, Failpoint};
use revm::bytecode::Bytecode;

/// The memory of a touched account or slot, bytes.
const TOUCHED_BYTES: usize = 200;

/// A state with uncommitted changes, and the previous value of everything that was touched.
#[derive(Clone, Debug)]
pub struct StateOverlay {
    state: State,
    accounts: AddressMap<Touched<Option<AccountInfo>>>,
    slots: HashMap<(Address, U256), TouchedSlot>,
    codes: Vec<(B256, Bytes)>,
    /// How unknown facts are read.
    unknown: Unknown,
    /// The unknown keys; see [`Unknown`].
    missing: Guesses,
}

/// The treatment of unknown facts in an overlay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Unknown {
    /// Behaves like the underlying state.
    #[default]
    AsState,
    /// Collects their keys and returns guesses. The result of the execution must be dropped.
    Collected,
    /// Does the same, but slots are zero, because system calls overwrite them.
    Overwritten,
}

/// A touched account.
#[derive(Clone, Copy, Debug)]
struct Touched<T> {
    /// The hashed key in the trie.
    key: B256,
    before: T,
    now: T,
}

/// A touched slot.
#[derive(Clone, Copy, Debug)]
struct TouchedSlot {
    /// The hashed key in the trie.
    key: B256,
    /// The value that the trie had, which an undo puts back. A fork reads some facts beside the trie.
    stored: U256,
    /// The value that a read gives.
    now: U256,
    is_written: bool,
}

impl TouchedSlot {
    /// Describes a slot whose value is `now`. `account` and `key`: the hashed address and slot.
    fn new(state: &State, account: &B256, key: B256, now: U256) -> Self {
        let stored = if state.is_forked() {
            state.slot_at(account, &key)
        } else {
            now
        };
        Self {
            key,
            stored,
            now,
            is_written: false,
        }
    }
}

impl StateOverlay {
    /// Creates an overlay without changes.
    pub fn new(state: State) -> Self {
        Self {
            state,
            accounts: AddressMap::default(),
            slots: HashMap::default(),
            codes: Vec::new(),
            unknown: Unknown::default(),
            missing: Guesses::default(),
        }
    }

    /// Makes room for this many more accounts and slots. Growing by steps would copy the tables each time.
    pub(crate) fn reserve(&mut self, accounts: usize, slots: usize) {
        self.accounts.reserve(accounts);
        self.slots.reserve(slots);
    }

    /// Sets how unknown facts are read from now on.
    pub(crate) fn read_unknown(&mut self, unknown: Unknown) {
        self.unknown = unknown;
    }

    /// Takes the keys of the unknown facts that were asked for.
    pub(crate) fn take_missing(&mut self) -> Vec<FactKey> {
        let missing = self.missing.take();
        if failpoint::is_enabled(Failpoint::GuessProposed) {
            return Vec::new();
        }
        // A caller that collects for the whole state gets the keys, too.
        for key in missing.iter().filter(|_| self.state.is_collecting()) {
            let _ = self.state.unknown(*key, ());
        }
        missing
    }

    /// Handles a read of an unknown fact.
    pub(crate) fn unknown<T>(&mut self, key: FactKey, guess: T) -> Result<T, StateError> {
        match (self.unknown, key) {
            (Unknown::AsState, _) => return self.state.unknown(key, guess),
            (Unknown::Overwritten, FactKey::Slot(..)) => {}
            _ => {
                if !self.missing.add(key) {
                    return Err(StateError::Missing(MissingValue::Fact(key)));
                }
            }
        }
        Ok(guess)
    }

    /// Returns the approximate memory of the accounts and slots that were touched, and of the new codes, bytes.
    pub fn memory_bytes(&self) -> usize {
        let codes: usize = self.codes.iter().map(|(_, code)| code.len()).sum();
        (self.accounts.len() + self.slots.len()) * TOUCHED_BYTES + codes
    }

    /// Returns the state with the changes so far.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Sets nonce, balance and code hash. The storage stays.
    pub fn set_account(&mut self, address: Address, info: AccountInfo) {
        self.write_account(address, Some(info));
    }

    /// Removes an account with its storage.
    pub fn remove_account(&mut self, address: Address) {
        self.zero_storage(address);
        self.write_account(address, None);
    }

    /// Removes an account's storage, as the creation of a contract at its address does.
    pub fn clear_storage(&mut self, address: Address) {
        self.zero_storage(address);
        self.mark_storage(address);
    }

    /// Marks the storage of an account that the upstream network has as one of this chain. Does nothing without the
    /// account.
    fn mark_storage(&mut self, address: Address) {
        if self.state.is_on_network(address) {
            self.set_storage(address, OWN_STORAGE, U256::from(1));
        }
    }

    fn zero_storage(&mut self, address: Address) {
        let slots: Vec<U256> = self
            .state
            .stored_storage_of(address)
            .map(|(slot, _)| slot)
            .collect();
        for slot in slots {
            self.set_storage(address, slot, U256::ZERO);
        }
    }

    /// Sets a slot, or removes it if the value is zero. Does nothing if the account does not exist.
    pub fn set_storage(&mut self, address: Address, slot: U256, value: U256) {
        let account = self.touch_account(address);
        let Some(key) = account
            .filter(|account| account.now.is_some())
            .map(|account| account.key)
        else {
            return;
        };
        let touched = self.overwrite_slot(key, address, slot);
        if touched.now != value {
            (touched.now, touched.is_written) = (value, true);
            let slot_key = touched.key;
            self.state.write_slot(&key, &slot_key, slot, value);
        }
    }

    /// Returns an account like [`StateRead::account`], and keeps its hashed key, because executions often write what
    /// they read.
    pub(crate) fn read_account(
        &mut self,
        address: Address,
    ) -> Result<Option<AccountInfo>, StateError> {
        match self.touch_account(address) {
            Some(touched) => Ok(touched.now),
            None => self.unknown(FactKey::Account(address), None),
        }
    }

    /// Returns the value of a slot, and keeps its hashed key.
    pub(crate) fn read_storage(
        &mut self,
        address: Address,
        slot: U256,
    ) -> Result<U256, StateError> {
        let key = match self.touch_account(address) {
            Some(touched) => touched.key,
            None => hashed_address(address),
        };
        if let Some(touched) = self.touch_slot(key, address, slot) {
            return Ok(touched.now);
        }
        let guess = match self.unknown {
            Unknown::Overwritten => U256::ZERO,
            Unknown::AsState | Unknown::Collected => {
                self.state.slot_guess(self.missing.keys().len())
            }
        };
        self.unknown(FactKey::Slot(address, slot), guess)
    }

    /// Returns whether the account may have storage. A fork lacks some slots.
    pub(crate) fn may_have_storage(&self, address: Address) -> bool {
        self.state.is_forked() || self.state.storage_of(address).next().is_some()
    }

    /// Stores a code and returns its hash.
    pub fn add_code(&mut self, code: Bytes) -> B256 {
        let hash = keccak256(&code);
        self.keep_code(hash, || code);
        hash
    }

    /// Stores a code with a known hash, if it is new and not empty.
    pub fn keep_code(&mut self, hash: B256, code: impl FnOnce() -> Bytes) {
        if hash != KECCAK256_EMPTY && !self.state.has_code(&hash) {
            let code = code();
            self.state.write_code(hash, code.clone());
            self.codes.push((hash, code));
        }
    }

    /// Returns the changed state, and the previous values of everything that differs.
    pub fn finish(self) -> (State, StateDiff) {
        let accounts = self.accounts.into_iter();
        let accounts = accounts.filter(|(_, account)| account.before != account.now);
        let slots = self.slots.into_iter();
        let slots = slots.filter(|(_, slot)| slot.is_written && slot.stored != slot.now);
        let diff = StateDiff {
            accounts: accounts
                .map(|(key, account)| (key, account.before))
                .collect(),
            storage: slots.map(|(key, slot)| (key, slot.stored)).collect(),
            codes: self.codes.into_iter().collect(),
        };
        (self.state, diff)
    }

    /// Returns the current account; `None` if a fork lacks it. A default value must not be stored here.
    fn touch_account(&mut self, address: Address) -> Option<&mut Touched<Option<AccountInfo>>> {
        Some(match self.accounts.entry(address) {
            Entry::Occupied(touched) => touched.into_mut(),
            Entry::Vacant(vacant) => {
                let key = hashed_address(address);
                let before = self.state.known_account(&key, address).ok()?;
                vacant.insert(Touched {
                    key,
                    before,
                    now: before,
                })
            }
        })
    }

    /// Returns a slot of the account with this hashed key, or `None` if a fork lacks it.
    fn touch_slot(&mut self, key: B256, address: Address, slot: U256) -> Option<&mut TouchedSlot> {
        Some(match self.slots.entry((address, slot)) {
            Entry::Occupied(touched) => touched.into_mut(),
            Entry::Vacant(vacant) => {
                let slot_key = hashed_slot(slot);
                let now = self.state.known_slot(&key, &slot_key, address, slot)?;
                vacant.insert(TouchedSlot::new(&self.state, &key, slot_key, now))
            }
        })
    }

    /// Returns a slot for a change. A slot that a fork lacks is zero: a system call overwrites it, or it belongs to
    /// an account that was made here.
    fn overwrite_slot(&mut self, key: B256, address: Address, slot: U256) -> &mut TouchedSlot {
        self.slots.entry((address, slot)).or_insert_with(|| {
            let slot_key = hashed_slot(slot);
            let known = self.state.known_slot(&key, &slot_key, address, slot);
            TouchedSlot::new(&self.state, &key, slot_key, known.unwrap_or_default())
        })
    }

    fn write_account(&mut self, address: Address, info: Option<AccountInfo>) {
        let Some(touched) = self.touch_account(address) else {
            // Executions and cheats read the values that they change.
            self.missing.add(FactKey::Account(address));
            return;
        };
        if touched.now != info {
            let is_new = touched.now.is_none();
            touched.now = info;
            let key = touched.key;
            self.state.write_account(&key, address, info);
            if is_new {
                self.mark_storage(address);
            }
        }
    }
}

impl StateRead for StateOverlay {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        Ok(match self.accounts.get(&address) {
            Some(touched) => touched.now,
            None => return self.state.account(address),
        })
    }
    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        Ok(
            match (
                self.slots.get(&(address, slot)),
                self.accounts.get(&address),
            ) {
                (Some(touched), _) => touched.now,
                (None, Some(account)) if !self.state.is_forked() => {
                    self.state.slot_at(&account.key, &hashed_slot(slot))
                }
                (None, _) => return self.state.storage(address, slot),
            },
        )
    }
    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError> {
        self.state.code(code_hash)
    }
}
