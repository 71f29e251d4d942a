//! Reads the parameters of a function from its source, and their values from words of the stack.

use super::{Doubt, Slot, stack::Word};
use crate::{
    Value,
    artifacts::Compiled,
    code_map::Span,
    syntax::{Syntax, Tokens, tokens},
};
use alloy::primitives::{Address, B256, I256, U256};
use std::collections::HashMap;

/// The words of a header that name no modifier.
const ATTRIBUTES: [&str; 12] = [
    "public", "private", "internal", "external", "pure", "view", "constant", "payable", "virtual",
    "override", "returns", "(",
];
/// A value of an unknown type is shown as the whole word.
const UNKNOWN: &str = "bytes32";

/// The elementary types behind the names of contracts, enums and user-defined value types.
pub(super) struct NamedTypes<'a>(HashMap<&'a str, &'a str>);

impl<'a> NamedTypes<'a> {
    pub(super) fn of(contract: &'a Compiled) -> Self {
        let mut types = HashMap::new();
        for source in contract.sources() {
            let words: Vec<_> = tokens(&source.text).map(|(_, word)| word).collect();
            for window in words.windows(4) {
                let (name, kind) = match *window {
                    ["contract" | "interface", name, ..] => (name, "address"),
                    ["enum", name, ..] => (name, "uint8"),
                    ["type", name, "is", kind] => (name, kind),
                    // An import gives the name to another type.
                    ["as", name, ..] => (name, UNKNOWN),
                    _ => continue,
                };
                types
                    .entry(name)
                    .and_modify(|known| *known = if *known == kind { kind } else { UNKNOWN })
                    .or_insert(kind);
            }
        }
        Self(types)
    }

    fn elementary(&self, name: &'a str) -> &'a str {
        match self.0.get(name).copied().unwrap_or(name) {
            "uint" => "uint256",
            "int" => "int256",
            kind if value_of(kind, U256::ZERO).is_some() => kind,
            _ => UNKNOWN,
        }
    }
}

/// Reads a word as an elementary type. As in Solidity, the bits outside of the type do not count.
fn value_of(kind: &str, word: U256) -> Option<Value> {
    let base = kind.trim_end_matches(|last: char| last.is_ascii_digit());
    let size = kind[base.len()..].parse::<usize>().ok();
    Some(match (base, size) {
        ("bool", None) => Value::Bool(!word.is_zero()),
        ("address", None) => Value::Address(Address::from_word(word.into())),
        ("bytes", Some(bytes @ 1..=32)) => Value::Bytes(B256::from(word)[..bytes].to_vec()),
        ("uint", Some(bits @ 8..=256)) => {
            Value::Number((word << (256 - bits) >> (256 - bits)).to_string())
        }
        ("int", Some(bits @ 8..=256)) => Value::Number(
            I256::from_raw(word << (256 - bits))
                .asr(256 - bits)
                .to_string(),
        ),
        _ => return None,
    })
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Parameter<'a> {
    name: &'a str,
    pub(super) kind: &'a str,
    is_value: bool,
    words: usize,
}

impl<'a> Parameter<'a> {
    fn read(text: &'a str, syntax: &Syntax<'a>, tokens: Tokens, types: &NamedTypes<'a>) -> Self {
        let (first, last) = (tokens.start, tokens.end.saturating_sub(1));
        let location = syntax.find(tokens.clone(), &["memory", "storage", "calldata"]);
        let is_named = last > first
            && last != location
            && syntax.word(last - 1) != "."
            && ![")", "]"]
                .iter()
                .chain(&ATTRIBUTES)
                .any(|word| *word == syntax.word(last));
        let kind = first..location.min(tokens.end - usize::from(is_named));
        let declared = &text[syntax.bytes(&kind)];
        let is_dynamic = ["bytes", "string"].contains(&declared)
            || syntax.word(kind.end.saturating_sub(2)) == "[";
        let is_function = syntax.word(first) == "function";
        // Before Solidity 0.5, a location is optional.
        let is_value = location == tokens.end
            && !is_dynamic
            && !is_function
            && !declared.ends_with([']', ')']);
        let has_two_words = match syntax.word(location) {
            _ if location == tokens.end => {
                is_function && syntax.find(kind.clone(), &["external"]) < kind.end
            }
            location => location == "calldata" && is_dynamic,
        };
        let own_name = if syntax.word(first) == "address" {
            "address"
        } else {
            syntax.word(kind.end.saturating_sub(1))
        };
        Self {
            name: if is_named { syntax.word(last) } else { "" },
            kind: if is_value {
                types.elementary(own_name)
            } else {
                declared
            },
            is_value,
            words: 1 + usize::from(has_two_words),
        }
    }
}

/// The header of a function.
#[derive(Debug)]
pub(super) struct Signature<'a> {
    pub(super) parameters: Vec<Parameter<'a>>,
    pub(super) results: Vec<Parameter<'a>>,
    pub(super) has_modifiers: bool,
}

impl<'a> Signature<'a> {
    pub(super) fn of(function: &Span<'a>, types: &NamedTypes<'a>) -> Self {
        let text = function
            .source
            .text
            .get(function.function.range.clone())
            .unwrap_or_default();
        let syntax = Syntax::new(text);
        let body = syntax.find(syntax.all(), &["{"]);
        let list = |bracket: usize| {
            let items = if bracket < body {
                syntax.items(syntax.inside(bracket))
            } else {
                Vec::new()
            };
            items
                .into_iter()
                .map(|tokens| Parameter::read(text, &syntax, tokens, types))
                .collect()
        };
        let bracket = syntax.find(0..body, &["("]);
        Self {
            parameters: list(bracket),
            results: list(syntax.find(bracket..body, &["returns"]) + 1),
            has_modifiers: syntax
                .outer(bracket..body)
                .any(|at| !ATTRIBUTES.contains(&syntax.word(at))),
        }
    }
}

/// Returns the number of words that parameters take on the stack.
pub(super) fn width(parameters: &[Parameter<'_>]) -> usize {
    parameters.iter().map(|parameter| parameter.words).sum()
}

/// Pairs parameters with their words, which are in the order of the declaration.
pub(super) fn slots<'a>(
    parameters: &[Parameter<'a>],
    words: Result<&[Word], Doubt>,
) -> Vec<Slot<'a>> {
    let mut next = 0;
    let slot = |parameter: &Parameter<'a>| {
        let word = words.and_then(|words| {
            words
                .get(next)
                .and_then(|word| word.value)
                .ok_or(Doubt::TooLate)
        });
        next += parameter.words;
        let value = if parameter.is_value {
            word.and_then(|word| value_of(parameter.kind, word).ok_or(Doubt::Reference))
        } else {
            Err(Doubt::Reference)
        };
        Slot {
            name: parameter.name,
            kind: parameter.kind,
            value,
        }
    };
    parameters.iter().map(slot).collect()
}
