//! The order in which a block takes transactions from the pool.

use super::{Pool, Queue, SignedTransaction, Waiting};
use crate::{
    spec::Order,
    state::StateError,
    work::{self, Work},
};
use alloy::primitives::Address;
use imbl::OrdMap;
use std::{cmp::Reverse, collections::BTreeSet, collections::BinaryHeap, sync::Arc};

/// An iterator over the transactions that a block can take. It returns each sender's transactions by nonce, without a
/// gap. A transaction whose fee cap is below the base fee is skipped, with its successors.
///
/// It is a heap over the senders. The start costs one step for each sender that is ready, and each transaction the
/// logarithm of that.
#[derive(Debug)]
pub struct ReadyTransactions {
    senders: OrdMap<Address, Queue>,
    heads: BinaryHeap<Candidate>,
    skipped: BTreeSet<Address>,
    base_fee: u64,
    order: Order,
}

/// A sender's next transaction. The greatest comes first. Arrivals are unique, so the order is total.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    priority: u128,
    arrival: Reverse<u64>,
    sender: Address,
    nonce: u64,
}

impl Order {
    /// Returns the value by which a transaction comes earlier; `None` if it cannot pay the base fee.
    pub(crate) fn priority(self, transaction: &SignedTransaction, base_fee: u64) -> Option<u128> {
        let tip = transaction.effective_tip(base_fee)?;
        Some(match self {
            Self::Fees => tip,
            Self::Fifo => 0,
            Self::FeeCaps => transaction.fee_cap(),
        })
    }
}

impl ReadyTransactions {
    pub(super) fn new(
        pool: &Pool,
        senders: impl Iterator<Item = Address>,
        account_nonce: impl Fn(Address) -> Result<u64, StateError>,
        base_fee: u64,
        order: Order,
    ) -> Result<Self, StateError> {
        let mut heads = Vec::new();
        for sender in senders {
            work::count(Work::Sender);
            let (nonce, queue) = (account_nonce(sender)?, pool.senders.get(&sender));
            heads.extend(queue.and_then(|queue| candidate(queue, sender, nonce, base_fee, order)));
        }
        Ok(Self {
            senders: pool.senders.clone(),
            heads: heads.into(),
            skipped: BTreeSet::new(),
            base_fee,
            order,
        })
    }

    /// Returns whether there is no such transaction.
    pub fn is_empty(&self) -> bool {
        self.heads.is_empty()
    }

    /// Skips the rest of `sender`. Its last transaction was not mined, so the later ones cannot be either.
    pub fn skip_sender(&mut self, sender: Address) {
        self.skipped.insert(sender);
    }
}

impl Iterator for ReadyTransactions {
    type Item = Arc<SignedTransaction>;

    fn next(&mut self) -> Option<Arc<SignedTransaction>> {
        loop {
            let Candidate { sender, nonce, .. } = self.heads.pop()?;
            if self.skipped.contains(&sender) {
                continue;
            }
            let queue = self.senders.get(&sender)?;
            if let Some(next) = nonce
                .checked_add(1)
                .and_then(|nonce| candidate(queue, sender, nonce, self.base_fee, self.order))
            {
                self.heads.push(next);
            }
            return queue
                .by_nonce()
                .get(&nonce)
                .map(|waiting| Arc::clone(&waiting.transaction));
        }
    }
}

/// Returns the transaction of `sender` with this nonce, if it exists and pays the base fee.
fn candidate(
    queue: &Queue,
    sender: Address,
    nonce: u64,
    base_fee: u64,
    order: Order,
) -> Option<Candidate> {
    let Waiting {
        transaction,
        arrival,
    } = queue.by_nonce().get(&nonce)?;
    Some(Candidate {
        priority: order.priority(transaction, base_fee)?,
        arrival: Reverse(*arrival),
        sender,
        nonce,
    })
}
