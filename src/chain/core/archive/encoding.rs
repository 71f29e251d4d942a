//! Encodes keys and values of the tables. Numbers in keys are big-endian.

use super::store::{StoreError, Table};
use crate::{block::BlockRecord, state::AccountInfo};
use alloy::primitives::{Address, B256, KECCAK256_EMPTY, U256};

/// The keys that one version changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Changed {
    pub(super) accounts: Vec<Address>,
    pub(super) slots: Vec<(Address, U256)>,
    pub(super) codes: Vec<B256>,
    /// The previous values of `slots`, if they have no entries of their own. That is so in a pruned version, which
    /// then has no `codes`.
    pub(super) values: Vec<U256>,
}

/// The first byte of a [`Changed`] with values. No count of accounts begins with it.
const WITH_VALUES: u8 = 0xff;

/// The keys of the table `Meta`.
pub(super) mod meta {
    /// The encoded checkpoint.
    pub(crate) const CHECKPOINT: &[u8] = b"checkpoint";
    /// The version of the chain at the checkpoint.
    pub(crate) const VERSION: &[u8] = b"version";
    /// The root of the state at the checkpoint.
    pub(crate) const STATE_ROOT: &[u8] = b"state_root";
}

pub(super) fn corrupt(table: Table, problem: impl Into<String>) -> StoreError {
    StoreError::Corrupt {
        table: table.name(),
        problem: problem.into(),
    }
}

fn wrong_length(table: Table, bytes: &[u8]) -> StoreError {
    corrupt(
        table,
        format!("an entry has the invalid length {}", bytes.len()),
    )
}

pub(super) fn slot_key(address: Address, slot: U256) -> [u8; 52] {
    let mut key = [0; 52];
    key[..20].copy_from_slice(&address[..]);
    key[20..].copy_from_slice(&slot.to_be_bytes::<32>());
    key
}

pub(super) fn decode_slot_key(key: &[u8]) -> Result<(Address, U256), StoreError> {
    let key: &[u8; 52] = key
        .try_into()
        .map_err(|_| wrong_length(Table::Slots, key))?;
    Ok((
        Address::from_slice(&key[..20]),
        U256::from_be_slice(&key[20..]),
    ))
}

pub(super) fn account_history_key(address: Address, version: u64) -> [u8; 28] {
    let mut key = [0; 28];
    key[..20].copy_from_slice(&address[..]);
    key[20..].copy_from_slice(&version.to_be_bytes());
    key
}

pub(super) fn slot_history_key(address: Address, slot: U256, version: u64) -> [u8; 60] {
    let mut key = [0; 60];
    key[..52].copy_from_slice(&slot_key(address, slot));
    key[52..].copy_from_slice(&version.to_be_bytes());
    key
}

/// Returns the key of a blob in one block.
pub(super) fn blob_key(hash: &B256, number: u64) -> Vec<u8> {
    [&hash[..], &number.to_be_bytes()[..]].concat()
}

/// Returns the version at the end of a history key.
pub(super) fn version_of(table: Table, key: &[u8]) -> Result<u64, StoreError> {
    let tail = key.last_chunk().ok_or_else(|| wrong_length(table, key))?;
    Ok(u64::from_be_bytes(*tail))
}

pub(super) fn decode_u64(table: Table, bytes: &[u8]) -> Result<u64, StoreError> {
    let bytes = bytes.try_into().map_err(|_| wrong_length(table, bytes))?;
    Ok(u64::from_be_bytes(bytes))
}

pub(super) fn decode_address(table: Table, bytes: &[u8]) -> Result<Address, StoreError> {
    Address::try_from(bytes).map_err(|_| wrong_length(table, bytes))
}

pub(super) fn decode_hash(table: Table, bytes: &[u8]) -> Result<B256, StoreError> {
    B256::try_from(bytes).map_err(|_| wrong_length(table, bytes))
}

