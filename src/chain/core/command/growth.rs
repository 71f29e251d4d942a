//! Says what a command does to the size of a chain, for the guards of memory and disk.
//!
//! *Invariant.* No match here has a wildcard arm, so a new command does not compile before it says
//! whether it adds data.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{Cheat, Command, Extension, Intent, Rule, Write, ruled::Subject};
use crate::{archive::ContractsChange, catalogue::CatalogueChange, chaos::ChaosStep};

/// What a client's command does to the size of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Growth {
    /// It removes something, or only completes such a call, so even a full chain accepts it.
    Frees,
    /// It changes settings, or brings what a start or the reads of a fork need.
    Neutral,
    /// It adds data.
    Adds,
}

impl Command {
    /// Returns what the command does to the size of a chain.
    #[doc(hidden)]
    pub fn growth(&self) -> Growth {
        match self {
            Self::Write(write) => of_write(write),
            Self::Extension(extension) => of_extension(extension),
        }
    }
}

fn of_write(write: &Write) -> Growth {
    match write {
        Write::Cheat(cheat) => of_cheat(cheat),
        Write::Fork { .. }
        | Write::Facts(_)
        | Write::Replay
        | Write::LoadFirst { .. }
        | Write::Start(_)
        | Write::Token(_) => Growth::Neutral,
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::Import(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. }
        | Write::Load(_)
        | Write::Permitted { .. }
        | Write::Remine { .. }
        | Write::MineRange { .. } => Growth::Adds,
    }
}

fn of_cheat(cheat: &Cheat) -> Growth {
    match cheat {
        Cheat::Revert { .. }
        | Cheat::DropTransaction { .. }
        | Cheat::DropAllTransactions
        | Cheat::DropTransactionsOf { .. }
        | Cheat::Rollback { .. }
        | Cheat::Reset => Growth::Frees,
        Cheat::Snapshot
        | Cheat::SetBalance { .. }
        | Cheat::AddBalance { .. }
        | Cheat::SetCode { .. }
        | Cheat::SetNonce { .. }
        | Cheat::SetStorageAt { .. }
        | Cheat::FurtherSnapshot => Growth::Adds,
        Cheat::IncreaseTime { .. }
        | Cheat::SetTime { .. }
        | Cheat::SetNextBlockTimestamp { .. }
        | Cheat::SetBlockTimestampInterval { .. }
        | Cheat::SetAutomine { .. }
        | Cheat::SetIntervalMining { .. }
        | Cheat::Impersonate { .. }
        | Cheat::StopImpersonating { .. }
        | Cheat::AutoImpersonate { .. }
        | Cheat::SetCoinbase { .. }
        | Cheat::SetNextBlockBaseFee { .. }
        | Cheat::SetNextPrevRandao { .. }
        | Cheat::SetBlockGasLimit { .. }
        | Cheat::SetMinGasPrice { .. }
        | Cheat::SetChainId { .. }
        | Cheat::SetExtraData { .. }
        | Cheat::AddAccount { .. }
        | Cheat::RemoveAccount { .. }
        | Cheat::LockAccount { .. }
        | Cheat::UnlockAccount { .. }
        | Cheat::ImpersonateSignature { .. }
        | Cheat::SetInstamine { .. }
        | Cheat::ImpersonateSigner { .. }
        | Cheat::SetMixedMining { .. }
        | Cheat::SetPriceBump { .. }
        | Cheat::ImpersonateListed { .. }
        | Cheat::SetFinality { .. } => Growth::Neutral,
    }
}

fn of_extension(extension: &Extension) -> Growth {
    match extension {
        Extension::Ruled(ruled) => match &ruled.subject {
            // The blocks that follow would be refused after the cheat has taken effect.
            Subject::Write(Write::Cheat(Cheat::SetAutomine { enabled: true }))
                if ruled.rules.contains(&Rule::ThenMinesPool)
                    || ruled.rules.contains(&Rule::ResumesMining) =>
            {
                Growth::Adds
            }
            Subject::Write(write) => of_write(write),
            Subject::AccountCheats(_) | Subject::Chaos(_) => Growth::Adds,
        },
        Extension::Catalogue(change) if matches!(**change, CatalogueChange::Create { .. }) => {
            Growth::Adds
        }
        Extension::Contracts(change) if matches!(**change, ContractsChange::Remember { .. }) => {
            Growth::Adds
        }
        Extension::DropSnapshots { .. }
        | Extension::Intent(Intent::SetHead(_) | Intent::DropSnapshots(..))
        | Extension::Memo(_) => Growth::Frees,
        Extension::AccountCheats(_)
        | Extension::Mocks(_)
        | Extension::Replacements(_)
        | Extension::Intent(Intent::MineTo(_) | Intent::AddToSlot { .. })
        | Extension::Chaos(ChaosStep::Send { .. }) => Growth::Adds,
        Extension::Intent(Intent::ClearMocks | Intent::AdoptHabits)
        | Extension::SeparateSnapshots
        | Extension::SetBlockRules(_)
        | Extension::Prune { .. }
        | Extension::Identity(_)
        | Extension::Traces(_)
        | Extension::Reorg(_)
        | Extension::Chaos(_)
        | Extension::Contracts(_)
        | Extension::PruneTransactions { .. }
        | Extension::EarlierHashes { .. }
        | Extension::FreeCodes(_)
        | Extension::Notice(_)
        | Extension::KeepOutcomes(_)
        | Extension::Catalogue(_)
        | Extension::Refresh(_)
        | Extension::Policy(_)
        | Extension::LoadsKeepSnapshots
        | Extension::RefreshOnward(_)
        | Extension::SetHabits(_)
        | Extension::SetDefaultGasPrice(_)
        | Extension::AdoptHabits(..)
        | Extension::KeepEarlierTime(_) => Growth::Neutral,
    }
}
