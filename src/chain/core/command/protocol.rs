//! Says which members understand a command, and converts it for the others.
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
//! | 7 | 0.7.0 |
//!
//! *Invariant.* No match here has a wildcard arm, so a new variant does not compile before it has a protocol.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{
    Cheat, Command, Extension, ForkBase, Intent, Rule, SendRule, Write,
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
const NONE: Requirement = since(0, "");
const PERMITTED: Requirement = since(1, "read this kind of transaction");
const FORK: Requirement = since(1, "fork a live network");

const fn since(protocol: u32, action: &'static str) -> Requirement {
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

    fn max(self, other: Self) -> Self {
        if other.protocol > self.protocol {
            other
        } else {
            self
        }
    }
}

fn of_write(write: &Write) -> Requirement {
    match write {
        // The leader chooses the body of a reorg by the members' protocol.
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::Import(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. } => NONE,
        Write::Cheat(cheat) => of_cheat(cheat),
        Write::Load(part) => of_load(part),
        Write::Permitted { .. } => PERMITTED,
        Write::Fork { base, .. } => of_fork(base),
        Write::Facts(_) | Write::Replay => FORK,
        Write::LoadFirst { part, .. } => of_load(part).max(since(1, "load a dump at its start")),
        Write::Start(_) => since(2, "record the steps of a start"),
        Write::Remine { .. } => since(2, "make the reorgs of a chaos URL"),
        Write::Token(_) => since(2, "keep tokens"),
        Write::MineRange { .. } => since(2, "mine a range of empty blocks"),
    }
}

impl Command {
    /// Returns the protocol that a member needs to understand the command and its entries.
    pub fn requirement(&self) -> Requirement {
        match self {
            Self::Write(write) => of_write(write),
            Self::Extension(Extension::Identity(_)) => since(3, "keep the chain's identity"),
            Self::Extension(Extension::Traces(_)) => since(3, "load call traces"),
            Self::Extension(Extension::Contracts(_)) => since(3, "remember contracts"),
            Self::Extension(Extension::AccountCheats(_)) => {
                since(3, "change several accounts at once")
            }
            Self::Extension(Extension::Reorg(_) | Extension::Chaos(_)) => since(
                3,
                "let a chaos URL make reorgs, or delay or lose transactions",
            ),
            Self::Extension(Extension::SeparateSnapshots | Extension::DropSnapshots { .. }) => {
                since(3, "drop snapshots")
            }
            Self::Extension(Extension::LoadsKeepSnapshots) => since(5, "keep snapshots at a load"),
            Self::Extension(Extension::SetBlockRules(_)) => since(3, "change the rules of blocks"),
            Self::Extension(Extension::Prune { .. }) => since(3, "prune the history"),
            Self::Extension(Extension::Mocks(_)) => since(3, "mock calls"),
            Self::Extension(Extension::PruneTransactions { .. }) => since(4, "prune transactions"),
            Self::Extension(Extension::EarlierHashes { .. }) => {
                since(4, "load hashes of pruned blocks")
            }
            Self::Extension(Extension::FreeCodes(_)) => since(4, "free unused codes"),
            Self::Extension(Extension::Notice(_)) => since(4, "share filters"),
            Self::Extension(Extension::KeepOutcomes(_)) => since(4, "drop old outcomes"),
            Self::Extension(Extension::Catalogue(_)) => since(4, "run several chains"),
            Self::Extension(Extension::Refresh(_)) => since(4, "move a fork with its changes"),
            Self::Extension(Extension::SetHabits(habits)) => of_habits(*habits),
            Self::Extension(Extension::AdoptHabits(habits, _)) => {
                of_habits(*habits).max(since(7, "imitate another node before the first write"))
            }
            Self::Extension(Extension::Ruled(ruled)) => ruled
                .rules
                .iter()
                .map(of_rule)
                .fold(ruled.plain().requirement(), Requirement::max),
            Self::Extension(Extension::Replacements(_)) => {
                since(7, "replace a transaction by its fee cap alone")
            }
            Self::Extension(Extension::KeepEarlierTime(_)) => {
                since(7, "keep an earlier time at a rollback")
            }
            Self::Extension(Extension::SetDefaultGasPrice(_)) => {
                since(6, "change the default gas price")
            }
            Self::Extension(Extension::Intent(intent)) => of_intent(intent),
            Self::Extension(Extension::Memo(_)) => since(6, "remember the result of a call"),
            Self::Extension(Extension::Policy(_)) => since(5, "change the settings of a chain"),
            Self::Extension(Extension::RefreshOnward(_)) => {
                since(5, "keep the height of a fork that moves")
            }
        }
    }

