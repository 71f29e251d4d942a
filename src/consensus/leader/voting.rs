//! Stores whether a member may vote, and which leaders it follows.

use crate::type_config::{LeaderId, Vote};
use parking_lot::Mutex;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// The voting state of a member. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct VotingState(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    can_vote: AtomicBool,
    follows: Mutex<Follows>,
}

/// The leaders whose entries a member accepts.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Follows {
    NoLeader,
    /// This leader and later ones.
    From(LeaderId),
    AnyLeader,
}

impl VotingState {
    /// Returns the state of a member at start-up. A member without its log follows no leader.
    pub(crate) fn new(can_vote: bool, has_log: bool) -> Self {
        let follows = if has_log {
            Follows::AnyLeader
        } else {
            Follows::NoLeader
        };
        Self(Arc::new(Inner {
            can_vote: AtomicBool::new(can_vote),
            follows: Mutex::new(follows),
        }))
    }

    /// Returns whether the member may vote.
    pub(crate) fn can_vote(&self) -> bool {
        self.0.can_vote.load(Ordering::Acquire)
    }

    /// Enables voting. The member then follows any leader.
    pub(crate) fn enable(&self) {
        self.follow(Follows::AnyLeader);
        self.0.can_vote.store(true, Ordering::Release);
    }

    /// Returns whether the member accepts entries of the leader with this vote.
    pub(crate) fn follows(&self, vote: &Vote) -> bool {
        match *self.0.follows.lock() {
            Follows::NoLeader => false,
            Follows::From(floor) => vote.leader_id >= floor,
            Follows::AnyLeader => true,
        }
    }

    /// Sets the leaders that the member follows.
    pub(crate) fn follow(&self, leaders: Follows) {
        *self.0.follows.lock() = leaders;
    }
}

#[cfg(test)]
mod tests;
