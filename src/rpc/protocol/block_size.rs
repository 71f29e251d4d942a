//! Estimates the memory size of blocks, to enforce limits and to decide when to use a blocking thread.

use super::{error::RpcError, response::reserve_response};
use praline_chain::{block::BlockRecord, transaction::SignedTransaction};
use praline_replica::api::ChainEvent;
use praline_types::memory::MemoryReservation;

/// The total size of blocks that may be searched or formatted without a blocking thread, in bytes.
pub(crate) const SHORT_BYTES: usize = 256 * 1024;

/// Returns the approximate size of a block in memory.
pub(crate) fn block_bytes(block: &BlockRecord) -> usize {
    sizes(block).sum()
}

/// Returns whether work on all of a block needs a blocking thread.
pub(crate) fn is_large(block: &BlockRecord) -> bool {
    left_after(block, SHORT_BYTES).is_none()
}

/// Subtracts a block's size from `bytes`. Returns `None` as soon as the block turns out to be larger.
pub(crate) fn left_after(block: &BlockRecord, bytes: usize) -> Option<usize> {
    sizes(block).try_fold(bytes, usize::checked_sub)
}

/// Asks for the memory of a response with the whole transactions of a block.
pub(crate) fn reserve_block(block: &BlockRecord) -> Result<MemoryReservation, RpcError> {
    reserve_response(json_bytes(block), usize::MAX)
}

/// Returns the approximate size of a block's whole transactions as JSON.
pub(crate) fn json_bytes(block: &BlockRecord) -> usize {
    let sizes = block.transactions.iter().map(|tx| transaction_bytes(tx));
    2 * sizes.sum::<usize>()
}

/// Returns the approximate size of a transaction in memory.
pub(crate) fn transaction_bytes(transaction: &SignedTransaction) -> usize {
    const FIELD_BYTES: usize = 1024;
    FIELD_BYTES + alloy::consensus::Transaction::input(&transaction.envelope).len()
}

/// Returns the approximate sizes of a block's transactions and logs.
fn sizes(block: &BlockRecord) -> impl Iterator<Item = usize> {
    const LOG_BYTES: usize = 256;
    let inputs = block.transactions.iter().map(|tx| transaction_bytes(tx));
    let logs = block
        .receipts
        .iter()
        .flat_map(|record| record.receipt.logs());
    inputs.chain(logs.map(|log| LOG_BYTES + log.data.data.len()))
}

/// Returns the size of the blocks in an event.
pub(crate) fn event_bytes(event: &ChainEvent) -> usize {
    match event {
        ChainEvent::Block(block) => block_bytes(block),
        ChainEvent::Removed(blocks) => blocks.iter().map(|block| block_bytes(block)).sum(),
        _ => 0,
    }
}
