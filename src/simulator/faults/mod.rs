//! Injects faults and heals them.
//!
//! This file has the faults of one link, process or disk. `compound` has sequences of faults, `members` membership
//! changes, and `restore` restores from a backup. `conditions` names all kinds, and `manual` parses those of a user.
//!
//! *Invariants.* No fault is injected after the cluster is healed. A disk is lost only if the remaining members can
//! recover it (`Cluster::may_lose_disk`).

mod compound;
pub(crate) mod conditions;
pub(crate) mod manual;
mod members;
mod restore;

use crate::{
    plan::{ClusterConfig, Fault},
    world::{
        cluster::{Cluster, EndedCluster, Node},
        disk::DiskFaults,
        executor::{self, SIMULATION, Timer},
        network::LinkConditions,
        node::member,
    },
};
use conditions::Condition;
use members::Interruption;
use praline_types::MemberId;
use std::{sync::atomic::Ordering, time::Duration};

/// The time that the operator takes to replace a disk.
const CHANGE_OF_DISK: Duration = Duration::from_millis(20);
/// The maximum delay of a disk after healing, in microseconds.
const DISK_DELAY_MAX_US: u64 = 4_000;

impl Cluster {
    fn disk(&self, id: MemberId, change: impl FnOnce(&mut DiskFaults)) {
        self.with_node(id, |node| {
            node.damage.failing = true;
            node.hardware.disk.set_faults(change);
        });
    }

    fn cut_both(&self, one: MemberId, other: MemberId, ms: u64) {
        if one == other {
            return;
        }
        self.network.cut(one, other);
        self.network.cut(other, one);
        self.later(ms, move |cluster| {
            cluster.network.heal(one, other);
            cluster.network.heal(other, one);
        });
    }

    /// Injects a fault.
    pub(super) fn inject(&self, fault: Fault) {
        if self.is_healing() {
            return;
        }
        executor::record_event("fault", &[], || format!("{fault:?}"));
        self.count(condition(&fault).name());
        match fault {
            Fault::Cut(from, to, ms) => {
                self.network.cut(from, to);
                self.later(ms, move |cluster| cluster.network.heal(from, to));
            }
            Fault::Isolate(id, ms) => {
                for other in self.ids() {
                    self.cut_both(id, other, ms);
                }
            }
            Fault::Split(sides, ms) => {
                let ids = self.ids();
                for (at, one) in ids.iter().enumerate() {
                    for (other_at, other) in ids.iter().enumerate().skip(at + 1) {
                        if (sides >> at) & 1 != (sides >> other_at) & 1 {
                            self.cut_both(*one, *other, ms);
                        }
                    }
                }
            }
            Fault::Reset(from, to) => self.network.reset(from, to),
            Fault::Slow(from, to, us, ms) => {
                self.network.slow(from, to, us);
                self.later(ms, move |cluster| cluster.network.slow(from, to, 0));
            }
            Fault::LeaderReturn(variant) => self.return_leader(variant),
            Fault::HaltLeader(variant) => self.halt_leader(variant),
            Fault::Latecomer(variant) => self.latecomer(variant),
            Fault::Grow => self.grow(None),
            Fault::InterruptedGrow(variant) => self.grow(Some(Interruption::new(variant))),
            Fault::Remove(id) => self.remove_member(id),
            Fault::Transfer(to) => self.transfer(to),
            Fault::InterruptedTransfer(to, us) => {
                self.transfer(to);
                let cluster = self.clone();
                executor::spawn_for(SIMULATION, 0, async move {
                    Timer::after(Duration::from_micros(us)).await;
                    cluster.inject(Fault::Kill(to, 500));
                });
            }
            _ => self.inject_node_fault(fault),
        }
    }

    /// Injects a fault into a node's process or clock.
    fn inject_node_fault(&self, fault: Fault) {
        match fault {
            Fault::Kill(id, ms) => self.end(id, true, Duration::from_millis(ms)),
            Fault::PowerLoss(id, ms) => self.end(id, false, Duration::from_millis(ms)),
            Fault::Freeze(id, ms) => {
                self.network.freeze(id, true);
                self.later(ms, move |cluster| cluster.network.freeze(id, false));
            }
            Fault::Clock(id, ms) => self.with_node(id, |node| {
                node.hardware.clock_ms.fetch_add(ms, Ordering::Relaxed);
            }),
            Fault::Work(id, ms) => self.with_node(id, |node| {
                node.hardware.work_ms.store(ms, Ordering::Relaxed);
            }),
            Fault::Checkpoint(id) => {
                if let Some(process) = self.process(id) {
                    executor::spawn_for(process.owner, 0, async move {
                        // A node that stops meanwhile takes no checkpoint.
                        let _ = process.consensus.trigger_checkpoint().await;
                    });
                }
            }
            _ => self.inject_disk_fault(fault),
        }
    }

