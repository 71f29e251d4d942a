//! Holds the transactions that a chaos URL delays. They are a part of the pool's value, so snapshots, reverts and resets
//! treat them as its other transactions. Until their release they only occupy their nonces and the pool's room.

use super::Pool;
use crate::{Rejection, chaos::UrlId, transaction::SignedTransaction};
use alloy::primitives::{Address, B256};
use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A transaction that has not reached the pool yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delayed {
    /// The transaction.
    pub transaction: Arc<SignedTransaction>,
    /// The URL that delays it.
    pub url: UrlId,
    /// The block after which it reaches the pool.
    pub due: u64,
}

/// The block after which a transaction is released, and its place among those of that block.
type Turn = (u64, u64);

/// The delayed transactions of a pool.
#[derive(Clone, Debug, Default)]
pub(super) struct DelayQueue {
    by_turn: OrdMap<Turn, Delayed>,
    by_nonce: OrdMap<(Address, u64), Turn>,
    pub(super) bytes: usize,
}

impl DelayQueue {
    pub(super) fn len(&self) -> usize {
        self.by_turn.len()
    }

    fn remove(&mut self, turn: Turn) -> Option<Delayed> {
        let delayed = self.by_turn.remove(&turn)?;
        self.by_nonce.remove(&slot(&delayed.transaction));
        self.bytes -= delayed.transaction.size();
        Some(delayed)
    }
}

fn slot(transaction: &SignedTransaction) -> (Address, u64) {
    (transaction.sender, transaction.nonce())
}

impl Pool {
    /// Returns the delayed transactions, in the order of their release.
    pub fn delayed(&self) -> impl DoubleEndedIterator<Item = &Delayed> {
        self.delayed.by_turn.values()
    }

    /// Returns the nonce for a new transaction of `sender`: the first one that no pooled or delayed transaction has.
    pub fn free_nonce(&self, sender: Address, account_nonce: u64) -> u64 {
        let mut nonce = self.next_nonce(sender, account_nonce);
        while nonce < u64::MAX && self.delayed.by_nonce.contains_key(&(sender, nonce)) {
            nonce = self.next_nonce(sender, nonce + 1);
        }
        nonce
    }

    /// Refuses to delay a transaction that cannot replace the delayed one with its nonce.
    pub fn check_delay(&self, new: &SignedTransaction) -> Result<(), Rejection> {
        let turn = self.delayed.by_nonce.get(&slot(new));
        match turn.and_then(|turn| self.delayed.by_turn.get(turn)) {
            Some(old) if old.transaction.hash() == new.hash() => Err(Rejection::AlreadyKnown),
            Some(old) if !self.outbids(new, &old.transaction) => {
                Err(Rejection::ReplacementUnderpriced)
            }
            _ => Ok(()),
        }
    }

    /// Returns whether a transaction is delayed. The cost depends on the number of delayed transactions.
    pub(crate) fn is_delayed(&self, hash: &B256) -> bool {
        self.delayed()
            .any(|delayed| delayed.transaction.hash() == hash)
    }

    /// Adds a delayed transaction, in place of the one with its nonce.
    pub(crate) fn delay(&mut self, delayed: Delayed) {
        let (queue, slot) = (&mut self.delayed, slot(&delayed.transaction));
        if let Some(turn) = queue.by_nonce.get(&slot).copied() {
            queue.remove(turn);
        }
        let before = queue.by_turn.get_prev(&(delayed.due, u64::MAX));
        let turn = (delayed.due, before.map_or(0, |(turn, _)| turn.1 + 1));
        queue.bytes += delayed.transaction.size();
        queue.by_nonce.insert(slot, turn);
        queue.by_turn.insert(turn, delayed);
    }

    /// Removes and returns the delayed transaction that is released first.
    pub fn take_delayed(&mut self) -> Option<Delayed> {
        let turn = self.delayed.by_turn.get_min()?.0;
        self.delayed.remove(turn)
    }

    /// Removes the delayed transactions for which `keeps` returns `false`.
    pub(crate) fn retain_delayed(&mut self, keeps: impl Fn(&Delayed) -> bool) {
        for (turn, delayed) in &self.delayed.by_turn.clone() {
            if !keeps(delayed) {
                self.delayed.remove(*turn);
            }
        }
    }
}
