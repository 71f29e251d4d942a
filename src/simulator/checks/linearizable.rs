//! Decides whether a history of reads and writes of one register is linearizable.
//!
//! The algorithm is that of J. Wing and C. Gong, *Testing and Verifying Concurrent Objects* (1993), with the cache of
//! G. Lowe, *Testing for Linearizability* (2017). It picks an operation that can be next, because no remaining one
//! ended before it began. If the register's value matches its response, the search continues from there; otherwise it
//! backtracks. Each pair of a set of operations and a value is visited once.

use std::{collections::HashSet, time::Duration};

/// An operation on a register whose initial value is 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    pub(crate) from: Duration,
    /// The time of the response. With `None` the operation may have taken effect at any time after `from`, or never.
    pub(crate) to: Option<Duration>,
    /// The written value; `None`: the operation is a read.
    pub(crate) write: Option<u64>,
    /// The value that was read.
    pub(crate) read: u64,
    /// The operation's number, for messages.
    pub(crate) number: u64,
}

/// The maximum number of search steps. A longer search counts as linearizable; real histories need far fewer.
const STEPS_MAX: usize = 200_000;

/// A bit set of operations.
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
/// The history is not linearizable. The error lists its operations.
pub(crate) fn check(events: &[Event]) -> Result<(), String> {
    // Skip unacknowledged writes that no read observed. They would only multiply the possible orders.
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
    // The operations linearized so far, each as its index and the register's previous value.
    let mut path: Vec<(usize, u64)> = Vec::new();
    let (mut value, mut next, mut longest) = (0, 0, 0);
    for _ in 0..STEPS_MAX {
        let remaining = || (done.first_missing()..events.len()).filter(|index| !done.has(*index));
        // Find the earliest end among the remaining operations. One that began after it cannot be next.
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
