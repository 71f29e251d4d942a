//! Creates, writes, reads and deletes named chains at random nodes, and checks them.
//!
//! | property | checked |
//! | --- | --- |
//! | a chain has each write that was acknowledged before a read | by each read, and on all nodes at the end |
//! | a chain exists unless its deletion was requested, and is gone once that was acknowledged | likewise |
//! | all nodes have the same chains, with sound archives | at the end |

use crate::{
    checks::convergence::{PROGRESS_BOUND, same_chain},
    world::{
        cluster::Cluster,
        executor::{self, Timer},
        node::Process,
    },
};
use alloy::primitives::B256;
use futures::channel::oneshot;
use praline_chain::{audit::audit_states, command::Write};
use praline_replica::{
    Replica,
    api::Backend as _,
    chains::{ChainError, ChainSettings, NewChain},
};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    time::Duration,
};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// Returns a member's settings. Chains sleep within a run, except at the first member, and none expires.
pub(crate) fn settings(member: u64) -> ChainSettings {
    ChainSettings {
        idle_ms: if member == 1 { 600_000 } else { 300 },
        // At the second member, chains keep making room for each other.
        memory_bytes_max: if member == 2 { 400 << 10 } else { u64::MAX },
        ..ChainSettings::default()
    }
}

/// What clients know of a chain.
#[derive(Clone, Debug, Default)]
struct Known {
    name: &'static str,
    /// The keys whose writes were acknowledged.
    keys: BTreeSet<String>,
    /// Whether a client has asked to delete it, or a chain of its name.
    may_be_deleted: bool,
    is_deleted: bool,
}

/// The knowledge of all clients.
#[derive(Clone, Debug, Default)]
struct Knowledge {
    by_number: BTreeMap<u64, Known>,
    /// The names of the deletions that have had no acknowledgement. Each may hit a later chain.
    deleting: Vec<&'static str>,
}

/// The clients of the named chains.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChainClients(Rc<RefCell<Knowledge>>);

impl ChainClients {
    /// Starts operations until the cluster heals.
    pub(crate) async fn run(self, cluster: Cluster) {
        for count in 0_u64.. {
            let ids = cluster.ids();
            let (pause_ms, id, name, kind) = executor::random(|random| {
                // A long pause lets the chains sleep.
                let pause_ms = if random.chance(30) {
                    700
                } else {
                    random.range(1, 40)
                };
                (
                    pause_ms,
                    random.one_of(&ids).copied(),
                    random.one_of(&NAMES).copied(),
                    random.below(20),
                )
            });
            Timer::after(Duration::from_millis(pause_ms)).await;
            if cluster.is_healing() || cluster.violation().is_some() {
                return;
            }
            let mut is_foreign = false;
            cluster.with_node(id.unwrap_or_default(), |node| {
                is_foreign = node.has_foreign_disk();
            });
            let (Some(process), Some(name), false) =
                (id.and_then(|id| cluster.process(id)), name, is_foreign)
            else {
                continue;
            };
            let (clients, invariants) = (self.clone(), cluster.invariants.clone());
            executor::spawn_for(process.owner, 0, async move {
                // A failing disk or a full budget may refuse a request. The last check still needs each chain at each member.
                if let Err(problem) = clients.act(&process.replica, name, (kind, count)).await
                    && !problem.contains(crate::world::disk::BAD_READ)
                    && !problem.contains(crate::world::disk::POWER_LOSS)
                    && !(settings(process.owner.node).memory_bytes_max < u64::MAX
                        && problem.contains("no room for the chain"))
                {
                    invariants.violated(format!("node {}: {problem}", process.owner.node));
                }
            });
        }
    }

    async fn act(
        &self,
        main: &Replica,
        name: &'static str,
        (kind, count): (u64, u64),
    ) -> Result<(), String> {
        let Some(chains) = main.chains() else {
            return Ok(());
        };
        let Some(opened) = self.read(main, name).await? else {
            return Ok(());
        };
        let Some((number, chain)) = opened else {
            drop(
                chains
                    .create(NewChain {
                        name: name.to_owned(),
                        ..NewChain::default()
                    })
                    .await,
            );
            return Ok(());
        };
        let change = |change: &dyn Fn(&mut Known)| {
            self.0.borrow_mut().by_number.get_mut(&number).map(change)
        };
        let key = count.to_string();
        match kind {
            0 => {
                self.begin_deletion(name);
                if chains.delete(name).await.is_ok() {
                    change(&|known| known.is_deleted = true);
                    let deleting = &mut self.0.borrow_mut().deleting;
                    deleting
                        .iter()
                        .position(|other| *other == name)
                        .map(|index| deleting.remove(index));
                }
            }
            1..6 => drop(
                chain
                    .write(Write::Mine {
                        count: 1,
                        interval_seconds: None,
                        timestamp: None,
                    })
                    .await,
            ),
            _ if chain
                .write(Write::KvPut {
                    key: key.clone(),
                    value: String::new(),
                })
                .await
                .is_ok() =>
            {
                change(&|known| known.keys.extend([key.clone()]));
            }
            _ => {}
        }
        Ok(())
    }

