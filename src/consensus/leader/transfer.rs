//! Transfers the leadership to another voter.
//!
//! *Invariants.* The successor can vote and has the whole log before it starts an election. This member stays the
//! leader until another one is elected, so writes continue here if the transfer fails. (openraft's own transfer rejects
//! writes until there is a new term.)
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014), 3.10.

use crate::{
    handle::Consensus,
    membership::{Membership, MembershipError, changes::down},
    network::{
        message::{Request, Response, decode, encode},
        peers::MessageKind,
        wire::Handover,
    },
    type_config::{LogId, Vote},
};
use futures::future::join_all;
use openraft::{AsyncRuntime, async_runtime::WatchReceiver as _};
use praline_types::{
    MemberId, Role,
    failpoint::{self, Failpoint},
};
use std::{collections::BTreeSet, time::Duration};

/// How long writes are paused while the successor catches up.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_millis(300);

impl<RT: AsyncRuntime> Consensus<RT> {
    /// Transfers the leadership to the voter of that name, or to the one with the longest log. Returns the new leader.
    ///
    /// # Errors
    /// This node does not lead, no voter can take over, or none did in time.
    pub async fn transfer_leadership(&self, to: Option<&str>) -> Result<MemberId, MembershipError> {
        if self.leader().role != Role::Leader {
            return Err(self.not_leader());
        }
        let (membership, up) = (self.membership(), self.up());
        let to = match to {
            Some(name) => successor(&membership, &up, name)?,
            None => self.best_successor(&membership, &up).await?,
        };
        if to == self.id() {
            return Ok(to);
        }
        self.transfer_leadership_to(to).await
    }

    /// Transfers the leadership to `to` and returns the new leader. Writes are paused meanwhile, and resume here if the
    /// transfer fails.
    ///
    /// # Errors
    /// This node does not lead, or `to` did not take over in time.
    pub async fn transfer_leadership_to(&self, to: MemberId) -> Result<MemberId, MembershipError> {
        let view = self.leader();
        if view.role != Role::Leader {
            return Err(self.not_leader());
        }
        let membership = self.membership();
        if !membership.voters.contains(&to) {
            return Err(MembershipError::Learner(membership.name(to)));
        }
        let failed = || MembershipError::TransferFailed(membership.name(to));
        if failpoint::is_enabled(Failpoint::TransferRefusesWrites) {
            self.lease().revoke(view.term);
            let triggered = self.raft().trigger().transfer_leader(to).await;
            return triggered.map_or_else(|_| Err(failed()), |()| Ok(to));
        }
        if !self.wait_until_voting(to, SUCCESSOR_TIMEOUT).await {
            return Err(failed());
        }
        let (_paused, last) = self.proposals().pause().await;
        if !self.wait_matched(to, last, SUCCESSOR_TIMEOUT).await {
            return Err(failed());
        }
        let mut watch = self.watch_leader();
        // Revoke the lease first: in a transfer, followers grant votes although this leader's lease is valid.
        self.lease().revoke(view.term);
        if !self.request_election(to).await {
            if failpoint::is_enabled(Failpoint::TransferKeepsPause) {
                std::future::pending::<()>().await;
            }
            return Err(failed());
        }
        let new_leader = async {
            while let Some(now) = watch.changed().await {
                if now.term > view.term
                    && let Some(leader) = now.leader
                {
                    return Some(leader);
                }
            }
            None
        };
        match RT::timeout(self.read_timeout(), new_leader).await {
            Ok(Some(leader)) => Ok(leader),
            Ok(None) => Err(MembershipError::Stopped(self.stop_reason())),
            Err(_) => Err(failed()),
        }
    }

    /// Tells a voter to start an election (Raft's `TimeoutNow`); returns whether it accepted.
    async fn request_election(&self, to: MemberId) -> bool {
        let (vote, matched) = self.vote_and_match(to);
        let request = Handover {
            from: vote,
            to,
            last_log_id: matched,
        };
        let request = encode(&Request::TransferLeader(request), 64);
        let response = self.transport().send(to, MessageKind::Consensus, request);
        match RT::timeout(self.read_timeout(), response).await {
            Ok(Ok(response)) => matches!(
                decode::<Response>(&response),
                Ok(Response::TransferLeader(Ok(())))
            ),
            _ => false,
        }
    }

    /// Returns this leader's vote, and the last entry that is known to be replicated on a member.
    fn vote_and_match(&self, id: MemberId) -> (Vote, Option<LogId>) {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let all = metrics.replication.as_ref();
        let matched = all.and_then(|all| all.get(&id).copied().flatten());
        (metrics.vote, matched)
    }

    /// Returns the voter with the longest log among those that are reachable and can vote.
    async fn best_successor(
        &self,
        membership: &Membership,
        up: &BTreeSet<MemberId>,
    ) -> Result<MemberId, MembershipError> {
        let others = || membership.voters.iter().filter(|id| **id != self.id());
        if others().next().is_none() {
            return Err(MembershipError::LastVoter(membership.name(self.id())));
        }
        let asked = others().filter(|id| up.contains(id)).map(async |id| {
            let votes = self.wait_until_voting(*id, SUCCESSOR_TIMEOUT).await;
            votes.then_some(*id)
        });
        join_all(asked)
            .await
            .into_iter()
            .flatten()
            .max_by_key(|id| self.matched(*id))
            .ok_or_else(|| MembershipError::NoSuccessor(membership.names(others())))
    }
}

fn successor(
    membership: &Membership,
    up: &BTreeSet<MemberId>,
    name: &str,
) -> Result<MemberId, MembershipError> {
    let id = membership.named(name)?;
    if !membership.voters.contains(&id) {
        return Err(MembershipError::Learner(name.to_owned()));
    }
    if !up.contains(&id) {
        return Err(down(membership, id));
    }
    Ok(id)
}
