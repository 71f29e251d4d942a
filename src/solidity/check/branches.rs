//! Finds the conditional jumps that have decided a failure. The last one is often another: a revert
//! computes its arguments and copies its message after the decision.

use super::{
    condition::{condition_in, first_word, header, is_logical, on_one_line},
    lookahead::fails_at_once,
    terms::{Terms, last_write},
};
use crate::{
    Cause,
    abi::Item,
    artifacts::Compiled,
    code_map::{CodeMap, Span},
    coverage::runs::statements_around,
    syntax::{Syntax, has_token, tokens},
};
use alloy::sol_types::{Revert, SolError as _};
use praline_chain::evm::trace::{
    failed_run::Frame,
    operations::{GAP, Operation, Operations, opcode as op},
};

/// The limit on the jumps that are searched, from the last one back.
const JUMPS_MAX: usize = 2_000;

/// The bytes before the text of `Error(string)`. Only longer errors can have a part that is copied.
const TEXT_OFFSET: usize = 68;

/// The frame in which a failure began, with what its stack trace has established.
#[derive(Clone, Copy)]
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
        let mut jump = self.jumps_before(end).next()?;
        let span = self.stack.last().filter(|span| !span.is_whole());
        if span.is_none() && self.panic().is_none() {
            // The compiler also checks the constants among the arguments of an error.
            let is_idle = |jump: &usize| {
                self.fails_either_way(*jump) && Terms::new(self).condition(*jump).is_constant
            };
            jump = self.jumps_before(end).take(8).find(|jump| !is_idle(jump))?;
        }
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
            Some(("require" | "assert", check))
                if self.has_error_of(check) || self.is_jump_of(jump, check) =>
            {
                condition_of(check)
            }
            Some(("require" | "assert", _)) => None,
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
    fn has_error_of(&self, statement: &Span<'_>) -> bool {
        let check = statement.text();
        let error = condition_in(check).map_or("", |condition| &check[condition.end..]);
        let mut strings = tokens(error)
            .filter(|(_, token)| token.starts_with(['"', '\'']))
            .peekable();
        match self.cause {
            Cause::Reason(reason) if strings.peek().is_some() => {
                strings.any(|(_, string)| string.contains(reason))
            }
            Cause::Reason(_) => has_token(error, &[","]) && !has_token(error, &["("]),
            Cause::CustomError { name, .. } => statement.has_name(name),
            Cause::Panic(_) => first_word(check) == "assert",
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
            && tokens(revert.text())
                .filter(|(_, token)| matches!(*token, "(" | "?"))
                .count()
                == 1;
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
        let is_compound = has_token(condition.text(), &["&", "|", "?", "("]);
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

    /// Returns the program counters at which a jump has gone on, and at which it has not.
    pub(super) fn sides(&self, jump: usize) -> [usize; 2] {
        let jump = &self.operations.list[jump];
        let [target, condition] = [0, 1].map(|place| self.operations.operand(jump, place));
        let mut sides = [target.saturating_to(), jump.pc as usize + 1];
        if condition.is_zero() {
            sides.reverse();
        }
        sides
    }

    /// Returns whether the side that a jump did not take reverts without another decision.
    pub(super) fn fails_either_way(&self, jump: usize) -> bool {
        fails_at_once(&self.frame.code, self.sides(jump)[1])
    }

    /// Returns the `if` statements around a decision in its function, the innermost first.
    pub(super) fn enclosing(&self, decision: &Decision<'a>) -> Vec<Decision<'a>> {
        let Some(inner) = &decision.condition else {
            return Vec::new();
        };

        let mut found = Vec::new();
        let mut end = decision.jump;
        for guard in statements_around(inner).skip(1) {
            if first_word(guard.text()) != "if" {
                continue;
            }
            let Some(jump) = self.jump_of_guard(&guard, end) else {
                break;
            };
            let side = if is_in_else(&guard, inner) {
                " … else"
            } else {
                ""
            };
            found.push(Decision {
                jump,
                condition: condition_of(&guard),
                statement: Some(on_one_line(header(guard.text())) + side),
            });
            end = jump;
        }
        found
    }

    /// Describes the comparison with this index, whose result the frame returns.
    pub(super) fn returned_at(&self, comparison: usize) -> Decision<'a> {
        let statement = self
            .span_of(comparison)
            .and_then(|span| statements_around(span).next());
        Decision {
            jump: comparison,
            condition: None,
            statement: statement
                .filter(|statement| first_word(statement.text()) == "return")
                .map(|statement| on_one_line(statement.text())),
        }
    }

    /// Describes a jump that has chosen a result, as far as the source map is certain about it.
    pub(super) fn choice_at(&self, jump: usize) -> Decision<'a> {
        let statement = self
            .span_of(jump)
            .and_then(|span| statements_around(span).next());
        let guard = statement.clone().filter(|statement| {
            first_word(statement.text()) == "if" && self.is_jump_of(jump, statement)
        });
        let has_choice = |statement: &Span<'_>| {
            self.span_of(jump)
                .is_some_and(|span| is_logical(span.text()) && statement.contains(span))
        };
        Decision {
            jump,
            condition: guard.as_ref().and_then(condition_of),
            statement: guard
                .or(statement.filter(has_choice))
                .map(|statement| on_one_line(header(statement.text()))),
        }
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

fn is_in_else(guard: &Span<'_>, inner: &Span<'_>) -> bool {
    let syntax = Syntax::new(guard.text());
    let keyword = syntax.tokens.get(syntax.find(syntax.all(), &["else"]));
    keyword.is_some_and(|(at, _)| guard.bytes.start + at < inner.bytes.start)
}

/// Returns `if (a < b) revert Low();`, with an ellipsis for anything between the two.
fn guarded_text(guard: &Span<'_>, revert: &Span<'_>) -> String {
    let (text, offset) = (guard.text(), revert.bytes.start - guard.bytes.start);
    let header = header(text);
    let between = match &*on_one_line(text.get(header.len()..offset).unwrap_or_default()) {
        "" | "{" => "",
        _ if is_in_else(guard, revert) => " … else",
        _ => " …",
    };
    format!(
        "{}{between} {}",
        on_one_line(header),
        on_one_line(revert.text())
    )
}
