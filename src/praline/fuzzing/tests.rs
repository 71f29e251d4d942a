//! Runs the corpora of `tests/fuzz`, unchanged and mutated, as regression tests.
#![allow(clippy::unwrap_used)]

use super::TARGETS;
use proptest::{
    prelude::any,
    strategy::{Strategy as _, ValueTree as _},
    test_runner::{Config, TestRunner},
};
use std::{fs, path::Path};

/// How often each file is spoiled. `PRALINE_FUZZ=TARGET=ROUNDS` runs one target for longer.
const ROUNDS: usize = 100;
/// Large files take longest, so they get only as many rounds as add up to this number of bytes.
const BYTES_PER_FILE: usize = 200_000;

#[test]
fn corpus_files_and_their_mutations_cause_no_panic() {
    let corpora = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus");
    let mut runner = TestRunner::new_with_rng(Config::default(), super_seed());
    let chosen = std::env::var("PRALINE_FUZZ").unwrap_or_default();
    let chosen = chosen.split_once('=');
    for (name, target) in TARGETS
        .iter()
        .filter(|(name, _)| chosen.is_none_or(|(one, _)| one == *name))
    {
        let mut files: Vec<_> = fs::read_dir(corpora.join(name))
            .unwrap_or_else(|error| panic!("no corpus for {name}: {error}"))
            .map(|entry| entry.unwrap().path())
            .collect();
        files.sort();
        assert!(!files.is_empty(), "an empty corpus for {name}");
        for file in files {
            let bytes = fs::read(file).unwrap();
            target(&bytes);

            let quick_rounds = ROUNDS.min(BYTES_PER_FILE / bytes.len().max(1));
            let rounds = chosen.map_or(quick_rounds, |(_, rounds)| rounds.parse().unwrap());
            for _ in 0..rounds {
                let input = spoiled(&mut runner, bytes.clone());
                let ended = std::panic::catch_unwind(|| target(&input));
                assert!(ended.is_ok(), "{name}: {}", input.escape_ascii());
            }
        }
    }
}

/// Returns the files of a target's corpus whose names begin with `valid-`.
fn valid_inputs(target: &str) -> Vec<Vec<u8>> {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus");
    let entries = fs::read_dir(corpus.join(target)).unwrap().flatten();
    let inputs: Vec<_> = entries
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("valid-"))
        .map(|entry| fs::read(entry.path()).unwrap())
        .collect();
    assert!(!inputs.is_empty(), "{target}");
    inputs
}

/// A fuzzer would not get far if its first inputs were refused.
#[test]
fn valid_inputs_reach_the_readers_behind_their_targets() {
    let results = |responses: Option<Vec<serde_json::Value>>| {
        let responses = responses.unwrap();
        for response in &responses {
            assert!(response.get("error").is_none(), "{response}");
        }
        serde_json::to_string(&responses).unwrap()
    };

    for input in valid_inputs("execution") {
        let text = results(praline_rpc::fuzz_execution(&input));
        for part in [
            r#""statement":"require("#,
            r#""kind":"modifier""#,
            "SF:src/C.sol",
        ] {
            assert!(text.contains(part), "{part} is missing in {text}");
        }
    }
    for input in valid_inputs("dump") {
        results(praline_rpc::fuzz_dump(&input));
    }
    for input in valid_inputs("facts_file") {
        assert!(crate::node::fuzz_facts_file(&input).is_some());
    }
}

