//! Names contracts by their code, and functions by their selectors.

use super::{Artifacts, DEFAULT_LIMIT, layout, parse, value};
use crate::abi::Abi;
use alloy::primitives::{Selector, hex};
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

/// The init code and the deployed code of a contract, with zeros for what differs between deployments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Templates {
    creation: Vec<u8>,
    deployed: Vec<u8>,
}

impl Templates {
    /// Reads the init code and the deployed code from hex.
    pub(super) fn new([creation, deployed]: [&str; 2]) -> Self {
        Self {
            creation: template(creation),
            deployed: template(deployed),
        }
    }

    /// Returns whether there is code, unlike for an interface or an abstract contract.
    pub(super) fn has_code(&self) -> bool {
        !self.creation.is_empty() || !self.deployed.is_empty()
    }

    /// Returns the length of the init code without arguments.
    pub(super) fn creation_bytes(&self) -> usize {
        self.creation.len()
    }

    /// Returns the code or the init code.
    pub(super) fn get(&self, is_creation: bool) -> &[u8] {
        if is_creation {
            &self.creation
        } else {
            &self.deployed
        }
    }

    /// Returns whether this is the contract's code, or its init code, which ends with arguments.
    pub(super) fn fit(&self, code: &[u8], is_creation: bool) -> bool {
        if is_creation {
            code.get(..self.creation.len())
                .is_some_and(|start| fits(start, &self.creation))
        } else {
            fits(code, &self.deployed)
        }
    }
}

impl ContractNames {
    /// Reads the artifacts in a directory. Other files are skipped.
    pub fn read(dir: &Path) -> Self {
        let mut names = Self::default();
        for root in layout::roots(dir) {
            let artifacts = Artifacts::new(root, DEFAULT_LIMIT);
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

/// Returns an artifact's code with zeros for library addresses. The compiler already writes zeros for immutables.
fn template(code: &str) -> Vec<u8> {
    /// The length of a library's placeholder, which begins with `__`.
    const PLACEHOLDER: usize = 40;
    let mut digits = code.as_bytes().to_vec();
    let mut end = 0;
    for (at, _) in code.match_indices('_') {
        if at >= end {
            end = code.len().min(at + PLACEHOLDER);
            digits[at..end].fill(b'0');
        }
    }
    hex::decode(digits).unwrap_or_default()
}

/// Compares code with a template, whose zeros match any byte. The empty template of an interface matches nothing.
fn fits(code: &[u8], template: &[u8]) -> bool {
    // Codes differ soonest at their ends, where the metadata's hash is.
    let mut pairs = code.iter().zip(template).rev();
    !code.is_empty()
        && code.len() == template.len()
        && pairs.all(|(got, wanted)| *wanted == 0 || got == wanted)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use alloy::primitives::keccak256;
    use serde_json::json;

    #[test]
    fn code_with_immutables_libraries_and_arguments_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let order =
            json!({"type": "tuple[]", "components": [{"type": "address"}, {"type": "bool"}]});
        let vault = json!({
            "abi": [{"type": "function", "name": "take", "inputs": [{"type": "uint256"}, order]}],
            "bytecode": {"object": "0x6001"},
            "deployedBytecode": {"object": format!("0x61000073__${}$__ff", "a".repeat(34))},
        });
        let interface = json!({"abi": [], "bytecode": "0x", "deployedBytecode": "0x"});
        std::fs::write(dir.path().join("Vault.json"), vault.to_string()).unwrap();
        std::fs::write(dir.path().join("IVault.json"), interface.to_string()).unwrap();
        let names = ContractNames::read(dir.path());
        let code = |last: u8| [&hex!("61123473")[..], &[7; 20], &[last]].concat();
        assert_eq!(names.contract(&code(0xff), false), Some("Vault"));
        assert_eq!(names.contract(&code(0xfe), false), None);
        assert_eq!(names.contract(&hex!("60010007"), true), Some("Vault"));
        assert_eq!(names.contract(&[], false), None);
        let signature = "take(uint256,(address,bool)[])";
        let selector = Selector::from_slice(&keccak256(signature)[..4]);
        assert_eq!(names.function(selector), Some(signature));
    }
}
