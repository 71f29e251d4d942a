//! Estimates the memory of blocks, for limits and for the choice of a thread.

use praline_chain::block::BlockRecord;

/// The size of the blocks that are searched or shown without a thread of their own, bytes.
pub(crate) const SHORT_BYTES: usize = 256 * 1024;

/// Returns the approximate size of a block in memory.
pub(crate) fn block_bytes(block: &BlockRecord) -> usize {
    sizes(block).sum()
}

/// Returns whether work on all of a block needs a thread of its own.
pub(crate) fn is_large(block: &BlockRecord) -> bool {
    left_after(block, SHORT_BYTES).is_none()
}

/// Returns what is left of `bytes` after a block; `None` if the block is larger, which a part of it already shows.
pub(crate) fn left_after(block: &BlockRecord, bytes: usize) -> Option<usize> {
    sizes(block).try_fold(bytes, usize::checked_sub)
}

/// Returns the approximate sizes of a block's transactions and logs.
fn sizes(block: &BlockRecord) -> impl Iterator<Item = usize> {
    const TRANSACTION_BYTES: usize = 1024;
    const LOG_BYTES: usize = 256;
    let inputs = block.transactions.iter();
    let inputs = inputs
        .map(|tx| TRANSACTION_BYTES + alloy::consensus::Transaction::input(&tx.envelope).len());
    let logs = block
        .receipts
        .iter()
        .flat_map(|record| record.receipt.logs());
    inputs.chain(logs.map(|log| LOG_BYTES + log.data.data.len()))
}
