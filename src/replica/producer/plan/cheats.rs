//! Plans cheats, and the entries of a reset.

use super::block_rules::adopt_block_rules;
use super::{Decision, Leader, Need, Proposal, Refusal, Task, single::Planned, task_for};
use praline_chain::{
    Chain,
    command::{Action, Answer, Body, Cheat, Extension, Outcome, Write},
    memo::part_of,
    state::StateRead as _,
};
use praline_types::RequestId;
use std::{collections::VecDeque, sync::Arc};

pub(super) fn cheat(leader: &mut Leader<'_>, cheat: &Cheat) -> Planned {
    let Leader { chain, node, .. } = *leader;
    if matches!(
        cheat,
        Cheat::SetTime { .. }
            | Cheat::IncreaseTime { .. }
            | Cheat::Revert { .. }
            | Cheat::SetBlockGasLimit { .. }
            | Cheat::SetNextBlockTimestamp { .. }
    ) {
        adopt_block_rules(leader, &[])?;
    }
    if cheat.needs_history() || chain.reverts_to_pruned(cheat) {
        leader.history()?;
    }
    let is_snapshot = matches!(cheat, Cheat::Snapshot | Cheat::FurtherSnapshot);
    let is_first_snapshot = is_snapshot && !chain.appendix().separate_snapshots;
    let extension = is_first_snapshot.then_some(Extension::SeparateSnapshots);

    chain.check_room_for(cheat, &node.limits)?;
    if node.shared.branch.is_some() {
        chain.check_kept(cheat, &*node.shared.archive)?;
    }
    let (cheat, outcome) = chain.resolve_cheat(cheat.clone(), leader.now_ms())?;
    catch_up_before(leader, std::slice::from_ref(&cheat))?;
    if restarts_interval(chain, &cheat) {
        leader.notes.next_interval_ms = None;
    }
    Ok((Proposal::from(Body::Cheat(cheat)).with(extension), outcome))
}

/// Lets the clock reach the newest block first, if blocks follow it again after these cheats.
pub(super) fn catch_up_before(leader: &Leader<'_>, cheats: &[Cheat]) -> Result<(), Refusal> {
    for cheat in cheats {
        if let Some(increase) = leader.chain.catching_up_before(cheat, leader.now_ms()) {
            return Err(Refusal::NotYet(Need::Cheat(Box::new(increase))));
        }
    }
    Ok(())
}

/// Returns whether a cheat sets an interval, which then counts from now on.
fn restarts_interval(chain: &Chain, cheat: &Cheat) -> bool {
    let settings = chain.settings();
    match cheat {
        Cheat::SetIntervalMining { .. } => true,
        // Otherwise it only adds automine.
        Cheat::SetMixedMining { interval_ms } => {
            settings.automine || *interval_ms != settings.interval_mining_ms
        }
        _ => false,
    }
}

/// Resets the chain. That entry must have the same effect on all members and in all versions, so it
/// restores the first settings. Further entries apply the cluster's settings and the clock of
/// `--timestamp`, and mine above the earlier head for `--keep-wallets`.
pub(super) struct Reset {
    request: RequestId,
    /// The cheats that are still to be proposed; `None` before the first entry.
    cheats: Option<VecDeque<Cheat>>,
    /// The number of the earlier head, until the blocks above it are begun.
    height: Option<u64>,
    blocks: Option<Box<dyn Task>>,
}

impl Reset {
    pub(super) fn new(request: RequestId) -> Self {
        Self {
            request,
            cheats: None,
            height: None,
            blocks: None,
        }
    }

    fn first_entry(&mut self, leader: &mut Leader<'_>) -> Result<Proposal, Refusal> {
        let mut cheats = VecDeque::from(leader.node.shared.policy.after_reset(leader.chain));
        let spec = leader.chain.configured_spec();
        if spec.dev.clock_from_genesis {
            cheats.push_back(Cheat::SetTime {
                timestamp: spec.genesis.timestamp,
                now_ms: leader.now_ms(),
            });
        }

        // An earlier leader, with other cheats, may have committed the reset itself.
        let proposal = if leader.chain.sessions().get(&self.request).is_some() {
            after_reset(leader.chain, cheats.pop_front())
        } else {
            let reset = Action::Write(Write::Cheat(Cheat::Reset));
            leader.chain.check_keeps_baseline(&reset)?;
            if leader.keeps_wallets() {
                self.height = Some(leader.chain.head().header.number);
            }
            cheat(leader, &Cheat::Reset)?.0
        };
        self.cheats = Some(cheats);
        Ok(proposal)
    }

    /// Returns the next entry of the blocks above the earlier head.
    fn next_blocks(&mut self, leader: &mut Leader<'_>) -> Result<Option<Proposal>, Refusal> {
        let head = leader.chain.head().header.number;
        if let Some(distance) = self.height.take().and_then(|it| it.checked_sub(head)) {
            let id = part_of(self.request, 0);
            self.blocks = Some(task_for(
                id,
                id,
                Arc::new(empty_blocks(distance + 1).into()),
            ));
        }
        match self.blocks.as_mut().map(|blocks| blocks.next(leader)) {
            Some(Ok(Decision::Propose(proposal))) => return Ok(Some(proposal)),
            Some(Err(need @ Refusal::NotYet(_))) => return Err(need),
            // The reset has happened, even if there is no room for the blocks.
            _ => self.blocks = None,
        }
        Ok(None)
    }

    fn is_complete(&self) -> bool {
        let has_cheats = self.cheats.as_ref().is_none_or(|it| !it.is_empty());
        !has_cheats && self.height.is_none() && self.blocks.is_none()
    }
}

impl Task for Reset {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        if self.is_complete() {
            return Ok(Decision::Done);
        }
        let mut proposal = match self.cheats.as_mut().map(VecDeque::pop_front) {
            None => self.first_entry(leader)?,
            Some(cheat @ Some(_)) => after_reset(leader.chain, cheat),
            Some(None) => match self.next_blocks(leader)? {
                Some(blocks) => return Ok(Decision::Propose(blocks)),
                None => Proposal::empty(),
            },
        };
        let complete = self.is_complete();
        let is_alone = complete && proposal.body == Body::Cheat(Cheat::Reset);
        proposal.answers.push(Answer {
            request: self.request,
            outcome: (!is_alone).then_some(Outcome::Done),
            complete,
        });
        Ok(Decision::Propose(proposal))
    }
}

/// Returns the write for blocks that share a second, so that the clock stays.
fn empty_blocks(count: u64) -> Write {
    Write::MineRange {
        count,
        interval_seconds: Some(0),
        timestamp: None,
    }
}

/// Returns the entry for a cheat that follows a reset. It is empty if the chain refuses the cheat,
/// or if the account to fund has changed since the reset: if an earlier leader began the reset,
/// other writes may have come between.
fn after_reset(chain: &Chain, cheat: Option<Cheat>) -> Proposal {
    let is_due = |cheat: &Cheat| match cheat {
        Cheat::SetBalance { address, .. } => {
            let first = chain.configured_spec().genesis.alloc.get(address);
            let first = first.map_or_default(|account| (account.balance, account.nonce));
            chain.state().account(*address).is_ok_and(|now| {
                now.map_or_default(|account| (account.balance, account.nonce)) == first
            })
        }
        _ => chain.check_cheat(cheat).is_ok(),
    };
    let due = cheat.filter(is_due);
    due.map_or_else(Proposal::empty, |cheat| Body::Cheat(cheat).into())
}
