//! Remembers the block gas limit of each snapshot, on chains where a revert restores it.

use crate::Chain;

impl Chain {
    /// Changes the block gas limit, and keeps the old one for the snapshots if a revert restores
    /// it.
    pub(crate) fn set_block_gas_limit(&mut self, gas_limit: u64) {
        let old = std::mem::replace(&mut self.settings.block_gas_limit, gas_limit);
        if !self.appendix.habits.reverts_gas_limit {
            return;
        }
        // The list is built anew from the live snapshots, so it never has more entries than there
        // are snapshots.
        let mut replaced: Vec<(u64, u64)> = Vec::new();
        for (id, ..) in self.live_snapshots() {
            let limit = self.replaced_gas_limit(id).unwrap_or(old);
            replaced.pop_if(|(_, previous)| *previous == limit);
            replaced.push((id, limit));
        }
        self.appendix.replaced_gas_limits = replaced;
    }

    /// Returns to the block gas limit with which a snapshot was taken, if that was kept.
    pub(crate) fn restore_block_gas_limit(&mut self, snapshot: u64) {
        if let Some(limit) = self.replaced_gas_limit(snapshot) {
            self.settings.block_gas_limit = limit;
            self.appendix
                .replaced_gas_limits
                .retain(|(id, _)| *id < snapshot);
        }
    }

    fn replaced_gas_limit(&self, snapshot: u64) -> Option<u64> {
        let replaced = &self.appendix.replaced_gas_limits;
        Some(
            replaced
                .get(replaced.partition_point(|(id, _)| *id < snapshot))?
                .1,
        )
    }
}
