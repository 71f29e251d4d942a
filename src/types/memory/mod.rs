//! The one memory budget of a process, on which all its members draw.
//!
//! The budget is the memory that the process really has left. The program [tells how to
//! measure](measure_with) it, and until then nothing is limited. Work that is about to allocate
//! much memory asks first, with a [`MemoryReservation`] or with [`grow_buffer`]. When memory is
//! short, caches shrink first, and then whatever [clients have not read](kept_bytes) is evicted.
//!
//! *Invariant.* The budget never changes the result of a log entry.

mod users;
mod work;

use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};
pub use users::{Holding, User, largest_user, take_work_peak};
pub use work::{
    Free, MemoryReservation, Shortage, TraceShare, Turn, check_held, grow_buffer, measure_with,
    reserve_load, write_bytes,
};

/// What each list of unread events may keep while memory is short, so that a client that is up to
/// date loses nothing.
const KEPT_BYTES_MIN: usize = 2 << 20;

static CACHE_PERCENT: AtomicUsize = AtomicUsize::new(100);
static TRACE_BYTES_MAX: AtomicUsize = AtomicUsize::new(usize::MAX);
static PRESSURE: AtomicU8 = AtomicU8::new(Pressure::None as u8);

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

/// Sets how much of its full size each cache may use, and a limit on all traces together.
pub fn set_shares(cache_percent: usize, trace_bytes: usize) {
    CACHE_PERCENT.store(cache_percent, Relaxed);
    TRACE_BYTES_MAX.store(trace_bytes, Relaxed);
}

/// Notes the result of the program's regular measurement.
pub fn set_pressure(pressure: Pressure) {
    PRESSURE.store(pressure as u8, Relaxed);
}

fn pressure() -> Pressure {
    [Pressure::None, Pressure::Low, Pressure::High][usize::from(PRESSURE.load(Relaxed))]
}

/// Returns the present limit of a cache that has `full_bytes` where memory is plentiful.
pub fn cache_bytes(full_bytes: usize) -> usize {
    match CACHE_PERCENT.load(Relaxed) {
        percent @ ..100 => full_bytes / 100 * percent,
        _ => full_bytes,
    }
}

/// Returns the present limit of something that a client would miss, such as the unread changes of
/// its filter. It is `configured_bytes`, unless the process is about to refuse writes.
pub fn kept_bytes(configured_bytes: usize) -> usize {
    if pressure() == Pressure::High {
        configured_bytes.min(KEPT_BYTES_MIN)
    } else {
        configured_bytes
    }
}
