//! The transaction pool: a part of the replicated chain, equal on every node.
//!
//! [`Pool`] is a persistent value: a clone costs nothing and shares its trees with the original. The nonces of accounts
//! are passed in as arguments, and [`validate`] holds the rules of admission. The rules for order and replacement are
//! those of geth's `legacypool` and `blobpool`.
//!
//! *Invariants.* The pool depends on the order of insertions alone, not on hash order or a clock. A transaction is in
//! both its sender's queue and the index, or in neither. Each change of the state calls [`Pool::follow`],
//! so a block need not look at the senders that wait behind a gap or for a lower base fee.

mod codec;
mod delayed;
mod executable;
mod geth;
mod l2;
mod queue;
mod ready;
mod sending;
#[cfg(test)]
mod tests;
pub mod validate;
mod waiting;

use super::{
    Rejection,
    spec::{Order, PRICE_BUMP_PERCENT},
    state::{State, StateDiff, StateError},
    transaction::SignedTransaction,
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256},
};
use imbl::{OrdMap, OrdSet, ordmap::DiffItem};
use queue::Queue;
use std::sync::Arc;

pub use codec::PoolDecodeError;
pub use delayed::Delayed;
pub use ready::ReadyTransactions;

pub use crate::limits::defaults::{
    POOL_BYTES_MAX as MAX_BYTES, POOL_TRANSACTIONS_MAX as MAX_TRANSACTIONS,
};

/// The percentage by which a replacement must raise each fee if one of the two has blobs (geth's
/// `--blobpool.pricebump`).
const BLOB_PRICE_BUMP_PERCENT: u128 = 100;

/// The transactions that are not mined yet, as a persistent value.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    senders: OrdMap<Address, Queue>,
    index: OrdMap<B256, (Address, u64)>,
    /// The senders whose next transaction is here, by the highest base fee that it pays.
    ready: OrdSet<(u128, Address)>,
    /// The number of transactions without a nonce gap before them.
    pending: usize,
    /// The number of the next insertion.
    next_arrival: u64,
    bytes: usize,
    /// The percentage by which a replacement must raise each fee; `None`: geth's 10. The config sets it, and it is not
    /// stored.
    price_bump_percent: Option<u64>,
    /// The percentage that a log entry has set. It overrides the config's, and is stored.
    pub(crate) changed_price_bump: Option<u64>,
    delayed: delayed::DelayQueue,
}

/// A transaction in the pool.
#[derive(Clone, Debug)]
struct Waiting {
    transaction: Arc<SignedTransaction>,
    /// The number of insertions before this one.
    arrival: u64,
}

impl Pool {
    /// Sets the percentage by which a replacement must raise each fee.
    pub fn with_price_bump(self, percent: u64) -> Self {
        Self {
            price_bump_percent: Some(percent),
            ..self
        }
    }

    /// Returns the percentage by which a replacement must raise each fee.
    pub fn price_bump_percent(&self) -> u64 {
        let percent = self.changed_price_bump.or(self.price_bump_percent);
        percent.unwrap_or(PRICE_BUMP_PERCENT)
    }

    /// Refuses a transaction with which the pool would exceed a leader's limits.
    pub fn check_room(
        &self,
        new: &SignedTransaction,
        limits: &crate::limits::NodeLimits,
    ) -> Result<(), Rejection> {
        let old = self.by_nonce(new.sender, new.nonce());
        let count = self.len() + self.delayed.len() + usize::from(old.is_none());
        let bytes = self.bytes() + new.size() - old.map_or(0, |old| old.size());
        let room = limits.pool_transactions.check(count, "transactions");
        room.and(limits.pool_bytes.check(bytes, "bytes"))
            .map_err(|exceeded| {
                Rejection::InvalidTransaction(format!("txpool is full: {exceeded}"))
            })
    }