    fn begin_deletion(&self, name: &'static str) {
        let mut knowledge = self.0.borrow_mut();
        knowledge.deleting.push(name);
        for known in knowledge
            .by_number
            .values_mut()
            .filter(|known| known.name == name)
        {
            known.may_be_deleted = true;
        }
    }

    /// Opens and reads a chain, as the server does. Returns `None` without a majority, and `Some(None)` without a chain.
    async fn read(
        &self,
        main: &Replica,
        name: &'static str,
    ) -> Result<Option<Option<(u64, Replica)>>, String> {
        let before = self.0.borrow().by_number.clone();
        let (Some(chains), Ok(_)) = (main.chains(), main.read().await) else {
            return Ok(None);
        };
        let opened = match chains.open(name).await {
            Ok(opened) => Some(opened),
            Err(ChainError::Unknown(_)) => None,
            Err(error) => return Err(error.to_string()),
        };
        let number = opened.as_ref().map(|opened| opened.number());
        {
            let mut knowledge = self.0.borrow_mut();
            let is_lost = |(other, known): (&u64, &Known)| {
                known.name == name
                    && !known.may_be_deleted
                    && Some(*other) != number
                    && before.contains_key(other)
            };
            if knowledge.by_number.iter().any(is_lost) {
                return Err(format!("the chain `{name}` is lost"));
            }
            let may_be_deleted = knowledge.deleting.contains(&name)
                || number.is_some_and(|number| main.local().catalogue().get(number).is_none());
            if let Some(number) = number {
                knowledge.by_number.entry(number).or_insert(Known {
                    name,
                    may_be_deleted,
                    ..Known::default()
                });
            }
        }
        let Some((number, opened)) = number.zip(opened) else {
            return Ok(Some(None));
        };
        let known = before.get(&number).cloned().unwrap_or_default();
        if known.is_deleted {
            return Err(format!("the chain `{name}` is served after its deletion"));
        }
        let Ok(replica) = opened.replica() else {
            return Ok(None);
        };
        let Ok(chain) = replica.read().await else {
            return Ok(None);
        };
        match known.keys.iter().find(|key| chain.kv_entry(key).is_none()) {
            Some(key) => Err(format!(
                "the chain `{name}` lacks the acknowledged write {key}"
            )),
            None => Ok(Some(Some((number, replica)))),
        }
    }

    /// Checks the chains of a healthy cluster.
    pub(crate) async fn check(&self, cluster: &Cluster) -> Result<(), String> {
        let deadline = executor::now() + PROGRESS_BOUND;
        loop {
            same_chain(cluster).await?;
            let mut all = BTreeSet::new();
            for process in cluster
                .ids()
                .into_iter()
                .filter_map(|id| cluster.process(id))
            {
                let (clients, node, (sender, inspected)) =
                    (self.clone(), process.owner.node, oneshot::channel());
                executor::spawn_for(process.owner, 0, async move {
                    drop(sender.send(clients.inspect(&process).await));
                });
                all.insert(
                    inspected
                        .await
                        .unwrap_or(Ok(None))
                        .map_err(|problem| format!("node {node}: {problem}"))?,
                );
            }
            // A late operation may have changed a chain between two nodes.
            if cluster.violation().is_some() || (all.len() == 1 && !all.contains(&None)) {
                return Ok(());
            }
            if executor::now() >= deadline {
                return Err(format!(
                    "the nodes do not reach the same named chains: {all:?}"
                ));
            }
            Timer::after(Duration::from_millis(100)).await;
        }
    }

    /// Returns the positions of a node's chains; `None` if it cannot read one.
    async fn inspect(&self, process: &Process) -> Result<Option<Vec<Option<B256>>>, String> {
        let mut positions = Vec::new();
        for name in NAMES {
            let Some(opened) = self.read(&process.replica, name).await? else {
                return Ok(None);
            };
            if let Some((_, replica)) = &opened {
                let audited = audit_states(&replica.local(), replica.archive(), |_| {});
                audited.map_err(|error| format!("the archive of the chain `{name}`: {error}"))?;
            }
            positions.push(opened.map(|(_, replica)| replica.local().position()));
        }
        Ok(Some(positions))
    }
}
