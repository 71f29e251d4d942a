//! Divides the memory of a process among the caches and the traces of all its members.
//!
//! The program measures its memory and sets these shares. Until it does, nothing is limited.
//!
//! *Invariant.* The shares never change the result of a log entry.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

static CACHE_PERCENT: AtomicUsize = AtomicUsize::new(100);
static TRACE_BYTES_MAX: AtomicUsize = AtomicUsize::new(usize::MAX);
static TRACE_BYTES: AtomicUsize = AtomicUsize::new(0);
static TRACE_PEAK_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Sets how much of its full size each cache may use, and the memory for all traces together.
pub fn set_shares(cache_percent: usize, trace_bytes: usize) {
    CACHE_PERCENT.store(cache_percent, Relaxed);
    TRACE_BYTES_MAX.store(trace_bytes, Relaxed);
}

/// Returns the present limit of a cache that has `full_bytes` where memory is plentiful.
pub fn cache_bytes(full_bytes: usize) -> usize {
    match CACHE_PERCENT.load(Relaxed) {
        percent @ ..100 => full_bytes / 100 * percent,
        _ => full_bytes,
    }
}

/// Returns the most memory that traces have held since the last call.
pub fn take_trace_peak() -> usize {
    TRACE_PEAK_BYTES.swap(TRACE_BYTES.load(Relaxed), Relaxed)
}

/// The memory of one trace, which is free again when this is dropped.
#[derive(Debug, Default)]
pub struct TraceShare(usize);

impl TraceShare {
    /// Takes `more` bytes, and returns whether the process had them.
    pub fn grow(&mut self, more: usize) -> bool {
        let limit = TRACE_BYTES_MAX.load(Relaxed);
        let grown = |bytes: usize| bytes.checked_add(more).filter(|sum| *sum <= limit);
        let Ok(before) = TRACE_BYTES.fetch_update(Relaxed, Relaxed, grown) else {
            return false;
        };
        TRACE_PEAK_BYTES.fetch_max(before + more, Relaxed);
        self.0 += more;
        true
    }
}

impl Drop for TraceShare {
    fn drop(&mut self) {
        TRACE_BYTES.fetch_sub(self.0, Relaxed);
    }
}
