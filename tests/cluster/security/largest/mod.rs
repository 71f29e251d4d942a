//! Sends the largest requests of every method to a process of the smallest size in the manual.
//!
//! `PRALINE_LARGEST_SEED` chooses other requests, and `PRALINE_LARGEST_ROUNDS` sets their number.

mod damaged_dumps;
mod inputs;
mod known_cases;
mod other_sources;

use crate::harness::{Connection, Running, eventually, lacks_linux, network::DEV};
use futures::future::join_all;
use inputs::{Contents, Dice, many_objects};
use serde_json::{Value, json};
use std::{
    env, fs, io,
    path::Path,
    time::{Duration, Instant},
};
use tempfile::TempDir;

const RULES: [&str; 4] = ["--hardfork", "prague", "--gas-limit", "30000000"];
const CLIENTS: usize = 4;
const SHORT_ROUNDS: u64 = 12;
const UNREFUSED_BODY_BYTES: usize = 1 << 20;
/// A refusal may have waited for the other clients' work, but never for a timeout.
const REFUSAL_TIME_MAX: Duration = Duration::from_mins(1);
/// The kinds of parameters through which a cheat stores something large.
const LARGE_CONTENTS: [&str; 5] = ["code", "dump", "dataPrefix", "transaction", "key"];

/// A row of the manual's table, which is generated from the program.
struct Method {
    name: String,
    kinds: Vec<String>,
    access: String,
}

fn methods() -> Vec<Method> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/rpc.md");
    let page = fs::read_to_string(page).unwrap();
    let rows = page.lines().filter_map(|line| {
        let ["", name, parameters, _, _, _, _, access, ""] =
            line.split('|').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let parameters = parameters
            .split("](")
            .next()?
            .trim_matches([' ', '[', '(', ')']);
        let kinds = parameters.split(", ").filter(|kind| !kind.is_empty());
        Some(Method {
            name: name.trim().strip_prefix('`')?.strip_suffix('`')?.to_owned(),
            kinds: kinds.map(str::to_owned).collect(),
            access: access.trim().to_owned(),
        })
    });
    rows.filter(|method| !method.access.is_empty()).collect()
}

impl Method {
    fn is_read(&self) -> bool {
        ["read", "token"].contains(&&*self.access)
    }

    /// Returns whether a valid call leaves the chain fit for the other methods.
    fn may_succeed(&self) -> bool {
        let stores_much = self
            .kinds
            .iter()
            .any(|kind| LARGE_CONTENTS.contains(&&**kind));
        self.is_read()
            || ["send", "sign"].contains(&&*self.access)
            || (self.access == "cheat" && stores_much)
            || self.name == "chain_create"
    }

    /// Returns a large request, or `None` if the method has none.
    fn request(&self, contents: &Contents, dice: &mut Dice) -> Option<String> {
        let mut parameters = Vec::new();
        for kind in &self.kinds {
            let value = contents.parameter(&self.name, kind.trim_end_matches('?'), dice);
            match value {
                Some(value) if self.may_succeed() => parameters.push(value),
                _ if kind.ends_with('?') => break,
                _ => parameters.push(many_objects()),
            }
        }

        let has_large_result =
            self.name.starts_with("txpool_") || self.name.ends_with("Transactions");
        let is_large = !parameters.is_empty() || (self.is_read() && has_large_result);
        is_large.then(|| body(&self.name, &parameters.join(",")))
    }
}

fn body(method: &str, parameters: &str) -> String {
    format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":[{parameters}]}}"#)
}

/// Starts nodes in one process, under a limit such as `-d 393216`.
async fn start_limited(limit: &str, nodes: u16) -> (Running, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let running = Running::start_through(&within(limit), dir.path(), nodes, &RULES).await;
    (running, dir)
}

