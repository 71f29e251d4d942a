//! Limits the memory for buffered data: incoming requests, outgoing responses, lines to print.

use crate::memory::{BUDGET, User};
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

/// Counts reserved bytes up to a limit. Clones share the count.
#[derive(Clone, Debug)]
pub struct ByteBudget(Arc<Count>);

#[derive(Debug)]
struct Count {
    limit: usize,
    /// The user for which the reserved bytes count in the budget of the process.
    user: Option<User>,
    reserved: AtomicUsize,
    refusals: AtomicUsize,
}

/// A reserved part of a budget, released when this is dropped.
#[derive(Debug)]
pub struct Reservation {
    budget: ByteBudget,
    bytes: usize,
}

impl ByteBudget {
    /// Creates a budget of `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Self::with_user(limit, None)
    }

    /// Creates a budget whose reservations count for a user of the process's memory.
    pub fn of(user: User, limit: usize) -> Self {
        Self::with_user(limit, Some(user))
    }

    fn with_user(limit: usize, user: Option<User>) -> Self {
        Self(Arc::new(Count {
            limit,
            user,
            reserved: AtomicUsize::new(0),
            refusals: AtomicUsize::new(0),
        }))
    }

    /// Returns the size of the whole budget, in bytes.
    pub fn limit(&self) -> usize {
        self.0.limit
    }

    /// Returns the bytes of all its reservations.
    pub fn reserved(&self) -> usize {
        self.0.reserved.load(Ordering::Relaxed)
    }

    /// Returns how many reservations have failed. A large holder can poll this and release memory when it grows.
    pub fn refusals(&self) -> usize {
        self.0.refusals.load(Ordering::Relaxed)
    }

    /// Reserves `bytes`; returns `None` if there is no room for all of them.
    pub fn reserve(&self, bytes: usize) -> Option<Reservation> {
        let mut reservation = Reservation {
            budget: self.clone(),
            bytes: 0,
        };
        reservation.grow(bytes).then_some(reservation)
    }
}

impl Reservation {
    /// Reserves `more` bytes; returns `false` and reserves nothing if there is no room for all of them.
    pub fn grow(&mut self, more: usize) -> bool {
        let count = &self.budget.0;
        let grown = |reserved: usize| {
            let sum = reserved.checked_add(more)?;
            (sum <= count.limit).then_some(sum)
        };
        let order = Ordering::Relaxed;
        if count.reserved.try_update(order, order, grown).is_err() {
            count.refusals.fetch_add(1, order);
            return false;
        }
        if let Some(user) = count.user {
            BUDGET.add(user, more);
        }
        self.bytes += more;
        true
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let count = &self.budget.0;
        count.reserved.fetch_sub(self.bytes, Ordering::Relaxed);
        if let Some(user) = count.user {
            BUDGET.subtract(user, self.bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_free_again_when_their_reservation_is_dropped() {
        let budget = ByteBudget::new(100);
        let mut first = budget.reserve(60).expect("there is room");
        assert!(budget.reserve(41).is_none());
        assert!(first.grow(40) && !first.grow(1));
        assert!(!first.grow(usize::MAX));
        assert_eq!(budget.refusals(), 3);
        assert!(budget.clone().reserve(1).is_none(), "clones share it");
        drop(first);
        assert!(budget.reserve(100).is_some());
    }
}
