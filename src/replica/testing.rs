//! Simulates a cluster of replicas without Raft: the log is a list in memory.
#![allow(clippy::unwrap_used)]
#![cfg_attr(not(test), allow(dead_code))] // the fuzz targets need some of it

use crate::{
    Applier, MemberParts, MemberSettings, Prepared, Replica,
    api::ChainEvent,
    environment::Environment,
    log::{LogStatus, PeerFailure, ReplicatedLog},
    message::{self, Request},
    prepare,
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt};
use praline_chain::{
    archive::{Archive, MemoryStore},
    command::{Answer, Body, Entry, Envelope, Outcome},
    session::SESSIONS_MAX,
    spec::ChainSpec,
    testing::{NOW_MS, entry},
};
use praline_consensus::{Application, LeaderView, Membership, ProposeError};
use praline_types::{LogIndex, LogPosition, Member, MemberId, Payload, PublicKey, RequestId, Role};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{
        Arc, Mutex, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// An environment with real tasks and timers, a fixed wall clock and numbered request ids.
#[derive(Debug)]
pub struct TestEnvironment {
    start: Instant,
    requests: AtomicU64,
    node: MemberId,
}

impl TestEnvironment {
    /// Makes the environment of a node.
    pub fn new(node: MemberId) -> Self {
        Self {
            start: Instant::now(),
            requests: AtomicU64::default(),
            node,
        }
    }
}

impl Environment for TestEnvironment {
    fn now_ms(&self) -> u64 {
        NOW_MS
    }
    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap()
    }
    fn request_id(&self) -> RequestId {
        let mut id = [0; 16];
        id[..8].copy_from_slice(&self.node.to_be_bytes());
        id[8..].copy_from_slice(&self.requests.fetch_add(1, Ordering::Relaxed).to_be_bytes());
        RequestId(id)
    }
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        tokio::time::sleep(duration).boxed()
    }
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }
}

/// The state that the nodes share.
struct Hub {
    leader: watch::Sender<(Option<MemberId>, u64)>,
    entries: Mutex<Vec<(LogPosition, Payload)>>,
    appliers: Mutex<BTreeMap<MemberId, (Applier, usize)>>,
    replicas: OnceLock<BTreeMap<MemberId, Replica>>,
    /// The fault of the next entry.
    fault: Mutex<Option<Fault>>,
    /// Whether requests to peers fail before they are sent.
    disconnected: AtomicBool,
    /// The nodes that apply no entries.
    halted: Mutex<BTreeSet<MemberId>>,
    membership: Mutex<Membership>,
    /// The members that run an older version, and its protocol.
    old: Mutex<(Vec<MemberId>, u32)>,
    /// The number of requests for the read index that are held; `None`: all are served.
    held: watch::Sender<Option<usize>>,
    /// The read indexes of the leader's next leases.
    leases: Mutex<VecDeque<LogIndex>>,
    /// Whether no majority confirms the leader.
    isolated: AtomicBool,
    /// Why a node has stopped.
    stopped: watch::Sender<Option<String>>,
}

/// A fault of the log.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// The entry is lost, and node `.0` becomes the leader.
    Lose(MemberId),
    /// The entry is committed without a response, and node `.0` becomes the leader.
    CommitAndMove(MemberId),
    /// Like `CommitAndMove`, and so many requests follow that the entry's outcome is dropped.
    CommitAndForget(MemberId),
    /// The entry is never committed.
    Stall,
    /// Another entry precedes the next one that completes a request.
    Overtake,
    /// The next entry that completes a request is refused: the leadership is lost, before the node's view shows it.
    Depose,
    /// The entry is committed; afterwards no majority confirms the leader.
    CommitAndIsolate,
    /// The proposing task panics.
    Panic,
}

#[derive(Clone, derive_more::Debug)]
#[debug("FakeLog({})", id)]
struct FakeLog {
    id: MemberId,
    hub: Weak<Hub>,
}

impl Hub {
    fn append(&self, payload: Payload, term: u64) -> LogPosition {
        let mut entries = self.entries.lock().unwrap();
        let position = LogPosition {
            term,
            index: entries.len() as u64 + 1,
        };
        entries.push((position, payload));
        let halted = self.halted.lock().unwrap();
        let mut appliers = self.appliers.lock().unwrap();
        let running = appliers.iter_mut().filter(|(id, _)| !halted.contains(id));
        for (_, (applier, done)) in running {
            while let Some((at, payload)) = entries.get(*done) {
                applier.apply(*at, Arc::default(), Some(payload)).unwrap();
                *done += 1;
            }
        }
        position
    }

