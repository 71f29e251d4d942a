//! Determines which of a leader's messages a majority has answered.
//!
//! *Invariants.* An answer confirms the message that it belongs to, and none that was sent later. openraft's own clock
//! can credit an old answer to a newer message, because it identifies appends by their last entry only. So reads rely
//! on this record alone. openraft's clock decides only whether a leader accepts writes, which affects availability and
//! not safety.
//!
//! Messages are numbered, so `ReadIndex` needs no clock. Leases use the sending times (see `lease`).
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
    /// The number among this member's appends.
    number: u64,
    /// A time before the sending.
    at: I,
}

impl<I> Sent<I> {
    pub(crate) fn number(&self) -> u64 {
        self.number
    }
}

struct Record<I> {
    /// The leader whose appends were answered.
    leader: Option<LeaderId>,
    /// The last append that each peer has answered.
    answered: BTreeMap<MemberId, Sent<I>>,
    /// The leader that has paused its appends (see `leadership`).
    paused: Option<LeaderId>,
    waiting: Vec<oneshot::Sender<()>>,
}

struct Shared<I> {
    sent: AtomicU64,
    record: Mutex<Record<I>>,
}

/// Records the answers to appends. Clones share the record.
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
                answered: BTreeMap::new(),
                paused: None,
                waiting: Vec::new(),
            }),
        }))
    }
}

impl<RT: AsyncRuntime> Acks<RT> {
    /// Numbers an append. The call must precede the sending.
    pub(crate) fn sending(&self) -> Sent<RT::Instant> {
        let at = RT::Instant::now();
        let number = self.0.sent.fetch_add(1, Ordering::SeqCst) + 1;
        Sent { number, at }
    }

    /// Returns the number of the last append.
    pub(crate) fn last_sent(&self) -> u64 {
        self.0.sent.load(Ordering::SeqCst)
    }

    /// Records that `peer` follows `leader` and has answered an append.
    pub(crate) fn answered(&self, leader: LeaderId, peer: MemberId, sent: Sent<RT::Instant>) {
        let waiting = {
            let mut record = self.0.record.lock();
            if Some(leader) < record.leader {
                return;
            }
            if Some(leader) > record.leader {
                record.leader = Some(leader);
                record.answered.clear();
            }
            let newest = record.answered.entry(peer).or_insert(sent);
            newest.number = newest.number.max(sent.number);
            newest.at = newest.at.max(sent.at);
            std::mem::take(&mut record.waiting)
        };
        for waiter in waiting {
            // The waiter may have passed its time limit.
            let _ = waiter.send(());
        }
    }

    /// Returns whether `peer` has answered an append that `leader` sent within `limit`.
    pub(crate) fn is_recent(&self, leader: LeaderId, peer: MemberId, limit: Duration) -> bool {
        let record = self.0.record.lock();
        let newest = record.answered.get(&peer);
        record.leader == Some(leader) && newest.is_some_and(|sent| sent.at.elapsed() <= limit)
    }

    /// Returns whether `peer` has answered an append that `leader` sent after this one.
    pub(crate) fn has_answered_later(
        &self,
        leader: LeaderId,
        peer: MemberId,
        sent: Sent<RT::Instant>,
    ) -> bool {
        let record = self.0.record.lock();
        let newest = record.answered.get(&peer);
        record.leader == Some(leader) && newest.is_some_and(|it| it.number > sent.number)
    }

    /// Pauses or resumes the appends of a leader.
    pub(super) fn set_paused(&self, leader: Option<LeaderId>) {
        self.0.record.lock().paused = leader;
    }

    /// Returns whether this leader has paused its appends.
    pub(crate) fn is_paused(&self, leader: LeaderId) -> bool {
        self.0.record.lock().paused == Some(leader)
    }

    /// Waits for the next answer.
    fn changed(&self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut record = self.0.record.lock();
        record.waiting.retain(|waiter| !waiter.is_canceled());
        record.waiting.push(sender);
        receiver
    }

    /// Returns the last number and sending time that a majority of each voter set has answered. The leader answers
    /// itself.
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
                record.answered.get(id)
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
        values.sort_unstable_by(|one, other| other.cmp(one));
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
    /// The last append that a majority has answered.
    pub(crate) number: u64,
    /// The age of the confirmation, counted from the sending.
    pub(crate) confirmation: Confirmation,
}

/// Reads the record for the current voters. Clones share it.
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
        if membership.voter_ids().all(|id| id == metrics.id) {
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

    /// Waits until a majority has answered an append of the same term with a number above `sent`.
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

    /// Returns whether this member's leadership of a term is over. The leadership itself may not be visible yet.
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

/// Returns this member as a leader, if it leads.
fn leading<RT: AsyncRuntime>(metrics: &RaftMetrics<TypeConfig<RT>>) -> Option<LeaderId> {
    let leader = LeaderId {
        term: metrics.current_term,
        node_id: metrics.id,
    };
    (metrics.current_leader == Some(metrics.id)).then_some(leader)
}

#[cfg(test)]
mod tests;
