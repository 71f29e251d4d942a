//! Serves linearizable reads with Raft's ReadIndex (Raft dissertation, 6.4). The node asks the leader for the commit
//! index, and waits until this index is applied here. Reads that arrive during a request share the next one.
//!
//! *Invariant.* The leader's response identifies its chain. A member with another chain stops and serves no read.

use super::{
    api::{ReadError, Unavailable, Unfinished},
    environment::Environment,
    log::ReplicatedLog,
    members::Members,
    message::{self, Request, Response},
    shared::Shared,
};
use futures::{
    FutureExt as _,
    channel::oneshot,
    future::{Either, select},
};
use praline_chain::{ChainPoint, Difference, Divergence};
use praline_consensus::ProposeError;
use praline_types::{
    LogIndex,
    failpoint::{self, Failpoint},
};
use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};
use tokio::sync::mpsc;

/// The number of reads that may wait for the next request. RPC has lower limits.
const WAITING_MAX: usize = 65_536;
/// The pause before the next attempt without a leader.
const RETRY_MS: u64 = 20;
/// The time limit of a request to the leader.
const REQUEST_MS: u64 = 1000;

/// A waiting read.
#[derive(Debug)]
struct Waiter {
    /// The monotonic time of its arrival.
    began_ms: u64,
    result: oneshot::Sender<Result<(), ReadError>>,
}

/// Lets reads wait for the read index.
#[derive(Clone, Debug)]
pub(super) struct ReadIndex {
    log: Arc<dyn ReplicatedLog>,
    environment: Arc<dyn Environment>,
    shared: Arc<Shared>,
    pending: mpsc::Sender<Waiter>,
}

impl ReadIndex {
    /// Starts the task that asks the leader.
    pub(super) fn start(
        environment: &Arc<dyn Environment>,
        shared: Arc<Shared>,
        members: Members,
    ) -> Self {
        let log = members.log.clone();
        let (pending, queue) = mpsc::channel(WAITING_MAX);
        let task = Task {
            log: log.clone(),
            environment: environment.clone(),
            shared: shared.clone(),
            timeout_ms: members.timeout_ms,
            members,
        };
        environment.spawn(Box::pin(task.run(queue)));
        Self {
            log,
            environment: environment.clone(),
            shared,
            pending,
        }
    }

    /// Waits until this node has applied everything that was acknowledged before this call.
    pub(super) async fn wait(&self) -> Result<(), ReadError> {
        if failpoint::is_enabled(Failpoint::ReadWithoutReadIndex) {
            return Ok(());
        }
        if let Some(index) = self.log.read_index_by_lease()
            && self.shared.applied.applied() >= Some(index)
        {
            return Ok(());
        }
        if self.is_confirmed_at_once() {
            return Ok(());
        }
        let (result, receiver) = oneshot::channel();
        let began_ms = self.environment.monotonic_ms();
        let stopped = ReadError::Unavailable(Unavailable::default());
        if self.pending.try_send(Waiter { began_ms, result }).is_err() {
            return Err(stopped);
        }
        receiver.await.unwrap_or(Err(stopped))
    }

    /// Asks a leader in this process, whose response needs no wait while it has its lease. Returns whether this node
    /// is up to date by that response. All other cases, and their reports, are left to the task.
    fn is_confirmed_at_once(&self) -> bool {
        let (log, shared) = (&*self.log, &*self.shared);
        let leader = log.view().leader.filter(|leader| *leader != log.id());
        let near = leader.zip(shared.siblings.get());
        if !near.is_some_and(|(leader, siblings)| siblings.has(leader)) {
            return false;
        }
        let before = shared.last_point();
        let asked = ask(log, shared, Duration::from_millis(REQUEST_MS)).now_or_never();
        let Some(Ok((index, leader))) = asked else {
            return false;
        };
        before.is_none_or(|before| before.index <= index)
            && shared.applied.applied() >= Some(index)
            && leader.is_none_or(|leader| shared.agrees_with(&leader))
    }
}

struct Task {
    log: Arc<dyn ReplicatedLog>,
    environment: Arc<dyn Environment>,
    shared: Arc<Shared>,
    members: Members,
    timeout_ms: u64,
}

impl Task {
    async fn run(self, mut queue: mpsc::Receiver<Waiter>) {
        while let Some(first) = queue.recv().await {
            let mut pending = vec![first];
            while let Ok(next) = queue.try_recv() {
                pending.push(next);
            }
            let result = self.round(&mut pending).await;
            for waiter in pending {
                // The client may have disconnected.
                let has_left = waiter.result.send(result.clone()).is_err();
                if has_left && failpoint::is_enabled(Failpoint::HangUpEndsReads) {
                    return;
                }
            }
        }
    }

    fn failure(&self, unfinished: Option<Unfinished>) -> ReadError {
        let fault = unavailable(&*self.log, &self.shared, false);
        let unconfirmed = self
            .members
            .unconfirmed(fault.known_leader, self.timeout_ms);
        ReadError::Unavailable(Unavailable {
            unfinished: unfinished.or(unconfirmed),
            ..fault
        })
    }