    /// Inserts a transaction. It replaces the one with the same sender and nonce if it raises every fee cap by the
    /// price bump. Returns the replaced transaction's hash. `account_nonce` is the sender's next nonce in the state.
    pub fn insert(
        &mut self,
        transaction: Arc<SignedTransaction>,
        account_nonce: u64,
    ) -> Result<Option<B256>, Rejection> {
        let (sender, nonce) = (transaction.sender, transaction.nonce());
        if self.index.contains_key(transaction.hash()) {
            return Err(Rejection::AlreadyKnown);
        }
        if nonce < account_nonce {
            return Err(Rejection::NonceTooLow {
                next: account_nonce,
                got: nonce,
            });
        }
        let old = self.by_nonce(sender, nonce);
        let freed = match old {
            Some(old) if !self.outbids(&transaction, old) => {
                return Err(Rejection::ReplacementUnderpriced);
            }
            Some(old) => old.size(),
            None => 0,
        };
        let bytes = self.bytes - freed + transaction.size();
        if bytes > MAX_BYTES {
            return Err(Rejection::PoolFull);
        }
        let replaced = old.map(|old| *old.hash());
        if let Some(hash) = &replaced {
            self.index.remove(hash);
        }
        self.bytes = bytes;
        self.index.insert(*transaction.hash(), (sender, nonce));
        let arrival = self.next_arrival;
        self.next_arrival += 1;
        let waiting = Waiting {
            transaction,
            arrival,
        };
        self.change(sender, |queue| {
            queue.set_account_nonce(account_nonce);
            queue.insert(nonce, waiting);
        });
        Ok(replaced)
    }

    /// Returns a transaction by its hash.
    pub fn get(&self, hash: &B256) -> Option<&Arc<SignedTransaction>> {
        let (sender, nonce) = self.index.get(hash)?;
        self.by_nonce(*sender, *nonce)
    }

    /// Returns the transaction of `sender` with this nonce.
    pub fn by_nonce(&self, sender: Address, nonce: u64) -> Option<&Arc<SignedTransaction>> {
        let waiting = self.waiting_of(sender)?.get(&nonce)?;
        Some(&waiting.transaction)
    }

    /// Removes a transaction. The sender's later ones stay and are queued until the gap is closed.
    pub fn remove(&mut self, hash: &B256) -> Option<Arc<SignedTransaction>> {
        let (sender, nonce) = *self.index.get(hash)?;
        let waiting = self.change(sender, |queue| queue.remove(nonce))?;
        Some(self.forget(waiting))
    }

    /// Removes all transactions of one sender.
    pub fn remove_sender(&mut self, sender: Address) -> Vec<Arc<SignedTransaction>> {
        let queue = self.change(sender, std::mem::take);
        let all = queue.by_nonce().values();
        all.map(|waiting| self.forget(waiting.clone())).collect()
    }

    /// Removes the transactions of `sender` with a nonce below `account_nonce`.
    pub fn remove_stale(&mut self, sender: Address, account_nonce: u64) {
        if !self.senders.contains_key(&sender) {
            return;
        }
        let stale = self.change(sender, |queue| {
            queue.set_account_nonce(account_nonce);
            queue.remove_stale()
        });
        for waiting in stale {
            self.forget(waiting);
        }
    }

    /// Updates the nonces of the accounts that a step has changed. `state` is the one after it.
    pub fn follow(&mut self, state: &State, diff: &StateDiff) {
        for address in diff.accounts.keys() {
            if self.senders.contains_key(address) {
                self.follow_sender(state, *address);
            }
        }
    }

    /// Updates the nonces of all senders, from a state whose difference is not known.
    pub(crate) fn follow_all(&mut self, state: &State) {
        for sender in self.senders.clone().keys() {
            self.follow_sender(state, *sender);
        }
    }

    fn follow_sender(&mut self, state: &State, sender: Address) {
        // A fork has read each sender's account for its admission.
        let nonce = state
            .stored_account(sender)
            .map_or(0, |account| account.nonce);
        self.change(sender, |queue| queue.set_account_nonce(nonce));
    }

    /// Removes all transactions. Later insertions still continue the numbering.
    pub fn clear(&mut self) {
        *self = Self {
            next_arrival: self.next_arrival,
            price_bump_percent: self.price_bump_percent,
            changed_price_bump: self.changed_price_bump,
            ..Self::default()
        };
    }

    /// Returns the number of transactions.
    pub fn len(&self) -> usize {
        self.index.len()
    }

