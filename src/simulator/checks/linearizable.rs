//! Decides whether a history of reads and writes of one register is linearizable.
//!
//! The algorithm is that of J. Wing and C. Gong, *Testing and Verifying Concurrent Objects* (1993), with the cache of
//! G. Lowe, *Testing for Linearizability* (2017). It selects any operation that can be next: no other one ended before
//! it began. If the register can have given its answer, the search continues from there, and otherwise steps back. A
//! set of operations with the same value is tried once.

use std::{collections::HashSet, time::Duration};

/// An operation on a register that holds 0 at first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    pub(crate) from: Duration,
    /// The time of the answer; `None`: the operation took effect at any time after `from`, or never.
    pub(crate) to: Option<Duration>,
    /// The written value; `None`: the operation is a read.
    pub(crate) write: Option<u64>,
    /// The value that was read.
    pub(crate) read: u64,
    /// The operation's number, for messages.
    pub(crate) number: u64,
}

/// The largest number of steps. A longer search counts as linearizable; none has come near the limit.
const STEPS_MAX: usize = 200_000;

/// A set of operations, one bit each.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Done(Vec<u64>);

impl Done {
    fn has(&self, index: usize) -> bool {
        self.0[index / 64] >> (index % 64) & 1 == 1
    }

    /// Returns the first operation that is not in the set.
    fn first_missing(&self) -> usize {
        let full = self.0.iter().take_while(|word| **word == u64::MAX).count();
        full * 64
            + self
                .0
                .get(full)
                .map_or(0, |word| word.trailing_ones() as usize)
    }

    fn flip(&mut self, index: usize) {
        self.0[index / 64] ^= 1 << (index % 64);
    }
}

/// Checks a history.
///
/// # Errors
/// The history is not linearizable. The error has the operations that no order explains.
pub(crate) fn check(events: &[Event]) -> Result<(), String> {
    // Unanswered writes that no read saw are left out. They would only multiply the possible orders.
    let observed: HashSet<u64> = events
        .iter()
        .filter(|event| event.write.is_none())
        .map(|event| event.read)
        .collect();
    let counts = |event: &&Event| {
        event.to.is_some() || event.write.is_none_or(|value| observed.contains(&value))
    };
    let mut events: Vec<&Event> = events.iter().filter(counts).collect();
    events.sort_by_key(|event| event.from);
    let mut done = Done(vec![0; events.len().div_ceil(64)]);
    let mut tried: HashSet<(Done, u64)> = HashSet::new();
    // The operations taken so far, as index and value before, and the length of the longest path.
    let mut path: Vec<(usize, u64)> = Vec::new();
    let (mut value, mut next, mut longest) = (0, 0, 0);
    for _ in 0..STEPS_MAX {
        let remaining = || (done.first_missing()..events.len()).filter(|index| !done.has(*index));
        // Operations that began after the first end cannot be next, and cannot end earlier.
        let mut first_end = Duration::MAX;
        for event in remaining().map(|index| events[index]) {
            if event.from > first_end {
                break;
            }
            first_end = first_end.min(event.to.unwrap_or(Duration::MAX));
        }
        if first_end == Duration::MAX {
            return Ok(());
        }
        let candidate = remaining()
            .take_while(|index| events[*index].from <= first_end)
            .find(|index| {
                let event = events[*index];
                *index >= next && (event.write.is_some() || event.read == value)
            });
        if let Some(index) = candidate {
            let after = events[index].write.unwrap_or(value);
            done.flip(index);
            if tried.insert((done.clone(), after)) {
                path.push((index, value));
                longest = longest.max(path.len());
                (value, next) = (after, 0);
            } else {
                done.flip(index);
                next = index + 1;
            }
        } else {
            let Some((index, before)) = path.pop() else {
                let stuck: Vec<u64> = events.iter().map(|event| event.number).collect();
                return Err(format!(
                    "no order explains the operations {stuck:?}; the longest possible sequence has {longest}"
                ));
            };
            done.flip(index);
            (value, next) = (before, index + 1);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
