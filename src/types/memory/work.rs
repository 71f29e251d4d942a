//! Decides whether the process has the memory for a large piece of work, before it is allocated.
//!
//! Each decision measures the process afresh, so it includes memory that is not counted. Only what
//! other work has announced and may not have allocated yet has to be added to the measurement.

use super::{Budget, Holding, Pressure, User};
use std::sync::atomic::Ordering::Relaxed;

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
/// A load works on about this much of its entries at a time.
const LOAD_PART_BYTES: usize = 4 << 20;
/// The memory in which a member applies and stores such a part, as a multiple of its size.
const PART_COPIES: usize = 8;
/// The same for what a member keeps of it without a disk, in its log and in its store.
const STORED_COPIES: usize = 2;
/// The memory of a state divided by this is about that of its trie's branches.
const BRANCHES_DIVISOR: usize = 3;
/// What an execution takes if it uses the gas of a usual block for logs or for memory.
const TURN_BYTES: usize = 32 << 20;
/// Below this much free memory, a buffer's spare room is written to, so that measurements see it.
const AMPLE_BYTES: usize = 2 << 30;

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
            let pending = std::mem::take(&mut self.pending);
            self.holding
                .budget
                .reserved_bytes
                .fetch_sub(pending, Relaxed);
        }
    }

    /// Adds to the pending memory of a client that then holds `held_bytes`, and returns the
    /// measurement that allowed it.
    fn announce(&mut self, bytes: usize, held_bytes: usize) -> Result<Option<Free>, Shortage> {
        let budget = self.holding.budget;
        // The cap keeps the sum of absurd estimates from overflowing.
        let bytes = bytes.min(usize::MAX >> 8);

        // The sum is read first. Work that ends in between then counts twice, and never not at all.
        let reserved = budget.reserved_bytes.fetch_add(bytes, Relaxed) + bytes;
        let reserved = reserved + budget.turns.load(Relaxed).saturating_sub(1) * TURN_BYTES;
        let free = budget.measured();
        let outcome = free.map_or(Ok(()), |free| {
            if self.has_small_objects {
                budget.check_small(free, reserved)
            } else {
                budget.check_large(free, reserved, held_bytes)
            }
        });

        match outcome {
            Ok(()) => self.pending += bytes,
            Err(_) => drop(budget.reserved_bytes.fetch_sub(bytes, Relaxed)),
        }
        outcome.map(|()| free)
    }
}

impl Drop for MemoryReservation {
    fn drop(&mut self) {
        self.settle();
    }
}

impl Budget {
    fn nothing_for(&'static self, user: User) -> MemoryReservation {
        MemoryReservation {
            holding: self.holding(user),
            has_small_objects: false,
            pending: 0,
        }
    }

    /// Asks for `bytes` of memory.
    pub fn reserve(&'static self, user: User, bytes: usize) -> Result<MemoryReservation, Shortage> {
        let mut reservation = self.nothing_for(user);
        reservation.next_step(bytes)?;
        Ok(reservation)
    }

    /// Asks for `bytes` of objects that each take less than a megabyte.
    pub fn reserve_small_objects(
        &'static self,
        user: User,
        bytes: usize,
    ) -> Result<MemoryReservation, Shortage> {
        let mut reservation = self.nothing_for(user);
        reservation.has_small_objects = true;
        reservation.next_step(bytes)?;
        Ok(reservation)
    }

    /// Returns the memory that all members of the process need to commit an entry of this size.
    pub fn write_bytes(&self, entry_bytes: usize) -> usize {
        entry_bytes * ENTRY_COPIES * self.members.load(Relaxed)
    }

    /// Fails if a group of clients that holds this much has to let go of what it has just
    /// allocated.
    pub fn check_held(&self, held_bytes: usize) -> Result<(), Shortage> {
        if held_bytes <= SMALL_BYTES {
            return Ok(());
        }
        self.measured()
            .map_or(Ok(()), |free| self.check_large(free, 0, held_bytes))
    }

    /// Asks for the memory with which the members of the process can finish a load, whose entries
    /// have `entry_bytes` in all, and add `state_bytes` to the chain.
    pub fn reserve_load(
        &'static self,
        state_bytes: usize,
        entry_bytes: usize,
        is_stored_in_memory: bool,
    ) -> Result<MemoryReservation, Shortage> {
        // The members share the state, and each has its own store.
        let members = self.members.load(Relaxed);
        let mut lasting_bytes = state_bytes;
        if is_stored_in_memory {
            lasting_bytes += members * STORED_COPIES * entry_bytes;
        }
        if lasting_bytes > SMALL_BYTES
            && let Some(free) = self.measured()
        {
            self.check(free, lasting_bytes, free.for_data)?;
        }

        // Executing a part takes about as much as one more member would.
        let part_bytes = (members + 1) * PART_COPIES * entry_bytes.min(LOAD_PART_BYTES);
        // A follower that lags holds an older trie, and each part replaces most of its branches.
        let lagging_bytes = (members - 1) * (state_bytes / BRANCHES_DIVISOR);
        self.reserve_small_objects(User::Dumps, lasting_bytes + part_bytes + lagging_bytes)
    }

