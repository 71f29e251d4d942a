//! Finds the lines of a stack in code from solc's IR pipeline (`viaIR`), and in statements that the optimizer has merged.
//!
//! That pipeline maps its checks and most calls to the whole contract, so the last span before a failure often belongs
//! to another statement. The source decides instead: a *suspect* is a token that can have the observed effect. A frame
//! gets a line only if all suspects of its function are on that line, and otherwise the function's first line.

use crate::{
    Cause, Compiled,
    code_map::Span,
    coverage::calls_in,
    outline::{Function, Source},
};
use std::ops::Range;

/// What a function did when the run failed.
#[derive(Clone, Copy)]
enum Effect<'a> {
    /// It called the function, or raised the error, with this name.
    Named(&'a str),
    /// It made one of the calls whose names begin at these offsets.
    Called(&'a [usize]),
    /// It reverted with this string.
    Reason(&'a str),
    /// It failed a check that the compiler adds for one of these tokens.
    Check(&'a [&'a str]),
}

impl<'a> Effect<'a> {
    /// Returns `None` for a cause that no token announces.
    fn of(cause: &'a Cause) -> Option<Self> {
        Some(match cause {
            Cause::Reason(reason) => Self::Reason(reason),
            Cause::CustomError { name, .. } => Self::Named(name),
            Cause::NoReason => Self::Check(&["require", "revert", "decode"]),
            Cause::Panic(code) => Self::Check(match u8::try_from(*code).ok()? {
                0x01 => &["assert"],
                0x11 => &["+", "-", "*", "/"],
                0x12 => &["/", "%", "addmod", "mulmod"],
                0x31 => &["pop"],
                0x32 => &["["],
                _ => return None,
            }),
            _ => return None,
        })
    }

    /// Returns the offsets of a function's own suspects. A `require` or `revert` stands for its arguments.
    fn suspects(self, source: &Source, function: &Function) -> Vec<usize> {
        // Most functions have none, which their text shows much sooner than their tokens.
        let text = source.text.get(function.range.clone()).unwrap_or_default();
        let may_have_any = match self {
            Self::Named(name) => function.mentions.contains(name),
            Self::Called(offsets) => !offsets.is_empty(),
            Self::Reason(reason) => text.contains(reason),
            Self::Check(_) => true,
        };
        if !may_have_any {
            return Vec::new();
        }
        let (mut suspects, mut keyword) = (Vec::new(), None);
        for (at, token) in source.body_tokens(function) {
            match token {
                "require" | "revert" => keyword = Some(at),
                ";" | "{" | "}" => keyword = None,
                _ => {}
            }
            let is_suspect = match self {
                Self::Named(name) => token == name || source.original(token) == name,
                Self::Called(offsets) => offsets.contains(&at),
                Self::Reason(reason) => {
                    token
                        .strip_prefix(['"', '\''])
                        .and_then(|rest| rest.strip_suffix(['"', '\'']))
                        == Some(reason)
                }
                Self::Check(tokens) => tokens.contains(&token),
            };
            if is_suspect {
                suspects.push(keyword.unwrap_or(at));
            }
        }
        suspects
    }
}

/// Corrects the spans of stacks by the sources of their code, also those that have no instruction.
pub(crate) struct Review<'a>(pub(crate) &'a Compiled);

impl<'a> Review<'a> {
    /// Corrects a stack, the outermost span first. `cause`: the frame's own failure. `own`: the span of the instruction
    /// at which the stack ends.
    pub(crate) fn correct(
        &self,
        stack: &mut Vec<Span<'a>>,
        cause: Option<&Cause>,
        own: Option<&Span<'a>>,
    ) {
        if let Some(effect) = cause.and_then(Effect::of) {
            self.place_failure(stack, effect);
        } else {
            // Only the span of a call is its own: constants and blocks stand for any statement. Any function but the first
            // may have returned.
            let call = own.filter(|own| own.text().ends_with(')'));
            let running = stack
                .iter()
                .rposition(|span| call.is_some_and(|call| call.is_in(span.function)));
            stack.truncate(running.unwrap_or(0) + 1);
            match (stack.last_mut(), call.filter(|_| running.is_some())) {
                (Some(top), Some(call)) => *top = call.clone(),
                (Some(top), None) => top.widen(),
                (None, _) => {}
            }
        }
        for index in 1..stack.len() {
            let callee = stack[index].function;
            let caller = &mut stack[index - 1];
            let suspects = self.calls(caller, callee);
            place(caller, &suspects);
        }
    }

