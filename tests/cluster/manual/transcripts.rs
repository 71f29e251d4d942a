//! Runs the examples of the reference pages with bash and cast, and compares their results.
//!
//! Each `##` section gets a new cluster of three nodes, whose leader is `node1`. In its `sh` blocks:
//!
//! - A line that begins with `praline --` has the cluster's flags.
//! - The next `text` block has the last line of their output. In it, `…` stands for any text, or
//!   for further items or fields.
//! - The default ports stand for free ones, and `https://eth.example` for another node of the test.
//!
//! A block before the first section sets variables for all examples.
//! Before the examples, a `solidity` block is compiled into `out/`, and deployed by the first account.

use super::tools::{client_tools, path_with, read};
use crate::harness::{Options, PATIENCE, Program, config, free_ports};
use serde_json::{Value, json};
use std::{fs, path::PathBuf};
use tempfile::TempDir;
use tokio::{process::Command, time::timeout};

const UPSTREAM: &str = "https://eth.example";
/// The ports of the examples, in the order of the free ones: three members as in `config`, then two further ones.
const PORTS: [u16; 10] = [
    8545, 8546, 8547, 30545, 30546, 30547, 8548, 30548, 8549, 30549,
];
/// The fields whose numbers depend on timing or on the ports.
const VARYING: [&str; 14] = [
    "appliedIndex",
    "commitIndex",
    "committedIndex",
    "createdAt",
    "genesisTimestamp",
    "id",
    "index",
    "matchIndex",
    "millisecondsLeft",
    "modified",
    "p2pPort",
    "raftPort",
    "term",
    "time",
];
/// The methods whose examples need the new member to run.
const PROMOTIONS: [&str; 2] = ["cluster_promoteMember", "raft_promoteToPeer"];

/// Commands, and the result that the page shows for them.
#[derive(Default)]
struct Example {
    commands: String,
    result: String,
}

fn blocks<'a>(section: &'a str, language: &str) -> Vec<&'a str> {
    let fence = format!("```{language}\n");
    let blocks = section.split(&fence).skip(1);
    blocks
        .map(|rest| rest.split("```").next().unwrap())
        .collect()
}

/// Returns whether a line only sets a variable, as in `NAME=value`.
fn is_assignment(line: &str) -> bool {
    line.contains('=') && !line.contains(' ')
}

/// Returns the flags and the examples of a section.
fn parse(section: &str) -> (Vec<&str>, Vec<Example>) {
    let (mut flags, mut examples) = (Vec::new(), Vec::<Example>::new());
    let mut language = "";
    for line in section.lines() {
        if let Some(name) = line.strip_prefix("```") {
            language = name;
        } else if language == "sh" && line.starts_with("praline --") {
            // Every second part is in quotes.
            let parts = line["praline".len()..].split('"').enumerate();
            flags.extend(parts.flat_map(|(index, part)| match index % 2 {
                0 => part.split_whitespace().collect(),
                _ => vec![part],
            }));
        } else if language == "text" {
            examples.last_mut().unwrap().result.push_str(line);
        } else if language == "sh" {
            if examples.last().is_none_or(|last| !last.result.is_empty()) {
                examples.push(Example::default());
            }
            examples.last_mut().unwrap().commands.extend([line, "\n"]);
        }
    }
    (flags, examples)
}

/// Returns whether a result is the shown one. `key` is the field that holds it.
fn fits(key: &str, shown: &Value, actual: &Value) -> bool {
    match (shown, actual) {
        (Value::Object(shown), Value::Object(actual)) => {
            let mut fields = shown.iter().filter(|(key, _)| *key != "…");
            (shown.contains_key("…") || shown.len() == actual.len())
                && fields.all(|(key, shown)| {
                    actual
                        .get(key)
                        .is_some_and(|actual| fits(key, shown, actual))
                })
        }
        (Value::Array(shown), Value::Array(actual)) => {
            let is_open = shown.last().is_some_and(|last| last == "…");
            let items = &shown[..shown.len() - usize::from(is_open)];
            (if is_open {
                actual.len() > items.len()
            } else {
                actual.len() == items.len()
            }) && items
                .iter()
                .zip(actual)
                .all(|(shown, actual)| fits(key, shown, actual))
        }
        (Value::String(shown), Value::String(actual)) => match shown.strip_suffix('…') {
            Some(start) => actual.starts_with(start),
            None => shown == actual,
        },
        (Value::Number(_), Value::Number(_)) if VARYING.contains(&key) => true,
        _ => shown == actual,
    }
}

