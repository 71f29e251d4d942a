//! Defines the plan of a run: a list of times, each with a client's operation or a fault.
//!
//! *Invariant.* A step does not depend on earlier ones, so a failing run can be shrunk by removing steps.

mod draw;

use crate::world::network::LinkConditions;
use praline_consensus::{ConsensusConfig, disk::Sizes};
use praline_types::MemberId;
use std::{fmt, time::Duration};

/// The number of keys that clients write and read.
pub(super) const KEYS: u64 = 3;
/// The number of dev accounts.
pub(super) const ACCOUNTS: u64 = 3;
/// The size of the largest cluster.
pub(super) const NODES_MAX: u64 = 7;
/// The first seed whose runs have named chains.
pub(super) const FIRST_SEED_WITH_CHAINS: u64 = 1_000_000;
/// From this seed on, a client also saves and restores baselines.
pub(super) const FIRST_SEED_WITH_BASELINES: u64 = FIRST_SEED_WITH_CHAINS + 500;
/// The number of cheats.
pub(super) const CHEATS: u64 = 35;
// The numbers of some cheats; `workload::writes` has all of them.
pub(super) const SNAPSHOT: u64 = 0;
pub(super) const REVERT: u64 = 1;
pub(super) const ADD_BALANCE: u64 = 2;
pub(super) const SET_AUTOMINE: u64 = 3;
pub(super) const SET_INTERVAL_MINING: u64 = 4;
pub(super) const SET_CODE: u64 = 10;
pub(super) const ROLLBACK: u64 = 25;
pub(super) const RESET: u64 = 34;

/// The writes that only some runs have. `workload::writes::rare` creates them.
pub(super) const RARE_WRITES: &[RareWrite] = &[
    RareWrite::Impersonated,
    RareWrite::WithPassphrase,
    RareWrite::Funds,
    RareWrite::Account,
    RareWrite::LoadFirst,
    RareWrite::TimedBlocks,
    RareWrite::FilledReorg,
    RareWrite::MixedMining,
    RareWrite::PriceBump,
    RareWrite::ForkInBlock,
    RareWrite::Replay,
    RareWrite::Finality,
];

/// A write of a rarely used method, or one that a node sends at start-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RareWrite {
    /// Sends a transaction whose sender is impersonated only for this transaction.
    Impersonated,
    /// Sends a transaction with a passphrase, which may be wrong.
    WithPassphrase,
    /// Funds the sender of these transactions.
    Funds,
    /// Adds this sender to the accounts, or locks it.
    Account,
    /// Loads a dump, unless the chain has had another request meanwhile.
    LoadFirst,
    /// Mines blocks with an interval or a timestamp.
    TimedBlocks,
    /// Enables automine and interval mining together.
    FilledReorg,
    /// Mines for each transaction and at intervals.
    MixedMining,
    /// Sets the price bump that a replacement transaction needs.
    PriceBump,
    /// Forks the upstream network in the middle of a block, at a transaction.
    ForkInBlock,
    /// Replays the transactions of that block up to the fork point.
    Replay,
    /// Lets finality lag, or halts it.
    Finality,
}

/// An operation of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    /// Writes a unique value under a key.
    Push(u64),
    /// Reads a key and the chain's position.
    Get(u64),
    /// Sends an unsigned transaction of an account; the leader chooses its nonce.
    Send(u64, u64),
    /// Sends a transaction that the client signed with the nonce that it read.
    SendSigned(u64, u64),
    /// Mines a number of blocks.
    Mine(u64),
    /// Sends a cheat: its number (see `workload::writes`), and the seed of its values.
    Cheat(u64, u64),
    /// Replaces a number of blocks.
    Reorg(u64),
    /// Imports a number of blocks that were built outside.
    Import(u64),
    /// Loads a dump with this balance.
    Load(u64),
    /// Replaces the chain by a fork of the simulated upstream network.
    Fork,
    /// Calls an upstream contract that reads its storage.
    CallNetwork(u64, u64),
    /// Reads an upstream storage slot.
    ReadNetwork(u64),
    /// Creates, calls or destroys a contract.
    Contract(u64, u64),
    /// Sends a rare write, with the seed of its values.
    Rare(RareWrite, u64),
}

