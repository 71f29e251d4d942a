//! Reads the accounts of a dump into its spool, and back.

use super::{
    Dump, DumpError,
    numbers::Number,
    read::push,
    spool::{Place, Spool},
    stream::JsonStream,
};
use crate::{
    Chain,
    command::load::SLOTS_PER_CHANGE,
    state::{
        StateRead as _,
        size::{ACCOUNT_BYTES, SLOT_BYTES},
    },
};
use alloy::primitives::{Address, Bytes, U256};
use serde::{Deserialize, Serialize, de::IgnoredAny};
use std::mem::take;

/// The size of an account or a slot in the spool, and in a log entry.
const ENCODED_BYTES: usize = 66;
/// The size from which accounts are written to the spool.
const CHUNK_BYTES: usize = 256 << 10;

/// A slot with its value.
pub(super) type Slot = (U256, U256);

#[derive(Deserialize)]
#[serde(field_identifier, rename_all = "lowercase")]
enum Field {
    Nonce,
    Balance,
    Code,
    Storage,
    #[serde(other)]
    Other,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct DumpedAccount {
    pub(super) address: Address,
    pub(super) nonce: u64,
    pub(super) balance: U256,
    pub(super) code: Bytes,
    /// The lists of [`SLOTS_PER_CHANGE`] slots with which a large storage begins.
    first_slots: Vec<Place>,
    last_slots: Vec<Slot>,
}

impl DumpedAccount {
    fn read(json: &mut JsonStream<'_>, address: Address, spool: &Spool) -> Result<Self, DumpError> {
        let mut account = Self::default();
        let mut nonce = None;
        let mut balance = None;
        json.each_member(|json, field| {
            match field {
                Field::Nonce => nonce = Some(json.value::<Number>()?.0),
                Field::Balance => balance = Some(json.value()?),
                Field::Code => account.code = json.value()?,
                Field::Storage => account.read_storage(json, spool)?,
                Field::Other => drop(json.value::<IgnoredAny>()?),
            }
            Ok(())
        })?;

        let missing = |field| json.malformed(&format!("the account {address} lacks `{field}`"));
        Ok(Self {
            address,
            nonce: nonce.ok_or_else(|| missing("nonce"))?,
            balance: balance.ok_or_else(|| missing("balance"))?,
            ..account
        })
    }

    fn read_storage(&mut self, json: &mut JsonStream<'_>, spool: &Spool) -> Result<(), DumpError> {
        json.each_member(|json, slot| {
            self.last_slots.push((slot, json.value()?));
            if self.last_slots.len() == SLOTS_PER_CHANGE {
                self.first_slots.push(spool.put(&self.last_slots)?);
                self.last_slots.clear();
            }
            Ok(())
        })
    }

    pub(super) fn slots<'a>(
        &'a self,
        spool: &'a Spool,
    ) -> impl Iterator<Item = Result<Slot, DumpError>> + 'a {
        elements(&self.first_slots, spool).chain(self.last_slots.iter().copied().map(Ok))
    }

    fn state_bytes(&self) -> usize {
        let slots = self.first_slots.len() * SLOTS_PER_CHANGE + self.last_slots.len();
        ACCOUNT_BYTES + self.code.len() + SLOT_BYTES * slots
    }
}

/// Returns the elements of some lists in the spool.
fn elements<'a, T: for<'de> Deserialize<'de> + 'a>(
    lists: &'a [Place],
    spool: &'a Spool,
) -> impl Iterator<Item = Result<T, DumpError>> + 'a {
    lists.iter().flat_map(|place| {
        let (list, error) = match spool.get::<Vec<T>>(*place) {
            Ok(list) => (list, None),
            Err(error) => (Vec::new(), Some(error)),
        };
        list.into_iter().map(Ok).chain(error.map(Err))
    })
}

/// What stays in memory of the accounts.
#[derive(Debug, Default)]
pub(super) struct Accounts {
    /// Lists of accounts in the spool, in the order of the dump.
    chunks: Vec<Place>,
    /// All addresses, sorted.
    addresses: Vec<Address>,
    /// The addresses that have code.
    pub(super) contracts: Vec<Address>,
    state_bytes: usize,
    entry_bytes: usize,
}

impl Accounts {
    pub(super) fn read(json: &mut JsonStream<'_>, spool: &Spool) -> Result<Self, DumpError> {
        let mut accounts = Self::default();
        let mut chunk = Vec::new();
        let mut chunk_bytes = 0;
        json.each_member(|json, address| {
            let account = DumpedAccount::read(json, address, spool)?;
            push(&mut accounts.addresses, address)?;
            if !account.code.is_empty() {
                push(&mut accounts.contracts, address)?;
            }
            let bytes = ENCODED_BYTES * (1 + account.last_slots.len()) + account.code.len();
            let spooled: usize = account.first_slots.iter().map(|place| place.length).sum();
            accounts.entry_bytes += bytes + spooled;
            accounts.state_bytes += account.state_bytes();

            chunk.push(account);
            chunk_bytes += bytes;
            if chunk_bytes >= CHUNK_BYTES {
                accounts.chunks.push(spool.put(&take(&mut chunk))?);
                chunk_bytes = 0;
            }
            Ok(())
        })?;
        accounts.chunks.push(spool.put(&chunk)?);
        accounts.addresses.sort_unstable();
        accounts.addresses.dedup();
        Ok(accounts)
    }

    pub(super) fn count(&self) -> usize {
        self.addresses.len()
    }

    pub(super) fn lists(&self, address: &Address) -> bool {
        self.addresses.binary_search(address).is_ok()
    }

    pub(super) fn entry_bytes(&self) -> usize {
        self.entry_bytes
    }
}

impl Dump {
    pub(super) fn each_account(&self) -> impl Iterator<Item = Result<DumpedAccount, DumpError>> {
        elements(&self.accounts.chunks, &self.spool)
    }

    /// Estimates the memory of the dump's accounts, codes and slots in a chain.
    pub fn state_bytes(&self) -> usize {
        self.accounts.state_bytes
    }

    /// Does the same for those that a chain lacks. This reads all accounts again.
    pub fn added_state_bytes(&self, chain: &Chain) -> Result<usize, DumpError> {
        let state = chain.state();
        let mut bytes = 0;
        for account in self.each_account() {
            let account = account?;
            if !matches!(state.account(account.address), Ok(Some(_))) {
                bytes += account.state_bytes();
                continue;
            }
            for slot in account.slots(&self.spool) {
                let value = state.storage(account.address, slot?.0);
                if !value.is_ok_and(|value| !value.is_zero()) {
                    bytes += SLOT_BYTES;
                }
            }
        }
        Ok(bytes)
    }
}
