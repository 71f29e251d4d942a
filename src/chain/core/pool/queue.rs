//! The pooled transactions of one sender, and where their first nonce gap is.

use super::Waiting;
use crate::transaction::SignedTransaction;
use imbl::OrdMap;
use std::sync::Arc;

/// The transactions of one sender, by nonce.
///
/// *Invariant.* Every nonce from `account_nonce` to before `first_gap` has a transaction.
#[derive(Clone, Debug, Default)]
pub(super) struct Queue {
    waiting: OrdMap<u64, Waiting>,
    /// The sender's next nonce in the state.
    account_nonce: u64,
    first_gap: u64,
}

impl Queue {
    pub(super) fn by_nonce(&self) -> &OrdMap<u64, Waiting> {
        &self.waiting
    }

    pub(super) fn insert(&mut self, nonce: u64, waiting: Waiting) {
        self.waiting.insert(nonce, waiting);
        if nonce == self.first_gap {
            self.first_gap = self.search_gap(nonce);
        }
    }

    pub(super) fn remove(&mut self, nonce: u64) -> Option<Waiting> {
        if (self.account_nonce..self.first_gap).contains(&nonce) {
            self.first_gap = nonce;
        }
        self.waiting.remove(&nonce)
    }

    /// Removes the transactions with a nonce that the account has used.
    pub(super) fn remove_stale(&mut self) -> Vec<Waiting> {
        let mut stale = Vec::new();
        while let Some(nonce) = self.first_stale() {
            stale.extend(self.waiting.remove(&nonce));
        }
        stale
    }

    pub(super) fn set_account_nonce(&mut self, nonce: u64) {
        (self.account_nonce, self.first_gap) = (nonce, self.gap_from(nonce));
    }

    /// Returns the first nonce from this one on that has no transaction.
    pub(super) fn gap_from(&self, nonce: u64) -> u64 {
        if (self.account_nonce..=self.first_gap).contains(&nonce) {
            self.first_gap
        } else {
            self.search_gap(nonce)
        }
    }

    /// Returns the number of transactions before the first gap.
    pub(super) fn pending_len(&self) -> usize {
        let stale = self.first_stale();
        let stale = stale.map_or(0, |first| {
            self.waiting.range(first..self.account_nonce).count()
        });
        stale + (self.first_gap - self.account_nonce) as usize
    }

    /// Returns the transaction with the sender's next nonce.
    pub(super) fn next_transaction(&self) -> Option<&Arc<SignedTransaction>> {
        Some(&self.waiting.get(&self.account_nonce)?.transaction)
    }

    /// Returns the highest base fee that the sender's next transaction pays; `None` if there is no such transaction.
    pub(super) fn next_fee_cap(&self) -> Option<u128> {
        let next = self.next_transaction()?;
        Some(if next.is_deposit() {
            u128::MAX
        } else {
            next.fee_cap()
        })
    }

    fn first_stale(&self) -> Option<u64> {
        let first = self.waiting.get_min().map(|(nonce, _)| *nonce);
        first.filter(|nonce| *nonce < self.account_nonce)
    }

    fn search_gap(&self, mut nonce: u64) -> u64 {
        while nonce < u64::MAX && self.waiting.contains_key(&nonce) {
            nonce += 1;
        }
        nonce
    }
}
