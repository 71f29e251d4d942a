//! Describes changes that depend on the chain at the moment when they happen.
//!
//! A node that read the chain and then sent a relative change would miss the writes in between. So it sends its intent,
//! and the leader turns that into an ordinary write. No intent is ever in the log.

use super::{Cheat, Outcome, Write};
use crate::{Chain, Rejection, state::StateRead as _};
use alloy::primitives::{Address, U256};
use praline_types::RequestId;
use serde::{Deserialize, Serialize};

/// A change that the leader computes. New variants go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Intent {
    /// Removes the blocks after this one.
    SetHead(u64),
    /// Mines empty blocks until the chain has this one.
    MineTo(u64),
    /// Adds to the value of a storage slot.
    AddToSlot {
        /// The contract.
        address: Address,
        /// The slot.
        slot: U256,
        /// The number to add.
        amount: U256,
    },
}

impl Intent {
    /// Returns the write that fulfils the intent on a chain, or `None` if there is nothing to do. An earlier leader may
    /// have begun the `request`.
    pub fn resolve(
        self,
        chain: &Chain,
        request: Option<RequestId>,
    ) -> Result<Option<Write>, Rejection> {
        let head = chain.head().header.number;
        Ok(match self {
            Self::SetHead(number) => {
                let depth = head.checked_sub(number).ok_or_else(|| {
                    Rejection::InvalidValue(format!(
                        "block {number} is after the newest block {head}"
                    ))
                })?;
                Some(Write::Cheat(Cheat::Rollback { depth }))
            }
            Self::MineTo(number) => {
                // The count of a write includes the blocks that it has already mined.
                let mined = match request
                    .and_then(|id| chain.sessions().get(&id))
                    .map(|session| &session.outcome)
                {
                    Some(Outcome::Mined { first, last }) => last + 1 - first,
                    _ => 0,
                };
                (number > head).then(|| Write::MineRange {
                    count: (number - head).saturating_add(mined),
                    interval_seconds: None,
                    timestamp: None,
                })
            }
            Self::AddToSlot {
                address,
                slot,
                amount,
            } => {
                let current = chain.state().storage(address, slot)?;
                let value = current.checked_add(amount).ok_or_else(|| {
                    Rejection::InvalidValue(format!(
                        "adding {amount} to {current} overflows uint256"
                    ))
                })?;
                Some(Write::Cheat(Cheat::SetStorageAt {
                    address,
                    slot,
                    value,
                }))
            }
        })
    }
}
