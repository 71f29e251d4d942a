//! Counts expensive work, so that tests can limit that of a transaction.
//!
//! *Invariant.* Only tests count: without the feature `test-utils`, `count` does nothing.

/// A kind of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// The execution and the sealing of a block.
    Block,
    /// The step from a chain to the next one by an entry.
    Step,
    /// A system call that the EVM executes (EIP-2935, 4788, 7002, 7251).
    SystemCall,
    /// A look at one sender of the pool, for a block.
    Sender,
}

#[cfg(any(test, feature = "test-utils"))]
mod counts {
    use super::Work;
    use std::cell::Cell;

    thread_local! {
        static COUNTS: [Cell<u64>; 4] = const { [const { Cell::new(0) }; 4] };
    }

    pub(super) fn add(work: Work) {
        COUNTS.with(|counts| {
            let count = &counts[work as usize];
            count.set(count.get() + 1);
        });
    }

    /// Returns how much of this work the calling thread has done.
    pub fn done(work: Work) -> u64 {
        COUNTS.with(|counts| counts[work as usize].get())
    }
}

#[cfg(any(test, feature = "test-utils"))]
pub use counts::done;

/// Counts one piece of work of the calling thread.
#[inline]
pub(crate) fn count(work: Work) {
    #[cfg(any(test, feature = "test-utils"))]
    counts::add(work);
    #[cfg(not(any(test, feature = "test-utils")))]
    let _ = work;
}
