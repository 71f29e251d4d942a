//! Replaces a disconnected leader as soon as its lease has expired.
//!
//! openraft waits for the lease, then for a random time, and checks its timers once a heartbeat. This suits a leader
//! that has become silent. When a process ends, however, its connections close, which the peers notice at once. Then
//! they need no random wait, because their order is clear. The next voter after the leader's id is the first candidate,
//! and the others follow one heartbeat apart.
//!
//! *Invariants.* No lease is broken: an attempt begins with a Pre-Vote, which members refuse while the leader may rely
//! on them. So an extra attempt changes no term, and a leader with a majority stays. A recovering member (see
//! `bootstrap`) makes no attempt. openraft's timers cover all other cases.
//!
//! Source: Ongaro's dissertation, 6.4 (leases) and 9.6 (Pre-Vote).

use super::{silence::Silence, voting::VotingState};
use crate::{
    adapter::StateMachine,
    membership::id_after,
    network::{message::Probe, peers::Transport},
    status::{LeaderView, LeaderWatch},
    type_config::TypeConfig,
};
use futures::future::join_all;
use openraft::{AsyncRuntime, Instant as _, Raft, async_runtime::WatchReceiver};
use praline_types::{Member, MemberId, Role};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// The number of attempts per heartbeat. A higher number shortens the time between the end of the lease and the next
/// attempt.
const ATTEMPTS_PER_HEARTBEAT: u32 = 4;
/// The time without a leader after which a member also connects to members that only its config names.
const LOST_AFTER: Duration = Duration::from_secs(10);

/// Watches the connection to the leader.
pub(crate) struct LeaderFailover<RT: AsyncRuntime> {
    pub(crate) raft: Raft<TypeConfig<RT>, StateMachine>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) voting: VotingState,
    pub(crate) id: MemberId,
    /// The members of the config.
    pub(crate) configured: BTreeMap<MemberId, Member>,
    pub(crate) heartbeat: Duration,
    pub(crate) lease: Duration,
    pub(crate) silence: Silence<RT>,
}

impl<RT: AsyncRuntime> LeaderFailover<RT> {
    /// Runs until openraft has stopped.
    pub(crate) async fn run(self) {
        let mut watch = LeaderWatch::<RT>::new(self.raft.server_metrics());
        let mut asked = RT::Instant::now();
        loop {
            let view = watch.current();
            match follows(view) {
                Some(leader) if self.transport.reachable(leader) => {
                    RT::sleep(self.heartbeat).await;
                }
                Some(leader) => self.replace(leader, view, &mut asked).await,
                None => {
                    if let Ok(None) = RT::timeout(self.lease * 2, watch.changed()).await {
                        return;
                    }
                }
            }
            if self.has_stopped() {
                return;
            }
            if view.role != Role::Leader {
                self.connect_new_members(&mut asked).await;
            }
        }
    }

    /// Connects to members that were added while this node was away, if no leader sends messages. One of them may lead,
    /// and this node would refuse its connection. A membership in the log may end such a connection again, so this
    /// repeats until the log names the members. The members that the log names may all be off, so those of a newer config
    /// count, too. `asked` is the time of the last request.
    async fn connect_new_members(&self, asked: &mut RT::Instant) {
        let pause = self.lease * 2;
        if self.silence.current() < pause || asked.elapsed() < pause {
            return;
        }
        let (known, next_id): (BTreeSet<MemberId>, MemberId) = {
            let metrics = self.raft.server_metrics();
            let metrics = metrics.borrow_watched();
            let membership = &metrics.membership_config;
            let set_at = membership.log_id().as_ref().map(|it| it.index);
            let known = membership.nodes().map(|it| *it.0).collect();
            (known, id_after(set_at))
        };
        // A new member adopts the cluster of a member that connects to it, and this one may have the folder of another
        // cluster. So the members in the log are tried first. Removed members have ids below `next_id`.
        let is_lost = self.silence.current() >= LOST_AFTER && !known.is_empty();
        let configured = self.configured.iter();
        let configured = configured.filter(|(id, _)| is_lost && **id >= next_id);
        let configured = configured.map(|(id, member)| (*id, member.clone()));
        let others = known.iter().filter(|id| **id != self.id);
        let probes = join_all(others.map(|id| Probe::request::<RT>(&*self.transport, *id))).await;
        let named = probes.into_iter().flatten().filter_map(|it| it.details);
        let new: BTreeMap<MemberId, Member> = named
            .flat_map(|details| details.members)
            .chain(configured)
            .filter(|(id, _)| *id != self.id && !known.contains(id))
            .collect();
        if !new.is_empty() {
            tracing::debug!(
                members = new.len(),
                "connected to members that are not in the log yet"
            );
            self.transport.connect_members(&new);
        }
        *asked = RT::Instant::now();
    }

    /// Starts elections until there is another leader or term, or the old leader is back.
    async fn replace(&self, leader: MemberId, view: LeaderView, asked: &mut RT::Instant) {
        let watch = LeaderWatch::<RT>::new(self.raft.server_metrics());
        let since = RT::Instant::now();
        let turn = self.turn(leader);
        tracing::debug!(leader, turn, "lost the connection to the leader");
        while watch.current() == view && !self.transport.reachable(leader) && !self.has_stopped() {
            let is_due =
                turn == 0 || since.elapsed() >= self.lease + self.heartbeat.saturating_mul(turn);
            if is_due && self.voting.can_vote() && self.raft.trigger().elect(true).await.is_err() {
                return;
            }
            // A leader may still reach this member although this member cannot reach it.
            let is_urgent = since.elapsed() < self.lease * 2;
            let attempts = if is_urgent { ATTEMPTS_PER_HEARTBEAT } else { 1 };
            RT::sleep(self.heartbeat / attempts).await;
            if !is_urgent {
                self.connect_new_members(asked).await;
            }
        }
    }

    /// Returns the number of reachable members that are candidates before this one.
    fn turn(&self, leader: MemberId) -> u32 {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let voters = metrics.membership_config.membership().voter_ids();
        // The ids after the leader's come first, in a ring.
        let place = |id: MemberId| (id < leader, id);
        let before = voters.filter(|id| {
            *id != leader && place(*id) < place(self.id) && self.transport.reachable(*id)
        });
        u32::try_from(before.count()).unwrap_or(u32::MAX)
    }

    fn has_stopped(&self) -> bool {
        let metrics = self.raft.metrics();
        metrics.borrow_watched().running_state.is_err()
    }
}

/// Returns the leader that a voter follows.
fn follows(view: LeaderView) -> Option<MemberId> {
    view.leader.filter(|_| view.role == Role::Follower)
}
