//! `praline status`: requests the state of every member, so that the table also shows disagreement.

use super::{
    CliError,
    client::{self, CallError},
    flags::{ConfigFlag, StatusFlags},
    start,
};
use crate::{
    api::{ClusterApiClient as _, Member, Status},
    config::{Config, Settings},
    telemetry::{Format, Printer, Target, bytes_text},
};
use futures::future::join_all;
use jsonrpsee::{core::client::ClientT as _, rpc_params};
use praline_rpc::UNAUTHORIZED;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// Why a cluster does not work.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum StatusError {
    #[error(
        "no node responds at {0}; if the cluster has other ports, choose a node with `--url http://HOST:PORT`"
    )]
    Unreachable(String),
    #[error(
        "the node runs, but refuses to tell its status; check that it is a Praline node, and use a token that is not limited to some chains"
    )]
    Refused,
    #[error("{up} of {all} nodes respond and {quorum} are needed: start more of them")]
    NoQuorum {
        up: usize,
        all: usize,
        quorum: usize,
    },
    #[error("the nodes do not agree on a leader; try again, then check the nodes' output")]
    NoLeader,
}

fn votes(member: &Member) -> bool {
    member.role.as_deref() != Some(LEARNER)
}

/// A cluster that makes no progress for this long has finished starting, or has failed to.
const START_LIMIT: Duration = Duration::from_secs(2);
/// The upper bound of the wait for a starting cluster.
const START_LIMIT_MAX: Duration = Duration::from_secs(15);
/// The pause between two checks.
const START_PAUSE: Duration = Duration::from_millis(50);
/// The role of a read replica, which counts in no majority.
const LEARNER: &str = "learner";

/// A node and its response.
#[derive(Debug)]
pub(super) struct Row {
    name: String,
    url: String,
    pub(super) response: Result<Status, String>,
    /// The node responds, but not to this client.
    pub(super) refuses: bool,
}

impl Row {
    /// Returns whether the node may not know its role yet: a new voter is a learner until it hears from the leader.
    fn is_joining(&self) -> bool {
        let response = self.response.as_ref();
        response
            .is_ok_and(|status| status.role.as_deref() == Some(LEARNER) && status.leader.is_none())
    }
}

/// Returns the name and the URL of each member in the config.
pub(super) fn configured_members(flag: &ConfigFlag) -> Result<Vec<(String, String)>, CliError> {
    let config = Config::find(flag.path.as_deref(), &Settings::default())?;
    let members = config
        .members
        .into_iter()
        .map(|configured| configured.member);
    Ok(members
        .map(|member| (member.name, format!("http://{}", member.rpc_address)))
        .collect())
}

/// Returns the URLs of the cluster's present members, or those of the config if none responds.
pub(super) async fn member_urls(flag: &ConfigFlag) -> Result<Vec<String>, CliError> {
    let members = configured_members(flag)?.into_iter();
    let mut rows = join_all(members.map(|(name, url)| request_status(name, url))).await;
    follow(&mut rows).await;
    Ok(rows.into_iter().map(|row| row.url).collect())
}

pub(super) fn run(flags: &StatusFlags, printer: &Printer) -> Result<(), CliError> {
    let targets: Vec<(String, String)> = if flags.urls.is_empty() {
        configured_members(&flags.config)?
    } else {
        flags
            .urls
            .iter()
            .map(|url| (url.clone(), url.trim_end_matches('/').to_owned()))
            .collect()
    };
    start::block_on(async move {
        let mut wait = StartWait::new(Instant::now());
        let (rows, verdict) = loop {
            let requests = targets
                .iter()
                .map(|(name, url)| request_status(name.clone(), url.clone()));
            let mut rows = join_all(requests).await;
            if flags.urls.is_empty() {
                follow(&mut rows).await;
            }
            let verdict = check_agreement(&rows);
            let mut has_started = verdict.is_ok() && !rows.iter().any(Row::is_joining);
            if let [(_, url)] = &targets[..] {
                add_others(&mut rows, url).await;
                has_started &= !lacks_connected_member(&rows);
            }

            if has_started || wait.is_over(Progress::of(&rows), Instant::now()) {
                break (rows, verdict);
            }
            tokio::time::sleep(START_PAUSE).await;
        };
        let text = match printer.format() {
            Format::Json => as_json(&rows).to_string(),
            Format::Text | Format::Quiet => table(&rows),
        };
        printer.print(Target::Stdout, text);
        verdict
    })
}