/// A fault, or an operator's action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// A process is killed, and restarts after this many milliseconds.
    Kill(MemberId, u64),
    /// The power fails for this many milliseconds.
    PowerLoss(MemberId, u64),
    /// The power fails at the n-th disk operation from now.
    PowerLossAt(MemberId, u64),
    /// A process freezes for this many milliseconds.
    Freeze(MemberId, u64),
    /// Packets from one member to another are blocked for this many milliseconds.
    Cut(MemberId, MemberId, u64),
    /// A member is partitioned from all others, in both directions.
    Isolate(MemberId, u64),
    /// The cluster is partitioned into two sides (bit n is the side of the n-th node).
    Split(u64, u64),
    /// A connection is reset.
    Reset(MemberId, MemberId),
    /// One direction gets an extra delay in microseconds, for a duration in milliseconds.
    Slow(MemberId, MemberId, u64, u64),
    /// The disk is full for this many milliseconds.
    DiskFull(MemberId, u64),
    /// Some reads fail for this many milliseconds.
    BadReads(MemberId, u64),
    /// Writes get an extra delay of up to this many microseconds, for a duration in milliseconds.
    SlowDisk(MemberId, u64, u64),
    /// The process restarts with an empty disk.
    Wipe(MemberId, u64),
    /// The process restarts without its log.
    LoseLog(MemberId, u64),
    /// The process restarts without its chain.
    LoseChain(MemberId, u64),
    /// The process restarts from a backup that is taken now.
    Restore(MemberId, u64),
    /// The process runs with another cluster's disk for this many milliseconds.
    Foreign(MemberId, u64),
    /// The process restarts after a bit on its disk has flipped.
    BitFlip(MemberId, u64),
    /// The wall clock jumps by this many milliseconds.
    Clock(MemberId, i64),
    /// This member takes this many milliseconds to apply the next entry.
    Work(MemberId, u64),
    /// The leader transfers its leadership to this member.
    Transfer(MemberId),
    /// Like `Transfer`, but the target is killed this many microseconds later.
    InterruptedTransfer(MemberId, u64),
    /// This member takes a checkpoint.
    Checkpoint(MemberId),
    /// The leader is isolated until another one is elected. When it returns, one of the others has lost its disk, and
    /// the rest are unreachable.
    LeaderReturn(u64),
    /// The leader freezes before it reads responses, and gets reads when it resumes.
    HaltLeader(u64),
    /// A member loses its disk, and a member starts for the first time; the others are down.
    Latecomer(u64),
    /// A new member is added and promoted.
    Grow,
    /// Like `Grow`, but the leader is killed or the client disconnects during the promotion.
    InterruptedGrow(u64),
    /// This member is removed.
    Remove(MemberId),
}

/// A step of the plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Send(MemberId, Operation),
    Fault(Fault),
    /// Does nothing, because its condition is disabled.
    Nothing,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Send(node, operation) => write!(f, "node {node}: {operation:?}"),
            Self::Fault(fault) => write!(f, "{fault:?}"),
            Self::Nothing => f.write_str("nothing"),
        }
    }
}

/// A test of a healthy cluster, after all faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trial {
    /// A minority of the voters is switched off. The number selects them.
    MinorityDown(u64),
    /// All messages from the leader are delayed by this many microseconds.
    LateLeader(u64),
    /// A member gets an older copy of its disk. The number selects the member.
    OldCopy(u64),
    /// A majority gets older copies of its disks, the others keep theirs. This trial comes last.
    OldMajority(u64),
}

/// The config of the cluster and its environment.
#[derive(Clone, Debug)]
#[allow(clippy::struct_excessive_bools)] // independent switches
pub(super) struct ClusterConfig {
    pub(super) nodes: u64,
    pub(super) links: LinkConditions,
    pub(super) consensus: ConsensusConfig,
    pub(super) sizes: Sizes,
    pub(super) disk_delay_us: u64,
    /// The timeout of writes and reads, in milliseconds.
    pub(super) timeout_ms: u64,
    /// The delays with which the last members start, in milliseconds.
    pub(super) late_ms: Vec<u64>,
    /// The share of clients that disconnect before they get a response, in thousandths.
    pub(super) leaving: u64,
    /// The time after which a copy of each acknowledged write arrives, under the same key.
    pub(super) late_copy_after: Option<Duration>,
    /// Whether nodes restart with the members of their first config.
    pub(super) keeps_config: bool,
    /// The number of writes to an earlier cluster with the same config; 0: there was none.
    pub(super) foreign_writes: u64,
    /// Whether clients must get a response as soon as their node has applied the write.
    pub(super) responds_in_time: bool,
    pub(super) trials: Vec<Trial>,
    /// Whether the chain runs the Amsterdam hardfork.
    pub(super) is_amsterdam: bool,
    /// One bit for each habit of another dev node.
    pub(super) habits: u64,
    /// The number of blocks that leaders keep; `None`: all.
    pub(super) kept_blocks: Option<u64>,
    /// The time that they keep instead.
    pub(super) kept_seconds: Option<u64>,
    /// Whether clients use named chains, too.
    pub(super) has_chains: bool,
    pub(super) has_baselines: bool,
    /// Whether nodes may lose power between the flushes of two chains, after a change of baselines.
    pub(super) cuts_flushes: bool,
}

/// Returns three nodes with a fast network and fast disks.
impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            nodes: 3,
            links: LinkConditions {
                latency_min_us: 500,
                latency_max_us: 500,
                ..LinkConditions::default()
            },
            consensus: ConsensusConfig::default(),
            sizes: Sizes {
                segment_bytes: 16_384,
                window_bytes: 16_384,
            },
            disk_delay_us: 0,
            timeout_ms: 2_500,
            late_ms: Vec::new(),
            leaving: 0,
            late_copy_after: None,
            keeps_config: false,
            foreign_writes: 0,
            responds_in_time: false,
            trials: Vec::new(),
            is_amsterdam: false,
            habits: 0,
            kept_blocks: None,
            kept_seconds: None,
            has_chains: false,
            has_baselines: false,
            cuts_flushes: false,
        }
    }
}

/// The plan of a run.
#[derive(Clone, Debug)]
pub(super) struct RunPlan {
    pub(super) config: ClusterConfig,
    /// The steps in order, with their times since the start.
    pub(super) steps: Vec<(Duration, Step)>,
}
