//! Names contracts by their code, and functions by their selectors.

use super::{Artifacts, DEFAULT_LIMIT, layout::Layout, parse, templates::Templates, value};
use crate::abi::Abi;
use alloy::primitives::Selector;
use std::{collections::HashMap, path::Path};

/// The contracts and functions in a directory of artifacts.
#[derive(Debug, Default)]
pub struct ContractNames {
    contracts: Vec<Contract>,
    functions: HashMap<Selector, String>,
}

#[derive(Debug)]
struct Contract {
    name: String,
    code: Templates,
}

impl ContractNames {
    /// Reads the artifacts in a directory. Other files are skipped.
    pub fn read(dir: &Path) -> Self {
        let mut names = Self::default();
        for layout in Layout::all(dir) {
            let artifacts = Artifacts::of(layout, DEFAULT_LIMIT);
            for listed in artifacts.list() {
                let text = artifacts.text(&listed.path);
                let Ok(file) = text.and_then(|text| parse(&listed.path, &text)) else {
                    continue;
                };
                for function in Abi::new(&value(&file.abi)).functions() {
                    (names.functions).insert(function.selector(), function.signature());
                }
                names.contracts.push(Contract {
                    name: file.names(&listed.path).0,
                    code: Templates::new(file.codes()),
                });
            }
        }
        names
    }

    /// Returns whether the directory had no artifact.
    pub fn is_empty(&self) -> bool {
        self.contracts.is_empty()
    }

    /// Returns the name of the contract with this code, or with this init code, which ends with arguments.
    pub fn contract(&self, code: &[u8], is_creation: bool) -> Option<&str> {
        let mut contracts = self.contracts.iter();
        let found = contracts.find(|contract| contract.code.fit(code, is_creation));
        found.map(|contract| contract.name.as_str())
    }

    /// Returns the signature of the function with this selector.
    pub fn function(&self, selector: Selector) -> Option<&str> {
        self.functions.get(&selector).map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use alloy::primitives::{hex, keccak256};
    use serde_json::json;

    #[test]
    fn code_with_immutables_libraries_and_arguments_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let order =
            json!({"type": "tuple[]", "components": [{"type": "address"}, {"type": "bool"}]});
        let vault = json!({
            "abi": [{"type": "function", "name": "take", "inputs": [{"type": "uint256"}, order]}],
            "bytecode": {"object": "0x6001"},
            "deployedBytecode": {"object": format!("0x7f{}73__${}$__ff", "0".repeat(64), "a".repeat(34))},
        });
        let interface = json!({"abi": [], "bytecode": "0x", "deployedBytecode": "0x"});
        std::fs::write(dir.path().join("Vault.json"), vault.to_string()).unwrap();
        std::fs::write(dir.path().join("IVault.json"), interface.to_string()).unwrap();
        let names = ContractNames::read(dir.path());
        let code = |last: u8| [&[0x7f][..], &[9; 32], &[0x73], &[7; 20], &[last]].concat();
        assert_eq!(names.contract(&code(0xff), false), Some("Vault"));
        assert_eq!(names.contract(&code(0xfe), false), None);
        assert_eq!(names.contract(&hex!("60010007"), true), Some("Vault"));
        assert_eq!(names.contract(&[], false), None);
        let signature = "take(uint256,(address,bool)[])";
        let selector = Selector::from_slice(&keccak256(signature)[..4]);
        assert_eq!(names.function(selector), Some(signature));
    }
}
