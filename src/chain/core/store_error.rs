//! The errors of reads of the stored chain, which a read of an old state may have, too.

use std::io;

/// A failed operation of the store.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The backend failed.
    #[error("the chain's store failed: {0}")]
    Backend(String),
    /// The store holds invalid data.
    #[error("the chain's store is corrupt: {table}: {problem}")]
    Corrupt {
        /// The table.
        table: &'static str,
        /// The problem.
        problem: String,
    },
    /// The chain was reverted to a point before the head of the read.
    #[error("the chain was reverted during the read; retry the request")]
    Stale,
    /// A snapshot from a peer is incomplete or damaged.
    #[error("the snapshot of the chain is damaged ({0}); nothing was changed, request another one")]
    DamagedSnapshot(String),
    /// A snapshot from a peer cannot be read.
    #[error("the snapshot of the chain cannot be read: {0}")]
    Snapshot(#[from] io::Error),
    /// The read needs history before the horizon.
    #[error("pruned history unavailable: it is kept from block {first_block} on")]
    Pruned {
        /// The first block for which the read is possible.
        first_block: u64,
    },
}
