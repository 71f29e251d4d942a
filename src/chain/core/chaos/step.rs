//! Checks and applies the entries of chaos URLs.

use super::{Due, Reorg, Reorgs, UrlId};
use crate::{
    ApplyError, Chain, Rejection, archive::StateChanges, block::ProposedBlock, command::Write,
    history::History, pool::Delayed,
};
use alloy::primitives::B256;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The number of reorgs that a URL may order in advance.
const ORDERED_MAX: u32 = 1_000;

/// A change of the chain by a chaos URL. New variants go to the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChaosStep {
    /// Sets the reorgs of a URL.
    Plan {
        /// The URL.
        url: UrlId,
        /// Its reorgs from the next block on.
        reorgs: Reorgs,
        /// Whether one more block has a reorg, whatever it draws.
        orders_one: bool,
    },
    /// Sends a transaction that does not reach the pool yet. The leader logs [`Self::Delay`] in its place.
    Send {
        /// The URL.
        url: UrlId,
        /// The transaction.
        write: Box<Write>,
        /// The number of blocks after which it reaches the pool; `None`: it is dropped.
        blocks: Option<u64>,
    },
    /// Removes a URL with its reorgs and its delayed transactions.
    End(UrlId),
    /// Adds a delayed transaction.
    Delay(Delayed),
    /// Ends the delay of the first transactions. The entry's body adds them to the pool, except for the refused ones.
    Release {
        /// The number of transactions.
        count: u64,
        /// Those that the pool has refused.
        refused: Vec<Refusal>,
    },
    /// Ends [`Due::Mining`].
    Mined,
    /// Does a reorg that is due, as [`Extension::Reorg`](crate::command::Extension::Reorg) does.
    Reorg {
        /// The draw.
        reorg: Reorg,
        /// The blocks that replace as many of the newest ones.
        blocks: Vec<ProposedBlock>,
    },
    /// Gives up a reorg that is due.
    NoReorg {
        /// The URL that has drawn it.
        url: UrlId,
        /// Why the blocks cannot be replaced.
        reason: String,
    },
}

/// A transaction that the pool has refused after its delay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// The URL that has delayed it.
    pub url: UrlId,
    /// Its hash.
    pub hash: B256,
    /// The pool's error message.
    pub reason: String,
}

impl Chain {
    /// Returns the step that gives up the work that is due, if that work may need facts of a fork.
    pub fn giving_up(&self, reason: String) -> Option<ChaosStep> {
        match self.due_chaos()? {
            Due::Reorg(Reorg { url, .. }) => Some(ChaosStep::NoReorg { url, reason }),
            Due::Mining => Some(ChaosStep::Mined),
            Due::Release => None,
        }
    }

    /// Checks a step that a member has sent to the leader.
    pub(crate) fn check_chaos(&self, step: &ChaosStep) -> Result<(), Rejection> {
        let listed = |url: &UrlId| self.appendix.chaos.url(*url);
        let reason = match step {
            ChaosStep::Plan {
                url,
                orders_one: true,
                ..
            } if listed(url).is_some_and(|url| url.ordered >= ORDERED_MAX) => {
                format!("{ORDERED_MAX} faults of chaos_next are waiting already")
            }
            ChaosStep::NoReorg { url, .. } if listed(url).and_then(|url| url.due).is_none() => {
                "no reorg is due".to_owned()
            }
            ChaosStep::Plan { .. }
            | ChaosStep::End(_)
            | ChaosStep::Mined
            | ChaosStep::NoReorg { .. } => return Ok(()),
            ChaosStep::Send { .. }
            | ChaosStep::Delay(_)
            | ChaosStep::Release { .. }
            | ChaosStep::Reorg { .. } => "only the leader makes this entry".to_owned(),
        };
        Err(Rejection::InvalidValue(reason))
    }

    /// Applies a step. `self.version` is already incremented.
    pub(crate) fn apply_chaos(
        &mut self,
        step: &ChaosStep,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        let chaos = &mut self.appendix.chaos;
        match step {
            ChaosStep::Plan {
                url,
                reorgs,
                orders_one,
            } => chaos.change(*url, |url| {
                url.reorgs = *reorgs;
                url.ordered += u32::from(*orders_one);
            }),
            ChaosStep::Send { .. } => {}
            ChaosStep::End(id) => {
                Arc::make_mut(&mut chaos.urls).retain(|url| url.id != *id);
                self.drop_orphans();
            }
            ChaosStep::Delay(delayed) => {
                chaos.change(delayed.url, |_| {});
                self.pool.delay(delayed.clone());
            }
            ChaosStep::Release { count, refused } => {
                chaos.is_mining |= self.settings.automine && *count > refused.len() as u64;
                for _ in 0..*count {
                    self.pool.take_delayed();
                }
            }
            ChaosStep::Mined => chaos.is_mining = false,
            ChaosStep::Reorg { reorg, blocks } => {
                chaos.change(reorg.url, |url| url.due = None);
                self.replace_blocks(blocks, history, changes)?;
            }
            ChaosStep::NoReorg { url, .. } => chaos.change(*url, |url| url.due = None),
        }
        Ok(())
    }
}
