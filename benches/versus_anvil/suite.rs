//! A contract suite through ethers, in a process of its own (`suite.mjs`).

use crate::{
    report::{Better, Cost, Report},
    server::Server,
};
use tokio::process::Command;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/suite.mjs");
/// Each test deploys, calls, takes a snapshot and reverts; all tests make 500 such operations.
const TESTS: usize = 125;

/// Runs the suite, and adds the time that it measured.
pub(crate) async fn run(server: &Server, report: &mut Report) {
    let mut output = None;
    let cost = Cost::of(server, async {
        let suite = Command::new("node")
            .arg(SCRIPT)
            .arg(format!("http://{}", server.nodes[0]))
            .arg(TESTS.to_string())
            .kill_on_drop(true)
            .output();
        output = Some(suite.await.expect("Node.js is installed"));
    })
    .await;
    let output = output.expect("it has run");
    let (printed, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    let milliseconds: f64 = printed
        .trim()
        .parse()
        .unwrap_or_else(|_| panic!("{errors}"));
    let name = "contract suite: 500 deployments, calls, snapshots, reverts";
    let seconds = milliseconds / 1e3;
    report.add(server.kind, &format!("{name}, s"), Better::Less, seconds);
    let processor = cost.processor.as_secs_f64();
    report.add(
        server.kind,
        &format!("{name}, CPU, s"),
        Better::Less,
        processor,
    );
}
