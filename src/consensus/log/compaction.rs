//! Compacts the log by size. openraft's own policy counts entries, but one entry may have up to
//! [`MAX_ENTRY_BYTES`](crate::MAX_ENTRY_BYTES).
//!
//! The applied entries are divided into parts of [`ConsensusConfig::checkpoint_every_bytes`](crate::ConsensusConfig).
//! At the end of each part a checkpoint is taken, and the parts before this one are purged.
//!
//! *Invariant.* The log holds at most two parts, plus what is appended during a checkpoint. Entries from before the
//! last restart are purged at the end of the first part.

use crate::type_config::TypeConfig;
use futures::{
    StreamExt as _,
    channel::mpsc::{self, UnboundedReceiver, UnboundedSender},
};
use openraft::{AsyncRuntime, Raft, storage::RaftStateMachine};
use praline_types::LogIndex;

/// Counts the bytes of applied entries.
#[derive(Debug)]
pub(crate) struct Parts {
    most: u64,
    bytes: u64,
    ends: UnboundedSender<LogIndex>,
}

impl Parts {
    /// Starts the first part. The receiver gets the last index of each part that reaches `most` bytes.
    pub(crate) fn new(most: u64) -> (Self, UnboundedReceiver<LogIndex>) {
        let (ends, receiver) = mpsc::unbounded();
        let bytes = 0;
        (Self { most, bytes, ends }, receiver)
    }

    /// Adds an entry to the part.
    pub(crate) fn add(&mut self, index: LogIndex, bytes: usize) {
        self.bytes += bytes as u64;
        if self.bytes >= self.most {
            self.bytes = 0;
            // The receiver is dropped when the node stops.
            let _ = self.ends.unbounded_send(index);
        }
    }
}

/// Takes a checkpoint at the end of each part, and purges the parts before it. `before` is the last entry that was
/// applied before the start.
pub(crate) async fn compact<RT, SM>(
    raft: Raft<TypeConfig<RT>, SM>,
    mut before: Option<LogIndex>,
    mut ends: UnboundedReceiver<LogIndex>,
) where
    RT: AsyncRuntime,
    SM: RaftStateMachine<TypeConfig<RT>>,
{
    while let Some(end) = ends.next().await {
        // The checkpoint at the end of the previous part covers `before`. If it is not complete yet, openraft keeps the
        // entries that no checkpoint covers.
        if let Some(before) = before.replace(end)
            && raft.trigger().purge_log(before).await.is_err()
        {
            return;
        }
        if raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests;
