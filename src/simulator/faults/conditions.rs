//! Names the faults and circumstances of a run, so that each can be disabled or forced.
//!
//! *Invariant.* Disabling a condition changes nothing else in a plan, because its random numbers are still drawn.

use std::{collections::BTreeSet, fmt, str::FromStr};

macro_rules! conditions {
    ($($(#[$doc:meta])* $condition:ident = $name:literal,)*) => {
        /// A fault or circumstance of a run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Condition {
            $($(#[$doc])* $condition,)*
        }

        impl Condition {
            /// All conditions.
            pub const ALL: &[Self] = &[$(Self::$condition,)*];

            /// Returns the name on the command line and in statistics.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$condition => $name,)*
                }
            }
        }
    };
}

conditions! {
    /// A process is killed and restarted.
    Kill = "kill",
    /// A node loses power.
    PowerLoss = "power-loss",
    /// A node loses power during a disk operation.
    PowerLossInWrite = "power-loss-in-write",
    /// A process is frozen.
    Freeze = "freeze",
    /// Messages from one member to another are blocked.
    Cut = "cut",
    /// A member is partitioned from all others, in both directions.
    Isolation = "isolation",
    /// The cluster is partitioned into two sides.
    Split = "split",
    /// A connection is reset.
    Reset = "reset",
    /// Messages from one member to another are delayed.
    SlowLink = "slow-link",
    /// A disk is full.
    FullDisk = "full-disk",
    /// Some reads of a disk fail.
    BadReads = "bad-reads",
    /// A disk is slow.
    SlowDisk = "slow-disk",
    /// A disk is lost.
    Wipe = "wipe",
    /// A bit on a disk flips.
    BitFlip = "bit-flip",
    /// A node's wall clock jumps.
    Clock = "clock",
    /// The leader transfers its leadership.
    Transfer = "transfer",
    /// A member takes a checkpoint.
    Checkpoint = "checkpoint",
    /// A member is added and promoted.
    Grow = "grow",
    /// An isolated leader returns while the others are unreachable.
    LeaderReturn = "leader-return",
    /// A member is removed.
    Remove = "remove",
    /// The leader freezes before it reads responses, and serves reads when it resumes.
    HaltedLeader = "halted-leader",
    /// The log's directory is lost, the chain's tables are not.
    LostLog = "lost-log",
    /// The chain's tables are lost, the log's directory is not.
    LostChain = "lost-chain",
    /// A lost disk is restored from an older backup.
    Restore = "restore",
    /// A node runs with the data directory of another cluster that has the same config.
    ForeignFolder = "foreign-folder",
    /// A member starts for the first time and reaches only a member that has lost its disk.
    Latecomer = "latecomer",
    /// The leader is killed, or the client disconnects, during a membership change.
    InterruptedChange = "interrupted-change",
    /// The target of a leadership transfer is killed during the transfer.
    InterruptedTransfer = "interrupted-transfer",
    /// Applying an entry takes up to a few seconds.
    Work = "work",
    /// Some members start late.
    LateStart = "late-start",
    /// Nodes restart with the members of their first config.
    FirstMembers = "first-members",
    /// Heartbeats and election timeouts differ from the defaults.
    Timings = "timings",
    /// Clients disconnect before they get a response.
    LeavingClients = "leaving-clients",
    /// Clients send every kind of write.
    AllWrites = "all-writes",
    /// The chain forks an upstream network that is slow and fails at times.
    Fork = "fork",
    /// Clients create, call and destroy contracts, and often revert the chain.
    Contracts = "contracts",
    /// The chain runs the Amsterdam hardfork, with its system contracts and access lists.
    Amsterdam = "amsterdam",
    /// Clients mine hundreds of blocks at once.
    LongMine = "long-mine",
    /// A minority is down while progress is checked.
    MinorityDown = "minority-down",
    /// All messages from the leader are delayed while progress is checked.
    LateLeader = "late-leader",
    /// A member's disk is replaced with an older copy.
    OldCopy = "old-copy",
    /// The disks of a majority are replaced with older copies. The others must not continue with their newer entries.
    OldMajority = "old-majority",
    /// Clients must get a response as soon as their node has applied the write.
    AnsweredInTime = "answered-in-time",
}

/// The conditions of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conditions {
    /// The conditions that a seed may draw.
    possible: BTreeSet<Condition>,
    /// The conditions that every run has. Faults among them replace the random ones.
    certain: BTreeSet<Condition>,
}

impl Default for Conditions {
    fn default() -> Self {
        Self {
            possible: Condition::ALL.iter().copied().collect(),
            certain: BTreeSet::new(),
        }
    }
}

impl Conditions {
    /// Returns whether a run may have the condition.
    pub fn has(&self, condition: Condition) -> bool {
        self.possible.contains(&condition)
    }

    /// Returns whether every run has the condition.
    pub fn is_certain(&self, condition: Condition) -> bool {
        self.certain.contains(&condition)
    }
}

/// Formats the differences from the default: `-wipe,+kill` means all but `wipe`, with `kill` in every run. `none` means
/// no condition.
impl fmt::Display for Conditions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.possible.is_empty() {
            return f.write_str("none");
        }
        let mut separator = "";
        for condition in Condition::ALL {
            let sign = match (self.has(*condition), self.is_certain(*condition)) {
                (_, true) => "+",
                (false, false) => "-",
                (true, false) => continue,
            };
            write!(f, "{separator}{sign}{}", condition.name())?;
            separator = ",";
        }
        Ok(())
    }
}

/// Parses the same syntax; `none` removes all conditions so far, including the default ones.
impl FromStr for Conditions {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut conditions = Self::default();
        for item in text
            .split(',')
            .map(str::trim)
            .filter(|item| !item.is_empty())
        {
            if item == "none" {
                conditions.possible.clear();
                conditions.certain.clear();
                continue;
            }
            let name = item.trim_start_matches(['-', '+']);
            let found = Condition::ALL
                .iter()
                .find(|condition| condition.name() == name);
            let Some(found) = found else {
                let names: Vec<&str> = Condition::ALL
                    .iter()
                    .map(|condition| condition.name())
                    .collect();
                return Err(format!(
                    "unknown condition `{name}`; choose from {}",
                    names.join(", ")
                ));
            };
            if item.starts_with('-') {
                conditions.possible.remove(found);
                conditions.certain.remove(found);
                continue;
            }
            conditions.possible.insert(*found);
            if item.starts_with('+') {
                conditions.certain.insert(*found);
            }
        }
        Ok(conditions)
    }
}
