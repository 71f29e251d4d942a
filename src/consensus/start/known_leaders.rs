//! Determines the newest leader that a member without its log may have followed, from the responses of its peers.

use super::restored::is_unused_vote;
use crate::{
    network::message::Probe,
    type_config::{LeaderId, Vote},
};
use praline_types::{
    MemberId, PublicKey,
    failpoint::{self, Failpoint},
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the peer with the latest membership.
///
/// An unused backup has its config's membership at the backup's last index, so it counts only if no peer has had a
/// leader. Terms are compared before indexes, because a partitioned leader may have a higher index of an older term.
pub(super) fn with_latest_membership(peers: &[(MemberId, Probe)]) -> Option<&Probe> {
    let peers = peers.iter().map(|(_, peer)| peer);
    peers.max_by_key(|peer| {
        (
            peer.led(),
            peer.membership_leader,
            peer.status.membership_at,
        )
    })
}

/// Returns the peers under their ids in the latest membership. A member that was removed and added again has a new id,
/// which the config may lack. `keys` maps the probed ids to their public keys.
pub(super) fn renumbered(
    peers: &[(MemberId, Probe)],
    keys: &BTreeMap<MemberId, PublicKey>,
) -> Vec<(MemberId, Probe)> {
    let latest = with_latest_membership(peers);
    let members = latest.map(|peer| &peer.details.members);
    let current = |asked: MemberId| {
        let (key, mut members) = (keys.get(&asked)?, members?.iter());
        let found = members.find(|(_, member)| member.public_key == *key)?;
        Some(*found.0)
    };
    let peers = peers.iter();
    peers
        .map(|(asked, peer)| (current(*asked).unwrap_or(*asked), peer.clone()))
        .collect()
}

/// Returns the leader or candidate that a member has voted for. The vote of an unused backup has a term of the original
/// cluster, and counts as term 0.
fn leader_of(vote: &Vote) -> LeaderId {
    if is_unused_vote(vote) {
        return Vote::new(0, vote.leader_id.node_id).leader_id;
    }
    vote.leader_id
}

/// Returns the newest leader that a member may have voted for; `None` if too few peers have responded. In joint
/// consensus, half of each voter set must respond, because a partitioned leader may have begun the change alone.
pub(super) fn newest_leader(peers: &[(MemberId, Probe)]) -> Option<LeaderId> {
    let status = || peers.iter().map(|(peer, probe)| (peer, &probe.status));
    let latest = with_latest_membership(peers)?;
    if latest.status.voters.is_empty() {
        // No peer has a membership in its log.
        return None;
    }
    // A recovering peer has lost its vote, so it does not count.
    let have_votes = |voters: &BTreeSet<MemberId>| {
        // Count voters, not responses: a member may have responded under two ids.
        let has_vote =
            |voter: &&MemberId| status().any(|(peer, status)| peer == *voter && status.votes);
        voters.iter().filter(has_vote).count()
    };
    // Half of the voters, rounded up, intersect every majority. So one of them has the next membership, if there is
    // one. This member may be a voter in it, even if the first responses do not list it.
    let mut own = latest.voter_sets().into_iter();
    let is_enough = own.all(|set| have_votes(set) >= set.len().div_ceil(2));
    if !is_enough && !failpoint::is_enabled(Failpoint::FollowsAfterDataLoss) {
        return None;
    }
    // Ignore non-voters: a removed member may have voted for itself in a term that no leader will reach.
    let is_voter = |peer: &MemberId| latest.voter_sets().iter().any(|set| set.contains(peer));
    let votes = status().filter(|(peer, _)| is_voter(peer));
    votes.map(|(_, status)| leader_of(&status.vote)).max()
}

#[cfg(test)]
mod tests;
