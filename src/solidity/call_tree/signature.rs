//! Reads the variables of a function from its source, and their values from words of the stack.

use super::{
    Doubt, Slot,
    memory::{Memory, value_of},
    stack::Word,
};
use crate::{
    code_map::Span,
    syntax::{Syntax, Tokens},
    types::{NamedTypes, elementary},
};
use alloy::{
    dyn_abi::{DynSolType, Specifier as _},
    primitives::U256,
};
use alloy_json_abi::Param;
use std::{
    collections::HashSet,
    sync::{Arc, LazyLock},
};

/// The words of a header that name no modifier.
const ATTRIBUTES: [&str; 12] = [
    "public", "private", "internal", "external", "pure", "view", "constant", "payable", "virtual",
    "override", "returns", "(",
];

/// The names of the ABI's value types, which [`Slot::kind`] borrows.
static VALUE_TYPES: LazyLock<HashSet<String>> = LazyLock::new(|| {
    let sized = (1..=32).flat_map(|bytes| {
        [
            format!("bytes{bytes}"),
            format!("uint{}", 8 * bytes),
            format!("int{}", 8 * bytes),
        ]
    });
    sized
        .chain(["bool", "address"].map(str::to_owned))
        .collect()
});

/// Where a variable's value is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Location {
    Stack,
    Memory,
    Calldata,
}

/// A parameter, a result or a local variable.
#[derive(Clone, Debug)]
pub(super) struct Variable<'a> {
    pub(super) name: &'a str,
    kind: &'a str,
    pub(super) words: usize,
    /// How its value is read, unless it refers to storage or to code, or its type is unknown.
    reading: Option<(Location, Arc<Param>, DynSolType)>,
}

/// The text of a function, with the types that it can name.
pub(super) struct FunctionText<'t, 'a> {
    pub(super) function: &'t Span<'a>,
    pub(super) syntax: Syntax<'a>,
    /// The index of the brace that opens its body.
    pub(super) body: usize,
    text: &'a str,
    types: &'t NamedTypes<'a>,
}

impl<'t, 'a> FunctionText<'t, 'a> {
    pub(super) fn new(function: &'t Span<'a>, types: &'t NamedTypes<'a>) -> Self {
        let text = function
            .source
            .text
            .get(function.function.range.clone())
            .unwrap_or_default();
        let syntax = Syntax::new(text);
        Self {
            function,
            body: syntax.find(syntax.all(), &["{"]),
            syntax,
            text,
            types,
        }
    }

    /// Reads the declaration of one variable.
    pub(super) fn variable(&self, tokens: Tokens) -> Variable<'a> {
        let (syntax, text) = (&self.syntax, self.text);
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
        let has_two_words = match syntax.word(location) {
            _ if location == tokens.end => {
                is_function && syntax.find(kind.clone(), &["external"]) < kind.end
            }
            location => location == "calldata" && is_dynamic,
        };
        let words: Vec<_> = kind.map(|at| syntax.word(at)).collect();
        let param = self.types.resolve(&words, self.function.into());
        let (location, param) = match syntax.word(location) {
            // A value of an unknown type is shown as the whole word.
            _ if location == tokens.end && !is_function && !declared.ends_with([']', ')']) => {
                (Location::Stack, param.or_else(|| elementary("bytes32")))
            }
            "memory" => (Location::Memory, param),
            "calldata" => (Location::Calldata, param),
            _ => (Location::Stack, None),
        };
        Variable {
            words: 1 + usize::from(has_two_words),
            ..Variable::new(
                if is_named { syntax.word(last) } else { "" },
                declared,
                location,
                param,
            )
        }
    }
}

impl<'a> Variable<'a> {
    pub(super) fn new(
        name: &'a str,
        declared: &'a str,
        location: Location,
        param: Option<Param>,
    ) -> Self {
        let reading = param.and_then(|param| {
            let kind = param.resolve().ok()?;
            // Before Solidity 0.5, a reference needs no location.
            let is_readable = location != Location::Stack || value_of(&kind, U256::ZERO).is_some();
            is_readable.then(|| (location, Arc::new(param), kind))
        });
        let kind = reading
            .as_ref()
            .and_then(|(_, param, _)| VALUE_TYPES.get(&param.ty));
        Self {
            name,
            kind: kind.map_or(declared, String::as_str),
            words: 1,
            reading,
        }
    }

    pub(super) fn location(&self) -> Option<Location> {
        self.reading.as_ref().map(|(location, ..)| *location)
    }

    /// Reads its value from the first of these words.
    pub(super) fn slot(&self, words: &[Word], memory: &Memory<'_>) -> Slot<'a> {
        let word = |index: usize| {
            words
                .get(index)
                .and_then(|word| word.value)
                .ok_or(Doubt::TooLate)
        };
        let read = || match self.reading.as_ref().ok_or(Doubt::Reference)? {
            (Location::Stack, _, kind) => value_of(kind, word(0)?).ok_or(Doubt::Reference),
            (Location::Memory, _, kind) => memory.in_memory(kind, word(0)?),
            (Location::Calldata, _, kind) => memory.in_calldata(
                kind,
                word(0)?,
                (self.words == 2).then(|| word(1)).transpose()?,
            ),
        };
        Slot {
            name: self.name,
            kind: self.kind,
            param: self.reading.as_ref().map(|(_, param, _)| Arc::clone(param)),
            value: read(),
        }
    }
}

/// The header of a function.
#[derive(Debug)]
pub(super) struct Signature<'a> {
    pub(super) parameters: Vec<Variable<'a>>,
    pub(super) results: Vec<Variable<'a>>,
    pub(super) has_modifiers: bool,
}

impl<'a> Signature<'a> {
    pub(super) fn of(text: &FunctionText<'_, 'a>) -> Self {
        let (syntax, body) = (&text.syntax, text.body);
        let list = |bracket: usize| {
            let items = syntax.items(if bracket < body {
                syntax.inside(bracket)
            } else {
                0..0
            });
            items
                .into_iter()
                .map(|tokens| text.variable(tokens))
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

    /// Returns the number of words that it takes from the stack, and that it leaves there.
    pub(super) fn shape(&self) -> [usize; 2] {
        [width(&self.parameters), width(&self.results)]
    }
}

/// Returns the number of words that variables take on the stack.
pub(super) fn width(variables: &[Variable<'_>]) -> usize {
    variables.iter().map(|variable| variable.words).sum()
}

/// Pairs variables with their words, which are in the order of the declaration.
pub(super) fn slots<'a>(
    variables: &[Variable<'a>],
    mut words: &[Word],
    memory: &Memory<'_>,
) -> Vec<Slot<'a>> {
    let slot = |variable: &Variable<'a>| {
        variable.slot(
            words.split_off(..variable.words).unwrap_or_default(),
            memory,
        )
    };
    variables.iter().map(slot).collect()
}

/// Withdraws the values of slots.
pub(super) fn doubt_all(slots: &mut [Slot<'_>], doubt: Doubt) {
    for slot in slots.iter_mut().filter(|slot| slot.param.is_some()) {
        slot.value = Err(doubt);
    }
}