/// Returns whether a member is connected to another one but has given no status. A starting member
/// takes part in the election before it serves requests.
fn lacks_connected_member(rows: &[Row]) -> bool {
    let has_no_status = |name: &str| {
        rows.iter()
            .any(|row| row.name == name && row.response.is_err())
    };
    rows.iter()
        .filter_map(|row| row.response.as_ref().ok())
        .flat_map(|status| &status.members)
        .any(|member| member.reachable && has_no_status(&member.name))
}

/// The progress of a starting cluster: the nodes that respond, with their roles and terms.
#[derive(Debug, PartialEq, Eq)]
struct Progress(Vec<(String, Option<String>, u64)>);

impl Progress {
    fn of(rows: &[Row]) -> Self {
        let responses = rows.iter().filter_map(|row| row.response.as_ref().ok());
        let nodes = responses.map(|status| (status.node.clone(), status.role.clone(), status.term));
        Self(nodes.collect())
    }
}

/// Waits for a cluster as long as its nodes start.
#[derive(Debug)]
struct StartWait {
    last_seen: Progress,
    end: Instant,
    last_end: Instant,
}

impl StartWait {
    fn new(now: Instant) -> Self {
        Self {
            last_seen: Progress(Vec::new()),
            end: now + START_LIMIT,
            last_end: now + START_LIMIT_MAX,
        }
    }

    /// Returns whether the wait has timed out. Progress extends the deadline.
    fn is_over(&mut self, seen: Progress, now: Instant) -> bool {
        if seen != self.last_seen {
            self.last_seen = seen;
            self.end = self.last_end.min(now + START_LIMIT);
        }
        now >= self.end
    }
}

pub(super) async fn request_status(name: String, url: String) -> Row {
    let response = client::ask(&url, client::QUICK, async |node| node.status().await).await;
    let refuses = matches!(
        response,
        Err(CallError::Rpc {
            code: UNAUTHORIZED | jsonrpsee::types::error::METHOD_NOT_FOUND_CODE,
            ..
        } | CallError::Refused {
            status: 401 | 403,
            ..
        })
    );
    let response = response.map_err(|error| error.to_string());
    let name = response.as_ref().map_or(name, |status| status.node.clone());
    // A node that `--url` names has the URL as its name, too.
    let [name, url] = [name, url].map(|text| praline_chain::secrets::hide(&text));
    Row {
        name,
        url,
        response,
        refuses,
    }
}

/// Adds the other members as the node at a URL reaches them. Behind a proxy that may be another node than before.
async fn add_others(rows: &mut Vec<Row>, url: &str) {
    #[derive(serde::Deserialize)]
    struct Reached {
        node: String,
        status: Option<Status>,
    }
    let all = async |node: &client::Node| {
        node.request::<Vec<Reached>, _>("cluster_statuses", rpc_params![])
            .await
    };
    let Some(first) = rows.first().filter(|row| {
        row.response
            .as_ref()
            .is_ok_and(|status| status.members.len() > 1)
    }) else {
        return;
    };
    let (name, shown) = (first.name.clone(), first.url.clone());
    let all = client::ask(url, client::LONG, all)
        .await
        .unwrap_or_default();
    let asked = all.first().map_or_default(|own| own.node.clone());
    rows.extend(
        all.into_iter()
            .filter(|member| member.node != name)
            .map(|member| Row {
                name: member.node,
                url: shown.clone(),
                refuses: false,
                response: member.status.ok_or_else(|| {
                    format!("{asked} gets no status from it, so it is down or cut off")
                }),
            }),
    );
}

/// Replaces the members of the config with those of the cluster.
async fn follow(rows: &mut Vec<Row>) {
    let responses = rows.iter().filter_map(|row| row.response.as_ref().ok());
    let Some(newest) = responses.max_by_key(|status| (status.term, status.commit_index)) else {
        return;
    };
    let members = newest.members.clone();
    rows.retain(|row| row.response.is_ok() || members.iter().any(|member| member.name == row.name));
    let is_new = |member: &&Member| {
        !member.rpc_address.ends_with(":0") && rows.iter().all(|row| row.name != member.name)
    };
    let new = members.iter().filter(is_new).map(|member| {
        request_status(
            member.name.clone(),
            format!("http://{}", member.rpc_address),
        )
    });
    let new = join_all(new).await;
    rows.extend(new);
}

