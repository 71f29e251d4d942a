//! Starts a member from a snapshot of the application, such as a restored backup, with a log that is empty up to it.
//!
//! The member looks like one that has purged its log up to a checkpoint. Later members therefore get a snapshot, never
//! a log without its beginning. All members of a restored cluster start like this, and elect a leader in the next term.
//!
//! *Invariant.* Member 0 does not exist, so a vote and a last entry of "member 0" mean that there has been no leader or
//! vote since the restore. The member may have voted before its disk was lost, so it probes its peers first (see
//! `bootstrap`).

use crate::type_config::{LeaderId, LogId, StoredMembership, TypeConfig, Vote};
use openraft::{AsyncRuntime, Membership, storage::RaftLogStorage};
use praline_types::{LogPosition, Member, MemberId};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// The placeholder leader of restored entries and votes.
const NO_LEADER: MemberId = 0;

/// Returns a position as openraft's log id. The leader of that time may not be a member of this cluster.
fn log_id(position: LogPosition) -> LogId {
    LogId {
        leader_id: LeaderId {
            term: position.term,
            node_id: NO_LEADER,
        },
        index: position.index,
    }
}

/// Returns the consensus metadata for a snapshot that ends at `position`. All `members` are voters.
pub fn restored_record(
    position: LogPosition,
    members: &BTreeMap<MemberId, Member>,
) -> io::Result<Vec<u8>> {
    let voters: BTreeSet<MemberId> = members.keys().copied().collect();
    let membership = Membership::new(vec![voters], members.clone()).map_err(io::Error::other)?;
    let id = log_id(position);
    let membership = StoredMembership::new(Some(id), membership);
    postcard::to_vec(&(Some(id), membership)).map_err(io::Error::other)
}

/// Returns the vote of a member whose snapshot ends at `position`.
pub(super) fn restored_vote(position: LogPosition) -> Vote {
    Vote {
        leader_id: log_id(position).leader_id,
        committed: false,
    }
}

/// Returns whether an entry belongs to a restored backup.
pub(crate) fn is_restored_entry(log_id: &LogId) -> bool {
    log_id.leader_id.node_id == NO_LEADER
}

/// Returns whether a vote was stored with a restored backup.
pub(super) fn is_unused_vote(vote: &Vote) -> bool {
    vote.leader_id.node_id == NO_LEADER && !vote.committed
}

/// Returns whether a log is restored, and its member has neither voted nor followed a leader since.
pub(super) fn is_unused_backup(vote: Option<&Vote>, last: Option<&LogId>) -> bool {
    vote.is_some_and(is_unused_vote) && last.is_some_and(is_restored_entry)
}

/// Initializes an empty log so that its first entry follows `position`.
pub async fn init_log_at<RT, L>(log: &mut L, position: LogPosition) -> io::Result<()>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    log.save_vote(&restored_vote(position)).await?;
    log.purge(log_id(position)).await
}
