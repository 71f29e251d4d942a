//! Finds the lines of a stack in code from solc's IR pipeline (`viaIR`), and in statements that the optimizer has merged.
//!
//! That pipeline maps its checks and most calls to the whole contract, so the last span before a failure often belongs
//! to another statement. The source decides instead: a *suspect* is a token that can have the observed effect. A frame
//! gets a line only if all suspects of its function are on that line, and otherwise the function's first line.

use crate::{
    Cause,
    code_map::Span,
    outline::{Function, Source},
};
use std::{ops::Range, ptr};

/// What a function did when the run failed.
#[derive(Clone, Copy)]
enum Effect<'a> {
    /// It called the function, or raised the error, with this name.
    Named(&'a str),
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
        if matches!(self, Self::Named(wanted) | Self::Reason(wanted) if !text.contains(wanted)) {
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
                Self::Named(name) => token == name,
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
pub(crate) struct Review<'a>(pub(crate) Vec<&'a Source>);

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
            let suspects = calls(caller, callee);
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
        let calls = calls(caller, callee.function);
        let is_rival = |(source, other): (&'a Source, &'a Function)| {
            other.name == callee.function.name
                && !(callee.is_in(other) || caller.is_in(other))
                && self.reaches(source, other, effect)
        };
        let passed = passed(caller, calls[0]);
        let is_excluded = |suspect: &usize| calls.contains(suspect) || passed.contains(suspect);
        !self.suspects(callee, effect).is_empty()
            && self.suspects(caller, effect).iter().all(is_excluded)
            && !self.callees(caller.function).any(is_rival)
    }

    /// Returns a function's own suspects, and its calls of functions that have some: these may be inlined without spans.
    fn suspects(&self, span: &Span<'_>, effect: Effect<'_>) -> Vec<usize> {
        let mut suspects = effect.suspects(span.source, span.function);
        for (source, callee) in self.callees(span.function) {
            if self.reaches(source, callee, effect) {
                suspects.extend(calls(span, callee));
            }
        }
        suspects
    }

    /// Returns whether a function, or one that it can call, has a suspect.
    fn reaches(&self, source: &'a Source, function: &'a Function, effect: Effect<'_>) -> bool {
        let mut seen = vec![(source, function)];
        let mut next = 0;
        while let Some(&(source, function)) = seen.get(next) {
            if !effect.suspects(source, function).is_empty() {
                return true;
            }
            for callee in self.callees(function) {
                if !seen.iter().any(|(_, known)| ptr::eq(*known, callee.1)) {
                    seen.push(callee);
                }
            }
            next += 1;
        }
        false
    }

    fn callees(&self, caller: &Function) -> impl Iterator<Item = (&'a Source, &'a Function)> {
        let functions = self.0.iter().flat_map(|&source| {
            let functions = source.functions.iter();
            functions.map(move |function| (source, function))
        });
        functions.filter(move |(_, function)| caller.mentions.contains(&function.name))
    }
}

/// Returns the offsets at which a function calls another one. Its header stands for the call of a modifier.
fn calls(caller: &Span<'_>, callee: &Function) -> Vec<usize> {
    let calls = Effect::Named(&callee.name).suspects(caller.source, caller.function);
    if calls.is_empty() {
        return vec![caller.function.range.start];
    }
    calls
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
