//! Decides whether the process has the memory for a large piece of work, before it is allocated.
//!
//! Each decision measures the process afresh, so it includes memory that is not counted. Only what
//! other work has announced and may not have allocated yet has to be added to the measurement.

use super::{Holding, Pressure, TRACE_BYTES_MAX, User, largest_user, pressure};
use std::sync::{
    OnceLock,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// Work up to this size does not ask, so that ordinary requests never pay for a measurement.
const SMALL_BYTES: usize = 1 << 20;
/// The memory that large work must leave free, for committed writes and for small requests.
const MARGIN_BYTES: usize = 48 << 20;
/// The part of a margin that must not be mapped yet, for new threads and large entries.
const UNMAPPED_MARGIN_DIVISOR: usize = 2;
/// A client that holds no more than this may use half of the margin. The large requests of one
/// group of clients therefore never lock out the moderate ones of another.
const MODERATE_BYTES: usize = 8 << 20;
/// The memory that all traces together may always use, so that stack traces work on a full node.
const TRACE_BYTES_MIN: usize = 16 << 20;
/// The number of copies of an entry that a member makes while it receives, logs, applies and
/// stores it.
const ENTRY_COPIES: usize = 7;
/// A load is faster than the disk, so a member holds up to this much of its entries unstored, each
/// in several copies.
const UNSTORED_BYTES_MAX: usize = 32 << 20;
const UNSTORED_COPIES: usize = 4;
/// What an execution takes if it uses the gas of a usual block for logs or for memory.
const TURN_BYTES: usize = 32 << 20;
/// Below this much free memory, a buffer's spare room is written to, so that measurements see it.
const AMPLE_BYTES: usize = 2 << 30;

static MEASURE: OnceLock<fn() -> Option<Free>> = OnceLock::new();
static MEMBERS: AtomicUsize = AtomicUsize::new(1);
static TURNS: AtomicUsize = AtomicUsize::new(0);
static RESERVED_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The memory that a process has left, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Free {
    /// What the process can take before the system stops it.
    pub unmapped: usize,
    /// What the allocator holds besides that, and can use only for small objects.
    pub reusable: usize,
    /// What the chains can add before writes are refused.
    pub for_data: usize,
    /// What the process uses.
    pub used: usize,
}

/// Sets the function that measures the process, and the number of members that run in it. Each
/// member has its own copy of the chains. The function of the first call stays.
pub fn measure_with(measure: fn() -> Option<Free>, members: usize) {
    MEASURE.get_or_init(|| measure);
    MEMBERS.store(members.max(1), Relaxed);
}

/// Returns the memory that all members of the process need to commit an entry of this size.
pub fn write_bytes(entry_bytes: usize) -> usize {
    entry_bytes * ENTRY_COPIES * MEMBERS.load(Relaxed)
}

fn measured() -> Option<Free> {
    MEASURE.get()?()
}

/// The process lacks the memory for some work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the node is short of memory: this needs at least {} MiB more than is free. Of the {} MiB in \
     use, the largest part is taken by {largest}",
    missing.div_ceil(1 << 20),
    used >> 20
)]
pub struct Shortage {
    missing: usize,
    used: usize,
    largest: User,
}

impl Free {
    /// Fails unless `bytes` of large objects fit beside the margin of a client that holds this
    /// much.
    fn check_large(&self, bytes: usize, held_bytes: usize) -> Result<(), Shortage> {
        let margin = margin(held_bytes);
        self.check(bytes + margin / UNMAPPED_MARGIN_DIVISOR, self.unmapped)?;
        self.check(bytes + margin, self.unmapped + self.reusable)
    }

    /// Fails unless `bytes` of small objects fit beside the margin.
    fn check_small(&self, bytes: usize) -> Result<(), Shortage> {
        self.check(bytes + MARGIN_BYTES, self.unmapped + self.reusable)
    }

    fn check(&self, needed: usize, available: usize) -> Result<(), Shortage> {
        if needed <= available {
            return Ok(());
        }
        Err(Shortage {
            missing: needed - available,
            used: self.used,
            largest: largest_user(self.used),
        })
    }
}

/// Returns the memory that must stay free beside a client that holds this much.
fn margin(held_bytes: usize) -> usize {
    if held_bytes <= MODERATE_BYTES {
        MARGIN_BYTES / 2
    } else {
        MARGIN_BYTES
    }
}

/// Memory that some work may allocate until this is dropped.
#[derive(Debug)]
pub struct MemoryReservation {
    holding: Holding,
    has_small_objects: bool,
    /// The part that a measurement may not include yet.
    pending: usize,
}

impl MemoryReservation {
    /// Creates a reservation of no bytes.
    fn new(user: User) -> Self {
        Self {
            holding: Holding::new(user),
            has_small_objects: false,
            pending: 0,
        }
    }

    /// Asks for `bytes` of memory.
    pub fn of(user: User, bytes: usize) -> Result<Self, Shortage> {
        let mut reservation = Self::new(user);
        reservation.next_step(bytes)?;
        Ok(reservation)
    }

    /// Asks for `bytes` of objects that each take less than a megabyte.
    pub fn of_small_objects(user: User, bytes: usize) -> Result<Self, Shortage> {
        let mut reservation = Self::new(user);
        reservation.has_small_objects = true;
        reservation.next_step(bytes)?;
        Ok(reservation)
    }

    /// Asks for `bytes` more, after the memory of the earlier steps has been allocated.
    pub fn next_step(&mut self, bytes: usize) -> Result<(), Shortage> {
        self.settle();
        let held = self.holding.bytes().saturating_add(bytes);
        if held > SMALL_BYTES {
            self.announce(bytes, held)?;
        }
        self.holding.set(held);
        Ok(())
    }

