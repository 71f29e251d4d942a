//! Turns the instructions of one frame into rows.
//!
//! A caller pushes its return address and then the arguments: the last one is on top, or with `viaIR` the first one.
//! The function leaves its results in their place. With `viaIR`, the optimizer also drops constant and unused
//! parameters, so the position of the return address must confirm that none is missing.

use super::{
    Doubt, Subject,
    rows::Rows,
    signature::{NamedTypes, Signature, slots, width},
    stack::{Stack, Word},
};
use crate::{
    artifacts::Compiled,
    code_map::{Span, mapped},
    outline::Function,
    profile::{entry, program::Program, walk::Walk},
};
use alloy::primitives::U256;
use praline_chain::evm::trace::{costs::Costs, paths::Frame};
use std::{
    cell::RefCell,
    collections::{HashMap, HashSet},
    ptr,
    rc::Rc,
};

const JUMP: u8 = 0x56;
const JUMPDEST: u8 = 0x5b;

/// A code whose sources are known.
pub(super) struct KnownCode<'a> {
    contract: &'a Compiled,
    program: Program<'a>,
    types: NamedTypes<'a>,
    /// The functions that have an entry of their own.
    entered: HashSet<*const Function>,
    /// Whether the map shows which of the two pipelines made the code, and so the order of arguments.
    knows_order: bool,
    signatures: RefCell<HashMap<*const Function, Rc<Signature<'a>>>>,
}

impl<'a> KnownCode<'a> {
    pub(super) fn new(contract: &'a Compiled, frame: &Frame) -> Option<Self> {
        let is_creation = frame.address.is_none();
        let program = Program::new(contract, &frame.code, is_creation)?;
        let (map, sources) = contract.source_map(is_creation)?;
        let (mut entered, mut knows_order) = (HashSet::new(), program.map.is_from_ir);
        for instruction in mapped(&frame.code, map) {
            let whole = program
                .map
                .span(instruction.pc)
                .filter(|span| span.is_whole());
            entered.extend(
                whole
                    .filter(|_| instruction.opcode == JUMPDEST)
                    .map(|span| ptr::from_ref(span.function)),
            );
            // Without `viaIR`, the dispatcher's calls belong to their functions, and helpers have a source of their own.
            let is_helper = instruction
                .span
                .is_some_and(|(number, _)| sources.keys().all(|known| *known < number));
            knows_order |= is_helper || (whole.is_some() && instruction.jump == b'i');
        }
        Some(Self {
            contract,
            program,
            types: NamedTypes::of(contract),
            entered,
            knows_order,
            signatures: RefCell::default(),
        })
    }

    fn signature(&self, function: &Span<'a>) -> Rc<Signature<'a>> {
        let mut known = self.signatures.borrow_mut();
        Rc::clone(
            known
                .entry(ptr::from_ref(function.function))
                .or_insert_with(|| Rc::new(Signature::of(function, &self.types))),
        )
    }

    /// Returns why the jump at `from` may not pass the values that the callee declares.
    fn doubt(&self, from: u32, callee: &Span<'a>, signature: &Signature<'a>) -> Option<Doubt> {
        if !self.knows_order && width(&signature.parameters) > 1 {
            return Some(Doubt::Reshaped);
        }
        if !self.program.map.is_from_ir {
            return None;
        }
        // The body of a modified function also takes its results as parameters, and has the same span.
        if signature.has_modifiers && !signature.results.is_empty() {
            return Some(Doubt::Reshaped);
        }
        let site = self.program.map.span(from).filter(|site| !site.is_whole());
        (!site.is_some_and(|site| site.names(callee.function))).then_some(Doubt::Merged)
    }

    /// Returns whether words read the same for each namesake whose code the optimizer may have replaced by the callee's.
    fn is_unambiguous(&self, callee: &Span<'a>, words: &[Word], are_results: bool) -> bool {
        let own = self.signature(callee);
        let numbers = |signature: &Signature<'a>| {
            let slots = slots(
                if are_results {
                    &signature.results
                } else {
                    &signature.parameters
                },
                Ok(words),
            );
            slots.into_iter().map(|slot| {
                slot.value
                    .ok()
                    .filter(|value| matches!(value, crate::Value::Number(_)))
            })
        };
        let shape = |signature: &Signature<'_>| {
            [&signature.parameters, &signature.results].map(|list| width(list))
        };
        let namesakes = self.program.named(&callee.function.name).iter();
        namesakes
            .filter(|other| !self.entered.contains(&ptr::from_ref(other.function)))
            .map(|other| self.signature(other))
            .filter(|other| shape(other) == shape(&own))
            .all(|other| {
                numbers(&other)
                    .zip(numbers(&own))
                    .all(|(other, own)| other.zip(own).is_none_or(|(other, own)| other == own))
            })
    }
}

