//! Forwards changes of the members to the leader.
//!
//! *Invariant.* After a lost response, a change is requested again with `again`, so that the leader does not refuse it
//! for having taken effect.

pub(crate) mod follow;

use super::{
    api::Unfinished,
    environment::Environment,
    log::ReplicatedLog,
    message::{self, Request, Response},
};
use futures::future::{Either, select};
use praline_consensus::{MemberChange, Membership, MembershipError};
use praline_types::MemberId;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The pause before the next attempt if nothing changes.
const RETRY_MS: u64 = 20;
/// The timeout of a request to the leader. A learner may have to receive the whole log before its promotion.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(40);

/// Sends changes of the members to the leader.
#[derive(Clone, Debug)]
pub(super) struct Members {
    pub(super) log: Arc<dyn ReplicatedLog>,
    pub(super) environment: Arc<dyn Environment>,
    /// The time limit for finding a leader.
    pub(super) timeout_ms: u64,
    /// The members of this node's config, until the log has some.
    pub(super) configured: Membership,
}

impl Members {
    /// Changes the members or the leader.
    pub(super) async fn change(&self, change: MemberChange) -> Result<MemberId, MembershipError> {
        if self.configured.members.len() == 1 && self.membership().members.len() <= 1 {
            return Err(MembershipError::Alone);
        }
        let deadline = self.environment.monotonic_ms() + self.timeout_ms;
        let (mut again, mut hint) = (false, None);
        loop {
            let changed = self.log.changed();
            let error = match self.request_change(&change, again, hint).await {
                Ok(id) => return Ok(id),
                Err(error) => error,
            };
            hint = None;
            match &error {
                MembershipError::NotLeader { leader } => hint = *leader,
                MembershipError::Uncertain => again = true,
                MembershipError::Busy => {}
                _ => return Err(error),
            }
            if self.environment.monotonic_ms() >= deadline {
                return Err(self.out_of_time(&change, again, error));
            }
            let pause = self.environment.sleep(Duration::from_millis(RETRY_MS));
            select(changed, pause).await;
        }
    }

    async fn request_change(
        &self,
        change: &MemberChange,
        again: bool,
        hint: Option<MemberId>,
    ) -> Result<MemberId, MembershipError> {
        let view = self.log.view();
        if view.leads() {
            return self.log.change_members(change.clone(), again).await;
        }
        let leader = view.leader.or(hint).filter(|id| *id != self.log.id());
        let no_leader = MembershipError::NotLeader { leader: None };
        let leader = leader.ok_or(no_leader.clone())?;
        let request = Request::ChangeMembers {
            change: change.clone(),
            again,
        };
        let request = message::encode(&request).map_err(|_| no_leader.clone())?;
        let call = self.log.call(leader, request, RESPONSE_TIMEOUT);
        let lost = Box::pin(self.wait_leader_lost(leader, view.term));
        match select(call, lost).await {
            Either::Left((Ok(response), _)) => match message::decode(&response) {
                Ok(Response::ChangeMembers(result)) => result,
                _ => Err(no_leader),
            },
            Either::Left((Err(failure), _)) if !failure.may_have_happened => Err(no_leader),
            // A leader that transfers its leadership still responds, so the outcome must be checked.
            Either::Left((Err(_), _)) | Either::Right(_) => Err(MembershipError::Uncertain),
        }
    }

    /// Waits until another leader has taken over and the old one has not responded for a while.
    async fn wait_leader_lost(&self, leader: MemberId, term: praline_types::Term) {
        loop {
            let changed = self.log.changed();
            let view = self.log.view();
            if view.leader.is_some_and(|id| id != leader) || view.term > term + 1 {
                break;
            }
            changed.await;
        }
        self.environment.sleep(Duration::from_millis(500)).await;
    }

    fn out_of_time(
        &self,
        change: &MemberChange,
        again: bool,
        error: MembershipError,
    ) -> MembershipError {
        match error {
            MembershipError::NotLeader { .. } if again => MembershipError::Uncertain,
            MembershipError::NotLeader { .. } => self.membership().no_majority(change, &self.up()),
            error => error,
        }
    }

    /// Returns the members in the log, or in the config if the log has none.
    pub(super) fn membership(&self) -> Membership {
        let membership = self.log.status().membership;
        if membership.members.is_empty() {
            return self.configured.clone();
        }
        membership
    }

    /// Returns the name of a member, for messages.
    pub(super) fn name(&self, id: MemberId) -> String {
        self.membership().name(id)
    }

    /// Returns the error detail for a known leader that has not confirmed its leadership in time.
    pub(super) fn unconfirmed(
        &self,
        leader: Option<MemberId>,
        waited_ms: u64,
    ) -> Option<Unfinished> {
        let leader = self.name(leader?);
        Some(Unfinished::Confirmation { leader, waited_ms })
    }

    fn up(&self) -> BTreeSet<MemberId> {
        let members = self.membership().members.into_keys();
        members.filter(|id| self.log.reachable(*id)).collect()
    }
}