/// Checks that a majority responds and agrees on one leader in the newest term.
fn check_agreement(rows: &[Row]) -> Result<(), StatusError> {
    let up: Vec<&Status> = rows
        .iter()
        .filter_map(|row| row.response.as_ref().ok())
        .collect();
    if up.is_empty() && rows.iter().any(|row| row.refuses) {
        return Err(StatusError::Refused);
    }
    if up.is_empty() {
        let urls: Vec<&str> = rows.iter().map(|row| row.url.as_str()).collect();
        return Err(StatusError::Unreachable(urls.join(", ")));
    }
    // Before the first election, every member is a learner.
    let has_voters = up.iter().any(|status| {
        let has_voter = status.members.iter().any(votes);
        status.leader.is_some() || status.term > 0 && has_voter
    });
    let learners = rows.iter().filter(|_| has_voters).filter(|row| {
        let response = row.response.as_ref();
        let own = response.is_ok_and(|status| status.role.as_deref() == Some(LEARNER));
        let is_learner = |member: &Member| member.name == row.name && !votes(member);
        own || up
            .iter()
            .any(|status| status.members.iter().any(is_learner))
    });
    let voters = rows.len() - learners.count();
    if voters == 0 {
        // Only read replicas were asked.
        let has_leader = up.iter().all(|status| status.leader.is_some());
        return has_leader.then_some(()).ok_or(StatusError::NoLeader);
    }
    let up: Vec<&Status> = up
        .into_iter()
        .filter(|status| !has_voters || status.role.as_deref() != Some(LEARNER))
        .collect();
    // The membership that the nodes report is more reliable than the number of URLs.
    let all = up
        .iter()
        .map(|status| {
            let members = status.members.iter();
            members
                .filter(|member| !has_voters || votes(member))
                .count()
        })
        .max()
        .unwrap_or(0)
        .max(voters);
    // A new cluster starts with all its members.
    let quorum = if has_voters {
        praline_types::majority(all)
    } else {
        all
    };
    if up.len() < quorum && up.len() < voters || up.is_empty() {
        return Err(StatusError::NoQuorum {
            up: up.len(),
            all,
            quorum,
        });
    }
    let mut votes: BTreeMap<(u64, &str), usize> = BTreeMap::new();
    for status in &up {
        if let Some(leader) = &status.leader {
            *votes.entry((status.term, leader)).or_default() += 1;
        }
    }
    let needed = quorum.min(up.len());
    // After a restart, followers name their former leader until the next election.
    let has_resigned = |leader: &str| {
        up.iter()
            .any(|status| status.node == leader && status.leader.as_deref() != Some(leader))
    };
    match votes.last_key_value() {
        Some(((_, leader), votes)) if *votes >= needed && !has_resigned(leader) => Ok(()),
        _ => Err(StatusError::NoLeader),
    }
}

const TITLES: [&str; 11] = [
    "NODE",
    "ROLE",
    "HEAD",
    "HASH",
    "LAG",
    "PEERS",
    "DISK",
    "FREE",
    "FIRST",
    "BRANCHES",
    "SNAPSHOTS",
];

fn table(rows: &[Row]) -> String {
    let newest = newest_commit(rows);
    let mut cells: Vec<[String; TITLES.len()]> = vec![TITLES.map(str::to_owned)];
    let mut notes = Vec::from_iter(leader_text(rows));
    for row in rows {
        match &row.response {
            Ok(status) => {
                cells.push(line(row, status, newest));
                notes.extend(
                    status
                        .chains
                        .map(|chains| format!("{}: {}", row.name, chains_text(&chains))),
                );
                if status.disk.is_some_and(|disk| disk.is_low) {
                    notes.push(format!("{} is low on disk space", row.name));
                }
                let reason = status
                    .reason
                    .iter()
                    .filter(|_| status.isolated || status.leader.is_none());
                for note in reason.chain(&status.warnings) {
                    // All members name a wrong clock.
                    if !notes.iter().any(|known| known.ends_with(note)) {
                        notes.push(format!("{}: {note}", row.name));
                    }
                }
            }
            Err(reason) => {
                let mut line = TITLES.map(|_| "-".to_owned());
                line[0].clone_from(&row.name);
                let state = if row.refuses { "refuses" } else { "down" };
                state.clone_into(&mut line[1]);
                cells.push(line);
                let is_shared = rows.iter().filter(|other| other.url == row.url).count() > 1;
                let place = if is_shared { "through" } else { "at" };
                notes.push(format!("{} {place} {}: {reason}", row.name, row.url));
            }
        }
    }
    let responses = rows.iter().filter_map(|row| row.response.as_ref().ok());
    if let Some(newest) = responses.max_by_key(|status| status.applied_index) {
        let baseline = newest.baseline.as_ref().map(super::baseline::describe);
        notes.extend(baseline.map(|text| format!("baseline: {text}")));
        notes.extend(newest.history.iter().map(history_text));
    }
    let mut lines = vec![super::table::aligned(&cells)];
    if !notes.is_empty() {
        lines.push(String::new());
        lines.append(&mut notes);
    }
    lines.join("\n")
}

