use crate::{
    coverage::{File, names::Names},
    outline::Source,
    types::NamedTypes,
};
use alloy::primitives::keccak256;
use std::sync::Arc;

const MATH: &str = "function max(uint a, uint b) returns (uint) { return a; }
    library Math { function max(uint a, uint b) internal returns (uint) { return a; } }";
/// The distance between the units of two files, so that a unit tells its file.
const FILE_UNITS: usize = 100;

/// Returns the files whose `max` the contract `C` may call. `a/Math.sol` is 1, and `b/Math.sol` 2.
fn called_files(text: &str) -> Vec<usize> {
    let texts = [("C.sol", text), ("a/Math.sol", MATH), ("b/Math.sol", MATH)];
    let files = texts.map(|(path, text)| File {
        id: None,
        path: path.to_owned(),
        hash: keccak256(text),
        source: Arc::new(Source::new(path, text.to_owned())),
    });
    let types = NamedTypes::new(files.iter().map(|file| &*file.source).collect(), &[]);
    let names = Names::new(
        &files,
        types,
        &[0, FILE_UNITS, 2 * FILE_UNITS],
        "C",
        Some(0),
    );

    let mut calls = (files[0].source.flow().nodes.iter()).flat_map(|node| &node.calls);
    let call = calls.find(|call| call.name == "max").unwrap();
    let units = names.target(call, 0, Some((0, 0))).units;
    units.iter().map(|unit| unit / FILE_UNITS).collect()
}

#[test]
fn a_call_reaches_only_the_function_that_its_file_imports() {
    for (folder, file) in [("a", 1), ("b", 2)] {
        for body in [
            "function f(uint x) public { Math.max(x, 1); }",
            "function f(uint x) public { max(x, 1); }",
            "using {max} for uint; function f(uint x) public { x.max(1); }",
            "using {Math.max} for uint; function f(uint x) public { x.max(1); }",
            "using Math for uint; function f(uint x) public { x.max(1); }",
        ] {
            let text = format!(r#"import "./{folder}/Math.sol"; contract C {{ {body} }}"#);
            assert_eq!(called_files(&text), [file], "{text}");
        }
    }
}
