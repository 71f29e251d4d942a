//! Describes each kind of command in one row: the protocol that members need for it, what it does
//! to the size of the chain, whether it takes long, and who may send it.
//!
//! *Invariant.* No match here has a wildcard arm, so a new kind does not compile before it has a
//! row.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{
    Action, Cheat, Command, Extension, Intent, Requirement, Rule, Write,
    protocol::{NONE, of_habits, of_load, of_rule, since},
};
use crate::{
    archive::ContractsChange, baseline::BaselineChange, catalogue::CatalogueChange,
    chaos::ChaosStep, policy::PolicyChange,
};

/// The number of small changes that take some milliseconds.
const MANY_CHANGES: usize = 64;

/// What a client's command does to the size of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// It removes something, or only completes such a call, so even a full chain accepts it.
    Frees,
    /// It changes settings, or brings what a start or the reads of a fork need.
    Neutral,
    /// It adds data.
    Adds,
}

/// A row of the table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Kind {
    requirement: Requirement,
    growth: Growth,
    /// Whether applying an extension may take more than some milliseconds. For a write, that
    /// depends on the [body](super::Body::is_long) which the leader makes of it.
    pub(super) is_long: bool,
    /// Whether the leader refuses the command from any node, because it makes such entries itself.
    pub(super) is_leaders_own: bool,
}

impl Kind {
    const fn new(requirement: Requirement) -> Self {
        Self {
            requirement,
            growth: Growth::Neutral,
            is_long: false,
            is_leaders_own: false,
        }
    }

    /// Begins a row. `action` completes the error "an older version, which cannot …".
    const fn since(protocol: u32, action: &'static str) -> Self {
        Self::new(since(protocol, action))
    }

    const fn adds(self) -> Self {
        self.adds_if(true)
    }

    const fn adds_if(mut self, adds: bool) -> Self {
        if adds {
            self.growth = Growth::Adds;
        }
        self
    }

    const fn frees(mut self) -> Self {
        self.growth = Growth::Frees;
        self
    }

    const fn long(self) -> Self {
        self.long_if(true)
    }

    const fn long_if(mut self, is_long: bool) -> Self {
        self.is_long = is_long;
        self
    }

    const fn leaders_own(mut self) -> Self {
        self.is_leaders_own = true;
        self
    }
}

impl Command {
    /// Returns the protocol that a member needs to understand the command and its entries.
    pub fn requirement(&self) -> Requirement {
        self.kind().requirement
    }

    /// Returns what the command does to the size of a chain.
    pub fn growth(&self) -> Growth {
        self.kind().growth
    }

    fn kind(&self) -> Kind {
        let rules = self.rules();
        let mines_pool = |rule: &Rule| matches!(rule, Rule::ThenMinesPool | Rule::ResumesMining);
        let plain = match &self.action {
            // The blocks that follow would be refused after the cheat has taken effect.
            Action::Write(write @ Write::Cheat(Cheat::SetAutomine { enabled: true })) => {
                of_write(write).adds_if(rules.iter().any(mines_pool))
            }
            Action::Write(write) => of_write(write),
            Action::Extension(extension) => extension.kind(),
            Action::Intent(intent) => of_intent(intent),
            Action::Memo(_) => KNOWN.frees(),
        };
        let of_rules = rules.iter().map(of_rule);
        Kind {
            requirement: of_rules.fold(plain.requirement, Requirement::max),
            ..plain
        }
    }
}

/// The start of a row for a kind that every admitted member knows.
const KNOWN: Kind = Kind::new(NONE);
const BASELINE: Kind = Kind::since(8, "keep a baseline").long();
const BASELINES: Kind = Kind::since(9, "change the baselines of several chains").long();

