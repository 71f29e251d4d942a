//! Keeps the pending block of a chain, so that a request does not execute the whole pool.
//!
//! The same chain at the same time has the same block. For an estimate its state is enough, and that is extended by
//! the transactions that were added since, if a new block would have them at its end. Any other change builds the
//! block anew. On a fork, a block is kept only if it lacked no fact, and each reader adds the facts that came since.

use super::{
    BuiltBlock, Chain,
    cancel::CancelFlag,
    evm::{execute::ExecutionError, time_limit::TimeLimit},
    spec::Order,
    state::State,
    transaction::SignedTransaction,
};
use alloy::{consensus::Transaction as _, eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA};
use parking_lot::Mutex;
use std::sync::Arc;

/// The last pending block that was built.
#[derive(Debug, Default)]
pub struct PendingBlock(Mutex<Option<Arc<Kept>>>);

/// The execution of a chain's pool.
#[derive(Debug)]
struct Kept {
    chain: Chain,
    timestamp: u64,
    state: State,
    /// The block, unless the state was extended.
    built: Option<BuiltBlock>,
    end: End,
}

/// What decides whether a block takes one more transaction, as its last.
#[derive(Clone, Copy, Debug)]
struct End {
    gas_left: u64,
    lowest_priority: u128,
    order: Order,
    /// Whether the block has all transactions without a nonce gap before them.
    has_all: bool,
}

impl PendingBlock {
    /// Returns the block that `chain` would mine with this timestamp.
    pub fn block(
        &self,
        chain: &Chain,
        timestamp: u64,
        cancel: &CancelFlag,
    ) -> Result<BuiltBlock, ExecutionError> {
        let kept = self.kept_for(chain, timestamp);
        let same = kept.filter(|kept| {
            kept.chain.version == chain.version && kept.chain.position == chain.position
        });
        if let Some(built) = same.and_then(|kept| kept.built.clone()) {
            let state = built.state.with_facts_of(&chain.state);
            return Ok(BuiltBlock { state, ..built });
        }
        let is_cancelled = || cancel.is_cancelled();
        let built = chain.build_block_within(
            &chain.pool,
            timestamp,
            Some(TimeLimit::new(&is_cancelled).within(cancel.limits())),
        )?;
        // A cancelled block lacks transactions, and an empty one is cheap.
        let is_exact = built.missing_facts.is_empty() && !chain.state.has_guessed();
        if is_exact && !chain.pool.is_empty() && !cancel.is_cancelled() {
            let empty = End {
                gas_left: chain.spec.gas_in_block(built.block.header.gas_limit),
                lowest_priority: u128::MAX,
                order: chain.order(),
                has_all: built.block.transactions.len() == chain.pool.pending_len(),
            };
            self.keep(Kept {
                chain: chain.clone(),
                timestamp,
                state: built.state.clone(),
                end: empty.after(&built),
                built: Some(built.clone()),
            });
        }
        Ok(built)
    }

    /// Returns the state after the transactions of that block.
    pub fn state(
        &self,
        chain: &Chain,
        timestamp: u64,
        cancel: &CancelFlag,
    ) -> Result<State, ExecutionError> {
        let kept = self.kept_for(chain, timestamp);
        match kept.and_then(|kept| self.extend(&kept, chain, cancel)) {
            Some(state) => Ok(state),
            None => Ok(self.block(chain, timestamp, cancel)?.state),
        }
    }

    /// Returns the last execution, if its chain differs from this one in the pool alone.
    fn kept_for(&self, chain: &Chain, timestamp: u64) -> Option<Arc<Kept>> {
        let kept = self.0.lock().clone()?;
        let other = &kept.chain;
        let is_alike = kept.timestamp == timestamp
            && other.fork.as_ref().map(Arc::as_ptr) == chain.fork.as_ref().map(Arc::as_ptr)
            && other.state.last_facts() <= chain.state.last_facts()
            && other.head.hash == chain.head.hash
            && other.settings == chain.settings
            && other.state.root() == chain.state.root();
        is_alike.then_some(kept)
    }

