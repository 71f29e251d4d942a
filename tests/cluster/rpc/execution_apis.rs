//! Runs the public RPC suite of ethereum/execution-apis on one node and on each node of three.
//!
//! `EXECUTION_APIS` is the path of the directory `tests` of a clone. Without it the tests count as skipped. The result
//! of a `speconly` case must match its method's schema (`schemas.json`, if the directory has it). Every other
//! response must be equal to the expected JSON, except for error messages.

mod case;
mod schema;

use crate::harness::{Connection, Program, free_ports};
use case::Case;
use schema::Schemas;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// A copy of the suite.
struct Suite {
    /// The directory with `genesis.json` and `chain.rlp`.
    chain: PathBuf,
    cases: Vec<Case>,
    schemas: Option<Schemas>,
}

impl Suite {
    /// Returns the suite, if `EXECUTION_APIS` is set.
    fn find() -> Option<Self> {
        let Some(dir) = std::env::var_os("EXECUTION_APIS").map(PathBuf::from) else {
            crate::harness::skip(
                "set EXECUTION_APIS to the directory `tests` of a clone of ethereum/execution-apis",
            );
            return None;
        };
        let has_chain = |dir: &Path| dir.join("genesis.json").is_file();
        let chain = if has_chain(&dir) {
            dir.clone()
        } else {
            dir.join("..")
        };
        assert!(has_chain(&chain), "{}: no genesis.json", dir.display());
        let inner = dir.join("tests");
        let cases = Case::all(if inner.is_dir() { &inner } else { &dir });
        assert!(!cases.is_empty(), "{}: no cases", dir.display());
        let schemas = fs::read_to_string(chain.join("schemas.json")).ok();
        Some(Self {
            chain,
            cases,
            schemas: schemas.map(|text| Schemas::parse(&text)),
        })
    }

    /// Runs every case against one of `nodes` new nodes with the imported chain, and returns the failures.
    async fn play(&self, nodes: u16, target: u16) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let port = free_ports(nodes);
        let file = |name: &str| self.chain.join(name).display().to_string();
        let args = [
            "--nodes".to_owned(),
            nodes.to_string(),
            "--port".to_owned(),
            port.to_string(),
            "--ephemeral".to_owned(),
            "--no-mining".to_owned(),
            // Checking a blob's proofs takes seconds in a debug build.
            "--write-timeout".to_owned(),
            "60000".to_owned(),
            "--genesis".to_owned(),
            file("genesis.json"),
            "--import-chain".to_owned(),
            file("chain.rlp"),
        ];
        let mut program = Program::start(dir.path(), args);
        program
            .until_printed("Listening on ", usize::from(nodes))
            .await;
        let address = format!("127.0.0.1:{}", port + target).parse().unwrap();
        let mut connection = Connection::open(address).await.unwrap();
        let mut failed = Vec::new();
        for case in &self.cases {
            if let Err(problem) = case.play(&mut connection, self.schemas.as_ref()).await {
                failed.push(format!("{}: {problem}", case.name));
            }
        }
        program.kill().await;
        eprintln!(
            "execution-apis: node {} of {nodes}: {} of {} cases pass",
            target + 1,
            self.cases.len() - failed.len(),
            self.cases.len()
        );
        failed
    }
}

#[tokio::test]
async fn one_node_passes_the_public_suite() {
    if let Some(suite) = Suite::find() {
        let failed = suite.play(1, 0).await;
        assert!(failed.is_empty(), "{}", failed.join("\n"));
    }
}

#[tokio::test]
async fn each_node_of_three_passes_the_public_suite() {
    if let Some(suite) = Suite::find() {
        let mut failed = Vec::new();
        for target in 0..3 {
            failed.extend(suite.play(3, target).await);
        }
        assert!(failed.is_empty(), "{}", failed.join("\n"));
    }
}
