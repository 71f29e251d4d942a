//! Finds all steps that a frame may have run. Only the others can be reported as missed.
//!
//! *Invariant.* This module reads the plain record of a frame: which instructions ran, and how the frame ended. It takes
//! nothing from the walk, and never chooses among explanations. A step is ruled out only if every way through the source
//! that has it, from the frame's entry to its end, needs a [witness](super::witness) that did not run. Where no way at
//! all agrees with the witnesses, they prove nothing, and every way is possible.

use super::{
    flow::{AGAIN, Kind},
    marks::{Build, Marks, Sign},
    program::Program,
};
use alloy::sol_types::{Panic, SolError as _};
use praline_chain::evm::trace::paths::{Frame, Position};
use std::{collections::BTreeSet, mem};

/// The depth of calls beyond which a function is assumed to be capable of anything.
const DEPTH_MAX: usize = 64;

/// Where a way through a unit ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    /// It leaves the unit.
    Exit,
    /// The frame ends in it.
    Stop,
    /// It waits at the `_` of a modifier.
    Body,
}

/// How well the best way from a step to a goal fits the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// The source has no such way.
    Never,
    /// It needs a witness that did not run.
    Refuted,
    Possible,
}

/// The plain facts of a frame.
pub(super) struct Record<'a> {
    pub(super) frame: &'a Frame,
    /// The unit with which it began.
    pub(super) entry: usize,
    /// Its external calls, with whether they succeeded.
    pub(super) calls: &'a [(Position, bool)],
    /// The units of the reasons that fit its revert data.
    pub(super) reasons: &'a [usize],
    /// Whether its last call has not reverted with the same data.
    pub(super) has_own_data: bool,
}

/// The steps that a frame may have run.
pub(super) struct Verdict {
    /// Those on a way that agrees with all witnesses.
    pub(super) explained: BTreeSet<usize>,
    /// Also those that have run if every instruction belongs to the step of its span.
    pub(super) possible: BTreeSet<usize>,
}

pub(super) struct Proof<'a> {
    program: &'a Program,
    marks: &'a Marks,
    record: &'a Record<'a>,
    events: Vec<bool>,
    /// The steps of which an instruction has run, and the steps around these.
    touched: BTreeSet<usize>,
    /// Whether the end of the frame says nothing about the statement at which it happened.
    can_stop_anywhere: bool,
    /// Whether any instruction of a step stands in for its witnesses.
    is_lenient: bool,
    /// For each step and goal.
    fits: Vec<[Option<Fit>; 3]>,
    visited: Vec<[bool; 3]>,
    pending: Vec<(usize, Goal)>,
    possible: BTreeSet<usize>,
}

impl<'a> Proof<'a> {
    /// Returns the steps that a record does not rule out.
    pub(super) fn verdict(
        (program, marks): (&'a Program, &'a Marks),
        record: &'a Record<'a>,
    ) -> Verdict {
        let mut stretches: Vec<_> = record.frame.stretches().collect();
        stretches.sort_unstable_by_key(|pcs| (*pcs.start(), *pcs.end()));
        stretches.dedup();
        let signs = stretches.iter().flat_map(|pcs| marks.within(pcs));
        let shown: BTreeSet<_> = signs
            .filter_map(|(_, _, sign)| match sign {
                Sign::Step { step, .. } => Some(step),
                Sign::Entry(unit) if marks.build == Build::Plain => Some(unit),
                _ => None,
            })
            .collect();
        let mut touched = BTreeSet::new();
        for mut around in shown.iter().copied().map(Some) {
            while let Some(step) = around.filter(|step| touched.insert(*step)) {
                around = program.steps[step].parent;
            }
        }
        let is_explained = record.has_own_data && !record.reasons.is_empty();
        let mut proof = Self {
            program,
            marks,
            record,
            events: marks.witnesses.events(&stretches),
            touched,
            can_stop_anywhere: !record.frame.has_succeeded && !is_explained,
            is_lenient: false,
            fits: vec![[None; 3]; program.steps.len()],
            visited: vec![[false; 3]; program.steps.len()],
            pending: Vec::new(),
            possible: BTreeSet::new(),
        };
        proof.search();
        let explained = proof.possible.clone();
        proof.add_strays(&shown);
        Verdict {
            explained,
            possible: proof.possible,
        }
    }

    fn search(&mut self) {
        let (entry, has_succeeded) = (self.record.entry, self.record.frame.has_succeeded);
        // Any statement may have called these.
        let (values, uncalled) = (&self.program.unnamed, &self.marks.witnesses.uncalled);
        let can_stop = !has_succeeded || self.program.has_endings;
        let is_lost = !has_succeeded && self.fit(entry, Goal::Stop, 0) < Fit::Possible;
        if is_lost
            || values
                .iter()
                .chain(uncalled)
                .any(|unit| self.fit(*unit, Goal::Stop, 0) == Fit::Possible)
        {
            self.can_stop_anywhere = true;
            self.fits.fill([None; 3]);
        }
        let has_stopped = can_stop && self.offer(entry, Goal::Stop, !has_succeeded);
        if has_succeeded {
            self.offer(entry, Goal::Exit, !has_stopped);
        }
        let stored = if self.program.stores_functions {
            &values[..]
        } else {
            &[]
        };
        for &unit in stored.iter().chain(uncalled) {
            self.offer(unit, Goal::Exit, false);
            self.offer(unit, Goal::Stop, false);
        }
        self.spread();
    }

