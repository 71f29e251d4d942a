//! Reads the functions and errors of an ABI, and formats decoded values.

use alloy::{
    dyn_abi::{DynSolType, DynSolValue, Specifier as _},
    primitives::{Selector, hex},
};
use alloy_json_abi::{AbiItem, Function, Param, StateMutability};
use serde_json::{Value, json};

/// The items of an ABI.
#[derive(Debug, Default)]
pub(crate) struct Abi(Vec<Item>);

/// A function, an error, an event, the constructor, or the fallback or receive function.
#[derive(Debug)]
pub(crate) struct Item {
    abi: AbiItem<'static>,
    /// Cached, because an unknown error is looked up in all contracts.
    selector: Option<Selector>,
}

impl Abi {
    /// Parses each item separately, so that an invalid one does not hide the others.
    pub(crate) fn new(abi: &Value) -> Self {
        let items = abi.as_array().into_iter().flatten();
        Self(items.filter_map(Item::new).collect())
    }

    pub(crate) fn functions(&self) -> impl Iterator<Item = &Function> {
        self.0.iter().filter_map(|item| match &item.abi {
            AbiItem::Function(function) => Some(&**function),
            _ => None,
        })
    }

    /// Returns the selectors of the functions and errors.
    pub(crate) fn selectors(&self) -> impl Iterator<Item = Selector> {
        self.0.iter().filter_map(|item| item.selector)
    }

    fn of_type(&self, json_type: &'static str) -> impl Iterator<Item = &Item> {
        (self.0.iter()).filter(move |item| item.abi.json_type() == json_type)
    }

    fn selected(&self, json_type: &'static str, data: &[u8]) -> Option<&Item> {
        let selector = Selector::try_from(data.get(..4)?).ok()?;
        self.of_type(json_type)
            .find(|item| item.selector == Some(selector))
    }

    /// Returns what Solidity's dispatcher selects for call data.
    pub(crate) fn called(&self, data: &[u8]) -> Option<&Item> {
        let receive = || self.of_type("receive").find(|_| data.is_empty());
        let selected = self.selected("function", data).or_else(receive);
        selected.or_else(|| self.of_type("fallback").next())
    }

    pub(crate) fn constructor(&self) -> Option<&Item> {
        self.of_type("constructor").next()
    }

    /// Returns the error whose selector begins the data.
    pub(crate) fn error(&self, data: &[u8]) -> Option<&Item> {
        self.selected("error", data)
    }
}

impl Item {
    fn new(item: &Value) -> Option<Self> {
        // alloy requires fields that old and handwritten ABIs omit. Outputs are unused, so they need not be valid.
        let mut fields = item.as_object()?.clone();
        fields.entry("type").or_insert_with(|| json!("function"));
        fields.entry("inputs").or_insert_with(|| json!([]));
        fields.insert("outputs".to_owned(), json!([]));
        // Unused, too, and alloy rejects it beside `payable`.
        fields.remove("constant");
        let abi: AbiItem<'static> = serde_json::from_value(fields.into()).ok()?;
        let selector = match &abi {
            AbiItem::Function(function) => Some(function.selector()),
            AbiItem::Error(error) => Some(error.selector()),
            _ => None,
        };
        Some(Self { abi, selector })
    }

    /// Returns the name, or the type of an item without one, such as `fallback`.
    pub(crate) fn name(&self) -> &str {
        self.abi.name().map_or(self.abi.json_type(), String::as_str)
    }

    pub(crate) fn is_payable(&self) -> bool {
        self.abi.state_mutability() == Some(StateMutability::Payable)
    }

    /// Decodes the arguments after a selector, with the names of their parameters.
    pub(crate) fn arguments(&self, data: &[u8]) -> Option<Vec<(String, String)>> {
        let Some(inputs) = self.abi.inputs().filter(|inputs| !inputs.is_empty()) else {
            return Some(Vec::new());
        };
        let types: Result<_, _> = inputs.iter().map(Param::resolve).collect();
        let types = DynSolType::Tuple(types.ok()?);
        let values = types.abi_decode_params(data.get(4..)?).ok()?;
        let names = inputs.iter().map(|input| input.name().to_owned());
        Some(
            names
                .zip(values.as_tuple()?.iter().map(format_value))
                .collect(),
        )
    }
}

/// Formats a value as Hardhat does. Control characters are escaped, because the text reaches terminals.
fn format_value(value: &DynSolValue) -> String {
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
            let items: Vec<_> = items.into_iter().flatten().map(format_value).collect();
            format!("[{}]", items.join(", "))
        }
    }
}
