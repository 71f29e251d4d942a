//! Reads old states.

use super::{
    Archive,
    branch::ReadOnly,
    encoding::{
        Changed, account_history_key, corrupt, decode_account, decode_value, slot_history_key,
        version_of,
    },
    layer::first_after,
    store::{Order, Store, StoreError, Table},
};
use crate::state::{AccountInfo, OWN_STORAGE, State, StateDiff, StateError, StateRead};
use alloy::primitives::{
    Address, B256, U256,
    map::{HashMap, hash_map::Entry},
};
use revm::bytecode::Bytecode;
use std::{
    ops::{Bound, ControlFlow},
    sync::{Arc, atomic::Ordering},
};

/// The state at an old version, read by key.
struct OldState {
    archive: Arc<Archive>,
    head: State,
    head_version: u64,
    version: u64,
    /// The epoch in which `head_version` was checked to be valid; `None` if it was reverted before.
    epoch: Option<u64>,
}

/// Changed keys, each with the version that changed it first.
#[derive(Default)]
struct FirstChanges {
    accounts: HashMap<Address, u64>,
    /// A pruned version also has the previous value here.
    slots: HashMap<(Address, U256), (u64, Option<U256>)>,
}

impl Archive {
    /// Returns the highest version up to `until` that has changed a slot, with the value before it.
    pub(crate) fn last_slot_change(
        &self,
        key: (Address, U256),
        until: u64,
    ) -> Result<Option<(u64, U256)>, StoreError> {
        let stored_until = {
            let inner = self.read();
            let changes = inner.layers_until(until).filter_map(|(layer, until)| {
                let versions = layer.slots.get(&key)?;
                let count = versions.partition_point(|(version, _)| *version <= until);
                versions[..count].last().copied()
            });
            if let Some(change) = changes.last() {
                return Ok(Some(change));
            }
            inner.stored_until(until)
        };
        let [first, last] = [0, stored_until].map(|end| slot_history_key(key.0, key.1, end));
        let range = (Bound::Included(&first[..]), Bound::Included(&last[..]));
        let (table, mut found) = (Table::SlotHistory, Ok(None));
        self.store
            .scan(table, range, Order::Descending, &mut |key, value| {
                found = version_of(table, key)
                    .and_then(|version| Ok(Some((version, decode_value(table, value)?))));
                ControlFlow::Break(())
            })?;
        found
    }

    /// Returns whether a revert has removed a version.
    pub(crate) fn is_reverted(&self, version: u64) -> bool {
        self.read().is_reverted(version)
    }

    /// Returns the state at a version up to `head_version`, whose state is `head`. Reads cost O(log n), and for recent
    /// versions as little as at the head. Later appends and flushes do not affect them. After a revert below
    /// `head_version` they fail with [`StoreError::Stale`].
    pub fn state_at(
        self: &Arc<Self>,
        head: &State,
        head_version: u64,
        version: u64,
    ) -> Arc<dyn StateRead + Send + Sync> {
        if version == head_version {
            return Arc::new(head.clone());
        }
        let epoch = {
            let inner = self.read();
            if let Some(recent) = inner.recent.iter().find(|recent| recent.version == version) {
                return Arc::new(recent.state.clone().informed_by(head));
            }
            let alive = version < head_version && !inner.is_reverted(head_version);
            alive.then(|| self.epoch.load(Ordering::Acquire))
        };
        Arc::new(OldState {
            archive: Arc::clone(self),
            head: head.clone(),
            head_version,
            version,
            epoch,
        })
    }

    /// Returns the whole state at `version`, for proofs and for the snapshots of a restored chain. `head` is the state
    /// at `head_version`. The cost depends on the number of changes since the nearest whole state that is known.
    pub fn rewind(
        &self,
        head: &State,
        head_version: u64,
        version: u64,
    ) -> Result<State, StoreError> {
        if version > head_version || self.read().is_reverted(head_version) {
            return Err(StoreError::Stale);
        }
        if version < head_version {
            self.horizon().check_version(version)?;
        }
        let state = self.rewind_unchecked(head, head_version, version);
        self.check_read(head_version, version)?;
        state
    }

