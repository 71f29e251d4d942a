//! Checks the conditions with which a client sends a transaction (the draft ERC-7796).

use crate::{Chain, Rejection, facts::FactKey, state::StateRead as _};
use alloy::primitives::{Address, B256, U256};
use serde::{Deserialize, Serialize};

/// The conditions for accepting a transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conditions {
    /// The lowest and the highest number of the newest block.
    pub block_number: (Option<u64>, Option<u64>),
    /// The lowest and the highest timestamp of the newest block.
    pub timestamp: (Option<u64>, Option<u64>),
    /// The expected storage roots.
    pub roots: Vec<(Address, B256)>,
    /// The expected values of slots.
    pub slots: Vec<(Address, U256, B256)>,
}

impl Conditions {
    pub(super) fn check(&self, chain: &Chain) -> Result<(), Rejection> {
        let refuse = |reason: String| {
            Err(Rejection::InvalidTransaction(format!(
                "the conditions of the transaction do not hold: {reason}"
            )))
        };
        let (header, state) = (&chain.head().header, chain.state());
        for (what, value, (min, max)) in [
            ("block number", header.number, self.block_number),
            ("timestamp", header.timestamp, self.timestamp),
        ] {
            if min.is_some_and(|min| value < min) || max.is_some_and(|max| value > max) {
                return refuse(format!("{what} {value} is outside of the required range"));
            }
        }
        for (address, root) in &self.roots {
            if state.storage_root(*address) != *root {
                return refuse(format!("the storage root of {address} is another one"));
            }
        }
        // A fork fetches all missing values in one round.
        let mut missing: Vec<FactKey> = Vec::new();
        for (address, slot, expected) in &self.slots {
            match state.storage(*address, *slot).map_err(Rejection::from) {
                Ok(value) if B256::from(value) == *expected => {}
                Ok(_) => return refuse(format!("slot {slot} of {address} has another value")),
                Err(Rejection::MissingFacts(keys)) => missing.extend(keys),
                Err(rejection) => return Err(rejection),
            }
        }
        missing.dedup();
        if missing.is_empty() {
            Ok(())
        } else {
            Err(Rejection::MissingFacts(missing))
        }
    }
}
