//! Finds the statement that has made a frame's revert data, and the calls that have led to it.

use super::{marked, marks::Build, program::Program, reasons, walk::Walk};
use crate::{Compiled, code_map::Span};
use praline_chain::evm::trace::failed_run::{End, Frame};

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