    /// Fails if another history has replaced this one during a read of the changes after a version, or if they were
    /// pruned.
    fn check_read(&self, head_version: u64, after: u64) -> Result<(), StoreError> {
        if self.read().is_reverted(head_version) {
            return Err(StoreError::Stale);
        }
        if after < head_version {
            self.horizon().check_version(after)?;
        }
        Ok(())
    }

    /// Does the same as [`Archive::rewind`] without checking for reverts. The caller guarantees that no revert happens
    /// meanwhile and that `head` is the state at `head_version`. The load of an installed snapshot needs this, because
    /// readers of versions below its head are rejected.
    pub(crate) fn rewind_unchecked(
        &self,
        head: &State,
        head_version: u64,
        version: u64,
    ) -> Result<State, StoreError> {
        let (mut state, mut from) = (head.clone(), head_version);
        let kept_versions = self.horizon().version..=head_version;
        let epoch = {
            let inner = self.read();
            // Start from the nearest recent state, if it is nearer than the head.
            let mut recent = inner.recent.iter();
            if let Some(recent) = recent.find(|recent| recent.version >= version)
                && recent.version < from
            {
                state = recent.state.clone().informed_by(head);
                from = recent.version;
            }
            if let Some((known, kept)) = inner.rewound.nearest(version, &kept_versions)
                && known.abs_diff(version) < from.abs_diff(version)
                && kept.forked_at() == head.forked_at()
            {
                (state, from) = (kept.clone().with_codes_of(head).informed_by(head), *known);
            }
            // A state that was rebuilt from a reverted head must not be cached.
            (!inner.is_reverted(head_version)).then(|| self.epoch.load(Ordering::Acquire))
        };
        if version > from {
            let wound = self.wind_forward(&mut state, from..version, head, head_version);
            // The nearest state may have been pruned meanwhile, and is then not taken again.
            if self.horizon().check_version(from).is_err() {
                return self.rewind_unchecked(head, head_version, version);
            }
            wound?;
        }
        if version < from {
            let mut diff = self.changes_since(version, from)?;
            self.correct_recorded_facts(&mut diff, head, version)?;
            state.undo(&diff);
        }
        state.unsettle(version);
        if let Some(epoch) = epoch.filter(|_| version != from) {
            self.keep_rewound(epoch, version, &state);
        }
        Ok(state)
    }

    /// Corrects the history of directories of format 2. At the first write of a slot whose fact is beside the trie, it
    /// has that fact as the previous value, although the trie had none.
    pub(super) fn correct_recorded_facts(
        &self,
        diff: &mut StateDiff,
        head: &State,
        version: u64,
    ) -> Result<(), StoreError> {
        let Some(forked_at) = head.forked_at() else {
            return Ok(());
        };
        for (key, before) in &mut diff.storage {
            if head.fact_beside(key.0, key.1) == Some(*before)
                && self.slot_before_change(*key, forked_at, version)?.is_none()
            {
                *before = U256::ZERO;
            }
        }
        Ok(())
    }

    /// Returns the values at version `after` of all keys that changed later, up to version `until`, in the history of
    /// `head_version`. Keys that changed back are included.
    pub fn changed_between(
        &self,
        head_version: u64,
        after: u64,
        until: u64,
    ) -> Result<StateDiff, StoreError> {
        let diff = self.changes_since(after, until);
        self.check_read(head_version, after)?;
        diff
    }

