//! Lists the slots that each transaction of a block has changed, by executing it again.

use super::{TraceError, TraceLimits, TracedBlock, replay::Replay};
use praline_chain_core::block::SlotChange;

/// Returns the changes by a block's transactions, in their order.
pub fn of_block(
    block: &TracedBlock<'_>,
    limits: TraceLimits<'_>,
) -> Result<Vec<SlotChange>, TraceError> {
    let (mut replay, mut changes) = (Replay::new(block)?, Vec::new());
    for (index, transaction) in block.transactions.iter().enumerate() {
        limits.next_transaction()?;
        let outcome = replay.outcome_of(transaction, limits)?;
        changes.extend(SlotChange::all_in(&outcome.state, index));
        replay.commit(outcome);
    }
    Ok(changes)
}
