//! A small replacement for the crate `base2histogram`, in which openraft records its statistics.
//!
//! openraft always fills its histograms, and Praline reads none of them. The original crate builds 10 MB of tables for
//! finer buckets, which takes two thirds of the instructions of a node's start-up. This one has one bucket per power of
//! two, and only the part of the interface that openraft uses.

use std::{fmt, marker::PhantomData};

/// One bucket for each bit length of a `u64`, from 0 to 64.
const BUCKETS: usize = u64::BITS as usize + 1;

/// Counts values by their bit length.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Histogram<T = ()> {
    counts: [u64; BUCKETS],
    kind: PhantomData<T>,
}

impl<T> Default for Histogram<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Histogram<T> {
    /// Creates an empty histogram.
    pub const fn new() -> Self {
        Self {
            counts: [0; BUCKETS],
            kind: PhantomData,
        }
    }

    /// Counts a value.
    pub fn record(&mut self, value: u64) {
        self.record_n(value, 1);
    }

    /// Counts a value `count` times.
    pub fn record_n(&mut self, value: u64, count: u64) {
        let bits = u64::BITS - value.leading_zeros();
        self.counts[bits as usize] += count;
    }

    /// Returns the upper bound of the bucket that holds a quantile, given in thousandths.
    fn value_at(&self, thousandths: u64) -> u64 {
        let rank = (self.total() * thousandths).div_ceil(1000).max(1);
        let mut below = 0;
        let bits = self.counts.iter().position(|count| {
            below += count;
            below >= rank
        });
        bits.map_or(0, |bits| {
            u64::MAX.checked_shr(u64::BITS - bits as u32).unwrap_or(0)
        })
    }

    fn total(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Returns the number of values and their percentiles.
    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats {
            samples: self.total(),
            p0_1: self.value_at(1),
            p1: self.value_at(10),
            p5: self.value_at(50),
            p10: self.value_at(100),
            p50: self.value_at(500),
            p90: self.value_at(900),
            p99: self.value_at(990),
            p99_9: self.value_at(999),
        }
    }
}

/// The percentiles of a histogram. Each one is the upper bound of its bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // the names say it
pub struct PercentileStats {
    pub samples: u64,
    pub p0_1: u64,
    pub p1: u64,
    pub p5: u64,
    pub p10: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// Prints several histograms, one per line.
#[derive(Clone, Debug, Default)]
pub struct AsciiChart(Vec<(String, PercentileStats)>);

impl AsciiChart {
    /// Creates an empty chart.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a histogram.
    #[allow(clippy::should_implement_trait, clippy::needless_pass_by_value)] // as openraft calls it
    pub fn add(mut self, name: impl ToString, histogram: Histogram) -> Self {
        self.0
            .push((name.to_string(), histogram.percentile_stats()));
        self
    }
}

impl fmt::Display for AsciiChart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, stats) in &self.0 {
            writeln!(f, "{name}: {stats}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_the_ends_of_buckets() {
        let mut histogram = Histogram::<()>::new();
        assert_eq!(histogram.percentile_stats().p50, 0);
        histogram.record_n(0, 10);
        histogram.record_n(5, 80);
        histogram.record_n(u64::MAX, 10);
        let stats = histogram.percentile_stats();
        assert_eq!((stats.samples, stats.p10, stats.p50), (100, 0, 7));
        assert_eq!((stats.p90, stats.p99), (7, u64::MAX));
    }
}
