//! Derives what the frames of one code share: its types, its functions, and what the optimizer may
//! have done to them.

use super::{
    Doubt,
    locals::Body,
    signature::{FunctionText, Signature, width},
};
use crate::{
    artifacts::Compiled,
    code_map::{Span, mapped},
    coverage::runs::is_plain,
    outline::Function,
    profile::program::{Program, is_modifier},
    syntax::tokens,
    types::NamedTypes,
};
use praline_chain::evm::trace::paths::Frame;
use std::{
    cell::RefCell,
    collections::{HashMap, HashSet},
    ptr,
    rc::Rc,
};

const JUMPDEST: u8 = 0x5b;
/// The start of the metadata of Solidity up to 0.5.8. Before 0.5, locals have no scopes.
const OLD_METADATA: &[u8] = b"\xa1\x65bzzr0";

/// A code whose sources are known.
pub(super) struct KnownCode<'a> {
    pub(super) contract: &'a Compiled,
    pub(super) program: Program<'a>,
    pub(super) types: NamedTypes<'a>,
    /// Whether it was built with neither the optimizer nor `viaIR`.
    pub(super) is_plain: bool,
    pub(super) has_optimized_assembly: bool,
    /// What the user has to change to see local variables.
    pub(super) no_locals: Option<&'static str>,
    /// The functions that have any instruction.
    present: HashSet<*const Function>,
    /// The functions that have an entry of their own.
    entered: HashSet<*const Function>,
    /// Whether the map shows which of the two pipelines made the code, and so the order of
    /// arguments.
    knows_order: bool,
    signatures: RefCell<HashMap<*const Function, Rc<Signature<'a>>>>,
    bodies: RefCell<HashMap<*const Function, Rc<Body<'a>>>>,
}

impl<'a> KnownCode<'a> {
    pub(super) fn new(contract: &'a Compiled, frame: &Frame) -> Option<Self> {
        let is_creation = frame.address.is_none();
        let program = Program::new(contract, &frame.code, is_creation)?;
        let (map, sources) = contract.source_map(is_creation)?;
        let (mut entered, mut knows_order) = (
            HashSet::new(),
            program.map.is_from_ir || contract.is_from_ir().is_some(),
        );
        let mut present = HashSet::new();
        for instruction in mapped(&frame.code, map) {
            let span = program.map.span(instruction.pc);
            present.extend(span.map(|span| ptr::from_ref(span.function)));
            let whole = span.filter(|span| span.is_whole());
            entered.extend(
                whole
                    .filter(|_| instruction.opcode == JUMPDEST)
                    .map(|span| ptr::from_ref(span.function)),
            );
            // Without `viaIR`, the dispatcher's calls belong to their functions, and helpers have a
            // source of their own.
            let is_helper = instruction
                .span
                .is_some_and(|(number, _)| sources.keys().all(|known| *known < number));
            knows_order |= is_helper || (whole.is_some() && instruction.jump == b'i');
        }
        let is_plain = is_plain(contract, is_creation);
        let no_locals = if program.map.is_from_ir {
            Some("To see local variables, compile with `viaIR` and the optimizer turned off.")
        } else if !is_plain {
            Some("To see local variables, compile with the optimizer turned off.")
        } else {
            let is_old = frame
                .code
                .windows(OLD_METADATA.len())
                .any(|bytes| bytes == OLD_METADATA);
            is_old.then_some("To see local variables, compile with Solidity 0.5.9 or later.")
        };
        Some(Self {
            is_plain,
            has_optimized_assembly: contract.has_optimized_assembly(),
            no_locals,
            present,
            bodies: RefCell::default(),
            contract,
            program,
            types: NamedTypes::of(contract),
            entered,
            knows_order,
            signatures: RefCell::default(),
        })
    }

