//! Predicts the blocks in which a transaction may be mined, if it is sent right after its estimate.

use alloy::{consensus::Header, primitives::U256, rpc::types::BlockOverrides};
use praline_chain_core::{Chain, spec::ForkRules};

/// The near future of a chain.
#[derive(Clone, Copy, Debug)]
pub struct LaterBlocks<'a> {
    /// The chain to which the transaction will be sent.
    pub chain: &'a Chain,
    /// The present time.
    pub now_ms: u64,
}

impl LaterBlocks<'_> {
    /// Returns whether a hardfork is scheduled after these rules.
    pub(super) fn may_leave(self, rules: &ForkRules) -> bool {
        self.chain.next_rules(u64::MAX).fork != rules.fork
    }

    /// Returns the possible blocks other than `estimated`, on top of the client's overrides. There
    /// are none if the client has chosen a time or a number.
    pub(super) fn after(
        self,
        estimated: &Header,
        chosen: Option<&BlockOverrides>,
    ) -> Vec<BlockOverrides> {
        let chosen = chosen.cloned().unwrap_or_default();
        if chosen.time.is_some() || chosen.number.is_some() {
            return Vec::new();
        }
        let (chain, settings) = (self.chain, self.chain.settings());
        let number = chain.head().header.number.saturating_add(1);
        let time = chain.next_timestamp(self.now_ms);
        let mut blocks = vec![(number, time)];
        if settings
            .next_block_timestamp
            .or(settings.block_timestamp_interval)
            .is_none()
        {
            blocks.push((number, time.saturating_add(1)));
        }
        // The timer can mine the next block first, and waiting transactions can fill that block.
        if settings.interval_mining_ms > 0 || chain.pool().pending_len() > 0 {
            let by_timer = settings.interval_mining_ms.div_ceil(1_000) + 1;
            let step = settings.block_timestamp_interval.unwrap_or(by_timer);
            blocks.push((number.saturating_add(1), time.saturating_add(step)));
        }
        blocks.retain(|block| *block != (estimated.number, estimated.timestamp));
        let overrides = |(number, time)| BlockOverrides {
            number: Some(U256::from(number)),
            time: Some(time),
            ..chosen.clone()
        };
        blocks.into_iter().map(overrides).collect()
    }
}