    /// Notes that the reserved memory has been allocated.
    pub fn settle(&mut self) {
        if self.pending > 0 {
            RESERVED_BYTES.fetch_sub(std::mem::take(&mut self.pending), Relaxed);
        }
    }

    /// Adds to the pending memory of a client that then holds `held_bytes`, and returns the
    /// measurement that allowed it.
    fn announce(&mut self, bytes: usize, held_bytes: usize) -> Result<Option<Free>, Shortage> {
        // The cap keeps the sum of absurd estimates from overflowing.
        let bytes = bytes.min(usize::MAX >> 8);

        // The sum is read first. Work that ends in between then counts twice, and never not at all.
        let reserved = RESERVED_BYTES.fetch_add(bytes, Relaxed) + bytes;
        let reserved = reserved + TURNS.load(Relaxed).saturating_sub(1) * TURN_BYTES;
        let free = measured();
        let outcome = free.map_or(Ok(()), |free| {
            if self.has_small_objects {
                free.check_small(reserved)
            } else {
                free.check_large(reserved, held_bytes)
            }
        });

        match outcome {
            Ok(()) => self.pending += bytes,
            Err(_) => drop(RESERVED_BYTES.fetch_sub(bytes, Relaxed)),
        }
        outcome.map(|()| free)
    }
}

impl Drop for MemoryReservation {
    fn drop(&mut self) {
        self.settle();
    }
}

/// Fails if a group of clients that holds this much has to let go of what it has just allocated.
pub fn check_held(held_bytes: usize) -> Result<(), Shortage> {
    if held_bytes <= SMALL_BYTES {
        return Ok(());
    }
    measured().map_or(Ok(()), |free| free.check_large(0, held_bytes))
}

/// Asks for the memory with which the members of the process can finish a load, whose entries have
/// `entry_bytes` in all, and add `state_bytes` to the chain.
pub fn reserve_load(state_bytes: usize, entry_bytes: usize) -> Result<MemoryReservation, Shortage> {
    // Storing the new state takes about as much as one more member would.
    let members = MEMBERS.load(Relaxed);
    let lasting_bytes = entry_bytes + (members + 1) * state_bytes;
    if lasting_bytes > SMALL_BYTES
        && let Some(free) = measured()
    {
        free.check(lasting_bytes, free.for_data)?;
    }

    let unstored_bytes = members * UNSTORED_COPIES * entry_bytes.min(UNSTORED_BYTES_MAX);
    MemoryReservation::of_small_objects(User::Dumps, unstored_bytes.max(lasting_bytes))
}

/// Makes room for `more` bytes in a buffer that will never hold more than `bytes_max`.
pub fn grow_buffer(
    buffer: &mut Vec<u8>,
    more: usize,
    bytes_max: usize,
    user: User,
) -> Result<(), Shortage> {
    let needed = buffer.len().saturating_add(more);
    if needed <= buffer.capacity() {
        return Ok(());
    }
    if needed <= SMALL_BYTES {
        buffer.reserve(more);
        return Ok(());
    }

    // The old buffer exists until it is copied, so a smaller step may fit where a doubling does
    // not.
    let mut reservation = MemoryReservation::new(user);
    let mut ask = |capacity: usize| {
        let capacity = capacity.min(bytes_max).max(needed);
        let free = reservation.announce(capacity, capacity)?;
        Ok((capacity, free))
    };
    let (capacity, free) = ask(2 * buffer.capacity()).or_else(|_: Shortage| ask(needed / 8 * 9))?;
    reservation.holding.set(buffer.capacity() + capacity);

    let length = buffer.len();
    buffer.reserve_exact(capacity - length);
    if free.is_some_and(|free| free.unmapped < AMPLE_BYTES) {
        buffer.resize(capacity, 0);
        buffer.truncate(length);
    }
    Ok(())
}

/// The right to run an execution or a search, whose memory is not known beforehand.
#[derive(Debug)]
pub struct Turn(());

impl Turn {
    /// Returns a turn, unless others are running and the process has no room for one more.
    pub fn try_take() -> Option<Self> {
        let others = TURNS.fetch_add(1, Relaxed);
        let turn = Self(());
        if others == 0 || pressure() == Pressure::None {
            return Some(turn);
        }

        let needed = (others + 1) * TURN_BYTES + RESERVED_BYTES.load(Relaxed);
        let has_room = measured().is_none_or(|free| free.check_large(needed, needed).is_ok());
        has_room.then_some(turn)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        TURNS.fetch_sub(1, Relaxed);
    }
}

/// The memory of one trace, which is free again when this is dropped.
#[derive(Debug)]
pub struct TraceShare(MemoryReservation);

impl Default for TraceShare {
    fn default() -> Self {
        Self(MemoryReservation::new(User::Traces))
    }
}

impl TraceShare {
    /// Takes `more` bytes, and returns whether the process had them. They stay pending, because a
    /// trace allocates half of its memory only at its end.
    pub fn grow(&mut self, more: usize) -> bool {
        let reservation = &mut self.0;
        let held = reservation.holding.bytes().saturating_add(more);
        let of_all_traces = User::Traces.bytes().saturating_add(more);
        if of_all_traces > TRACE_BYTES_MIN {
            // While a trace is copied, it needs twice what it has counted. A quarter of that
            // exists.
            let pending = held.saturating_add(held / 2) - reservation.pending;
            let is_allowed = of_all_traces <= TRACE_BYTES_MAX.load(Relaxed);
            if !is_allowed || reservation.announce(pending, held).is_err() {
                return false;
            }
        }
        reservation.holding.set(held);
        true
    }
}
