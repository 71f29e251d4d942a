//! Says what a command's content requires of the members. The protocol of each kind of command is
//! in [`super::kind`].
//!
//! A member stops at an entry that it cannot decode. So a command is refused while a member
//! announces a lower protocol than the command requires.
//!
//! | protocol | release |
//! | --- | --- |
//! | 7 | 0.7.0 to 0.10.0, the oldest that a cluster admits |
//! | 8 | 0.11.0 |
//! | 9 | 0.12.0 |
//!
//! *Invariant.* A new rule, habit or step of a load does not compile before it has a protocol.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{
    Rule, SendRule,
    load::{AccountChange, LoadPart, LoadStep},
};
use crate::{Rejection, spec::habits::LoggedHabits};

/// The protocol that all members need for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requirement {
    protocol: u32,
    /// What older members cannot do, for the error message.
    action: &'static str,
}

/// The requirement of what every admitted member understands.
pub(super) const NONE: Requirement = since(0, "");

pub(super) const fn since(protocol: u32, action: &'static str) -> Requirement {
    Requirement { protocol, action }
}

impl Requirement {
    /// Returns the lowest protocol that understands the command; `None` if all members do.
    pub fn protocol(&self) -> Option<u32> {
        (*self != NONE).then_some(self.protocol)
    }

    /// Returns the command's refusal. `outdated` has the names of the members that lack the protocol.
    pub fn rejection(&self, outdated: &[String]) -> Rejection {
        let names = outdated.join(" and ");
        Rejection::InvalidValue(format!(
            "{names} runs an older version, which cannot {}: upgrade all members first",
            self.action
        ))
    }

    pub(super) fn max(self, other: Self) -> Self {
        if other.protocol > self.protocol {
            other
        } else {
            self
        }
    }
}

/// An older member would ignore a habit that it does not know, and then build other blocks. The
/// pattern names each field, so a new habit does not compile before it has a protocol.
pub(super) fn of_habits(habits: LoggedHabits) -> Requirement {
    let LoggedHabits {
        time_goes_back: _,
        keeps_difficulty: _,
        pays_no_reward: _,
        has_hardhats_randomness: _,
        reverts_gas_limit: _,
        keeps_first_base_fee: _,
        reuses_snapshot_ids: _,
        skips_mocked_system_calls: _,
        contracts_see_chain_one: _,
    } = habits;
    NONE
}

pub(super) fn of_rule(rule: &Rule) -> Requirement {
    match rule {
        Rule::Send(
            SendRule::EstimatesExactly
            | SendRule::EstimatesSpentGas
            | SendRule::SurvivesFailedEstimate
            | SendRule::ServesAsEstimate
            | SendRule::RaisesOutdatedGas(_)
            | SendRule::CapsGas
            | SendRule::CapsFeeAtGasPrice
            | SendRule::CapsFeeForThreeBlocks
            | SendRule::BidsByFeeCap
            | SendRule::NeverWaits,
        )
        | Rule::OnlyIf(_)
        | Rule::UnlessMined(_)
        | Rule::Resends { .. }
        | Rule::NonceOnlyRises
        | Rule::NeedsLaterTimestamp
        | Rule::AddsToSlots
        | Rule::ZeroIntervalKeepsStep
        | Rule::FirstBlockAtOnce
        | Rule::KeepsOtherMiningMode
        | Rule::StopsAllMining
        | Rule::ResumesMining
        | Rule::ThenMinesPool
        | Rule::ThenMinesEmptyBlock
        | Rule::ThenDropsOversized
        | Rule::ThenRenewsGenesis
        | Rule::AnswersWithHead
        | Rule::AnswersWithTimeOffset
        | Rule::AnswersIfImpersonated => NONE,
    }
}

pub(super) fn of_load(part: &LoadPart) -> Requirement {
    part.steps.iter().map(of_step).fold(NONE, Requirement::max)
}

fn of_step(step: &LoadStep) -> Requirement {
    let of_change = |change: &AccountChange| match change {
        AccountChange::Set { .. } | AccountChange::Removed { .. } | AccountChange::Empty { .. } => {
            NONE
        }
    };
    match step {
        LoadStep::Accounts(changes) => changes.iter().map(of_change).fold(NONE, Requirement::max),
        LoadStep::Block { .. }
        | LoadStep::Finish { .. }
        | LoadStep::Resume { .. }
        | LoadStep::Aliases(_)
        | LoadStep::ResumeAt { .. }
        | LoadStep::IncreaseTo { .. } => NONE,
    }
}