    /// Returns the values at version `after` of all keys that changed later, up to version `until`.
    pub(super) fn changes_since(&self, after: u64, until: u64) -> Result<StateDiff, StoreError> {
        let mut accounts = HashMap::default();
        let mut slots = HashMap::default();
        let stored_until = {
            let inner = self.read();
            for (layer, until) in inner.layers_until(until) {
                for (_, changed) in layer.changes.range(after + 1..=until.max(after + 1)) {
                    for address in &changed.accounts {
                        let versions = layer.accounts.get(address);
                        keep_first(&mut accounts, *address, first_after(versions, after, until));
                    }
                    for key in &changed.slots {
                        let versions = layer.slots.get(key);
                        keep_first(&mut slots, *key, first_after(versions, after, until));
                    }
                }
            }
            inner.stored_until(until)
        };
        // Read the store after the layers: data that is flushed meanwhile is then found twice, never missed.
        // One snapshot serves all reads, because a sweep moves values from their keys into their lists.
        let store = &ReadOnly(self.store.snapshot()?);
        let stored = stored_changes(store, after, stored_until)?;
        for (address, version) in stored.accounts {
            if accounts
                .get(&address)
                .is_none_or(|(known, _)| version < *known)
            {
                let key = account_history_key(address, version);
                let bytes = stored_history(store, Table::AccountHistory, &key)?;
                let before = decode_account(Table::AccountHistory, &bytes)?;
                accounts.insert(address, (version, before));
            }
        }
        for (key, (version, before)) in stored.slots {
            if slots.get(&key).is_none_or(|(known, _)| version < *known) {
                let before = before.map_or_else(|| stored_slot(store, key, version), Ok)?;
                slots.insert(key, (version, before));
            }
        }
        Ok(StateDiff {
            accounts: accounts
                .into_iter()
                .map(|(key, (_, before))| (key, before))
                .collect(),
            storage: slots
                .into_iter()
                .map(|(key, (_, before))| (key, before))
                .collect(),
            ..StateDiff::default()
        })
    }

    /// Returns the first stored entry with a history key from `first` to `last`.
    fn first_stored(
        &self,
        table: Table,
        first: &[u8],
        last: &[u8],
    ) -> Result<Option<Vec<u8>>, StoreError> {
        if first > last {
            return Ok(None);
        }
        let range = (Bound::Included(first), Bound::Included(last));
        let mut found = None;
        self.store
            .scan(table, range, Order::Ascending, &mut |_, value| {
                found = Some(value.to_vec());
                ControlFlow::Break(())
            })?;
        Ok(found)
    }

    /// Returns an account at version `after`: its value before the first change up to version `until`, or else its
    /// value in `head`, the state of version `until`.
    fn account_at(
        &self,
        address: Address,
        after: u64,
        until: u64,
        head: &State,
    ) -> Result<Option<AccountInfo>, StateError> {
        match self.account_before_change(address, after, until)? {
            Some(before) => Ok(before),
            None => head.account(address),
        }
    }

    /// Returns an account before its first change after version `after`, up to version `until`.
    #[allow(clippy::option_option)] // no change, or no account before it
    pub(super) fn account_before_change(
        &self,
        address: Address,
        after: u64,
        until: u64,
    ) -> Result<Option<Option<AccountInfo>>, StoreError> {
        let (in_memory, stored_until) = {
            let inner = self.read();
            let mut layers = inner.layers_until(until);
            let found = layers
                .find_map(|(layer, until)| first_after(layer.accounts.get(&address), after, until));
            (found, inner.stored_until(until))
        };
        // The store has the lower versions. It is read after the layers, so that data that is flushed meanwhile is
        // found twice, never missed.
        let first = account_history_key(address, after + 1);
        let last = account_history_key(address, stored_until);
        match self.first_stored(Table::AccountHistory, &first, &last)? {
            Some(bytes) => Ok(Some(decode_account(Table::AccountHistory, &bytes)?)),
            None => Ok(in_memory.map(|(_, before)| before)),
        }
    }

    /// Returns a slot at version `after`, like [`Archive::account_at`].
    fn slot_at(
        &self,
        key: (Address, U256),
        after: u64,
        until: u64,
        head: &State,
    ) -> Result<U256, StateError> {
        match self.slot_before_change(key, after, until)? {
            Some(before) => head.changed_slot(key, before),
            None if self.had_network_slot(key, after, until, head)? => {
                head.network_slot(key.0, key.1)
            }
            None => head.storage(key.0, key.1),
        }
    }

    /// Returns whether a slot had the upstream network's value at version `after`, although its account was removed
    /// later. A slot that was not read by then has no history.
    fn had_network_slot(
        &self,
        key: (Address, U256),
        after: u64,
        until: u64,
        head: &State,
    ) -> Result<bool, StateError> {
        let Some(forked_at) = head.forked_at() else {
            return Ok(false);
        };
        if key.1 == OWN_STORAGE || !head.has_lost_storage(key.0) {
            return Ok(false);
        }
        let mark = (key.0, OWN_STORAGE);
        Ok(self.account_at(key.0, after, until, head)?.is_some()
            && self.slot_at(mark, after, until, head)?.is_zero()
            && self.slot_before_change(key, forked_at, after)?.is_none())
    }

