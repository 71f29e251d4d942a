//! Tests that each layer of the crate imports only from the layers below it.

use praline_test_features::layers::{imports, root_names};
use std::path::Path;

/// From the lowest to the highest.
const LAYERS: [&str; 5] = ["protocol", "context", "methods", "endpoint", "server"];

/// A node points back at the URLs that own it, for the methods that create them.
const EXCEPTION: (&str, &str) = ("context/node.rs", "endpoint");

/// The root's re-exports are refused too, because they could hide a higher layer.
#[test]
fn each_layer_imports_only_itself_and_those_below() {
    let mut wrong = Vec::new();
    for (index, layer) in LAYERS.iter().enumerate() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join(layer);
        let mut found = imports(&dir);
        assert!(!found.is_empty(), "{layer}");
        found.retain(|(_, name)| !LAYERS[..=index].contains(&name.as_str()));
        found.retain(|(file, name)| !(file.ends_with(EXCEPTION.0) && name == EXCEPTION.1));
        wrong.extend(found);
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// A write that bypassed `context/writes.rs` would lack the id that makes a repetition harmless.
#[test]
fn no_method_writes_to_a_backend_directly() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("methods");
    for (file, _) in imports(&dir) {
        let source: String = std::fs::read_to_string(&file)
            .unwrap()
            .split_whitespace()
            .collect();
        for bypass in [
            "backend.write",
            "main.write",
            "backend.fork(",
            "backend.refresh(",
            "_dump(&*call.backend",
        ] {
            assert!(!source.contains(bypass), "{}: {bypass}", file.display());
        }
    }
}

#[test]
fn every_form_of_an_import_is_found() {
    let source = "use crate::{\n    a::{b, c},\n    d,\n};\nuse super::{e};\n// crate::f\nfn g() { super::super::h::i() }";
    assert_eq!(root_names(source, 2), ["a", "d", "h"]);
}
