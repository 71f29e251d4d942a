//! Runs a cluster under all faults for a given time, with writers and readers at every node. No acknowledged write may
//! be lost or applied twice, no read may be stale, and all nodes must agree.
//!
//! `PRALINE_LOAD_SECONDS` sets the time, `PRALINE_LOAD_SEED` the order of the faults, and `PRALINE_TEST_PROGRAM` names
//! another build of the program:
//!
//! ```text
//! PRALINE_LOAD_SECONDS=3600 cargo test --test cluster endurance -- --ignored --nocapture
//! ```

mod audit;
mod clients;
mod strikes;

use crate::harness::{Cluster, Options, PATIENCE, eventually_before, load::longest_pause};
use audit::Audit;
use clients::{Clients, Tally};
use futures::FutureExt as _;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    ops::Range,
    panic::AssertUnwindSafe,
    time::{Duration, Instant},
};
use strikes::Strike;

/// The default time of a run.
const SECONDS: u64 = 60;
/// The time limit for recovering from a fault, on a busy machine.
const RECOVERY_LIMIT: Duration = Duration::from_mins(3);
/// The time at full load before a fault, so that the fault hits pending writes.
const RUN_UP: Duration = Duration::from_millis(300);
/// The interval between two reports.
const REPORT_INTERVAL: Duration = Duration::from_mins(1);

/// A small random number generator (`SplitMix64`), so that a seed repeats the order of the faults.
#[derive(Clone, Debug)]
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    fn millis(&mut self, from: u64, to: u64) -> Duration {
        Duration::from_millis(from + self.below(to - from))
    }
}

/// The faults of a run and their effects.
#[derive(Debug, Default)]
struct Course {
    strikes: BTreeMap<Strike, u64>,
    /// The periods in which only the leader was down, each from its kill until it serves again.
    leader_outages: Vec<Range<Instant>>,
    /// Responses that differ between nodes.
    different: Vec<String>,
}

fn number(name: &str, otherwise: u64) -> u64 {
    std::env::var(name).map_or(otherwise, |text| text.parse().unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "as long as PRALINE_LOAD_SECONDS says; `cargo test --test cluster endurance -- --ignored --nocapture`"]
async fn endurance_under_kills_halts_wipes_and_partitions() {
    let limit = Duration::from_secs(number("PRALINE_LOAD_SECONDS", SECONDS));
    let seed = number("PRALINE_LOAD_SEED", u64::from(std::process::id()));
    eprintln!("{limit:?} under faults, seed {seed}");
    let mut cluster = Cluster::planned(&Options::for_elections());
    for place in 0..cluster.nodes.len() {
        strikes::restart(&mut cluster, place).await;
    }
    until_whole(&cluster).await.unwrap();
    let clients = Clients::start(&cluster).await;
    let audit = Audit::start(&cluster);
    let mut course = Course::default();
    // The reason for an early end is reported after the counts.
    let run = run(&mut cluster, &clients, &mut course, limit, seed);
    let end = AssertUnwindSafe(run).catch_unwind().await;
    let tally = clients.finish().await;
    let audit = match &end {
        Ok(Ok(())) => audit.finish().await,
        _ => audit.stop().await,
    };
    let is_whole = matches!(end, Ok(Ok(())));
    if is_whole {
        compare_all(&cluster, &mut course, seed).await;
    }
    let problems = summarize(&course, &tally, &audit, is_whole);
    match end {
        Err(panic) => std::panic::resume_unwind(panic),
        Ok(Err(problem)) => panic!("{problem}\n{}", cluster.printed()),
        Ok(Ok(())) => assert!(problems.is_empty(), "{problems:#?}"),
    }
}

/// Causes faults until the time is over, each after the cluster has recovered from the last one.
async fn run(
    cluster: &mut Cluster,
    clients: &Clients,
    course: &mut Course,
    limit: Duration,
    seed: u64,
) -> Result<(), String> {
    let mut random = Random(seed);
    let start = Instant::now();
    let mut reported = start;
    while start.elapsed() < limit {
        clients.hurry(true);
        tokio::time::sleep(RUN_UP).await;
        let strike = Strike::draw(&mut random);
        *course.strikes.entry(strike).or_default() += 1;
        let killed = strikes::strike(cluster, strike, &mut random).await;
        clients.hurry(false);
        until_whole(cluster)
            .await
            .map_err(|problem| format!("after {strike:?}: {problem}"))?;
        if let Some(killed) = killed {
            course.leader_outages.push(killed..Instant::now());
        }

        compare(cluster, course, &mut random).await;
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Instant::now();
            eprintln!(
                "{:>5} s: {} faults, {}",
                start.elapsed().as_secs(),
                course.strikes.values().sum::<u64>(),
                clients.counts()
            );
        }
    }
    Ok(())
}