    /// Adds the ways through instructions that no way has explained. The optimizer has probably moved them, or shared them
    /// with another statement, but that is no proof.
    fn add_strays(&mut self, shown: &BTreeSet<usize>) {
        let strays: Vec<_> = self.touched.difference(&self.possible).copied().collect();
        if strays.is_empty() {
            return;
        }
        self.is_lenient = true;
        self.fits.fill([None; 3]);
        self.visited.fill([false; 3]);
        self.search();
        let left: Vec<_> = strays
            .into_iter()
            .filter(|step| !self.possible.contains(step))
            .collect();
        for step in left {
            self.offer(step, Goal::Exit, false);
            if shown.contains(&step)
                && !self.offer(step, Goal::Stop, false)
                && self
                    .fit(step, Goal::Exit, 0)
                    .max(self.fit(step, Goal::Stop, 0))
                    > Fit::Never
            {
                self.possible.insert(step);
            }
        }
        self.spread();
    }

    /// Returns whether the record lacks all of some events, of which a step needs one.
    fn lacks(&self, step: usize, needed: &[usize]) -> bool {
        let is_excused = needed.is_empty() || (self.is_lenient && self.touched.contains(&step));
        !is_excused && needed.iter().all(|event| !self.events[*event])
    }

    fn can_begin(&self, at: usize) -> Fit {
        let step = &self.program.steps[at];
        let clauses = step
            .parent
            .map_or(&[][..], |parent| &self.program.steps[parent].clauses);
        let lacks_call = |clause| {
            !self
                .record
                .calls
                .iter()
                .any(|(_, has_succeeded)| *has_succeeded == (clause == 0))
        };
        // Without the optimizer, every instruction is a witness, except that those of a `_` differ with each function's body.
        let is_absent = self.marks.build == Build::Plain
            && step.kind != Kind::Placeholder
            && (step.kind == Kind::Function
                || (step.kind.is_statement() && self.marks.is_marked[at]))
            && !self.touched.contains(&at);
        if step.kind == Kind::Skipped && !self.program.can_skip(at) {
            Fit::Never
        } else if is_absent
            || self.lacks(at, &self.marks.witnesses.needs[at].to_begin)
            || clauses
                .iter()
                .position(|side| *side == at)
                .is_some_and(lacks_call)
        {
            Fit::Refuted
        } else {
            Fit::Possible
        }
    }

    fn can_finish(&mut self, at: usize, depth: usize) -> Fit {
        let step = &self.program.steps[at];
        // A modifier finishes only after the body of its function.
        let mut certain = step
            .calls
            .iter()
            .filter(|target| target.is_certain && step.kind != Kind::Invocation);
        if self.lacks(at, &self.marks.witnesses.needs[at].to_finish)
            || certain
                .any(|target| self.fit(target.units[0], Goal::Exit, depth + 1) < Fit::Possible)
        {
            Fit::Refuted
        } else {
            Fit::Possible
        }
    }

    /// Returns whether a way can end in the code of a step itself.
    fn is_end(&self, at: usize, goal: Goal) -> bool {
        let (
            step,
            Record {
                frame,
                reasons,
                has_own_data,
                ..
            },
        ) = (&self.program.steps[at], self.record);
        match (goal, step.kind) {
            (Goal::Exit, _) | (_, Kind::Skipped | Kind::Returned) => false,
            (Goal::Body, kind) => kind == Kind::Placeholder,
            (_, Kind::Ending) if frame.has_succeeded => true,
            (_, Kind::Revert | Kind::Failure) if frame.has_succeeded => false,
            (_, Kind::Revert | Kind::Failure)
                if !step.has_reason || step.callees().any(|unit| reasons.contains(&unit)) =>
            {
                true
            }
            _ if !self.can_stop_anywhere => false,
            // A build can strip messages, and a text can be misread.
            (_, Kind::Failure) => {
                frame.revert_data.is_empty()
                    || (*has_own_data && !frame.revert_data.starts_with(&Panic::SELECTOR))
            }
            (_, Kind::Side | Kind::Function | Kind::Modifier | Kind::Placeholder)
                if !step.is_operand =>
            {
                self.touched.contains(&at)
            }
            // Only the IR pipeline inlines code that can fail, without the span of its statement.
            _ => {
                self.marks.build == Build::Ir
                    || !self.lacks(at, &self.marks.witnesses.needs[at].to_finish)
            }
        }
    }

