//! Adds and removes members while the cluster runs. A new node is started, added as a learner and promoted; a removed
//! one is switched off.

use crate::{
    plan::{Fault, NODES_MAX},
    world::{
        cluster::Cluster,
        executor::{self, SIMULATION, Timer},
        node::{Process, member},
        random::Random,
    },
};
use futures::future::{Either, select};
use praline_consensus::MemberChange;
use praline_types::MemberId;
use std::time::Duration;

/// How long the operator retries a request to the leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a healed cluster may take to have a confirmed leader. A member may still have seconds of work left.
const LEADER_LIMIT: Duration = Duration::from_secs(10);
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(100);

/// An event that interrupts a membership change.
#[derive(Clone, Copy, Debug)]
pub(super) enum Interruption {
    /// The leader is killed after a delay, and stays down for this many milliseconds.
    Kill(Duration, u64),
    /// The client disconnects after a delay.
    HangUp(Duration),
}

impl Interruption {
    /// Derives an interruption from a random number.
    pub(super) fn new(variant: u64) -> Self {
        let mut random = Random::new(variant, 5);
        // A promotion takes a few round trips.
        let longest_us = *random.one_of(&[1_000, 5_000, 30_000]).unwrap_or(&1_000);
        let after = Duration::from_micros(random.below(longest_us));
        if random.chance(700) {
            Self::Kill(after, random.range(50, 1_500))
        } else {
            Self::HangUp(after)
        }
    }
}

impl Cluster {
    /// Returns the process that considers itself the leader.
    pub(crate) fn leading(&self) -> Option<Process> {
        let processes = self.ids().into_iter().filter_map(|id| self.process(id));
        processes.into_iter().find(|process| {
            let id = process.owner.node;
            process.consensus.leader().leader == Some(id)
        })
    }

    /// Starts a new node and promotes it to a voter. The first promotion may be interrupted.
    pub(super) fn grow(&self, mut interruption: Option<Interruption>) {
        let Some(id) = self.new_node() else {
            return;
        };
        let cluster = self.clone();
        executor::spawn_for(SIMULATION, 0, async move {
            let deadline = executor::now() + REQUEST_TIMEOUT;
            let mut is_added = false;
            while executor::now() < deadline && cluster.ids().contains(&id) {
                if let Some(process) = cluster.leading() {
                    let known = process
                        .consensus
                        .status()
                        .members
                        .get(&id)
                        .map(|member| member.voter);
                    match known {
                        None if !is_added => is_added = cluster.add(process, id).await,
                        Some(false) => {
                            let interruption = interruption.take();
                            cluster.promote(process, id, interruption).await;
                        }
                        Some(true) => return,
                        None => {}
                    }
                }
                Timer::after(PAUSE).await;
            }
        });
    }

    /// Asks the leader to add a learner. The request may take effect even if it fails.
    async fn add(&self, process: Process, id: MemberId) -> bool {
        executor::record_event("add", &[process.owner.node, id], || {
            format!("leader {} adds node {id}", process.owner.node)
        });
        let consensus = process.consensus;
        within_process(process.owner, REQUEST_TIMEOUT, async move {
            consensus.add_numbered(id, &member(id), false).await
        })
        .await;
        true
    }

    async fn promote(&self, process: Process, id: MemberId, interruption: Option<Interruption>) {
        let leader = process.owner.node;
        executor::record_event("promote", &[leader, id], || {
            format!("leader {leader} promotes node {id}: {interruption:?}")
        });
        let hang_up_after = match interruption {
            Some(Interruption::HangUp(after)) => after,
            Some(Interruption::Kill(after, away_ms)) => {
                let cluster = self.clone();
                executor::spawn_for(SIMULATION, 0, async move {
                    Timer::after(after).await;
                    cluster.inject(Fault::Kill(leader, away_ms));
                });
                REQUEST_TIMEOUT
            }
            None => REQUEST_TIMEOUT,
        };
        let consensus = process.consensus;
        let change = MemberChange::Promote(member(id).name);
        within_process(process.owner, hang_up_after, async move {
            consensus.change_members(&change, false).await
        })
        .await;
    }

    /// Removes a member and then switches it off.
    pub(super) fn remove_member(&self, id: MemberId) {
        if self.ids().len() < 4 || !self.others_have_history(0) {
            return;
        }
        let Some(process) = self.leading() else {
            return;
        };
        let cluster = self.clone();
        executor::spawn_for(SIMULATION, 0, async move {
            executor::record_event("remove", &[process.owner.node, id], || {
                format!("leader {} removes node {id}", process.owner.node)
            });
            let consensus = process.consensus;
            let change = MemberChange::Remove(member(id).name);
            // A busy leader completes the removal after `reconcile`, so the operator must still be waiting then.
            let done = within_process(process.owner, LEADER_LIMIT, async move {
                consensus.change_members(&change, false).await
            })
            .await;
            if done {
                cluster.remove_node(id);
            }
        });
    }

    /// Switches off nodes that are not members. A removal may have taken effect although its client got no response.
    pub(crate) async fn reconcile(&self) {
        let deadline = executor::now() + LEADER_LIMIT;
        while executor::now() < deadline {
            // The next leader may drop a membership that is not committed.
            let fresh = self.leading().filter(|Process { consensus, .. }| {
                consensus.quorum_is_fresh(2 * PAUSE)
                    && consensus.membership().index <= consensus.status().committed_index
            });
            if let Some(process) = fresh {
                let members = process.consensus.status().members;
                for id in self.ids() {
                    if !members.contains_key(&id) {
                        self.remove_node(id);
                    }
                }
                return;
            }
            Timer::after(PAUSE).await;
        }
    }

    fn new_node(&self) -> Option<MemberId> {
        if self.ids().len() as u64 >= NODES_MAX {
            return None;
        }
        Some(self.insert())
    }
}

/// Runs a request in a node's process with a timeout; returns whether it succeeded.
async fn within_process<E: 'static>(
    owner: executor::Owner,
    hang_up_after: Duration,
    request: impl Future<Output = Result<MemberId, E>> + 'static,
) -> bool {
    let (sender, receiver) = futures::channel::oneshot::channel();
    executor::spawn_for(owner, 0, async move {
        let request = std::pin::pin!(request);
        if let Either::Left((result, _)) = select(request, Timer::after(hang_up_after)).await {
            let _ = sender.send(result.is_ok());
        }
    });
    match select(receiver, Timer::after(REQUEST_TIMEOUT.max(hang_up_after))).await {
        Either::Left((Ok(done), _)) => done,
        _ => false,
    }
}
