//! Finds the block or the cheat that last changed a variable in storage.

use super::View;
use crate::{
    archive::{StoreError, horizon::block_from},
    block::BlockRecord,
    state::StateError,
};
use alloy::primitives::{Address, U256};
use std::sync::Arc;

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

impl View {
    /// Returns the last change of some bits up to a version. It is `None` if the search ends early,
    /// or if that version has other bits, as it has for a call behind pending transactions.
    pub fn last_change(
        &self,
        bits: &StoredBits,
        mut version: u64,
    ) -> Result<Option<LastChange>, StateError> {
        let (head, key) = (self.chain.state(), (bits.address, bits.slot));
        let state = self.archive.state_at(head, self.chain.version(), version);
        if !bits.are_in(state.storage(bits.address, bits.slot)?) {
            return Ok(None);
        }
        for _ in 0..CHANGES_MAX {
            let change = self.archive.last_slot_change(key, version)?;
            // The horizon is read afterwards, because pruning may remove changes meanwhile.
            let start = self
                .archive
                .horizon()
                .version
                .max(head.forked_at().unwrap_or(0));
            let found = match change.filter(|(changed, _)| *changed > start) {
                Some((changed, before)) if bits.are_in(head.changed_slot(key, before)?) => {
                    version = changed - 1;
                    continue;
                }
                Some((changed, _)) => self.change_of_version(changed)?,
                None => self.start_of_history(bits.address)?,
            };
            return Ok(found.filter(|_| !self.archive.is_reverted(self.chain.version())));
        }
        Ok(None)
    }

    /// Finds the first block whose state has a version, by bisection.
    fn change_of_version(&self, version: u64) -> Result<Option<LastChange>, StoreError> {
        let (mut low, mut high) = (
            self.archive.horizon().first_state_block(),
            self.chain.head().header.number,
        );
        let (mut earlier, mut later) = (None, None);
        while low <= high
            && let middle = low.midpoint(high)
            && let Some(block) = block_from(middle, &*self.archive)?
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
    fn start_of_history(&self, address: Address) -> Result<Option<LastChange>, StoreError> {
        let (horizon, head) = (self.archive.horizon(), self.chain.state());
        if horizon.version > head.forked_at().unwrap_or(0) {
            return Ok(Some(LastChange::Pruned(horizon.first_state_block())));
        }
        // A dump's transactions may have set a slot and cleared it again.
        let first = block_from(self.chain.spec().genesis.number + 1, &*self.archive)?;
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
