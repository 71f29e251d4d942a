//! Fuzzing targets for the files of a project.

use crate::{
    Bundle, Compiled, Coverage, Index, Project, artifacts,
    coverage::called_function,
    storage::{Place, Preimages},
    types::NamedTypes,
};
use alloy::primitives::{B256, U256, keccak256};
use std::sync::Arc;

/// Reads a source with a contract `C`, which may import itself as `Other.sol`.
pub fn source(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let mut bundle = Bundle::default();
    bundle.add_source("src/C.sol".to_owned(), Some(0), text.to_string());
    bundle.add_source("src/Other.sol".to_owned(), Some(1), format!(" {text}"));
    bundle.is_complete = true;
    "C".clone_into(&mut bundle.record.name);
    bundle.record.source = Some("src/C.sol".to_owned());
    bundle.record.abi = serde_json::json!([{"name": "f"}]);
    "0x5555".clone_into(&mut bundle.record.deployed_bytecode);
    bundle.record.deployed_source_map = Some(format!("0:{0}:0;{0}:9", data.len() / 2));
    inspect(bundle);
}

/// Reads an artifact with its ABI, source maps and storage layout, or another file of a build.
pub fn artifact(data: &[u8]) {
    if let Some(bundle) = artifacts::read_as_any_file(data) {
        inspect(bundle);
    }
}

/// Derives what a node would derive once the contract is used.
fn inspect(bundle: Bundle) {
    let contract = Arc::new(Compiled::from(bundle));
    called_function(&contract, &keccak256("f()")[..4]);
    NamedTypes::of(&contract).enums();

    let slots = (0..8).map(B256::with_last_byte);
    let hashed = slots
        .clone()
        .flat_map(|slot| [slot.to_vec(), slot.repeat(2)]);
    let preimages: Preimages = hashed.map(|input| (keccak256(&input), input)).collect();
    for slot in slots.chain(preimages.keys().copied()) {
        for place in Place::all_at(slot.into(), [contract.layout()], &preimages) {
            place.value_in(U256::MAX);
        }
    }

    let project = Project::new(Arc::new(Index::new(vec![contract])), Arc::default());
    Coverage::default().report(&project, &[]);
}