/// Mutations rarely nest deeply or double a cost at each step, so these sources do.
#[test]
fn extreme_sources_neither_overflow_the_stack_nor_stall() {
    let nested =
        |open: &str, inner: &str, close: &str| open.repeat(3_000) + inner + &close.repeat(3_000);
    let chain = |link: &str| {
        let numbered = |n: usize| {
            link.replace('#', &n.to_string())
                .replace('@', &(n + 1).to_string())
        };
        (0..300).map(numbered).collect::<String>()
    };
    let bodies = [
        nested("{", "", "}"),
        nested("if (a) b(); else ", ";", ""),
        nested("a ? b : (", "c", ")") + ";",
        format!("assembly {{ {} }}", nested("if x {", "", "}")),
        nested("try a() {} catch {", "", "}"),
    ];
    let members = [
        nested("mapping(uint => ", "uint", ")") + " m;",
        nested("", "uint", "[2]") + " a;",
        format!("uint[{}] a;", nested("(", "1", ")")),
        format!("uint[{}] a;", nested("2 ** ", "1", "")),
        chain("uint constant K# = K@ + K@ + K@ + K@;") + "uint[K0] a;",
        chain("struct S# { S@ a; S@ b; S@ c; }")
            + "struct S300 { uint a; } S0 s; function f(S0 memory s) public {}",
        chain("function g#() internal { g@(); g@(); }") + "function f() public { g0(); }",
        "struct S { S a; S b; } S s; uint constant K = K * K; uint[K] a; type T is T; T t;"
            .to_owned(),
    ];
    let files = [
        chain("contract A# is A@, B@ {} contract B# is A@, B@ {}") + "contract C is A0 {}",
        chain("contract A# is A@, B@ {} contract B# is A@, B@ {}")
            + "contract A300 {} contract B300 {} contract C is A272 {}",
        "import {C as D} from './Other.sol'; contract C is C, D, D {}".to_owned(),
    ];

    let functions = bodies.map(|body| format!("function f() public {{ {body} }}"));
    let contracts = functions
        .into_iter()
        .chain(members)
        .map(|member| format!("contract C {{ {member} }}"));
    for source in contracts.chain(files) {
        let (done, ended) = std::sync::mpsc::channel();
        let start: String = source.chars().take(70).collect();
        let read = move || {
            praline_solidity::fuzz::source(source.as_bytes());
            done.send(()).unwrap();
        };
        std::thread::Builder::new()
            .name(start.clone())
            .spawn(read)
            .unwrap();
        assert!(
            ended
                .recv_timeout(std::time::Duration::from_mins(1))
                .is_ok(),
            "{start}"
        );
    }
}

/// The fuzzer's programs are a workspace of their own, whose build would share no dependency with the tests.
#[test]
fn each_target_has_a_program_that_only_calls_it() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz");
    let manifest = fs::read_to_string(dir.join("Cargo.toml")).unwrap();
    assert_eq!(manifest.matches("[[bin]]").count(), TARGETS.len());
    for (name, _) in TARGETS {
        let path = format!("fuzz_targets/{name}.rs");
        assert!(
            manifest.contains(&format!("name = \"{name}\"\npath = \"{path}\"")),
            "{name}"
        );
        let program = fs::read_to_string(dir.join(path)).unwrap();
        let call = format!(
            "libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run(\"{name}\", data));"
        );
        let code: Vec<_> = program
            .lines()
            .filter(|line| !line.is_empty() && !line.starts_with("//"))
            .collect();
        assert_eq!(code, ["#![no_main]", &call]);
    }
}

fn super_seed() -> proptest::test_runner::TestRng {
    let algorithm = proptest::test_runner::RngAlgorithm::ChaCha;
    proptest::test_runner::TestRng::from_seed(algorithm, &[7; 32])
}

/// Some bytes changed, cut out, doubled, or cut off.
fn spoiled(runner: &mut TestRunner, mut bytes: Vec<u8>) -> Vec<u8> {
    let edits = (1..4_usize, any::<[(u8, u16, u8); 4]>());
    let (count, edits) = edits.new_tree(runner).unwrap().current();
    for (kind, place, value) in edits.into_iter().take(count) {
        if bytes.is_empty() {
            bytes.push(value);
            continue;
        }
        let place = usize::from(place) % bytes.len();
        match kind % 6 {
            5 => bytes[place] = bytes[(place + usize::from(value)) % bytes.len()],
            0 => bytes[place] = value,
            1 => bytes[place] ^= 1 << (value % 8),
            2 => bytes.truncate(place),
            3 => drop(bytes.drain(place..(place + usize::from(value)).min(bytes.len()))),
            _ => bytes.insert(place, value),
        }
    }
    bytes
}
