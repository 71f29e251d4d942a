//! Describes each kind of command in one row: the protocol that members need for it, what it does
//! to the size of the chain, whether it takes long, and who may send it.
//!
//! *Invariant.* No match here has a wildcard arm, so a new kind does not compile before it has a
//! row.

#![deny(clippy::wildcard_enum_match_arm)]

use super::{
    Cheat, Command, Extension, Intent, Requirement, Rule, RuledCommand, Write,
    protocol::{FORK, NONE, PERMITTED, of_fork, of_habits, of_load, of_rule, since},
    ruled::Subject,
};
use crate::{archive::ContractsChange, catalogue::CatalogueChange, chaos::ChaosStep};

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
        match self {
            Self::Write(write) => of_write(write),
            Self::Extension(extension) => extension.kind(),
        }
    }
}

const ACCOUNT_CHEATS: Kind = Kind::since(3, "change several accounts at once").adds();
const CHAOS: Kind = Kind::since(
    3,
    "let a chaos URL make reorgs, or delay or lose transactions",
);

impl Extension {
    /// Returns the protocol that a member needs to understand the extension.
    pub fn protocol(&self) -> u32 {
        self.kind().requirement.protocol()
    }

    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::AccountCheats(cheats) => ACCOUNT_CHEATS.long_if(cheats.len() > MANY_CHANGES),
            Self::SeparateSnapshots => Kind::since(3, "drop snapshots"),
            Self::DropSnapshots { first, last } => Kind::since(3, "drop snapshots")
                .frees()
                .long_if(first != last),
            Self::SetBlockRules(_) => Kind::since(3, "change the rules of blocks"),
            Self::Prune { .. } => Kind::since(3, "prune the history").long(),
            Self::Identity(_) => Kind::since(3, "keep the chain's identity"),
            Self::Traces(_) => Kind::since(3, "load call traces").long(),
            Self::Reorg(_) => CHAOS.long().leaders_own(),
            Self::Chaos(step) => CHAOS
                .adds_if(matches!(step, ChaosStep::Send { .. }))
                .long_if(matches!(step, ChaosStep::Reorg { .. })),
            Self::Contracts(change) => Kind::since(3, "remember contracts")
                .adds_if(matches!(**change, ContractsChange::Remember { .. }))
                .long(),
            Self::Mocks(_) => Kind::since(3, "mock calls").adds().long(),
            Self::PruneTransactions { .. } => Kind::since(4, "prune transactions"),
            Self::EarlierHashes { .. } => Kind::since(4, "load hashes of pruned blocks"),
            Self::FreeCodes(hashes) => Kind::since(4, "free unused codes")
                .long_if(hashes.len() > MANY_CHANGES)
                .leaders_own(),
            Self::Notice(_) => Kind::since(4, "share filters"),
            Self::KeepOutcomes(_) => Kind::since(4, "drop old outcomes").leaders_own(),
            Self::Catalogue(change) => Kind::since(4, "run several chains")
                .adds_if(matches!(**change, CatalogueChange::Create { .. })),
            Self::Refresh(_) => Kind::since(4, "move a fork with its changes").long(),
            Self::Policy(change) => {
                Kind::since(5, "change the settings of a chain").long_if(change.has_cheats())
            }
            Self::LoadsKeepSnapshots => Kind::since(5, "keep snapshots at a load"),
            Self::RefreshOnward(_) => Kind::since(5, "keep the height of a fork that moves").long(),
            Self::SetHabits(habits) => Kind::new(of_habits(*habits)),
            Self::SetDefaultGasPrice(_) => Kind::since(6, "change the default gas price"),
            Self::Intent(intent) => of_intent(intent),
            Self::Memo(_) => Kind::since(6, "remember the result of a call").frees(),
            Self::Ruled(ruled) => of_ruled(ruled).leaders_own(),
            Self::Replacements(_) => Kind::since(7, "replace a transaction by its fee cap alone")
                .adds()
                .leaders_own(),
            Self::AdoptHabits(habits, _) => Kind::new(
                of_habits(*habits).max(since(7, "imitate another node before the first write")),
            ),
            Self::KeepEarlierTime(_) => {
                Kind::since(7, "keep an earlier time at a rollback").leaders_own()
            }
            Self::ResumeToken(_) => Kind::since(8, "resume a token"),
        }
    }
}

