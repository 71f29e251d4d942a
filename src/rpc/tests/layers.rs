//! Tests that each layer of the crate imports only from the layers below it.

use praline_test_features::layers::{imports, root_names};
use std::{collections::BTreeSet, path::Path};

/// From the lowest to the highest.
const LAYERS: [&[&str]; 6] = [
    &["protocol"],
    &["context", "debugger"],
    &["methods"],
    &["adapters"],
    &["endpoint"],
    &["server"],
];

/// A node points back at the URLs that own it, for the methods that create them.
const EXCEPTION: (&str, &str) = ("context/node.rs", "endpoint");

/// The root's re-exports are refused too, because they could hide a higher layer.
#[test]
fn each_layer_imports_only_itself_and_those_below() {
    let mut wrong = Vec::new();
    for (index, layer) in LAYERS.iter().enumerate() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut found: Vec<_> = layer
            .iter()
            .flat_map(|dir| imports(&root.join(dir)))
            .collect();
        assert!(!found.is_empty(), "{layer:?}");
        let allowed = LAYERS[..=index].concat();
        found.retain(|(_, name)| !allowed.contains(&name.as_str()));
        found.retain(|(file, name)| !(file.ends_with(EXCEPTION.0) && name == EXCEPTION.1));
        wrong.extend(found);
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// A write that bypassed `context/writes.rs` would lack the id that makes a repetition harmless.
#[test]
fn no_method_writes_to_a_backend_directly() {
    let bypasses = [
        "backend.write",
        "main.write",
        "backend.fork(",
        "backend.refresh(",
        "_dump(&*call.backend",
    ];
    assert_eq!(
        uses_in(&["methods", "adapters"], &bypasses),
        BTreeSet::new()
    );
}

/// Returns the uses of these pieces of code in some layers, outside their comments and tests.
fn uses_in(layers: &[&str], pieces: &[&str]) -> BTreeSet<String> {
    let (root, mut found) = (Path::new(env!("CARGO_MANIFEST_DIR")), BTreeSet::new());
    for (file, _) in layers.iter().flat_map(|layer| imports(&root.join(layer))) {
        let source = std::fs::read_to_string(&file).unwrap();
        let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let lines = product
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"));
        let code: String = lines.flat_map(str::split_whitespace).collect();
        let used = pieces.iter().filter(|piece| code.contains(**piece));
        found.extend(used.map(|piece| format!("{}: {piece}", file.display())));
    }
    found
}

#[test]
fn only_the_adapters_ask_which_node_is_imitated() {
    let questions = [
        "Like::",
        "Persona",
        "settings.like",
        "settings.errors",
        "settings.failures",
        "ErrorProfile::Anvil",
        "ErrorProfile::Ganache",
        "ErrorProfile::Hardhat",
    ];
    for question in questions {
        assert!(
            !uses_in(&["adapters"], &[question]).is_empty(),
            "{question}"
        );
    }
    assert_eq!(
        uses_in(
            &["protocol", "context", "debugger", "methods", "endpoint"],
            &questions
        ),
        BTreeSet::new()
    );
}

/// A reworded message would silently switch off the code that looks for it.
#[test]
fn no_code_reads_the_text_of_an_error() {
    assert_eq!(
        uses_in(&["adapters"], &[".message()", ".to_json()"]),
        BTreeSet::new()
    );
    let comparisons = [
        ".message()==",
        ".message()!=",
        ".message().contains(\"",
        ".message().starts_with(",
        ".message().strip_prefix(",
    ];
    assert_eq!(uses_in(&LAYERS.concat(), &comparisons), BTreeSet::new());
}

#[test]
fn every_form_of_an_import_is_found() {
    let source = "use crate::{\n    a::{b, c},\n    d,\n};\nuse super::{e};\n// crate::f\nfn g() { super::super::h::i() }";
    assert_eq!(root_names(source, 2), ["a", "d", "h"]);
}
