//! Finds the conditional jumps that decide the forks and loops of the source.
//!
//! They show which side has run, even if that side has no instruction of its own.

use super::{
    flow::{AGAIN, DONE, Kind},
    marks::{Build, JUMPDEST, JUMPI, Placed, REVERT},
    witness::{Code, is_final},
};
use std::mem;

/// A way of a conditional jump that leads to a step: a side of a fork, or the first statement of a loop's body.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gate {
    /// The index of the instruction.
    pub(super) index: usize,
    pub(super) is_taken: bool,
    pub(super) step: usize,
}

impl Code<'_> {
    /// Returns for each instruction how many others push it as a jump target.
    fn pushes(&self) -> Vec<usize> {
        let mut pushes = vec![0; self.all.len()];
        for target in (0..self.all.len()).filter_map(|index| self.pushed_by(index)) {
            pushes[target] += 1;
        }
        pushes
    }

    /// Returns the program counters of the blocks that revert for several jumps.
    pub(super) fn shared_reverts(&self) -> Vec<u32> {
        let reverts = |at| {
            self.block(at)
                .any(|placed| placed.instruction.opcode == REVERT)
        };
        let shared = self
            .pushes()
            .into_iter()
            .enumerate()
            .filter(|(at, count)| *count > 1 && reverts(*at));
        shared.map(|(at, _)| self.all[at].instruction.pc).collect()
    }

    /// Returns the gates of all conditional jumps whose spans tell where they lead, in order.
    pub(super) fn gates(&self) -> Vec<Gate> {
        let pushes = self.pushes();
        let (steps, mut gates) = (&self.program.steps, Vec::new());
        for index in (1..self.all.len()).filter(|at| self.all[*at].instruction.opcode == JUMPI) {
            let Some(target) = self.pushed_by(index - 1).filter(|target| *target > 0) else {
                continue;
            };
            let is_only_way =
                pushes[target] == 1 && is_final(self.all[target - 1].instruction.opcode);
            // Where the optimizer has inverted a jump, the push of its target has another span.
            let is_original =
                self.all[index - 1].instruction.span == self.all[index].instruction.span;
            let named = |at: usize, is_own: bool| {
                Some((self.side_named_by(&self.all[at]).filter(|_| is_own)?, true))
            };
            let found = named(target, is_only_way)
                .or_else(|| self.step_behind(index, target))
                .or_else(|| named(index, is_original));
            let Some((step, is_taken)) = found else {
                continue;
            };
            gates.push(Gate {
                index,
                is_taken,
                step,
            });
            for sides in steps[step]
                .parent
                .iter()
                .flat_map(|fork| &steps[*fork].forks)
            {
                let other = match sides[..] {
                    [other, own] | [.., own, other] if own == step => other,
                    _ => continue,
                };
                gates.push(Gate {
                    index,
                    is_taken: !is_taken,
                    step: other,
                });
            }
        }
        gates
    }

    /// Returns the side to which the IR pipeline jumps, if that jump or its target has the span of this instruction.
    fn side_named_by(&self, placed: &Placed) -> Option<usize> {
        let at = placed.step.filter(|_| self.build == Build::Ir)?;
        let (steps, (_, span)) = (&self.program.steps, placed.instruction.span.as_ref()?);
        if steps[at].kind == Kind::Side && !steps[at].is_operand {
            // In assembly, the target has the span of its block.
            let is_clause = steps[steps[at].parent?].clauses.contains(&at);
            return (placed.is_whole && placed.instruction.opcode == JUMPDEST && !is_clause)
                .then_some(at);
        }
        let mut sides = steps[at].forks.iter().flatten().copied();
        sides.find(|side| match steps[*side].jump_end {
            Some(end) if steps[*side].is_operand => end == span.end,
            end => end.is_some() && placed.is_whole,
        })
    }

    /// Returns the step whose code follows on just one way of a conditional jump, and whether the jump is then taken.
    fn step_behind(&self, jump: usize, target: usize) -> Option<(usize, bool)> {
        let (program, at) = (self.program, self.all[jump].step?);
        let step = &program.steps[at];
        if step.kind == Kind::Check && self.all[jump].is_whole && self.build != Build::Ir {
            // The old pipeline jumps over the failure of a check.
            return Some((*step.forks.last()?.first()?, true));
        }
        let shown = |placed: &Placed| {
            let inner = (placed.step).filter(|_| {
                self.build != Build::Ir || self.build.believes(placed.instruction.opcode)
            })?;
            // A `try` has several jumps for one side.
            let mut sides = step
                .forks
                .iter()
                .flatten()
                .filter(|side| !step.clauses.contains(side));
            let body = |unit: usize| match (program.steps[unit].kind, &program.steps[unit].next[..])
            {
                (Kind::Iteration, &[DONE, first @ ..AGAIN])
                    if inner != unit && program.contains(unit, inner) =>
                {
                    Some(first)
                }
                _ => None,
            };
            (sides.find(|side| program.contains(**side, inner)).copied())
                .or_else(|| step.callees().chain([at]).find_map(body))
        };
        // `if (…) break;` becomes one conditional jump, and only the push of its target has the span of `break`.
        let taken = shown(&self.all[jump - 1]).or_else(|| self.block(target).find_map(shown));
        match (taken, self.block(jump + 1).find_map(shown)) {
            (taken, other) if taken == other => None,
            (Some(step), _) => Some((step, true)),
            (None, step) => Some((step?, false)),
        }
    }

    /// Returns the instructions from one up to the next place where a jump can begin or end.
    fn block(&self, first: usize) -> impl Iterator<Item = &Placed> {
        let mut is_over = false;
        let rest = self.all[first..]
            .iter()
            .skip_while(|placed| placed.instruction.opcode == JUMPDEST);
        rest.take_while(move |placed| {
            let opcode = placed.instruction.opcode;
            !mem::replace(&mut is_over, opcode == JUMPI || is_final(opcode)) && opcode != JUMPDEST
        })
    }
}
