//! Tests that each key which shapes a chain takes effect: on a new chain, on a stored one, and on
//! named chains. `src/praline/config/tests/effects.rs` follows all other keys, also into tabs.

use crate::harness::{Connection, Running, eventually, network::DEV, refused_start};
use futures::StreamExt as _;
use regex::Regex;
use serde::Deserialize;
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs, path::Path};

const GENESIS: &str = r#"{"config": {"chainId": 31337}, "gasLimit": "0x1c9c380", "difficulty": "0x1",
    "alloc": {"0x1212121212121212121212121212121212121212": {"balance": "0x5"}}}"#;

/// A row of `every_key.toml`, which explains the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    #[serde(default)]
    base: String,
    edit: String,
    calls: Vec<String>,
    shows: String,
    #[serde(default)]
    takes_time: bool,
    refusal: Option<String>,
    warning: Option<String>,
    #[serde(default)]
    needs_reset: bool,
}

fn rows() -> BTreeMap<String, Row> {
    toml::from_str(&read("tests/cluster/storage/every_key.toml")).unwrap()
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

/// Returns whether the manual's table says that such a named chain does not take a key.
fn is_left_out(key: &str, kind: &str) -> bool {
    let manual = read("docs/chains.md");
    let mut rows = manual.lines().filter(|line| line.starts_with('|'));
    rows.any(|row| {
        let applies = row.starts_with("| every chain ") || row.starts_with(&format!("| {kind} "));
        let keys = row.split('|').nth(2).unwrap_or_default();
        applies && keys.contains(&format!("`{key}`"))
    })
}

/// Returns the last result of the calls, or the first error.
async fn observe(calls: &[String], chain: &mut Connection) -> String {
    let mut last = Value::Null;
    for call in calls {
        let (method, params) = call.split_once(' ').unwrap_or((call, ""));
        let params = (params.replace("$last", &last.to_string()))
            .replace("$alice", &format!("{:?}", DEV[0]))
            .replace("$bob", &format!("{:?}", DEV[1]))
            .replace("$other", r#""0x1212121212121212121212121212121212121212""#);
        let params = serde_json::from_str(&format!("[{params}]")).unwrap();
        match chain.call(method, params).await {
            Ok(result) => last = result,
            Err(error) => return format!("error of {method}: {error:?}"),
        }
    }
    last.to_string()
}

impl Row {
    /// Describes each place at which the key has no effect.
    async fn problems(&self, key: &str) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        fs::write(dir.join("genesis.json"), GENESIS).unwrap();
        let shows = Regex::new(&self.shows).unwrap();
        let mut problems = Vec::new();
        let mut check = async |node: &Running, place: &str, path: &str, has_effect: bool| {
            let chain = Connection::open(([127, 0, 0, 1], node.port).into()).await;
            let mut chain = chain.unwrap().at(path.to_owned());
            let mut seen = observe(&self.calls, &mut chain).await;
            if self.takes_time && has_effect {
                let is_shown = async || {
                    seen = observe(&self.calls[self.calls.len() - 1..], &mut chain).await;
                    shows.is_match(&seen)
                };
                assert!(eventually(is_shown).await, "{key}, {place}");
            }
            if shows.is_match(&seen) != has_effect {
                problems.push(format!("{key}, {place}: {seen:.300}"));
            }
        };
        let edited = format!("{}\n{}", self.base, self.edit);

        let node = start(dir, &edited, "--ephemeral").await;
        check(&node, "new", "/", true).await;
        let takes_it = !is_left_out(key, "every chain");
        check(&node, "new and named", "/chain/side", takes_it).await;
        node.kill().await;

        let mut node = start(dir, &self.base, "--data-dir=data").await;
        let snapshot = node.ask("evm_snapshot", json!([])).await;
        check(&node, "without the key", "/", false).await;
        node.ask("evm_revert", json!([snapshot])).await;
        if self
            .calls
            .iter()
            .any(|call| call == "evm_setAutomine false")
        {
            node.ask("evm_setAutomine", json!([true])).await;
        }
        node.stop().await;

        if let Some(refusal) = &self.refusal {
            write_config(dir, &edited);
            let said = refused_start(dir, &["--config=lab.toml", "--data-dir=data"]).await;
            if !said.contains(refusal) {
                problems.push(format!("{key}, refused: {said}"));
            }
            return problems;
        }
        let mut node = start(dir, &edited, "--data-dir=data").await;
        if let Some(warning) = &self.warning {
            let said = node.stop().await;
            if !said.contains(warning) {
                problems.push(format!("{key}, warned: {said}"));
            }
            return problems;
        }
        if self.needs_reset {
            node.ask("anvil_reset", json!([])).await;
        }
        check(&node, "stored", "/", true).await;
        node.ask("chain_create", json!([{"name": "later"}])).await;
        let takes_it = !is_left_out(key, "an on-demand chain");
        check(&node, "named after the edit", "/chain/later", takes_it).await;
        let side = Connection::open(([127, 0, 0, 1], node.port).into()).await;
        let mut side = side.unwrap().at("/chain/side".to_owned());
        side.ask("anvil_reset", json!([])).await;
        let takes_it = !is_left_out(key, "a stored chain");
        check(&node, "stored and named", "/chain/side", takes_it).await;
        node.kill().await;
        problems
    }
}

fn write_config(dir: &Path, keys: &str) {
    fs::write(dir.join("lab.toml"), format!("{keys}\n[chains.side]\n")).unwrap();
}

async fn start(dir: &Path, keys: &str, storage: &str) -> Running {
    write_config(dir, keys);
    Running::start(dir, 1, &["--config=lab.toml", storage]).await
}

#[test]
fn every_key_of_a_chain_has_a_row() {
    let names = include_str!("../../surface.txt").lines();
    let keys = names.filter_map(|name| name.strip_prefix("key "));
    let tables = ["account.", "accounts.", "chain.", "mining."];
    let keys = keys.filter(|key| tables.iter().any(|table| key.starts_with(table)));
    assert_eq!(Vec::from_iter(keys), Vec::from_iter(rows().keys()));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_key_of_a_chain_is_followed_or_refused() {
    let rows = rows();
    let checks = futures::stream::iter(&rows).map(|(key, row)| row.problems(key));
    let problems: Vec<String> = checks.buffered(2).concat().await;
    assert!(problems.is_empty(), "{problems:#?}");
}