/// Reads a shown result, in which `…` may end a list or an object.
fn shown_value(text: &str) -> Value {
    let json = text.replace("…]", r#""…"]"#).replace("…}", r#""…": null}"#);
    serde_json::from_str(&json).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// A directory with a running cluster, in which commands run.
struct Shell {
    dir: TempDir,
    tools: PathBuf,
    first_port: u16,
    programs: Vec<Program>,
}

impl Shell {
    async fn start(tools: PathBuf, section: &str, flags: &[&str]) -> Self {
        let mut shell = Self {
            dir: tempfile::tempdir().unwrap(),
            tools,
            first_port: free_ports(PORTS.len() as u16 + 1),
            programs: Vec::new(),
        };
        // A busy machine must not change the leader.
        let options = Options {
            cluster: "election_timeout_min_ms = 4000\nelection_timeout_max_ms = 5000",
            ..Options::default()
        };
        shell.write("cluster.toml", &config(&options, shell.first_port));
        let bytecode = match blocks(section, "solidity").first() {
            Some(source) => Some(shell.compile(source).await),
            None => None,
        };
        shell
            .spawn(&[&["--config", "cluster.toml"][..], flags].concat(), 3)
            .await;
        shell.run("praline status --config cluster.toml").await;
        shell.run("[[ $(cast rpc cluster_leader) == *node1* ]] || cast rpc cluster_transferLeader node1").await;
        if let Some(bytecode) = bytecode {
            let sender = "$(cast rpc eth_accounts | cut -d'\"' -f2)";
            shell
                .run(&format!(
                    "cast send --unlocked --from {sender} --create {bytecode}"
                ))
                .await;
        }
        if section.contains(UPSTREAM) {
            let port = shell.upstream_port().to_string();
            shell
                .spawn(&["--nodes", "1", "--ephemeral", "--port", &port], 1)
                .await;
        }
        shell
    }

    fn upstream_port(&self) -> u16 {
        self.first_port + PORTS.len() as u16
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.dir.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Writes a contract's source and its artifact as Foundry does, and returns its creation code.
    async fn compile(&self, source: &str) -> String {
        let name = source.split_whitespace().nth(1).unwrap();
        let file = format!("src/{name}.sol");
        let input = json!({
            "language": "Solidity",
            "sources": {&file: {"content": source}},
            "settings": {"outputSelection": {"*": {"*": ["abi", "metadata", "evm"]}}},
        });
        self.write("input.json", &input.to_string());
        // solcjs ends before it has written a long output to a pipe.
        let output = self
            .run("solcjs --standard-json < input.json > output.json; cat output.json")
            .await;
        let output: Value = serde_json::from_str(&output).unwrap();
        let contract = &output["contracts"][&file][name];
        let metadata: Value = serde_json::from_str(contract["metadata"].as_str().unwrap()).unwrap();
        let code = |kind: &str| {
            let code = &contract["evm"][kind];
            json!({"object": format!("0x{}", code["object"].as_str().unwrap()), "sourceMap": code["sourceMap"]})
        };
        let artifact = json!({
            "abi": contract["abi"], "metadata": metadata, "id": 0,
            "bytecode": code("bytecode"), "deployedBytecode": code("deployedBytecode"),
        });
        self.write(&file, source);
        self.write(
            &format!("out/{name}.sol/{name}.json"),
            &artifact.to_string(),
        );
        artifact["bytecode"]["object"].as_str().unwrap().to_owned()
    }

    async fn spawn(&mut self, args: &[&str], nodes: usize) {
        let mut program = Program::start(self.dir.path(), args);
        program.until_printed("Listening on", nodes).await;
        self.programs.push(program);
    }

    /// Starts the member that an earlier example has added.
    async fn start_node4(&mut self) {
        self.run("praline member config node4 --config cluster.toml --out node4.toml")
            .await;
        self.spawn(&["node", "--config", "node4.toml", "--node", "node4"], 1)
            .await;
        let wait = "until praline status --url http://127.0.0.1:8548; do :; done";
        self.run(&self.localized(wait)).await;
    }

    /// Replaces the addresses of the manual by those of the test.
    fn localized(&self, text: &str) -> String {
        let upstream = format!("http://127.0.0.1:{}", self.upstream_port());
        let mut out = String::new();
        for part in text.split_inclusive([':', '=']) {
            let digits = part.bytes().take_while(u8::is_ascii_digit).count();
            let index = PORTS
                .iter()
                .position(|port| part[..digits].parse() == Ok(*port));
            match index {
                Some(index) => {
                    let port = (self.first_port + index as u16).to_string();
                    out.extend([port.as_str(), &part[digits..]]);
                }
                None => out.push_str(part),
            }
        }
        out.replace(UPSTREAM, &upstream)
    }

    /// Runs commands, and returns the last line of their output.
    async fn run(&self, commands: &str) -> String {
        let output = Command::new("bash")
            .args(["-ec", commands])
            .current_dir(self.dir.path())
            .env("PATH", path_with(&self.tools))
            .env(
                "ETH_RPC_URL",
                format!("http://127.0.0.1:{}", self.first_port),
            )
            .kill_on_drop(true)
            .output();
        let output = timeout(PATIENCE, output).await.expect(commands).unwrap();
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{commands}\n{stdout}\n{stderr}");
        stdout.trim().lines().last().unwrap_or_default().to_owned()
    }
}

/// Runs the examples of a page, and checks that there are at least `least`.
async fn check(page: &str, least: usize) {
    let Some(tools) = client_tools() else { return };
    let (mut count, mut wrong) = (0, Vec::new());
    let page = read(page);
    let introduction = page.split("\n## ").next().unwrap();
    let mut variables = blocks(introduction, "sh");
    variables.retain(|block| block.lines().all(is_assignment));
    let variables = variables.concat();
    for section in page.replacen(&variables, "", 1).split("\n## ") {
        let (flags, examples) = parse(section);
        if examples.is_empty() {
            continue;
        }
        let mut shell = Shell::start(tools.clone(), section, &flags).await;
        for Example { commands, result } in examples {
            if PROMOTIONS.iter().any(|method| commands.contains(method)) {
                shell.start_node4().await;
            }
            let script = shell.localized(&format!("{variables}{commands}"));
            let printed = shell.run(&script).await;
            let actual = serde_json::from_str(&printed).unwrap_or(Value::String(printed));
            count += 1;
            let key = if commands.contains("raft_add") {
                "id"
            } else {
                ""
            };
            if !fits(key, &shown_value(&shell.localized(&result)), &actual) {
                wrong.push(format!("{commands}shown:   {result}\nprinted: {actual}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
    assert!(count >= least, "{count}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_examples_of_own_methods_give_the_shown_results() {
    check("docs/methods.md", 57).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_examples_of_cheats_give_the_shown_results() {
    check("docs/cheats.md", 55).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_examples_of_accounts_mining_and_time_give_the_shown_results() {
    check("docs/mining.md", 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_of_a_mocked_price_feed_gives_the_shown_results() {
    check("docs/mocks.md", 2).await;
}

#[test]
fn a_result_with_other_fields_or_values_does_not_fit() {
    let shown = shown_value(r#"{"quorum": 1, "term": 1, "hash": "0x…", "list": [true, …]}"#);
    let actual = json!({"quorum": 1, "term": 9, "hash": "0xab", "list": [true, false]});
    assert!(fits("", &shown, &actual));
    for (key, value) in [
        ("quorum", json!(2)),
        ("term", json!("0x9")),
        ("hash", json!("ab")),
        ("list", json!([true])),
        ("list", json!([false, false])),
        ("further", json!(null)),
    ] {
        let mut changed = actual.clone();
        changed[key] = value;
        assert!(!fits("", &shown, &changed), "{changed}");
    }
}
