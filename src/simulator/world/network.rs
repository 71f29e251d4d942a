//! Simulates connections between members: latency, loss, duplication, reordering, one-way partitions, and resets.
//!
//! *Invariants.* As in `net`, each member accepts connections only from the members in its list. Requests use the
//! connection that their sender dialled, and responses return on it. When a connection breaks, pending requests fail,
//! and packets in flight may still arrive for a moment. A request is first polled when it arrives, in order. TCP would
//! not lose, duplicate or reorder packets, but Raft and the request ids must tolerate all three.

use super::executor::{self, Owner, SIMULATION, Timer};
use alloy::primitives::Bytes;
use futures::{
    FutureExt,
    channel::oneshot,
    future::{BoxFuture, ready},
    task::noop_waker_ref,
};
use parking_lot::Mutex;
use praline_consensus::{
    ClusterId, MessageKind, PeerError, PeerService, Transport, is_same_cluster,
};
use praline_types::{Member, MemberId};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

/// The maximum number of packets that a cut holds back; the rest are dropped.
const HELD_MAX: usize = 10_000;

type Response = Result<Bytes, PeerError>;
type Pair = (MemberId, MemberId);

/// Latency and error rates of all connections.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LinkConditions {
    /// The lowest latency, in microseconds.
    pub(crate) latency_min_us: u64,
    /// The highest latency, in microseconds.
    pub(crate) latency_max_us: u64,
    /// The share of packets that are lost, in thousandths.
    pub(crate) loss: u64,
    /// The share of packets that arrive twice, in thousandths.
    pub(crate) repeat: u64,
    /// The share of packets that may overtake others, in thousandths.
    pub(crate) reorder: u64,
}

#[derive(Clone)]
enum Body {
    Request(MessageKind, Bytes),
    Response(Response),
}

#[derive(Clone)]
struct Packet {
    from: MemberId,
    to: MemberId,
    /// The dialling member and its target.
    connection: Pair,
    epoch: u64,
    id: u64,
    body: Body,
}

#[derive(Default)]
struct Endpoint {
    /// The running process, if there is one.
    owner: Option<Owner>,
    services: [Option<Arc<dyn PeerService>>; 4],
    /// Packets that arrived while the process was frozen.
    backlog: Vec<Packet>,
    /// The members whose connections are accepted.
    members: BTreeSet<MemberId>,
    /// The cluster that the member belongs to, once it has joined one.
    cluster: Option<ClusterId>,
}

/// One direction between two members.
#[derive(Default)]
struct Direction {
    cut: bool,
    slow_us: u64,
    last_arrival: Duration,
    held: Vec<Packet>,
}

#[derive(Default)]
struct Connection {
    up: bool,
    epoch: u64,
    down_until: Duration,
    /// The time until which packets of earlier, broken connections may arrive.
    arrives_until: Duration,
    waiting: BTreeMap<u64, oneshot::Sender<Response>>,
}

#[derive(Default)]
struct Inner {
    links: LinkConditions,
    endpoints: BTreeMap<MemberId, Endpoint>,
    directions: BTreeMap<Pair, Direction>,
    connections: BTreeMap<Pair, Connection>,
    next_id: u64,
}

/// The network of a run. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Network(Arc<Mutex<Inner>>);

/// The network as seen by one process.
pub(crate) struct SimTransport {
    pub(crate) network: Network,
    pub(crate) owner: Owner,
}

fn slot(kind: MessageKind) -> usize {
    match kind {
        MessageKind::Consensus => 0,
        MessageKind::Bulk => 1,
        MessageKind::Application => 2,
        MessageKind::Fault => 3,
    }
}

impl Inner {
    fn alive(&self, id: MemberId) -> Option<Owner> {
        self.endpoints.get(&id).and_then(|endpoint| endpoint.owner)
    }

    fn is_cut(&self, from: MemberId, to: MemberId) -> bool {
        self.directions
            .get(&(from, to))
            .is_some_and(|direction| direction.cut)
    }