    /// Executes the transactions that `chain` has beyond those of `kept`; `None` if the block has to be built anew.
    fn extend(&self, kept: &Kept, chain: &Chain, cancel: &CancelFlag) -> Option<State> {
        let added = chain.pool.added_since(&kept.chain.pool)?;
        let state = kept.state.clone().with_facts_of(&chain.state);
        if added.is_empty() {
            return Some(state);
        }
        // A transaction that closes a gap brings older ones with it.
        if chain.pool.pending_len() != kept.chain.pool.pending_len() + added.len() {
            return None;
        }
        let (state, end) = if kept.end.is_full_for(&added, chain, kept.timestamp) {
            let has_all = false;
            (
                state,
                End {
                    has_all,
                    ..kept.end
                },
            )
        } else if kept.end.takes(&added, chain, kept.timestamp) {
            let midway = Chain {
                state,
                ..chain.clone()
            };
            let is_cancelled = || cancel.is_cancelled();
            let limit = Some(TimeLimit::new(&is_cancelled).within(cancel.limits()));
            let rest = midway.build_block_of(&added, kept.timestamp, limit).ok()?;
            let end = kept.end.after(&rest);
            (rest.state, end)
        } else {
            return None;
        };
        if !chain.state.has_guessed() {
            self.keep(Kept {
                chain: chain.clone(),
                timestamp: kept.timestamp,
                state: state.clone(),
                built: None,
                end,
            });
        }
        Some(state)
    }

    /// Drops the block. After a revert, a pool may get the same transactions in another order.
    pub(crate) fn clear(&self) {
        let _old = self.0.lock().take();
    }

    fn keep(&self, kept: Kept) {
        // The old one is freed after the lock.
        let _old = self.0.lock().replace(Arc::new(kept));
    }
}

impl End {
    /// Returns the conditions for appending a transaction to `built`.
    fn after(self, built: &BuiltBlock) -> Self {
        let header = &built.block.header;
        let base_fee = header.base_fee_per_gas.unwrap_or_default();
        let transactions = built.block.transactions.iter();
        let priorities =
            transactions.filter_map(|transaction| self.order.priority(transaction, base_fee));
        Self {
            gas_left: self.gas_left.saturating_sub(header.gas_used),
            lowest_priority: priorities.fold(self.lowest_priority, u128::min),
            ..self
        }
    }

    /// Returns whether these transactions come last in the order of the next block of `chain`, and none of them fits.
    fn is_full_for(self, added: &[Arc<SignedTransaction>], chain: &Chain, timestamp: u64) -> bool {
        let header = chain.next_header(timestamp);
        let base_fee = header.base_fee_per_gas.unwrap_or_default();
        added.iter().all(|transaction| {
            let priority = self.order.priority(transaction, base_fee);
            // From Amsterdam on, gas above the cap is of another kind.
            let gas = transaction.envelope.gas_limit();
            priority <= Some(self.lowest_priority)
                && gas.min(MAX_TX_GAS_LIMIT_OSAKA) > self.gas_left
        })
    }

    /// Returns whether the next block of `chain` has these transactions last, and in this order.
    fn takes(mut self, added: &[Arc<SignedTransaction>], chain: &Chain, timestamp: u64) -> bool {
        let header = chain.next_header(timestamp);
        let most = chain.spec.limits.transactions_per_block;
        // The miner of a block with proof of work would get its reward twice.
        let has_reward = !header.difficulty.is_zero();
        if !self.has_all || has_reward || most.is_some_and(|most| chain.pool.pending_len() > most) {
            return false;
        }
        let base_fee = header.base_fee_per_gas.unwrap_or_default();
        added.iter().all(|transaction| {
            let priority = self.order.priority(transaction, base_fee);
            let priority = priority.filter(|priority| *priority <= self.lowest_priority);
            let gas_left = self.gas_left.checked_sub(transaction.envelope.gas_limit());
            let Some((lowest_priority, gas_left)) = priority.zip(gas_left) else {
                return false;
            };
            (self.gas_left, self.lowest_priority) = (gas_left, lowest_priority);
            !transaction.is_blob()
        })
    }
}

#[cfg(test)]
mod tests;
