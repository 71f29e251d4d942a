//! Finds the function that a jump enters.
//!
//! The source map marks the jumps into functions, and gives the whole function to their targets. But the optimizer keeps
//! one copy of equal functions, with the spans of any of them. So the caller's source must confirm the name.

use crate::{
    artifacts::Compiled,
    code_map::{CodeMap, Span},
    coverage::runs::{is_operator, is_plain},
    outline::{Owner, Source},
    syntax::{CONSTRUCTOR, tokens},
};
use alloy::primitives::map::HashMap;
use std::{
    cell::RefCell,
    collections::{BTreeMap, HashSet},
    rc::Rc,
    sync::Arc,
};

/// The code or init code of a known contract.
pub(crate) struct Program<'a> {
    contract: Option<&'a Compiled>,
    is_creation: bool,
    pub(crate) map: CodeMap<'a>,
    /// The whole spans of the functions and modifiers with a name.
    functions: HashMap<&'a str, Vec<Span<'a>>>,
    /// The results of [`Self::reach`].
    reaches: RefCell<HashMap<&'a str, Rc<HashSet<&'a str>>>>,
    /// The results of [`Self::is_confirmed`].
    confirmed: RefCell<HashMap<Call<'a>, bool>>,
}

/// A jump into a function.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Call<'a> {
    pub(super) from: u32,
    pub(super) to: u32,
    /// The name of the running function, if it is known.
    pub(super) caller: Option<&'a str>,
    /// The name of the function that has pushed the target: for a function variable, the one that has set it.
    pub(super) supplier: Option<&'a str>,
}

impl<'a> Program<'a> {
    /// Returns `None` without a source map.
    pub(crate) fn new(contract: &'a Compiled, code: &[u8], is_creation: bool) -> Option<Self> {
        contract
            .source_map(is_creation)
            .map(|_| Self::of_any(Some(contract), code, is_creation))
    }

    /// Without a source map, the program has instructions but no spans.
    pub(crate) fn of_any(contract: Option<&'a Compiled>, code: &[u8], is_creation: bool) -> Self {
        static NO_SOURCES: BTreeMap<u32, Arc<Source>> = BTreeMap::new();
        let (text, sources) = contract
            .and_then(|contract| contract.source_map(is_creation))
            .unwrap_or(("", &NO_SOURCES));
        let map = CodeMap::new(code, text, sources).built_as(contract);

        let mut functions = HashMap::<&str, Vec<_>>::default();
        for source in contract.into_iter().flat_map(Compiled::sources) {
            for function in &source.functions {
                functions.entry(&function.name).or_default().push(Span {
                    source,
                    function,
                    bytes: function.range.clone(),
                });
            }
        }
        Self {
            contract,
            is_creation,
            map,
            functions,
            reaches: RefCell::default(),
            confirmed: RefCell::default(),
        }
    }

    /// Returns the functions and modifiers with a name.
    pub(crate) fn named(&self, name: &str) -> &[Span<'a>] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the source map marks an instruction as a jump into a function, also one of the compiler.
    pub(crate) fn is_call(&self, pc: u32) -> bool {
        self.map
            .instruction(pc)
            .is_some_and(|instruction| instruction.is_call)
    }

    /// Returns whether a span is in the constructor of one of the contract's bases.
    pub(crate) fn is_base_constructor(&self, span: &Span<'_>) -> bool {
        self.is_creation
            && span.function.name == CONSTRUCTOR
            && self
                .contract
                .is_none_or(|contract| !contract.derived().declares(span))
    }

    /// Returns whether the sources confirm that a call enters the function with this span.
    pub(super) fn is_confirmed(&self, call: Call<'a>, callee: &Span<'a>) -> bool {
        let Some(contract) = self.contract else {
            return false;
        };
        let mut known = self.confirmed.borrow_mut();
        *known.entry(call).or_insert_with(|| {
            let name = callee.function.name.as_str();
            let is_direct = matches!(self.map.instructions(&(0..=call.from)), [.., push, _] if push.pushed.is_some());
            let Some(caller) = call.supplier.filter(|_| !is_direct).or(call.caller) else {
                // The ABI of a library lacks the functions that change the state.
                return matches!(callee.function.owner, Owner::Library(_)) && contract.derived().declares(callee);
            };
            // No source names the function behind an operator, so only unmerged code confirms it.
            if callee.function.owner == Owner::File
                && is_operator(contract, name)
                && is_plain(contract, self.is_creation)
            {
                return true;
            }
            let is_mentioned = self.named(caller).iter().any(|span| span.function.mentions.contains(name));
            if !is_mentioned && !self.reach(caller).contains(name) {
                return false;
            }
            if is_direct && !self.map.is_from_ir {
                let expression = self.map.span(call.from).filter(|span| !span.is_whole());
                return expression.is_some_and(|span| span.has_name(name));
            }
            let reach = self.reach(caller);
            let others = reach.iter().filter(|other| **other != name);
            let mut others = others.flat_map(|other| self.named(other));
            !others.any(|other| body(other) == body(callee))
        })
    }

    /// Returns the names that the functions with a name can call, also through others, which may be inlined.
    pub(crate) fn reach(&self, name: &'a str) -> Rc<HashSet<&'a str>> {
        let mut known = self.reaches.borrow_mut();
        Rc::clone(known.entry(name).or_insert_with(|| {
            let (mut found, mut waiting) = (HashSet::new(), vec![name]);
            while let Some(next) = waiting.pop() {
                let callers = self.named(next).iter().map(|span| span.function);
                for word in callers.flat_map(|caller| &caller.mentions) {
                    let word = word.as_str();
                    if self.functions.contains_key(word) && found.insert(word) {
                        waiting.push(word);
                    }
                }
            }
            Rc::new(found)
        }))
    }
}

/// Returns whether a span is in a modifier.
pub(crate) fn is_modifier(span: &Span<'_>) -> bool {
    let text = span.source.text.get(span.function.range.clone());
    text.is_some_and(|text| text.starts_with("modifier"))
}

/// Returns the text of a whole function after its header.
fn body<'s>(span: &'s Span<'_>) -> Option<&'s str> {
    let (brace, _) = tokens(span.text()).find(|(_, token)| *token == "{")?;
    Some(&span.text()[brace..])
}