    /// Returns whether a handshake would succeed: each member must have the other one in its list, and the clusters
    /// must match.
    fn accept_each_other(&self, (one, other): Pair) -> bool {
        let (Some(here), Some(there)) = (self.endpoints.get(&one), self.endpoints.get(&other))
        else {
            return false;
        };
        here.members.contains(&other)
            && there.members.contains(&one)
            && is_same_cluster(here.cluster, there.cluster)
    }

    /// Returns the connection, and dials again if it is broken.
    fn connected(&mut self, pair: Pair) -> Option<&mut Connection> {
        let possible = self.alive(pair.1).is_some()
            && !self.is_cut(pair.0, pair.1)
            && !self.is_cut(pair.1, pair.0)
            && self.accept_each_other(pair);
        let connection = self.connections.entry(pair).or_default();
        if !connection.up && possible && executor::now() >= connection.down_until {
            connection.up = true;
            connection.epoch += 1;
        }
        connection.up.then_some(connection)
    }

    /// Breaks a connection and returns its pending requests. Packets that were sent before may still arrive for a
    /// moment.
    fn reset(&mut self, pair: Pair) -> BTreeMap<u64, oneshot::Sender<Response>> {
        let latency_us = self.links.latency_max_us;
        let connection = self.connections.entry(pair).or_default();
        if connection.up {
            let (still_us, pause_us) = executor::random(|random| {
                (
                    random.below(2 * latency_us + 1),
                    random.range(5_000, 60_000),
                )
            });
            connection.up = false;
            connection.arrives_until = executor::now() + Duration::from_micros(still_us);
            connection.down_until = executor::now() + Duration::from_micros(pause_us);
        }
        std::mem::take(&mut connection.waiting)
    }

    /// Returns the arrival time of a packet that is sent now.
    fn arrival(&mut self, pair: Pair) -> Duration {
        let links = self.links;
        let direction = self.directions.entry(pair).or_default();
        let (latency_us, overtakes) = executor::random(|random| {
            let latency = random.range(links.latency_min_us, links.latency_max_us + 1);
            (latency, random.chance(links.reorder))
        });
        let at = executor::now() + Duration::from_micros(latency_us + direction.slow_us);
        if overtakes {
            return at;
        }
        let at = at.max(direction.last_arrival + Duration::from_nanos(1));
        direction.last_arrival = at;
        at
    }
}

impl Network {
    /// Returns a network with these conditions.
    pub(crate) fn new(links: LinkConditions) -> Self {
        let network = Self::default();
        network.0.lock().links = links;
        network
    }

    /// Changes the conditions.
    pub(crate) fn set_links(&self, links: LinkConditions) {
        self.0.lock().links = links;
    }

    /// Registers a process that starts with this list of members.
    pub(crate) fn join(&self, owner: Owner, members: BTreeSet<MemberId>) {
        let mut inner = self.0.lock();
        let endpoint = inner.endpoints.entry(owner.node).or_default();
        *endpoint = Endpoint {
            owner: Some(owner),
            members,
            ..Endpoint::default()
        };
        drop(inner);
        // Requests to the earlier process fail now.
        self.break_all(owner.node);
    }

    /// Replaces a process's list of members. Connections to other members are reset.
    pub(crate) fn set_members(&self, owner: Owner, members: &BTreeSet<MemberId>) {
        self.change(owner, |endpoint| endpoint.members.clone_from(members));
    }

    /// Adds to a process's list of members.
    fn add_members(&self, owner: Owner, members: impl IntoIterator<Item = MemberId>) {
        self.change(owner, |endpoint| endpoint.members.extend(members));
    }

    /// Sets the cluster that a process belongs to.
    pub(crate) fn set_cluster(&self, owner: Owner, cluster: Option<ClusterId>) {
        self.change(owner, |endpoint| endpoint.cluster = cluster);
    }

