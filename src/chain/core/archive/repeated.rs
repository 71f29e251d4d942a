//! Leaves out the previous values that no read can need.
//!
//! Reads name the version of a block, the one before a block, that of a snapshot, or the head. Between two such versions
//! only the first change of a key counts. So a loop of cheats without a block adds nothing.

use super::{Archive, Retention, StateChanges, store::StoreError};
use crate::state::StateDiff;

/// The number of keys above which a change is no cheat, and is not worth the look-ups.
const KEYS_MAX: usize = 16;

impl Archive {
    /// Returns the diffs of a cheat without the keys that have changed since the last block and snapshot; `None` for
    /// other entries.
    pub(super) fn first_changes(
        &self,
        changes: &StateChanges,
        chain: Option<&dyn Retention>,
    ) -> Result<Option<Vec<(u64, StateDiff)>>, StoreError> {
        let keys = changes
            .diffs
            .iter()
            .map(|(_, diff)| diff.accounts.len() + diff.storage.len());
        let is_cheat = changes.blocks.is_empty()
            && changes.revert.is_none()
            && (1..=KEYS_MAX).contains(&keys.sum());
        let Some((head, snapshot)) = chain.filter(|_| is_cheat).and_then(Retention::newest) else {
            return Ok(None);
        };
        let Some(block) = self.stored_block(head)?.filter(|block| block.has_state()) else {
            return Ok(None);
        };
        let (named, mut diffs) = (block.version.max(snapshot), changes.diffs.clone());
        for (version, diff) in &mut diffs {
            for address in diff.accounts.keys().copied().collect::<Vec<_>>() {
                if self
                    .account_before_change(address, named, *version)?
                    .is_some()
                {
                    diff.accounts.remove(&address);
                }
            }
            for key in diff.storage.keys().copied().collect::<Vec<_>>() {
                if self.slot_before_change(key, named, *version)?.is_some() {
                    diff.storage.remove(&key);
                }
            }
        }
        Ok(Some(diffs))
    }
}
