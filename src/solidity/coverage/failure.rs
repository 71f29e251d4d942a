//! Finds the statement that has made a frame's revert data, and the calls that have led to it.

use super::{File, marked, marks::Build, program::Program, reasons, walk::Walk};
use crate::{Compiled, code_map::Span};
use praline_chain::evm::trace::failed_run::{End, Frame};
use std::ptr;

/// Returns the stack of a frame that has reverted with data of its own, the outermost span first. It is `None` if no
/// statement has that data, and without the optimizer, where the source map alone tells it.
pub(crate) fn stack_at_revert<'a>(contract: &'a Compiled, frame: &Frame) -> Option<Vec<Span<'a>>> {
    let (program, marks) = marked(contract, frame.address.is_none())
        .filter(|(_, marks)| marks.build != Build::Plain)?;
    let entry = program.entry_of(contract, frame.address.is_none(), &frame.input);
    let calls = Vec::from_iter(
        frame
            .last_call
            .as_ref()
            .map(|(position, inner)| (*position, inner.end == End::Success)),
    );
    let walk = Walk::follow(
        (program, marks),
        entry,
        frame.path(frame.position),
        &calls,
        None,
        None,
    );
    let mut stack: Vec<Span<'a>> = Vec::new();
    for (step, is_certain) in walk.stack_at(&reasons(&frame.output, contract, program))? {
        let Some(mut span) = span_of(contract, program, step) else {
            continue;
        };
        // A loop and a function of assembly are no frames.
        if stack.last().is_none_or(|inner| !inner.is_in(span.function)) {
            if !is_certain {
                span.widen();
            }
            stack.push(span);
        }
    }
    stack.reverse();
    Some(stack).filter(|stack| !stack.is_empty())
}

/// Returns the function that the dispatcher calls for an input, if the sources show which of its namesakes that is.
pub(crate) fn called_function<'a>(contract: &'a Compiled, input: &[u8]) -> Option<Span<'a>> {
    let (program, _) = marked(contract, false)?;
    let entry = &program.steps[program.entry_of(contract, false, input)];
    let target = entry.calls.first().filter(|target| target.is_certain)?;
    let mut span = span_of(contract, program, *target.units.first()?)?;
    span.widen();
    Some(span)
}

/// Returns the functions and modifiers that the function of a span may call, each with the offset
/// of its name in that call.
pub(crate) fn calls_in<'a>(contract: &'a Compiled, caller: &Span<'_>) -> Vec<(usize, Span<'a>)> {
    let derived = contract.derived();
    let is_own = |file: &File| ptr::eq(&raw const *file.source, caller.source);
    let Some(number) = derived.files.iter().position(is_own) else {
        return Vec::new();
    };

    let program = derived.program();
    let nodes = &caller.source.flow().nodes;
    let bytes = &caller.function.range;
    let [first, end] = [bytes.start, bytes.end].map(|byte| {
        program.offsets[number] + nodes.partition_point(|node| node.bytes.start < byte)
    });
    let mut calls = Vec::new();
    for target in program.steps[first..end]
        .iter()
        .flat_map(|step| &step.calls)
    {
        if let Some(at) = target.name_at {
            let callees = target
                .units
                .iter()
                .filter_map(|unit| span_of(contract, program, *unit));
            calls.extend(callees.map(|callee| (at, callee)));
        }
    }
    calls
}

/// Returns the text of a step. Those of the dispatcher are in no file.
pub(super) fn span_of<'a>(
    contract: &'a Compiled,
    program: &Program,
    step: usize,
) -> Option<Span<'a>> {
    let number = program.offsets.partition_point(|offset| *offset <= step) - 1;
    let source = &*contract.derived().files[number].source;
    let nodes = &source.flow().nodes;
    let node = nodes.get(step - program.offsets[number])?;
    // The side on which a check fails has no text.
    let check = node.parent.filter(|_| node.bytes.is_empty());
    let bytes = check.map_or(node, |check| &nodes[check]).bytes.clone();
    Some(Span {
        source,
        function: source.function_at(&bytes)?,
        bytes,
    })
}
