//! Finds the statement that has made a frame's revert data, and the calls that have led to it.

use super::{marked, marks::Build, reasons, walk::Walk};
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
    let walk = Walk::follow((program, marks), entry, frame.path(frame.position), &calls);
    let mut stack: Vec<Span<'a>> = Vec::new();
    for (step, is_certain) in walk.stack_at(&reasons(&frame.output, contract, program))? {
        let number = program.offsets.partition_point(|offset| *offset <= step) - 1;
        let source = &*contract.derived().files[number].source;
        // The steps of the dispatcher are in no file.
        let Some(node) = source.flow().nodes.get(step - program.offsets[number]) else {
            continue;
        };
        // The side on which a check fails has no text.
        let bytes = node
            .parent
            .filter(|_| node.bytes.is_empty())
            .map_or(&node.bytes, |check| &source.flow().nodes[check].bytes);
        let Some(function) = source.function_at(bytes) else {
            continue;
        };
        // A loop and a function of assembly are no frames.
        if stack.last().is_none_or(|inner| !inner.is_in(function)) {
            let bytes = if is_certain { bytes } else { &function.range }.clone();
            stack.push(Span {
                source,
                function,
                bytes,
            });
        }
    }
    stack.reverse();
    Some(stack).filter(|stack| !stack.is_empty())
}