    /// Appends an entry that the producer has not proposed, with the outcomes of `requests` requests.
    fn overtake(&self, term: u64, requests: usize) {
        let chain = self.appliers.lock().unwrap()[&1].0.chain();
        let note = Body::KvPut {
            key: "other".to_owned(),
            value: "1".to_owned(),
        };
        let (mut entry, _) = entry(&chain, note);
        entry
            .answers
            .extend((0..requests as u128).map(|number| Answer {
                request: RequestId((u128::MAX - number).to_be_bytes()),
                outcome: Some(Outcome::Done),
                complete: true,
            }));
        self.append(Payload(entry.encode().unwrap().into()), term);
    }

    fn move_leader(&self, to: Option<MemberId>) {
        self.leader.send_modify(|(leader, term)| {
            *leader = to;
            *term += 1;
        });
    }
}

impl FakeLog {
    fn hub(&self) -> Arc<Hub> {
        self.hub.upgrade().unwrap()
    }
}

impl ReplicatedLog for FakeLog {
    fn id(&self) -> MemberId {
        self.id
    }

    fn propose(&self, payload: Payload) -> BoxFuture<'static, Result<LogPosition, ProposeError>> {
        let hub = self.hub();
        let (leader, term) = *hub.leader.borrow();
        let result = if leader == Some(self.id) {
            let completes = || {
                let entry = Envelope::decode(&payload.0).unwrap().entry;
                entry.answers.iter().any(|answer| answer.complete)
            };
            let due = |fault: &mut Fault| {
                !matches!(fault, Fault::Overtake | Fault::Depose) || completes()
            };
            let fault = hub.fault.lock().unwrap().take_if(due);
            match fault {
                None => Ok(hub.append(payload, term)),
                Some(Fault::Overtake) => {
                    hub.overtake(term, 0);
                    Ok(hub.append(payload, term))
                }
                Some(Fault::Lose(to)) => {
                    hub.move_leader(Some(to));
                    Err(ProposeError::Unknown { leader: Some(to) })
                }
                Some(fault @ (Fault::CommitAndMove(to) | Fault::CommitAndForget(to))) => {
                    hub.append(payload, term);
                    if matches!(fault, Fault::CommitAndForget(_)) {
                        hub.overtake(term, SESSIONS_MAX);
                    }
                    hub.move_leader(Some(to));
                    Err(ProposeError::Unknown { leader: Some(to) })
                }
                Some(Fault::Stall) => return futures::future::pending().boxed(),
                Some(Fault::Depose) => Err(ProposeError::NotLeader { leader: None }),
                Some(Fault::CommitAndIsolate) => {
                    hub.isolated.store(true, Ordering::Relaxed);
                    Ok(hub.append(payload, term))
                }
                Some(Fault::Panic) => panic!("an injected fault"),
            }
        } else {
            Err(ProposeError::NotLeader { leader })
        };
        async move { result }.boxed()
    }

    fn read_index_by_lease(&self) -> Option<LogIndex> {
        let hub = self.hub();
        let leads = hub.leader.borrow().0 == Some(self.id);
        leads.then(|| hub.leases.lock().unwrap().pop_front())?
    }

    fn read_index(&self) -> BoxFuture<'static, Result<LogIndex, ProposeError>> {
        let hub = self.hub();
        let (leader, _) = *hub.leader.borrow();
        let result = if hub.isolated.load(Ordering::Relaxed) {
            Err(ProposeError::NoQuorum)
        } else if leader == Some(self.id) {
            Ok(hub.entries.lock().unwrap().len() as u64)
        } else {
            Err(ProposeError::NotLeader { leader })
        };
        async move { result }.boxed()
    }

    fn quorum_is_fresh(&self, _age: Duration) -> bool {
        !self.hub().isolated.load(Ordering::Relaxed)
    }

    fn stop(&self, reason: String) {
        self.hub().stopped.send_replace(Some(reason));
    }

    fn status(&self) -> LogStatus {
        let view = self.view();
        let applied = self.hub().entries.lock().unwrap().len() as u64;
        LogStatus {
            view,
            votes: true,
            committed: applied,
            applied,
            matched: BTreeMap::new(),
            membership: self.hub().membership.lock().unwrap().clone(),
        }
    }

    fn view(&self) -> LeaderView {
        let (leader, term) = *self.hub().leader.borrow();
        let role = if leader == Some(self.id) {
            Role::Leader
        } else {
            Role::Follower
        };
        LeaderView { role, leader, term }
    }

    fn changed(&self) -> BoxFuture<'static, ()> {
        let mut watch = self.hub().leader.subscribe();
        async move {
            let _ = watch.changed().await;
        }
        .boxed()
    }

    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        _timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerFailure>> {
        let hub = self.hub();
        let replicas = hub
            .replicas
            .get()
            .filter(|_| !hub.disconnected.load(Ordering::Relaxed));
        let Some(replicas) = replicas else {
            let failure = PeerFailure {
                to,
                may_have_happened: false,
                reason: "there is no connection".to_owned(),
            };
            return async { Err(failure) }.boxed();
        };
        let is_held = self.hub().held.borrow().is_some();
        if is_held && matches!(message::decode(&request), Ok(Request::ReadIndex)) {
            let held = &self.hub().held;
            held.send_modify(|held| *held = held.map(|count| count + 1));
            return futures::future::pending().boxed();
        }
        let response = replicas[&to].serve_peer(request);
        async move { Ok(response.await) }.boxed()
    }

    fn members_before(&self, protocol: u32) -> BoxFuture<'static, Vec<MemberId>> {
        let (mut old, theirs) = self.hub().old.lock().unwrap().clone();
        old.retain(|_| theirs < protocol);
        async move { old }.boxed()
    }

    fn reachable(&self, _member: MemberId) -> bool {
        // Until all members have started, a request for a pulse fails and marks its member as down.
        let hub = self.hub.upgrade();
        hub.is_some_and(|hub| hub.replicas.get().is_some())
    }
}

