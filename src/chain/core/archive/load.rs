//! Loads the state and the checkpoint of the last flush.

use super::{
    Archive,
    encoding::{
        corrupt, decode_account, decode_address, decode_hash, decode_slot_key, decode_u64,
        decode_value, meta,
    },
    store::{KeyRange, StoreError, Table},
};
use crate::{
    facts::Facts,
    state::{
        AccountInfo, State, StateBuilder, StorageBuilder,
        size::{ACCOUNT_BYTES, SLOT_BYTES},
    },
};
use alloy::primitives::{Address, Bytes};
use std::{ops::Bound, sync::Arc};

pub(super) const ALL: KeyRange<'static> = (Bound::Unbounded, Bound::Unbounded);

/// A key and its value.
pub(super) type Part = (Vec<u8>, Vec<u8>);

impl Archive {
    /// Returns the state and the checkpoint of the last flush, if there was one, and checks the state's root.
    pub fn load(&self) -> Result<Option<(State, Vec<u8>)>, StoreError> {
        let _guard = self.flushing.lock();
        let lent = self.lent_state.lock().take();
        let Some(checkpoint) = self.store.get(Table::Meta, meta::CHECKPOINT)? else {
            return Ok(None);
        };
        let state = self.read_state(lent)?;
        let root = self.store.get(Table::Meta, meta::STATE_ROOT)?;
        let root = root.ok_or_else(|| corrupt(Table::Meta, "the state root is missing"))?;
        if decode_hash(Table::Meta, &root)? != state.root() {
            let problem = "the accounts do not have the state root that was stored with them";
            return Err(corrupt(Table::Accounts, problem));
        }
        *self.stored_state.lock() = Some(state.clone());
        Ok(Some((state, checkpoint)))
    }

    /// Estimates the memory of the state that [`Self::load`] returns.
    pub fn stored_state_bytes(&self) -> Result<usize, StoreError> {
        let mut bytes = 0;
        for (table, row_bytes) in [(Table::Accounts, ACCOUNT_BYTES), (Table::Slots, SLOT_BYTES)] {
            self.store.each(table, ALL, |_, _| {
                bytes += row_bytes;
                Ok(())
            })?;
        }
        for table in [Table::Codes, Table::Facts] {
            self.store.each(table, ALL, |_, value| {
                bytes += value.len();
                Ok(())
            })?;
        }
        Ok(bytes)
    }

    /// Returns the keys and values in a range that [`super::Checkpoint::write_parts`] has stored.
    pub(crate) fn checkpoint_parts(&self, range: KeyRange<'_>) -> Result<Vec<Part>, StoreError> {
        let mut parts = Vec::new();
        self.store.each(Table::Meta, range, |key, value| {
            parts.push((key.to_vec(), value.to_vec()));
            Ok(())
        })?;
        Ok(parts)
    }

    /// Returns the version of the chain at the last flush.
    pub(super) fn stored_version(&self) -> Result<Option<u64>, StoreError> {
        let version = self.store.get(Table::Meta, meta::VERSION)?;
        version
            .map(|version| decode_u64(Table::Meta, &version))
            .transpose()
    }

    fn read_state(&self, lent: Option<State>) -> Result<State, StoreError> {
        let mut builder = StateBuilder::default();
        self.store.each(Table::Codes, ALL, |_, code| {
            builder.add_code(Bytes::copy_from_slice(code));
            Ok(())
        })?;
        let state = match lent {
            Some(lent) => self
                .read_accounts_like(&lent)?
                .with_codes_of(&builder.finish()),
            None => self.read_accounts(builder)?,
        };
        let mut facts: Vec<(u64, Arc<Facts>)> = Vec::new();
        self.store.each(Table::Facts, ALL, |key, value| {
            let list = postcard::from_bytes(value);
            let list = list.map_err(|error| corrupt(Table::Facts, error.to_string()))?;
            facts.push((decode_u64(Table::Facts, key)?, Arc::new(list)));
            Ok(())
        })?;
        Ok(state.with_stored_facts(&facts))
    }

    fn read_accounts(&self, mut builder: StateBuilder) -> Result<State, StoreError> {
        let mut storages: Vec<(Address, StorageBuilder)> = Vec::new();
        self.store.each(Table::Slots, ALL, |key, value| {
            let (address, slot) = decode_slot_key(key)?;
            if storages.last().is_none_or(|(owner, _)| *owner != address) {
                storages.push((address, StorageBuilder::default()));
            }
            if let Some((_, storage)) = storages.last_mut() {
                storage.add(slot, decode_value(Table::Slots, value)?);
            }
            Ok(())
        })?;
        // Both tables are sorted by address, so the next account owns the next slots.
        let mut storages = storages.into_iter().peekable();
        self.store.each(Table::Accounts, ALL, |key, value| {
            let (address, info) = stored_account(key, value)?;
            let own = storages.next_if(|(owner, _)| *owner == address);
            builder.add_with_storage(address, info, own.unwrap_or_default().1);
            Ok(())
        })?;
        if storages.peek().is_some() {
            return Err(orphaned_slot());
        }
        Ok(builder.finish())
    }
}

pub(super) fn orphaned_slot() -> StoreError {
    corrupt(Table::Slots, "a slot belongs to no account")
}

pub(super) fn stored_account(
    key: &[u8],
    value: &[u8],
) -> Result<(Address, AccountInfo), StoreError> {
    let address = decode_address(Table::Accounts, key)?;
    let info = decode_account(Table::Accounts, value)?
        .ok_or_else(|| corrupt(Table::Accounts, format!("the account {address} is empty")))?;
    Ok((address, info))
}