    /// Changes which peers a process accepts, and resets the connections to those that it refuses.
    fn change(&self, owner: Owner, change: impl FnOnce(&mut Endpoint)) {
        {
            let mut inner = self.0.lock();
            let endpoint = inner.endpoints.get_mut(&owner.node);
            let Some(endpoint) = endpoint.filter(|endpoint| endpoint.owner == Some(owner)) else {
                return;
            };
            change(endpoint);
        }
        for other in self.others(owner.node) {
            let pair = (owner.node, other);
            let is_refused = !self.0.lock().accept_each_other(pair);
            if is_refused {
                self.reset(owner.node, other);
                self.reset(other, owner.node);
            }
        }
    }

    /// Removes a process. With `silently`, as in a power loss, its connections stay open.
    pub(crate) fn leave(&self, id: MemberId, silently: bool) {
        let services = {
            let mut inner = self.0.lock();
            inner.endpoints.insert(id, Endpoint::default())
        };
        drop(services);
        if !silently {
            self.break_all(id);
        }
    }

    fn others(&self, id: MemberId) -> Vec<MemberId> {
        let inner = self.0.lock();
        let others = inner.endpoints.keys().filter(|other| **other != id);
        others.copied().collect()
    }

    /// Breaks all connections of a member.
    pub(crate) fn break_all(&self, id: MemberId) {
        for other in self.others(id) {
            self.reset(id, other);
            self.reset(other, id);
        }
    }

    /// Breaks the connection from `dialer` to `target`.
    pub(crate) fn reset(&self, dialer: MemberId, target: MemberId) {
        let waiting = self.0.lock().reset((dialer, target));
        // The senders are dropped outside of the lock, because they wake tasks.
        drop(waiting);
    }

    /// Blocks packets in one direction. [`Network::heal`] delivers or drops them.
    pub(crate) fn cut(&self, from: MemberId, to: MemberId) {
        self.0.lock().directions.entry((from, to)).or_default().cut = true;
    }

    /// Ends a cut. The packets that it held back arrive now, or the connection breaks.
    pub(crate) fn heal(&self, from: MemberId, to: MemberId) {
        let held = {
            let mut inner = self.0.lock();
            let direction = inner.directions.entry((from, to)).or_default();
            if !std::mem::take(&mut direction.cut) {
                return;
            }
            std::mem::take(&mut direction.held)
        };
        if executor::random(|random| random.chance(500)) {
            for packet in held {
                self.transmit(&packet);
            }
        } else {
            self.reset(from, to);
            self.reset(to, from);
        }
    }

    /// Returns whether messages arrive in both directions.
    pub(crate) fn is_open(&self, one: MemberId, other: MemberId) -> bool {
        let inner = self.0.lock();
        !inner.is_cut(one, other) && !inner.is_cut(other, one)
    }

    /// Adds a delay in one direction, in microseconds; 0 removes it.
    pub(crate) fn slow(&self, from: MemberId, to: MemberId, slow_us: u64) {
        self.0
            .lock()
            .directions
            .entry((from, to))
            .or_default()
            .slow_us = slow_us;
    }

    /// Freezes a process, or resumes it and delivers what arrived meanwhile.
    pub(crate) fn freeze(&self, id: MemberId, still: bool) {
        executor::freeze(id, still);
        if still {
            return;
        }
        let backlog = {
            let mut inner = self.0.lock();
            inner
                .endpoints
                .get_mut(&id)
                .map(|endpoint| std::mem::take(&mut endpoint.backlog))
        };
        for packet in backlog.unwrap_or_default() {
            self.arrive(packet);
        }
    }