/// Three replicas. Node 1 is the first leader.
#[allow(missing_debug_implementations)]
pub struct TestCluster {
    hub: Arc<Hub>,
    /// The events of all members.
    pub events: Arc<Mutex<Vec<(MemberId, ChainEvent)>>>,
}

impl TestCluster {
    /// Starts three members.
    pub fn new(spec: &Arc<ChainSpec>, timeout_ms: u64) -> Self {
        Self::with_sink(spec, timeout_ms, |_, _| {})
    }

    /// Starts three members; `sink` receives the events of each node at once.
    pub fn with_sink(
        spec: &Arc<ChainSpec>,
        timeout_ms: u64,
        sink: impl Fn(MemberId, &ChainEvent) + Clone + Send + Sync + 'static,
    ) -> Self {
        Self::configured(spec, timeout_ms, sink, |_, _| {})
    }

    /// Starts three members with changed settings or parts.
    pub fn configured(
        spec: &Arc<ChainSpec>,
        timeout_ms: u64,
        sink: impl Fn(MemberId, &ChainEvent) + Clone + Send + Sync + 'static,
        change: impl Fn(&mut MemberSettings, &mut MemberParts),
    ) -> Self {
        let hub = Arc::new(Hub {
            leader: watch::Sender::new((Some(1), 1)),
            entries: Mutex::default(),
            appliers: Mutex::default(),
            replicas: OnceLock::new(),
            fault: Mutex::default(),
            disconnected: AtomicBool::new(false),
            halted: Mutex::default(),
            membership: Mutex::default(),
            old: Mutex::default(),
            held: watch::Sender::new(None),
            leases: Mutex::default(),
            isolated: AtomicBool::new(false),
            stopped: watch::Sender::new(None),
        });
        let events: Arc<Mutex<Vec<(MemberId, ChainEvent)>>> = Arc::default();
        let members: BTreeMap<MemberId, Member> = (1..=3).map(|id| (id, member(id))).collect();
        let mut replicas = BTreeMap::new();
        for id in 1..=3 {
            let archive = Arc::new(Archive::new(Arc::new(MemoryStore::default())));
            let seen = events.clone();
            let sink = sink.clone();
            let sink = Box::new(move |event| {
                sink(id, &event);
                seen.lock().unwrap().push((id, event));
            });
            let prepared: Prepared = prepare(spec.clone(), archive, sink).unwrap();
            hub.appliers
                .lock()
                .unwrap()
                .insert(id, (prepared.applier(), 0));
            let mut settings = MemberSettings {
                timeout_ms,
                ..MemberSettings::new(id, members.clone(), Arc::clone(spec))
            };
            let mut parts = MemberParts::new(Arc::new(TestEnvironment::new(id)));
            change(&mut settings, &mut parts);
            prepared.configure(&settings);
            let log = Arc::new(FakeLog {
                id,
                hub: Arc::downgrade(&hub),
            });
            replicas.insert(id, prepared.start(Arc::new(settings), log, parts));
        }
        assert!(hub.replicas.set(replicas).is_ok());
        Self { hub, events }
    }

