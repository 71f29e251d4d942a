//! Locates the entries on the disk.
//!
//! *Invariant.* Entry indexes are contiguous. An older entry is in the same segment or an earlier one.

use super::segment::Segment;
use std::collections::{BTreeMap, VecDeque};

/// The location of an entry's encoded value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Location {
    /// The segment's number.
    pub(super) segment: u64,
    /// The byte offset in the segment.
    pub(super) at: u64,
    pub(super) length: u32,
}

/// The locations of all entries, with their segments.
#[derive(Debug, Default)]
pub(super) struct Index {
    /// The log index of the first location.
    first: u64,
    locations: VecDeque<Location>,
    pub(super) segments: BTreeMap<u64, Segment>,
}

impl Index {
    /// Returns the first entry's index.
    pub(super) fn first(&self) -> Option<u64> {
        (!self.locations.is_empty()).then_some(self.first)
    }

    /// Returns the index after the last entry.
    pub(super) fn end(&self) -> Option<u64> {
        self.first()
            .map(|first| first + self.locations.len() as u64)
    }

    /// Adds an entry, replacing those from its index on. If it would leave a gap, all earlier entries are dropped.
    pub(super) fn push(&mut self, index: u64, location: Location) {
        self.truncate_from(index);
        if self.end() != Some(index) {
            self.locations.clear();
            self.first = index;
        }
        self.locations.push_back(location);
    }

    /// Removes the entries from `index` on.
    pub(super) fn truncate_from(&mut self, index: u64) {
        let keep = usize::try_from(index.saturating_sub(self.first)).unwrap_or(usize::MAX);
        self.locations.truncate(keep);
    }

    /// Removes the entries up to and including `index`.
    pub(super) fn purge_through(&mut self, index: u64) {
        while self.first <= index && self.locations.pop_front().is_some() {
            self.first += 1;
        }
    }

    /// Removes and returns the segments before `current` that hold no live entries.
    pub(super) fn take_unused(&mut self, current: u64) -> Vec<Segment> {
        let first_used = self
            .locations
            .front()
            .map_or(current, |location| location.segment);
        let used = self.segments.split_off(&first_used.min(current));
        std::mem::replace(&mut self.segments, used)
            .into_values()
            .collect()
    }

    /// Returns the locations of the entries in `start..end`, with their segments.
    pub(super) fn locate(&self, start: u64, end: u64) -> Vec<(u64, Segment, Location)> {
        let skip = usize::try_from(start.saturating_sub(self.first)).unwrap_or(usize::MAX);
        self.locations
            .iter()
            .skip(skip)
            .zip(start.max(self.first)..end)
            .filter_map(|(location, index)| {
                let segment = self.segments.get(&location.segment)?;
                Some((index, segment.clone(), *location))
            })
            .collect()
    }
}
