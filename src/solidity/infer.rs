//! Follows a failure down to the frame in which it began, and finds its cause.
//!
//! Solidity's own checks revert without data. Their cause follows from the ABI and from the last instructions.

use crate::{
    Cause, Location, StackFrame, StackTrace,
    abi::Item,
    artifacts::{Compiled, Project},
    call_stack::Followed,
    cause::OUT_OF_GAS,
    check::{self, Callers},
    code_map::{CodeMap, Span},
    coverage::{called_function, stack_at_revert},
    decode::error_beyond_abis,
    outline::Owner,
    profile::program::Program,
    suspects::Review,
    syntax::{CONSTRUCTOR, FALLBACK, tokens},
};
use alloy::primitives::Bytes;
use praline_chain::evm::trace::failed_run::{End, Frame, Position};

const SLT: u8 = 0x12;
const RETURNDATASIZE: u8 = 0x3d;
const RETURNDATACOPY: u8 = 0x3e;
const JUMPI: u8 = 0x57;
/// The first instructions of a library, which compare its own address: `PUSH20`, and `ADDRESS` after its data.
const LIBRARY_GUARD: [(usize, u8); 2] = [(0, 0x73), (21, 0x30)];

/// Explains the outermost frame of a failed run.
pub fn explain(root: &Frame, project: &Project) -> StackTrace {
    follow(root, project, &mut |_, _, _, _| {})
}

