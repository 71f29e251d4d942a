//! Checks a cluster after all faults have ended. *Progress*: within [`PROGRESS_BOUND`] every node accepts a write.
//! *Convergence*: all nodes reach the same chain, in memory and in their archives.

use super::{archives, history::Reply};
use crate::{
    plan::{KEYS, Operation, SET_INTERVAL_MINING},
    world::{
        cluster::Cluster,
        executor::{self, Timer},
    },
};
use alloy::primitives::B256;
use praline_chain::history::History as _;
use praline_replica::api::Backend as _;
use praline_types::{LogPosition, MemberId};
use std::{fmt::Write as _, time::Duration};

/// The time in which every node must accept writes after all faults have ended.
pub(crate) const PROGRESS_BOUND: Duration = Duration::from_secs(20);
/// The timeout of one round of operations.
const ROUND: Duration = Duration::from_secs(4);
/// The interval between two checks of a condition.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Waits until a condition holds; returns whether it did in time.
pub(crate) async fn until(limit: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let deadline = executor::now() + limit;
    while !condition() {
        if executor::now() >= deadline {
            return false;
        }
        Timer::after(CHECK_INTERVAL).await;
    }
    true
}

/// Sends an operation to every node but those in `down`; returns whether all succeeded.
async fn all_succeed(cluster: &Cluster, down: &[MemberId], operation: Operation) -> bool {
    let ids = || cluster.ids().into_iter().filter(|id| !down.contains(id));
    let run = || ids().all(|id| cluster.process(id).is_some());
    if !until(ROUND, run).await {
        return false;
    }
    let operations: Vec<(MemberId, Option<u64>)> =
        ids().map(|id| (id, cluster.send(id, operation))).collect();
    let reply = |number: u64| {
        let index = usize::try_from(number).unwrap_or_default() - 1;
        let records = cluster.history.records();
        records.get(index).and_then(|record| record.reply.clone())
    };
    // A member may be removed meanwhile, and then need not respond.
    let is_removed = |id: MemberId| !cluster.ids().contains(&id);
    until(ROUND, || {
        operations.iter().all(|(id, number)| {
            is_removed(*id) || number.is_none_or(|number| reply(number).is_some())
        })
    })
    .await;
    operations.iter().all(|(id, number)| {
        let reply = number.and_then(&reply).map(|(_, reply)| reply);
        is_removed(*id) || matches!(reply, Some(Reply::Done(_) | Reply::Read { .. }))
    })
}

/// Checks that every node except those in `down` accepts a write in time. `when` names the event for the error message.
pub(crate) async fn progress(
    cluster: &Cluster,
    down: &[MemberId],
    when: &str,
) -> Result<(), String> {
    let deadline = executor::now() + PROGRESS_BOUND;
    while !all_succeed(cluster, down, Operation::Push(0)).await {
        if cluster.violation().is_some() {
            return Ok(());
        }
        if executor::now() >= deadline {
            return Err(format!(
                "no progress: {PROGRESS_BOUND:?} after {when} some node still accepts no write{}",
                roles(cluster)
            ));
        }
    }
    Ok(())
}

/// Checks that every node accepts writes and reads, and that all reach the same chain.
pub(crate) async fn check_healthy(cluster: &Cluster) -> Result<(), String> {
    cluster.reconcile().await;
    // Clear pending `Work` faults, which would otherwise delay the next entry.
    for id in cluster.ids() {
        cluster.with_node(id, |node| {
            node.hardware
                .work_ms
                .store(0, std::sync::atomic::Ordering::Relaxed);
        });
    }
    progress(cluster, &[], "the end of all faults").await?;
    if cluster.violation().is_some() {
        return Ok(());
    }
    for key in 0..KEYS {
        if !all_succeed(cluster, &[], Operation::Get(key)).await {
            return Err(format!(
                "a healthy cluster does not serve reads{}",
                roles(cluster)
            ));
        }
    }
    same_chain(cluster).await?;
    for id in cluster.ids() {
        inspect(cluster, id)?;
    }
    Ok(())
}

/// Waits until all nodes have the same chain.
pub(crate) async fn same_chain(cluster: &Cluster) -> Result<(), String> {
    let positions = || -> Vec<Option<(u64, B256)>> {
        let processes = cluster.ids().into_iter().map(|id| cluster.process(id));
        processes
            .map(|process| {
                let process = process?;
                let applied = process.consensus.applied_index()?;
                Some((applied, process.replica.local().position()))
            })
            .collect()
    };
    let deadline = executor::now() + PROGRESS_BOUND;
    loop {
        // Interval mining must stop first.
        let mines = cluster.leading().filter(|process| {
            let chain = process.replica.local();
            chain.settings().interval_mining_ms > 0
        });
        if let Some(process) = &mines {
            cluster.send(process.owner.node, Operation::Cheat(SET_INTERVAL_MINING, 0));
            Timer::after(CHECK_INTERVAL).await;
        }
        let rests = until(ROUND, || {
            let positions = positions();
            let first = positions.first();
            positions
                .iter()
                .all(|position| position.is_some() && Some(position) == first)
        });
        if rests.await && mines.is_none() {
            return Ok(());
        }
        if executor::now() >= deadline {
            return Err(format!(
                "the nodes do not reach the same chain: {:?}",
                positions()
            ));
        }
    }
}

/// Checks a node's chain and archive at the end.
fn inspect(cluster: &Cluster, id: MemberId) -> Result<(), String> {
    let Some(process) = cluster.process(id) else {
        return Ok(());
    };
    let chain = process.replica.local();
    let index = process.consensus.applied_index().unwrap_or_default();
    let term = cluster
        .invariants
        .log()
        .by_index
        .get(&index)
        .map(|entry| entry.term);
    let position = term.map(|term| LogPosition { term, index });
    cluster
        .invariants
        .check_position(process.owner, position, &chain, "at the end");
    let head = chain.head().header.number;
    // Blocks before the fork point exist only upstream.
    let first = chain.fork().map_or(0, |fork| fork.point().number);
    if cluster.common().kept_seconds.is_some() && chain.first_kept_block() > first {
        return Err(format!(
            "node {id} has pruned young blocks, up to {}",
            chain.first_kept_block()
        ));
    }
    for number in first.max(head.saturating_sub(255))..=head {
        let hash = process.replica.archive().block_hash(number);
        let hash =
            hash.map_err(|error| format!("node {id} cannot read block {number}: {error}"))?;
        // A dump that replaces pruned blocks leaves a gap.
        let is_gap = number < chain.first_kept_block() && hash.is_none();
        if hash != Some(chain.recent_hash(number)) && !is_gap {
            return Err(format!(
                "node {id} has block {number} with hash {hash:?} in its archive and {} in its chain",
                chain.recent_hash(number)
            ));
        }
    }
    archives::check(&process)
}

/// Describes the state of all nodes, for messages.
pub(crate) fn roles(cluster: &Cluster) -> String {
    let mut text = String::new();
    for id in cluster.ids() {
        let view = cluster.process(id).map(|process| {
            let status = process.consensus.status();
            (
                status.view,
                process.consensus.voters_by_config(),
                status.votes,
                status.applied_index,
                status.last_log_index,
            )
        });
        let _ = write!(text, "; node {id}: {view:?}");
    }
    text
}
