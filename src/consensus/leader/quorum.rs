//! Tracks which of a leader's appends a majority has acknowledged.
//!
//! *Invariants.* A response acknowledges its own append, never a later one. openraft's own tracking can credit an old
//! response to a newer append, because it identifies appends only by their last entry. So reads rely on this module
//! alone. openraft's tracking decides only whether a leader accepts writes, which affects availability and not safety.
//!
//! Appends are numbered, so `ReadIndex` needs no clock. Leases use the send times (see `lease`).
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014), 6.4.

use super::lease::Confirmation;
use crate::{
    adapter::StateMachine,
    proposals::ProposeError,
    status::LeaderWatch,
    type_config::{LeaderId, TypeConfig},
};
use futures::{channel::oneshot, future::select};
use openraft::{AsyncRuntime, Instant as _, Raft, RaftMetrics, async_runtime::WatchReceiver as _};
use parking_lot::Mutex;
use praline_types::{
    MemberId, Term,
    failpoint::{self, Failpoint},
    majority,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// An append that was sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sent<I> {
    /// The sequence number among this member's appends.
    number: u64,
    /// A time just before the append was sent.
    at: I,
}

impl<I> Sent<I> {
    pub(crate) fn number(&self) -> u64 {
        self.number
    }
}

struct Record<I> {
    /// The leader whose appends were acknowledged.
    leader: Option<LeaderId>,
    /// The last append that each peer has acknowledged.
    acked: BTreeMap<MemberId, Sent<I>>,
    /// The leader that has paused its appends (see `tasks`).
    paused: Option<LeaderId>,
    waiting: Vec<oneshot::Sender<()>>,
}

struct Shared<I> {
    sent: AtomicU64,
    record: Mutex<Record<I>>,
}

/// Records the acknowledgements of appends. Clones share the record.
pub(crate) struct Acks<RT: AsyncRuntime>(Arc<Shared<RT::Instant>>);

impl<RT: AsyncRuntime> Clone for Acks<RT> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<RT: AsyncRuntime> Default for Acks<RT> {
    fn default() -> Self {
        Self(Arc::new(Shared {
            sent: AtomicU64::new(0),
            record: Mutex::new(Record {
                leader: None,
                acked: BTreeMap::new(),
                paused: None,
                waiting: Vec::new(),
            }),
        }))
    }
}

impl<RT: AsyncRuntime> Acks<RT> {
    /// Assigns the next sequence number. Must be called before the append is sent.
    pub(crate) fn sending(&self) -> Sent<RT::Instant> {
        let at = RT::Instant::now();
        let number = self.0.sent.fetch_add(1, Ordering::SeqCst) + 1;
        Sent { number, at }
    }

    /// Returns the number of the last append.
    pub(crate) fn last_sent(&self) -> u64 {
        self.0.sent.load(Ordering::SeqCst)
    }

    /// Records that `peer` follows `leader` and has acknowledged an append.
    pub(crate) fn record_ack(&self, leader: LeaderId, peer: MemberId, sent: Sent<RT::Instant>) {
        let waiting = {
            let mut record = self.0.record.lock();
            if Some(leader) < record.leader {
                return;
            }
            if Some(leader) > record.leader {
                record.leader = Some(leader);
                record.acked.clear();
            }
            let newest = record.acked.entry(peer).or_insert(sent);
            newest.number = newest.number.max(sent.number);
            newest.at = newest.at.max(sent.at);
            std::mem::take(&mut record.waiting)
        };
        for waiter in waiting {
            // The waiter may have timed out.
            let _ = waiter.send(());
        }
    }

    /// Returns whether `peer` has acknowledged an append that `leader` sent within the last `limit`.
    pub(crate) fn is_recent(&self, leader: LeaderId, peer: MemberId, limit: Duration) -> bool {
        let record = self.0.record.lock();
        let newest = record.acked.get(&peer);
        record.leader == Some(leader) && newest.is_some_and(|sent| sent.at.elapsed() <= limit)
    }

    /// Returns whether `peer` has acknowledged an append that `leader` sent after `sent`.
    pub(crate) fn has_acked_later(
        &self,
        leader: LeaderId,
        peer: MemberId,
        sent: Sent<RT::Instant>,
    ) -> bool {
        let record = self.0.record.lock();
        let newest = record.acked.get(&peer);
        record.leader == Some(leader) && newest.is_some_and(|newest| newest.number > sent.number)
    }

    /// Pauses or resumes the appends of a leader.
    pub(super) fn set_paused(&self, leader: Option<LeaderId>) {
        self.0.record.lock().paused = leader;
    }

    /// Returns whether this leader has paused its appends.
    pub(crate) fn is_paused(&self, leader: LeaderId) -> bool {
        self.0.record.lock().paused == Some(leader)
    }

    /// Returns a receiver that resolves at the next acknowledgement.
    fn changed(&self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut record = self.0.record.lock();
        record.waiting.retain(|waiter| !waiter.is_canceled());
        record.waiting.push(sender);
        receiver
    }