    /// Returns a member.
    pub fn node(&self, id: MemberId) -> &Replica {
        &self.hub.replicas.get().unwrap()[&id]
    }

    /// Makes another member the leader, or none.
    pub fn move_leader(&self, to: Option<MemberId>) {
        self.hub.move_leader(to);
    }

    /// Lets requests to peers fail before they are sent, or succeed again.
    pub fn disconnect(&self, disconnected: bool) {
        self.hub.disconnected.store(disconnected, Ordering::Relaxed);
    }

    /// Sets the fault of the next entry.
    pub fn break_next(&self, fault: Fault) {
        *self.hub.fault.lock().unwrap() = Some(fault);
    }

    /// Stops a node from applying entries.
    pub fn halt(&self, id: MemberId) {
        self.hub.halted.lock().unwrap().insert(id);
    }

    /// Installs a snapshot on a halted node, which then continues.
    pub fn copy(&self, from: MemberId, to: MemberId) {
        let entries = self.hub.entries.lock().unwrap();
        let mut appliers = self.hub.appliers.lock().unwrap();
        let (stored, copy) = appliers[&from].0.checkpoint().unwrap();
        let (applier, done) = appliers.get_mut(&to).unwrap();
        applier.install(stored, copy).unwrap();
        *done = entries.len();
        self.hub.halted.lock().unwrap().remove(&to);
    }

    /// Gives a halted node another entry in place of the last one.
    pub(crate) fn fork(&self, id: MemberId) {
        let entries = self.hub.entries.lock().unwrap();
        let mut appliers = self.hub.appliers.lock().unwrap();
        let (applier, done) = appliers.get_mut(&id).unwrap();
        assert_eq!(*done + 1, entries.len());
        let (other, _) = entry(&applier.chain(), Body::Admit(Vec::new()));
        let payload = Payload(other.encode().unwrap().into());
        let at = entries[*done].0;
        applier.apply(at, Arc::default(), Some(&payload)).unwrap();
        *done += 1;
    }

    /// Sets the members in the log.
    pub fn set_membership(&self, membership: Membership) {
        *self.hub.membership.lock().unwrap() = membership;
    }

    /// Holds requests for the read index without a response.
    pub fn hold_read_index(&self) {
        self.hub.held.send_replace(Some(0));
    }

    /// Waits for such a request.
    pub async fn read_index_requested(&self) {
        let mut held = self.hub.held.subscribe();
        held.wait_for(|held| held.is_some_and(|count| count > 0))
            .await
            .unwrap();
    }

    /// Waits until a node stops, and returns the reason.
    pub async fn stopped(&self) -> String {
        let mut stopped = self.hub.stopped.subscribe();
        let reason = stopped.wait_for(Option::is_some).await.unwrap();
        reason.clone().unwrap()
    }

    /// Sets the read indexes of the leader's next leases.
    pub fn lease(&self, indexes: &[LogIndex]) {
        self.hub.leases.lock().unwrap().extend(indexes);
    }

    /// Lets these members run a version of the protocol.
    pub fn set_protocol(&self, members: &[MemberId], protocol: u32) {
        *self.hub.old.lock().unwrap() = (members.to_vec(), protocol);
    }

    /// Returns the last entry of the log.
    pub fn last_entry(&self) -> Entry {
        let entries = self.hub.entries.lock().unwrap();
        Envelope::decode(&entries.last().unwrap().1.0)
            .unwrap()
            .entry
    }

    /// Counts the entries of the log.
    pub fn entries(&self) -> usize {
        self.hub.entries.lock().unwrap().len()
    }
}

fn member(id: MemberId) -> Member {
    Member {
        name: format!("node{id}"),
        public_key: PublicKey([u8::try_from(id).unwrap(); 32]),
        peer_address: format!("127.0.0.1:{id}"),
        rpc_address: format!("127.0.0.1:{id}"),
    }
}
