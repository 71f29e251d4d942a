//! Finds the block or the cheat that last changed a variable in storage.

use super::{
    Archive,
    encoding::{decode_value, slot_history_key, version_of},
    horizon::block_from,
    store::{Order, StoreError, Table},
};
use crate::{Chain, block::BlockRecord, state::StateError};
use alloy::primitives::{Address, U256};
use std::{
    ops::{Bound, ControlFlow},
    sync::Arc,
};

/// The number of a slot's changes that are searched. Variables share slots, so a busy neighbour may
/// have changed many times since.
const CHANGES_MAX: usize = 256;

/// Some bits of a slot, with the word that an execution has found there.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct StoredBits {
    pub address: Address,
    pub slot: U256,
    pub mask: U256,
    pub word: U256,
}

impl StoredBits {
    /// Returns whether another word has the same bits.
    pub fn are_in(&self, word: U256) -> bool {
        ((self.word ^ word) & self.mask).is_zero()
    }
}

/// What has given a variable its value.
#[derive(Clone, Debug)]
pub enum LastChange {
    /// The execution of a block.
    Block(Arc<BlockRecord>),
    /// A cheat or a loaded state, after the block with this number.
    Cheat(u64),
    /// The blocks of a dump, which were not executed here.
    Dump,
    /// Something up to the block with this number, whose history is pruned.
    Pruned(u64),
    /// The upstream network.
    Fork,
    /// Nothing since the chain began.
    Genesis,
}

impl Archive {
    /// Returns the last change of some bits up to a version. It is `None` if the search ends early,
    /// or if that version has other bits, as it has for a call behind pending transactions.
    #[doc(hidden)]
    pub fn last_change(
        self: &Arc<Self>,
        chain: &Chain,
        bits: &StoredBits,
        mut version: u64,
    ) -> Result<Option<LastChange>, StateError> {
        let (head, key) = (chain.state(), (bits.address, bits.slot));
        let state = self.state_at(head, chain.version(), version);
        if !bits.are_in(state.storage(bits.address, bits.slot)?) {
            return Ok(None);
        }
        for _ in 0..CHANGES_MAX {
            let change = self.last_slot_change(key, version)?;
            // The horizon is read afterwards, because pruning may remove changes meanwhile.
            let start = self.horizon().version.max(head.forked_at().unwrap_or(0));
            let found = match change.filter(|(changed, _)| *changed > start) {
                Some((changed, before)) if bits.are_in(head.changed_slot(key, before)?) => {
                    version = changed - 1;
                    continue;
                }
                Some((changed, _)) => self.change_of_version(chain, changed)?,
                None => self.start_of_history(chain, bits.address)?,
            };
            return Ok(found.filter(|_| !self.read().is_reverted(chain.version())));
        }
        Ok(None)
    }

    /// Returns the highest version up to `until` that has changed a slot, with the value before it.
    fn last_slot_change(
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

    /// Finds the first block whose state has a version, by bisection.
    fn change_of_version(
        &self,
        chain: &Chain,
        version: u64,
    ) -> Result<Option<LastChange>, StoreError> {
        let (mut low, mut high) = (
            self.horizon().first_state_block(),
            chain.head().header.number,
        );
        let (mut earlier, mut later) = (None, None);
        while low <= high
            && let middle = low.midpoint(high)
            && let Some(block) = block_from(middle, self)?
        {
            if !block.has_state() || block.version < version {
                (low, earlier) = (block.header.number + 1, Some(block.header.number));
            } else if let Some(below) = middle.checked_sub(1) {
                (high, later) = (below, Some(block));
            } else {
                return Ok(block.from_dump.then_some(LastChange::Dump));
            }
        }
        Ok(match later {
            Some(block) if block.from_dump => Some(LastChange::Dump),
            Some(block) if block.version == version => earlier.map(|_| LastChange::Block(block)),
            _ => earlier.map(LastChange::Cheat),
        })
    }

    /// Returns the source of an account's slots that have no known change.
    fn start_of_history(
        &self,
        chain: &Chain,
        address: Address,
    ) -> Result<Option<LastChange>, StoreError> {
        let (horizon, head) = (self.horizon(), chain.state());
        if horizon.version > head.forked_at().unwrap_or(0) {
            return Ok(Some(LastChange::Pruned(horizon.first_state_block())));
        }
        // A dump's transactions may have set a slot and cleared it again.
        let first = block_from(chain.spec().genesis.number + 1, self)?;
        Ok(if first.is_some_and(|block| block.from_dump) {
            Some(LastChange::Dump)
        } else if head.has_lost_storage(address) {
            None
        } else if head.has_unread_slots(address) {
            Some(LastChange::Fork)
        } else {
            Some(LastChange::Genesis)
        })
    }
}
