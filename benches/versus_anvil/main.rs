//! Compares Praline with anvil, ganache and Hardhat's node in one run on one machine, and prints a Markdown table with ratios to
//! anvil at its best.
//!
//! Each round starts every target anew, and rounds are interleaved. `scripts/bench.sh` installs the compared programs
//! and starts this; `--quick` does a fraction of the work. The client has one kept-alive HTTP/1.1 connection for each
//! sender, and shares the processors with all targets alike. So a rate also depends on the client; the processor time
//! does not.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    clippy::unwrap_used,
    clippy::expect_used
)]
#![allow(clippy::cast_precision_loss, clippy::cast_sign_loss)]

#[path = "../../tests/harness/http.rs"]
#[allow(dead_code)] // tests look at more of an error
mod http;

mod disk;
mod dumps;
mod length;
mod reads;
mod report;
mod server;
mod state_size;
mod strain;
mod suite;
mod transfers;
mod writes;

use report::{Better, Report, milliseconds, percentile};
use server::{Kind, Programs, Server};
use std::path::{Path, PathBuf};

/// The amount of work of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Effort {
    rounds: usize,
    sequential: usize,
    /// Transfers of all 64 senders together; anvil and Hardhat's node get at most [`ANVIL_CONCURRENT_MAX`].
    concurrent: usize,
    reads: usize,
    /// Accounts and slots of a large state.
    sizes: &'static [u64],
    /// Blocks of a long chain.
    length: usize,
    /// Accounts and slots at a restart.
    restarted: u64,
}

/// anvil 1.7.1 may stop mining for good beyond 2,048 transactions.
pub(crate) const ANVIL_CONCURRENT_MAX: usize = 1920;

/// The starts of a target in a round, whose median counts.
const STARTS: usize = 7;

const FULL: Effort = Effort {
    rounds: 3,
    sequential: 1600,
    concurrent: 12_800,
    reads: 48_000,
    sizes: &[0, 100_000],
    length: 100_000,
    restarted: 1_000_000,
};
const QUICK: Effort = Effort {
    rounds: 1,
    sequential: 100,
    concurrent: 1920,
    reads: 9600,
    sizes: &[0, 10_000],
    length: 10_000,
    restarted: 100_000,
};

struct Arguments {
    programs: Programs,
    /// The same with another version of Praline, which is measured by turns.
    baseline: Option<Programs>,
    effort: Effort,
    kinds: Vec<Kind>,
    data: PathBuf,
}

const USAGE: &str = "\
usage: versus_anvil [--quick] [--rounds N] [--targets A,B,…] [--data DIR] [--praline PROGRAM] [--anvil PROGRAM]
                    [--baseline PROGRAM]
targets: anvil, hardhat, ganache, ephemeral, single, default, three, processes; and plain, which is anvil without options";

/// A project with Hardhat 2.
const HARDHAT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/projects/hardhat2");

/// Returns where `npm ci --prefix tests/clients` puts anvil.
fn installed_anvil() -> PathBuf {
    let machine = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let package = format!("anvil-{}-{machine}/bin/anvil", std::env::consts::OS);
    let modules = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/clients/node_modules"
    );
    Path::new(modules).join("@foundry-rs").join(package)
}

fn arguments() -> Result<Arguments, String> {
    let (mut anvil, mut rounds, mut kinds) = (installed_anvil(), None, None);
    let named = std::env::var_os("PRALINE_TEST_PROGRAM").or_else(|| std::env::var_os("PRALINE"));
    let mut praline = named.map(PathBuf::from);
    let mut data = std::env::temp_dir();
    let (mut effort, mut baseline) = (FULL, None);
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or(format!("{word} needs a value\n{USAGE}"));
        match word.as_str() {
            "--anvil" => anvil = PathBuf::from(value()?),
            "--praline" => praline = Some(PathBuf::from(value()?)),
            "--baseline" => baseline = Some(PathBuf::from(value()?)),
            "--data" => data = PathBuf::from(value()?),
            "--rounds" => rounds = Some(value()?.parse().map_err(|_| USAGE.to_owned())?),
            "--targets" => {
                let find = |name: &str| Kind::ALL.into_iter().find(|kind| kind.flag() == name);
                let named = value()?;
                let named = named.split(',');
                let named =
                    named.map(|name| find(name).ok_or(format!("no target {name}\n{USAGE}")));
                kinds = Some(named.collect::<Result<Vec<_>, _>>()?);
            }
            "--quick" => effort = QUICK,
            _ => return Err(format!("what is {word}?\n{USAGE}")),
        }
    }
    effort.rounds = rounds.unwrap_or(effort.rounds);
    // Each runs in a directory of its own, so paths must be absolute.
    let absolute = |program: PathBuf| {
        program
            .canonicalize()
            .map_err(|error| format!("{}: {error}; see scripts/bench.sh", program.display()))
    };
    let programs = Programs {
        anvil: absolute(anvil)?,
        praline: absolute(praline.ok_or(format!("name a program with --praline\n{USAGE}"))?)?,
        hardhat: absolute(PathBuf::from(HARDHAT))?,
    };
    let baseline = baseline.map(absolute).transpose()?.map(|praline| Programs {
        praline,
        ..programs.clone()
    });
    Ok(Arguments {
        programs,
        baseline,
        effort,
        kinds: kinds.unwrap_or(Kind::DEFAULT_TARGETS.to_vec()),
        data,
    })
}

