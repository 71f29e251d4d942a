//! Runs a leader's background tasks.
//!
//! *`CheckQuorum`*, as in etcd. Over a one-way link a leader's heartbeats can prevent an election while all responses
//! are lost. So a leader that hears from no majority stops sending for a while. It does not step down, and resumes
//! later, because it may be the only member with the whole log.
//!
//! *Joint consensus.* A change of the voters takes two entries: the first has both voter sets, the second only the new
//! one. If the leader fails in between, every commit needs a majority of both sets. So the next leader proposes the
//! second entry.

use crate::{config::ConsensusConfig, handle::Consensus};
use openraft::{AsyncRuntime, Instant as _, async_runtime::WatchReceiver as _};
use praline_types::{Role, Term};
use std::time::Duration;

/// How long a leader without a majority pauses, in election timeouts. This is enough for an election in which a voter
/// with a shorter log waits longer.
const PAUSE_TIMEOUTS: u32 = 3;
/// How long the leader sends again after a pause, in election timeouts.
const RETRY_TIMEOUTS: u32 = 2;

/// Runs the background tasks whenever this member is the leader.
pub(crate) struct Leadership<RT: AsyncRuntime> {
    consensus: Consensus<RT>,
    heartbeat: Duration,
    limit: Duration,
}

impl<RT: AsyncRuntime> Leadership<RT> {
    pub(crate) fn new(consensus: Consensus<RT>, config: &ConsensusConfig) -> Self {
        Self {
            consensus,
            heartbeat: config.heartbeat(),
            limit: config.election_timeout_max(),
        }
    }

    /// Runs until openraft has stopped.
    pub(crate) async fn run(self) {
        let mut watch = self.consensus.watch_leader();
        loop {
            // The watch may still show a term that is over.
            let view = self.consensus.leader();
            if view.role == Role::Leader {
                self.lead(view.term).await;
            } else if watch.changed().await.is_none() {
                return;
            }
            if self.has_stopped() {
                return;
            }
        }
    }

    /// Runs the leader's tasks once per heartbeat, until the term is over.
    async fn lead(&self, term: Term) {
        let acks = self.consensus.quorum().acks();
        let mut check = CheckQuorum::new(self.limit);
        let mut last = RT::Instant::now();
        while self.leads_in(term) && !self.has_stopped() {
            // Cap the elapsed time, so that peers get a chance to respond after this process was suspended.
            let passed = last.elapsed().min(self.heartbeat * 2);
            last = RT::Instant::now();
            let sends = check.sends(passed, self.last_acked(), self.reachable());
            acks.set_paused((!sends).then(|| self.consensus.leader_id(term)));
            if self.consensus.is_joint_consensus() {
                let consensus = self.consensus.clone();
                drop(RT::spawn(async move {
                    // Failing is harmless: the task that began the change may be about to complete it.
                    if let Err(error) = consensus.leave_joint_consensus().await {
                        tracing::debug!(%error, "cannot complete the change of the voters yet");
                    }
                }));
            }
            RT::sleep(self.heartbeat).await;
        }
        acks.set_paused(None);
    }

    /// Returns the last append that a majority has acknowledged within the election timeout.
    fn last_acked(&self) -> Option<u64> {
        let newest = self.consensus.quorum().newest()?;
        (newest.confirmation.age() <= self.limit).then_some(newest.number)
    }

    fn reachable(&self) -> usize {
        let voters = self.consensus.membership().voters.into_iter();
        voters.filter(|id| self.consensus.is_connected(*id)).count()
    }

    fn leads_in(&self, term: Term) -> bool {
        let view = self.consensus.leader();
        view.role == Role::Leader && view.term == term
    }

    fn has_stopped(&self) -> bool {
        let metrics = self.consensus.raft().metrics();
        metrics.borrow_watched().running_state.is_err()
    }
}

/// Decides when a leader pauses and resumes its appends.
#[derive(Debug)]
struct CheckQuorum {
    limit: Duration,
    /// The time since a majority last acknowledged a new append.
    since_ack: Duration,
    acked: Option<u64>,
    reachable: usize,
}

impl CheckQuorum {
    fn new(limit: Duration) -> Self {
        Self {
            limit,
            since_ack: Duration::ZERO,
            acked: None,
            reachable: 0,
        }
    }

    /// Returns whether the leader may send. `passed` is the time since the last call, `acked` the last append that a
    /// majority has acknowledged in time, and `reachable` the number of connected voters.
    fn sends(&mut self, passed: Duration, acked: Option<u64>, reachable: usize) -> bool {
        let is_acked = acked.is_some_and(|number| number == u64::MAX || Some(number) > self.acked);
        // A voter that has just reconnected has had no time to respond.
        let has_reconnected = reachable > std::mem::replace(&mut self.reachable, reachable);
        self.acked = self.acked.max(acked);
        if is_acked || has_reconnected {
            self.since_ack = Duration::ZERO;
        } else {
            self.since_ack += passed;
        }
        let Some(beyond) = self.since_ack.checked_sub(self.limit) else {
            return true;
        };
        let cycle = self.limit * (PAUSE_TIMEOUTS + RETRY_TIMEOUTS);
        let phase = beyond.as_nanos() % cycle.as_nanos().max(1);
        phase >= (self.limit * PAUSE_TIMEOUTS).as_nanos()
    }
}

#[cfg(test)]
mod tests;
