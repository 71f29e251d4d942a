//! Ends passes: counts the steps of their routes, and infers the calls that have left no instruction.

use super::{EndedPass, Outcome, Pass, Seen, Site, Walk};
use crate::coverage::{
    flow::{DONE, Kind},
    marks::Build,
    route::{End, IMPOSSIBLE, MISSING, Route},
};
use std::collections::BTreeMap;

/// The weights of a step that was observed, and of one whose callee was.
const SEEN: i64 = 4;
const IMPLIED: i64 = 2;

/// The limit on the calls that are inferred for one pass.
const INFERRED_MAX: usize = 512;

/// A call that must have happened, but was not observed.
#[derive(Clone, Copy)]
struct Unseen {
    unit: usize,
    end: End,
}

impl Walk<'_> {
    /// Returns the step that has reverted with one of some reasons, and those that have called it, each with whether no
    /// other step of its unit may be meant.
    pub(in super::super) fn stack_at(mut self, reasons: &[usize]) -> Option<Vec<(usize, bool)>> {
        let (reason, pass) =
            (reasons.iter()).find_map(|reason| Some((*reason, self.call(*reason)?)))?;
        let mut callers: Vec<_> = self
            .chain(pass)
            .filter_map(|pass| self.passes[pass].caller)
            .collect();
        let fork = self.fork_before(reason, &callers);
        callers.drain(..fork.unwrap_or(0));
        let steps = callers
            .into_iter()
            .enumerate()
            .map(|(depth, (pass, step))| {
                let pass = &self.passes[pass];
                let is_seen = pass.seen[step - pass.unit] >= Seen::Implied;
                (step, is_seen && (depth > 0 || fork.is_none()))
            });
        Some(steps.collect())
    }

    /// Returns the outermost of some calls whose unit has another way to a reason, if several statements have that reason.
    /// The IR pipeline merges their code and moves instructions across calls, so what has run lately does not tell them apart.
    fn fork_before(&self, reason: usize, callers: &[(usize, usize)]) -> Option<usize> {
        if self.marks.build != Build::Ir {
            return None;
        }
        let program = self.program;
        let reached = program.reached(vec![self.passes[callers.last()?.0].unit]);
        let steps = reached.iter().flat_map(|unit| program.steps_of(*unit));
        steps
            .filter(|(_, step)| step.callees().any(|unit| unit == reason))
            .nth(1)?;
        callers.iter().rposition(|(pass, step)| {
            let others = program
                .steps_of(self.passes[*pass].unit)
                .filter(|(at, _)| at != step);
            let callees = others.flat_map(|(_, other)| other.callees());
            program.reached(callees.collect()).contains(&reason)
        })
    }

    /// Returns how often each step ran in the frame.
    pub(in super::super) fn count(mut self, outcome: &Outcome) -> BTreeMap<usize, u64> {
        self.finish(outcome);
        self.counts
    }

    /// Ends all passes at the end of the frame.
    fn finish(&mut self, outcome: &Outcome) {
        let steps = &self.program.steps;
        let mut around = std::iter::successors(Some(self.passes[self.current].at), |step| {
            steps[*step].parent
        });
        let may_have_ended = around.any(|step| steps[step].kind == Kind::Ending);
        let is_explained = match outcome {
            Outcome::Success => true,
            Outcome::Failure => false,
            Outcome::Reverted(reasons) => reasons.iter().any(|reason| self.call(*reason).is_some()),
        };
        self.has_data = matches!(outcome, Outcome::Reverted(_));
        if is_explained {
            self.check = None;
        }
        if *outcome == Outcome::Success && !may_have_ended {
            self.close(0, End::Left);
            return;
        }
        let mut end = End::Stopped;
        for pass in self.chain(self.current).collect::<Vec<_>>() {
            let can_leave = self.close(pass, end);
            end = if can_leave {
                End::Stopped
            } else {
                End::Waiting
            };
        }
    }

    /// Ends a pass after those that it has called. Returns whether it may have left its unit.
    pub(super) fn close(&mut self, index: usize, end: End) -> bool {
        // Without recursion, because the passes may be as deep as the EVM's stack.
        let mut closing = Vec::new();
        let mut pending = vec![(index, end)];
        while let Some((pass, end)) = pending.pop() {
            closing.push((pass, end));
            for &called in &self.passes[pass].called {
                let end = self.end_of(self.passes[called].unit, end);
                // Only a body that has begun shows that its modifier came as far as the `_`.
                let is_unsure = end == End::Waiting && self.body_of(called) != Some(IMPLIED);
                pending.push((called, if is_unsure { End::Stopped } else { end }));
            }
        }
        let mut can_leave = false;
        for (pass, end) in closing.into_iter().rev() {
            can_leave = self.settle(pass, end);
            let (unit, caller) = (self.passes[pass].unit, self.passes[pass].caller);
            self.passes[pass].id = 0;
            self.free.push(pass);
            self.open
                .entry(unit)
                .or_default()
                .retain(|open| *open != pass);
            if let Some((caller, _)) = caller {
                self.passes[caller].called.retain(|called| *called != pass);
                if self.current == pass {
                    self.current = caller;
                }
            }
        }
        can_leave
    }

    /// Returns the end of a pass that was not running when its caller ended.
    fn end_of(&self, unit: usize, caller: End) -> End {
        let first = &self.program.steps[unit];
        match (first.kind, caller) {
            (Kind::Modifier, End::Stopped | End::Waiting) => End::Waiting,
            (Kind::Iteration, _) if self.marks.is_marked[unit] || !first.next.contains(&DONE) => {
                End::Last
            }
            _ => End::Left,
        }
    }

    fn weight(&self, step: usize, seen: Seen, end: End) -> i64 {
        let node = &self.program.steps[step];
        match (node.kind, seen) {
            (_, Seen::Yes) => SEEN,
            (_, Seen::Implied) => IMPLIED,
            (_, Seen::Perhaps) => 0,
            (_, Seen::Excluded) => -IMPLIED,
            _ if node.has_reason && self.has_data => MISSING,
            (Kind::Failure, _) if end == End::Stopped && self.check == node.parent => IMPLIED,
            (Kind::Failure, _) if end != End::Stopped => IMPOSSIBLE,
            // The old pipeline gives the span of a whole check to its jump.
            (Kind::Failure, _) if self.marks.build != Build::Ir => MISSING,

            (Kind::Skipped, _) if !self.program.can_skip(step) => IMPOSSIBLE,
            _ if !self.allows(step) => -SEEN,
            (Kind::Returned, _) => MISSING,
            _ if self.marks.is_marked[step] => MISSING,
            _ => 0,
        }
    }

    /// For the pass of a modifier, returns the weight of what its `_` stands for.
    fn body_of(&self, modifier: usize) -> Option<i64> {
        let Pass { unit, caller, .. } = self.passes[modifier];
        let (function, invocation) =
            caller.filter(|_| self.program.steps[unit].kind == Kind::Modifier)?;
        let function = &self.passes[function];
        let mut weight = 0;
        for (at, step) in self
            .program
            .steps_of(function.unit)
            .filter(|(at, _)| *at > invocation)
        {
            if function.seen[at - function.unit] >= Seen::Implied {
                return Some(IMPLIED);
            } else if self.marks.is_marked[at] && step.parent == Some(function.unit) {
                weight = MISSING;
            }
        }
        Some(weight)
    }

    /// Returns a step whose call has left no trace, if none of the pass's own instructions has
    /// followed. It may have failed in the code of an identical function, which a later step calls.
    fn call_of_possible_twin(&self, index: usize, route: &Route) -> Option<usize> {
        let (pass, program) = (&self.passes[index], self.program);
        let last_seen = pass.seen.iter().rposition(|seen| *seen == Seen::Yes);
        let kinds = |unit: usize| program.steps_of(unit).map(|(_, step)| step.kind);
        let is_like_a_later_callee = |step: usize, unit: usize| {
            let later = pass.made.iter().filter(|(at, _)| *at > step);
            later
                .flat_map(|(at, call)| &program.steps[*at].calls[*call].units)
                .any(|other| !program.is_reason(*other) && kinds(*other).eq(kinds(unit)))
        };
        let steps = route.steps.iter().map(|(step, _)| *step);
        steps
            .filter(|step| Some(step - pass.unit) >= last_seen)
            .filter(|step| pass.made.iter().all(|(at, _)| at != step))
            .filter(|step| {
                program.steps[*step]
                    .callees()
                    .any(|unit| is_like_a_later_callee(*step, unit))
            })
            .min()
    }

    fn settle(&mut self, index: usize, end: End) -> bool {
        let pass = &self.passes[index];
        let (unit, caller) = (pass.unit, pass.caller);
        let body = self.body_of(index);
        let weight = |step: usize| match (self.program.steps[step].kind, body) {
            (Kind::Placeholder, Some(weight)) => weight,
            _ => self.weight(step, pass.seen[step - unit], end),
        };
        let Some(route) = Route::new(self.program, unit, end, weight) else {
            return true;
        };
        let mut unseen = Vec::new();
        self.unseen(&route, &pass.made, end, &mut unseen);
        let last_certain = self.listener.as_ref().and_then(|_| match end {
            End::Stopped | End::Waiting => self.call_of_possible_twin(index, &route),
            // The IR pipeline moves what does not change in front of a loop, where it runs without
            // any iteration. So only a return to the loop's start confirms one.
            End::Last | End::Left if route.can_repeat && self.marks.build == Build::Ir => {
                Some(unit)
            }
            _ => None,
        });
        if let Some(listener) = &mut self.listener {
            let certain = route.steps.iter().filter(|(step, is_on_all)| {
                *is_on_all
                    && last_certain.is_none_or(|last_certain| *step <= last_certain)
                    && self.allowed.is_none_or(|allowed| allowed.contains(step))
            });
            listener(EndedPass {
                id: pass.id,
                run: pass.run,
                unit,
                begun: pass.begun,
                steps: certain.map(|(step, _)| *step).collect(),
            });
        }
        self.add(&route);
        if let Some((caller, statement)) = caller.filter(|_| route.can_return)
            && self.program.steps[unit].kind == Kind::Iteration
        {
            self.note_return(caller, statement, !route.can_stay);
        }
        for _ in 0..INFERRED_MAX {
            let Some(call) = unseen.pop() else {
                break;
            };
            self.infer(call, &mut unseen);
        }
        route.can_leave
    }

    /// Tells the pass of a loop statement that an iteration has returned, or may have.
    fn note_return(&mut self, pass: usize, statement: usize, is_certain: bool) {
        let pass = &mut self.passes[pass];
        for (at, step) in self.program.steps_of(pass.unit) {
            if step.kind == Kind::Returned && step.parent == Some(statement) {
                pass.seen[at - pass.unit] = if is_certain {
                    Seen::Implied
                } else {
                    Seen::Perhaps
                };
            }
        }
    }

    fn add(&mut self, route: &Route) {
        for (step, _) in route.steps.iter().filter(|(_, is_on_all)| *is_on_all) {
            *self.counts.entry(*step).or_default() += 1;
        }
    }

    /// Collects the certain calls on a route that were not observed.
    fn unseen(&self, route: &Route, made: &[Site], end: End, all: &mut Vec<Unseen>) {
        let is_cut = matches!(end, End::Stopped | End::Waiting);
        let last = route.steps.iter().rev().find(|(_, is_on_all)| *is_on_all);
        for &(at, is_on_all) in &route.steps {
            let step = &self.program.steps[at];
            let is_passed =
                !is_cut || step.kind == Kind::Revert || last.is_some_and(|(last, _)| at < *last);
            for (call, target) in step.calls.iter().enumerate() {
                if is_on_all && is_passed && target.is_certain && !made.contains(&(at, call)) {
                    let unit = target.units[0];
                    all.push(Unseen {
                        unit,
                        end: self.end_of(unit, end),
                    });
                }
            }
        }
    }

    /// Counts a call of which no instruction has run.
    fn infer(&mut self, Unseen { unit, end }: Unseen, unseen: &mut Vec<Unseen>) {
        if let Some(orphans) = self.orphans.get_mut(&unit).filter(|orphans| **orphans > 0) {
            *orphans -= 1;
            return;
        }
        let is_plain = self.marks.build == Build::Plain;
        let weight = |step: usize| match self.program.steps[step].kind {
            Kind::Placeholder if end == End::Waiting => IMPLIED,
            _ => self.weight(step, Seen::No, end),
        };
        let route = Route::new(self.program, unit, end, weight);
        if let Some(route) = route.filter(|route| route.weight >= 0 || !is_plain) {
            self.add(&route);
            self.unseen(&route, &[], end, unseen);
        }
    }
}
