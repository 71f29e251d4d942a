//! Determines at start-up whether a member's log and vote are new, complete or lost.
//!
//! The log must be read before openraft starts: openraft gives an empty log the application's position, after which a
//! lost log looks like a purged one.

use super::{
    identity::ClusterId,
    recovery_marker::RecoveryMarker,
    restored::{init_log_at, is_restored_entry, is_unused_backup, restored_vote},
};
use crate::{
    adapter::{cluster_in, decode_record},
    application::AppliedState,
    error::ConsensusError,
    type_config::{TypeConfig, Vote},
};
use openraft::{
    AsyncRuntime,
    storage::{RaftLogReader, RaftLogStorage},
};
use praline_types::{
    MemberId, Term,
    failpoint::{self, Failpoint},
};
use std::io;

/// The state of a member's log and vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PriorState {
    /// The member has never belonged to a cluster: it has no data, or a restored backup that was never used.
    New,
    /// The member agreed to start its cluster, and has neither voted nor followed a leader since.
    Unused,
    /// The vote and the log are complete.
    Complete,
    /// The vote and the end of the log are lost.
    Lost,
}

/// Returns whether entries are missing between the application's stored state and the log.
///
/// # Errors
/// The log cannot be read.
pub async fn has_gap_after_state<RT, L>(log: &mut L, stored: &AppliedState) -> io::Result<bool>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let purged = log.get_log_state().await?.last_purged_log_id;
    let has_gap =
        purged.map(|purged| purged.index) > stored.position.map(|position| position.index);
    Ok(has_gap && !failpoint::is_enabled(Failpoint::LostChainIgnored))
}

/// Returns whether the log belongs to a restored backup that the running cluster has superseded. If so, the
/// application's state and then the log must be removed before the member starts.
///
/// # Errors
/// The log cannot be read.
pub async fn is_superseded<RT, L>(log: &mut L, marker: &dyn RecoveryMarker) -> io::Result<bool>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let vote = log.get_log_reader().await.read_vote().await?;
    let last = log.get_log_state().await?.last_log_id;
    Ok(marker.is_set() && is_unused_backup(vote.as_ref(), last.as_ref()))
}

/// Recreates the log of a restored backup if it is lost; returns whether it did. Without the log, openraft would
/// mistake the backup's last entry for an entry of the running cluster.
///
/// # Errors
/// The log cannot be read or written.
pub async fn recreate_restored_log<RT, L>(log: &mut L, stored: &AppliedState) -> io::Result<bool>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let vote = log.get_log_reader().await.read_vote().await?;
    let last = log.get_log_state().await?.last_log_id;
    // Accept a restored vote: a crash may have interrupted an earlier attempt after it saved the vote.
    let has_voted = vote.is_some_and(|vote| vote.committed || vote.leader_id.node_id != 0);
    let Some(position) = stored.position.filter(|_| !has_voted && last.is_none()) else {
        return Ok(false);
    };
    let (applied, _) = decode_record(&stored.record).map_err(io::Error::other)?;
    if !applied.is_some_and(|applied| is_restored_entry(&applied)) {
        return Ok(false);
    }
    init_log_at(log, position).await?;
    Ok(true)
}

impl PriorState {
    /// Returns whether the member has taken part in its cluster.
    pub fn is_member(self) -> bool {
        matches!(self, Self::Complete | Self::Lost)
    }

    /// Reads the state of the log and the application. The call must precede the start of openraft.
    ///
    /// # Errors
    /// The log cannot be read.
    pub async fn read<RT, L>(
        log: &mut L,
        stored: &AppliedState,
        marker: &dyn RecoveryMarker,
    ) -> io::Result<Self>
    where
        RT: AsyncRuntime,
        L: RaftLogStorage<TypeConfig<RT>>,
    {
        let vote = log.get_log_reader().await.read_vote().await?;
        let state = log.get_log_state().await?;
        let has_voted = vote.is_some_and(|vote| vote.leader_id.term > 0 || vote.committed);
        let is_empty = state.last_log_id.is_none() && !has_voted;
        let is_unused = is_empty && vote.is_some() && stored.position.is_none();
        if marker.is_set() {
            return Ok(if is_unused { Self::New } else { Self::Lost });
        }
        let is_unused_backup = is_unused_backup(vote.as_ref(), state.last_log_id.as_ref());
        Ok(match stored.position {
            Some(_) if is_empty && !failpoint::is_enabled(Failpoint::LostLogTrusted) => Self::Lost,
            None if is_unused => Self::Unused,
            None if is_empty => Self::New,
            _ if is_unused_backup && !failpoint::is_enabled(Failpoint::BackupVotes) => Self::New,
            _ => Self::Complete,
        })
    }
}

