//! Finds the conditional jumps that have decided a failure. The last one is often another: a revert
//! computes its arguments and copies its message after the decision.

use super::{
    condition::{condition_in, first_word, header, is_logical, on_one_line},
    terms::last_write,
};
use crate::{
    Cause,
    abi::Item,
    artifacts::Compiled,
    code_map::{CodeMap, Span},
    coverage::runs::statements_around,
    syntax::Syntax,
};
use alloy::sol_types::{Revert, SolError as _};
use praline_chain::evm::trace::{
    failed_run::Frame,
    operations::{
        GAP, Operation, Operations,
        opcode::{self as op, OPCODE_INFO},
    },
};

/// The limit on the jumps that are searched, from the last one back.
const JUMPS_MAX: usize = 2_000;
/// The limit on the instructions that are followed on the side that a jump did not take.
const LOOKAHEAD_MAX: usize = 600;

/// The bytes before the text of `Error(string)`. Only longer errors can have a part that is copied.
const TEXT_OFFSET: usize = 68;

/// The frame in which a failure began, with what its stack trace has established.
pub(crate) struct Site<'a> {
    pub(crate) frame: &'a Frame,
    pub(crate) operations: &'a Operations,
    pub(crate) contract: Option<&'a Compiled>,
    pub(crate) entry: Option<&'a Item>,
    pub(crate) map: &'a CodeMap<'a>,
    pub(crate) cause: &'a Cause,
    /// The frame's part of the stack trace, the outermost span first.
    pub(crate) stack: &'a [Span<'a>],
}

/// How a frame has decided to fail.
pub(super) struct Decision<'a> {
    /// The index of the deciding `JUMPI`.
    pub(super) jump: usize,
    /// The text that it tests, if that is established.
    pub(super) condition: Option<Span<'a>>,
    pub(super) statement: Option<String>,
}

impl<'a> Decision<'a> {
    fn of_guard(jump: usize, guard: &Span<'a>, revert: &Span<'a>) -> Self {
        Self {
            jump,
            condition: condition_of(guard),
            statement: Some(guarded_text(guard, revert)),
        }
    }
}

impl<'a> Site<'a> {
    pub(super) fn span_of(&self, operation: usize) -> Option<&'a Span<'a>> {
        self.map
            .span(self.operations.list[operation].pc)
            .filter(|span| !span.is_whole())
    }

    /// Returns whether the sources declare a name as a constant or an immutable.
    pub(super) fn is_fixed(&self, name: &str) -> bool {
        self.contract
            .is_some_and(|contract| contract.layout().fixed_names.contains(name))
    }

    /// Returns the code of a panic that the compiler's own check has raised.
    pub(super) fn panic(&self) -> Option<u8> {
        match self.cause {
            Cause::Panic(code) => u8::try_from(*code).ok().filter(|code| *code != 1),
            _ => None,
        }
    }

