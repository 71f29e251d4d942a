//! Replaces the newest blocks, and leaves what cheats have set for the next block to that block.

use super::{rewind::LaterCheats, snapshot::NextBlock};
use crate::{ApplyError, Chain, archive::StateChanges, block::ProposedBlock, history::History};

impl Chain {
    /// Returns whether a cheat has set something for the next block alone.
    pub fn has_next_block_settings(&self) -> bool {
        let settings = &self.settings;
        settings.next_block_timestamp.is_some()
            || settings.next_base_fee.is_some()
            || settings.next_prev_randao.is_some()
    }

    /// Removes the settings for the next block, which the blocks of a reorg must not use.
    pub fn clear_next_block(&mut self) {
        let settings = &mut self.settings;
        settings.next_block_timestamp = None;
        settings.next_base_fee = None;
        settings.next_prev_randao = None;
    }

    /// Replaces as many of the newest blocks as `blocks` has. `self.version` is already incremented.
    pub(crate) fn replace_blocks(
        &mut self,
        blocks: &[ProposedBlock],
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        let (next_block, increased_to) = (NextBlock::of(&self.settings), self.head.increased_to);
        // These numbers have had their draws.
        let chaos = self.appendix.chaos.clone();
        self.roll_back(blocks.len() as u64, LaterCheats::Kept, history, changes)?;
        self.clear_next_block();
        self.apply_blocks(blocks, self.last_entry.created_at_ms, changes)?;
        next_block.restore(&mut self.settings);
        if let Some(timestamp) = increased_to {
            self.record_increase(timestamp);
        }
        self.appendix.chaos = chaos;
        Ok(())
    }
}
