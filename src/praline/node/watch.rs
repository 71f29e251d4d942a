//! Monitors the conditions of a member: a majority of the members, a healthy log and archive, and its data directory.
//!
//! The output names missing members and the leader. Clients get an error at once if the majority has been unreachable
//! for the time limit of a request.

use super::dir::data_dir::LOCK_FILE;
use crate::telemetry::Printer;
use parking_lot::Mutex;
use praline_chain::archive::StoreError;
use praline_consensus::Consensus;
use praline_net::Tokio;
use praline_replica::{Replica, api::Backend as _};
use serde_json::json;
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// The interval between checks of the cluster. A change that has ended by the next check is not printed.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The interval between checks of the data directory.
const DIR_CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) type SharedReporter = Arc<Mutex<Reporter>>;

/// Watches the cluster around one member.
#[derive(Debug)]
pub(super) struct ClusterWatch {
    pub(super) consensus: Consensus<Tokio>,
    pub(super) replica: Replica,
    /// Whether the member has no peers, so that nothing changes once it leads.
    pub(super) is_alone: bool,
    /// The time limit of a request without a leader.
    pub(super) timeout: Duration,
    /// The remedy for members that do not run. A cluster with tabs gets `None` and no advice at
    /// all, because `praline browser` lacks the flags that the advice names.
    pub(super) remedy: Option<String>,
    /// The printer for changes.
    pub(super) printer: Option<Printer>,
    /// What the process has printed, if it runs all members.
    pub(super) shared_reporter: Option<SharedReporter>,
}

impl ClusterWatch {
    /// Watches until the consensus has stopped.
    pub(super) async fn run(self) {
        tokio::select! {
            _ = self.consensus.stopped() => {}
            () = self.watch() => {}
        }
    }