    /// Injects a fault into a node's disk.
    fn inject_disk_fault(&self, fault: Fault) {
        match fault {
            Fault::PowerLossAt(id, operations) => self.with_node(id, |node| {
                let disk = &node.hardware.disk;
                disk.set_faults(|faults| faults.power_fails_in = Some(operations));
            }),
            Fault::DiskFull(id, ms) => {
                self.disk(id, |faults| faults.full = true);
                self.later(ms, move |cluster| {
                    cluster.disk(id, |faults| faults.full = false);
                });
            }
            Fault::BadReads(id, ms) => {
                self.disk(id, |faults| faults.bad_reads = 100);
                self.later(ms, move |cluster| {
                    cluster.disk(id, |faults| faults.bad_reads = 0);
                });
            }
            Fault::SlowDisk(id, us, ms) => {
                let delay = move |cluster: &Self, us| {
                    cluster.with_node(id, |node| {
                        let disk = &node.hardware.disk;
                        disk.set_faults(|faults| faults.delay_us = us);
                    });
                };
                delay(self, us);
                self.later(ms, move |cluster| delay(cluster, 0));
            }
            Fault::Wipe(id, ms) if self.may_lose_disk(id) => {
                self.end(id, true, Duration::from_millis(ms));
                self.with_node(id, Node::wipe);
            }
            // Skip a foreign disk: without its log it may look empty, and its node could join this cluster.
            Fault::LoseLog(id, _) | Fault::LoseChain(id, _) if self.has_foreign_disk(id) => {}
            Fault::LoseLog(id, ms) if self.may_lose_disk(id) => {
                self.end(id, true, Duration::from_millis(ms));
                self.with_node(id, |node| {
                    node.hardware.disk.lose_log();
                    node.damage.incomplete = true;
                    node.recovering = true;
                });
            }
            Fault::LoseChain(id, ms) if self.may_lose_disk(id) => {
                self.end(id, true, Duration::from_millis(ms));
                self.with_node(id, |node| {
                    node.hardware.tables = std::sync::Arc::default();
                    node.damage.incomplete = true;
                    node.recovering = true;
                });
            }
            Fault::BitFlip(id, ms) if self.may_lose_disk(id) => {
                self.end(id, true, Duration::from_millis(ms));
                self.with_node(id, |node| {
                    node.damage.flipped |= node.hardware.disk.flip();
                });
            }
            Fault::Restore(id, ms) => self.restore(id, ms),
            Fault::Foreign(id, ms) if self.may_lose_disk(id) => self.exchange(id, ms),
            _ => {}
        }
    }

    /// Asks the leader to transfer its leadership.
    fn transfer(&self, to: MemberId) {
        for id in self.ids() {
            let Some(process) = self.process(id) else {
                continue;
            };
            if process.consensus.leader().leader == Some(id) && id != to {
                executor::spawn_for(process.owner, 0, async move {
                    // The transfer may fail.
                    let _ = process
                        .consensus
                        .transfer_leadership(Some(&member(to).name))
                        .await;
                });
            }
        }
    }

    /// Takes a backup now, and later restores the node from it.
    fn restore(&self, id: MemberId, ms: u64) {
        let Some(backup) = self.leading().and_then(|process| restore::backup(&process)) else {
            return;
        };
        self.later(ms, move |cluster| {
            if cluster.is_healing() || !cluster.may_lose_disk(id) {
                return;
            }
            cluster.switch_off(id);
            cluster.with_node(id, Node::wipe);
            let cluster = cluster.clone();
            executor::spawn_for(SIMULATION, 0, async move {
                let (common, members) = (cluster.common(), cluster.members());
                match restore::restore(&common, id, &members, &backup).await {
                    Ok((disk, tables)) => cluster.with_node(id, |node| {
                        node.hardware.disk = disk;
                        node.hardware.tables = tables;
                        node.damage.restored = true;
                    }),
                    Err(problem) => cluster
                        .invariants
                        .violated(format!("node {id} cannot be restored: {problem}")),
                }
                cluster.switch_on(id);
            });
        });
    }

