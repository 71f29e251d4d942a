//! Finds out whether a transaction's keys *move*: whether it needs other facts after the chain has
//! changed than those that were fetched for it.

use super::Attempt;
use crate::producer::plan::Node;
use alloy::primitives::B256;
use praline_chain::{Chain, facts::FactKey, pool::Pool};
use praline_types::{RequestId, task::block_in_place};
use std::sync::Arc;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Movement {
    #[default]
    None,
    /// The keys contain the time, and the next interval block is certain to have another one.
    Expected,
    Seen,
}

/// Identifies a transaction. Before it is in the pool, each attempt may sign another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WaiterId {
    Request(RequestId),
    Pooled(B256),
}

/// A transaction that has lacked facts.
pub(super) struct Waiter {
    /// The last attempt whose facts were requested, and the transaction's hash in it.
    pub(super) attempt: Arc<Attempt>,
    pub(super) hash: B256,
    pub(super) keys: Vec<FactKey>,
    pub(super) movement: Movement,
    /// The time of its first attempt.
    pub(super) since_ms: u64,
    /// The length of its next pause.
    pub(super) pause_ms: u64,
}

impl Waiter {
    /// Returns whether its first fact has arrived. The later keys rest on guesses.
    pub(super) fn can_continue(&self, chain: &Chain) -> bool {
        (self.keys.first()).is_none_or(|key| !chain.state().lacks(key))
    }

    /// Returns whether a new attempt lacks a fact that the last one would not lack by now.
    pub(super) fn has_moved(&self, node: &Node, new: &Attempt, hash: &B256) -> bool {
        let old = &*self.attempt;
        let is_same_input = old.changes == new.changes && old.timestamp == new.timestamp;
        if is_same_input || self.keys.is_empty() || !self.can_continue(&new.chain) {
            return false;
        }
        let Some(informed) = old.chain.informed_by(&new.chain) else {
            return false;
        };
        differ(
            &lacked_alone(node, &new.chain, &new.pool, hash, new.timestamp),
            &lacked_alone(node, &informed, &old.pool, &self.hash, old.timestamp),
        )
    }
}

/// Returns whether a transaction would lack other facts a second later.
pub(super) fn depends_on_time(node: &Node, attempt: &Attempt, hash: &B256) -> bool {
    let lacked_at = |time| lacked_alone(node, &attempt.chain, &attempt.pool, hash, time);
    differ(
        &lacked_at(attempt.timestamp),
        &lacked_at(attempt.timestamp.saturating_add(1)),
    )
}

fn differ(keys: &[FactKey], others: &[FactKey]) -> bool {
    keys.first().is_some_and(|key| !others.contains(key))
}

/// Returns what a block lacks that has only a transaction and those of its sender before it. With
/// the whole pool, a burst of sends would take quadratic time.
fn lacked_alone(node: &Node, chain: &Chain, pool: &Pool, hash: &B256, time: u64) -> Vec<FactKey> {
    let lacked = || {
        let last = pool.get(hash)?;
        let nonce = chain.nonce(last.sender).ok()?;
        let mut alone = Pool::default();
        for transaction in pool.with_nonces(last.sender, nonce..last.nonce().saturating_add(1)) {
            alone.insert(Arc::clone(transaction), nonce).ok()?;
        }
        let built = node.limited(|limit| chain.build_block_within(&alone, time, limit));
        Some(built.ok()?.missing_facts.pop()?.1)
    };
    block_in_place(lacked).unwrap_or_default()
}
