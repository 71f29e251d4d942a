//! Read access to old blocks and states, which the chain as a value does not hold.
//!
//! A rollback, a reorg and a reset need it, because they go back further than the chain's snapshots. The history is
//! that of the chain to which the entry is applied, so the result is the same on every node.

use crate::{
    archive::{
        Horizon,
        store::{Order, StoreError},
    },
    block::BlockRecord,
    state::{State, StateDiff},
};
use alloy::primitives::B256;
use std::{ops::RangeInclusive, sync::Arc};

/// Old blocks and states of one chain.
pub trait History {
    /// Returns a block of the chain. Pruned blocks are like a gap.
    fn block(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError>;

    /// Returns the number of the nearest stored block from `number` on.
    fn nearest_block(&self, number: u64, order: Order) -> Result<Option<u64>, StoreError>;

    /// Returns the whole state at a version; `head` is the newest state, of `head_version`.
    fn state(&self, head: &State, head_version: u64, version: u64) -> Result<State, StoreError>;

    /// Returns the beginning of the kept history.
    fn horizon(&self) -> Horizon {
        Horizon::default()
    }

    /// Returns the hash of a block, also of a pruned one that BLOCKHASH reaches from a kept one.
    fn block_hash(&self, number: u64) -> Result<Option<B256>, StoreError> {
        Ok(self.block(number)?.map(|block| block.hash))
    }

    /// Returns the newest block of a snapshot, which stays when its number is pruned.
    fn snapshot_block(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        self.block(number)
    }

    /// Returns the state of a snapshot, which stays when its version is pruned; see [`History::state`].
    fn snapshot_state(
        &self,
        head: &State,
        head_version: u64,
        version: u64,
    ) -> Result<State, StoreError> {
        self.state(head, head_version, version)
    }

    /// Returns the values at version `after` of all keys that changed later, up to the newest version `until`; `None` if
    /// this history cannot tell.
    fn changed(&self, _after: u64, _until: u64) -> Result<Option<StateDiff>, StoreError> {
        Ok(None)
    }

    /// Returns whether the state of the snapshot with this version is there. Only a branch can lose one.
    fn keeps_snapshot(&self, _version: u64) -> bool {
        true
    }
}

/// Returns the blocks with numbers in a range. A loaded dump may leave a gap of any length, which costs one search. A
/// range of empty blocks costs the same, and only its last block is returned.
pub fn blocks(
    history: &dyn History,
    range: RangeInclusive<u64>,
    order: Order,
) -> impl Iterator<Item = Result<Arc<BlockRecord>, StoreError>> + use<'_> {
    let mut next = Some(match order {
        Order::Ascending => *range.start(),
        Order::Descending => *range.end(),
    });
    std::iter::from_fn(move || {
        // After an error there is no next number, so the iteration ends.
        let number = next.take().filter(|number| range.contains(number))?;
        let found = match history.block(number) {
            Ok(None) => match history.nearest_block(number, order) {
                Ok(Some(near)) if range.contains(&near) => history.block(near),
                near => near.map(|_| None),
            },
            Ok(Some(block)) if block.range.is_some() && order == Order::Ascending => history
                .nearest_block(number, order)
                .and_then(|last| history.block(last.unwrap_or(number).min(*range.end()))),
            found => found,
        };
        let found = found.transpose()?;
        if let Ok(block) = &found {
            next = match order {
                Order::Ascending => block.header.number.checked_add(1),
                Order::Descending => block.first_number().checked_sub(1),
            };
        }
        Some(found)
    })
}

/// The history of a chain without an archive: every read fails.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoHistory;

impl NoHistory {
    fn error() -> StoreError {
        StoreError::Backend(
            "this chain has no archive, so old blocks and states are not available".to_owned(),
        )
    }
}

impl History for NoHistory {
    fn block(&self, _number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        Err(Self::error())
    }

    fn nearest_block(&self, _number: u64, _order: Order) -> Result<Option<u64>, StoreError> {
        Err(Self::error())
    }

    fn state(&self, _head: &State, _head_version: u64, _version: u64) -> Result<State, StoreError> {
        Err(Self::error())
    }
}