    pub(super) fn body(&self, function: &Span<'a>) -> Rc<Body<'a>> {
        let read = || Rc::new(Body::of(&FunctionText::new(function, &self.types)));
        Rc::clone(
            self.bodies
                .borrow_mut()
                .entry(ptr::from_ref(function.function))
                .or_insert_with(read),
        )
    }

    pub(super) fn signature(&self, function: &Span<'a>) -> Rc<Signature<'a>> {
        let mut known = self.signatures.borrow_mut();
        Rc::clone(
            known
                .entry(ptr::from_ref(function.function))
                .or_insert_with(|| {
                    Rc::new(Signature::of(&FunctionText::new(function, &self.types)))
                }),
        )
    }

    /// Returns why the jump at `from` may not pass the values that the callee declares.
    pub(super) fn doubt(
        &self,
        from: u32,
        callee: &Span<'a>,
        signature: &Signature<'a>,
    ) -> Option<Doubt> {
        if !self.knows_order && width(&signature.parameters) > 1 {
            return Some(Doubt::Reshaped);
        }
        if !self.program.map.is_from_ir {
            return None;
        }
        // The body of a modified function also takes its results as parameters, and has the same
        // span.
        if signature.has_modifiers && !signature.results.is_empty() {
            return Some(Doubt::Reshaped);
        }
        let site = self.program.map.span(from).filter(|site| !site.is_whole());
        (!site.is_some_and(|site| site.names(callee.function))).then_some(Doubt::Merged)
    }

    /// Returns the word of a function that leads to `callee`, also through others, if only one
    /// does.
    pub(super) fn only_mention(&self, caller: &Span<'a>, callee: &Span<'a>) -> Option<Span<'a>> {
        let (range, name) = (&caller.function.range, callee.function.name.as_str());
        let mut leading = tokens(caller.source.text.get(range.clone())?)
            .skip(2)
            .filter(|(_, word)| {
                let word = caller.source.original(word);
                word == name || self.program.reach(word).contains(name)
            });
        let (offset, word) = leading.next().filter(|_| leading.next().is_none())?;
        let bytes = range.start + offset..range.start + offset + word.len();
        // A function that is used as a value is called somewhere else.
        caller.source.text[bytes.end..]
            .starts_with('(')
            .then(|| Span {
                bytes,
                ..caller.clone()
            })
    }

    /// Returns whether the optimizer may have replaced the code of `other` by the callee's.
    pub(super) fn may_stand_for(&self, callee: &Span<'a>, other: &Span<'a>) -> bool {
        !self.is_plain
            && !self.entered.contains(&ptr::from_ref(other.function))
            && is_modifier(other) == is_modifier(callee)
            && self.signature(other).shape() == self.signature(callee).shape()
    }

    /// Returns the functions among `possible` that have left no instruction, and may have run in
    /// the callee's code instead. Each comes with whether only names and numbers tell the two
    /// apart.
    pub(super) fn twins(
        &self,
        callee: &Span<'a>,
        caller: Option<&'a str>,
        possible: &[Span<'a>],
    ) -> Vec<(Span<'a>, bool)> {
        let skeleton = |span: &Span<'a>| {
            let words = span
                .source
                .body_tokens(span.function)
                .into_iter()
                .map(|(_, word)| word);
            words
                .filter(|word| !word.starts_with(|c: char| c.is_alphanumeric() || "_$".contains(c)))
        };
        let lasting_parts = |span: &Span<'a>| {
            let has_any = |words: &[&str]| {
                words
                    .iter()
                    .any(|word| span.function.mentions.contains(*word))
            };
            [
                &["require", "revert"][..],
                &["emit"],
                &["for", "while"],
                &[&span.function.name],
            ]
            .map(has_any)
        };
        let twins = possible.iter().filter(|other| {
            !self.present.contains(&ptr::from_ref(other.function))
                && self.may_stand_for(callee, other)
                && lasting_parts(callee) == lasting_parts(other)
                && caller
                    .is_none_or(|caller| self.program.reach(caller).contains(&*other.function.name))
        });
        twins
            .map(|other| (other.clone(), skeleton(other).eq(skeleton(callee))))
            .collect()
    }
}
