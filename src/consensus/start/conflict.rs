//! Detects a leader whose log differs from the entries that this member has applied.
//!
//! openraft relies on Leader Completeness: it assumes that the leader has every entry up to the commit index
//! (`has_log_id`). A majority that lost its disks, or an older copy of a disk, breaks this property. The member would
//! then append after entries that the leader never had. So the leader's log ids are compared here.

use super::restored::is_restored_entry;
use crate::{
    adapter::StateMachine,
    failure::Failure,
    network::wire::{Append, Appended},
    progress::Progress,
    type_config::{LogId, TypeConfig},
};
use openraft::{AsyncRuntime, Raft, async_runtime::WatchReceiver};
use praline_types::failpoint::{self, Failpoint};

/// The leader has another entry at an applied index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "entry {} of this node's log was written in term {} and applied, but the leader's was written in term {}: a \
     majority has lost acknowledged writes, or this data directory is of another cluster. Keep the directory, which \
     may hold what the others lack. Start the node again with an empty one, and it gets the chain of the others",
    .here.index, .here.leader_id.term, .leader.leader_id.term
)]
pub(crate) struct Conflict {
    here: LogId,
    leader: LogId,
}

/// Returns the log ids in an append whose indexes this member has already applied. The last applied id is left out:
/// nearly every append has it, and it needs no check, even if openraft's metrics lag.
pub(crate) fn applied_entries<RT: AsyncRuntime>(
    raft: &Raft<TypeConfig<RT>, StateMachine>,
    progress: &Progress,
    append: &Append,
) -> Vec<LogId> {
    let Some(applied) = progress.applied() else {
        return Vec::new();
    };
    let metrics = raft.metrics();
    let last = metrics.borrow_watched().last_applied;
    let named = append.entries.iter().map(|entry| entry.log_id);
    let named = append.prev_log_id.into_iter().chain(named);
    named
        .take_while(|id| id.index <= applied)
        .filter(|id| Some(*id) != last)
        .collect()
}

/// Returns the first of the leader's entries that differs from this member's. Purged entries are not compared.
pub(crate) async fn find<RT: AsyncRuntime>(
    raft: &Raft<TypeConfig<RT>, StateMachine>,
    entries: Vec<LogId>,
    response: &Appended,
) -> Option<Conflict> {
    // A stale leader (`HigherVote`) may have entries that were never committed, which is no conflict.
    if entries.is_empty()
        || failpoint::is_enabled(Failpoint::DivergedHistoryAccepted)
        || matches!(response, Appended::HigherVote(_))
    {
        return None;
    }
    let compare = move |state: &openraft::RaftState<TypeConfig<RT>>| {
        entries.into_iter().find_map(|leader| {
            let here = state.log_ids.get(leader.index)?;
            (!is_same(&here, &leader)).then_some(Conflict { here, leader })
        })
    };
    raft.with_raft_state(compare).await.ok().flatten()
}

/// Returns whether two log ids name the same entry. A restored log's first id has no leader (see `restored`).
fn is_same(one: &LogId, other: &LogId) -> bool {
    let same_leader =
        one.leader_id == other.leader_id || is_restored_entry(one) || is_restored_entry(other);
    one.index == other.index && one.leader_id.term == other.leader_id.term && same_leader
}

/// Stops the member and logs the reason for the operator.
pub(crate) fn stop<RT: AsyncRuntime>(
    raft: &Raft<TypeConfig<RT>, StateMachine>,
    (failure, progress): (&Failure, &Progress),
    reason: String,
) {
    tracing::error!("{reason}");
    failure.set(reason);
    progress.end();
    let raft = raft.clone();
    // Shut down in a task, because openraft may be waiting for the caller.
    drop(RT::spawn(async move {
        if let Err(error) = raft.shutdown().await {
            tracing::warn!(%error, "consensus shutdown failed");
        }
    }));
}

#[cfg(test)]
mod tests;
