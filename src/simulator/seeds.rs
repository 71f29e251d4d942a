//! Simulates clusters under 20 seeds.
//!
//! `PRALINE_SIM_SEEDS` selects other seeds, as in `0-20,500-530`, where a range excludes its end.
//! The tests in `tests/` prove that the simulator finds known bugs.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

use simulator::{Report, STEPS, Settings, run, shrink};
use std::{
    collections::BTreeMap,
    process::Command,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

/// The maximum number of runs for shrinking a failing plan.
const SHRINK_TRIES: usize = 150;

fn seeds() -> Vec<u64> {
    let text = std::env::var("PRALINE_SIM_SEEDS").unwrap_or_else(|_| "0-20".to_owned());
    let ranges = text.split(',').map(|range| {
        let (from, to) = range.split_once('-').unwrap();
        from.parse::<u64>().unwrap()..to.parse().unwrap()
    });
    ranges.flatten().collect()
}

#[test]
fn no_seed_violates_an_invariant() {
    let seeds = seeds();
    let next = AtomicUsize::new(0);
    let reports: Mutex<Vec<Report>> = Mutex::default();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(2, usize::from) {
            scope.spawn(|| {
                while let Some(&seed) = seeds.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let report = run(&Settings::new(seed, STEPS));
                    reports.lock().unwrap().push(report);
                }
            });
        }
    });
    let reports = reports.into_inner().unwrap();
    summarize(&reports);
    let failed: Vec<&Report> = reports
        .iter()
        .filter(|report| report.violation.is_some())
        .collect();
    if let Some(first) = failed.first() {
        let small = shrink(first, SHRINK_TRIES);
        panic!(
            "{} of {} seeds violate an invariant; the first one:\n{first}\nreduced:\n{small}",
            failed.len(),
            reports.len()
        );
    }
}

/// Prints the statistics of all runs.
fn summarize(reports: &[Report]) {
    let mut faults: BTreeMap<&str, u64> = BTreeMap::new();
    for (name, count) in reports.iter().flat_map(|report| &report.faults) {
        *faults.entry(name).or_default() += count;
    }
    let sum = |value: fn(&Report) -> u64| reports.iter().map(value).sum::<u64>();
    eprintln!(
        "{} seeds, {:.0} s of the clusters' time: {} operations, {} of them done, {} entries, {} snapshots, {} faults: {faults:?}",
        reports.len(),
        reports
            .iter()
            .map(|report| report.simulated.as_secs_f64())
            .sum::<f64>(),
        sum(|report| report.operations.0),
        sum(|report| report.operations.1),
        sum(|report| report.entries),
        sum(|report| report.snapshots),
        faults.values().sum::<u64>(),
    );
}

/// The last line has the result, and must not be dropped after a long trace.
#[test]
fn a_trace_is_printed_to_its_end() {
    let program = Command::new(env!("CARGO_BIN_EXE_simulator"))
        .args(["--seed", "3", "--steps", "4000", "--trace"])
        .output()
        .unwrap();
    let text = String::from_utf8(program.stdout).unwrap();
    let (count, last) = (text.lines().count(), text.lines().next_back().unwrap());
    assert!(count > 8_192, "{count} lines");
    assert!(last.starts_with("seed 3: "), "{last}");
}