    /// Returns how many parts of a step can end a way: the step, the sides of its `?:`, and the calls of these.
    fn ends(&mut self, at: usize, goal: Goal, depth: usize) -> usize {
        let (program, mut count) = (self.program, 0);
        for part in program.with_operands(at).filter(|_| goal != Goal::Exit) {
            if part == at || self.can_begin(part) == Fit::Possible {
                count += usize::from(self.is_end(part, goal));
                for unit in program.steps[part]
                    .callees()
                    .filter(|unit| !program.is_reason(*unit))
                {
                    let can_end = goal == Goal::Stop || program.steps[unit].kind == Kind::Iteration;
                    count +=
                        usize::from(can_end && self.fit(unit, goal, depth + 1) == Fit::Possible);
                }
            }
        }
        count
    }

    /// Returns the fit of the ways that go on after a step.
    fn onward(&mut self, at: usize, goal: Goal, depth: usize) -> Fit {
        let next = self.program.steps[at].next.iter();
        match next.map(|next| self.fit(*next, goal, depth)).max() {
            Some(Fit::Possible) => self.can_finish(at, depth),
            other => other.unwrap_or(Fit::Never),
        }
    }

    fn fit(&mut self, at: usize, goal: Goal, depth: usize) -> Fit {
        if at >= AGAIN {
            return if goal == Goal::Exit {
                Fit::Possible
            } else {
                Fit::Never
            };
        }
        if self.fits[at][goal as usize].is_none() && depth < DEPTH_MAX {
            let (program, unit) = (self.program, self.program.steps[at].unit);
            // For a recursion.
            self.fits[unit][goal as usize] = Some(Fit::Possible);
            for (step, _) in program.steps_of(unit).rev() {
                let rest = if self.ends(step, goal, depth) > 0 {
                    Fit::Possible
                } else {
                    self.onward(step, goal, depth)
                };
                self.fits[step][goal as usize] = Some(rest.min(self.can_begin(step)));
            }
        }
        self.fits[at][goal as usize].unwrap_or(Fit::Possible)
    }

    /// Follows the ways from a step if they fit, or if one of them must have been taken. Returns whether it does.
    fn offer(&mut self, at: usize, goal: Goal, is_forced: bool) -> bool {
        let is_followed = self.fit(at, goal, 0)
            >= if is_forced {
                Fit::Refuted
            } else {
                Fit::Possible
            };
        if is_followed && at < AGAIN && !mem::replace(&mut self.visited[at][goal as usize], true) {
            self.pending.push((at, goal));
        }
        is_followed
    }

    fn spread(&mut self) {
        while let Some((at, goal)) = self.pending.pop() {
            self.possible.insert(at);
            let ends = self.ends(at, goal, 0);
            if ends > 0 {
                self.end_in(at, goal, ends > 1);
            }
            if ends == 0 || self.onward(at, goal, 0) == Fit::Possible {
                self.pass(at, goal);
            }
        }
    }

    /// Follows the ways that go through a step.
    fn pass(&mut self, at: usize, goal: Goal) {
        let step = &self.program.steps[at];
        let is_forced = (step.next.iter()).all(|next| self.fit(*next, goal, 0) < Fit::Possible);
        for next in &step.next {
            self.offer(*next, goal, is_forced);
        }
        for target in &step.calls {
            for &unit in &target.units {
                let waits = goal == Goal::Stop && self.program.steps[unit].kind == Kind::Modifier;
                self.offer(
                    unit,
                    if waits { Goal::Body } else { Goal::Exit },
                    target.is_certain,
                );
            }
        }
        if goal == Goal::Stop {
            self.resume(at, Goal::Body);
        }
    }

    /// Follows the ways that end in a step. Its parts run in any order, so each may have finished if another can end.
    fn end_in(&mut self, at: usize, goal: Goal, has_several: bool) {
        let program = self.program;
        for part in program.with_operands(at) {
            if part != at && self.can_begin(part) < Fit::Possible {
                continue;
            }
            self.possible.insert(part);
            for unit in program.steps[part].callees() {
                let kind = program.steps[unit].kind;
                let is_end = (goal == Goal::Stop || kind == Kind::Iteration)
                    && self.offer(unit, goal, false);
                if kind != Kind::Modifier && (has_several || !is_end || kind == Kind::Iteration) {
                    self.offer(unit, Goal::Exit, false);
                }
            }
        }
        self.resume(at, goal);
    }

    /// Lets the body of a function finish, if a modifier that a step invokes can reach a goal after its `_`.
    fn resume(&mut self, at: usize, goal: Goal) {
        let (program, step) = (self.program, &self.program.steps[at]);
        for modifier in step.callees() {
            let mut places = program.placeholders(modifier);
            if places.any(|place| {
                program.steps[place].unit != modifier
                    || self.onward(place, goal, 0) == Fit::Possible
            }) {
                for next in &step.next {
                    self.offer(*next, Goal::Exit, false);
                }
            }
        }
    }
}
