//! The `simulator` binary: simulates whole clusters and reproduces failing runs.

// Print directly to standard output, because a log queue could drop the result.
#![allow(clippy::print_stdout, clippy::print_stderr)]

use clap::Parser;
use simulator::{Conditions, ManualFault, STEPS, Settings, parse_steps, run, shrink};
use std::{collections::BTreeSet, process::ExitCode};

/// The maximum number of runs for shrinking a failing plan.
const SHRINK_TRIES: usize = 300;

/// Simulates whole clusters in virtual time, with faults drawn from a seed
#[derive(Debug, Parser)]
#[command(version)]
struct Flags {
    /// Seed for all randomness
    #[arg(long, value_name = "NUM", default_value_t = 0)]
    seed: u64,
    /// Number of client operations and faults in a run
    #[arg(long, value_name = "NUM", default_value_t = STEPS,
          value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    steps: u64,
    /// Number of consecutive seeds to run
    #[arg(short = 'n', long, value_name = "NUM", default_value_t = 1,
          value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,
    /// Steps to run, for example 1,4-7 [default: all]
    #[arg(long, value_name = "LIST", conflicts_with = "count", value_parser = parse_only)]
    only: Option<Only>,
    /// Conditions to disable (-wipe), or to force in every run instead of random faults (+kill)
    #[arg(
        long,
        value_name = "LIST",
        allow_hyphen_values = true,
        default_value = ""
    )]
    conditions: Conditions,
    /// Additional faults, for example 1200:kill:2 (milliseconds, fault, node)
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    orders: Vec<ManualFault>,
    /// Print all events
    #[arg(long)]
    trace: bool,
}

/// Step numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Only(BTreeSet<u64>);

fn main() -> ExitCode {
    let flags = Flags::parse();
    let mut failed = 0;
    for seed in (flags.seed..).take(flags.count as usize) {
        let report = run(&Settings {
            only: flags.only.clone().map(|only| only.0),
            conditions: flags.conditions.clone(),
            orders: flags.orders.clone(),
            keep_trace: flags.trace,
            ..Settings::new(seed, flags.steps)
        });
        for line in &report.trace {
            println!("{line}");
        }
        println!("{report}");
        if report.violation.is_none() {
            continue;
        }
        failed += 1;
        if flags.only.is_none() {
            println!("reduced:\n{}", shrink(&report, SHRINK_TRIES));
        }
    }
    if failed == 0 {
        return ExitCode::SUCCESS;
    }
    eprintln!(
        "Error: {failed} of {} simulations violated an invariant",
        flags.count
    );
    ExitCode::FAILURE
}

fn parse_only(text: &str) -> Result<Only, String> {
    parse_steps(text).map(Only)
}

#[cfg(test)]
mod tests;
