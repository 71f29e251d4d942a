//! Describes to the operator why a member's cluster is not available yet.

use parking_lot::Mutex;
use std::{fmt, sync::Arc};

/// The condition that a member waits for. The text names the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waiting {
    /// All initial members must run to start a new cluster.
    Members {
        /// The names of the members that do not respond.
        missing: Vec<String>,
    },
    /// A member that lost its log must reach enough others before it votes.
    Voters {
        /// The voters that do not respond, or have lost their logs too.
        missing: Vec<String>,
        /// How many of them are needed.
        needed: usize,
        /// Whether all of them respond, but have lost their logs too.
        are_empty: bool,
    },
    /// A majority must be reachable.
    Majority {
        /// The voters that are not reachable.
        missing: Vec<String>,
        /// How many of them are needed.
        needed: usize,
        /// Whether the member has had a leader since its start, and so knows today's members.
        has_had_leader: bool,
    },
    /// Some members run a version that can only be upgraded with a full stop.
    Upgrade {
        /// Their names.
        outdated: Vec<String>,
    },
}

impl Waiting {
    /// Describes the condition without the remedy.
    pub fn condition(&self) -> String {
        match self {
            Self::Members { missing } => format!(
                "waiting for {}: a new cluster starts when all its members run",
                list(missing)
            ),
            Self::Voters {
                missing,
                needed,
                are_empty: true,
            } => format!(
                "waiting for the log of {}: this node and they have lost theirs",
                some(missing, *needed)
            ),
            Self::Voters {
                missing,
                needed,
                are_empty: false,
            } => format!(
                "waiting for {}: this node has lost its log and must reach them before it votes",
                some(missing, *needed)
            ),
            Self::Majority {
                missing, needed, ..
            } => format!(
                "waiting for {}: a majority of the members must run",
                some(missing, *needed)
            ),
            Self::Upgrade { outdated } => format!(
                "{} {} Praline 0.6.0 or earlier",
                list(outdated),
                if outdated.len() == 1 { "runs" } else { "run" }
            ),
        }
    }

    /// Returns the text that follows the condition.
    fn remedy(&self) -> &'static str {
        match self {
            Self::Members { .. } => " (`--bootstrap-majority` starts it without the missing ones)",
            Self::Voters {
                are_empty: true, ..
            } => {
                ". Start them with their data directories. If those are gone, start a node that has \
                 the chain with `--reads local`, save it with `praline backup`, and make a new \
                 cluster with `praline restore`"
            }
            Self::Voters { .. } => {
                ". If one of them has another address now, write a new config for this node with \
                 `praline member config`"
            }
            Self::Majority {
                has_had_leader: true,
                ..
            } => "",
            Self::Majority { .. } => {
                ". If others were added while this node was off, write a new config for it with \
                 `praline member config`"
            }
            Self::Upgrade { .. } => ": stop all members, replace the binary, and start them again",
        }
    }
}

impl fmt::Display for Waiting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.condition(), self.remedy())
    }
}

/// Formats "2 of node1, node2 and node3", or all names.
fn some(names: &[String], needed: usize) -> String {
    if needed < names.len() {
        format!("{needed} of {}", list(names))
    } else {
        list(names)
    }
}

/// Formats "node1, node2 and node3".
fn list(names: &[String]) -> String {
    match names.split_last() {
        Some((last, first)) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        Some((last, _)) => last.clone(),
        None => "the other members".to_owned(),
    }
}

/// The condition that a member waits for at the moment. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitingFor(Arc<Mutex<Option<Waiting>>>);

impl WaitingFor {
    pub(crate) fn get(&self) -> Option<Waiting> {
        let waiting = self.0.lock();
        waiting.clone()
    }

    pub(super) fn set(&self, waiting: Option<Waiting>) {
        *self.0.lock() = waiting;
    }
}

#[cfg(test)]
mod tests;
