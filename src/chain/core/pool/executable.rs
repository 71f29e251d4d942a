//! Finds the transactions that become executable. As in geth, subscriptions and filters announce a transaction only
//! when no nonce gap is before it.

use crate::{Chain, archive::StateChanges, state::StateError, transaction::SignedTransaction};
use alloy::primitives::{Address, B256, map::HashSet};
use std::sync::Arc;

impl Chain {
    /// Returns pool transactions without a nonce gap before them, by sender and nonce.
    pub fn pending(&self) -> Result<impl Iterator<Item = &Arc<SignedTransaction>>, StateError> {
        self.pool.pending(|sender| self.nonce(sender))
    }

    /// Returns pool transactions after a nonce gap, by sender and nonce.
    pub fn queued(&self) -> Result<impl Iterator<Item = &Arc<SignedTransaction>>, StateError> {
        self.pool.queued(|sender| self.nonce(sender))
    }

    /// Returns the hashes of the transactions that became executable with an entry, which changed the chain from
    /// `before` to this one. The mined ones come first, then the `admitted` ones, then those after a closed gap.
    pub fn newly_executable(
        &self,
        before: &Self,
        admitted: &[B256],
        changes: &StateChanges,
    ) -> Result<Vec<B256>, StateError> {
        let mut found = Vec::new();
        for transaction in changes.blocks.iter().flat_map(|block| &block.transactions) {
            if !before.is_executable(transaction)? {
                found.push(*transaction.hash());
            }
        }
        // Transactions that a revert restores were announced before.
        if self.pool.is_empty() || changes.revert.is_some() {
            return Ok(found);
        }
        let mut senders = Vec::new();
        for transaction in admitted.iter().filter_map(|hash| self.pool.get(hash)) {
            senders.push(transaction.sender);
            if self.is_executable(transaction)? {
                found.push(*transaction.hash());
            }
        }
        // A changed account may have another nonce.
        let diffs = changes.diffs.iter();
        let changed = diffs.flat_map(|(_, diff)| diff.accounts.keys());
        senders.extend(changed.filter(|address| self.pool.of_sender(**address).next().is_some()));
        senders.sort_unstable();
        senders.dedup();
        let known: HashSet<B256> = found.iter().copied().collect();
        for sender in senders {
            let nonces = before.first_gap(sender)?..self.first_gap(sender)?;
            let waiting = self.pool.with_nonces(sender, nonces);
            let hashes = waiting.map(|transaction| *transaction.hash());
            found.extend(hashes.filter(|hash| !known.contains(hash)));
        }
        Ok(found)
    }

    /// Returns whether the transaction is in the pool without a nonce gap before it.
    fn is_executable(&self, transaction: &SignedTransaction) -> Result<bool, StateError> {
        Ok(self.pool.get(transaction.hash()).is_some()
            && transaction.nonce() < self.first_gap(transaction.sender)?)
    }

    /// Returns the nonce after the sender's last executable transaction.
    fn first_gap(&self, sender: Address) -> Result<u64, StateError> {
        Ok(self.pool.next_nonce(sender, self.nonce(sender)?))
    }
}
