//! Stores the active faults of one node.
//!
//! *Invariant.* A fault has no effect after its time limit, even before it is removed.

use super::command::{EdgeFault, FaultCommand};
use crate::environment::Environment;
use futures::future::{Either, select};
use praline_types::MemberId;
use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    pin::pin,
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

/// A value with a time limit, in milliseconds of [`Environment::monotonic_ms`].
#[derive(Clone, Copy, Debug)]
struct Timed<T> {
    what: T,
    until_ms: u64,
}

impl<T: Copy> Timed<T> {
    fn at(&self, now_ms: u64) -> Option<T> {
        (now_ms < self.until_ms).then_some(self.what)
    }

    /// Returns the expiry time, unless it has passed.
    fn end(&self, now_ms: u64) -> Option<u64> {
        (now_ms < self.until_ms).then_some(self.until_ms)
    }
}

/// The faults of the connection to one member.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    cut: Option<Timed<()>>,
    delay: Option<Timed<(u64, u64)>>,
    drop: Option<Timed<u16>>,
}

/// The delivery of the next message to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    Sent,
    Cut,
    /// The message is delayed by the first value plus a jitter of up to the second, in milliseconds.
    Delayed(u64, u64),
    /// The message is lost with this probability, in thousandths.
    Lossy(u16),
}

/// The active faults.
#[derive(Clone, Debug, Default)]
struct Table {
    links: BTreeMap<MemberId, Link>,
    pause: Option<Timed<()>>,
    edge: Option<Timed<EdgeFault>>,
    lag: Option<Timed<u64>>,
}

/// The faults of one node. Clones share them.
#[derive(Clone, Debug)]
pub struct Faults {
    tables: Arc<watch::Sender<Table>>,
    environment: Arc<dyn Environment>,
}

impl Faults {
    /// Creates the faults of a node; none is active.
    pub fn new(environment: Arc<dyn Environment>) -> Self {
        Self {
            tables: Arc::new(watch::Sender::new(Table::default())),
            environment,
        }
    }

    /// Returns the clock and the tasks of the node.
    pub(super) fn environment(&self) -> &Arc<dyn Environment> {
        &self.environment
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.environment.monotonic_ms()
    }

    /// Draws a number below `limit`.
    pub(super) fn random_below(&self, limit: u64) -> u64 {
        // Request ids are unique but may be consecutive, so they are mixed first.
        let mut hasher = DefaultHasher::new();
        self.environment.request_id().hash(&mut hasher);
        hasher.finish() % limit.max(1)
    }

    /// Applies a command to this node; [`FaultCommand::Kill`] and [`FaultCommand::List`] are handled elsewhere.
    pub(super) fn apply(&self, command: &FaultCommand) {
        let now_ms = self.now_ms();
        self.tables
            .send_modify(|table| table.apply(command, now_ms));
    }

    /// Returns the active faults with the rest of their durations.
    pub(super) fn active(&self) -> Vec<FaultCommand> {
        self.tables.borrow().active(self.now_ms())
    }

    pub(super) fn delivery(&self, to: MemberId) -> Delivery {
        self.tables.borrow().delivery(to, self.now_ms())
    }

    pub(super) fn is_cut(&self, peer: MemberId) -> bool {
        self.delivery(peer) == Delivery::Cut
    }

    pub(super) fn is_paused(&self) -> bool {
        self.tables.borrow().pause_end(self.now_ms()).is_some()
    }

    /// Returns the fault of the responses to clients.
    pub fn edge(&self) -> Option<EdgeFault> {
        let edge = self.tables.borrow().edge;
        edge.and_then(|edge| edge.at(self.now_ms()))
    }

    /// Returns whether responses to clients are delayed.
    pub fn hold_clients(&self) -> bool {
        self.edge().is_some() || self.is_paused()
    }

    /// Returns how many blocks clients are behind.
    pub fn lag(&self) -> Option<u64> {
        let lag = self.tables.borrow().lag;
        lag.and_then(|lag| lag.at(self.now_ms()))
    }

    /// Waits until no fault holds back the responses to clients.
    pub async fn answering(&self) {
        self.until(|table, now_ms| {
            let hang = table.edge.filter(|edge| edge.what == EdgeFault::Hang);
            let hang_end = hang.and_then(|hang| hang.end(now_ms));
            hang_end.max(table.pause_end(now_ms))
        })
        .await;
    }

    /// Waits until `WebSocket`s must be closed.
    pub async fn websockets_closed(&self) {
        self.wait_for(|table, now_ms| {
            let edge = table.edge.and_then(|edge| edge.at(now_ms));
            edge == Some(EdgeFault::CloseWebSockets)
        })
        .await;
    }

    /// Waits for the end of a pause.
    pub(super) async fn resumed(&self) {
        self.until(Table::pause_end).await;
    }

    /// Waits until no fault cuts the connection to a member.
    pub(super) async fn joined(&self, peer: MemberId) {
        self.until(|table, now_ms| table.cut_end(peer, now_ms))
            .await;
    }

    /// Waits until a fault cuts the connection to a member.
    pub(super) async fn cut(&self, peer: MemberId) {
        self.wait_for(|table, now_ms| table.cut_end(peer, now_ms).is_some())
            .await;
    }

    /// Waits for the end of a delay, or until messages to the member are no longer delayed.
    pub(super) async fn delayed(&self, to: MemberId, due_ms: u64) {
        self.until(|table, now_ms| {
            let delay = table.links.get(&to).and_then(|link| link.delay)?;
            let end_ms = delay.until_ms.min(due_ms);
            (now_ms < end_ms).then_some(end_ms)
        })
        .await;
    }

