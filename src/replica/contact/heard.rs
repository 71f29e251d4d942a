//! Decides from the members' responses whether this node is cut off. Times are those in which it was running.
//!
//! *Invariant.* An election among members that hear each other cuts off none of them, however long it takes.

use praline_types::{MemberId, majority};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The time without a response after which a member is silent.
pub(super) const SILENCE_MS: u64 = 1_250;
/// By how much another member's contact with the leader must be newer than this node's, to show that the leader works.
const OUTLIVED_MS: u64 = 750;

/// What a member tells about itself.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Pulse {
    /// Its machine's wall clock.
    pub(super) now_ms: u64,
    /// Its leader, and the age of the last contact through that leader with a majority.
    pub(super) served: Option<(MemberId, u64)>,
    /// The memory of its process. It travels behind the pulse.
    #[serde(skip)]
    pub(super) memory: Option<crate::environment::MemoryUse>,
}

#[derive(Clone, Copy, Debug)]
struct Response {
    at_ms: u64,
    /// Its leader, and the time of that contact.
    served: Option<(MemberId, u64)>,
}

/// Why a node is cut off.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// Too many of the voters are silent.
    Majority(Vec<MemberId>),
    /// This leader is silent, and serves others.
    Leader(MemberId),
}

/// The last response of each other member.
#[derive(Debug, Default)]
pub(super) struct Heard {
    pub(super) now_ms: u64,
    responses: BTreeMap<MemberId, Response>,
}

impl Heard {
    pub(super) fn record(&mut self, member: MemberId, pulse: Pulse) {
        let at_ms = self.now_ms;
        let served = pulse
            .served
            .map(|(leader, age_ms)| (leader, at_ms.saturating_sub(age_ms)));
        self.responses.insert(member, Response { at_ms, served });
    }

    fn hears(&self, member: MemberId) -> bool {
        self.is_recent(self.responses.get(&member).map(|response| response.at_ms))
    }

    fn is_recent(&self, at_ms: Option<u64>) -> bool {
        at_ms.is_some_and(|at_ms| self.now_ms - at_ms < SILENCE_MS)
    }

    /// Returns the time since which a majority has responded.
    fn majority_at(&self, own: MemberId, voters: &BTreeSet<MemberId>) -> Option<u64> {
        let at = |id: &MemberId| {
            if *id == own {
                Some(self.now_ms)
            } else {
                Some(self.responses.get(id)?.at_ms)
            }
        };
        let mut times: Vec<u64> = voters.iter().filter_map(at).collect();
        times.sort_unstable();
        times.into_iter().nth_back(majority(voters.len()) - 1)
    }

    /// Returns the time of the last contact with a majority through a leader, which may be this node.
    pub(super) fn served_at(
        &self,
        own: MemberId,
        leader: MemberId,
        voters: &BTreeSet<MemberId>,
    ) -> Option<u64> {
        if leader == own {
            return self.majority_at(own, voters);
        }
        let response = self.responses.get(&leader)?;
        let served = response.served.filter(|(by, _)| *by == leader);
        served.map(|(_, at_ms)| at_ms)
    }

    pub(super) fn cut(
        &self,
        own: MemberId,
        leader: Option<MemberId>,
        voters: &BTreeSet<MemberId>,
    ) -> Option<Cut> {
        if self.is_recent(leader.and_then(|leader| self.served_at(own, leader, voters))) {
            return None;
        }
        if !self.is_recent(self.majority_at(own, voters)) {
            let silent = voters
                .iter()
                .copied()
                .filter(|id| *id != own && !self.hears(*id));
            return Some(Cut::Majority(silent.collect()));
        }
        let is_lost = |&(leader, at_ms): &(MemberId, u64)| {
            let last_ms = self
                .responses
                .get(&leader)
                .map_or(0, |response| response.at_ms);
            leader != own
                && !self.hears(leader)
                && self.is_recent(Some(at_ms))
                && at_ms > last_ms + OUTLIVED_MS
        };
        let mut served = self
            .responses
            .values()
            .filter_map(|response| response.served);
        served.find(is_lost).map(|(leader, _)| Cut::Leader(leader))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the verdict of member 1 among `count`, when it has heard only these for two seconds, with their leaders.
    fn cut(count: u64, leader: Option<u64>, speaking: &[(u64, Option<(u64, u64)>)]) -> Option<Cut> {
        let mut heard = Heard::default();
        let pulse = |served| Pulse {
            memory: None,
            now_ms: 0,
            served,
        };
        (2..=count).for_each(|id| heard.record(id, pulse(Some((2, 0)))));
        heard.now_ms = 2_000;
        for (id, served) in speaking {
            heard.record(*id, pulse(*served));
        }
        heard.cut(1, leader, &(1..=count).collect())
    }

    #[test]
    fn a_node_without_a_majority_is_cut_off_whatever_it_remembers() {
        for leader in [None, Some(1), Some(2)] {
            assert_eq!(cut(3, leader, &[]), Some(Cut::Majority(vec![2, 3])));
        }
        // The leader is on this side, and has lost the others, too.
        assert_eq!(
            cut(5, Some(2), &[(2, Some((2, 2_000)))]),
            Some(Cut::Majority(vec![3, 4, 5]))
        );
    }

    #[test]
    fn an_election_cuts_off_no_one() {
        assert_eq!(cut(3, None, &[(3, None)]), None);
        assert_eq!(cut(3, Some(2), &[(3, Some((2, 1_900)))]), None);
        assert_eq!(cut(3, None, &[(3, Some((3, 0)))]), None);
    }

    #[test]
    fn a_follower_needs_its_leader_and_nothing_else() {
        assert_eq!(
            cut(3, Some(2), &[(3, Some((2, 300)))]),
            Some(Cut::Leader(2))
        );
        assert_eq!(cut(5, Some(2), &[(2, Some((2, 200)))]), None);
    }
}
