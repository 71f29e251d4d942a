//! Keeps the replays of the last traced blocks, so that tracing all transactions of a block takes linear time, in any
//! order and from any number of clients.
//!
//! *Invariant.* A kept step is what a new replay would compute: no cancelled run, and no guess of a fork, is kept.

use crate::database::Timeline;
use alloy::primitives::B256;
use parking_lot::{Mutex, RwLock};
use praline_chain_core::{Chain, archive::Archive, block::BlockRecord, evm::ecrecover::Signatures};
use std::sync::{Arc, Weak};

/// The number of blocks. So many concurrent indexers do not evict each other.
const BLOCKS_MAX: usize = 4;
/// The memory for one block. Its later transactions are executed for each request.
pub(super) const BLOCK_BYTES_MAX: usize = 8 << 20;

/// The kept replays of a node, the last used one last.
#[derive(Debug, Default)]
pub struct KeptReplays(Mutex<Vec<Arc<KeptReplay>>>);

/// The replay of a block, as far as requests have needed it.
#[derive(Debug)]
pub(super) struct KeptReplay {
    /// Two branches may have one block on different states.
    archive: Weak<Archive>,
    pub(super) hash: B256,
    /// The block's version, and what cheats can change about its replay.
    inputs: (u64, u64, Signatures),
    pub(super) timeline: Arc<RwLock<Timeline>>,
    /// The number of logs before each step. It is locked by the request that adds steps.
    pub(super) logs: Mutex<Vec<u64>>,
}

impl KeptReplays {
    /// Returns the replay of a block in an archive, which may have no steps yet.
    pub(super) fn of(
        &self,
        archive: &Weak<Archive>,
        chain: &Chain,
        block: &BlockRecord,
    ) -> Arc<KeptReplay> {
        let inputs = (
            block.version,
            chain.settings().chain_id,
            chain.settings().signatures.clone(),
        );
        let mut all = self.0.lock();
        let found = all.iter().position(|kept| {
            kept.hash == block.hash && kept.archive.ptr_eq(archive) && kept.inputs == inputs
        });
        let kept = found.map_or_else(
            || {
                Arc::new(KeptReplay {
                    archive: archive.clone(),
                    hash: block.hash,
                    inputs,
                    timeline: Arc::default(),
                    logs: Mutex::default(),
                })
            },
            |index| all.remove(index),
        );
        if all.len() >= BLOCKS_MAX {
            all.remove(0);
        }
        all.push(Arc::clone(&kept));
        kept
    }
}