/// Returns whether the application's state belongs to a different cluster than the member.
#[must_use]
pub fn is_mixed(cluster: Option<ClusterId>, stored: &AppliedState) -> bool {
    let in_chain = cluster_in(&stored.record);
    cluster.is_some() && in_chain.is_some() && in_chain != cluster
}

/// Truncates log entries that conflict with the application's state. A member applies committed entries before its own
/// log is durable, so after a crash the log may still have the entries that they replaced.
async fn remove_replaced_entries<RT, L>(log: &mut L, stored: &AppliedState) -> io::Result<()>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    if stored.position.is_none() {
        return Ok(());
    }
    let (applied, _) = decode_record(&stored.record).map_err(io::Error::other)?;
    let state = log.get_log_state().await?;
    let purged = state.last_purged_log_id;
    let (Some(applied), Some(last)) = (applied, state.last_log_id) else {
        return Ok(());
    };
    let mut reader = log.get_log_reader().await;
    let mut kept = purged;
    // Replaced entries may have a higher term. openraft compares terms first, and would miss the gap after them.
    for index in (purged.map_or(0, |purged| purged.index + 1)..=applied.index.min(last.index)).rev()
    {
        let entry = reader.try_get_log_entries(index..=index).await?.pop();
        let id = entry.map(|entry| entry.log_id);
        if id == Some(applied) {
            return Ok(());
        }
        if index < applied.index && id < Some(applied) {
            kept = id;
            break;
        }
    }
    let is_purged = purged.is_some_and(|purged| purged.index >= applied.index);
    if !is_purged && kept != Some(last) {
        log.truncate_after(kept).await?;
    }
    Ok(())
}

/// Determines the state, and stores what the next start needs.
pub(super) async fn determine<RT, L>(
    log: &mut L,
    stored: &AppliedState,
    marker: &dyn RecoveryMarker,
    cluster: Option<ClusterId>,
    (id, is_alone): (MemberId, bool),
) -> Result<PriorState, ConsensusError>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let failed = |error: io::Error| ConsensusError::Storage(error.to_string());
    if is_mixed(cluster, stored) {
        return Err(ConsensusError::Mixed);
    }
    remove_replaced_entries(log, stored).await.map_err(failed)?;
    let prior = PriorState::read(log, stored, marker)
        .await
        .map_err(failed)?;
    let is_empty = log
        .get_log_state()
        .await
        .map_err(failed)?
        .last_log_id
        .is_none();
    if prior == PriorState::New && is_empty {
        // This disk may replace a lost one. The marker is removed when the members agree to start a cluster.
        if !marker.is_set() && !failpoint::is_enabled(Failpoint::RecoveryNotMarked) {
            marker.set(true).map_err(failed)?;
        }
        // Save openraft's default vote. At a later start it proves that the empty log was not lost.
        let unused = Vote::new(0, id);
        log.save_vote(&unused).await.map_err(failed)?;
    }
    let (PriorState::Lost, Some(position)) = (prior, stored.position) else {
        return Ok(prior);
    };
    if is_alone {
        // With no other members, there is no vote to contradict and no newer entry to recover.
        tracing::warn!(
            index = position.index,
            "the log is missing: the only member continues at its last checkpoint"
        );
        log.save_vote(&restored_vote(position))
            .await
            .map_err(failed)?;
        marker.set(false).map_err(failed)?;
        return Ok(PriorState::Complete);
    }
    // Set the marker first: once openraft has started, the lost log looks like a purged one.
    if !failpoint::is_enabled(Failpoint::RecoveryNotMarked) {
        marker.set(true).map_err(failed)?;
    }
    Ok(prior)
}

/// Returns the latest term in which the member may have supported a leader.
pub(super) async fn supported_term<RT, L>(log: &mut L) -> Result<Term, ConsensusError>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let vote = log.get_log_reader().await.read_vote().await;
    let vote = vote.map_err(|error| ConsensusError::Storage(error.to_string()))?;
    Ok(vote.map_or(0, |vote| vote.leader_id.term))
}

#[cfg(test)]
mod tests;
