//! Decides when a process is too close to its memory limit to let its chains grow.

use praline_types::memory::User;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The memory that stays free for requests, checkpoints and backups, unless a quarter of the limit is more.
const RESERVE_BYTES: u64 = 256 << 20;
/// With this much room, memory is not tight, however large the limit is.
const AMPLE_BYTES: u64 = 512 << 20;

/// The memory of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryUse {
    /// The bytes that it uses.
    pub used: u64,
    /// The bytes at which the system would stop it, after what other programs have taken.
    pub limit: u64,
    /// What takes the largest part. It travels behind the figures, where older versions ignore it.
    #[serde(skip)]
    pub largest: Option<User>,
}

impl MemoryUse {
    /// Creates a measurement.
    pub fn new(used: u64, limit: u64) -> Self {
        Self {
            used,
            limit,
            largest: None,
        }
    }

    /// Returns the bytes from which writes are refused.
    pub fn usable(&self) -> u64 {
        self.limit - RESERVE_BYTES.clamp(self.limit / 4, self.limit / 2)
    }

    /// Returns the bytes by which the process may grow before writes are refused.
    pub fn room(&self) -> u64 {
        self.usable().saturating_sub(self.used)
    }

    fn tight_room(&self) -> u64 {
        AMPLE_BYTES.min(self.usable() / 4)
    }

    /// Returns whether everything that is only kept for speed should be freed.
    pub fn is_tight(&self) -> bool {
        self.room() <= self.tight_room()
    }

    /// Returns whether no chain may grow.
    pub fn is_full(&self) -> bool {
        self.used >= self.usable()
    }

    /// Returns a warning if that has happened, or is near.
    pub fn warning(&self) -> Option<String> {
        // The figure of the moment would change a subscriber's status all the time.
        let state = if self.is_full() {
            "has reached"
        } else {
            "is close to"
        };
        (self.room() <= self.tight_room() / 2).then(|| {
            format!(
                "the node's memory {state} {} MiB, and beyond that it refuses writes that add data; its limit is {} MiB",
                self.usable() >> 20,
                self.limit >> 20
            )
        })
    }
}

impl fmt::Display for MemoryUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} MiB of its limit of {} MiB are in use, and it needs the rest for requests",
            self.used >> 20,
            self.limit >> 20
        )?;
        match self.largest {
            Some(user) => write!(f, "; the largest part is taken by {user}"),
            None => Ok(()),
        }
    }
}
