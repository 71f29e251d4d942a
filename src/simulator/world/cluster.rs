//! Starts and kills the processes of the simulated cluster's nodes.
//!
//! *Invariant.* A process may exit by itself only because of an injected power or disk fault. Any other exit is a
//! violation.

use super::{
    executor::{self, Owner, SIMULATION, Timer},
    network::Network,
    node::{self, Common, Hardware, Process, member},
};
use crate::{
    checks::{history::History, invariants::Invariants},
    plan::{ClusterConfig, Operation},
    workload::client,
};
use praline_consensus::{BACKUP_SUPERSEDED, INITIAL_MEMBERS_MAX};
use praline_types::{Member, MemberId};
use std::{cell::RefCell, collections::BTreeMap, rc::Rc, time::Duration};

/// The interval at which the operator checks the nodes.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The delay before the operator restarts a node that exited by itself.
const RESTART_PAUSE: Duration = Duration::from_millis(150);
/// The offset of process numbers after a foreign cluster has run, which keeps all owners unique.
const EARLIER_PROCESSES: u64 = 1_000;
/// The maximum time after which a client disconnects, in microseconds.
const HANG_UP_MAX_US: u64 = 40_000;

/// The faults that a disk has had. Each justifies certain reasons for a node to stop.
// The faults are independent of each other.
#[allow(clippy::struct_excessive_bools)]
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskDamage {
    /// The disk was full or could not be read.
    pub(crate) failing: bool,
    /// A bit was flipped.
    pub(crate) flipped: bool,
    /// A part of the data was lost.
    pub(crate) incomplete: bool,
    /// The data came from a backup.
    pub(crate) restored: bool,
}

pub(crate) struct Node {
    pub(crate) hardware: Hardware,
    process: Option<Process>,
    last_process: u64,
    /// The time of the next start.
    pub(crate) start_at: Option<Duration>,
    /// The process that is starting.
    starting: Option<Owner>,
    pub(crate) damage: DiskDamage,
    /// Whether the node lost its disk and has not recovered yet.
    pub(crate) recovering: bool,
    /// The entries and chains that the node is compared with.
    pub(crate) invariants: Invariants,
    /// The members of its config.
    configured: Option<BTreeMap<MemberId, Member>>,
    /// Its own disk, while another cluster's disk is in use.
    own: Option<RemovedDisk>,
    /// The stop reasons of a node with a diverged history. `None` if the node has the cluster's history.
    pub(crate) outdated: Option<Vec<String>>,
}

/// A disk that was taken out of its node.
struct RemovedDisk {
    hardware: Hardware,
    invariants: Invariants,
    damage: DiskDamage,
    recovering: bool,
}

impl Node {
    /// Returns a node that is about to start.
    pub(crate) fn new(id: MemberId, invariants: Invariants) -> Self {
        Self {
            hardware: Hardware::new(id),
            process: None,
            last_process: 0,
            start_at: Some(executor::now()),
            starting: None,
            damage: DiskDamage::default(),
            recovering: false,
            invariants,
            configured: None,
            own: None,
            outdated: None,
        }
    }

    /// Replaces the node's disk with another cluster's.
    pub(crate) fn exchange(&mut self, foreign: Hardware, invariants: Invariants) {
        self.own = Some(RemovedDisk {
            hardware: std::mem::replace(&mut self.hardware, foreign),
            invariants: std::mem::replace(&mut self.invariants, invariants),
            damage: std::mem::take(&mut self.damage),
            recovering: std::mem::take(&mut self.recovering),
        });
    }

    /// Puts the node's own disk back.
    pub(crate) fn reinsert_own_disk(&mut self) {
        if let Some(own) = self.own.take() {
            self.hardware = own.hardware;
            self.invariants = own.invariants;
            self.damage = own.damage;
            self.recovering = own.recovering;
        }
    }

    pub(crate) fn has_foreign_disk(&self) -> bool {
        self.own.is_some()
    }

    /// Replaces the disk with an empty one. A node with another cluster's disk becomes a member of its own cluster
    /// again.
    pub(crate) fn wipe(&mut self) {
        if let Some(own) = self.own.take() {
            self.invariants = own.invariants;
        }
        self.hardware.disk.wipe();
        self.hardware.tables = std::sync::Arc::default();
        self.damage = DiskDamage::default();
        self.recovering = true;
    }

    /// Returns whether the node still has all votes and entries that it acknowledged.
    fn has_history(&self) -> bool {
        !self.recovering && !self.damage.flipped && self.own.is_none()
    }
}

/// The disks of a cluster that has been shut down.
#[derive(Clone, Debug)]
pub(crate) struct EndedCluster {
    pub(crate) disks: BTreeMap<MemberId, Hardware>,
    pub(crate) invariants: Invariants,
}

