//! Keeps the blocks that recent reorgs have replaced, so that an indexer can walk back from them.

use super::{Archive, StateChanges};
use crate::block::BlockRecord;
use alloy::primitives::B256;
use std::{collections::VecDeque, sync::Arc};

/// The number of replaced blocks that a chain keeps.
const BLOCKS_MAX: usize = 128;
/// Their approximate size.
const BYTES_MAX: usize = 8 << 20;

/// The replaced blocks. The one that is dropped next comes first.
pub(super) type ReplacedBlocks = VecDeque<Arc<BlockRecord>>;

impl Archive {
    /// Notes the blocks that `changes` have removed. Only a reorg leaves them readable, because
    /// tests expect a revert or a reset to erase them.
    pub fn note_removed(&self, changes: &StateChanges, removed: &[Arc<BlockRecord>]) {
        let Some(point) = changes.revert else { return };
        let mut kept = self.replaced.lock();
        let is_mined =
            |block: &Arc<BlockRecord>| block.header.number > point.block_number && !block.from_dump;
        if !changes.blocks.first().is_some_and(is_mined) {
            return kept.clear();
        }
        kept.extend(removed.iter().cloned());
        kept.make_contiguous().sort_by_key(|block| block.version);
        let mut bytes: usize = kept.iter().map(|block| block.size_estimate()).sum();
        while (kept.len() > BLOCKS_MAX || bytes > BYTES_MAX)
            && let Some(oldest) = kept.pop_front()
        {
            bytes -= oldest.size_estimate();
        }
    }

    /// Returns a block that a recent reorg has replaced.
    pub fn replaced_block(&self, hash: B256) -> Option<Arc<BlockRecord>> {
        self.replaced
            .lock()
            .iter()
            .find(|block| block.hash == hash)
            .cloned()
    }
}