    /// Returns the value of a slot before its first change after version `after`, up to version `until`.
    pub(super) fn slot_before_change(
        &self,
        key: (Address, U256),
        after: u64,
        until: u64,
    ) -> Result<Option<U256>, StoreError> {
        let (in_memory, stored_until) = {
            let inner = self.read();
            let mut layers = inner.layers_until(until);
            let found =
                layers.find_map(|(layer, until)| first_after(layer.slots.get(&key), after, until));
            (found, inner.stored_until(until))
        };
        let first = slot_history_key(key.0, key.1, after + 1);
        let last = slot_history_key(key.0, key.1, stored_until);
        match self.first_stored(Table::SlotHistory, &first, &last)? {
            Some(bytes) => Ok(Some(decode_value(Table::SlotHistory, &bytes)?)),
            None => Ok(in_memory.map(|(_, before)| before)),
        }
    }
}

/// Returns the stored keys that changed after version `after`, up to version `until`.
fn stored_changes(store: &dyn Store, after: u64, until: u64) -> Result<FirstChanges, StoreError> {
    let (first, last) = (after.to_be_bytes(), until.max(after).to_be_bytes());
    let range = (Bound::Excluded(&first[..]), Bound::Included(&last[..]));
    let mut changes = FirstChanges::default();
    store.each(Table::Changes, range, |key, value| {
        let version = version_of(Table::Changes, key)?;
        let changed = Changed::decode(value)?;
        for address in changed.accounts {
            changes.accounts.entry(address).or_insert(version);
        }
        for (index, key) in changed.slots.into_iter().enumerate() {
            let before = changed.values.get(index).copied();
            changes.slots.entry(key).or_insert((version, before));
        }
        Ok(())
    })?;
    Ok(changes)
}

/// Returns the value of a slot before a version that has changed it.
fn stored_slot(store: &dyn Store, key: (Address, U256), version: u64) -> Result<U256, StoreError> {
    let key = slot_history_key(key.0, key.1, version);
    let bytes = stored_history(store, Table::SlotHistory, &key)?;
    decode_value(Table::SlotHistory, &bytes)
}

fn stored_history(store: &dyn Store, table: Table, key: &[u8]) -> Result<Vec<u8>, StoreError> {
    let missing = "a value is missing that the changes of its version list";
    (store.get(table, key)?).ok_or_else(|| corrupt(table, missing))
}

fn keep_first<K: Eq + std::hash::Hash, T>(
    map: &mut HashMap<K, (u64, T)>,
    key: K,
    found: Option<(u64, T)>,
) {
    let Some(found) = found else { return };
    match map.entry(key) {
        Entry::Vacant(entry) => {
            entry.insert(found);
        }
        Entry::Occupied(mut entry) if found.0 < entry.get().0 => {
            entry.insert(found);
        }
        Entry::Occupied(_) => {}
    }
}

impl OldState {
    /// Fails if the history of the head was replaced or reverted, or if the state is pruned.
    fn check(&self) -> Result<(), StoreError> {
        self.archive.horizon().check_version(self.version)?;
        let Some(epoch) = self.epoch else {
            return Err(StoreError::Stale);
        };
        if self.archive.epoch.load(Ordering::Acquire) == epoch {
            return Ok(());
        }
        let inner = self.archive.read();
        if inner.installed > epoch || inner.is_reverted(self.head_version) {
            return Err(StoreError::Stale);
        }
        Ok(())
    }
}

impl StateRead for OldState {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        self.check()?;
        let (version, head_version) = (self.version, self.head_version);
        let account = self
            .archive
            .account_at(address, version, head_version, &self.head)?;
        self.check()?;
        Ok(account)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        self.check()?;
        let (version, head_version) = (self.version, self.head_version);
        let value = self
            .archive
            .slot_at((address, slot), version, head_version, &self.head)?;
        self.check()?;
        Ok(value)
    }

    /// Reads the code from the head, which has all codes of older versions.
    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError> {
        self.head.code(code_hash)
    }
}