/// Takes one sample of each measurement.
async fn round(kind: Kind, programs: &Programs, data: &Path, effort: Effort, report: &mut Report) {
    on_one_chain(kind, programs, data, effort, report).await;
    // The remaining measurements use cheats that ganache lacks.
    if kind != Kind::Ganache {
        on_own_chains(kind, programs, data, effort, report).await;
    }
}

/// Runs the measurements that share a new chain, in an order in which none affects the next.
async fn on_one_chain(
    kind: Kind,
    programs: &Programs,
    data: &Path,
    effort: Effort,
    report: &mut Report,
) {
    // The first start waits for the program's file, and does not count.
    let mut server = Server::start(kind, programs, data).await;
    let (mut to_response, mut to_leader) = (Vec::new(), Vec::new());
    for _ in 0..STARTS {
        server.stop().await;
        server = Server::start(kind, programs, data).await;
        to_response.push(milliseconds(server.first_response));
        to_leader.push(milliseconds(server.leader));
    }
    for (name, value) in [
        (
            "start to first response, ms",
            percentile(&mut to_response, 50),
        ),
        ("start to a leader, ms", percentile(&mut to_leader, 50)),
        ("memory at rest, MiB", server.resident_mib()),
    ] {
        report.add(kind, name, Better::Less, value);
    }
    writes::one_by_one(&server, effort, report);
    writes::concurrent(&server, effort, report).await;
    reads::all(&server, effort, report).await;
    if kind != Kind::Ganache {
        suite::run(&server, report).await;
        writes::full_block(&server, report).await;
    }
    server.stop().await;
}

/// Runs the measurements that each need a new chain.
async fn on_own_chains(
    kind: Kind,
    programs: &Programs,
    data: &Path,
    effort: Effort,
    report: &mut Report,
) {
    let server = Server::start(kind, programs, data).await;
    length::measure(&server, effort.length, report).await;
    server.stop().await;
    let server = Server::start(kind, programs, data).await;
    let content = state_size::measure(&server, effort, report).await;
    dumps::measure(server, &content, (programs, data), report).await;
    // Hardhat's node has no dumps, and takes 6 GB of memory for a loop of 30 million gas.
    if kind == Kind::Hardhat {
        return;
    }
    let server = Server::start(kind, programs, data).await;
    dumps::mine_transfers(&server, effort.sequential).await;
    let content = format!("{} blocks with a transfer", effort.sequential);
    dumps::measure(server, &content, (programs, data), report).await;
    let server = Server::start(kind, programs, data).await;
    strain::measure(&server, report).await;
    server.stop().await;
    if kind == Kind::Single {
        let server = Server::start(kind, programs, data).await;
        state_size::measure_restart(server, programs, effort.restarted, report).await;
    }
}

#[tokio::main]
async fn main() {
    let Arguments {
        programs,
        baseline,
        effort,
        kinds,
        data,
    } = match arguments() {
        Ok(arguments) => arguments,
        Err(message) => {
            eprintln!("{message}");
            std::process::exit(2);
        }
    };
    #[cfg(target_os = "linux")]
    for programs in baseline.iter().chain([&programs]) {
        disk::evict(&programs.anvil);
        disk::evict(&programs.praline);
    }
    let (mut report, mut of_baseline) = (Report::new(&kinds), Report::new(&kinds));
    let baseline_for = |kind: &Kind| baseline.as_ref().filter(|_| !kind.is_peer());
    for number in 1..=effort.rounds {
        for kind in &kinds {
            eprintln!("round {number} of {}: {}", effort.rounds, kind.title());
            round(*kind, &programs, &data, effort, &mut report).await;
            if let Some(baseline) = baseline_for(kind) {
                eprintln!("  the baseline");
                round(*kind, baseline, &data, effort, &mut of_baseline).await;
            }
        }
    }
    println!("{}", report.markdown());
    if baseline.is_some() {
        println!(
            "With ratios to the baseline:\n\n{}",
            report.markdown_beside(&of_baseline)
        );
    }
    let fsync = disk::fsync_microseconds(&data);
    println!(
        "{} rounds, interleaved; {} processors. One write of 4 KiB with fdatasync on this disk: p50 {:.0} µs, p99 {:.0} µs.",
        effort.rounds,
        std::thread::available_parallelism().map_or(0, usize::from),
        fsync.0,
        fsync.1
    );
}