/// Waits until every node votes and serves reads.
async fn until_whole(cluster: &Cluster) -> Result<(), String> {
    let deadline = Instant::now() + RECOVERY_LIMIT;
    for node in &cluster.nodes {
        let mut seen = String::new();
        let is_back = eventually_before(deadline, async || {
            let asked = async {
                let votes = node.call("cluster_votes", json!([])).await;
                let head = node.call("eth_blockNumber", json!([])).await;
                (votes, head)
            };
            match tokio::time::timeout(RECOVERY_LIMIT, asked).await {
                Ok((Ok(Value::Bool(true)), Ok(_))) => return true,
                Ok(responses) => seen = format!("{responses:?}"),
                Err(_) => "it does not respond at all".clone_into(&mut seen),
            }
            false
        });
        if !is_back.await {
            let name = &node.name;
            return Err(format!(
                "{name} is not back after {RECOVERY_LIMIT:?}: {seen}"
            ));
        }
    }
    Ok(())
}

/// Compares a block on all nodes.
async fn same_block(cluster: &Cluster, course: &mut Course, number: u64) {
    let mut first: Option<Value> = None;
    for node in &cluster.nodes {
        let block = node
            .call_until_leader(
                "eth_getBlockByNumber",
                json!([format!("{number:#x}"), false]),
            )
            .await;
        let expected = first.get_or_insert_with(|| block.clone());
        if *expected != block || block.is_null() {
            course.different.push(format!(
                "{} has block {number} as {}, {} as {}",
                node.name, block["hash"], cluster.nodes[0].name, expected["hash"]
            ));
        }
    }
}

/// Compares the newest common block and an old one on all nodes.
async fn compare(cluster: &Cluster, course: &mut Course, random: &mut Random) {
    let head = crate::harness::quantity(&cluster.nodes[0].head().await["number"]) as u64;
    same_block(cluster, course, head).await;
    same_block(cluster, course, random.below(head + 1)).await;
}

/// Compares the data of all nodes after the last write.
async fn compare_all(cluster: &Cluster, course: &mut Course, seed: u64) {
    const OLD_BLOCKS: usize = 200;
    let mut random = Random(!seed);
    for _ in 0..OLD_BLOCKS {
        compare(cluster, course, &mut random).await;
    }
    let mut pools = Vec::new();
    for node in &cluster.nodes {
        pools.push(node.call_until_leader("txpool_content", json!([])).await);
    }
    if pools.iter().any(|pool| *pool != pools[0]) {
        course.different.push("the pools differ".to_owned());
    }
}

/// Prints the counts, and returns the violations.
fn summarize(course: &Course, tally: &Tally, audit: &Audit, is_whole: bool) -> Vec<String> {
    let lost = if is_whole {
        audit.lost(&tally.acknowledged)
    } else {
        Vec::new()
    };
    let undone = audit.done_all_the_same(&tally.denied);
    eprintln!("faults: {:?}", course.strikes);
    eprintln!(
        "{} writes acknowledged, {} unavailable, {} reads, {} blocks",
        tally.acknowledged.len(),
        tally.unavailable,
        tally.reads,
        audit.blocks()
    );
    if !is_whole {
        eprintln!("the run ended early: what is lost cannot be told");
    }
    let counts = [
        ("lost", &lost),
        ("doubled", &audit.doubled),
        ("stale", &tally.stale),
        ("different", &course.different),
        ("done though denied", &undone),
        ("wrong in the chain", &audit.wrong),
        ("unexpected responses", &tally.unexpected),
    ];
    let text: Vec<String> = counts
        .iter()
        .map(|(name, list)| format!("{name} {}", list.len()))
        .collect();
    eprintln!("{}", text.join(", "));
    let mut pauses: Vec<Duration> = course
        .leader_outages
        .iter()
        .map(|outage| longest_pause(&tally.times, outage))
        .collect();
    pauses.sort_unstable();
    if let (Some(median), Some(longest)) = (pauses.get(pauses.len() / 2), pauses.last()) {
        eprintln!(
            "{} leaders killed: no client had a response for p50 {median:?}, at most {longest:?} (p50 is to be below 250 ms on \
             a quiet machine)",
            pauses.len(),
        );
    }
    let named = counts.iter().flat_map(|(name, list)| {
        list.iter()
            .take(5)
            .map(move |item| format!("{name}: {item}"))
    });
    named.collect()
}

/// The time limit of any response: that of a write, plus that of a fault.
const RESPONSE_LIMIT: Duration = PATIENCE.saturating_mul(2);
