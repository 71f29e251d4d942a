//! Runs a leader's tasks beside replication.
//!
//! *A leader without answers pauses* (etcd's `CheckQuorum`). Its heartbeats may reach the others and prevent an
//! election, while their answers are lost. So it stops sending for a while. It does not step down, because it may be the
//! only member with the whole log: later it sends again.
//!
//! *A leader completes changes of the voters.* Such a change takes two entries: the first has both sets of voters, the
//! second the new set alone. If a leader ends between them, everything needs a majority of both sets until the next
//! leader proposes the second entry.

use crate::{config::ConsensusConfig, handle::Consensus};
use openraft::{AsyncRuntime, Instant as _, async_runtime::WatchReceiver as _};
use praline_types::{Role, Term};
use std::time::Duration;

/// The pause of a leader without answers, in election timeouts. It suffices for an election in which a voter with a
/// shorter log waits longer.
const PAUSE_TIMEOUTS: u32 = 3;
/// The time for which the leader then sends again, in election timeouts.
const RETRY_TIMEOUTS: u32 = 2;

/// Runs the tasks of a member that may lead.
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
            let view = watch.current();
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

    /// Runs the leader's tasks once a heartbeat, until the term is over.
    async fn lead(&self, term: Term) {
        let acks = self.consensus.quorum().acks();
        let mut check = CheckQuorum::new(self.limit);
        let mut last = RT::Instant::now();
        while self.leads_in(term) && !self.has_stopped() {
            // After a halt of this process, the others get time to answer first.
            let passed = last.elapsed().min(self.heartbeat * 2);
            last = RT::Instant::now();
            let sends = check.sends(passed, self.last_answered(), self.reachable());
            acks.set_paused((!sends).then(|| self.consensus.leader_id(term)));
            if self.consensus.is_joint_consensus() {
                let consensus = self.consensus.clone();
                drop(RT::spawn(async move {
                    // The client's request may be about to complete the change.
                    if let Err(error) = consensus.leave_joint_consensus().await {
                        tracing::debug!(%error, "cannot complete the change of the voters yet");
                    }
                }));
            }
            RT::sleep(self.heartbeat).await;
        }
        acks.set_paused(None);
    }

    /// Returns the last append that a majority has answered in time.
    fn last_answered(&self) -> Option<u64> {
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

/// Decides when a leader sends.
#[derive(Debug)]
struct CheckQuorum {
    limit: Duration,
    /// The time since a majority last answered a new append.
    unanswered: Duration,
    answered: Option<u64>,
    reachable: usize,
}

impl CheckQuorum {
    fn new(limit: Duration) -> Self {
        Self {
            limit,
            unanswered: Duration::ZERO,
            answered: None,
            reachable: 0,
        }
    }

    /// Returns whether the leader sends. `passed` is the time since the last call, `answered` the last append that a
    /// majority has answered in time, and `reachable` the number of connected voters.
    fn sends(&mut self, passed: Duration, answered: Option<u64>, reachable: usize) -> bool {
        let is_answered = answered.is_some_and(|it| it == u64::MAX || Some(it) > self.answered);
        // A voter that has just reconnected had no time to answer.
        let is_met = reachable > std::mem::replace(&mut self.reachable, reachable);
        self.answered = self.answered.max(answered);
        if is_answered || is_met {
            self.unanswered = Duration::ZERO;
        } else {
            self.unanswered += passed;
        }
        let Some(beyond) = self.unanswered.checked_sub(self.limit) else {
            return true;
        };
        let cycle = self.limit * (PAUSE_TIMEOUTS + RETRY_TIMEOUTS);
        let place = beyond.as_nanos() % cycle.as_nanos().max(1);
        place >= (self.limit * PAUSE_TIMEOUTS).as_nanos()
    }
}

#[cfg(test)]
mod tests;
