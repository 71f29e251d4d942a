//! Describes changes that depend on the chain at the moment when they happen.
//!
//! A node that read the chain and then sent a relative change would miss the writes in between. So it sends its intent,
//! and the leader turns that into an ordinary write. No intent is ever in the log.

use super::{Cheat, Extension, Moment, Outcome, Step, Write};
use crate::{Chain, Rejection, mocks::MockChange, state::StateRead as _};
use alloy::primitives::{Address, U256};
use praline_types::RequestId;
use serde::{Deserialize, Serialize};

/// A change that the leader computes. New variants go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Clears the mocks of all addresses.
    ClearMocks,
    /// Removes the snapshots from one id to another. The outcome says whether there were any.
    DropSnapshots(u64, u64),
    /// Puts the habits of the leader's config in force.
    AdoptHabits,
}

pub(super) fn slot_plus(current: U256, amount: U256) -> Result<U256, Rejection> {
    current.checked_add(amount).ok_or_else(|| {
        Rejection::InvalidValue(format!("adding {amount} to {current} overflows uint256"))
    })
}

impl Intent {
    /// Returns the only step of the intent.
    pub(super) fn step(self, Moment { chain, request, .. }: Moment<'_>) -> Result<Step, Rejection> {
        let mut outcome = None;
        let command = match self {
            Self::ClearMocks => Some(chain.mocked_addresses())
                .filter(|addresses| !addresses.is_empty())
                .map(|addresses| Extension::Mocks(MockChange::Clear(addresses)).into()),
            Self::DropSnapshots(first, last) => {
                let exists = chain
                    .live_snapshots()
                    .any(|(id, ..)| (first..=last).contains(&id));
                outcome = Some(Outcome::Flag(exists));
                exists.then(|| Extension::DropSnapshots { first, last }.into())
            }
            Self::AdoptHabits => Some(
                Extension::AdoptHabits(chain.habits().logged, chain.wanted_block_rules(&[])).into(),
            ),
            Self::SetHead(_) | Self::MineTo(_) | Self::AddToSlot { .. } => {
                self.resolve(chain, request)?.map(Into::into)
            }
        };
        Ok(match command {
            Some(command) => Step::Last(command, outcome),
            None => Step::Done(outcome.unwrap_or(Outcome::Done)),
        })
    }

    /// Returns the [`Write`] that fulfils the intent on a chain, if it takes one. An earlier leader
    /// may have begun the `request`.
    fn resolve(
        self,
        chain: &Chain,
        request: Option<RequestId>,
    ) -> Result<Option<Write>, Rejection> {
        let head = chain.head().header.number;
        Ok(match self {
            Self::ClearMocks | Self::DropSnapshots(..) | Self::AdoptHabits => None,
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
                let value = slot_plus(chain.state().storage(address, slot)?, amount)?;
                Some(Write::Cheat(Cheat::SetStorageAt {
                    address,
                    slot,
                    value,
                }))
            }
        })
    }
}