    /// Returns the indexes of the conditional jumps before an operation, the last one first.
    pub(super) fn jumps_before(&self, end: usize) -> impl Iterator<Item = usize> + use<'a> {
        let earlier = self.operations.list[..end].iter().enumerate().rev();
        let known = earlier.take_while(|(_, operation)| operation.opcode != GAP);
        let jumps = known.filter(|(_, operation)| operation.opcode == op::JUMPI);
        jumps.map(|(index, _)| index).take(JUMPS_MAX)
    }

    pub(super) fn decision(&self) -> Option<Decision<'a>> {
        let last = self.operations.list.last()?;
        match self.cause {
            Cause::Reason(_)
            | Cause::Panic(_)
            | Cause::CustomError { .. }
            | Cause::UnknownError(_)
            | Cause::NoReason => {}
            // Before Solidity 0.8, `assert` and the compiler's checks end like this.
            Cause::Halt(_) if last.opcode == op::INVALID => {}
            _ => return None,
        }
        let mut end = self.operations.list.len();
        if matches!(self.cause, Cause::Reason(_)) || self.frame.output.len() > TEXT_OFFSET {
            let start: usize = self.operations.operand(last, 0).saturating_to();
            end = last_write(self.operations, end, &(start..start + 1))?.0;
        }
        let jump = self.jumps_before(end).next()?;
        let span = self.stack.last().filter(|span| !span.is_whole());
        let around: Vec<_> = span.into_iter().flat_map(statements_around).collect();
        let statement = around
            .first()
            .map(|statement| on_one_line(header(statement.text())));
        let condition = match around
            .first()
            .map(|statement| (first_word(statement.text()), statement))
        {
            _ if self.panic().is_some() => None,
            // Another check inside the condition may have failed: the compiler's, or an inlined
            // one.
            Some(("require" | "assert", check)) => condition_of(check)
                .filter(|_| self.has_error_of(check.text()) || self.is_jump_of(jump, check)),
            Some(("revert", _)) => return self.guard(&around, jump),
            _ if self.fails_either_way(jump) => return None,
            _ => None,
        };
        Some(Decision {
            jump,
            condition,
            statement,
        })
    }

    /// Returns whether a `require` or an `assert` can have made the frame's revert data.
    fn has_error_of(&self, check: &str) -> bool {
        let error = condition_in(check).map_or("", |condition| &check[condition.end..]);
        match self.cause {
            Cause::Reason(reason) if error.contains(['"', '\'']) => error.contains(reason),
            Cause::Reason(_) => error.contains(',') && !error.contains('('),
            Cause::CustomError { name, .. } => error.contains(name),
            Cause::Panic(_) => check.starts_with("assert"),
            _ => false,
        }
    }

    fn is_jump_of(&self, jump: usize, statement: &Span<'_>) -> bool {
        self.span_of(jump).is_some_and(|span| {
            span.is_in(statement.function) && span.bytes.start == statement.bytes.start
        })
    }

    /// Finds the `if` that has led to a `revert`, which is the first of the statements `around`.
    fn guard(&self, around: &[Span<'a>], last_jump: usize) -> Option<Decision<'a>> {
        let (revert, mut found, mut end) = (&around[0], None, last_jump + 1);
        let guards = || {
            around
                .iter()
                .filter(|statement| matches!(first_word(statement.text()), "if" | "try"))
        };
        // An inner `if` that fails on both sides has only chosen the error.
        for guard in guards() {
            let Some(jump) = self.jump_of_guard(guard, end) else {
                break;
            };
            (found, end) = (Some((jump, guard)), jump);
            if !self.fails_either_way(jump) {
                break;
            }
        }
        if let Some((jump, guard)) = found {
            return Some(Decision::of_guard(jump, guard, revert));
        }
        // A helper that only reverts has its guard in the caller.
        if let [.., call, _] = self.stack
            && let around = statements_around(call).take(2).collect::<Vec<_>>()
            && let [call, guard] = &around[..]
            && first_word(guard.text()) == "if"
            && self.is_jump_of(last_jump, guard)
        {
            return Some(Decision::of_guard(last_jump, guard, call));
        }
        // The map does not show the guard, or the `revert` has none in its own function.
        let jump = self
            .jumps_before(last_jump + 1)
            .take(8)
            .find(|jump| !self.fails_either_way(*jump))?;
        let statement = match guards().next() {
            Some(guard) => guarded_text(guard, revert),
            None if self
                .span_of(jump)
                .is_some_and(|span| first_word(span.text()) == "if") =>
            {
                return Some(Decision {
                    jump,
                    condition: None,
                    statement: None,
                });
            }
            None => return None,
        };
        // Anything that runs between the guard and the revert may have made this jump.
        let is_direct = jump == last_jump
            && (!statement.contains('…') || guards().next().is_some_and(is_plain_assembly))
            && revert.text().matches(['(', '?']).count() == 1;
        Some(Decision {
            jump,
            condition: None,
            statement: is_direct.then_some(statement),
        })
    }

    /// Returns the last jump of an `if`. The optimizer may share the jumps of two equal tests, so
    /// the search ends at a statement outside of this one.
    pub(super) fn jump_of_guard(&self, guard: &Span<'a>, end: usize) -> Option<usize> {
        let mut inside = self
            .jumps_before(end)
            .take_while(|jump| !self.is_beside(*jump, guard));
        inside.find(|jump| self.is_jump_of(*jump, guard))
    }

    /// Returns whether an operation belongs to another part of a span's function.
    fn is_beside(&self, operation: usize, span: &Span<'_>) -> bool {
        self.span_of(operation)
            .is_some_and(|other| other.is_in(span.function) && !span.contains(other))
    }

    /// Returns the jumps of `&&` and `||` in the condition or in a function that it calls, in
    /// order. With `with_ifs`, it also returns those by which such a function has chosen its
    /// result.
    pub(super) fn earlier_parts(&self, decision: &Decision<'a>, with_ifs: bool) -> Vec<usize> {
        let (list, mut parts) = (&self.operations.list, Vec::<usize>::new());
        let Some(condition) = &decision.condition else {
            return parts;
        };
        let is_compound = ["&&", "||", "?", "("]
            .iter()
            .any(|sign| condition.text().contains(sign));
        for jump in self
            .jumps_before(decision.jump)
            .take_while(|_| is_compound)
            .take(100)
        {
            let is_repeated = parts
                .iter()
                .chain([&decision.jump])
                .any(|part| list[*part].pc == list[jump].pc);
            if is_repeated || self.is_beside(jump, condition) {
                break;
            }
            let is_part = self.span_of(jump).is_some_and(|span| {
                (condition.contains(span) || condition.names(span.function))
                    && (is_logical(span.text()) || (with_ifs && first_word(span.text()) == "if"))
            });
            parts.extend(is_part.then_some(jump));
        }
        parts.reverse();
        parts
    }

    /// Returns whether the side that a jump did not take reverts without another decision.
    pub(super) fn fails_either_way(&self, jump: usize) -> bool {
        let jump = &self.operations.list[jump];
        let [target, condition] = [0, 1].map(|place| self.operations.operand(jump, place));
        let start = if condition.is_zero() {
            target.saturating_to()
        } else {
            jump.pc as usize + 1
        };
        last_opcode_from(&self.frame.code, start)
            .is_some_and(|last| matches!(last, op::REVERT | op::INVALID))
    }
}

/// Returns whether a frame's recorded operations show that its error is a constant of its own code.
pub(crate) fn has_own_error(frame: &Frame) -> bool {
    // `catch Error(string memory text)` can pass a text on behind a new selector.
    let telling = if frame.output.starts_with(&Revert::SELECTOR) {
        TEXT_OFFSET
    } else {
        0
    };
    let is_constant = |operations: &Operations| {
        let start = operations
            .operand(operations.list.last()?, 0)
            .saturating_to::<usize>()
            + telling;
        let write =
            &operations.list[last_write(operations, operations.list.len(), &(start..start + 1))?.0];
        let stored = |operation: &Operation| operations.list.get(operation.operands[1] as usize);
        let mut word = stored(write).filter(|_| write.opcode == op::MSTORE)?;
        if word.opcode == op::SHL {
            word = stored(word)?;
        }
        Some(word.opcode == op::PUSH0 && !word.result.is_zero())
    };
    frame.operations.as_deref().and_then(is_constant) == Some(true)
}

/// Follows code through the jumps whose targets it pushes itself, up to its end or its next
/// decision.
fn last_opcode_from(code: &[u8], mut pc: usize) -> Option<u8> {
    let mut stack = vec![None::<usize>; 64];
    for _ in 0..LOOKAHEAD_MAX {
        let (opcode, height) = (*code.get(pc)?, stack.len());
        let info = OPCODE_INFO[usize::from(opcode)]?;
        let lowest = height.checked_sub(info.inputs().into())?;
        let data = code.get(pc + 1..pc + 1 + usize::from(info.immediate_size()))?;
        pc += 1 + data.len();
        match opcode {
            op::PUSH1..=op::PUSH3 => stack.push(Some(
                data.iter()
                    .fold(0, |all, byte| all << 8 | usize::from(*byte)),
            )),
            op::DUP1..=op::DUP16 => stack.push(stack[lowest]),
            op::SWAP1..=op::SWAP16 => stack.swap(lowest, height - 1),
            op::JUMP => pc = stack.pop()??,
            _ if opcode == op::JUMPI || info.is_terminating() => return Some(opcode),
            _ => {
                stack.truncate(lowest);
                stack.resize(lowest + usize::from(info.outputs()), None);
            }
        }
    }
    None
}

/// Returns whether an `if` of assembly only stores an error and reverts.
fn is_plain_assembly(guard: &Span<'_>) -> bool {
    let body = on_one_line(&guard.text()[header(guard.text()).len()..]);
    body.starts_with("{ mstore(")
        && body.matches('(').count() == body.matches("mstore(").count() + 1
}

fn condition_of<'a>(statement: &Span<'a>) -> Option<Span<'a>> {
    let (inner, start) = (condition_in(statement.text())?, statement.bytes.start);
    Some(Span {
        bytes: start + inner.start..start + inner.end,
        ..*statement
    })
}

/// Returns `if (a < b) revert Low();`, with an ellipsis for anything between the two.
fn guarded_text(guard: &Span<'_>, revert: &Span<'_>) -> String {
    let (text, offset) = (guard.text(), revert.bytes.start - guard.bytes.start);
    let (header, syntax) = (header(text), Syntax::new(text));
    let between = match &*on_one_line(text.get(header.len()..offset).unwrap_or_default()) {
        "" | "{" => "",
        _ if syntax
            .tokens
            .get(syntax.find(syntax.all(), &["else"]))
            .is_some_and(|(at, _)| *at < offset) =>
        {
            " … else"
        }
        _ => " …",
    };
    format!(
        "{}{between} {}",
        on_one_line(header),
        on_one_line(revert.text())
    )
}
