//! Serves lease reads: a leader that a majority has recently confirmed needs no round trip for a read.
//!
//! *Why this is safe.* After each message from its leader, a follower rejects vote requests for one **lease**. The
//! leader measures this time from when it *sent* the message (see `quorum`), and uses only **half** of it. No other
//! leader can be elected during that half, so this leader has committed every acknowledged write. The read index is the
//! maximum of three indexes, which together cover all of these writes:
//!
//! - the applied index of this member;
//! - the highest commit index sent to followers ([`AdvertisedCommit`]);
//! - for earlier terms, the index that a majority confirmed for this term's first read ([`Lease::confirm`]).
//!
//! *Clocks.* During a lease, no member's monotonic clock may run more than twice as fast as another's. Members on one
//! machine share a clock, even while the machine sleeps, but the clock of a paused virtual machine stops. So leases are
//! only for clusters on one machine ([`shared_clock`](crate::ConsensusConfig::shared_clock)). Other clusters confirm
//! each batch of reads with a majority (Raft's `ReadIndex`).
//!
//! *Pauses.* The confirmation is read first, then the clock, then the indexes. A process that is suspended in between
//! finds its lease expired, or serves a newer state than needed.
//!
//! *Restarts.* A restarted member has no record of the lease that it granted. So it neither votes nor campaigns for one
//! lease ([`Lease::duration`]), or until it hears from a leader of a later term. A leadership transfer overrides the
//! followers' leases, so the leader revokes its own first ([`Lease::revoke`]).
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
    /// Raises the index. Must be called before the message is sent.
    pub(crate) fn raise(&self, index: LogIndex) {
        self.0.fetch_max(index, Ordering::SeqCst);
    }

    fn get(&self) -> LogIndex {
        self.0.load(Ordering::SeqCst)
    }
}

/// How recently a majority confirmed the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Confirmation {
    /// The leader is the only voter.
    SingleVoter,
    /// A majority acknowledged a message that was sent this long ago.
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

/// The state of a member's lease. Clones share it. The module's documentation has the safety argument.
#[derive(Clone, Debug)]
pub(crate) struct Lease(Arc<Inner>);

impl Lease {
    /// Creates the state. `duration` is how long a follower rejects vote requests; `None` disables leases.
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

    /// Disables lease reads for the rest of `term`.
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

    /// Returns the read index for the leader of `term`; `None` if the read needs a round trip to a majority. `applied`
    /// is this member's applied index.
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