fn of_intent(intent: &Intent) -> Kind {
    const ACTION: &str = "compute a change as the leader";
    match intent {
        Intent::SetHead(_) => Kind::since(6, ACTION).frees(),
        Intent::MineTo(_) | Intent::AddToSlot { .. } => Kind::since(6, ACTION).adds(),
        Intent::DropSnapshots(..) => Kind::since(7, ACTION).frees(),
        Intent::ClearMocks | Intent::AdoptHabits => Kind::since(7, ACTION),
    }
}

fn of_ruled(RuledCommand { subject, rules }: &RuledCommand) -> Kind {
    let mines_pool = |rule: &Rule| matches!(rule, Rule::ThenMinesPool | Rule::ResumesMining);
    let plain = match subject {
        // The blocks that follow would be refused after the cheat has taken effect.
        Subject::Write(write @ Write::Cheat(Cheat::SetAutomine { enabled: true })) => {
            of_write(write).adds_if(rules.iter().any(mines_pool))
        }
        Subject::Write(write) => of_write(write),
        Subject::AccountCheats(_) => ACCOUNT_CHEATS,
        Subject::Chaos(_) => CHAOS.adds(),
    };
    let of_rules = rules.iter().map(of_rule);
    Kind {
        requirement: of_rules.fold(plain.requirement, Requirement::max),
        ..plain
    }
}

fn of_write(write: &Write) -> Kind {
    match write {
        // The leader chooses the body of a reorg by the members' protocol.
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::Import(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. } => Kind::new(NONE).adds(),
        Write::Cheat(cheat) => of_cheat(cheat),
        Write::Load(part) => Kind::new(of_load(part)).adds(),
        Write::Permitted { .. } => Kind::new(PERMITTED).adds(),
        Write::Fork { base, .. } => Kind::new(of_fork(base)),
        Write::Facts(_) | Write::Replay => Kind::new(FORK),
        Write::LoadFirst { part, .. } => {
            Kind::new(of_load(part).max(since(1, "load a dump at its start")))
        }
        Write::Start(_) => Kind::since(2, "record the steps of a start"),
        Write::Remine { .. } => Kind::since(2, "make the reorgs of a chaos URL").adds(),
        Write::Token(_) => Kind::since(2, "keep tokens"),
        Write::MineRange { .. } => Kind::since(2, "mine a range of empty blocks").adds(),
    }
}

fn of_cheat(cheat: &Cheat) -> Kind {
    match cheat {
        Cheat::Revert { .. }
        | Cheat::DropTransaction { .. }
        | Cheat::DropAllTransactions
        | Cheat::DropTransactionsOf { .. }
        | Cheat::Rollback { .. }
        | Cheat::Reset => Kind::new(NONE).frees(),
        Cheat::Snapshot
        | Cheat::SetBalance { .. }
        | Cheat::AddBalance { .. }
        | Cheat::SetCode { .. }
        | Cheat::SetNonce { .. }
        | Cheat::SetStorageAt { .. } => Kind::new(NONE).adds(),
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
        | Cheat::SetInstamine { .. } => Kind::new(NONE),
        Cheat::ImpersonateSigner { .. } => {
            Kind::since(1, "impersonate the signer of an authorization")
        }
        Cheat::SetMixedMining { .. } | Cheat::SetPriceBump { .. } => {
            Kind::since(1, "change `--mixed-mining` or `--price-bump`")
        }
        Cheat::ImpersonateListed { .. } => Kind::since(2, "list an impersonated account"),
        Cheat::SetFinality { .. } => Kind::since(2, "let finality lag"),
        Cheat::FurtherSnapshot => Kind::since(2, "keep more than 16,384 snapshots").adds(),
    }
}
