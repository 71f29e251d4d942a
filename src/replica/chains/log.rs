//! The log of a named chain: the cluster's log, in which the chain's entries and requests carry its number.

use super::set::ChainSet;
use crate::{
    log::{LogStatus, PeerFailure, ReplicatedLog},
    message::{self, Request},
    shared::Shared,
};
use alloy::primitives::{B256, Bytes, keccak256};
use futures::future::{BoxFuture, FutureExt as _, ready};
use praline_chain::{
    Rejection,
    archive::NestedStore,
    command::{Action, Command, Envelope, Extension, Write},
};
use praline_consensus::{LeaderView, MemberChange, MembershipError, Progress, ProposeError};
use praline_types::{LogIndex, LogPosition, MemberId, Payload, task::block_in_place};
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

/// The least room above its limit that a full fork has for the values that its readers fetch.
const FACTS_RESERVE_MIN: u64 = 64 << 20;

/// The log of a named chain. Its indexes count the chain's own entries.
#[derive(Debug)]
pub(super) struct ChainLog {
    pub(super) number: u64,
    pub(super) name: String,
    pub(super) cluster: Arc<dyn ReplicatedLog>,
    /// The last applied entry of the cluster's log.
    pub(super) main: Progress,
    pub(super) own: Arc<Shared>,
    pub(super) store: Arc<NestedStore>,
    pub(super) set: Weak<ChainSet>,
}

impl ChainLog {
    /// Refuses to grow beyond the chain's own limit, or the budgets of all chains. What readers fetch may use reserves.
    fn check_size(&self, is_for_reader: bool) -> Result<(), Rejection> {
        let Some(set) = self
            .set
            .upgrade()
            .filter(|_| self.own.policy.is_on_demand())
        else {
            return Ok(());
        };
        let check = || {
            self.check_own_size(is_for_reader)?;
            set.check_growth(&self.own, (!is_for_reader).then_some(self.number))
        };
        check().or_else(|refusal| {
            // Unflushed data counts with more than its stored size, and a revert frees nothing before its flush.
            let chain = set
                .peek(self.number)
                .filter(|_| !self.own.archive.is_flushed())
                .ok_or(refusal)?;
            // The member's next flush reports an error.
            drop(block_in_place(|| chain.flush()));
            check()
        })
    }

    fn check_own_size(&self, is_for_reader: bool) -> Result<(), Rejection> {
        let limit = self.own.policy.in_force().chains.bytes_max;
        let reserve = if is_for_reader {
            limit.max(FACTS_RESERVE_MIN)
        } else {
            0
        };
        if self.store.bytes() < limit.saturating_add(reserve) {
            return Ok(());
        }
        Err(Rejection::InvalidValue(format!(
            "the chain `{}` holds {} bytes, and the limit is {limit} (`cluster.chain_bytes_max`); revert, reset or delete it",
            self.name,
            self.store.bytes()
        )))
    }
}

/// Returns what a named chain takes for its cluster's id. Two chains may have one genesis block, and their instance ids
/// must differ.
pub(crate) fn cluster_id_of(cluster: B256, number: u64) -> B256 {
    keccak256([&cluster[..], &number.to_be_bytes()].concat())
}

fn own_index(own: &Shared) -> LogIndex {
    own.applied.applied().unwrap_or_default()
}

impl ReplicatedLog for ChainLog {
    fn id(&self) -> MemberId {
        self.cluster.id()
    }

    fn propose(&self, payload: Payload) -> BoxFuture<'static, Result<LogPosition, ProposeError>> {
        if self.own.outage().is_some() {
            return ready(Err(ProposeError::NotLeader { leader: None })).boxed();
        }
        self.cluster
            .propose(Payload(Envelope::of_named(self.number, &payload.0).into()))
    }

    fn check_room(&self) -> Result<(), Rejection> {
        self.check_size(false)
    }

    fn check_room_for(&self, command: &Command) -> Result<(), Rejection> {
        match command.action {
            // A fork and a refresh replace the history. Filters and settings add none.
            Action::Write(Write::Fork { .. })
            | Action::Extension(
                Extension::Refresh(_)
                | Extension::RefreshOnward(_)
                | Extension::Notice(_)
                | Extension::Policy(_),
            ) => Ok(()),
            Action::Write(Write::Facts(_)) => self.check_size(true),
            _ => self.check_room(),
        }
    }

    fn read_index(&self) -> BoxFuture<'static, Result<LogIndex, ProposeError>> {
        let (asked, main, own) = (
            self.cluster.read_index(),
            self.main.clone(),
            Arc::clone(&self.own),
        );
        Box::pin(async move {
            main.wait(asked.await?)
                .await
                .map_err(|stopped| ProposeError::Stopped(stopped.to_string()))?;
            Ok(own_index(&own))
        })
    }

    fn read_index_by_lease(&self) -> Option<LogIndex> {
        let index = self.cluster.read_index_by_lease()?;
        (self.main.applied() >= Some(index)).then(|| own_index(&self.own))
    }

    fn quorum_is_fresh(&self, age: Duration) -> bool {
        self.cluster.quorum_is_fresh(age)
    }

    fn leader_is_silent(&self, age: Duration) -> bool {
        self.cluster.leader_is_silent(age)
    }

    fn election_timeout(&self) -> Duration {
        self.cluster.election_timeout()
    }

    fn waiting(&self) -> Option<String> {
        self.cluster.waiting()
    }

    fn status(&self) -> LogStatus {
        let index = own_index(&self.own);
        LogStatus {
            committed: index,
            applied: index,
            matched: BTreeMap::new(),
            ..self.cluster.status()
        }
    }

    fn cluster_id(&self) -> Option<B256> {
        Some(cluster_id_of(self.cluster.cluster_id()?, self.number))
    }

    fn view(&self) -> LeaderView {
        self.cluster.view()
    }

    fn changed(&self) -> BoxFuture<'static, ()> {
        self.cluster.changed()
    }

    fn stop(&self, reason: String) {
        self.cluster
            .stop(format!("the chain `{}`: {reason}", self.name));
    }

    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerFailure>> {
        // Encoding to memory cannot fail, and the peer would refuse an empty message.
        let request = message::encode(&Request::Chain(self.number, request)).unwrap_or_default();
        self.cluster.call(to, request, timeout)
    }

    fn change_members(
        &self,
        change: MemberChange,
        again: bool,
    ) -> BoxFuture<'static, Result<MemberId, MembershipError>> {
        self.cluster.change_members(change, again)
    }

    fn members_before(&self, protocol: u32) -> BoxFuture<'static, Vec<MemberId>> {
        self.cluster.members_before(protocol)
    }

    fn reachable(&self, member: MemberId) -> bool {
        self.cluster.reachable(member)
    }

    fn is_stopped(&self, member: MemberId) -> bool {
        self.cluster.is_stopped(member)
    }
}
