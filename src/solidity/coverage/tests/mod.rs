//! These tests make up code for a source. `tests/projects/coverage` measures the rules on what solc makes.

#![allow(clippy::unwrap_used)]

mod namesakes;
mod parser;
mod reports;
mod rules;

use crate::{Bundle, Compiled, Coverage, FileCoverage, Index, Project};
use alloy::primitives::{Address, hex, keccak256};
use praline_chain::evm::trace::paths::{Frame, Jump};
use serde_json::{Value, json};
use std::sync::Arc;

const ADD: u8 = 0x01;
const SSTORE: u8 = 0x55;

/// A contract `C` with a function `f()`. Its code has one instruction for each of some parts of its text: an effect,
/// or for a sum a computation, which an optimizer can move.
struct Made {
    bundle: Bundle,
    parts: Vec<&'static str>,
}

impl Made {
    fn new(text: &str, settings: &Value, parts: &[&'static str]) -> Self {
        Self::at("src/C.sol", text, settings, parts)
    }

    fn at(path: &str, text: &str, settings: &Value, parts: &[&'static str]) -> Self {
        let span = |part: &&str| format!("{}:{}:0", text.find(part).unwrap(), part.len());
        let mut bundle = Bundle::default();
        bundle.add_source(path.to_owned(), Some(0), text.to_owned());
        bundle.is_complete = true;
        let record = &mut bundle.record;
        (record.name, record.source) = ("C".to_owned(), Some(path.to_owned()));
        record.abi = json!([{"name": "f"}]);
        record.metadata = Some(json!({"settings": settings}).to_string());
        // The hash stands for the metadata, which tells the codes of two texts apart.
        let opcodes = parts
            .iter()
            .map(|part| if part.contains('+') { ADD } else { SSTORE });
        let code: Vec<_> = opcodes.chain(keccak256(text)).collect();
        record.deployed_bytecode = hex::encode_prefixed(code);
        record.deployed_source_map = Some(parts.iter().map(span).collect::<Vec<_>>().join(";"));
        let parts = parts.to_vec();
        Self { bundle, parts }
    }

    /// Returns a call of `f()` that runs the instructions of some parts.
    fn frame(&self, ran: &[&str], has_succeeded: bool) -> Frame {
        let pc = |part: &&str| self.parts.iter().position(|own| own == part).unwrap() as u32;
        let mut frame = Frame {
            address: Some(Address::ZERO),
            code: self.bundle.record.deployed_bytecode.parse().unwrap(),
            input: keccak256("f()")[..4].to_vec().into(),
            has_succeeded,
            ..Frame::default()
        };
        // Each frame begins with the first part.
        for to in ran.iter().map(pc) {
            let from = std::mem::replace(&mut frame.last_pc, to);
            frame.jumps.push(Jump { from, to, gas: 0 });
        }
        frame
    }

    fn project(&self) -> Project {
        Project::new(index(&[self]), Arc::default())
    }

    /// Returns the coverage after frames.
    fn covered(&self, frames: &[Frame]) -> FileCoverage {
        let (project, mut coverage) = (self.project(), Coverage::default());
        assert!(coverage.add(frames, &project));
        coverage.report(&project, &[]).files.remove(0)
    }

    /// Returns the count of each statement that begins with one of some words; `None` if it is undecided.
    fn hits<const N: usize>(&self, frames: &[Frame], words: [&str; N]) -> [Option<u64>; N] {
        let (file, text) = (
            self.covered(frames),
            self.bundle.sources().next().unwrap().1,
        );
        words.map(|word| {
            let start = text.find(word).unwrap();
            let found = file
                .statements
                .iter()
                .find(|statement| statement.start == start);
            found
                .map(|it| it.count)
                .filter(|it| !it.undecided)
                .map(|it| it.hits)
        })
    }

    fn branches(&self, frames: &[Frame]) -> Vec<u64> {
        let branches = self.covered(frames).branches;
        let decided = branches.iter().filter(|branch| !branch.count.undecided);
        decided.map(|branch| branch.count.hits).collect()
    }
}

fn index(contracts: &[&Made]) -> Arc<Index> {
    let compiled = |made: &&Made| Arc::new(Compiled::from(made.bundle.clone()));
    Arc::new(Index::new(contracts.iter().map(compiled).collect()))
}

fn optimized() -> Value {
    json!({"optimizer": {"enabled": true}})
}
