//! Separates a fork's own changes from the upstream network's values, for dumps and loads.

use super::{
    AccountInfo, State,
    known::{is_own, is_ring},
};
use crate::facts::{FactKey, Facts};
use alloy::primitives::{Address, B256, KECCAK256_EMPTY, U256};
use std::collections::{BTreeMap, BTreeSet};

impl State {
    /// Returns the known accounts that exist on the upstream network, as they are there.
    pub(crate) fn network_accounts(&self) -> impl Iterator<Item = (Address, AccountInfo)> + '_ {
        let facts = self.known.iter().flat_map(|known| &known.index.accounts);
        facts.filter_map(|(address, (_, info))| Some((*address, (*info)?)))
    }

    /// Returns an account as the upstream network has it, if it is known to exist there.
    pub(crate) fn network_account(&self, address: Address) -> Option<AccountInfo> {
        self.known.as_ref()?.index.accounts.get(&address)?.1
    }

    /// Returns whether the account was made anew here, so that it inherits no slot from the upstream network.
    pub(crate) fn has_own_storage(&self, address: Address) -> bool {
        self.leaf(address).is_some_and(is_own)
    }

    /// Returns the slots that were set to zero here, by account, with their values on the upstream network.
    pub(crate) fn zeroed_slots(&self) -> BTreeMap<Address, BTreeMap<U256, U256>> {
        let mut zeroed = BTreeMap::<_, BTreeMap<_, _>>::new();
        let facts = self.known.iter().flat_map(|known| &known.index.slots);
        for (&(address, slot), &(_, value)) in facts {
            let is_inherited = !is_ring(address) && !self.has_lost_storage(address);
            if is_inherited && !value.is_zero() && self.stored_slot(address, slot).is_zero() {
                zeroed.entry(address).or_default().insert(slot, value);
            }
        }
        zeroed
    }

    /// Returns the slots that were written here and are not zero, each with the value that undoes the write.
    pub(crate) fn written_slots(
        &self,
        address: Address,
    ) -> impl Iterator<Item = (U256, U256)> + '_ {
        let inherits = !is_ring(address) && !self.has_lost_storage(address);
        let known = self.known.as_ref().filter(|_| inherits);
        self.storage_of(address).filter_map(move |(slot, value)| {
            let fact = known.and_then(|known| known.index.slots.get(&(address, slot)));
            let original = fact.map_or(U256::ZERO, |(_, value)| *value);
            (value != original).then_some((slot, original))
        })
    }

    /// Returns those facts of a list that are not known.
    pub fn lacked(&self, facts: &Facts) -> Facts {
        let mut facts = facts.clone();
        let lacks = |key| self.lacks(&key);
        facts
            .accounts
            .retain(|account| lacks(FactKey::Account(account.0)));
        let index = self.known.as_ref().map(|known| &known.index);
        // A revert may need a slot that the present state does not.
        let slots = &mut facts.slots;
        slots
            .retain(|slot| index.is_some_and(|index| !index.slots.contains_key(&(slot.0, slot.1))));
        let hashes = &mut facts.block_hashes;
        hashes.retain(|hash| lacks(FactKey::BlockHash(hash.0)));
        facts
    }

    /// Returns the facts that came after the fork's first ones, sorted, so that the order of reads does not show.
    pub(crate) fn later_facts(&self, block: B256) -> Facts {
        let mut facts = Facts {
            block,
            ..Facts::default()
        };
        let (Some(known), Some((first, base))) = (&self.known, self.facts().next()) else {
            return facts;
        };
        let index = &known.index;
        let accounts = index.accounts.iter().filter(|(_, fact)| fact.0 > first);
        facts.accounts = accounts.map(|(key, fact)| (*key, fact.1)).collect();
        facts.accounts.sort_unstable_by_key(|(address, _)| *address);
        let slots = index.slots.iter().filter(|(_, fact)| fact.0 > first);
        facts.slots = slots.map(|(key, fact)| (key.0, key.1, fact.1)).collect();
        facts.slots.sort_unstable();
        let hashes = index.block_hashes.iter().map(|(key, hash)| (*key, *hash));
        facts.block_hashes = hashes
            .filter(|hash| !base.block_hashes.contains(hash))
            .collect();
        facts.block_hashes.sort_unstable();
        let infos = facts.accounts.iter().filter_map(|(_, info)| *info);
        let mut codes: BTreeSet<B256> = infos.map(|info| info.code_hash).collect();
        codes.remove(&KECCAK256_EMPTY);
        let codes = codes.iter().filter_map(|hash| self.codes.get(hash));
        facts.codes = codes
            .map(revm::bytecode::Bytecode::original_bytes)
            .collect();
        facts
    }
}