    /// Waits for the next change of the faults.
    pub(super) fn changes(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut tables = self.tables.subscribe();
        tables.mark_unchanged();
        async move {
            // The caller holds the sender, so it exists.
            let _ = tables.changed().await;
        }
    }

    /// Waits until a command makes `is_so` true.
    async fn wait_for(&self, is_so: impl Fn(&Table, u64) -> bool) {
        let mut tables = self.tables.subscribe();
        let changed = tables.wait_for(|table| is_so(table, self.now_ms()));
        // The caller holds the sender, so it exists.
        if changed.await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Waits until `end` returns `None`. It is called again after each command, and at the time that it returned.
    async fn until(&self, end: impl Fn(&Table, u64) -> Option<u64>) {
        let mut tables = self.tables.subscribe();
        loop {
            let now_ms = self.now_ms();
            let Some(end_ms) = end(&tables.borrow_and_update(), now_ms) else {
                return;
            };
            let left = Duration::from_millis(end_ms.saturating_sub(now_ms));
            let sleep = self.environment.sleep(left);
            if let Either::Left((Err(_), _)) = select(pin!(tables.changed()), sleep).await {
                return;
            }
        }
    }
}

fn until<T>(what: T, now_ms: u64, limit_ms: u64) -> Timed<T> {
    Timed {
        what,
        until_ms: now_ms.saturating_add(limit_ms),
    }
}

impl Table {
    fn apply(&mut self, command: &FaultCommand, now_ms: u64) {
        match command {
            FaultCommand::Cut { peers, limit_ms } => {
                for link in self.links.values_mut() {
                    link.cut = None;
                }
                for peer in peers {
                    self.link(*peer).cut = Some(until((), now_ms, *limit_ms));
                }
            }
            FaultCommand::Delay {
                peers,
                delay_ms,
                jitter_ms,
                limit_ms,
            } => {
                for peer in peers {
                    self.link(*peer).delay =
                        Some(until((*delay_ms, *jitter_ms), now_ms, *limit_ms));
                }
            }
            FaultCommand::Drop {
                peers,
                per_mille,
                limit_ms,
            } => {
                for peer in peers {
                    self.link(*peer).drop = Some(until(*per_mille, now_ms, *limit_ms));
                }
            }
            FaultCommand::Pause { limit_ms } => self.pause = Some(until((), now_ms, *limit_ms)),
            FaultCommand::Resume => self.pause = None,
            FaultCommand::Edge { fault, limit_ms } => {
                self.edge = Some(until(*fault, now_ms, *limit_ms));
            }
            FaultCommand::Lag { blocks, limit_ms } => {
                self.lag = Some(until(*blocks, now_ms, *limit_ms));
            }
            FaultCommand::Heal => *self = Self::default(),
            FaultCommand::Kill | FaultCommand::List => {}
        }
    }

    fn link(&mut self, peer: MemberId) -> &mut Link {
        self.links.entry(peer).or_default()
    }

    fn delivery(&self, to: MemberId, now_ms: u64) -> Delivery {
        let Some(link) = self.links.get(&to) else {
            return Delivery::Sent;
        };
        if link.cut.and_then(|cut| cut.at(now_ms)).is_some() {
            return Delivery::Cut;
        }
        if let Some(per_mille) = link.drop.and_then(|loss| loss.at(now_ms)) {
            return Delivery::Lossy(per_mille);
        }
        match link.delay.and_then(|delay| delay.at(now_ms)) {
            Some((delay_ms, jitter_ms)) => Delivery::Delayed(delay_ms, jitter_ms),
            None => Delivery::Sent,
        }
    }

    fn pause_end(&self, now_ms: u64) -> Option<u64> {
        self.pause.and_then(|pause| pause.end(now_ms))
    }

    fn cut_end(&self, peer: MemberId, now_ms: u64) -> Option<u64> {
        self.links.get(&peer)?.cut?.end(now_ms)
    }

    fn active(&self, now_ms: u64) -> Vec<FaultCommand> {
        let left = |end_ms: u64| end_ms.saturating_sub(now_ms);
        let mut commands = Vec::new();
        let cut: Vec<_> = (self.links.iter())
            .filter_map(|(peer, link)| Some((*peer, link.cut?.end(now_ms)?)))
            .collect();
        if let Some((_, end)) = cut.first() {
            commands.push(FaultCommand::Cut {
                peers: cut.iter().map(|(peer, _)| *peer).collect(),
                limit_ms: left(*end),
            });
        }
        for (peer, link) in &self.links {
            if let Some(delay) = link.delay.filter(|delay| now_ms < delay.until_ms) {
                commands.push(FaultCommand::Delay {
                    peers: vec![*peer],
                    delay_ms: delay.what.0,
                    jitter_ms: delay.what.1,
                    limit_ms: left(delay.until_ms),
                });
            }
            if let Some(loss) = link.drop.filter(|loss| now_ms < loss.until_ms) {
                commands.push(FaultCommand::Drop {
                    peers: vec![*peer],
                    per_mille: loss.what,
                    limit_ms: left(loss.until_ms),
                });
            }
        }
        if let Some(end) = self.pause_end(now_ms) {
            commands.push(FaultCommand::Pause {
                limit_ms: left(end),
            });
        }
        if let Some(edge) = self.edge.filter(|edge| now_ms < edge.until_ms) {
            commands.push(FaultCommand::Edge {
                fault: edge.what,
                limit_ms: left(edge.until_ms),
            });
        }
        if let Some(lag) = self.lag.filter(|lag| now_ms < lag.until_ms) {
            commands.push(FaultCommand::Lag {
                blocks: lag.what,
                limit_ms: left(lag.until_ms),
            });
        }
        commands
    }
}
