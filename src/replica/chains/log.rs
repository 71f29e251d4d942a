//! The log of a named chain: the cluster's log, in which the chain's entries and requests carry its number.

use crate::{
    log::{LogStatus, PeerFailure, ReplicatedLog},
    message::{self, Request},
    shared::Shared,
};
use alloy::primitives::{B256, Bytes, keccak256};
use futures::future::{BoxFuture, FutureExt as _, ready};
use praline_chain::{Rejection, archive::NestedStore, command::Envelope};
use praline_consensus::{LeaderView, MemberChange, MembershipError, Progress, ProposeError};
use praline_types::{LogIndex, LogPosition, MemberId, Payload};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The log of a named chain. Its indexes count the chain's own entries.
#[derive(Debug)]
pub(super) struct ChainLog {
    pub(super) number: u64,
    pub(super) name: String,
    pub(super) cluster: Arc<dyn ReplicatedLog>,
    /// The last applied entry of the cluster's log.
    pub(super) main: Progress,
    pub(super) own: Arc<Shared>,
    /// The chain's store with its limit, if it has one.
    pub(super) room: Option<(Arc<NestedStore>, u64)>,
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
        match &self.room {
            Some((store, limit)) if store.bytes() >= *limit => {
                Err(Rejection::InvalidValue(format!(
                    "the chain `{}` holds {} bytes, and the limit is {limit} (`cluster.chain_bytes_max`); revert, reset or delete it",
                    self.name,
                    store.bytes()
                )))
            }
            _ => Ok(()),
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

    /// Two chains may have one genesis block, and their instance ids must differ.
    fn cluster_id(&self) -> Option<B256> {
        Some(keccak256(
            [&self.cluster.cluster_id()?[..], &self.number.to_be_bytes()].concat(),
        ))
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
