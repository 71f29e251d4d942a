//! The chain at an earlier block, for new branches and for nodes that lag.

use super::rewind::{LaterCheats, RewindError};
use crate::{
    Chain,
    archive::{StateChanges, store::StoreError},
    history::History,
};

impl Chain {
    /// Returns the chain `depth` blocks earlier, as after `anvil_rollback` and with an empty pool. The changes take a
    /// copy of the archive there.
    pub fn rewound(
        &self,
        depth: u64,
        history: &dyn History,
    ) -> Result<(Self, StateChanges), RewindError> {
        let mut chain = self.clone();
        chain.pool.clear();
        chain.version += u64::from(depth > 0);
        let mut changes = StateChanges {
            version: chain.version,
            ..StateChanges::default()
        };
        chain.roll_back(depth, LaterCheats::Kept, history, &mut changes)?;
        Ok((chain, changes))
    }

    /// Returns the chain of a node that lags by `depth` blocks, or by fewer if older states are unknown. It is
    /// [`Self::rewound`] for reads of the unchanged archive.
    pub fn earlier(&self, depth: u64, history: &dyn History) -> Result<Self, StoreError> {
        let height = self.head.header.number;
        let own_blocks = height.saturating_sub(self.spec.genesis.number);
        for depth in (1..=depth.min(own_blocks)).rev() {
            match self.rewound(depth, history) {
                // The archive rejects older heads once it has marked their versions as reverted or replaced. Under
                // this chain's version it gives the same values: one that has not changed since is the older state's.
                Ok((chain, _)) => {
                    let version = self.version;
                    return Ok(Self { version, ..chain });
                }
                Err(RewindError::Rejected(_)) => {}
                Err(RewindError::Store(error)) => return Err(error),
            }
        }
        Ok(self.clone())
    }
}