    /// Runs a node with another cluster's disk for a while.
    fn exchange(&self, id: MemberId, ms: u64) {
        let Some(EndedCluster { disks, invariants }) = self.foreign() else {
            return;
        };
        let Some(foreign) = disks.get(&id).and_then(|disk| disk.copy().ok()) else {
            return;
        };
        // A single node cannot detect a foreign disk, because it has no peer to compare with.
        if disks.len() == 1 || self.has_foreign_disk(id) {
            return;
        }
        self.end(id, true, CHANGE_OF_DISK);
        self.with_node(id, |node| node.exchange(foreign, invariants));
        self.later(ms, move |cluster| cluster.reinsert_own_disk(id));
    }

    fn has_foreign_disk(&self, id: MemberId) -> bool {
        let mut is_foreign = false;
        self.with_node(id, |node| is_foreign = node.has_foreign_disk());
        is_foreign
    }

    /// Puts a node's own disk back, if it has a foreign one.
    fn reinsert_own_disk(&self, id: MemberId) {
        if !self.has_foreign_disk(id) {
            return;
        }
        self.end(id, true, CHANGE_OF_DISK);
        self.with_node(id, Node::reinsert_own_disk);
    }

    /// Heals all faults and starts all nodes.
    pub(super) fn heal(&self, config: &ClusterConfig) {
        self.set_healing();
        self.network.set_links(LinkConditions {
            loss: 0,
            repeat: 0,
            reorder: 0,
            ..config.links
        });
        let ids = self.ids();
        for one in &ids {
            self.reinsert_own_disk(*one);
            self.network.freeze(*one, false);
            // Reset the connections: they may have lost packets, which an open TCP connection never does.
            self.network.break_all(*one);
            for other in &ids {
                self.network.heal(*one, *other);
                self.network.slow(*one, *other, 0);
            }
            self.with_node(*one, |node| {
                node.hardware.disk.set_faults(|faults| {
                    *faults = DiskFaults {
                        delay_us: faults.delay_us.min(DISK_DELAY_MAX_US),
                        ..DiskFaults::default()
                    };
                });
                node.start_at = node.start_at.map(|at| at.min(executor::now()));
            });
        }
    }
}

/// Returns the condition that a fault belongs to.
fn condition(fault: &Fault) -> Condition {
    match fault {
        Fault::Kill(..) => Condition::Kill,
        Fault::PowerLoss(..) => Condition::PowerLoss,
        Fault::PowerLossAt(..) => Condition::PowerLossInWrite,
        Fault::Freeze(..) => Condition::Freeze,
        Fault::Cut(..) => Condition::Cut,
        Fault::Isolate(..) => Condition::Isolation,
        Fault::Split(..) => Condition::Split,
        Fault::Reset(..) => Condition::Reset,
        Fault::Slow(..) => Condition::SlowLink,
        Fault::DiskFull(..) => Condition::FullDisk,
        Fault::BadReads(..) => Condition::BadReads,
        Fault::SlowDisk(..) => Condition::SlowDisk,
        Fault::Wipe(..) => Condition::Wipe,
        Fault::LoseLog(..) => Condition::LostLog,
        Fault::LoseChain(..) => Condition::LostChain,
        Fault::Restore(..) => Condition::Restore,
        Fault::Foreign(..) => Condition::ForeignFolder,
        Fault::BitFlip(..) => Condition::BitFlip,
        Fault::Clock(..) => Condition::Clock,
        Fault::Work(..) => Condition::Work,
        Fault::Transfer(..) => Condition::Transfer,
        Fault::InterruptedTransfer(..) => Condition::InterruptedTransfer,
        Fault::Checkpoint(..) => Condition::Checkpoint,
        Fault::LeaderReturn(..) => Condition::LeaderReturn,
        Fault::HaltLeader(..) => Condition::HaltedLeader,
        Fault::Latecomer(..) => Condition::Latecomer,
        Fault::Grow => Condition::Grow,
        Fault::InterruptedGrow(..) => Condition::InterruptedChange,
        Fault::Remove(..) => Condition::Remove,
    }
}