    fn send(
        &self,
        from: Owner,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Response> {
        let (sender, response) = oneshot::channel();
        let packet = {
            let mut inner = self.0.lock();
            let pair = (from.node, to);
            inner.next_id += 1;
            let id = inner.next_id;
            let is_own = inner.alive(from.node) == Some(from);
            let Some(connection) = inner.connected(pair).filter(|_| is_own) else {
                return ready(Err(PeerError::Unreachable(to))).boxed();
            };
            connection.waiting.insert(id, sender);
            Packet {
                from: from.node,
                to,
                connection: pair,
                epoch: connection.epoch,
                id,
                body: Body::Request(kind, request),
            }
        };
        self.transmit(&packet);
        response
            .map(move |response| response.unwrap_or(Err(PeerError::Lost(to))))
            .boxed()
    }

    fn transmit(&self, packet: &Packet) {
        let mut inner = self.0.lock();
        let links = inner.links;
        let (lost, repeated) =
            executor::random(|random| (random.chance(links.loss), random.chance(links.repeat)));
        if lost {
            return;
        }
        let pair = (packet.from, packet.to);
        for _ in 0..=usize::from(repeated) {
            let direction = inner.directions.entry(pair).or_default();
            if direction.cut {
                if direction.held.len() < HELD_MAX {
                    direction.held.push(packet.clone());
                }
                continue;
            }
            let at = inner.arrival(pair);
            let (network, packet) = (self.clone(), packet.clone());
            executor::spawn_for(SIMULATION, 0, async move {
                Timer::at(at).await;
                network.arrive(packet);
            });
        }
    }

    fn arrive(&self, packet: Packet) {
        let mut inner = self.0.lock();
        let connection = inner.connections.entry(packet.connection).or_default();
        let current = connection.up && connection.epoch == packet.epoch;
        let late = !current && executor::now() <= connection.arrives_until;
        let Some(owner) = inner.alive(packet.to).filter(|_| current || late) else {
            return;
        };
        if executor::is_frozen(owner.node) {
            if let Some(endpoint) = inner.endpoints.get_mut(&packet.to) {
                endpoint.backlog.push(packet);
            }
            return;
        }
        match packet.body {
            Body::Response(response) => {
                let connection = inner.connections.entry(packet.connection).or_default();
                let waiting = connection.waiting.remove(&packet.id);
                drop(inner);
                if let Some(waiting) = waiting {
                    // The caller may have timed out.
                    let _ = waiting.send(response);
                }
            }
            Body::Request(kind, request) => {
                let service = inner
                    .endpoints
                    .get(&packet.to)
                    .and_then(|endpoint| endpoint.services[slot(kind)].clone());
                drop(inner);
                executor::record_event(
                    "arrive",
                    &[packet.from, packet.to, executor::digest(&request)],
                    || {
                        format!(
                            "{} → {}: {kind:?}, {} bytes",
                            packet.from,
                            packet.to,
                            request.len()
                        )
                    },
                );
                let back = Packet {
                    from: packet.to,
                    to: packet.from,
                    body: Body::Response(Err(PeerError::Refused(packet.to))),
                    ..packet
                };
                match service {
                    Some(service) => self.serve(owner, &service, request, &back),
                    None => self.transmit(&back),
                }
            }
        }
    }

    /// Handles a request as `net` does: it is polled once inline, and then in its own task.
    fn serve(&self, owner: Owner, service: &Arc<dyn PeerService>, request: Bytes, back: &Packet) {
        let (from, network) = (back.to, self.clone());
        let back = back.clone();
        let response_packet = move |content| Packet {
            body: Body::Response(Ok(content)),
            ..back
        };
        executor::run_as(owner, || {
            let mut response = service.handle(from, request);
            let mut context = Context::from_waker(noop_waker_ref());
            if let Poll::Ready(content) = response.poll_unpin(&mut context) {
                return network.transmit(&response_packet(content));
            }
            executor::spawn(async move {
                let content = response.await;
                network.transmit(&response_packet(content));
            });
        });
    }
}

impl Transport for SimTransport {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Response> {
        self.network.send(self.owner, to, kind, request)
    }

    fn connect_members(&self, members: &BTreeMap<MemberId, Member>) {
        self.network
            .add_members(self.owner, members.keys().copied());
    }

    fn reachable(&self, id: MemberId) -> bool {
        let mut inner = self.network.0.lock();
        inner.connected((self.owner.node, id)).is_some()
    }

    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        let mut inner = self.network.0.lock();
        let before = inner
            .endpoints
            .get_mut(&self.owner.node)
            .filter(|endpoint| endpoint.owner == Some(self.owner))
            .and_then(|endpoint| std::mem::replace(&mut endpoint.services[slot(kind)], service));
        drop(inner);
        drop(before);
    }
}
