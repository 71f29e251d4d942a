//! Counts what holds the memory of a process, so that a message can name the largest user.

use super::Budget;
use serde::{Deserialize, Serialize};
use std::{
    fmt,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

/// What holds memory. Members tell each other the position, so new users go at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum User {
    /// Everything that is not counted otherwise.
    Chains,
    /// What branches have added to their chains.
    Branches,
    /// Requests in progress, with their parameters.
    Requests,
    /// Responses that are being built or sent.
    Responses,
    /// Traces and simulations in progress.
    Traces,
    /// Dumps that are being loaded.
    Dumps,
    /// The changes that filters and subscribers have not read.
    Filters,
    /// The events that a member keeps for a gateway.
    Journal,
    /// The failed calls that a node keeps for their links.
    Failures,
}

impl User {
    /// The users whose memory ends with a request, and does not become data. A dump does, and a
    /// load needs the limit on writes to keep it from outrunning the disk.
    const WORK: [Self; 3] = [Self::Requests, Self::Responses, Self::Traces];
    const KEPT: [Self; 5] = [
        Self::Branches,
        Self::Dumps,
        Self::Filters,
        Self::Journal,
        Self::Failures,
    ];
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Chains => "the chains with their pools and snapshots",
            Self::Branches => "branches",
            Self::Requests => "requests in progress",
            Self::Responses => "responses that are not sent yet",
            Self::Traces => "running traces",
            Self::Dumps => "dumps that are being loaded",
            Self::Filters => "the unread changes of filters",
            Self::Journal => "the events that are kept for a gateway",
            Self::Failures => "the failed calls that are kept for their links",
        })
    }
}

impl Budget {
    /// Returns the bytes that all members of the process hold for a user.
    pub fn held_by(&self, user: User) -> usize {
        self.held_bytes[user as usize].load(Relaxed)
    }

    pub(crate) fn add(&self, user: User, bytes: usize) {
        self.held_bytes[user as usize].fetch_add(bytes, Relaxed);
        if User::WORK.contains(&user) {
            self.work_peak_bytes.fetch_max(self.work_bytes(), Relaxed);
        }
    }

    pub(crate) fn subtract(&self, user: User, bytes: usize) {
        self.held_bytes[user as usize].fetch_sub(bytes, Relaxed);
    }

    fn work_bytes(&self) -> usize {
        User::WORK.iter().map(|user| self.held_by(*user)).sum()
    }

    /// Returns the most memory that requests have held since the last call.
    pub fn take_work_peak(&self) -> usize {
        self.work_peak_bytes.swap(self.work_bytes(), Relaxed)
    }

    /// Returns the largest user of a process that uses `used_bytes` in all.
    pub fn largest_user(&self, used_bytes: usize) -> User {
        let counted = User::WORK.into_iter().chain(User::KEPT);
        let sizes: Vec<_> = counted.map(|user| (self.held_by(user), user)).collect();
        let uncounted = used_bytes.saturating_sub(sizes.iter().map(|(bytes, _)| bytes).sum());

        let largest = sizes.into_iter().max_by_key(|(bytes, _)| *bytes);
        match largest {
            Some((bytes, user)) if bytes > uncounted => user,
            _ => User::Chains,
        }
    }

    /// Returns a holding of no bytes.
    pub fn holding(&'static self, user: User) -> Holding {
        Holding {
            budget: self,
            user,
            bytes: AtomicUsize::new(0),
        }
    }
}

/// Memory that counts for a user until this is dropped.
#[derive(Debug)]
pub struct Holding {
    pub(super) budget: &'static Budget,
    user: User,
    bytes: AtomicUsize,
}

impl Holding {
    /// Returns its size.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    /// Changes its size.
    pub fn set(&self, bytes: usize) {
        let before = self.bytes.swap(bytes, Relaxed);
        if bytes > before {
            self.budget.add(self.user, bytes - before);
        } else if bytes < before {
            self.budget.subtract(self.user, before - bytes);
        }
    }
}

impl Drop for Holding {
    fn drop(&mut self) {
        self.set(0);
    }
}
