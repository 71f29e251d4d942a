//! Deterministic simulation testing: runs whole clusters on one thread, in virtual time, from a seed. Consensus, log,
//! chain and replica are the production code; network, disks and clocks are simulated. Random clients and faults act on
//! the cluster while invariants are checked.
//!
//! ```text
//!   plan (seed → steps) ─► scenario ─┬─► workload ─┬─► world ─► checks (applied entries, responses)
//!                                    └─► faults ───┘   (cluster, executor, network, disks)
//! ```
//!
//! *Invariants.* A run depends only on its [`Settings`]: equal settings give equal events, in the same order, at the
//! same virtual times ([`Report::digest`] covers all of them). Only sockets, files, clocks and tasks are replaced. The
//! checks are in `checks`; `world::cluster` also reports a node that stops without cause.
//!
//! RPC, encryption between peers and threads are not simulated. redb's batches are assumed to be atomic.
//!
//! Source: the simulation tests of `FoundationDB` and `TigerBeetle`; openraft's `AsyncRuntime`.

mod checks;
mod faults;
mod newest_blocks;
mod plan;
mod scenario;
mod shrink;
mod simulation;
mod view;
mod workload;
mod world;

pub use faults::{
    conditions::{Condition, Conditions},
    manual::ManualFault,
};
pub use shrink::shrink;
pub use simulation::{Simulation, run};

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::{self, Write as _},
    time::Duration,
};

/// The default number of steps in a run.
pub const STEPS: u64 = 60;

/// The settings that determine a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The seed for all randomness.
    pub seed: u64,
    /// The number of operations and faults in the plan.
    pub steps: u64,
    /// The steps that are executed; `None`: all.
    pub only: Option<BTreeSet<u64>>,
    /// The faults and circumstances that a run may have.
    pub conditions: Conditions,
    /// Additional manual faults, in any order.
    pub orders: Vec<ManualFault>,
    /// Whether the report has the last lines of the trace.
    pub keep_trace: bool,
}

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The settings of the run.
    pub settings: Settings,
    /// The number of members.
    pub nodes: u64,
    /// A digest of all events and their times.
    pub digest: u64,
    /// The number of events.
    pub events: u64,
    /// The duration in virtual time.
    pub simulated: Duration,
    /// The number of client operations, and of those that succeeded.
    pub operations: (u64, u64),
    /// The number of entries in the log.
    pub entries: u64,
    /// The number of snapshots that nodes received from peers.
    pub snapshots: u64,
    /// The number of faults by condition.
    pub faults: BTreeMap<&'static str, u64>,
    /// The first violated invariant.
    pub violation: Option<String>,
    /// The last lines of the trace, if they were kept.
    pub trace: Vec<String>,
}

impl Settings {
    /// Returns the settings for a seed, with the default conditions.
    pub fn new(seed: u64, steps: u64) -> Self {
        Self {
            seed,
            steps,
            only: None,
            conditions: Conditions::default(),
            orders: Vec::new(),
            keep_trace: false,
        }
    }

    /// Returns the command that reproduces the run.
    pub fn command(&self) -> String {
        let mut command = format!(
            "cargo run --release --bin simulator -- --seed {} --steps {}",
            self.seed, self.steps
        );
        if let Some(only) = &self.only {
            let list: Vec<String> = ranges(only);
            command += " --only ";
            command += &list.join(",");
        }
        if self.conditions != Conditions::default() {
            let _ = write!(command, " --conditions={}", self.conditions);
        }
        if !self.orders.is_empty() {
            let orders: Vec<String> = self.orders.iter().map(ManualFault::to_string).collect();
            let _ = write!(command, " --orders {}", orders.join(","));
        }
        command
    }
}

/// Parses a list of steps such as `1,4-7`.
///
/// # Errors
/// The text is not such a list.
pub fn parse_steps(text: &str) -> Result<BTreeSet<u64>, String> {
    let wrong = || format!("`{text}` is not a list of steps like `1,4-7`");
    let mut only = BTreeSet::new();
    for part in text.split(',') {
        let (start, end) = part.split_once('-').unwrap_or((part, part));
        let start: u64 = start.trim().parse().map_err(|_| wrong())?;
        let end: u64 = end.trim().parse().map_err(|_| wrong())?;
        if start == 0 || end < start || end - start > 1 << 20 {
            return Err(wrong());
        }
        only.extend(start..=end);
    }
    Ok(only)
}

/// Formats numbers as `1,4-7`.
fn ranges(numbers: &BTreeSet<u64>) -> Vec<String> {
    let mut list: Vec<(u64, u64)> = Vec::new();
    for number in numbers {
        match list.last_mut() {
            Some((_, end)) if *end + 1 == *number => *end = *number,
            _ => list.push((*number, *number)),
        }
    }
    let text = |(start, end): (u64, u64)| {
        if start == end {
            start.to_string()
        } else {
            format!("{start}-{end}")
        }
    };
    list.into_iter().map(text).collect()
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults: u64 = self.faults.values().sum();
        write!(
            f,
            "seed {}: {} nodes, {} of {} operations done, {} entries, {faults} faults, {} snapshots, {:.1} s, \
             digest {:016x}",
            self.settings.seed,
            self.nodes,
            self.operations.1,
            self.operations.0,
            self.entries,
            self.snapshots,
            self.simulated.as_secs_f64(),
            self.digest,
        )?;
        match &self.violation {
            Some(violation) => write!(
                f,
                "\n  violated: {violation}\n  repeat:   {}",
                self.settings.command()
            ),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
