//! Keeps the results that a leader has computed before the commit, until a member applies their
//! entries.

use alloy::primitives::B256;
use parking_lot::Mutex;
use praline_chain::{Applied, BuiltBlock, command::Envelope, state::StateDiff};
use praline_types::Payload;
use std::{collections::VecDeque, sync::Arc};

/// The memory of the results that may wait. A member that is further behind executes the oldest
/// entries itself.
const BYTES_MAX: usize = 16 << 20;
/// The number of results that may wait whatever their size. The leader's pace lets a follower fall
/// behind by that many of the heaviest entries.
const KEPT_MIN: usize = 4;
/// The memory of a chain that differs little from the one before it.
const CHAIN_BYTES: usize = 16 << 10;
/// The memory of a changed account or slot, in the diff and in the trie.
const KEY_BYTES: usize = 400;

/// What a leader knows about an entry before its commit.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant)] // the large variant is the common one
pub(crate) enum Computed {
    /// The whole result.
    Applied(Applied),
    /// Only the blocks, with the digest of the entry. The chain after them depends on log positions
    /// that are not known yet.
    Blocks(Vec<BuiltBlock>, B256),
}

/// An entry that a leader has executed.
#[derive(Clone, Debug)]
pub(crate) struct Executed {
    /// The entry as it is in the log.
    pub(crate) payload: Payload,
    pub(crate) envelope: Arc<Envelope>,
    pub(crate) computed: Computed,
}

impl Executed {
    fn estimate_bytes(&self) -> usize {
        let of_diff = |diff: &StateDiff| KEY_BYTES * (diff.accounts.len() + diff.storage.len());
        let changes: usize = match &self.computed {
            Computed::Applied(Applied { changes, .. }) => {
                let diffs = changes.diffs.iter().map(|(_, diff)| of_diff(diff));
                let blocks = changes.blocks.iter().map(|block| block.size_estimate());
                diffs.chain(blocks).sum()
            }
            Computed::Blocks(blocks, _) => blocks
                .iter()
                .map(|built| of_diff(&built.diff) + built.block.size_estimate())
                .sum(),
        };
        CHAIN_BYTES + self.payload.0.len() + changes
    }
}

/// The results that wait for one member, on one chain.
#[derive(Debug, Default)]
pub(crate) struct Results(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    /// Each result with its size, oldest first.
    waiting: VecDeque<(Arc<Executed>, usize)>,
    bytes: usize,
}

impl Queue {
    fn pop(&mut self) -> Option<Arc<Executed>> {
        let (oldest, bytes) = self.waiting.pop_front()?;
        self.bytes -= bytes;
        Some(oldest)
    }
}

impl Results {
    pub(crate) fn put(&self, executed: Arc<Executed>) {
        let bytes = executed.estimate_bytes();
        let mut queue = self.0.lock();
        queue.waiting.push_back((executed, bytes));
        queue.bytes += bytes;
        while queue.bytes > BYTES_MAX && queue.waiting.len() > KEPT_MIN {
            queue.pop();
        }
    }

    /// Takes the result of the entry with exactly these bytes. Older results are dropped, because
    /// their entries were lost with a leadership.
    pub(crate) fn take(&self, payload: &Payload) -> Option<Executed> {
        let mut queue = self.0.lock();
        let mut waiting = queue.waiting.iter();
        let older = waiting.position(|(executed, _)| executed.payload == *payload)?;
        for _ in 0..older {
            queue.pop();
        }
        let executed = queue.pop()?;
        drop(queue);
        Some(Arc::unwrap_or_clone(executed))
    }
}
