//! Says what a command's content requires of the members, and converts it for older ones. The
//! protocol of each kind of command is in [`super::kind`].
//!
//! A member stops at an entry that it cannot decode. So a command is downgraded, or refused, while a member announces
//! a lower protocol than the command requires.
//!
//! | protocol | release |
//! | --- | --- |
//! | 0 | 9bdc5ad, which calls itself 0.1.0 and announces no protocol |
//! | 1 | 5780f8d, which calls itself 0.1.0, too |
//! | 2 | 0.2.0 |
//! | 3 | 0.3.0 |
//! | 4 | 0.4.0 |
//! | 5 | 0.5.0 |
//! | 6 | 0.6.0 |
//! | 7 | 0.7.0 to 0.10.0 |
//! | 8 | 0.11.0 |
//!
//! *Invariant.* A new rule, habit or step of a load does not compile before it has a protocol.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{
    Cheat, Command, Extension, ForkBase, Rule, SendRule, Write,
    load::{AccountChange, LoadPart, LoadStep},
};
use crate::{
    Rejection,
    block::BlockRecord,
    spec::{Hardfork, habits::LoggedHabits},
};
use std::sync::Arc;

/// The protocol that all members need for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requirement {
    protocol: u32,
    /// What older members cannot do, for the error message.
    action: &'static str,
}

/// The requirement of what every release understands.
pub(super) const NONE: Requirement = since(0, "");
pub(super) const PERMITTED: Requirement = since(1, "read this kind of transaction");
pub(super) const FORK: Requirement = since(1, "fork a live network");

pub(super) const fn since(protocol: u32, action: &'static str) -> Requirement {
    Requirement { protocol, action }
}

impl Requirement {
    /// Returns the lowest protocol that understands the command.
    pub fn protocol(&self) -> u32 {
        self.protocol
    }

    /// Returns the error for a command without an older form. `outdated` has the names of the members that lack the
    /// protocol.
    pub fn rejection(&self, outdated: &[String]) -> Rejection {
        let version = if self.protocol == 1 {
            "version 0.1.0"
        } else {
            "an older version"
        };
        let (names, action) = (outdated.join(" and "), self.action);
        let message =
            format!("{names} runs {version}, which cannot {action}: upgrade all members first");
        if *self == PERMITTED {
            Rejection::InvalidTransaction(format!(
                "{message}, or unlock or impersonate the account"
            ))
        } else {
            Rejection::InvalidValue(message)
        }
    }

    pub(super) fn max(self, other: Self) -> Self {
        if other.protocol > self.protocol {
            other
        } else {
            self
        }
    }
}

impl Command {
    /// Returns the writes that replace the command, in order, for members that lack its protocol. Each requires a lower
    /// protocol than the command. `None`: the command has no such form.
    pub fn downgrade(&self) -> Option<Vec<Write>> {
        let writes = match self {
            Self::Write(write) => vec![older_write(write)?],
            // A chain works without them.
            Self::Extension(Extension::Traces(_) | Extension::EarlierHashes { .. }) => Vec::new(),
            Self::Extension(Extension::AccountCheats(cheats)) => {
                cheats.iter().cloned().map(Write::Cheat).collect()
            }
            Self::Extension(_) => return None,
        };
        let protocol = self.requirement().protocol;
        let is_older = |write: &Write| Self::Write(write.clone()).requirement().protocol < protocol;
        writes.iter().all(is_older).then_some(writes)
    }
}

