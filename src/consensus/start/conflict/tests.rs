//! Tests of a leader whose log conflicts with the entries that a member has applied.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    Consensus, ConsensusConfig, ConsensusParts, Entry, EntryContent, LeaderId, MemoryLog,
    MemoryRecord, MemorySpool, MessageKind, NoMarker, PeerError, PeerService, Transport, Vote,
    Workers,
    network::message::{Request, Response, decode, encode},
    test_machine::List,
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt};
use openraft::{
    Membership,
    async_runtime::Oneshot,
    entry::RaftEntry,
    storage::{IOFlushed, RaftLogStorage},
};
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::{Member, MemberId, Payload};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

/// A transport without peers that captures the consensus service.
#[derive(Default)]
struct TestTransport(Mutex<Option<Arc<dyn PeerService>>>);

impl Transport for TestTransport {
    fn send(
        &self,
        to: MemberId,
        _kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        async move { Err(PeerError::Unreachable(to)) }.boxed()
    }
    fn reachable(&self, _id: MemberId) -> bool {
        false
    }
    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        if kind == MessageKind::Consensus && service.is_some() {
            *self.0.lock().unwrap() = service;
        }
    }
}

fn log_id(term: u64, node_id: MemberId, index: u64) -> LogId {
    LogId::new(LeaderId { term, node_id }, index)
}

fn entry(term: u64, index: u64) -> Entry {
    let payload = Payload(vec![u8::try_from(term).unwrap()].into());
    Entry::new(log_id(term, 2, index), EntryContent::Normal(payload))
}

/// Starts member 1 of two with the applied entries 1 and 2 of term 2.
async fn member(transport: &Arc<TestTransport>) -> (Consensus<Tokio>, List) {
    let members: BTreeMap<MemberId, Member> = (1..=2).map(|id| (id, Member::default())).collect();
    let voters: BTreeSet<MemberId> = members.keys().copied().collect();
    let membership = Membership::new(vec![voters], members.clone()).unwrap();
    let first = Entry::new(log_id(0, 0, 0), EntryContent::Membership(membership));
    let mut log = MemoryLog::new();
    let (sender, _) = <<Tokio as AsyncRuntime>::Oneshot as Oneshot>::channel();
    let callback = IOFlushed::<TypeConfig<Tokio>>::signal(sender);
    let entries = vec![first, entry(2, 1), entry(2, 2)];
    RaftLogStorage::<TypeConfig<Tokio>>::append(&mut log, entries, callback)
        .await
        .unwrap();
    let committed = Some(log_id(2, 2, 2));
    RaftLogStorage::<TypeConfig<Tokio>>::save_committed(&mut log, committed)
        .await
        .unwrap();
    let vote = Vote::new(2, 2);
    RaftLogStorage::<TypeConfig<Tokio>>::save_vote(&mut log, &vote)
        .await
        .unwrap();
    let list = List::default();
    let parts = ConsensusParts {
        config: ConsensusConfig::default(),
        id: 1,
        members,
        log,
        transport: transport.clone(),
        spool: Arc::new(MemorySpool),
        marker: Arc::new(NoMarker),
        cluster: Arc::new(MemoryRecord::default()),
        application: Box::new(list.clone()),
        workers: Workers::default(),
    };
    (Consensus::start(parts).await.unwrap(), list)
}

/// Sends entries of member 2, the leader of term 3, and returns the response.
async fn append(transport: &TestTransport, before: LogId, entries: Vec<Entry>) -> Response {
    let request = Request::Append(Append {
        vote: Vote::new_committed(3, 2),
        prev_log_id: Some(before),
        entries,
        leader_commit: None,
    });
    let service = transport.0.lock().unwrap().clone().unwrap();
    decode(&service.handle(2, encode(&request, 0)).await).unwrap()
}

#[tokio::test]
async fn a_member_stops_when_the_leader_has_another_entry_than_it_has_applied() {
    let transport = Arc::new(TestTransport::default());
    let (consensus, list) = member(&transport).await;
    assert_eq!(list.items(), [[2], [2]]);
    // Entry 1 differs. openraft would accept it and continue with entry 3.
    let entries = vec![entry(1, 1), entry(2, 2), entry(3, 3)];
    let response = append(&transport, log_id(0, 0, 0), entries).await;
    assert!(matches!(response, Response::Failed(_)));
    let reason = consensus.stopped().await.unwrap();
    assert!(
        reason.starts_with("entry 1 of this node's log was written in term 2 and applied, but the leader's was written in term 1"),
        "{reason}"
    );
}

#[tokio::test]
async fn a_member_accepts_a_repeated_append_of_applied_entries() {
    let transport = Arc::new(TestTransport::default());
    let (consensus, _) = member(&transport).await;
    let entries = vec![entry(2, 1), entry(2, 2), entry(3, 3)];
    let response = append(&transport, log_id(0, 0, 0), entries).await;
    assert!(matches!(response, Response::Append(Appended::Success)));
    assert_eq!(consensus.fatal(), None);
    consensus.shutdown().await;
}
