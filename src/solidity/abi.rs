//! Reads the functions and errors of an ABI, and shows decoded values.

use crate::artifacts::tuple;
use crate::outline::{CONSTRUCTOR, FALLBACK, RECEIVE};
use alloy::{
    dyn_abi::{DynSolType, DynSolValue},
    primitives::{hex, keccak256},
};
use serde_json::Value;

/// The items of an ABI.
#[derive(Debug, Default)]
pub(crate) struct Abi(Vec<Item>);

/// A function, an error, the constructor, or the fallback or receive function.
#[derive(Debug)]
pub(crate) struct Item {
    /// The name of one that has none is its kind.
    pub(crate) name: String,
    pub(crate) is_payable: bool,
    kind: String,
    selector: [u8; 4],
    /// The types of the parameters, as a tuple.
    types: String,
    parameters: Vec<String>,
}

impl Abi {
    pub(crate) fn new(abi: &Value) -> Self {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let item = |item: &Value| {
            let kind = text(&item["type"]);
            let name = item["name"].as_str().unwrap_or(&kind).to_owned();
            let types = tuple(&item["inputs"]);
            let [a, b, c, d, ..] = keccak256(format!("{name}{types}")).0;
            let inputs = item["inputs"].as_array().into_iter().flatten();
            Item {
                is_payable: item["stateMutability"] == "payable" || item["payable"] == true,
                selector: [a, b, c, d],
                parameters: inputs.map(|input| text(&input["name"])).collect(),
                name,
                kind,
                types,
            }
        };
        Self(abi.as_array().into_iter().flatten().map(item).collect())
    }

    fn of_kind(&self, kind: &str) -> Option<&Item> {
        self.0.iter().find(|item| item.kind == kind)
    }

    fn selected(&self, kind: &str, data: &[u8]) -> Option<&Item> {
        let mut items = self.0.iter();
        items.find(|item| item.kind == kind && data.starts_with(&item.selector))
    }

    /// Returns what Solidity's dispatcher selects for call data.
    pub(crate) fn called(&self, data: &[u8]) -> Option<&Item> {
        let receive = || self.of_kind(RECEIVE).filter(|_| data.is_empty());
        let selected = self.selected("function", data).or_else(receive);
        selected.or_else(|| self.of_kind(FALLBACK))
    }

    pub(crate) fn constructor(&self) -> Option<&Item> {
        self.of_kind(CONSTRUCTOR)
    }

    /// Returns the error whose selector begins the data.
    pub(crate) fn error(&self, data: &[u8]) -> Option<&Item> {
        self.selected("error", data)
    }
}

impl Item {
    /// Decodes the arguments behind a selector, with the names of their parameters.
    pub(crate) fn arguments(&self, data: &[u8]) -> Option<Vec<(String, String)>> {
        if self.parameters.is_empty() {
            return Some(Vec::new());
        }
        let types = DynSolType::parse(&self.types).ok()?;
        let values = types.abi_decode_params(data.get(4..)?).ok()?;
        let values = values.as_tuple()?.iter().map(shown);
        Some(self.parameters.iter().cloned().zip(values).collect())
    }
}

/// Shows a value as Hardhat does. Control characters are escaped, because the text reaches terminals.
fn shown(value: &DynSolValue) -> String {
    match value {
        DynSolValue::Bool(value) => value.to_string(),
        DynSolValue::Int(number, _) => number.to_string(),
        DynSolValue::Uint(number, _) => number.to_string(),
        DynSolValue::Address(address) => format!("\"{address}\""),
        DynSolValue::Function(function) => format!("\"{function}\""),
        DynSolValue::FixedBytes(word, length) => format!("\"0x{}\"", hex::encode(&word[..*length])),
        DynSolValue::Bytes(bytes) => format!("\"0x{}\"", hex::encode(bytes)),
        DynSolValue::String(text) => format!("{text:?}"),
        list => {
            let items = list.as_array().or_else(|| list.as_fixed_seq());
            let items: Vec<_> = items.into_iter().flatten().map(shown).collect();
            format!("[{}]", items.join(", "))
        }
    }
}
