//! Applies this node's faults to a [`Transport`].
//!
//! *Invariants.* Delivered messages keep their order, also behind a delayed one. The number of waiting messages is
//! limited. Fault commands ([`MessageKind::Fault`]) are not affected.

use super::table::{Delivery, Faults};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, Either, FutureExt, ready, select};
use parking_lot::Mutex;
use praline_consensus::{MessageKind, PeerError, PeerService, Transport};
use praline_types::{Member, MemberId};
use std::{
    collections::{BTreeMap, HashMap},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};

/// The most messages to one member that are delayed; the rest are refused.
const HELD_MAX: usize = 4_096;
/// The time after which the sender notices a lost message, like that of a broken connection.
const LOSS_NOTICED_AFTER: Duration = Duration::from_millis(100);

type PeerResponse = Result<Bytes, PeerError>;

/// Wraps a transport.
#[derive(derive_more::Debug)]
#[debug("FaultyTransport(faults: {:?})", faults)]
pub struct FaultyTransport {
    inner: Arc<dyn Transport>,
    faults: Faults,
    queues: Mutex<HashMap<(MemberId, MessageKind), DelayQueue>>,
}

/// The delayed messages to one member.
#[derive(Clone)]
struct DelayQueue {
    queue: mpsc::Sender<Held>,
    /// The number of accepted messages that are not sent yet.
    held: Arc<AtomicUsize>,
}

struct Held {
    /// The time of the delivery, in milliseconds of the node's clock.
    due_ms: u64,
    request: Bytes,
    response: oneshot::Sender<PeerResponse>,
}

impl DelayQueue {
    /// Delays a message until `due_ms`, behind the earlier ones.
    fn hold(&self, to: MemberId, due_ms: u64, request: Bytes) -> BoxFuture<'static, PeerResponse> {
        let (response, received) = oneshot::channel();
        let held = Held {
            due_ms,
            request,
            response,
        };
        self.held.fetch_add(1, Ordering::AcqRel);
        if self.queue.try_send(held).is_err() {
            self.held.fetch_sub(1, Ordering::AcqRel);
            return ready(Err(PeerError::Overloaded(to))).boxed();
        }
        async move { received.await.unwrap_or(Err(PeerError::Lost(to))) }.boxed()
    }
}

impl FaultyTransport {
    /// Applies the faults of this node to `inner`.
    pub fn new(inner: Arc<dyn Transport>, faults: Faults) -> Self {
        Self {
            inner,
            faults,
            queues: Mutex::default(),
        }
    }

    fn queue(&self, to: MemberId, kind: MessageKind) -> DelayQueue {
        let mut queues = self.queues.lock();
        let queue = queues.entry((to, kind)).or_insert_with(|| {
            let (queue, waiting) = mpsc::channel(HELD_MAX);
            let held = Arc::new(AtomicUsize::new(0));
            let (inner, faults) = (Arc::clone(&self.inner), self.faults.clone());
            let deliver = deliver(inner, faults, to, kind, waiting, Arc::clone(&held));
            self.faults.environment().spawn(Box::pin(deliver));
            DelayQueue { queue, held }
        });
        queue.clone()
    }

    /// Returns the response, unless the member is cut off meanwhile.
    fn guarded(
        &self,
        to: MemberId,
        response: BoxFuture<'static, PeerResponse>,
    ) -> BoxFuture<'static, PeerResponse> {
        let faults = self.faults.clone();
        async move {
            match select(pin!(faults.cut(to)), response).await {
                Either::Left(_) => Err(PeerError::Lost(to)),
                Either::Right((response, _)) => response,
            }
        }
        .boxed()
    }
}

/// Sends delayed messages in order.
async fn deliver(
    inner: Arc<dyn Transport>,
    faults: Faults,
    to: MemberId,
    kind: MessageKind,
    mut waiting: mpsc::Receiver<Held>,
    held: Arc<AtomicUsize>,
) {
    while let Some(message) = waiting.recv().await {
        faults.delayed(to, message.due_ms).await;
        faults.resumed().await;
        let response = if faults.is_cut(to) {
            ready(Err(PeerError::Unreachable(to))).boxed()
        } else {
            inner.send(to, kind, message.request)
        };
        held.fetch_sub(1, Ordering::AcqRel);
        // The caller may have dropped the receiver.
        let respond = async move { drop(message.response.send(response.await)) };
        faults.environment().spawn(Box::pin(respond));
    }
}

impl Transport for FaultyTransport {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, PeerResponse> {
        if kind == MessageKind::Fault {
            return self.inner.send(to, kind, request);
        }
        let (delay_ms, jitter_ms) = match self.faults.delivery(to) {
            Delivery::Cut => return ready(Err(PeerError::Unreachable(to))).boxed(),
            Delivery::Lossy(per_mille) if self.faults.random_below(1000) < u64::from(per_mille) => {
                let noticed = self.faults.environment().sleep(LOSS_NOTICED_AFTER);
                return async move {
                    noticed.await;
                    Err(PeerError::Lost(to))
                }
                .boxed();
            }
            Delivery::Delayed(delay_ms, jitter_ms) => (delay_ms, jitter_ms),
            Delivery::Sent | Delivery::Lossy(_) => (0, 0),
        };
        let queue = self.queue(to, kind);
        let is_free = delay_ms == 0
            && jitter_ms == 0
            && !self.faults.is_paused()
            && queue.held.load(Ordering::Acquire) == 0;
        let response = if is_free {
            self.inner.send(to, kind, request)
        } else {
            // The clock truncates to milliseconds, so one is added: a message must be late by at least the delay.
            let delay_ms = 1 + delay_ms + self.faults.random_below(jitter_ms + 1);
            queue.hold(to, self.faults.now_ms() + delay_ms, request)
        };
        self.guarded(to, response)
    }

    fn reachable(&self, id: MemberId) -> bool {
        !self.faults.is_cut(id) && self.inner.reachable(id)
    }

    fn is_stopped(&self, id: MemberId) -> bool {
        !self.faults.is_cut(id) && self.inner.is_stopped(id)
    }

    fn outdated(&self) -> Vec<String> {
        self.inner.outdated()
    }

    fn connect_members(&self, members: &BTreeMap<MemberId, Member>) {
        self.inner.connect_members(members);
    }

    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        let service = match service {
            Some(service) if kind != MessageKind::Fault => Some(Arc::new(CutService {
                inner: service,
                faults: self.faults.clone(),
            })
                as Arc<dyn PeerService>),
            other => other,
        };
        self.inner.serve(kind, service);
    }
}

/// Blocks incoming requests during a cut. A member that started later has no record of the cut, and may still send.
struct CutService {
    inner: Arc<dyn PeerService>,
    faults: Faults,
}

impl PeerService for CutService {
    fn handle(&self, from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        if self.faults.is_cut(from) {
            let faults = self.faults.clone();
            return async move {
                // Drop the request and never respond: the sender could not decode an empty response after the cut.
                faults.joined(from).await;
                Bytes::new()
            }
            .boxed();
        }
        if self.faults.is_paused() {
            let (faults, inner) = (self.faults.clone(), Arc::clone(&self.inner));
            return async move {
                faults.resumed().await;
                inner.handle(from, request).await
            }
            .boxed();
        }
        self.inner.handle(from, request)
    }
}