/// An internal call that has not returned.
struct OpenCall<'a> {
    row: usize,
    callee: Span<'a>,
    signature: Rc<Signature<'a>>,
    /// The height of the stack below the return address, the address itself, and the arguments.
    base: usize,
    words: Vec<Word>,
    /// The instruction after the jump, to which most calls return.
    next: U256,
    doubt: Option<Doubt>,
}

impl<'a> OpenCall<'a> {
    fn begin(
        code: &KnownCode<'a>,
        (row, callee): (usize, Span<'a>),
        from: u32,
        stack: &[Word],
    ) -> Self {
        let signature = code.signature(&callee);
        let base = stack.len().checked_sub(width(&signature.parameters) + 1);
        Self {
            doubt: base.map_or(Some(Doubt::Reshaped), |_| {
                code.doubt(from, &callee, &signature)
            }),
            words: stack[base.unwrap_or_default()..].to_vec(),
            base: base.unwrap_or_default(),
            next: U256::from(from + 1),
            row,
            callee,
            signature,
        }
    }

    /// Fills in the row. `exit` has the target of the jump that ended the call, and the stack after it.
    fn end(self, code: &KnownCode<'a>, exit: Option<(Word, &[Word])>, rows: &mut Rows<'a>) {
        let (address, mut arguments) = (
            self.words.first().copied().unwrap_or_default(),
            self.words.get(1..).unwrap_or_default().to_vec(),
        );
        let is_from_ir = code.program.map.is_from_ir;
        let is_confirmed = address.push.is_some()
            && match exit {
                Some((target, _)) => target == address && !arguments.contains(&address),
                None => {
                    !is_from_ir
                        || (address.value == Some(self.next)
                            && arguments.iter().all(|word| word.value != address.value))
                }
            };
        if is_from_ir {
            arguments.reverse();
        }
        let checked = |words, are_results| match self.doubt {
            Some(doubt) => Err(doubt),
            None if !is_confirmed => Err(Doubt::Reshaped),
            None if !code.is_unambiguous(&self.callee, words, are_results) => Err(Doubt::Merged),
            None => Ok(words),
        };
        let Subject::Function(call) = rows.subject(self.row) else {
            return;
        };
        call.arguments = slots(&self.signature.parameters, checked(&arguments, false));
        if let Some((_, stack)) = exit {
            let results = stack
                .get(self.base..)
                .filter(|words| words.len() == width(&self.signature.results));
            call.results = slots(
                &self.signature.results,
                results
                    .ok_or(Doubt::Reshaped)
                    .and_then(|words| checked(words, true)),
            );
        }
    }
}

/// Adds the rows inside a frame, whose own row its parent has added.
pub(super) fn add<'a>(
    rows: &mut Rows<'a>,
    costs: &'a Costs,
    index: usize,
    code: Option<&KnownCode<'a>>,
) {
    let Some((home, frame, recorded)) = rows.begin_frame(index) else {
        return;
    };
    let name = entry(frame, code.map(|code| code.contract));
    let mut walk = code.map(|code| (code, Walk::new(&code.program, name, home)));
    let (mut stack, mut effects) = (
        Stack::new(&frame.code, &recorded.words),
        recorded.effects.iter().peekable(),
    );
    let (mut place, mut open, mut last_jump) = (
        home,
        Vec::<(usize, OpenCall<'a>)>::new(),
        (0, Word::default()),
    );
    for (number, step) in costs.steps(index).enumerate() {
        if let Some((code, walk)) = &mut walk {
            place = walk.advance(&step, rows);
            while let Some((_, call)) = open.pop_if(|(depth, _)| *depth > walk.depth()) {
                call.end(code, Some((last_jump.1, &stack.words)), rows);
            }
            if let Some(entered) = rows.take_entered() {
                open.push((
                    walk.depth(),
                    OpenCall::begin(code, entered, last_jump.0, &stack.words),
                ));
            }
            if let Some(span) = code.program.map.span(step.position.pc) {
                rows.visit(place, span, name);
            }
            if step.opcode == JUMP {
                last_jump = (
                    step.position.pc,
                    stack.words.last().copied().unwrap_or_default(),
                );
            }
            stack.execute(&step);
        }
        rows.charge(place, step.gas);
        while let Some((_, effect)) = effects.next_if(|(begun, _)| *begun <= number + 1) {
            rows.add(place, Subject::Effect(effect, frame.address));
        }
        rows.add_frame_at(place, index, step.position);
    }
    for (_, effect) in effects {
        rows.add(place, Subject::Effect(effect, frame.address));
    }
    if let Some(code) = code {
        for (_, call) in open {
            call.end(code, None, rows);
        }
    }
    if !frame.has_succeeded {
        rows.mark_failed(place, home);
    }
}
