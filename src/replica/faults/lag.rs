//! Makes a whole node lag behind the chain, as the backends of a chaos URL do, with [`Chain::earlier`].
//!
//! *Invariant.* Clients see a complete chain of this node, which never goes back. First they see the head at the start
//! of the fault, until the chain is ahead by more than the lag. At the end of the fault they see the current chain.
//! Writes succeed as usual, and become visible later.

use super::table::Faults;
use crate::{
    Replica,
    api::{Backend, ChainEvent, ClusterStatus, ReadError, WriteError},
    upstream::ForkTarget,
};
use futures::future::{BoxFuture, Either, FutureExt, pending, select};
use parking_lot::Mutex;
use praline_chain::{
    Chain,
    archive::Archive,
    command::{Command, Outcome},
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
};
use praline_types::RequestId;
use std::{
    collections::VecDeque,
    pin::pin,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::broadcast::{self, error::RecvError};

/// The largest lag in blocks. It is limited because each read undoes that many blocks.
const BLOCKS_MAX: u64 = 1_024;
/// The most events that are delayed. Beyond that, the oldest are delivered.
const EVENTS_MAX: usize = 65_536;

/// A [`Backend`] that shows an older chain during the fault.
#[derive(Debug)]
pub struct LaggingBackend {
    inner: Arc<dyn Backend>,
    faults: Faults,
    /// The lowest head since the start of the fault.
    first: Mutex<Option<u64>>,
}

impl LaggingBackend {
    /// Wraps a backend.
    pub fn new(inner: Arc<dyn Backend>, faults: Faults) -> Arc<Self> {
        Arc::new(Self {
            inner,
            faults,
            first: Mutex::default(),
        })
    }

    /// Returns the blocks that clients are behind the current chain.
    fn behind(&self, newest: &Chain) -> u64 {
        let (head, lag) = (newest.head().header.number, self.faults.lag());
        let mut first = self.first.lock();
        *first = lag.map(|_| first.unwrap_or(head).min(head));
        let grown = head - first.unwrap_or(head);
        grown.min(lag.unwrap_or(0)).min(BLOCKS_MAX)
    }
}

impl Backend for LaggingBackend {
    fn submit(
        &self,
        command: Command,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        self.inner.submit(command, request)
    }

    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        async {
            let newest = self.inner.read().await?;
            let older = match self.behind(&newest) {
                0 => None,
                // A concurrent revert may have removed the older blocks.
                blocks => newest.earlier(blocks, &**self.archive()).ok(),
            };
            Ok(older.map_or(newest, Arc::new))
        }
        .boxed()
    }

    fn local(&self) -> Arc<Chain> {
        self.inner.local()
    }

    fn archive(&self) -> &Arc<Archive> {
        self.inner.archive()
    }

    fn status(&self) -> ClusterStatus {
        self.inner.status()
    }

    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.inner.fetch_facts(keys, certainty)
    }

    fn fork(
        &self,
        target: ForkTarget,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.inner.fork(target, request)
    }

    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        request: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        self.inner.refresh(block, is_dry, request)
    }

    fn member(&self) -> Option<&Replica> {
        self.inner.member()
    }

    fn now_ms(&self) -> u64 {
        self.inner.now_ms()
    }
}

/// Delayed events.
#[derive(Default)]
struct Held {
    events: VecDeque<ChainEvent>,
    blocks: u64,
}

impl Held {
    fn push(&mut self, event: ChainEvent) {
        self.blocks += u64::from(matches!(event, ChainEvent::Block(_)));
        self.events.push_back(event);
    }

    /// Returns the next event that clients may see; all of them without a lag.
    fn pop(&mut self, lag: Option<u64>) -> Option<ChainEvent> {
        let is_seen = |lag| self.blocks > lag || self.events.len() > EVENTS_MAX;
        if !lag.is_none_or(is_seen) {
            return None;
        }
        let event = self.events.pop_front()?;
        self.blocks -= u64::from(matches!(event, ChainEvent::Block(_)));
        Some(event)
    }
}

/// Publishes the chain's events when clients see their blocks. Without a lag this is at once, so that the events of a
/// write precede its response.
#[derive(derive_more::Debug)]
#[debug("LaggingEvents")]
pub struct LaggingEvents {
    faults: Faults,
    held: Mutex<Held>,
    to: broadcast::Sender<ChainEvent>,
}

impl LaggingEvents {
    /// Publishes to the subscribers of `to`.
    pub fn new(faults: Faults, to: broadcast::Sender<ChainEvent>) -> Arc<Self> {
        let held = Mutex::default();
        Arc::new(Self { faults, held, to })
    }

    /// Publishes an event, or keeps it during a lag.
    pub fn publish(&self, event: ChainEvent) {
        let mut held = self.held.lock();
        held.push(event);
        self.deliver(&mut held);
    }

    fn deliver(&self, held: &mut Held) {
        while let Some(event) = held.pop(self.faults.lag()) {
            // There may be no subscribers.
            let _ = self.to.send(event);
        }
    }

    /// Publishes the delayed events when a lag ends. `from` has the events of the chain. The task holds only a weak
    /// reference to the node, because the node owns `from`, and it ends with the node.
    pub async fn follow(
        self: Arc<Self>,
        backend: Weak<LaggingBackend>,
        mut from: broadcast::Receiver<ChainEvent>,
    ) {
        loop {
            let (changed, event) = (pin!(self.faults.changes()), pin!(from.recv()));
            // The fault may expire.
            let tick = if self.held.lock().events.is_empty() {
                pending().boxed()
            } else {
                self.faults.environment().sleep(TICK)
            };
            if let Either::Left((Either::Right((Err(RecvError::Closed), _)), _)) =
                select(select(changed, event), tick).await
            {
                return;
            }
            let Some(backend) = backend.upgrade() else {
                return;
            };
            // Record the head at which the lag begins, even if no client reads at that time.
            backend.behind(&backend.local());
            self.deliver(&mut self.held.lock());
        }
    }
}

/// The interval at which delayed events are checked for the end of the fault.
const TICK: Duration = Duration::from_millis(50);
