//! Gives a mined block of a chain the state and the hashes that its replay needs.

use super::{TraceError, TracedBlock};
use praline_chain_core::{
    block::BlockRecord, history::History as _, state::StateError, view::View,
};

/// Calls `run` with a block of the view's chain, on the state before it.
pub(super) fn with_block<T>(
    view: &View,
    block: &BlockRecord,
    run: impl FnOnce(&TracedBlock<'_>) -> Result<T, TraceError>,
) -> Result<T, TraceError> {
    let chain = view.chain();
    let state = view.state_before(block).map_err(StateError::from)?;
    let state = state.ok_or(TraceError::Genesis)?;
    let block_hash = |number| match view.archive().block_hash(number)? {
        Some(hash) => Ok(hash),
        None => chain.ancestor_hash(number),
    };
    run(&TracedBlock {
        spec: &chain.spec_of(block),
        chain_id: chain.settings().chain_id,
        header: &block.header,
        hash: Some(block.hash),
        transactions: &block.transactions,
        receipts: &block.receipts,
        state: state.as_ref(),
        block_hash: &block_hash,
        signatures: &chain.settings().signatures,
        cancel: view.cancel_flag(),
    })
}
