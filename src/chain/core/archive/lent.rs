//! Reads a stored state as the changes to a similar state in memory, so that both share their trie.
//!
//! The members of one process hold one state while they run. If each of them read its own at the
//! start, they would need several times the memory in which they have run before.

use super::{
    Archive,
    encoding::{decode_slot_key, decode_value, slot_key},
    load::{ALL, orphaned_slot, stored_account},
    store::{StoreError, Table},
};
use crate::state::{State, StateDiff, Update};
use alloy::primitives::U256;

impl Archive {
    /// Lets the next [`Self::load`] share memory with a state. The result is the same without it.
    pub fn lend_state(&self, state: &State) {
        *self.lent_state.lock() = Some(state.bare());
    }

    /// Returns the stored accounts and slots.
    pub(super) fn read_accounts_like(&self, lent: &State) -> Result<State, StoreError> {
        let mut stored = StateDiff::default();
        let mut common_keys = 0_usize;
        self.store.each(Table::Accounts, ALL, |key, value| {
            let (address, info) = stored_account(key, value)?;
            let other = lent.stored_account(address);
            common_keys += usize::from(other.is_some());
            if other != Some(info) {
                stored.accounts.insert(address, Some(info));
            }
            Ok(())
        })?;
        self.store.each(Table::Slots, ALL, |key, value| {
            let (address, slot) = decode_slot_key(key)?;
            let value = decode_value(Table::Slots, value)?;
            let other = lent.stored_slot(address, slot);
            common_keys += usize::from(!other.is_zero());
            if other != value {
                stored.storage.insert((address, slot), value);
            }
            Ok(())
        })?;

        let mut lent_keys = 0;
        lent.updates_since(&State::default(), |_| lent_keys += 1);
        if lent_keys > common_keys {
            self.add_absent_keys(lent, &mut stored)?;
        }

        let mut state = lent.clone();
        state.undo(&stored);
        let mut slots = stored.storage.iter();
        if slots.any(|((address, slot), value)| state.stored_slot(*address, *slot) != *value) {
            return Err(orphaned_slot());
        }
        Ok(state)
    }

    /// Adds the removal of each key that only the lent state has.
    fn add_absent_keys(&self, lent: &State, stored: &mut StateDiff) -> Result<(), StoreError> {
        let mut add = |update| {
            match update {
                Update::Account(address, _) => {
                    if self.store.get(Table::Accounts, &address[..])?.is_none() {
                        stored.accounts.insert(address, None);
                    }
                }
                Update::Slot(address, slot, _) => {
                    let key = slot_key(address, slot);
                    if self.store.get(Table::Slots, &key)?.is_none() {
                        stored.storage.insert((address, slot), U256::ZERO);
                    }
                }
            }
            Ok(())
        };
        let mut outcome = Ok(());
        lent.updates_since(&State::default(), |update| {
            if outcome.is_ok() {
                outcome = add(update);
            }
        });
        outcome
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::{super::Batch, *};
    use crate::{
        command::Cheat,
        spec::Hardfork,
        testing::{TestNode, spec},
    };
    use alloy::primitives::Address;

    fn loaded(node: &TestNode, lent: &State) -> Result<State, StoreError> {
        let archive = Archive::new(node.store.clone());
        archive.lend_state(lent);
        Ok(archive.load()?.unwrap().0)
    }

    #[test]
    fn a_load_gives_the_stored_state_whichever_state_is_lent() {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        let mut states = vec![State::default()];
        let set = |owner, slot: u64, value: u64| Cheat::SetStorageAt {
            address: Address::repeat_byte(owner),
            slot: U256::from(slot),
            value: U256::from(value),
        };
        for cheat in [
            set(1, 1, 1),
            set(1, 2, 2),
            set(1, 1, 3),
            set(2, 1, 1),
            set(1, 2, 0),
            Cheat::Reset,
        ] {
            node.cheat(cheat);
            node.archive.flush().unwrap();
            let state = node.chain.state();
            for lent in &states {
                let loaded = loaded(&node, lent).unwrap();
                assert_eq!(loaded.root(), state.root());
                assert_eq!(loaded.codes().count(), state.codes().count());
            }
            assert!(loaded(&node, state).unwrap().is_shared_with(state));
            states.push(state.clone());
        }
    }

    #[test]
    fn a_lent_state_hides_no_damage() {
        let changes: [fn(&mut Batch, Address); _] = [
            |batch, address| batch.delete(Table::Accounts, &address[..]),
            |batch, address| batch.put(Table::Slots, &slot_key(address, U256::ONE), vec![1]),
            |batch, _| batch.put(Table::Slots, &[0x77; 52], vec![1]),
        ];
        for change in changes {
            let node = TestNode::new(spec(Hardfork::LATEST)).restarted();
            let mut batch = Batch::default();
            change(&mut batch, node.chain.spec().accounts[0].address);
            node.archive.store.write(&batch).unwrap();
            let error = loaded(&node, node.chain.state()).unwrap_err();
            assert!(matches!(error, StoreError::Corrupt { .. }), "{error}");
        }
    }
}
