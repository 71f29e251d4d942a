//! Keeps the newest blocks of a run, for `view`.

use alloy::primitives::B256;
use parking_lot::Mutex;
use praline_replica::api::ChainEvent;
use std::{collections::BTreeMap, sync::Arc};

/// The number of newest blocks that are kept.
const BLOCKS_MAX: usize = 64;

/// The fields of a block that the view shows.
#[derive(Clone, Debug)]
pub(super) struct BlockSummary {
    pub(super) hash: B256,
    pub(super) gas_used: u64,
    pub(super) transactions: usize,
}

/// The newest blocks that nodes have applied. Clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct NewestBlocks(pub(super) Arc<Mutex<BTreeMap<u64, BlockSummary>>>);

impl NewestBlocks {
    /// Records a change of a node's chain.
    pub(super) fn record(&self, event: &ChainEvent) {
        let mut blocks = self.0.lock();
        match event {
            ChainEvent::Block(block) => {
                let summary = BlockSummary {
                    hash: block.hash,
                    gas_used: block.header.gas_used,
                    transactions: block.transactions.len(),
                };
                blocks.insert(block.header.number, summary);
                if blocks.len() > BLOCKS_MAX {
                    blocks.pop_first();
                }
            }
            ChainEvent::Removed(removed) => {
                for block in removed {
                    blocks.remove(&block.header.number);
                }
            }
            _ => {}
        }
    }
}