/// An older member would ignore a habit that it does not know, and then build other blocks. The
/// pattern names each field, so a new habit does not compile before it has a protocol.
pub(super) fn of_habits(habits: LoggedHabits) -> Requirement {
    let LoggedHabits {
        time_goes_back,
        keeps_difficulty,
        pays_no_reward,
        has_hardhats_randomness,
        reverts_gas_limit,
        keeps_first_base_fee,
        reuses_snapshot_ids,
        skips_mocked_system_calls,
        contracts_see_chain_one,
    } = habits;
    let protocols = [
        (time_goes_back, 6),
        (keeps_difficulty, 6),
        (pays_no_reward, 6),
        (has_hardhats_randomness, 6),
        (reverts_gas_limit, 6),
        (keeps_first_base_fee, 6),
        (reuses_snapshot_ids, 7),
        (skips_mocked_system_calls, 7),
        (contracts_see_chain_one, 7),
    ];
    let needed = protocols
        .into_iter()
        .filter_map(|(is_on, protocol)| is_on.then_some(protocol));
    since(
        needed.fold(6, u32::max),
        "imitate the blocks of another node",
    )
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
        | Rule::AnswersIfImpersonated => since(7, "apply rules as the leader"),
    }
}

pub(super) fn of_fork(base: &ForkBase) -> Requirement {
    if base.has_l2_details() {
        since(3, "fork the OP Stack or Arbitrum with all their rules")
    } else if base.hardfork >= Hardfork::Amsterdam {
        since(2, "fork a network with the rules of amsterdam")
    } else if base.network.is_some() {
        since(2, "fork with this network's rules or these settings")
    } else {
        FORK
    }
}

pub(super) fn of_load(part: &LoadPart) -> Requirement {
    part.steps.iter().map(of_step).fold(NONE, Requirement::max)
}

fn of_step(step: &LoadStep) -> Requirement {
    let of_change = |change: &AccountChange| match change {
        AccountChange::Set { .. } | AccountChange::Removed { .. } => NONE,
        AccountChange::Empty { .. } => since(2, "load an empty account"),
    };
    match step {
        LoadStep::Accounts(changes) => changes.iter().map(of_change).fold(NONE, Requirement::max),
        LoadStep::Block { record, .. } if BlockRecord::has_access_list(record) => {
            since(2, "load blocks of amsterdam")
        }
        LoadStep::Block { record, .. } if BlockRecord::has_range(record) => {
            since(2, "load a range of empty blocks")
        }
        LoadStep::Block { record, .. } if BlockRecord::is_of_l2(record) => {
            since(2, "load blocks of the OP Stack or Arbitrum")
        }
        LoadStep::Block { .. } | LoadStep::Finish { .. } => NONE,
        LoadStep::Resume { .. }
        | LoadStep::Aliases(_)
        | LoadStep::ResumeAt { .. }
        | LoadStep::IncreaseTo { .. } => since(1, "continue the time and the hashes of a dump"),
    }
}

/// Returns a write without what its newest protocol added, if that can be left out.
fn older_write(write: &Write) -> Option<Write> {
    match write {
        Write::Cheat(Cheat::ImpersonateListed { address }) => {
            Some(Write::Cheat(Cheat::Impersonate { address: *address }))
        }
        Write::Cheat(Cheat::ImpersonateSigner { signature, address }) => {
            Some(Write::Cheat(Cheat::ImpersonateSignature {
                signature: signature.clone(),
                address: *address,
            }))
        }
        &Write::MineRange {
            count,
            interval_seconds,
            timestamp,
        } => Some(Write::Mine {
            count,
            interval_seconds,
            timestamp,
        }),
        // The steps of protocol 1 can be left out. Those of protocol 2 hold state or blocks.
        Write::Load(part) | Write::LoadFirst { part, .. } => {
            let steps = part.steps.iter().filter(|step| of_step(step).protocol != 1);
            let steps = steps.cloned().collect();
            Some(Write::Load(Arc::new(LoadPart { steps })))
        }
        Write::Fork { base, only_new } => (!base.needs_network()).then(|| Write::Fork {
            base: Arc::new(ForkBase {
                network: None,
                ..ForkBase::clone(base)
            }),
            only_new: *only_new,
        }),
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::Import(_)
        | Write::Cheat(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. }
        | Write::Permitted { .. }
        | Write::Facts(_)
        | Write::Replay
        | Write::Start(_)
        | Write::Remine { .. }
        | Write::Token(_) => None,
    }
}
