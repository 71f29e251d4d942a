//! Holds a sum over all members. Each start of a member adds to a part of its own, and has copies of the other parts.
//!
//! *Invariants.* A part only grows, so its highest version is the true one, and outlives its member in the copies. A
//! reset begins an epoch, which ends all parts of earlier ones.

use praline_solidity::UnknownCode;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The size at which a part is full, bytes.
pub(super) const PART_BYTES_MAX: usize = 16 << 20;

/// Counts that can be added up in any order.
pub(crate) trait Tally: Clone + Default {
    fn merge(&mut self, other: &Self);
    fn bytes(&self) -> usize;
}

/// The random number of a member's start.
pub(super) type Origin = u64;

/// The counts of some executions.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts<T> {
    pub(crate) tally: T,
    /// The number of executions that are missing, because they exceeded a limit.
    pub(crate) missed: u64,
    #[serde(default)]
    pub(crate) unknown: UnknownCode,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Part<T> {
    version: u64,
    counts: Arc<Counts<T>>,
}

/// What one member tells another one.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Extract<T> {
    epoch: u64,
    /// The version of each part that the sender has.
    versions: BTreeMap<Origin, u64>,
    parts: BTreeMap<Origin, Part<T>>,
}

#[derive(Debug)]
pub(crate) struct Ledger<T> {
    own: Origin,
    epoch: u64,
    /// Whether this start has learned the cluster's epoch. Until then a higher one is no reset of its own counts.
    has_joined: bool,
    parts: BTreeMap<Origin, Part<T>>,
}

impl<T: Tally> Ledger<T> {
    pub(super) fn new(own: Origin) -> Self {
        Self {
            own,
            epoch: 0,
            has_joined: false,
            parts: BTreeMap::new(),
        }
    }

    /// Adds the counts of a number of executions to this member's part.
    pub(super) fn add(&mut self, new: &Counts<T>, executions: u64) {
        let part = self.parts.entry(self.own).or_default();
        let counts = Arc::make_mut(&mut part.counts);
        if counts.tally.bytes() < PART_BYTES_MAX {
            counts.tally.merge(&new.tally);
        } else {
            counts.missed += executions;
        }
        counts.missed += new.missed;
        counts.unknown.merge(&new.unknown);
        part.version += 1;
    }

    pub(super) fn sum(&self) -> Counts<T> {
        let mut sum = Counts::<T>::default();
        for part in self.parts.values() {
            sum.tally.merge(&part.counts.tally);
            sum.missed += part.counts.missed;
            sum.unknown.merge(&part.counts.unknown);
        }
        sum
    }

    pub(super) fn reset(&mut self) {
        self.epoch += 1;
        self.has_joined = true;
        self.parts.clear();
    }

    /// Returns an extract with the parts for which `is_wanted` holds, by their origins and versions.
    pub(super) fn extract(&self, is_wanted: impl Fn(Origin, u64) -> bool) -> Extract<T> {
        let parts = self.parts.iter();
        let versions = parts.clone().map(|(origin, part)| (*origin, part.version));
        let wanted = parts.filter(|(origin, part)| is_wanted(**origin, part.version));
        Extract {
            epoch: self.epoch,
            versions: versions.collect(),
            parts: wanted
                .map(|(origin, part)| (*origin, part.clone()))
                .collect(),
        }
    }

    /// Takes over what is new in an extract, and returns what its sender lacks.
    pub(super) fn exchange(&mut self, other: Extract<T>) -> Extract<T> {
        if other.epoch > self.epoch {
            let kept = (!self.has_joined).then_some(self.own);
            self.parts.retain(|origin, _| Some(*origin) == kept);
            self.epoch = other.epoch;
        }
        self.has_joined = true;
        if other.epoch < self.epoch {
            return self.extract(|_, _| true);
        }
        for (origin, part) in other.parts {
            let known = self.parts.entry(origin).or_default();
            if part.version > known.version {
                *known = part;
            }
        }
        self.extract(|origin, version| other.versions.get(&origin) < Some(&version))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Tally for usize {
        fn merge(&mut self, other: &Self) {
            *self += other;
        }

        fn bytes(&self) -> usize {
            *self
        }
    }

    fn add(ledger: &mut Ledger<usize>, tally: usize) {
        ledger.add(
            &Counts {
                tally,
                ..Counts::default()
            },
            1,
        );
    }

    /// Lets one member ask another one, and returns its sum.
    fn ask(asker: &mut Ledger<usize>, other: &mut Ledger<usize>) -> usize {
        let response = other.exchange(asker.extract(|_, _| false));
        asker.exchange(response);
        asker.sum().tally
    }

    #[test]
    fn each_count_is_in_the_sum_once_also_after_its_member_has_restarted() {
        let [mut a, mut b, mut c] = [1, 2, 3].map(Ledger::new);
        add(&mut a, 1);
        add(&mut b, 10);
        assert_eq!([ask(&mut a, &mut b), ask(&mut a, &mut b)], [11, 11]);
        assert_eq!([ask(&mut c, &mut a), ask(&mut c, &mut b)], [11, 11]);
        add(&mut b, 10);
        assert_eq!([ask(&mut c, &mut b), ask(&mut c, &mut a)], [21, 21]);
        let mut b = Ledger::new(4);
        add(&mut b, 100);
        assert_eq!([ask(&mut b, &mut a), ask(&mut b, &mut c)], [111, 121]);
    }

    #[test]
    fn a_reset_ends_all_copies_but_not_the_counts_of_a_later_start() {
        let [mut a, mut b, mut c] = [1, 2, 3].map(Ledger::new);
        add(&mut b, 10);
        assert_eq!([ask(&mut a, &mut b), ask(&mut c, &mut b)], [10, 10]);
        a.reset();
        assert_eq!([ask(&mut a, &mut b), ask(&mut b, &mut c)], [0, 0]);
        assert_eq!(c.sum().tally, 0);
        let mut b = Ledger::new(4);
        add(&mut b, 100);
        assert_eq!([ask(&mut a, &mut b), ask(&mut c, &mut a)], [100, 100]);
    }

    #[test]
    fn a_full_part_counts_what_it_misses() {
        let mut ledger = Ledger::new(1);
        add(&mut ledger, PART_BYTES_MAX);
        add(&mut ledger, 1);
        let sum = ledger.sum();
        assert_eq!((sum.tally, sum.missed), (PART_BYTES_MAX, 1));
    }
}
