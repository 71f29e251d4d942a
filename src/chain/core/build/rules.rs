//! Defines where a chain's blocks depart from Ethereum's rules.
//!
//! The leader logs a rule before the first block that needs it, once all members understand it. So a log without such
//! an entry replays as it always has.

#[cfg(test)]
mod tests;

use crate::{Chain, block::ImportedBlock, spec::Hardfork};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The departures from Ethereum's rules of blocks. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BlockRules {
    /// Whether blocks that are mined within one second have the same timestamp.
    pub shares_seconds: bool,
    /// Whether a base fee of 0 stays 0 after a block that is more than half full.
    pub keeps_zero_base_fee: bool,
    /// Whether an imported block may have its parent's timestamp.
    pub imports_shared_seconds: bool,
}

impl BlockRules {
    #[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Chain {
    /// Returns the rules that this node wants for the next blocks, which are `imported` or mined.
    pub fn wanted_block_rules(&self, imported: &[Arc<ImportedBlock>]) -> BlockRules {
        let (rules, head) = (self.appendix.block_rules, &self.head.header);
        let configured = self.configured_spec();
        let shares_seconds = configured.local.shares_seconds;
        let shares_seconds = shares_seconds.unwrap_or(rules.shares_seconds);
        // EIP-1559 never lowers a base fee to 0, so a flag, a genesis file or a cheat has set it.
        let is_free = head.base_fee_per_gas == Some(0)
            || (self.next_base_fee() == 0
                && self.next_rules(head.timestamp).is_active(Hardfork::London));
        let times = || imported.iter().map(|block| block.header.timestamp);
        let parents = [head.timestamp].into_iter().chain(times());
        let has_shared = parents.zip(times()).any(|(parent, time)| parent == time);
        // A chain of geth's genesis file checks blocks as geth does, unless it shares seconds itself.
        let is_lenient =
            configured.genesis.system_contracts || shares_seconds || self.shares_seconds();
        BlockRules {
            shares_seconds,
            keeps_zero_base_fee: rules.keeps_zero_base_fee || is_free,
            imports_shared_seconds: rules.imports_shared_seconds || (has_shared && is_lenient),
        }
    }

    /// Returns whether the block after one with this base fee has none either.
    pub fn stays_free(&self, base_fee: Option<u64>) -> bool {
        base_fee == Some(0) && self.appendix.block_rules.keeps_zero_base_fee
    }
}