    /// Returns the writes that replace the command, in order, for members that lack its protocol. Each requires a lower
    /// protocol than the command. `None`: the command has no such form.
    pub fn downgrade(&self) -> Option<Vec<Write>> {
        let writes = match self {
            Self::Write(write) => vec![older_write(write)?],
            // A chain works without them.
            Self::Extension(Extension::Traces(_) | Extension::EarlierHashes { .. }) => Vec::new(),
            Self::Extension(Extension::Contracts(_)) => return None,
            Self::Extension(Extension::AccountCheats(cheats)) => {
                cheats.iter().cloned().map(Write::Cheat).collect()
            }
            Self::Extension(
                Extension::SeparateSnapshots
                | Extension::DropSnapshots { .. }
                | Extension::LoadsKeepSnapshots
                | Extension::SetBlockRules(_)
                | Extension::Prune { .. }
                | Extension::Identity(_)
                | Extension::Reorg(_)
                | Extension::Chaos(_)
                | Extension::Mocks(_)
                | Extension::PruneTransactions { .. }
                | Extension::FreeCodes(_)
                | Extension::Notice(_)
                | Extension::KeepOutcomes(_)
                | Extension::Catalogue(_)
                | Extension::SetHabits(_)
                | Extension::SetDefaultGasPrice(_)
                | Extension::Intent(_)
                | Extension::Memo(_)
                | Extension::Ruled(_)
                | Extension::Replacements(_)
                | Extension::AdoptHabits(..)
                | Extension::KeepEarlierTime(_)
                | Extension::Policy(_)
                | Extension::Refresh(_)
                | Extension::RefreshOnward(_),
            ) => {
                return None;
            }
        };
        let protocol = self.requirement().protocol;
        let is_older = |write: &Write| Self::Write(write.clone()).requirement().protocol < protocol;
        writes.iter().all(is_older).then_some(writes)
    }
}

/// An older member would ignore a habit that it does not know, and then build other blocks. The
/// pattern names each field, so a new habit does not compile before it has a protocol.
fn of_habits(habits: LoggedHabits) -> Requirement {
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

fn of_intent(intent: &Intent) -> Requirement {
    let protocol = match intent {
        Intent::SetHead(_) | Intent::MineTo(_) | Intent::AddToSlot { .. } => 6,
        Intent::ClearMocks | Intent::DropSnapshots(..) | Intent::AdoptHabits => 7,
    };
    since(protocol, "compute a change as the leader")
}

fn of_rule(rule: &Rule) -> Requirement {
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

fn of_cheat(cheat: &Cheat) -> Requirement {
    match cheat {
        Cheat::Snapshot
        | Cheat::Revert { .. }
        | Cheat::IncreaseTime { .. }
        | Cheat::SetTime { .. }
        | Cheat::SetNextBlockTimestamp { .. }
        | Cheat::SetBlockTimestampInterval { .. }
        | Cheat::SetAutomine { .. }
        | Cheat::SetIntervalMining { .. }
        | Cheat::SetBalance { .. }
        | Cheat::AddBalance { .. }
        | Cheat::SetCode { .. }
        | Cheat::SetNonce { .. }
        | Cheat::SetStorageAt { .. }
        | Cheat::Impersonate { .. }
        | Cheat::StopImpersonating { .. }
        | Cheat::AutoImpersonate { .. }
        | Cheat::SetCoinbase { .. }
        | Cheat::SetNextBlockBaseFee { .. }
        | Cheat::SetNextPrevRandao { .. }
        | Cheat::SetBlockGasLimit { .. }
        | Cheat::SetMinGasPrice { .. }
        | Cheat::SetChainId { .. }
        | Cheat::DropTransaction { .. }
        | Cheat::DropAllTransactions
        | Cheat::DropTransactionsOf { .. }
        | Cheat::Rollback { .. }
        | Cheat::Reset
        | Cheat::SetExtraData { .. }
        | Cheat::AddAccount { .. }
        | Cheat::RemoveAccount { .. }
        | Cheat::LockAccount { .. }
        | Cheat::UnlockAccount { .. }
        | Cheat::ImpersonateSignature { .. }
        | Cheat::SetInstamine { .. } => NONE,
        Cheat::ImpersonateSigner { .. } => since(1, "impersonate the signer of an authorization"),
        Cheat::SetMixedMining { .. } | Cheat::SetPriceBump { .. } => {
            since(1, "change `--mixed-mining` or `--price-bump`")
        }
        Cheat::ImpersonateListed { .. } => since(2, "list an impersonated account"),
        Cheat::SetFinality { .. } => since(2, "let finality lag"),
        Cheat::FurtherSnapshot => since(2, "keep more than 16,384 snapshots"),
    }
}

fn of_fork(base: &ForkBase) -> Requirement {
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

fn of_load(part: &LoadPart) -> Requirement {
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
