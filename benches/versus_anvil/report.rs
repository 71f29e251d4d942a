//! Collects samples by target and measurement, and prints the table of their medians.

use crate::server::{Kind, Server};
use std::{
    fmt::Write as _,
    time::{Duration, Instant},
};

/// Whether lower or higher values are better.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Better {
    Less,
    More,
}

#[derive(Debug)]
struct Row {
    name: String,
    better: Better,
    samples: Vec<(Kind, f64)>,
}

/// All samples of a run.
#[derive(Debug)]
pub(crate) struct Report {
    kinds: Vec<Kind>,
    rows: Vec<Row>,
}

/// The cost of some work.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    pub(crate) elapsed: Duration,
    /// The processor time of the target's processes.
    pub(crate) processor: Duration,
}

impl Cost {
    /// Measures what a target takes for some work.
    pub(crate) async fn of(server: &Server, work: impl Future<Output = ()>) -> Self {
        let (start, before) = (Instant::now(), server.processor_time());
        work.await;
        Self {
            elapsed: start.elapsed(),
            processor: server.processor_time().saturating_sub(before),
        }
    }
}

/// Returns a percentile by the nearest rank; sorts the samples.
pub(crate) fn percentile(samples: &mut [f64], percent: usize) -> f64 {
    samples.sort_by(f64::total_cmp);
    samples[(samples.len() * percent)
        .div_ceil(100)
        .clamp(1, samples.len())
        - 1]
}

/// Returns a time in milliseconds.
pub(crate) fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

impl Report {
    pub(crate) fn new(kinds: &[Kind]) -> Self {
        Self {
            kinds: kinds.to_vec(),
            rows: Vec::new(),
        }
    }

    /// Adds a sample of a measurement.
    pub(crate) fn add(&mut self, kind: Kind, name: &str, better: Better, value: f64) {
        eprintln!("    {name}: {}", number(value));
        let row = if let Some(row) = self.rows.iter_mut().find(|row| row.name == name) {
            row
        } else {
            self.rows.push(Row {
                name: name.to_owned(),
                better,
                samples: Vec::new(),
            });
            self.rows.last_mut().expect("just pushed")
        };
        row.samples.push((kind, value));
    }

    /// Adds what a number of equal operations took: their rate, and the processor time of each.
    pub(crate) fn add_cost(&mut self, kind: Kind, name: &str, cost: Cost, count: usize) {
        let rate = count as f64 / cost.elapsed.as_secs_f64();
        self.add(kind, &format!("{name}, a second"), Better::More, rate);
        self.add_processor_time(kind, name, cost, count);
    }

    /// Adds the processor time of each of a number of equal operations.
    pub(crate) fn add_processor_time(&mut self, kind: Kind, name: &str, cost: Cost, count: usize) {
        let each = cost.processor.as_secs_f64() * 1e6 / count as f64;
        self.add(kind, &format!("{name}, CPU, µs"), Better::Less, each);
    }

    /// Returns the table with the medians of all rounds, their ratios to anvil's best, and how far the rounds are
    /// apart.
    pub(crate) fn markdown(&self) -> String {
        self.table(|row, kind| row.median(Kind::Anvil).filter(|_| kind != Kind::Anvil))
    }

    /// Returns the same with the ratios to another report's medians for each target.
    pub(crate) fn markdown_beside(&self, other: &Self) -> String {
        self.table(|row, kind| {
            let same = other.rows.iter().find(|same| same.name == row.name);
            same?.median(kind)
        })
    }

    fn table(&self, base: impl Fn(&Row, Kind) -> Option<f64>) -> String {
        let mut table = String::from("| |");
        for kind in &self.kinds {
            write!(table, " {} |", kind.title()).unwrap();
        }
        write!(
            table,
            " spread |\n|---|{}--:|",
            "--:|".repeat(self.kinds.len())
        )
        .unwrap();
        for row in &self.rows {
            let direction = if row.better == Better::Less {
                ""
            } else {
                " (more is better)"
            };
            write!(table, "\n| {}{direction} |", row.name).unwrap();
            for kind in &self.kinds {
                match (row.median(*kind), base(row, *kind)) {
                    (Some(value), Some(base)) if base > 0.0 => {
                        write!(table, " {} ({:.2}×) |", number(value), value / base).unwrap();
                    }
                    (Some(value), _) => write!(table, " {} |", number(value)).unwrap(),
                    (None, _) => table.push_str(" – |"),
                }
            }
            match row.spread(&self.kinds) {
                Some(spread) => write!(table, " ±{:.0} % |", spread * 100.0).unwrap(),
                None => table.push_str(" one run |"),
            }
        }
        table.push('\n');
        table
    }
}

impl Row {
    fn samples(&self, kind: Kind) -> Vec<f64> {
        let own = self.samples.iter().filter(|(of, _)| *of == kind);
        own.map(|(_, value)| *value).collect()
    }

    fn median(&self, kind: Kind) -> Option<f64> {
        let mut samples = self.samples(kind);
        (!samples.is_empty()).then(|| percentile(&mut samples, 50))
    }

    /// Returns the largest distance of a sample from its target's median, as a part of it; `None` without several
    /// rounds.
    fn spread(&self, kinds: &[Kind]) -> Option<f64> {
        let of = |kind: &Kind| {
            let (samples, median) = (self.samples(*kind), self.median(*kind)?);
            let distances = samples
                .iter()
                .map(|sample| (sample - median).abs() / median);
            (samples.len() > 1).then(|| distances.fold(0.0, f64::max))
        };
        kinds.iter().filter_map(of).reduce(f64::max)
    }
}

fn number(value: f64) -> String {
    if value >= 100.0 {
        format!("{value:.0}")
    } else if value >= 10.0 {
        format!("{value:.1}")
    } else {
        format!("{value:.2}")
    }
}