/// Encodes the place of a transaction: the block's number and the index in it.
pub(super) fn encode_place(number: u64, index: usize) -> Vec<u8> {
    [&number.to_be_bytes()[..], &(index as u32).to_be_bytes()].concat()
}

pub(super) fn decode_place(bytes: &[u8]) -> Result<(u64, usize), StoreError> {
    let wrong = || wrong_length(Table::Transactions, bytes);
    let (number, index) = bytes.split_first_chunk().ok_or_else(wrong)?;
    let index: [u8; 4] = index.try_into().map_err(|_| wrong())?;
    Ok((
        u64::from_be_bytes(*number),
        u32::from_be_bytes(index) as usize,
    ))
}

/// The size of a place in the index of transactions.
const PLACE_BYTES: usize = 12;

/// Decodes the places of a transaction, newest first. After `anvil_setNonce`, several blocks may have the same one. An
/// alias has none.
pub(super) fn decode_places(bytes: &[u8]) -> Result<Vec<(u64, usize)>, StoreError> {
    if bytes.len() == B256::len_bytes() {
        return Ok(Vec::new());
    }
    bytes.chunks(PLACE_BYTES).map(decode_place).collect()
}

pub(super) fn encode_places(places: impl IntoIterator<Item = (u64, usize)>) -> Vec<u8> {
    let places = places.into_iter();
    places
        .flat_map(|(number, index)| encode_place(number, index))
        .collect()
}

pub(super) fn decode_block(bytes: &[u8]) -> Result<BlockRecord, StoreError> {
    BlockRecord::decode(bytes).map_err(|error| corrupt(Table::Blocks, error.to_string()))
}

/// Returns a number without its leading zero bytes.
fn trimmed(bytes: &[u8]) -> &[u8] {
    &bytes[bytes.iter().take_while(|byte| **byte == 0).count()..]
}

pub(super) fn encode_value(value: U256) -> Vec<u8> {
    trimmed(&value.to_be_bytes::<32>()).to_vec()
}

pub(super) fn decode_value(table: Table, bytes: &[u8]) -> Result<U256, StoreError> {
    U256::try_from_be_slice(bytes).ok_or_else(|| wrong_length(table, bytes))
}

/// Encodes an account: two lengths, nonce, balance, and the hash of the code if there is one. A missing account has no
/// bytes.
pub(super) fn encode_account(account: Option<AccountInfo>) -> Vec<u8> {
    let Some(account) = account else {
        return Vec::new();
    };
    let (nonce, balance) = (
        account.nonce.to_be_bytes(),
        account.balance.to_be_bytes::<32>(),
    );
    let (nonce, balance) = (trimmed(&nonce), trimmed(&balance));
    let mut out = Vec::with_capacity(2 + size_of::<AccountInfo>());
    out.extend([nonce.len() as u8, balance.len() as u8]);
    out.extend_from_slice(nonce);
    out.extend_from_slice(balance);
    if account.code_hash != KECCAK256_EMPTY {
        out.extend_from_slice(&account.code_hash[..]);
    }
    out
}

pub(super) fn decode_account(
    table: Table,
    bytes: &[u8],
) -> Result<Option<AccountInfo>, StoreError> {
    if bytes.is_empty() {
        return Ok(None);
    }
    let split = |bytes: &[u8]| -> Option<AccountInfo> {
        let (lengths, rest) = bytes.split_first_chunk::<2>()?;
        let (nonce, rest) = rest.split_at_checked(usize::from(lengths[0]))?;
        let (balance, code_hash) = rest.split_at_checked(usize::from(lengths[1]))?;
        Some(AccountInfo {
            nonce: U256::try_from_be_slice(nonce)?.try_into().ok()?,
            balance: U256::try_from_be_slice(balance)?,
            code_hash: match code_hash.len() {
                0 => KECCAK256_EMPTY,
                _ => B256::try_from(code_hash).ok()?,
            },
        })
    };
    split(bytes)
        .map(Some)
        .ok_or_else(|| wrong_length(table, bytes))
}

