//! Encodes the pool for checkpoints: a format byte, then postcard, with each transaction in its own stored form.

use super::{Delayed, Pool, Waiting};
use crate::transaction::SignedTransaction;
use alloy::primitives::Bytes;
use praline_types::failpoint::{self, Failpoint};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The format of a pool without delayed transactions, which all releases read.
const FORMAT: u8 = 1;
/// The format in which the delayed transactions follow the others.
const DELAYED_FORMAT: u8 = 2;

/// A stored pool that cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the stored transaction pool cannot be read: {0}")]
pub struct PoolDecodeError(String);

#[derive(Serialize, Deserialize)]
struct StoredPool {
    next_arrival: u64,
    /// Each transaction's number of arrival, and the transaction with its sender and blobs.
    transactions: Vec<(u64, Bytes)>,
}

impl Pool {
    /// Encodes the pool. Equal pools have equal bytes.
    pub fn encode(&self) -> Vec<u8> {
        let transactions = self
            .all()
            .map(|waiting| (waiting.arrival, waiting.transaction.to_bytes().into()))
            .collect();
        let stored = StoredPool {
            next_arrival: self.next_arrival,
            transactions,
        };
        // Writing into memory cannot fail. `decode` would reject the empty result.
        let delayed: Vec<&Delayed> = self.delayed().collect();
        let bytes = if delayed.is_empty() {
            postcard::serialize_with_flavor(&stored, vec![FORMAT])
        } else {
            postcard::serialize_with_flavor(&(stored, delayed), vec![DELAYED_FORMAT])
        };
        let mut bytes = bytes.unwrap_or_default();
        // Only a changed price bump follows, so that other pools keep the bytes that release 9bdc5ad reads.
        if let Some(percent) = self.changed_price_bump {
            bytes.extend(percent.to_be_bytes());
        }
        bytes
    }

    /// Decodes the bytes of [`Pool::encode`]. They lack the nonces of the accounts, which a chain adds.
    pub fn decode(bytes: &[u8]) -> Result<Self, PoolDecodeError> {
        let Some((format @ &(FORMAT | DELAYED_FORMAT), rest)) = bytes.split_first() else {
            return Err(PoolDecodeError("unknown format".into()));
        };
        let (stored, rest): (StoredPool, _) = postcard::take_from_bytes(rest).map_err(corrupt)?;
        let (delayed, rest): (Vec<Delayed>, _) = match *format {
            DELAYED_FORMAT => postcard::take_from_bytes(rest).map_err(corrupt)?,
            _ => (Vec::new(), rest),
        };
        let changed_price_bump = rest.try_into().ok().map(u64::from_be_bytes);
        if changed_price_bump.is_none() && !rest.is_empty() {
            return Err(PoolDecodeError("bytes after its end".into()));
        }
        let mut pool = Self {
            next_arrival: stored.next_arrival,
            changed_price_bump: changed_price_bump
                .filter(|_| !failpoint::is_enabled(Failpoint::PriceBumpNotRestored)),
            ..Self::default()
        };
        for (arrival, bytes) in stored.transactions {
            let transaction = Arc::new(SignedTransaction::from_bytes(&bytes).map_err(corrupt)?);
            pool.restore(Waiting {
                transaction,
                arrival,
            });
        }
        for delayed in delayed {
            pool.delay(delayed);
        }
        Ok(pool)
    }

    /// Inserts a stored transaction without checking it.
    fn restore(&mut self, waiting: Waiting) {
        let (sender, nonce) = (waiting.transaction.sender, waiting.transaction.nonce());
        self.bytes += waiting.transaction.size();
        self.index
            .insert(*waiting.transaction.hash(), (sender, nonce));
        self.change(sender, |queue| queue.insert(nonce, waiting));
    }
}

fn corrupt(problem: impl std::fmt::Display) -> PoolDecodeError {
    PoolDecodeError(problem.to_string())
}
