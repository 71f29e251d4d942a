//! Tests that each layer of the crate imports only from itself and the layers below it.

use praline_test_features::layers::imports;
use std::{fs, path::Path};

/// The modules of each layer, from the lowest to the highest.
const LAYERS: [&[&str]; 5] = [
    // Values.
    &[
        "accounts",
        "block",
        "cancel",
        "facts",
        "holder",
        "l2",
        "limits",
        "persistent",
        "rejection",
        "spec",
        "state",
        "store_error",
        "transaction",
        "wire",
        "work",
    ],
    // The execution of a block.
    &["evm"],
    // Storage.
    &["archive", "disk", "history"],
    // The state machine: `Chain` and its methods.
    &[
        "build",
        "chaos",
        "cheats",
        "command",
        "contracts",
        "fork",
        "hardfork_config",
        "import",
        "keyring",
        "mocks",
        "pending",
        "pool",
        "replication",
    ],
    // Readers and writers of a whole chain.
    &["audit", "dump", "view"],
];
/// The first layer that may use the crate's root, which defines `Chain`.
const MACHINE: usize = 3;
/// `Archive::pending_block` is released, so the archive owns this cache of the state machine.
const EXCEPTION: (&str, &str) = ("archive/mod.rs", "pending");

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&module))
}

#[test]
fn each_layer_imports_only_itself_and_those_below() {
    let (mut wrong, mut count) = (Vec::new(), 0);
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR"))).unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        if ["Cargo", "lib", "testing", "tests"].contains(&module) {
            continue;
        }
        let own = layer_of(module).unwrap_or_else(|| panic!("`{module}` is in no layer"));
        for (file, name) in imports(&path) {
            count += 1;
            let is_exception = file.ends_with(EXCEPTION.0) && name == EXCEPTION.1;
            if layer_of(&name).unwrap_or(MACHINE) > own && !is_exception {
                wrong.push(format!("{}: crate::{name}", file.display()));
            }
        }
    }
    assert!(count > 300, "only {count} imports were found");
    assert!(wrong.is_empty(), "{wrong:#?}");
}