impl Changed {
    /// Encodes two counts, then accounts, slots and codes.
    pub(super) fn encode(&self) -> Vec<u8> {
        if !self.values.is_empty() {
            return self.encode_with_values();
        }
        let bytes = 8 + self.accounts.len() * 20 + self.slots.len() * 52 + self.codes.len() * 32;
        let mut out = Vec::with_capacity(bytes);
        out.extend_from_slice(&(self.accounts.len() as u32).to_be_bytes());
        out.extend_from_slice(&(self.slots.len() as u32).to_be_bytes());
        self.accounts
            .iter()
            .for_each(|address| out.extend_from_slice(&address[..]));
        let slots = self.slots.iter();
        slots.for_each(|(address, slot)| out.extend_from_slice(&slot_key(*address, *slot)));
        self.codes
            .iter()
            .for_each(|hash| out.extend_from_slice(&hash[..]));
        out
    }

    /// Encodes a mark, the count of accounts, the accounts, and each slot with its value. Numbers follow their lengths.
    fn encode_with_values(&self) -> Vec<u8> {
        let mut out = vec![WITH_VALUES];
        out.extend_from_slice(&(self.accounts.len() as u32).to_be_bytes());
        for address in &self.accounts {
            out.extend_from_slice(&address[..]);
        }
        for ((address, slot), value) in self.slots.iter().zip(&self.values) {
            out.extend_from_slice(&address[..]);
            for number in [encode_value(*slot), encode_value(*value)] {
                out.push(number.len() as u8);
                out.extend(number);
            }
        }
        out
    }

    fn decode_with_values(bytes: &[u8]) -> Option<Self> {
        fn number(bytes: &[u8]) -> Option<(U256, &[u8])> {
            let (length, rest) = bytes.split_first()?;
            let (digits, rest) = rest.split_at_checked(usize::from(*length))?;
            Some((U256::try_from_be_slice(digits)?, rest))
        }
        let (count, rest) = bytes.split_first_chunk::<4>()?;
        let length = (u32::from_be_bytes(*count) as usize).checked_mul(20)?;
        let (accounts, mut rest) = rest.split_at_checked(length)?;
        let mut changed = Self {
            accounts: accounts
                .as_chunks::<20>()
                .0
                .iter()
                .map(Address::from)
                .collect(),
            ..Self::default()
        };
        while !rest.is_empty() {
            let (address, after) = rest.split_at_checked(20)?;
            let (slot, after) = number(after)?;
            let (value, after) = number(after)?;
            changed.slots.push((Address::from_slice(address), slot));
            changed.values.push(value);
            rest = after;
        }
        Some(changed)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        if let Some(rest) = bytes.strip_prefix(&[WITH_VALUES]) {
            let changed = Self::decode_with_values(rest);
            return changed.ok_or_else(|| wrong_length(Table::Changes, bytes));
        }
        let count = |bytes: &[u8; 4]| u32::from_be_bytes(*bytes) as usize;
        let split = |bytes: &[u8]| -> Option<Self> {
            let (accounts, rest) = bytes.split_first_chunk()?;
            let (slots, rest) = rest.split_first_chunk()?;
            let (accounts, rest) = rest.split_at_checked(count(accounts).checked_mul(20)?)?;
            let (slots, codes) = rest.split_at_checked(count(slots).checked_mul(52)?)?;
            let slots = slots
                .as_chunks::<52>()
                .0
                .iter()
                .map(|key| decode_slot_key(key).ok());
            Some(Self {
                accounts: accounts
                    .as_chunks::<20>()
                    .0
                    .iter()
                    .map(Address::from)
                    .collect(),
                slots: slots.collect::<Option<_>>()?,
                codes: codes
                    .chunks(32)
                    .map(|hash| B256::try_from(hash).ok())
                    .collect::<Option<_>>()?,
                values: Vec::new(),
            })
        };
        split(bytes).ok_or_else(|| wrong_length(Table::Changes, bytes))
    }
}

#[cfg(test)]
mod tests;