    /// Returns the number of transactions without a nonce gap before them.
    pub fn pending_len(&self) -> usize {
        self.pending
    }

    /// Returns the sum of all transactions in bytes, with blobs and delayed transactions.
    pub fn bytes(&self) -> usize {
        self.bytes + self.delayed.bytes
    }

    /// Returns whether the pool is empty.
    pub fn is_empty(&self) -> bool {
        self.index.is_empty()
    }

    /// Returns all transactions, by sender and nonce.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<SignedTransaction>> {
        self.all().map(|waiting| &waiting.transaction)
    }

    /// Returns the transactions that an earlier pool lacks, in the order of their arrival; `None` if it has others. The
    /// cost depends on the difference.
    pub(crate) fn added_since(&self, earlier: &Self) -> Option<Vec<Arc<SignedTransaction>>> {
        let mut added = Vec::new();
        for change in earlier.index.diff(&self.index) {
            let DiffItem::Add(_, (sender, nonce)) = change else {
                return None;
            };
            added.push(self.waiting_of(*sender)?.get(nonce)?);
        }
        // Otherwise one was removed and added again, which changes the order.
        let count = self.next_arrival.checked_sub(earlier.next_arrival)?;
        added.sort_by_key(|waiting| waiting.arrival);
        let transactions = added.iter().map(|waiting| Arc::clone(&waiting.transaction));
        (count == added.len() as u64).then(|| transactions.collect())
    }

    /// Returns the transactions of one sender, by nonce.
    pub fn of_sender(&self, sender: Address) -> impl Iterator<Item = &Arc<SignedTransaction>> {
        self.waiting_of(sender)
            .into_iter()
            .flat_map(|queue| queue.values().map(|waiting| &waiting.transaction))
    }

    /// Returns the transactions of one sender with these nonces, in order.
    pub fn with_nonces(
        &self,
        sender: Address,
        nonces: std::ops::Range<u64>,
    ) -> impl Iterator<Item = &Arc<SignedTransaction>> {
        let queue = self.waiting_of(sender).filter(|_| !nonces.is_empty());
        queue
            .into_iter()
            .flat_map(move |queue| queue.range(nonces.clone()))
            .map(|(_, waiting)| &waiting.transaction)
    }

    /// Returns the transactions without a nonce gap before them (`txpool_content.pending`), by sender and nonce. As in
    /// geth, their fee caps do not matter.
    pub fn pending(
        &self,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
    ) -> Result<impl Iterator<Item = &Arc<SignedTransaction>>, StateError> {
        let all = self.split(account_nonce)?;
        Ok(all.filter_map(|(pending, transaction)| pending.then_some(transaction)))
    }

    /// Returns the transactions after a nonce gap (`txpool_content.queued`), by sender and nonce.
    pub fn queued(
        &self,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
    ) -> Result<impl Iterator<Item = &Arc<SignedTransaction>>, StateError> {
        let all = self.split(account_nonce)?;
        Ok(all.filter_map(|(pending, transaction)| (!pending).then_some(transaction)))
    }

    /// Returns an iterator over the transactions that a block can take with any nonces, at the cost of a step for each
    /// sender; see [`ReadyTransactions`].
    pub fn ready(
        &self,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
        base_fee: u64,
        order: Order,
    ) -> Result<ReadyTransactions, StateError> {
        let senders = self.senders.keys().copied();
        ReadyTransactions::new(self, senders, account_nonce, base_fee, order)
    }

    /// Does the same on the state that the pool follows, where only the senders with such a transaction cost a step.
    pub(crate) fn ready_now(
        &self,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
        base_fee: u64,
        order: Order,
    ) -> Result<ReadyTransactions, StateError> {
        let paying = self.ready.range((u128::from(base_fee), Address::ZERO)..);
        let senders = paying.map(|(_, sender)| *sender);
        ReadyTransactions::new(self, senders, account_nonce, base_fee, order)
    }

    /// Returns the nonce after the last transaction of `sender` without a gap before it.
    pub fn next_nonce(&self, sender: Address, account_nonce: u64) -> u64 {
        let queue = self.senders.get(&sender);
        queue.map_or(account_nonce, |queue| queue.gap_from(account_nonce))
    }

    /// Returns each transaction, and whether there is no nonce gap before it.
    fn split(
        &self,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
    ) -> Result<impl Iterator<Item = (bool, &Arc<SignedTransaction>)>, StateError> {
        let first_gap = |sender: &Address| Ok(self.next_nonce(*sender, account_nonce(*sender)?));
        let first_gaps = self.senders.keys().map(first_gap);
        let first_gaps = first_gaps.collect::<Result<Vec<u64>, StateError>>()?;
        let queues = self.senders.values().zip(first_gaps);
        Ok(queues.flat_map(|(queue, first_gap)| {
            queue
                .by_nonce()
                .iter()
                .map(move |(nonce, waiting)| (*nonce < first_gap, &waiting.transaction))
        }))
    }

    fn all(&self) -> impl Iterator<Item = &Waiting> {
        let queues = self.senders.values();
        queues.flat_map(|queue| queue.by_nonce().values())
    }

    fn waiting_of(&self, sender: Address) -> Option<&OrdMap<u64, Waiting>> {
        self.senders.get(&sender).map(Queue::by_nonce)
    }

    /// Changes a sender's queue, and what the pool knows of all queues.
    fn change<T>(&mut self, sender: Address, change: impl FnOnce(&mut Queue) -> T) -> T {
        let queue = self.senders.entry(sender).or_default();
        let (pending, old_cap) = (queue.pending_len(), queue.next_fee_cap());
        let result = change(queue);
        self.pending = self.pending - pending + queue.pending_len();
        let new_cap = queue.next_fee_cap();
        if queue.by_nonce().is_empty() {
            self.senders.remove(&sender);
        }
        if new_cap != old_cap {
            if let Some(cap) = old_cap {
                self.ready.remove(&(cap, sender));
            }
            if let Some(cap) = new_cap {
                self.ready.insert((cap, sender));
            }
        }
        result
    }

    fn forget(&mut self, waiting: Waiting) -> Arc<SignedTransaction> {
        self.index.remove(waiting.transaction.hash());
        self.bytes -= waiting.transaction.size();
        waiting.transaction
    }

    /// Returns whether a transaction pays too little to replace the one that has its nonce.
    pub fn is_underbid(&self, new: &SignedTransaction) -> bool {
        let old = self.by_nonce(new.sender, new.nonce());
        old.is_some_and(|old| !self.outbids(new, old))
    }

    /// Adds a transaction as [`Self::insert`] does, but replaces another one at any price.
    pub fn replace(
        &mut self,
        transaction: Arc<SignedTransaction>,
        account_nonce: u64,
    ) -> Result<(), Rejection> {
        let old = self
            .by_nonce(transaction.sender, transaction.nonce())
            .map(|old| *old.hash());
        let mut pool = self.clone();
        if let Some(hash) = &old {
            pool.remove(hash);
        }
        pool.insert(transaction, account_nonce)?;
        *self = pool;
        Ok(())
    }

    /// Returns whether `new` can replace `old`: every fee must be higher, and by at least the price bump. As in geth,
    /// the threshold is rounded down.
    fn outbids(&self, new: &SignedTransaction, old: &SignedTransaction) -> bool {
        let percent = if new.is_blob() || old.is_blob() {
            BLOB_PRICE_BUMP_PERCENT
        } else {
            u128::from(self.price_bump_percent())
        };
        let enough =
            |new: u128, old: u128| new > old && new >= old.saturating_add(bump(old, percent));
        let blob_fees = match (
            new.envelope.max_fee_per_blob_gas(),
            old.envelope.max_fee_per_blob_gas(),
        ) {
            (Some(new), Some(old)) => enough(new, old),
            _ => true,
        };
        !old.is_deposit()
            && enough(new.fee_cap(), old.fee_cap())
            && enough(new.tip_cap(), old.tip_cap())
            && blob_fees
    }
}

/// Returns `percent` of `fee`, rounded down, without overflow.
fn bump(fee: u128, percent: u128) -> u128 {
    (fee / 100)
        .saturating_mul(percent)
        .saturating_add(fee % 100 * percent / 100)
}