    async fn watch(&self) {
        let mut since = None;
        let reporter = self.shared_reporter.clone().unwrap_or_default();
        if self.shared_reporter.is_some() {
            reporter.lock().begin_with(self.check(None));
        }

        loop {
            let isolation = self.replica.peers().and_then(|peers| peers.isolation());
            let partition = isolation.filter(|isolation| isolation.is_partition);
            // In a partition the others may work, so its errors stay those that clients retry.
            let waiting = self.consensus.waiting().filter(|_| partition.is_none());
            let waiting = waiting.map(|waiting| match &self.remedy {
                Some(remedy) => format!("{waiting}{remedy}"),
                None => waiting.condition(),
            });
            if waiting.is_none() {
                since = None;
            } else if since.is_none() {
                since = Some(Instant::now());
            }
            let is_long = since.is_some_and(|since| since.elapsed() >= self.timeout);
            self.replica.set_outage(waiting.clone().filter(|_| is_long));
            let is_cut_off = partition.is_some();
            let waiting = waiting.or(partition.map(|partition| partition.reason));
            if let Some(printer) = &self.printer {
                let waiting = match waiting {
                    None => self.lost_votes().await,
                    waiting => waiting,
                };
                let seen = self.check(waiting);
                // Of the members of one process, the first one that is not cut off reports.
                let reports = self.shared_reporter.is_none()
                    || (!is_cut_off && seen.here.first() == Some(&self.replica.status().name));
                let lines = reports.then(|| reporter.lock().after(seen));
                for line in lines.unwrap_or_default() {
                    printer.text(&line);
                    printer.json(&json!({ "event": "cluster", "message": line }));
                }
            }
            if self.is_alone && since.is_none() && self.replica.status().leader.is_some() {
                return std::future::pending().await;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Describes a majority that runs, but cannot elect a leader.
    async fn lost_votes(&self) -> Option<String> {
        self.replica.status().blocked?;
        let lost = self.consensus.lost_votes().await;
        if lost.is_empty() {
            return None;
        }
        let condition = format!(
            "waiting for the lost log of {}: a member without its log votes only after it has \
             reached a majority that has theirs",
            lost.join(" and ")
        );
        if self.remedy.is_none() {
            return Some(condition);
        }
        Some(format!(
            "{condition}. Start the other members with their data. If it is lost, start this node \
             with `--reads local`, save the chain with `praline backup`, and make a new cluster \
             with `praline restore`"
        ))
    }

    fn check(&self, waiting: Option<String>) -> Observation {
        let status = self.replica.status();
        let leader = status
            .members
            .iter()
            .find(|peer| Some(peer.id) == status.leader);
        // A frozen member keeps its connections.
        let peers = self.replica.peers().map_or_default(|peers| peers.all());
        let is_silent = |id| peers.iter().any(|peer| peer.id == id && !peer.responds);
        let names = |reachable: bool| {
            let members = status.members.iter();
            members
                .filter(|peer| (peer.reachable && !is_silent(peer.id)) == reachable)
                .map(|peer| peer.member.name.clone())
                .collect()
        };
        Observation {
            waiting,
            leader: leader.map(|peer| peer.member.name.clone()),
            here: names(true),
            away: names(false),
        }
    }
}

/// The state of the cluster at one check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Observation {
    waiting: Option<String>,
    leader: Option<String>,
    here: BTreeSet<String>,
    away: BTreeSet<String>,
}

/// Tracks the state that was printed. A member that has never connected is not reported as lost.
#[derive(Debug, Default)]
pub(super) struct Reporter {
    last: Observation,
    waiting: Option<String>,
    leader: Option<String>,
    here: BTreeSet<String>,
    gone: BTreeSet<String>,
}

impl Reporter {
    /// Takes the first state as printed, because the banner already lists the members.
    fn begin_with(&mut self, seen: Observation) {
        if self.leader.is_none() {
            self.leader = seen.leader;
            self.here = seen.here;
        }
    }

    /// Returns lines about the changes since the last check.
    fn after(&mut self, seen: Observation) -> Vec<String> {
        if self.last != seen {
            self.last = seen;
            return Vec::new();
        }
        let mut lines = Vec::new();
        if self.waiting != seen.waiting {
            lines.push(
                seen.waiting
                    .as_deref()
                    .map_or_else(|| "All needed members run".to_owned(), first_upper),
            );
            self.waiting = seen.waiting;
        }
        let mut parts = Vec::new();
        for name in seen.away.intersection(&self.here) {
            parts.push(format!("{name} is gone"));
            self.gone.insert(name.clone());
        }
        for name in &seen.here {
            if self.gone.remove(name) {
                parts.push(format!("{name} is back"));
            }
        }
        // A node without a majority may not have noticed yet that its leader is gone.
        if seen.leader.is_some() && seen.leader != self.leader && self.waiting.is_none() {
            parts.extend(seen.leader.iter().map(|name| format!("{name} leads")));
            self.leader = seen.leader;
        }
        self.here = seen.here;
        if !parts.is_empty() {
            lines.push(parts.join("; "));
        }
        lines
    }
}

fn first_upper(message: &str) -> String {
    let (first, rest) = message.split_at(message.len().min(1));
    first.to_uppercase() + rest
}

/// Resolves with the reason when the log, the chain, the archive or the data directory cannot be used any more.
pub(super) fn watch_failures(
    consensus: Consensus<Tokio>,
    flush: oneshot::Receiver<StoreError>,
    dir: Option<&Path>,
) -> oneshot::Receiver<String> {
    let lock = dir.map(|dir| dir.join(LOCK_FILE));
    let (sender, receiver) = oneshot::channel();
    tokio::spawn(async move {
        let flush_failed = async {
            match flush.await {
                Ok(error) => error.to_string(),
                Err(_) => std::future::pending().await,
            }
        };
        let engine_failed = async {
            match consensus.stopped().await {
                Some(reason) => reason,
                None => std::future::pending().await,
            }
        };
        let reason = tokio::select! {
            reason = flush_failed => reason,
            reason = engine_failed => reason,
            () = removed(lock.clone()) => String::new(),
        };
        // A missing directory is the cause of all other errors.
        let dir = lock.filter(|lock| !lock.exists());
        let dir = dir.as_deref().and_then(Path::parent);
        let reason = dir.map_or(reason, |dir| {
            let dir = dir.display();
            format!("its data directory `{dir}` was removed; the next start creates a new chain")
        });
        // The node may be stopping already.
        let _ = sender.send(reason);
    });
    receiver
}

/// Resolves when the file has been removed.
async fn removed(file: Option<PathBuf>) {
    let Some(file) = file else {
        return std::future::pending().await;
    };
    while file.exists() {
        tokio::time::sleep(DIR_CHECK_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests;
