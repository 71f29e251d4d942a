//! Outcomes of clients' requests, which make a retried request take effect once.
//!
//! They are a part of the replicated chain. Only the newest [`SESSIONS_MAX`] are kept. A retry may come later than
//! that, from a node that was paused or cut off, so it names an [`Anchor`]. On a pruned chain, the leader drops them sooner.

use crate::command::Outcome;
use praline_types::RequestId;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// The number of requests whose outcomes are kept.
pub const SESSIONS_MAX: usize = 65_536;

/// The number of outcomes that such a chain keeps whatever their age, and the number that is worth an entry.
const KEPT_MIN: u64 = 1024;
const DROPPED_MIN: u64 = 256;
/// The request of all entries that drop outcomes. It never finishes, so it is no anchor.
const DROPPING: RequestId = RequestId([0xff; 16]);

/// The outcome of one request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The outcome so far.
    pub outcome: Outcome,
    /// Whether the request is finished.
    pub complete: bool,
}

/// The newest finished request of a chain, taken before another request is sent. The later request's outcome is kept
/// at least as long as the anchor's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor(Option<RequestId>);

/// The outcomes of the newest requests, as a persistent value.
#[derive(Clone, Debug, Default)]
pub struct Sessions {
    /// Ordered, because the ids of one node are consecutive: the requests of a block then change one path of the tree.
    by_request: imbl::OrdMap<RequestId, (u64, Session)>,
    by_age: imbl::OrdMap<u64, RequestId>,
    next_age: u64,
}

impl Sessions {
    /// Returns the outcome of a request, finished or not.
    pub fn get(&self, request: &RequestId) -> Option<&Session> {
        self.by_request.get(request).map(|(_, session)| session)
    }

    pub(crate) fn count(&self) -> usize {
        self.by_age.len()
    }

    /// Returns the outcome of a finished request.
    pub fn outcome(&self, request: &RequestId) -> Option<&Outcome> {
        let session = self.get(request).filter(|session| session.complete);
        session.map(|session| &session.outcome)
    }

    /// Returns the newest request, finished or not.
    pub fn newest(&self) -> Option<RequestId> {
        self.by_age.get_max().map(|(_, request)| *request)
    }

    /// Returns the anchor for a request that has not been sent yet. An unfinished request cannot be an anchor, because
    /// its next entry renews its age.
    pub fn anchor(&self) -> Anchor {
        let mut newest_first = self.by_age.values().rev().copied();
        Anchor(newest_first.find(|request| self.outcome(request).is_some()))
    }

    /// Returns whether the outcomes of all requests since the anchor are kept. Only then does a missing outcome prove
    /// that a request was not executed.
    pub fn has_all_since(&self, Anchor(anchor): Anchor) -> bool {
        self.has_all() || anchor.is_some_and(|request| self.get(&request).is_some())
    }

    fn has_all(&self) -> bool {
        self.by_age.len() < SESSIONS_MAX && self.get(&DROPPING).is_none()
    }

    /// Returns a number that grows with each outcome.
    pub fn age(&self) -> u64 {
        self.next_age
    }

    /// Returns how many outcomes to keep if those before this [age](Self::age) are old; `None` if too few are.
    pub fn worth_keeping(&self, age: u64) -> Option<u64> {
        let kept = self.next_age.saturating_sub(age).max(KEPT_MIN);
        (self.by_age.len() as u64 >= kept + DROPPED_MIN).then_some(kept)
    }

    /// Drops all outcomes but the newest ones.
    pub(crate) fn keep_newest(&mut self, count: u64) {
        self.trim(usize::try_from(count).unwrap_or(SESSIONS_MAX));
        self.put(
            DROPPING,
            Session {
                outcome: Outcome::Done,
                complete: false,
            },
        );
    }

    /// Returns the ids of all requests, oldest first.
    pub fn requests(&self) -> impl Iterator<Item = RequestId> {
        self.by_age.values().copied()
    }

    /// Returns whether the newest request of `earlier` is missing here. A chain with these sessions then does not
    /// continue the chain with the sessions of `earlier`. Returns `false` where old requests were dropped, since that
    /// proves nothing.
    pub fn lacks_newest_of(&self, earlier: &Self) -> bool {
        let newest = earlier.newest();
        self.has_all() && newest.is_some_and(|request| self.get(&request).is_none())
    }

    /// Stores the outcome of a request and drops the oldest ones beyond [`SESSIONS_MAX`].
    pub fn put(&mut self, request: RequestId, session: Session) {
        let age = self.next_age;
        self.next_age += 1;
        if let Some((old_age, _)) = self.by_request.insert(request, (age, session)) {
            self.by_age.remove(&old_age);
        }
        self.by_age.insert(age, request);
        self.trim(SESSIONS_MAX);
    }

    fn trim(&mut self, count: usize) {
        while self.by_age.len() > count {
            let Some((oldest, request)) = self.by_age.get_min().map(|(age, id)| (*age, *id)) else {
                break;
            };
            self.by_age.remove(&oldest);
            self.by_request.remove(&request);
        }
    }

    /// Returns all requests with their outcomes, oldest first.
    pub fn to_list(&self) -> Vec<(RequestId, Session)> {
        // One pass and a sort replace a search of the tree for each request.
        let mut list: Vec<_> = self.by_request.iter().collect();
        list.sort_by_key(|(_, (age, _))| *age);
        list.into_iter()
            .map(|(request, (_, session))| (*request, session.clone()))
            .collect()
    }

    /// Returns the ages of all outcomes, ascending. Each call of [`Sessions::put`] gives out a new one.
    pub(super) fn ages(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.by_age.keys().copied()
    }

    /// Returns the outcomes of some ages, each with its age and its request.
    pub(super) fn of_ages(&self, ages: RangeInclusive<u64>) -> Vec<(u64, RequestId, &Session)> {
        let requests = self.by_age.range(ages);
        let outcomes = requests.filter_map(|(age, id)| Some((*age, *id, self.get(id)?)));
        outcomes.collect()
    }

    /// Builds the sessions from outcomes with their ages, oldest first.
    pub(super) fn with_ages(outcomes: Vec<(u64, RequestId, Session)>) -> Self {
        let mut sessions = Self::default();
        for (age, request, session) in outcomes {
            sessions.next_age = age;
            sessions.put(request, session);
        }
        sessions
    }

    /// Builds the sessions from the result of [`Sessions::to_list`].
    pub fn from_list(list: Vec<(RequestId, Session)>) -> Self {
        let mut sessions = Self::default();
        for (request, session) in list {
            sessions.put(request, session);
        }
        sessions
    }
}
