//! Tests that each layer of the crate imports only from itself and the layers below it.

use praline_test_features::layers::imports;
use std::{fs, path::Path};

/// The modules of each layer, from the lowest to the highest.
const LAYERS: [&[&str]; 6] = [
    // Values, and what a member needs from outside.
    &[
        "api",
        "chaos",
        "config",
        "environment",
        "log",
        "message",
        "outcomes",
        "results",
        "upstream",
    ],
    // The cluster, without any chain.
    &["certificate", "contact", "members", "pace", "policy"],
    // The applied chain.
    &[
        "applier",
        "failure_watch",
        "observer",
        "parts",
        "peers",
        "shared",
        "siblings",
        "snapshot",
    ],
    // The ways of a write and of a read.
    &["fetcher", "producer", "read_index", "router"],
    // Whole replicas.
    &[
        "backend",
        "baselines",
        "branch",
        "chains",
        "start",
        "transfer",
    ],
    // Members, and their faults.
    &["assemble", "faults"],
];
/// The first layer that may use the re-exports of the crate's root.
const REPLICAS: usize = 4;
const EXCEPTIONS: [(&str, &str); 4] = [
    // The released path of `Backend`.
    ("api.rs", "backend"),
    // A chain points at the branch that it is, and at the named chains that it passes entries and flushes on to.
    ("shared.rs", "branch"),
    ("shared.rs", "chains"),
    ("snapshot.rs", "chains"),
];

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&module))
}

#[test]
fn each_layer_imports_only_itself_and_those_below() {
    let (root, mut upwards) = (Path::new(env!("CARGO_MANIFEST_DIR")), Vec::new());
    for entry in fs::read_dir(root).unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        if !["Cargo", "lib", "testing", "tests"].contains(&module) {
            let own = layer_of(module).unwrap_or_else(|| panic!("`{module}` is in no layer"));
            upwards.extend(
                imports(&path)
                    .into_iter()
                    .filter(|(_, name)| layer_of(name).unwrap_or(REPLICAS) > own),
            );
        }
    }
    upwards.sort();
    assert_eq!(
        upwards,
        EXCEPTIONS.map(|(file, name)| (root.join(file), name.to_owned()))
    );
}