    async fn round(&self, pending: &mut Vec<Waiter>) -> Result<(), ReadError> {
        let deadline = self.environment.monotonic_ms() + self.timeout_ms;
        let mut unfinished = None;
        loop {
            let now_ms = self.environment.monotonic_ms();
            // A read may have spent most of its time in waiting for the round before this one.
            let gives_up = |waiter: &mut Waiter| {
                let age_ms = now_ms.saturating_sub(waiter.began_ms);
                self.shared.gives_up(age_ms, self.timeout_ms)
            };
            for waiter in pending.extract_if(.., gives_up) {
                drop(waiter.result.send(Err(self.failure(unfinished.clone()))));
            }
            let left = deadline.saturating_sub(now_ms);
            if left == 0 || pending.is_empty() || self.shared.outage().is_some() {
                return Err(self.failure(unfinished));
            }
            let changed = self.log.changed();
            let limit = Duration::from_millis(left.min(REQUEST_MS));
            let timer = self.environment.sleep(limit);
            let before = self.shared.last_point();
            let asked = Box::pin(ask(&*self.log, &self.shared, limit));
            unfinished = None;
            if let Either::Left((Ok((index, leader)), _)) = select(asked, timer).await {
                self.check_applied(before, index)?;
                unfinished = self.log.view().leader.map(|leader| Unfinished::Read {
                    leader: self.members.name(leader),
                    waited_ms: self.timeout_ms,
                });
                let timer = self.environment.sleep(Duration::from_millis(left));
                let applied = Box::pin(self.shared.applied.wait(index));
                if let Either::Left((Ok(()), _)) = select(applied, timer).await {
                    let same = leader.map_or(Ok(()), |leader| self.shared.check_history(&leader));
                    return same.map_err(|divergence| self.stop(&divergence));
                }
                if failpoint::is_enabled(Failpoint::ReadServedAtTimeout) {
                    return Ok(());
                }
            } else {
                let pause = self.environment.sleep(Duration::from_millis(RETRY_MS));
                select(changed, pause).await;
            }
        }
    }
}

impl Task {
    /// Checks that the leader's read index covers the entries that this node had applied before the request. A leader
    /// has every entry that any member has applied. If it lacks some, the chains have diverged, too long ago for their
    /// positions to show it.
    fn check_applied(&self, here: Option<ChainPoint>, index: LogIndex) -> Result<(), ReadError> {
        let Some(here) = here.filter(|here| here.index > index) else {
            return Ok(());
        };
        if failpoint::is_enabled(Failpoint::DivergedHistoryAccepted) {
            return Ok(());
        }
        Err(self.stop(&self.shared.diverged(&Difference {
            index: here.index,
            here: here.position,
            there: None,
        })))
    }

    /// Stops this node, because its chain differs from the leader's.
    fn stop(&self, divergence: &Divergence) -> ReadError {
        self.log.stop(divergence.to_string());
        ReadError::Unavailable(unavailable(&*self.log, &self.shared, false))
    }
}

/// Returns the read index by this leader's lease. The index includes the newest entry of the chain, because readers can
/// see it shortly before the log counts it as applied.
pub(super) fn by_lease(log: &dyn ReplicatedLog, shared: &Shared) -> Option<LogIndex> {
    let index = log.read_index_by_lease()?;
    let seen = shared.last_point().map(|point| point.index);
    Some(
        index
            .max(seen.unwrap_or_default())
            .max(shared.passed_on.load(Ordering::SeqCst)),
    )
}

/// Returns the read index and the leader's chain, from this node if it leads, and otherwise from the leader.
pub(super) async fn ask(
    log: &dyn ReplicatedLog,
    shared: &Shared,
    limit: Duration,
) -> Result<(LogIndex, Option<ChainPoint>), ProposeError> {
    let view = log.view();
    if let Some(index) = by_lease(log, shared) {
        return Ok((index, None));
    }
    if view.leads() {
        return Ok((log.read_index().await?, None));
    }
    let not_leader = ProposeError::NotLeader { leader: None };
    let leader = view
        .leader
        .filter(|leader| *leader != log.id())
        .ok_or(not_leader.clone())?;
    let request = message::encode(&Request::ReadIndex).map_err(|_| not_leader.clone())?;
    let response = log
        .call(leader, request, limit)
        .await
        .map_err(|_| not_leader.clone())?;
    match message::decode_with(&response) {
        Ok((Response::ReadIndex(Ok(index)), applied)) => Ok((index, applied)),
        Ok((Response::ReadIndex(Err(leader)), _)) => Err(ProposeError::NotLeader { leader }),
        _ => Err(not_leader),
    }
}

/// Returns the error for clients of a cluster that is unavailable.
pub(super) fn unavailable(
    log: &dyn ReplicatedLog,
    shared: &Shared,
    may_happen: bool,
) -> Unavailable {
    let view = log.view();
    Unavailable {
        term: view.term,
        known_leader: view.leader,
        retry_after_ms: 1000,
        may_happen,
        unfinished: None,
        outage: shared.outage().filter(|_| !may_happen),
    }
}
