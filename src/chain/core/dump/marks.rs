//! Records removed accounts and slots, which a plain list of accounts cannot express.
//!
//! A load puts a dump's accounts over the state with which a chain begins: its genesis state, or the upstream
//! network's. So a dump also lists what was removed from that state, as empty accounts and zero slots, which anvil
//! understands. Its marks make the load exact.

use crate::{
    Chain,
    spec::genesis::genesis,
    state::{AccountInfo, State},
};
use alloy::primitives::{Address, U160, U256, map::AddressSet};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The accounts of a dumped state that a load must treat specially.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Marks {
    /// Accounts that do not exist. Other empty accounts do.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) removed: BTreeSet<Address>,
    /// Accounts of the upstream network that were destroyed and made again, so that they inherit no slot.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) local_storage: BTreeSet<Address>,
    /// Accounts whose nonce is below their first one.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) lowered_nonces: BTreeSet<Address>,
}

/// The accounts with which a chain begins, as far as they are known, with their nonces.
pub(super) struct Origin(BTreeMap<Address, u64>);

impl Origin {
    pub(super) fn of(chain: &Chain) -> Self {
        let nonce = |(address, info): (Address, AccountInfo)| (address, info.nonce);
        let spec = chain.configured_spec();
        if chain.fork().is_none() {
            return Self(genesis(spec).1.accounts().map(nonce).collect());
        }
        let funded = spec.genesis.alloc.keys().map(|address| (*address, 0));
        let of_network = chain.state().network_accounts().map(nonce);
        Self(funded.chain(of_network).collect())
    }
}

/// A state as a dump lists it.
pub(super) struct Listing<'a> {
    pub(super) state: &'a State,
    /// Sorted, with the removed ones.
    pub(super) accounts: Vec<(Address, AccountInfo)>,
    pub(super) marks: Marks,
    /// The accounts that have slots. A search for each of the others would take longer than writing it.
    with_storage: AddressSet,
    zeroed: BTreeMap<Address, BTreeMap<U256, U256>>,
}

impl<'a> Listing<'a> {
    pub(super) fn new(state: &'a State, origin: &Origin) -> Self {
        let mut marks = Marks::default();
        for (address, first_nonce) in &origin.0 {
            match state.stored_account(*address) {
                None => marks.removed.insert(*address),
                Some(info) => info.nonce < *first_nonce && marks.lowered_nonces.insert(*address),
            };
            if state.has_own_storage(*address) {
                marks.local_storage.insert(*address);
            }
        }
        let (mut with_storage, none) = (AddressSet::default(), AccountInfo::default());
        let removed = marks.removed.iter().map(|address| (*address, &none, false));
        let all = removed.chain(state.unordered_accounts());
        let mut accounts: Vec<_> = all
            .map(|(address, info, has_storage)| {
                if has_storage {
                    with_storage.insert(address);
                }
                // Numbers are compared faster than bytes.
                (U160::from_be_bytes(address.0.0), info)
            })
            .collect();
        accounts.sort_unstable_by_key(|(number, _)| *number);
        let accounts = accounts.into_iter();
        let accounts = accounts
            .map(|(number, info)| (number.into(), *info))
            .collect();
        Self {
            state,
            accounts,
            marks,
            with_storage,
            zeroed: state.zeroed_slots(),
        }
    }

    /// Also lists those of the changed slots that are now zero.
    pub(super) fn add_cleared(&mut self, changed: BTreeMap<(Address, U256), U256>) {
        for ((address, slot), before) in changed {
            if crate::state::StateRead::storage(self.state, address, slot)
                .is_ok_and(|value| value.is_zero())
            {
                self.zeroed.entry(address).or_default().insert(slot, before);
            }
        }
    }

    /// Returns the slots of an account, sorted, with those that a fork has set to zero.
    pub(super) fn storage(&self, address: Address) -> Vec<(U256, U256)> {
        let zeroed = self.zeroed.get(&address).into_iter().flatten();
        let zeroed = zeroed.map(|(slot, _)| (*slot, U256::ZERO));
        let mut slots = if self.with_storage.contains(&address) {
            self.state.unordered_storage(address)
        } else {
            Vec::new()
        };
        slots.extend(zeroed);
        slots.sort_unstable_by_key(|(slot, _)| *slot);
        slots
    }
}