/// Completes a trace. It gets the run in which the failure began, with its callers and its stack.
type ExplainCheck<'a> = &'a mut dyn FnMut(&Run<'_>, &Callers<'_>, &[Span<'_>], &mut StackTrace);

pub(crate) fn follow(
    root: &Frame,
    project: &Project,
    explain_check: ExplainCheck<'_>,
) -> StackTrace {
    for frame in std::iter::successors(Some(root), |frame| Some(&*frame.last_call.as_ref()?.1)) {
        if let Some(address) = frame.address.filter(|_| frame.end != End::Success) {
            project.announce(&frame.code, address);
        }
    }
    let (mut frames, mut callers) = (Vec::new(), Vec::new());
    let mut frame = root;
    loop {
        let run = Run::new(frame, project);
        callers.push((frame, run.contract));
        let Some((position, inner)) = run.propagated() else {
            let declared = run.cause(project);
            let found = match &declared {
                Cause::UnknownError(data) => error_beyond_abis(run.contract, data),
                _ => None,
            };
            let is_beyond_abis = found.is_some();
            let cause = found.unwrap_or(declared);
            let stack = run.last_stack(&cause);
            frames.extend(run.frames(&stack));
            frames.reverse();
            let data = match root.end {
                End::Revert => root.output.clone(),
                _ => Bytes::new(),
            };
            let mut trace = StackTrace::new(cause, data, frames);
            trace.is_beyond_abis = is_beyond_abis;
            explain_check(&run, &callers, &stack, &mut trace);
            return trace;
        };
        frames.extend(run.frames(&run.shown_stack(position, None)));
        frame = inner;
    }
}

/// Returns the lines that the source map has for instructions of a code or init code.
pub fn locate(
    project: &Project,
    code: &[u8],
    is_creation: bool,
    counters: &[u64],
) -> Vec<Option<Location>> {
    let contract = project.contract(code, is_creation);
    let map = contract.and_then(|contract| contract.source_map(is_creation));
    let map = map.map(|(map, sources)| CodeMap::new(code, map, sources));
    let location = |pc: &u64| {
        let span = map.as_ref()?.span(u32::try_from(*pc).ok()?)?;
        Some(Location::new(span.source, span.bytes.start))
    };
    counters.iter().map(location).collect()
}

/// A failed frame with the artifact and source map of its code.
pub(crate) struct Run<'a> {
    pub(crate) frame: &'a Frame,
    pub(crate) contract: Option<&'a Compiled>,
    /// The called item of the ABI.
    pub(crate) entry: Option<&'a Item>,
    /// Its function, in code of the IR pipeline, where it may have no instruction.
    function: Option<Span<'a>>,
    pub(crate) program: Program<'a>,
}

impl<'a> Run<'a> {
    pub(crate) fn new(frame: &'a Frame, project: &'a Project) -> Self {
        let is_creation = frame.address.is_none();
        let contract = project.contract_at(&frame.code, frame.address);
        let entry = contract.and_then(|contract| match frame.address {
            Some(_) => contract.abi.called(&frame.input),
            None => contract.abi.constructor(),
        });
        let program = Program::of_any(contract, &frame.code, is_creation);
        let function = contract
            .filter(|_| program.map.is_from_ir && !is_creation)
            .and_then(|contract| called_function(contract, &frame.input));
        Self {
            frame,
            contract,
            entry,
            function,
            program,
        }
    }

    fn entry_name(&self) -> Option<&'a str> {
        let of_creation = self.frame.address.is_none().then_some(CONSTRUCTOR);
        of_creation.or(self.entry.map(Item::name))
    }

    fn stack(&self, end: Position) -> Vec<Span<'a>> {
        self.followed(end).stack
    }

    fn followed(&self, end: Position) -> Followed<'a> {
        // Without an entry only the dispatcher runs, whose constants may have the spans of any function.
        if self.frame.is_mocked || (self.entry_name().is_none() && !self.is_library()) {
            return Followed::default();
        }
        self.program.stack(
            self.frame.path(end),
            self.entry_name(),
            self.function.as_ref(),
        )
    }

    /// Returns the stack at a position without guessed lines. `cause`: the frame's own failure there.
    fn shown_stack(&self, end: Position, cause: Option<&Cause>) -> Vec<Span<'a>> {
        let Followed {
            mut stack,
            is_lost,
            entered,
        } = self.followed(end);
        let is_from_ir = self.program.map.is_from_ir;
        if is_from_ir && stack.is_empty() && cause.is_none_or(|cause| !is_of_dispatcher(cause)) {
            stack.extend(self.entry_function());
        }
        if let Some(contract) = self.contract.filter(|_| is_from_ir || is_lost) {
            let own = self.program.map.span(end.pc).filter(|_| is_from_ir);
            Review(contract).correct(&mut stack, cause, own);
        }
        if cause.is_some() {
            stack = self.proven(stack);
        }

        // A call through a function variable leaves no name by which to find its callers.
        if let Some(called) = self.function.as_ref().filter(|_| !stack.is_empty())
            && stack
                .iter()
                .all(|span| span.function.name != called.function.name)
        {
            stack.insert(0, called.clone());
        }

        // The corrections go by names, and so merge the calls of a recursion.
        for calls in entered.chunk_by(|outer, inner| outer.is_in(inner.function)) {
            let is_own = |span: &Span<'_>| span.is_in(calls[0].function);
            let missing = calls
                .len()
                .saturating_sub(stack.iter().filter(|span| is_own(span)).count());
            if let Some(first) = stack.iter().position(is_own) {
                stack.splice(first..first, calls[..missing].iter().cloned());
            }
        }
        stack
    }

    /// Returns the called function, unless another one of its name may be meant.
    fn entry_function(&self) -> Option<Span<'a>> {
        let name = self.entry?.name();
        let called = match self.contract {
            Some(contract) if self.frame.address.is_some() => {
                called_function(contract, &self.frame.input)
            }
            _ => None,
        };
        called.or_else(|| only(self.program.map.functions(name)))
    }

    /// Returns the stack at the frame's own failure.
    fn last_stack(&self, cause: &Cause) -> Vec<Span<'a>> {
        let Frame {
            position,
            last_call,
            without_code,
            ..
        } = self.frame;
        // The checks around an external call belong to that call.
        let call = match cause {
            // No statement causes this failure.
            Cause::CodeTooLarge => return Vec::new(),
            Cause::NoCode(_) => without_code.map(|(position, _)| position),
            Cause::InvalidReturnData { .. } => last_call.as_ref().map(|(position, _)| *position),
            _ => None,
        };
        let end = call
            .filter(|_| self.program.map.is_from_ir)
            .unwrap_or(*position);
        self.shown_stack(end, Some(cause))
    }

    /// Returns the stack that the revert data proves, if that differs from the followed one.
    fn proven(&self, stack: Vec<Span<'a>>) -> Vec<Span<'a>> {
        let has_data = !self.frame.is_mocked && !self.frame.output.is_empty();
        let Some(proven) = self
            .contract
            .filter(|_| has_data)
            .and_then(|contract| stack_at_revert(contract, self.frame))
        else {
            return stack;
        };
        // The spans of the source map are finer than statements.
        let is_same = |(own, proven): (&Span<'_>, &Span<'_>)| {
            own.is_in(proven.function) && !own.is_whole() && proven.bytes.contains(&own.bytes.start)
        };
        let is_confirmed =
            !self.program.map.is_from_ir && stack.last().zip(proven.last()).is_some_and(is_same);
        if is_confirmed { stack } else { proven }
    }

    fn is_at_last_call(&self, span: &Span<'_>) -> bool {
        let call = self.frame.last_call.as_ref();
        let call = call.and_then(|(position, _)| self.stack(*position).pop());
        call.is_some_and(|call| {
            std::ptr::eq(call.function, span.function) && call.bytes == span.bytes
        })
    }

    /// Detects a library. Its ABI lacks the functions that change the state, and it ignores the value.
    fn is_library(&self) -> bool {
        let mut guard = LIBRARY_GUARD.iter();
        guard.all(|(at, opcode)| self.frame.code.get(*at) == Some(opcode))
    }

    /// Returns the executed opcodes after a position, the last one first.
    fn opcodes_since(&self, start: Position) -> impl Iterator<Item = u8> {
        let end = self.frame.position;
        let count = end.jumps - start.jumps;
        let ranges = self.frame.path(end).rev().take(count + 1).enumerate();
        ranges.flat_map(move |(index, pcs)| {
            let first = if index == count {
                start.pc + 1
            } else {
                *pcs.start()
            };
            self.program.map.opcodes(&(first..=*pcs.end())).rev()
        })
    }

    /// Returns the last inner frame, if this one only propagated its failure.
    fn propagated(&self) -> Option<(Position, &'a Frame)> {
        let (position, inner) = self.frame.last_call.as_ref()?;
        let is_same = match (&self.frame.end, &inner.end) {
            (End::Halt(own), End::Halt(theirs)) => own == theirs && own == OUT_OF_GAS,
            (_, End::Success) | (End::Halt(_), _) => false,
            (_, End::Revert) if !inner.output.is_empty() => {
                // A frame may catch an error, and then fail with an equal one of its own.
                self.frame.output == inner.output
                    && self
                        .opcodes_since(*position)
                        .any(|opcode| opcode == RETURNDATACOPY)
                    && !check::has_own_error(self.frame)
            }
            // Both may be empty by chance. Code that propagates data runs RETURNDATASIZE after its last JUMPI.
            _ => {
                let mut last = self
                    .opcodes_since(*position)
                    .take_while(|opcode| *opcode != JUMPI);
                self.frame.output.is_empty() && last.any(|opcode| opcode == RETURNDATASIZE)
            }
        };
        is_same.then_some((*position, inner))
    }

    fn cause(&self, project: &Project) -> Cause {
        let data = &self.frame.output;
        match &self.frame.end {
            End::Halt(message) => Cause::of_halt(message),
            _ if data.is_empty() => self.failed_check().unwrap_or(Cause::NoReason),
            _ => {
                let own = self.contract.into_iter();
                let mut errors = own
                    .chain(project.declaring(data))
                    .filter_map(|contract| contract.abi.cause(data));
                match Cause::of_revert(data) {
                    unknown @ Cause::UnknownError(_) => errors.next().unwrap_or(unknown),
                    known => known,
                }
            }
        }
    }

    /// Returns the compiler-generated check that reverted.
    fn failed_check(&self) -> Option<Cause> {
        self.contract.filter(|_| !self.frame.is_mocked)?;
        let stack = self.stack(self.frame.position);
        match stack
            .last()
            .filter(|top| stack.len() > 1 || !top.is_whole())
        {
            Some(statement) => self.failed_call(statement),
            None if self.frame.last_call.is_none() => self.failed_entry(),
            None => None,
        }
    }

    /// Returns the check that failed before the called function began.
    fn failed_entry(&self) -> Option<Cause> {
        let Frame { input, value, .. } = self.frame;
        if self.is_library() {
            return None;
        }
        let is_creation = self.frame.address.is_none();
        if self.entry.is_none() && !is_creation {
            let selector = input.slice(..input.len().min(4));
            return Some(Cause::UnknownSelector(selector));
        }
        if !value.is_zero() && !self.entry.is_some_and(Item::is_payable) {
            return Some(Cause::NotPayable {
                value: *value,
                is_fallback: self.entry_name() == Some(FALLBACK),
            });
        }
        let is_invalid = !is_creation && self.entry?.arguments(input).is_none();
        is_invalid.then_some(Cause::InvalidArguments)
    }

    /// Returns the check that failed before or after an external call.
    fn failed_call(&self, statement: &Span<'_>) -> Option<Cause> {
        if matches!(
            tokens(statement.text()).next(),
            Some((_, "require" | "revert"))
        ) {
            return None;
        }
        if let Some((position, address)) = self.frame.without_code {
            let branches = self
                .opcodes_since(position)
                .filter(|opcode| *opcode == JUMPI);
            if branches.count() == 1 {
                return Some(Cause::NoCode(address));
            }
        }
        let (position, inner) = self.frame.last_call.as_ref()?;
        let is_decoding = inner.end == End::Success
            && self.is_at_last_call(statement)
            // In code of the IR pipeline, later statements may have run without a span.
            && (!self.program.map.is_from_ir || self.lacks_data(statement, *position));
        is_decoding.then_some(Cause::InvalidReturnData {
            address: inner.address?,
            has_code: !inner.code.is_empty(),
            bytes: inner.output.len(),
        })
    }

    /// Returns whether the last check was that of the size of a call's result, which compares by `SLT`.
    fn lacks_data(&self, statement: &Span<'_>, call: Position) -> bool {
        let mut checks = (self.opcodes_since(call)).filter(|opcode| matches!(*opcode, JUMPI | SLT));
        checks.nth(1) == Some(SLT) && !statement.function.mentions.contains("decode")
    }

    /// Returns the frames of a stack, the outermost first.
    pub(crate) fn frames(&self, stack: &[Span<'_>]) -> Vec<StackFrame> {
        let contract = self.contract.map(|contract| contract.name.clone());
        let address = self.frame.address;
        let frame = |span: &Span<'_>| StackFrame {
            contract: match &span.function.owner {
                Owner::File => None,
                Owner::Contract => contract.clone(),
                Owner::Library(name) => Some(name.clone()),
            },
            function: Some(span.function.name.clone()),
            location: Some(Location::new(span.source, span.bytes.start)),
            address,
            is_mocked: false,
        };
        let frames: Vec<_> = stack.iter().map(frame).collect();
        if !frames.is_empty() {
            return frames;
        }
        let own = (self.contract).and_then(|compiled| self.declaration(compiled));
        let inherited = || {
            let function = self.entry_function()?;
            Some(Location::new(function.source, function.bytes.start))
        };
        vec![StackFrame {
            function: self.entry_name().map(str::to_owned),
            location: own.or_else(inherited),
            contract,
            address,
            is_mocked: self.frame.is_mocked,
        }]
    }

    /// Returns the place of the called function, or else of its contract.
    fn declaration(&self, contract: &Compiled) -> Option<Location> {
        let declaring = contract.sources().flat_map(|source| {
            let named = source
                .contracts
                .iter()
                .filter(|(name, _)| *name == contract.name);
            named.map(move |(_, start)| (source, *start))
        });
        let derived = contract.derived();
        let (source, start) = only(declaring.filter(|(source, _)| derived.may_be_own(source)))?;
        let mut starts = source.contracts.iter().map(|(_, start)| *start);
        let own = start..starts.find(|next| *next > start).unwrap_or(usize::MAX);
        let functions = source.functions.iter().filter(|function| {
            own.contains(&function.range.start)
                && function.owner != Owner::File
                && Some(function.name.as_str()) == self.entry_name()
        });
        let start = match only(functions) {
            Some(function) => function.range.start,
            None if self.entry.is_none() => start,
            None => return None,
        };
        Some(Location::new(source, start))
    }
}

/// Returns whether a failure precedes the called function.
fn is_of_dispatcher(cause: &Cause) -> bool {
    matches!(
        cause,
        Cause::UnknownSelector(_) | Cause::NotPayable { .. } | Cause::InvalidArguments
    )
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
