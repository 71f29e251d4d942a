//! Holds the figures of a budget, from which all decisions about memory follow.

use super::{Free, User};
use std::sync::{
    OnceLock,
    atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed},
};

/// What each list of unread events may keep while memory is short, so that a client that is up to
/// date loses nothing.
const KEPT_BYTES_MIN: usize = 2 << 20;

/// The budget of this process.
pub static BUDGET: Budget = Budget::new();

/// How close a process is to its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pressure {
    /// All executions that may run at once have room.
    None,
    /// An execution may have to wait until others have ended.
    Low,
    /// The process is about to refuse writes.
    High,
}

/// The memory that a process has left, and what its work holds or has announced.
#[derive(Debug)]
pub struct Budget {
    measure: OnceLock<fn() -> Option<Free>>,
    /// The members of the largest cluster in the process. Each has its own log and store.
    pub(super) members: AtomicUsize,
    cache_percent: AtomicUsize,
    pub(super) trace_bytes_max: AtomicUsize,
    pressure: AtomicU8,
    /// The number of executions that are running.
    pub(super) turns: AtomicUsize,
    /// What work has announced, and may not have allocated yet.
    pub(super) reserved_bytes: AtomicUsize,
    pub(super) held_bytes: [AtomicUsize; User::Failures as usize + 1],
    pub(super) work_peak_bytes: AtomicUsize,
}

impl Budget {
    /// Creates a budget that limits nothing until it can measure.
    pub(super) const fn new() -> Self {
        Self {
            measure: OnceLock::new(),
            members: AtomicUsize::new(1),
            cache_percent: AtomicUsize::new(100),
            trace_bytes_max: AtomicUsize::new(usize::MAX),
            pressure: AtomicU8::new(Pressure::None as u8),
            turns: AtomicUsize::new(0),
            reserved_bytes: AtomicUsize::new(0),
            held_bytes: [const { AtomicUsize::new(0) }; _],
            work_peak_bytes: AtomicUsize::new(0),
        }
    }

    /// Sets the function that measures the process, and notes how many members of a cluster run in
    /// it. The function of the first call stays.
    pub fn measure_with(&self, measure: fn() -> Option<Free>, members: usize) {
        self.measure.get_or_init(|| measure);
        self.members.fetch_max(members, Relaxed);
    }

    pub(super) fn measured(&self) -> Option<Free> {
        self.measure.get()?()
    }

    /// Sets how much of its full size each cache may use, and a limit on all traces together.
    pub fn set_shares(&self, cache_percent: usize, trace_bytes: usize) {
        self.cache_percent.store(cache_percent, Relaxed);
        self.trace_bytes_max.store(trace_bytes, Relaxed);
    }

    /// Notes the result of the program's regular measurement.
    pub fn set_pressure(&self, pressure: Pressure) {
        self.pressure.store(pressure as u8, Relaxed);
    }

    pub(super) fn has_pressure(&self, pressure: Pressure) -> bool {
        self.pressure.load(Relaxed) == pressure as u8
    }

    /// Returns the present limit of a cache that has `full_bytes` where memory is plentiful.
    pub fn cache_bytes(&self, full_bytes: usize) -> usize {
        match self.cache_percent.load(Relaxed) {
            percent @ ..100 => full_bytes / 100 * percent,
            _ => full_bytes,
        }
    }

    /// Returns the present limit of something that a client would miss, such as the unread changes
    /// of its filter. It is `configured_bytes`, unless the process is about to refuse writes.
    pub fn kept_bytes(&self, configured_bytes: usize) -> usize {
        if self.has_pressure(Pressure::High) {
            configured_bytes.min(KEPT_BYTES_MIN)
        } else {
            configured_bytes
        }
    }
}