    /// Returns the highest sequence number and send time that a majority of each voter set has acknowledged. The leader
    /// counts as having acknowledged everything.
    pub(crate) fn of_quorum(
        &self,
        leader: LeaderId,
        voters: &[BTreeSet<MemberId>],
    ) -> Option<Sent<RT::Instant>> {
        let record = self.0.record.lock();
        if record.leader != Some(leader) {
            return None;
        }
        let itself = Sent {
            number: u64::MAX,
            at: RT::Instant::now(),
        };
        let of = |id: &MemberId| {
            if *id == leader.node_id {
                Some(&itself)
            } else {
                record.acked.get(id)
            }
        };
        Some(Sent {
            number: quorum(voters, |id| Some(of(id)?.number))?,
            at: quorum(voters, |id| Some(of(id)?.at))?,
        })
    }
}

/// Returns the largest value that a majority of every voter set has reached.
fn quorum<T: Copy + Ord>(
    voters: &[BTreeSet<MemberId>],
    of: impl Fn(&MemberId) -> Option<T>,
) -> Option<T> {
    let of_set = |set: &BTreeSet<MemberId>| {
        let mut values: Vec<T> = set.iter().filter_map(&of).collect();
        values.sort_unstable_by(|left, right| right.cmp(left));
        if failpoint::is_enabled(Failpoint::ConfirmationNeedsAllVoters) {
            return values.get(set.len() - 1).copied();
        }
        values.get(majority(set.len()) - 1).copied()
    };
    voters.iter().map(of_set).min().flatten()
}

/// The last confirmation of a leader by a majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct QuorumAck {
    /// The leader's term.
    pub(crate) term: Term,
    /// The sequence number of the last append that a majority has acknowledged.
    pub(crate) number: u64,
    /// The age of the confirmation, measured from when the append was sent.
    pub(crate) confirmation: Confirmation,
}

/// Evaluates the acknowledgements against the current voters. Clones share them.
pub(crate) struct Quorum<RT: AsyncRuntime> {
    raft: Raft<TypeConfig<RT>, StateMachine>,
    acks: Acks<RT>,
}

impl<RT: AsyncRuntime> Clone for Quorum<RT> {
    fn clone(&self) -> Self {
        Self {
            raft: self.raft.clone(),
            acks: self.acks.clone(),
        }
    }
}

impl<RT: AsyncRuntime> Quorum<RT> {
    pub(crate) fn new(raft: Raft<TypeConfig<RT>, StateMachine>, acks: Acks<RT>) -> Self {
        Self { raft, acks }
    }

    pub(crate) fn acks(&self) -> &Acks<RT> {
        &self.acks
    }

    /// Returns the last confirmation of this leader; `None` on other members, and before the first confirmation.
    pub(crate) fn newest(&self) -> Option<QuorumAck> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let leader = leading(&metrics)?;
        let membership = metrics.membership_config.membership();
        // `voter_ids` would build a set for each read.
        let mut voters = membership.get_joint_config().iter().flatten();
        if voters.all(|id| *id == metrics.id) {
            return Some(QuorumAck {
                term: leader.term,
                number: u64::MAX,
                confirmation: Confirmation::SingleVoter,
            });
        }
        let sent = self.acks.of_quorum(leader, membership.get_joint_config())?;
        Some(QuorumAck {
            term: leader.term,
            number: sent.number,
            confirmation: Confirmation::Ago(sent.at.elapsed()),
        })
    }

    /// Returns the age of the last confirmation. A single voter confirms itself.
    pub(crate) fn age(&self) -> Option<Duration> {
        self.newest().map(|newest| newest.confirmation.age())
    }

    /// Waits until a majority has acknowledged an append of `term` with a sequence number above `sent`.
    pub(crate) async fn confirm(
        &self,
        term: Term,
        sent: u64,
        limit: Duration,
    ) -> Result<(), ProposeError> {
        let mut watch = LeaderWatch::<RT>::new(self.raft.server_metrics());
        let confirming = async {
            loop {
                let changed = self.acks.changed();
                if self
                    .newest()
                    .is_some_and(|newest| newest.term == term && newest.number > sent)
                {
                    return Ok(());
                }
                if self.is_over(term) {
                    let leader = watch.current().leader;
                    return Err(ProposeError::NotLeader { leader });
                }
                select(changed, pin!(watch.changed())).await;
            }
        };
        let confirmed = RT::timeout(limit, confirming).await;
        confirmed.unwrap_or(Err(ProposeError::NoQuorum))
    }

    /// Returns whether this member has stopped or has seen a newer leader. The role is not checked, because the metrics
    /// may not show the leadership of `term` yet.
    fn is_over(&self, term: Term) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let itself = LeaderId {
            term,
            node_id: metrics.id,
        };
        metrics.running_state.is_err() || metrics.vote.leader_id > itself
    }
}

/// Returns this member's leader id, if it is the leader.
fn leading<RT: AsyncRuntime>(metrics: &RaftMetrics<TypeConfig<RT>>) -> Option<LeaderId> {
    let leader = LeaderId {
        term: metrics.current_term,
        node_id: metrics.id,
    };
    (metrics.current_leader == Some(metrics.id)).then_some(leader)
}

#[cfg(test)]
mod tests;
