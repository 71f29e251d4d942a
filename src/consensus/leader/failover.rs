//! Replaces a disconnected leader as soon as its lease has expired.
//!
//! openraft waits for the lease and then for a random timeout. That suits an
//! unresponsive leader. When a process exits, its peers see the closed connections at once, and can campaign in a fixed
//! order instead. The next voter after the leader's id campaigns first, and the others follow one heartbeat apart.
//!
//! *Invariants.* No lease is violated: each attempt starts with a Pre-Vote, which members reject while the leader's
//! lease is valid. So a needless attempt raises no term, and a leader with a majority keeps its role. A recovering
//! member (see `start::bootstrap`) does not campaign. openraft's timers cover all other cases.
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

/// The number of Pre-Vote attempts per heartbeat. More attempts shorten the delay after the lease has expired.
const ATTEMPTS_PER_HEARTBEAT: u32 = 4;
/// The time without a leader after which a member also connects to members that are only in its config.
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

    /// Discovers and connects to members that were added while this node was down, if no leader is heard.
    ///
    /// One of them may be the leader, whose connection this node would reject. Applying an older membership may close
    /// such a connection again, so this repeats until the log has the new members. All members in the log may be down,
    /// so those of a newer config are tried too. `asked` is the time of the last probe.
    async fn connect_new_members(&self, asked: &mut RT::Instant) {
        let pause = self.lease * 2;
        if self.silence.current() < pause || asked.elapsed() < pause {
            return;
        }
        let (known, next_id): (BTreeSet<MemberId>, MemberId) = {
            let metrics = self.raft.server_metrics();
            let metrics = metrics.borrow_watched();
            let membership = &metrics.membership_config;
            let set_at = membership.log_id().as_ref().map(|log_id| log_id.index);
            let known = membership.nodes().map(|(id, _)| *id).collect();
            (known, id_after(set_at))
        };
        // Try the members in the log first: this node's directory may be of another cluster, and a new member joins the
        // cluster of any peer that connects to it. Ids below `next_id` belong to removed members.
        let is_lost = self.silence.current() >= LOST_AFTER && !known.is_empty();
        let configured = self.configured.iter();
        let configured = configured.filter(|(id, _)| is_lost && **id >= next_id);
        let configured = configured.map(|(id, member)| (*id, member.clone()));
        let others = known.iter().filter(|id| **id != self.id);
        let probes = join_all(others.map(|id| Probe::request::<RT>(&*self.transport, *id))).await;
        let named = probes.into_iter().flatten().map(|probe| probe.details);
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

    /// Campaigns until the leader or the term changes, or the old leader reconnects.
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
            // Slow down after two leases: the leader may still reach this member over a one-way link.
            let is_urgent = since.elapsed() < self.lease * 2;
            let attempts = if is_urgent { ATTEMPTS_PER_HEARTBEAT } else { 1 };
            RT::sleep(self.heartbeat / attempts).await;
            if !is_urgent {
                self.connect_new_members(asked).await;
            }
        }
    }

    /// Returns the number of reachable voters that campaign before this one.
    fn turn(&self, leader: MemberId) -> u32 {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let voters = metrics.membership_config.membership().voter_ids();
        // Order the ids as a ring that starts after the leader's.
        let rank = |id: MemberId| (id < leader, id);
        let before = voters.filter(|id| {
            *id != leader && rank(*id) < rank(self.id) && self.transport.reachable(*id)
        });
        u32::try_from(before.count()).unwrap_or(u32::MAX)
    }

    fn has_stopped(&self) -> bool {
        let metrics = self.raft.metrics();
        metrics.borrow_watched().running_state.is_err()
    }
}

/// Returns the leader, if this member is a follower.
fn follows(view: LeaderView) -> Option<MemberId> {
    view.leader.filter(|_| view.role == Role::Follower)
}