struct Inner {
    common: Common,
    members: BTreeMap<MemberId, Member>,
    nodes: BTreeMap<MemberId, Node>,
    next_id: MemberId,
    /// The number of faults by condition.
    done: BTreeMap<&'static str, u64>,
    healing: bool,
    closed: bool,
    /// See [`ClusterConfig`].
    keeps_config: bool,
    leaving: u64,
    late_copy_after: Option<Duration>,
    foreign: Option<EndedCluster>,
}

/// A cluster. Clones share it.
#[derive(Clone)]
pub(crate) struct Cluster {
    inner: Rc<RefCell<Inner>>,
    pub(crate) network: Network,
    pub(crate) invariants: Invariants,
    pub(crate) history: History,
}

impl Cluster {
    /// Returns a cluster whose nodes are about to start. `foreign` is an earlier cluster with the same config.
    pub(crate) fn new(
        config: &ClusterConfig,
        common: Common,
        foreign: Option<EndedCluster>,
    ) -> Self {
        let members: BTreeMap<MemberId, Member> =
            (1..=config.nodes).map(|id| (id, member(id))).collect();
        let invariants = Invariants::default();
        let nodes = members.keys().map(|id| {
            let mut node = Node::new(*id, invariants.clone());
            let disk = &node.hardware.disk;
            disk.set_faults(|faults| faults.delay_us = config.disk_delay_us);
            if foreign.is_some() {
                node.last_process = EARLIER_PROCESSES;
            }
            // The last members start late.
            let from_last = usize::try_from(config.nodes - id).unwrap_or(usize::MAX);
            if let Some(late_ms) = config.late_ms.get(from_last).filter(|_| config.nodes > 1) {
                node.start_at = Some(executor::now() + Duration::from_millis(*late_ms));
            }
            (*id, node)
        });
        let inner = Inner {
            common,
            nodes: nodes.collect(),
            next_id: INITIAL_MEMBERS_MAX + 1,
            members,
            done: BTreeMap::new(),
            healing: false,
            closed: false,
            keeps_config: config.keeps_config,
            leaving: config.leaving,
            late_copy_after: config.late_copy_after,
            foreign,
        };
        let cluster = Self {
            inner: Rc::new(RefCell::new(inner)),
            network: Network::new(config.links),
            invariants,
            history: History::default(),
        };
        executor::spawn_for(SIMULATION, 0, cluster.clone().operate());
        cluster
    }

    /// Shuts the cluster down and returns the disks that have its history. An empty log may join any cluster.
    pub(crate) fn close(&self) -> EndedCluster {
        let applied = |id: MemberId| self.process(id)?.consensus.applied_index();
        let mut joined = self.ids();
        joined.retain(|id| applied(*id).is_some());
        for id in self.ids() {
            self.switch_off(id);
        }
        let mut inner = self.inner.borrow_mut();
        inner.closed = true;
        let disks = inner.nodes.iter().filter(|(id, _)| joined.contains(id));
        EndedCluster {
            disks: disks
                .map(|(id, node)| (*id, node.hardware.clone()))
                .collect(),
            invariants: self.invariants.clone(),
        }
    }

    /// Returns the running process of a node.
    pub(crate) fn process(&self, id: MemberId) -> Option<Process> {
        let inner = self.inner.borrow();
        inner.nodes.get(&id).and_then(|node| node.process.clone())
    }

    /// Returns the ids of all members.
    pub(crate) fn ids(&self) -> Vec<MemberId> {
        self.inner.borrow().nodes.keys().copied().collect()
    }

    /// Adds a node with an id that was never used.
    pub(crate) fn insert(&self) -> MemberId {
        let mut inner = self.inner.borrow_mut();
        let id = inner.next_id;
        inner.next_id += 1;
        inner.members.insert(id, member(id));
        inner
            .nodes
            .insert(id, Node::new(id, self.invariants.clone()));
        id
    }

    /// Removes a node.
    pub(crate) fn remove_node(&self, id: MemberId) {
        executor::record_event("remove_node", &[id], || format!("node {id}"));
        self.end(id, true, Duration::ZERO);
        let mut inner = self.inner.borrow_mut();
        inner.members.remove(&id);
        let node = inner.nodes.remove(&id);
        drop(inner);
        drop(node);
    }

