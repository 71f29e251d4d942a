//! Serves reads by lease: a leader with a recent confirmation of a majority need not ask again.
//!
//! *Why this is safe.* After each message of its leader, a follower grants no vote for the time of a **lease**. The
//! leader counts this time from the *sending* of the message (see `quorum`) and uses only **half** of it. So no other
//! leader can be elected during the leader's half, and this leader has committed everything that was acknowledged
//! anywhere. An acknowledged index is at most one of these: the index applied here, the commit index that followers
//! have received ([`AdvertisedCommit`]), or, for earlier terms, the index that a majority confirmed for the term's
//! first read ([`Lease::confirm`]). A reader that has applied the largest of them sees everything.
//!
//! *Clocks.* During a lease, no member's monotonic clock may run more than twice as fast as another's. Members on one
//! machine share their clock, also while the machine sleeps. A halted virtual machine has a clock that stood still. So
//! leases are for clusters on one machine ([`shared_clock`](crate::ConsensusConfig::shared_clock)); others ask a
//! majority for each round of reads (Raft's `ReadIndex`).
//!
//! *Pauses.* The clock is read after the majority's confirmation, and everything else after the clock. A process that
//! was halted in between finds its lease expired, or answers with a newer state than needed.
//!
//! *Restarts.* A restarted member has no record of the lease that it gave. So it neither votes nor starts an election
//! for the time of a lease ([`Lease::duration`]), or until it gets a message of a leader of a later term. A leadership
//! transfer breaks leases on purpose, so the leader gives up its own first ([`Lease::revoke`]).
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014), 6.4.1.

use parking_lot::Mutex;
use praline_types::{
    LogIndex, Term,
    failpoint::{self, Failpoint},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// The largest commit index that was sent to peers. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct AdvertisedCommit(Arc<AtomicU64>);

impl AdvertisedCommit {
    /// Raises the index. The call must precede the message.
    pub(crate) fn raise(&self, index: LogIndex) {
        self.0.fetch_max(index, Ordering::SeqCst);
    }

    fn get(&self) -> LogIndex {
        self.0.load(Ordering::SeqCst)
    }
}

/// The confirmation of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Confirmation {
    /// The leader is the only voter.
    SingleVoter,
    /// A majority answered a message that was sent so long ago.
    Ago(Duration),
}

impl Confirmation {
    /// Returns the age of the confirmation.
    pub(crate) fn age(self) -> Duration {
        match self {
            Self::SingleVoter => Duration::ZERO,
            Self::Ago(age) => age,
        }
    }
}

/// The term in which a majority has confirmed a read index.
#[derive(Debug, Default)]
struct ConfirmedTerm {
    term: Term,
    index: LogIndex,
    revoked: bool,
}

#[derive(Debug)]
struct Inner {
    duration: Option<Duration>,
    advertised: AdvertisedCommit,
    confirmed: Mutex<ConfirmedTerm>,
}

/// The state of a member's lease. Clones share it. The module has the reasons.
#[derive(Clone, Debug)]
pub(crate) struct Lease(Arc<Inner>);

impl Lease {
    /// Creates the state. `duration` is the time for which a follower grants no vote; `None` disables leases.
    pub(crate) fn new(duration: Option<Duration>) -> Self {
        Self(Arc::new(Inner {
            duration,
            advertised: AdvertisedCommit::default(),
            confirmed: Mutex::default(),
        }))
    }

    /// Returns how long a restarted member must wait before it votes.
    pub(crate) fn duration(&self) -> Option<Duration> {
        self.0.duration
    }

    /// Returns the record of advertised commit indexes.
    pub(crate) fn advertised(&self) -> AdvertisedCommit {
        self.0.advertised.clone()
    }

    /// Records a read index that a majority confirmed in `term`.
    pub(crate) fn confirm(&self, term: Term, index: LogIndex) {
        let mut confirmed = self.0.confirmed.lock();
        if term > confirmed.term {
            *confirmed = ConfirmedTerm {
                term,
                index,
                revoked: false,
            };
        }
    }

    /// Ends the leases of `term`.
    pub(super) fn revoke(&self, term: Term) {
        let mut confirmed = self.0.confirmed.lock();
        if term >= confirmed.term {
            *confirmed = ConfirmedTerm {
                term,
                index: 0,
                revoked: true,
            };
        }
    }

    /// Returns the index that a reader must have applied, for a leader of `term`; `None`: a majority must be asked.
    /// `applied` is the last index applied here.
    pub(crate) fn read_index(
        &self,
        term: Term,
        confirmation: Confirmation,
        applied: Option<LogIndex>,
    ) -> Option<LogIndex> {
        let in_time = match confirmation {
            Confirmation::SingleVoter => true,
            Confirmation::Ago(_) if failpoint::is_enabled(Failpoint::LeaseNotChecked) => {
                self.0.duration.is_some()
            }
            Confirmation::Ago(age) => self.0.duration.is_some_and(|duration| age < duration / 2),
        };
        if !in_time {
            return None;
        }
        let first = {
            let confirmed = self.0.confirmed.lock();
            if confirmed.term != term || confirmed.revoked {
                return None;
            }
            confirmed.index
        };
        Some(
            first
                .max(self.0.advertised.get())
                .max(applied.unwrap_or_default()),
        )
    }
}

#[cfg(test)]
mod tests;