/// Names the leader of the newest term, with its URL.
fn leader_text(rows: &[Row]) -> Option<String> {
    let responses = rows
        .iter()
        .filter_map(|row| Some((row, row.response.as_ref().ok()?)));
    let (row, status) = responses
        .filter(|(_, status)| status.leader.as_ref() == Some(&status.node))
        .max_by_key(|(_, status)| status.term)?;
    // The members that were reached through another one have its URL.
    let is_relayed = rows.iter().find(|other| other.url == row.url)?.name != row.name;
    let url = if is_relayed {
        let member = status
            .members
            .iter()
            .find(|member| member.name == row.name)?;
        format!("http://{}", member.rpc_address)
    } else {
        row.url.clone()
    };
    Some(format!("{} leads, at {url}", row.name))
}

fn line(row: &Row, status: &Status, newest: u64) -> [String; TITLES.len()] {
    let others = status
        .members
        .iter()
        .filter(|member| member.name != status.node);
    let reachable = others.clone().filter(|member| member.reachable).count();
    let size = |bytes: Option<u64>| bytes.map_or_else(|| "-".to_owned(), bytes_text);
    let count =
        |count: Option<u64>| count.map_or_else(|| "-".to_owned(), |count| count.to_string());
    [
        row.name.clone(),
        status.role.clone().unwrap_or_else(|| "-".to_owned()),
        status.head.number.to_string(),
        status.head.hash.to_string().chars().take(10).collect(),
        newest.saturating_sub(status.applied_index).to_string(),
        format!("{reachable}/{}", others.count()),
        size(status.disk.map(|disk| disk.used_bytes)),
        size(status.disk.and_then(|disk| disk.free_bytes)),
        count(status.first_block),
        count(status.branches),
        count(status.snapshots),
    ]
}

fn history_text(window: &crate::api::HistoryWindow) -> String {
    let unit = if window.keeps.ends_with(|last: char| last.is_ascii_digit()) {
        " blocks"
    } else {
        ""
    };
    let part = match window.setting.as_str() {
        "storage.prune_history" => "the states of ",
        "storage.transaction_block_keeper" => "the transactions of ",
        _ => "",
    };
    let source = match &window.set_by[..] {
        [] => "an earlier config or flag".to_owned(),
        names => names.join(", "),
    };
    format!(
        "history: `{}` keeps {part}{}{unit}, set by {source}",
        window.setting, window.keeps
    )
}

fn chains_text(chains: &crate::api::ChainTotals) -> String {
    let [memory, memory_max, disk, disk_max] = [
        chains.memory_bytes,
        chains.memory_bytes_max,
        chains.disk_bytes,
        chains.disk_bytes_max,
    ]
    .map(bytes_text);
    format!(
        "named chains {} ({} awake), memory {memory} of {memory_max}, disk {disk} of {disk_max}, requests {}, gas {}, upstream calls {}",
        chains.count, chains.awake, chains.requests, chains.gas_used, chains.upstream_calls
    )
}

/// Returns the highest commit index of all nodes.
fn newest_commit(rows: &[Row]) -> u64 {
    rows.iter()
        .filter_map(|row| row.response.as_ref().ok())
        .map(|status| status.commit_index.max(status.applied_index))
        .max()
        .unwrap_or(0)
}

fn as_json(rows: &[Row]) -> Value {
    let newest = newest_commit(rows);
    rows.iter()
        .map(|row| match &row.response {
            Ok(status) => json!({
                "node": row.name, "url": row.url, "up": true, "role": status.role,
                "term": status.term, "leader": status.leader,
                "commitIndex": status.commit_index, "appliedIndex": status.applied_index,
                "head": { "number": status.head.number, "hash": status.head.hash },
                "lag": newest.saturating_sub(status.applied_index),
                "reachable": status.members.iter()
                    .filter(|member| member.reachable && member.name != status.node)
                    .map(|member| &member.name).collect::<Vec<_>>(),
                "disk": status.disk, "firstBlock": status.first_block,
                "branches": status.branches, "snapshots": status.snapshots,
                "isolated": status.isolated, "warnings": status.warnings, "chains": status.chains,
                "history": status.history, "baseline": status.baseline,
            }),
            Err(reason) => {
                json!({ "node": row.name, "url": row.url, "up": false, "reason": reason })
            }
        })
        .collect()
}

#[cfg(test)]
mod tests;