    /// Returns the number of faults by condition.
    pub(crate) fn done(&self) -> BTreeMap<&'static str, u64> {
        self.inner.borrow().done.clone()
    }

    /// Sends a client's operation to a node, if it runs.
    pub(crate) fn send(&self, id: MemberId, operation: Operation) -> Option<u64> {
        let process = self.process(id)?;
        let leaving = {
            let inner = self.inner.borrow();
            if inner.healing { 0 } else { inner.leaving }
        };
        let hang_up_after = executor::random(|random| {
            let leaves = random.chance(leaving);
            leaves.then(|| Duration::from_micros(random.below(HANG_UP_MAX_US)))
        });
        let late_copy_after = self.inner.borrow().late_copy_after;
        Some(client::send(
            &process,
            (&self.history, &self.invariants),
            operation,
            hang_up_after,
            late_copy_after,
        ))
    }

    /// Returns the first violated invariant, of this cluster or of nodes with a diverged history.
    pub(crate) fn violation(&self) -> Option<String> {
        let inner = self.inner.borrow();
        let all = inner.nodes.values().map(|node| &node.invariants);
        let mut all = std::iter::once(&self.invariants).chain(all);
        all.find_map(|invariants| invariants.log().violation.clone())
    }

    /// Kills a node and does not restart it.
    pub(crate) fn switch_off(&self, id: MemberId) {
        self.end(id, true, Duration::ZERO);
        self.with_node(id, |node| node.start_at = None);
    }

    /// Starts a node that was switched off.
    pub(crate) fn switch_on(&self, id: MemberId) {
        self.with_node(id, |node| node.start_at = Some(executor::now()));
    }

    /// Returns the initial members that have never run.
    pub(crate) fn newcomers(&self) -> Vec<MemberId> {
        let inner = self.inner.borrow();
        let nodes = inner.nodes.iter();
        let newcomers =
            nodes.filter(|(id, node)| **id <= INITIAL_MEMBERS_MAX && node.configured.is_none());
        newcomers.map(|(id, _)| *id).collect()
    }

    pub(crate) fn common(&self) -> Common {
        self.inner.borrow().common.clone()
    }

    /// Returns the current members.
    pub(crate) fn members(&self) -> BTreeMap<MemberId, Member> {
        self.inner.borrow().members.clone()
    }

    pub(crate) fn foreign(&self) -> Option<EndedCluster> {
        self.inner.borrow().foreign.clone()
    }

    /// Returns whether no more faults are allowed.
    pub(crate) fn is_healing(&self) -> bool {
        self.inner.borrow().healing
    }

    pub(crate) fn set_healing(&self) {
        self.inner.borrow_mut().healing = true;
    }

    /// Acts as the operator: starts the nodes that are due, and checks why others exited.
    async fn operate(self) {
        while !self.inner.borrow().closed {
            for (owner, reason) in executor::take_failures() {
                self.process_ended(owner, &reason);
            }
            let due: Vec<MemberId> = {
                let inner = self.inner.borrow();
                let due = inner
                    .nodes
                    .iter()
                    .filter(|(_, node)| node.start_at.is_some_and(|at| at <= executor::now()));
                due.map(|(id, _)| *id).collect()
            };
            for id in due {
                self.start(id);
            }
            self.update_recovering();
            Timer::after(CHECK_INTERVAL).await;
        }
    }

    /// Updates which nodes have recovered from the loss of their disks.
    fn update_recovering(&self) {
        let mut inner = self.inner.borrow_mut();
        for node in inner.nodes.values_mut().filter(|node| node.recovering) {
            if let Some(process) = &node.process
                && process.consensus.status().votes
            {
                node.recovering = false;
            }
        }
    }

    fn process_ended(&self, owner: Owner, reason: &str) {
        let known = {
            let inner = self.inner.borrow();
            inner.nodes.get(&owner.node).is_some_and(|node| {
                node.starting == Some(owner)
                    || node
                        .process
                        .as_ref()
                        .is_some_and(|process| process.owner == owner)
            })
        };
        if !known {
            return;
        }
        executor::record_event("died", &[owner.node], || {
            format!("node {}: {reason}", owner.node)
        });
        self.check_stop(owner.node, reason);
        // Every third exit keeps the page cache, even between a write and its sync. The others are power losses.
        self.end(owner.node, owner.process % 3 == 2, RESTART_PAUSE);
    }

    /// Checks whether a node may stop for this reason.
    fn check_stop(&self, id: MemberId, reason: &str) {
        let mut inner = self.inner.borrow_mut();
        let Some(node) = inner.nodes.get_mut(&id) else {
            return;
        };
        let damage = node.damage;
        let by_power = reason.contains(super::disk::POWER_LOSS) || reason == "power";
        let by_disk = damage.failing
            && [
                "no space",
                "no storage space",
                "cannot be read",
                "sector",
                "store failed",
            ]
            .iter()
            .any(|words| reason.contains(words));
        let by_bit = damage.flipped && reason.contains("damaged");
        // An incomplete disk may be rejected too, with the same advice to remove it.
        let by_loss = damage.incomplete && reason.contains("remove");
        let by_backup = damage.restored && reason.contains(BACKUP_SUPERSEDED);
        let is_foreign = node.own.is_some() && reason.contains("cluster");
        if by_bit || by_loss {
            // Follow the advice of the error message.
            node.wipe();
        }
        if let Some(reasons) = &mut node.outdated {
            reasons.push(reason.to_owned());
        } else if !(by_power || by_disk || by_bit || by_loss || by_backup || is_foreign) {
            drop(inner);
            self.invariants
                .violated(format!("node {id} stopped by itself: {reason}"));
        }
    }

    /// Kills a node's process and schedules the restart. With `kept` the page cache survives; otherwise the power
    /// fails.
    pub(crate) fn end(&self, id: MemberId, kept: bool, pause: Duration) {
        let (owner, ended) = {
            let mut inner = self.inner.borrow_mut();
            let Some(node) = inner.nodes.get_mut(&id) else {
                return;
            };
            node.start_at = Some(executor::now() + pause);
            let starting = node.starting.take();
            let process = node.process.take();
            let owner = starting.or_else(|| process.as_ref().map(|process| process.owner));
            node.hardware.disk.crash(kept);
            (owner, process)
        };
        self.network.freeze(id, false);
        self.network.leave(id, !kept);
        if let Some(owner) = owner {
            executor::kill(owner);
        }
        drop(ended);
    }

    /// Starts a process for a node.
    fn start(&self, id: MemberId) {
        let (common, hardware, members, owner, invariants) = {
            let mut inner = self.inner.borrow_mut();
            let (common, current) = (inner.common.clone(), inner.members.clone());
            let keeps_config = inner.keeps_config;
            let Some(node) = inner.nodes.get_mut(&id) else {
                return;
            };
            node.start_at = None;
            if node.process.is_some() || node.starting.is_some() {
                return;
            }
            node.last_process += 1;
            let owner = Owner {
                node: id,
                process: node.last_process,
            };
            node.starting = Some(owner);
            let first = node.configured.get_or_insert_with(|| current.clone());
            // A node needs a new config once no other member of its first one is left.
            let is_useful = first
                .keys()
                .any(|other| *other != id && current.contains_key(other));
            let members = if keeps_config && is_useful {
                first.clone()
            } else {
                current
            };
            let invariants = node.invariants.clone();
            (common, node.hardware.clone(), members, owner, invariants)
        };
        executor::record_event("start", &[id, owner.process], || {
            format!("node {id} starts process {}", owner.process)
        });
        let cluster = self.clone();
        let starting = node::start(
            common,
            hardware,
            members,
            owner,
            self.network.clone(),
            invariants,
        );
        executor::spawn_for(owner, 0, async move {
            match starting.await {
                Ok(process) => {
                    let mut inner = cluster.inner.borrow_mut();
                    if let Some(node) = inner.nodes.get_mut(&id) {
                        node.starting = None;
                        node.process = Some(process);
                    }
                }
                Err(reason) => executor::fail(owner, format!("it cannot start: {reason}")),
            }
        });
    }

    pub(crate) fn later(&self, pause_ms: u64, work: impl FnOnce(&Self) + 'static) {
        let cluster = self.clone();
        executor::spawn_for(SIMULATION, 0, async move {
            Timer::after(Duration::from_millis(pause_ms)).await;
            work(&cluster);
        });
    }

    pub(crate) fn count(&self, name: &'static str) {
        *self.inner.borrow_mut().done.entry(name).or_default() += 1;
    }

    /// Returns whether the cluster can recover if this node loses its disk now.
    ///
    /// The cluster must have a leader, or no entries, and no other node may be recovering. The other voters must be a
    /// majority in the membership of every running node, because the leader's latest change can be lost with its disk.
    /// A stopped node's membership is known only if the run has had no membership change.
    pub(crate) fn may_lose_disk(&self, id: MemberId) -> bool {
        let changes = {
            let inner = self.inner.borrow();
            ["grow", "interrupted-change", "remove"]
                .iter()
                .any(|name| inner.done.contains_key(name))
        };
        let can_elect = |id: MemberId| match self.process(id) {
            Some(process) => {
                let mut voters = process.consensus.voters_by_config().into_iter();
                voters.all(|count| count > 2)
            }
            None => !changes && self.ids().len() > 2,
        };
        (self.leading().is_some() || self.invariants.log().by_index.is_empty())
            && self.ids().into_iter().all(can_elect)
            && self.others_have_history(id)
    }

    /// Returns whether all nodes except `but` still have what they acknowledged.
    pub(crate) fn others_have_history(&self, but: MemberId) -> bool {
        let inner = self.inner.borrow();
        let others = inner.nodes.iter().filter(|(id, _)| **id != but);
        others.into_iter().all(|(_, node)| node.has_history())
    }

    pub(crate) fn with_node(&self, id: MemberId, work: impl FnOnce(&mut Node)) {
        if let Some(node) = self.inner.borrow_mut().nodes.get_mut(&id) {
            work(node);
        }
    }
}