/// Returns the words that run a program under such a limit.
fn within(limit: &str) -> [String; 4] {
    ["sh", "-c", &format!(r#"ulimit {limit}; exec "$@""#), "sh"].map(str::to_owned)
}

/// Sends a request, and returns the message if the node refuses it for lack of memory or room.
async fn refusal(port: u16, request: &str) -> io::Result<Option<String>> {
    let mut connection = Connection::open(([127, 0, 0, 1], port).into()).await?;
    let begun = Instant::now();
    let response = match connection.post(request).await {
        Ok(response) => response,
        // A node stops reading a refused body if this busy client pauses for half a second.
        Err(error) if request.len() > UNREFUSED_BODY_BYTES => {
            let mut other = Connection::open(([127, 0, 0, 1], port).into()).await?;
            other.post(&body("eth_chainId", "")).await?;
            return Ok(Some(error.to_string()));
        }
        Err(error) => return Err(error),
    };

    let start = String::from_utf8_lossy(&response[..response.len().min(1_000)]);
    let is_refused = !start.contains(r#""result":"#)
        && !start.contains("the call has taken effect")
        && ["memory", "_max", "try again"]
            .iter()
            .any(|word| start.contains(word));
    assert!(!is_refused || begun.elapsed() < REFUSAL_TIME_MAX, "{start}");
    Ok(is_refused.then(|| start.into_owned()))
}

/// Returns what changes with any block, account or transaction.
async fn fingerprint(node: &mut Connection) -> [Value; 3] {
    [
        node.ask("eth_blockNumber", json!([])).await,
        node.ask("eth_getProof", json!([DEV[0], [], "latest"]))
            .await,
        node.ask("txpool_status", json!([])).await,
    ]
}

async fn until_writes_resume(node: &mut Connection) {
    let is_accepted = async || {
        node.call("anvil_setNonce", json!([DEV[1], 0]))
            .await
            .is_ok()
    };
    assert!(eventually(is_accepted).await);
}

fn setting(variable: &str, default: u64) -> u64 {
    env::var(variable).map_or(default, |text| text.parse().unwrap())
}

async fn survives_the_largest_requests(limit: &str, nodes: u16) {
    if lacks_linux("a limit on memory") {
        return;
    }
    let (mut running, _dir) = start_limited(limit, nodes).await;
    let contents = Contents::mine(&mut running.nodes[0]).await;
    let mut dice = Dice(setting("PRALINE_LARGEST_SEED", 0) * 10 + u64::from(nodes));
    let mut methods = methods();
    methods.retain(|method| method.request(&contents, &mut Dice(0)).is_some());
    assert!(methods.len() > 200, "{}", methods.len());

    let valid: Vec<_> = methods
        .iter()
        .filter(|method| method.may_succeed())
        .collect();
    let mut unsent = Vec::new();
    for round in 0..setting("PRALINE_LARGEST_ROUNDS", SHORT_ROUNDS) {
        // Each method comes once before any comes again, beginning with those that can succeed.
        // In every other round, all clients call the same one.
        if unsent.is_empty() {
            unsent = methods.iter().collect();
            unsent
                .sort_by_cached_key(|method: &&Method| (method.may_succeed(), dice.below(1 << 30)));
        }
        let first = unsent.pop().unwrap();
        let mut chosen = [first; CLIENTS];
        if round % 2 == 1 {
            chosen[1..].fill_with(|| *dice.pick(&valid));
        }
        let requests = chosen.map(|method| {
            method
                .request(&contents, &mut dice)
                .unwrap_or_else(|| body(&method.name, ""))
        });
        let names = chosen.map(|method| &method.name);

        let snapshot = running.ask("evm_snapshot", json!([])).await;
        let before = fingerprint(&mut running.nodes[0]).await;
        let ports = (0..nodes).cycle().map(|node| running.port + node);
        let calls = ports
            .zip(&requests)
            .map(|(port, request)| refusal(port, request));
        let Ok(refusals) = join_all(calls)
            .await
            .into_iter()
            .collect::<io::Result<Vec<_>>>()
        else {
            let starts = requests.map(|request| request[..request.len().min(300)].to_owned());
            let ended = running.program.ended().await;
            panic!("round {round}: {starts:#?}\n{}", ended.stderr);
        };
        let refused = refusals.iter().flatten().count();
        eprintln!("round {round}: {refused} of {names:?} were refused");

        let mut outcomes = chosen.iter().zip(&refusals);
        if outcomes.all(|(method, refusal)| method.is_read() || refusal.is_some()) {
            let after = fingerprint(&mut running.nodes[0]).await;
            assert_eq!(after, before, "round {round}: {names:?}: {refusals:?}");
        }

        running.ask("evm_revert", json!([snapshot])).await;
        for chain in running
            .ask("chain_list", json!([]))
            .await
            .as_array()
            .unwrap()
        {
            running.ask("chain_delete", json!([chain["name"]])).await;
        }
        until_writes_resume(&mut running.nodes[0]).await;
    }
    running.stop().await;
}

#[tokio::test]
async fn one_node_survives_a_limit_on_its_data() {
    survives_the_largest_requests("-d 393216", 1).await;
}

#[tokio::test]
async fn three_nodes_survive_a_limit_on_their_data() {
    survives_the_largest_requests("-d 524288", 3).await;
}

#[tokio::test]
async fn one_node_survives_a_limit_on_its_address_space() {
    survives_the_largest_requests(&address_space(384), 1).await;
}

#[tokio::test]
async fn three_nodes_survive_a_limit_on_their_address_space() {
    survives_the_largest_requests(&address_space(512), 3).await;
}

fn address_space(mib: u64) -> String {
    format!("-v {}", mib << 10)
}