impl Extension {
    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::SeparateSnapshots
            | Self::SetBlockRules(_)
            | Self::Identity(_)
            | Self::PruneTransactions { .. }
            | Self::EarlierHashes { .. }
            | Self::Notice(_)
            | Self::LoadsKeepSnapshots
            | Self::SetDefaultGasPrice(_) => KNOWN,
            Self::Prune { .. } | Self::Traces(_) | Self::Refresh(_) | Self::RefreshOnward(_) => {
                KNOWN.long()
            }
            Self::KeepOutcomes(_)
            | Self::KeepEarlierTime(_)
            | Self::Intent(_)
            | Self::Memo(_)
            | Self::Ruled(_) => KNOWN.leaders_own(),
            Self::AccountCheats(cheats) => KNOWN.adds().long_if(cheats.len() > MANY_CHANGES),
            Self::DropSnapshots { first, last } => KNOWN.frees().long_if(first != last),
            Self::Reorg(_) => KNOWN.long().leaders_own(),
            Self::Chaos(step) => KNOWN
                .adds_if(matches!(step, ChaosStep::Send { .. }))
                .long_if(matches!(step, ChaosStep::Reorg { .. })),
            Self::Contracts(change) => KNOWN
                .adds_if(matches!(**change, ContractsChange::Remember { .. }))
                .long(),
            Self::Mocks(_) => KNOWN.adds().long(),
            Self::FreeCodes(hashes) => KNOWN.long_if(hashes.len() > MANY_CHANGES).leaders_own(),
            Self::Catalogue(change) => {
                KNOWN.adds_if(matches!(**change, CatalogueChange::Create { .. }))
            }
            Self::Policy(change) if matches!(**change, PolicyChange::KeyKinds(_)) => {
                Kind::since(9, "record the kinds of keys")
            }
            Self::Policy(change) => KNOWN.long_if(change.has_cheats()),
            Self::SetHabits(habits) | Self::AdoptHabits(habits, _) => Kind::new(of_habits(*habits)),
            Self::Replacements(_) => KNOWN.adds().leaders_own(),
            Self::ResumeToken(_) => Kind::since(8, "resume a token"),
            Self::Baseline(BaselineChange::Save { .. }) => BASELINE.adds(),
            Self::Baseline(BaselineChange::Restore | BaselineChange::Drop) => BASELINE.frees(),
            Self::Baselines { change, .. } => match change {
                BaselineChange::Save { .. } => BASELINES.adds(),
                BaselineChange::Restore | BaselineChange::Drop => BASELINES.frees(),
            },
            Self::Joint(_) => BASELINES.leaders_own(),
        }
    }
}

fn of_intent(intent: &Intent) -> Kind {
    match intent {
        Intent::SetHead(_) | Intent::DropSnapshots(..) => KNOWN.frees(),
        Intent::MineTo(_) | Intent::AddToSlot { .. } => KNOWN.adds(),
        Intent::ClearMocks | Intent::AdoptHabits => KNOWN,
    }
}

fn of_write(write: &Write) -> Kind {
    match write {
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::Import(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. }
        | Write::Permitted { .. }
        | Write::MineRange { .. } => KNOWN.adds(),
        Write::Cheat(cheat) => of_cheat(cheat),
        Write::Load(part) => Kind::new(of_load(part)).adds(),
        Write::LoadFirst { part, .. } => Kind::new(of_load(part)),
        Write::Fork { .. }
        | Write::Facts(_)
        | Write::Replay
        | Write::Start(_)
        | Write::Retired
        | Write::Token(_) => KNOWN,
    }
}

fn of_cheat(cheat: &Cheat) -> Kind {
    match cheat {
        Cheat::Revert { .. }
        | Cheat::DropTransaction { .. }
        | Cheat::DropAllTransactions
        | Cheat::DropTransactionsOf { .. }
        | Cheat::Rollback { .. }
        | Cheat::Reset => KNOWN.frees(),
        Cheat::Snapshot
        | Cheat::FurtherSnapshot
        | Cheat::SetBalance { .. }
        | Cheat::AddBalance { .. }
        | Cheat::SetCode { .. }
        | Cheat::SetNonce { .. }
        | Cheat::SetStorageAt { .. } => KNOWN.adds(),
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
        | Cheat::SetFinality { .. } => KNOWN,
    }
}