    /// Announces memory that the process cannot refuse. Returns it with whether it is free.
    pub fn insist(&'static self, user: User, bytes: usize) -> (MemoryReservation, bool) {
        let mut reservation = self.nothing_for(user);
        let is_free = reservation.announce(bytes, bytes).is_ok();
        if !is_free {
            self.reserved_bytes.fetch_add(bytes, Relaxed);
            reservation.pending = bytes;
        }
        (reservation, is_free)
    }

    /// Makes room for `more` bytes in a buffer that will never hold more than `bytes_max`.
    pub fn grow_buffer(
        &'static self,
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
        let mut reservation = self.nothing_for(user);
        let mut ask = |capacity: usize| {
            let capacity = capacity.min(bytes_max).max(needed);
            let free = reservation.announce(capacity, capacity)?;
            Ok((capacity, free))
        };
        let (capacity, free) =
            ask(2 * buffer.capacity()).or_else(|_: Shortage| ask(needed / 8 * 9))?;
        reservation.holding.set(buffer.capacity() + capacity);

        let length = buffer.len();
        buffer.reserve_exact(capacity - length);
        if free.is_some_and(|free| free.unmapped < AMPLE_BYTES) {
            buffer.resize(capacity, 0);
            buffer.truncate(length);
        }
        Ok(())
    }

    /// Returns a turn, unless others are running and the process has no room for one more.
    pub fn try_take_turn(&'static self) -> Option<Turn> {
        let others = self.turns.fetch_add(1, Relaxed);
        let turn = Turn(self);
        if others == 0 || self.has_pressure(Pressure::None) {
            return Some(turn);
        }

        let needed = (others + 1) * TURN_BYTES + self.reserved_bytes.load(Relaxed);
        let has_room = |free| self.check_large(free, needed, needed).is_ok();
        self.measured().is_none_or(has_room).then_some(turn)
    }

    /// Returns the share of a trace that has no memory yet.
    pub fn trace_share(&'static self) -> TraceShare {
        TraceShare(self.nothing_for(User::Traces))
    }

    /// Fails unless `bytes` of large objects fit beside the margin of a client that holds this
    /// much.
    fn check_large(&self, free: Free, bytes: usize, held_bytes: usize) -> Result<(), Shortage> {
        let margin = margin(held_bytes);
        self.check(
            free,
            bytes + margin / UNMAPPED_MARGIN_DIVISOR,
            free.unmapped,
        )?;
        self.check(free, bytes + margin, free.unmapped + free.reusable)
    }

    /// Fails unless `bytes` of small objects fit beside the margin.
    fn check_small(&self, free: Free, bytes: usize) -> Result<(), Shortage> {
        self.check(free, bytes + MARGIN_BYTES, free.unmapped + free.reusable)
    }

    fn check(&self, free: Free, needed: usize, available: usize) -> Result<(), Shortage> {
        if needed <= available {
            return Ok(());
        }
        Err(Shortage {
            missing: needed - available,
            used: free.used,
            largest: self.largest_user(free.used),
        })
    }
}

/// The right to run an execution or a search, whose memory is not known beforehand.
#[derive(Debug)]
pub struct Turn(&'static Budget);

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.turns.fetch_sub(1, Relaxed);
    }
}

/// The memory of one trace, which is free again when this is dropped.
#[derive(Debug)]
pub struct TraceShare(MemoryReservation);

impl Default for TraceShare {
    fn default() -> Self {
        super::BUDGET.trace_share()
    }
}

impl TraceShare {
    /// Takes `more` bytes, and returns whether the process had them. They stay pending, because a
    /// trace allocates half of its memory only at its end.
    pub fn grow(&mut self, more: usize) -> bool {
        let reservation = &mut self.0;
        let budget = reservation.holding.budget;
        let held = reservation.holding.bytes().saturating_add(more);
        let of_all_traces = budget.held_by(User::Traces).saturating_add(more);
        if of_all_traces > TRACE_BYTES_MIN {
            // While a trace is copied, it needs twice what it has counted. A quarter of that
            // exists.
            let pending = held.saturating_add(held / 2) - reservation.pending;
            let is_allowed = of_all_traces <= budget.trace_bytes_max.load(Relaxed);
            if !is_allowed || reservation.announce(pending, held).is_err() {
                return false;
            }
        }
        reservation.holding.set(held);
        true
    }
}
