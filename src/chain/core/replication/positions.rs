//! Positions of a chain after earlier log entries, to find out whether two members have the same history.
//!
//! *Invariant.* A position is a digest of everything applied so far. Two members with the same position after one entry
//! therefore had the same chain after each entry before it.

use alloy::primitives::B256;
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};

/// The number of newest entries whose positions are all kept. Older positions thin out: an index is kept the longer,
/// the more often two divides it.
const RECENT: u64 = 64;

/// A chain's position after a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainPoint {
    /// The index of the entry.
    pub index: LogIndex,
    /// The chain's position after it.
    pub position: B256,
}

/// A log entry after which two chains have different positions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The index of the entry.
    pub index: LogIndex,
    /// The position on this node.
    pub here: B256,
    /// The position on the other node; `None` if only the difference is known.
    pub there: Option<B256>,
}

/// The positions of a chain, as a persistent value. It holds about 32 of them for each doubling of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Positions(imbl::OrdMap<LogIndex, B256>);

impl Positions {
    /// Adds the position after the next entry.
    pub fn put(&mut self, point: ChainPoint) {
        let ChainPoint { index, position } = point;
        self.0.insert(index, position);
        // Index `i` expires at `i + RECENT * 2^n`, where 2^n is the largest power of two that divides it. Exactly one
        // index expires at a time, because the sum has the same `n`.
        let distance = 1_u64.checked_shl(index.trailing_zeros());
        let distance = distance.and_then(|distance| distance.checked_mul(RECENT));
        if let Some(expired) = distance.and_then(|distance| index.checked_sub(distance)) {
            self.0.remove(&expired);
        }
    }

    /// Returns the newest point.
    pub fn last(&self) -> Option<ChainPoint> {
        let (index, position) = self.0.get_max()?;
        Some(ChainPoint {
            index: *index,
            position: *position,
        })
    }

    /// Compares with the position of another chain. Returns `None` if they are equal, or if this entry's position was
    /// dropped.
    pub fn difference_at(&self, other: &ChainPoint) -> Option<Difference> {
        let here = *self.0.get(&other.index)?;
        (here != other.position).then_some(Difference {
            index: other.index,
            here,
            there: Some(other.position),
        })
    }

    /// Compares with another chain after the newest entry whose position both have. If the other chain is `n` entries
    /// ahead, a fork in the last `n / 32` entries is not found.
    pub fn difference_from(&self, others: &Self) -> Option<Difference> {
        let common = self
            .0
            .keys()
            .rev()
            .find(|index| others.0.contains_key(*index))?;
        let position = *others.0.get(common)?;
        self.difference_at(&ChainPoint {
            index: *common,
            position,
        })
    }

    /// Returns all points, oldest first.
    pub fn to_list(&self) -> Vec<ChainPoint> {
        let points = self.0.iter();
        let point = |(index, position): (&LogIndex, &B256)| ChainPoint {
            index: *index,
            position: *position,
        };
        points.map(point).collect()
    }
}

impl FromIterator<ChainPoint> for Positions {
    fn from_iter<I: IntoIterator<Item = ChainPoint>>(points: I) -> Self {
        let points = points.into_iter();
        Self(points.map(|point| (point.index, point.position)).collect())
    }
}

#[cfg(test)]
mod tests;
