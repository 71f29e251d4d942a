//! Lists the slots that each transaction of a block has changed, by executing it again.

use super::{TraceError, TraceLimits, TracedBlock, replay::Replay};
use alloy::primitives::{Address, U256};

/// The change of a slot by a transaction.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct SlotChange {
    /// The transaction's index in its block.
    pub transaction: usize,
    pub slot: U256,
    pub before: U256,
    pub after: U256,
}

/// Returns the changes of an account's storage by the first `count` transactions, in order.
pub fn of_account(
    block: &TracedBlock<'_>,
    count: usize,
    address: Address,
    limits: TraceLimits<'_>,
) -> Result<Vec<SlotChange>, TraceError> {
    let (mut replay, mut changes) = (Replay::new(block)?, Vec::new());
    for transaction in 0..count {
        limits.next_transaction()?;
        let outcome = replay.outcome_of(block.transaction(transaction)?, limits)?;
        if let Some(account) = outcome.state.get(&address) {
            changes.extend(
                account
                    .changed_storage_slots()
                    .map(|(slot, value)| SlotChange {
                        transaction,
                        slot: *slot,
                        before: value.original_value,
                        after: value.present_value,
                    }),
            );
        }
        replay.commit(outcome);
    }
    Ok(changes)
}
