//! Turns an execution path into a call stack.
//!
//! The [`Walk`] of call trees and profiles finds the functions that a jump enters, by their return
//! addresses. The spans in between give each function its statement, and add the modifiers and the
//! inlined functions that it mentions.
//!
//! The optimizer merges equal blocks of code, and the source map keeps the span of only one of
//! them. So a jump's target counts only if it belongs to the statement that pushed its address, or
//! begins a called function. The spans of other targets are skipped.

mod rounds;

use crate::{
    code_map::Span,
    profile::{
        program::Program,
        tree::Place,
        walk::{Functions, Walk},
    },
    syntax::{CONSTRUCTOR, FALLBACK, RECEIVE},
};
use alloy::primitives::map::HashMap;
use rounds::Rounds;
use std::{ops::RangeInclusive, ptr};

/// The active functions at the end of a path, the outermost first.
#[derive(Default)]
pub(crate) struct Followed<'a> {
    pub(crate) stack: Vec<Span<'a>>,
    /// Whether the path has left the last statement in merged code, so any later one may run.
    pub(crate) is_lost: bool,
    /// The whole spans of those functions that a jump has entered.
    pub(crate) entered: Vec<Span<'a>>,
}

/// Receives the function that one instruction begins.
impl<'a> Functions<'a> for Option<Span<'a>> {
    fn enter_function(&mut self, caller: Place, span: &Span<'a>) -> Place {
        *self = Some(span.clone());
        caller
    }
}

impl<'a> Program<'a> {
    /// Follows a path. `entry` is the name of the called function, and `called` that function.
    pub(crate) fn stack(
        &self,
        path: impl Iterator<Item = RangeInclusive<u32>>,
        entry: Option<&'a str>,
        called: Option<&Span<'a>>,
    ) -> Followed<'a> {
        let mut stack = Vec::new();
        // For each number, the span of its last push, and whether that was in a merged block.
        let mut pushes: HashMap<u32, (Option<&Span<'a>>, bool)> = HashMap::default();
        let (mut has_returned, mut is_lost) = (false, false);
        let mut walk = Walk::new(
            self,
            entry,
            Place {
                node: 0,
                is_substitute: false,
            },
        );
        // For each function that a jump has entered: the walk's depth, and its index in the stack.
        let mut entered: Vec<(usize, usize, Span<'a>)> = Vec::new();

        let mut path = Rounds::new(path.collect());
        while let Some((jumps, pcs)) = path.next_stretch(walk.height()) {
            let instructions = self.map.instructions(&pcs);
            let target = instructions.first().and_then(|first| first.span.as_ref());
            let mut is_merged = self.is_merged(pushes.get(pcs.start()), target);
            let mut twin = None;
            for instruction in instructions {
                let depth = walk.depth();
                let mut callee = None;
                walk.advance_to(instruction, jumps, &mut callee);
                while let Some((_, index, _)) = entered.pop_if(|(depth, ..)| *depth > walk.depth())
                {
                    if index > 0 {
                        stack.truncate(index);
                        has_returned = false;
                        is_lost = is_merged;
                    }
                }
                if let Some(callee) = callee.filter(|_| walk.depth() > depth) {
                    // In code of the IR pipeline, inlined functions stay on top after their end.
                    let is_placed = !self.map.is_from_ir && !stack.is_empty();
                    let index = if is_placed { stack.len() } else { 0 };
                    entered.push((walk.depth(), index, callee.clone()));
                    stack.extend(is_placed.then_some(callee));
                    is_merged &= !is_placed;
                }

                let span = instruction.span.as_ref();
                if let Some(number) = instruction.pushed {
                    pushes.insert(number, (span, is_merged));
                }
                let Some(span) = span else { continue };
                if is_merged {
                    is_lost |= twin.get_or_insert(span).is_left_for(span);
                } else {
                    is_lost = false;
                    if stack.is_empty() {
                        // An inlined namesake may have the first instruction.
                        let called =
                            called.filter(|called| called.function.name == span.function.name);
                        stack.extend(called.cloned().or_else(|| self.unmapped_entry(entry, span)));
                    }
                    let running = entered.last().map_or(0, |(_, index, _)| *index);
                    visit(&mut stack, running, span, entry);
                    has_returned = instruction.is_return
                        && stack.last().is_some_and(|top| top.is_in(span.function));
                }
            }
        }
        // A return into a merged block shows neither the caller nor its statement.
        if has_returned && let [.., caller, _] = &mut stack[..] {
            caller.widen();
            stack.pop();
        }
        Followed {
            stack,
            is_lost,
            entered: entered.into_iter().map(|(.., span)| span).collect(),
        }
    }

    /// Returns whether a jump's target is merged code, judging by the push of its address.
    fn is_merged(
        &self,
        push: Option<&(Option<&Span<'a>>, bool)>,
        target: Option<&Span<'a>>,
    ) -> bool {
        match (push, target) {
            (Some((_, true)), _) => true,
            (Some((Some(from), _)), Some(to)) if to.is_whole() => {
                !(self.map.is_from_ir || from.is_in(to.function) || from.names(to.function))
            }
            (Some((from, _)), Some(to)) => {
                !to.is_whole() && from.is_none_or(|from| !from.overlaps(to))
            }
            _ => false,
        }
    }

    /// Returns the fallback or receive function whose modifier has this span. No instruction of the
    /// dispatcher belongs to such a function.
    fn unmapped_entry(&self, entry: Option<&str>, span: &Span<'_>) -> Option<Span<'a>> {
        let name = entry.filter(|name| [FALLBACK, RECEIVE].contains(name))?;
        let mut callers = self.map.functions(name);
        callers.find(|caller| caller.function.mentions.contains(&span.function.name))
    }
}

/// Updates the stack for an executed span, unless the control flow is implausible. The function at
/// the index `running` is known not to have returned.
fn visit<'a>(stack: &mut Vec<Span<'a>>, running: usize, span: &Span<'a>, entry: Option<&str>) {
    let function = span.function;
    if let Some(depth) = stack
        .iter()
        .rposition(|outer| ptr::eq(outer.function, function))
        .filter(|depth| *depth >= running)
    {
        stack.truncate(depth + 1);
        if !span.is_whole() {
            stack[depth] = span.clone();
        }
        return;
    }
    let is_called = |caller: &Span<'_>| {
        let caller = caller.function;
        caller.mentions.contains(&function.name)
            || (caller.name == CONSTRUCTOR && function.name == CONSTRUCTOR)
    };
    // Modifiers and inlined functions follow each other without an instruction of their caller.
    if let Some(depth) = stack
        .iter()
        .rposition(is_called)
        .filter(|depth| *depth >= running)
    {
        stack.truncate(depth + 1);
        stack.push(span.clone());
    } else if stack.is_empty() && entry.is_none_or(|name| name == function.name) {
        stack.push(span.clone());
    }
}