    /// Removes the functions that may have returned before the failure, and places it in the last one. The span of the
    /// last instruction tells nothing, because failures share their code.
    fn place_failure(&self, stack: &mut Vec<Span<'a>>, effect: Effect<'_>) {
        let pairs = stack.windows(2);
        let running = pairs.take_while(|pair| self.fails_in(&pair[0], &pair[1], effect));
        stack.truncate(running.count() + 1);
        if let Some(top) = stack.last_mut() {
            let suspects = self.suspects(top, effect);
            place(top, &suspects);
        }
    }

    /// Returns whether a function that has made a call can fail only inside of it.
    fn fails_in(&self, caller: &Span<'_>, callee: &Span<'_>, effect: Effect<'_>) -> bool {
        let calls = self.calls(caller, callee.function);
        let is_rival = |(_, other): &(usize, Span<'a>)| {
            other.function.name == callee.function.name
                && !(callee.is_in(other.function) || caller.is_in(other.function))
                && self
                    .calls(caller, other.function)
                    .iter()
                    .any(|at| calls.contains(at))
                && self.reaches(other, effect)
        };
        let passed = passed(caller, calls[0]);
        let is_excluded = |suspect: &usize| calls.contains(suspect) || passed.contains(suspect);
        !self.suspects(callee, effect).is_empty()
            && self.suspects(caller, effect).iter().all(is_excluded)
            && !calls_in(self.0, caller).iter().any(is_rival)
    }

    /// Returns a function's own suspects, and its calls of functions that have some: these may be inlined without spans.
    fn suspects(&self, span: &Span<'_>, effect: Effect<'_>) -> Vec<usize> {
        let mut suspects = effect.suspects(span.source, span.function);
        for (_, callee) in calls_in(self.0, span) {
            if self.reaches(&callee, effect) {
                suspects.extend(self.calls(span, callee.function));
            }
        }
        suspects
    }

    /// Returns whether a function, or one that it can call, has a suspect.
    fn reaches(&self, function: &Span<'a>, effect: Effect<'_>) -> bool {
        let mut seen = vec![function.clone()];
        let mut next = 0;
        while let Some(span) = seen.get(next) {
            if !effect.suspects(span.source, span.function).is_empty() {
                return true;
            }
            for (_, callee) in calls_in(self.0, span) {
                if !seen.iter().any(|known| known.is_in(callee.function)) {
                    seen.push(callee);
                }
            }
            next += 1;
        }
        false
    }

    /// Returns the offsets at which a function calls another one. An override between the two may
    /// have no span, and then the name tells the call. The header stands for the call of a
    /// modifier.
    fn calls(&self, caller: &Span<'_>, callee: &Function) -> Vec<usize> {
        let all = calls_in(self.0, caller).into_iter();
        let offsets: Vec<_> = all
            .filter_map(|(at, called)| called.is_in(callee).then_some(at))
            .collect();
        let effect = if offsets.is_empty() {
            Effect::Named(&callee.name)
        } else {
            Effect::Called(&offsets)
        };
        let calls = effect.suspects(caller.source, caller.function);
        if calls.is_empty() {
            return vec![caller.function.range.start];
        }
        calls
    }
}

/// Returns the statements of a function that cannot run after the one at an offset. Its header is none of them, because a
/// modifier goes on after the body.
fn passed(function: &Span<'_>, at: usize) -> Range<usize> {
    let (start, tokens) = (
        function.function.range.start + 1,
        function.source.body_tokens(function.function),
    );
    let before = tokens
        .iter()
        .take_while(|(offset, token)| *offset < at && !matches!(*token, "for" | "while" | "do"));
    let last_end = before.filter(|(_, token)| *token == ";").last();
    start..last_end.map_or(start, |(offset, _)| *offset)
}

/// Moves a span to the line of the suspects, or widens it to its function unless that is one line.
fn place(span: &mut Span<'_>, suspects: &[usize]) {
    let source = span.source;
    match suspects.split_first() {
        Some((first, rest)) if (rest.iter()).all(|at| source.line(*at) == source.line(*first)) => {
            span.bytes = *first..*first;
        }
        _ => span.widen(),
    }
}

#[cfg(test)]
mod tests;
