//! Follows a frame through the source: which units it passed through, and what called them.
//!
//! A *pass* is one run through a unit. It begins only if a step that is running, or is about to, calls that unit;
//! instructions of other units were merged or moved by the optimizer. Inlined functions show neither their start nor
//! their end, so a pass stays open until its unit runs again or its caller ends. Then [`settle`] counts it.

mod settle;

use super::{
    flow::{AGAIN, Kind},
    marks::{Build, Marks, Sign},
    program::{DISTANCE_MAX, Program},
    route::End,
};
use praline_chain::evm::trace::paths::Position;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    mem,
    ops::RangeInclusive,
};

/// The limit on open passes. The EVM's stack allows fewer nested calls.
const PASSES_MAX: usize = 2_048;

/// How a frame ended.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Success,
    /// It reverted with data of its own; with the units of the reasons that fit it.
    Reverted(Vec<usize>),
    Failure,
}

/// What a pass has observed of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Seen {
    /// It is a side of a `try` whose call has ended otherwise.
    Excluded,
    No,
    /// It is one of several that may have made a call.
    Perhaps,
    /// Something that it calls has run.
    Implied,
    /// One of its instructions has run.
    Yes,
}

/// A call in the source: a step, and the index of the call there.
type Site = (usize, usize);

#[derive(Debug)]
struct Pass {
    /// Unique in the frame, and not zero.
    id: u32,
    unit: usize,
    /// The index of the pass that called it, and the step that did.
    caller: Option<(usize, usize)>,
    /// The indexes of the open passes that it has called.
    called: Vec<usize>,
    /// The last step that was observed.
    at: usize,
    /// For each step from the unit's first.
    seen: Vec<Seen>,
    /// The signs that an iteration has observed, or the shapes that an inlined function has.
    observed: Vec<usize>,
    /// The calls that were observed.
    made: Vec<Site>,
    /// The number of jumps into functions that were open at its start.
    depth: usize,
    /// Whether it began with such a jump, unlike the copy of an inlined function.
    is_entered: bool,
    /// The instruction that has shown its start.
    begun: Position,
    /// The id of the pass of its function or modifier, which differs from its own in a loop.
    run: u32,
}

/// A pass that has ended.
#[derive(Debug)]
pub(super) struct EndedPass {
    pub(super) id: u32,
    pub(super) run: u32,
    pub(super) unit: usize,
    pub(super) begun: Position,
    /// The steps that it has run for certain.
    pub(super) steps: Vec<usize>,
}

/// Is told about each pass that ends.
pub(super) type Listener<'a> = &'a mut dyn FnMut(EndedPass);

/// A call that leads to a unit, directly or through others.
#[derive(Clone, Copy)]
struct Found {
    /// The number of functions in between, and of steps before it, that should have been observed.
    cost: usize,
    pass: usize,
    site: Site,
    is_only: bool,
}

pub(super) struct Walk<'a> {
    program: &'a Program,
    marks: &'a Marks,
    /// The steps that the witnesses allow, if these were asked.
    allowed: Option<&'a BTreeSet<usize>>,
    /// The open passes, and closed ones whose indexes are in `free`.
    passes: Vec<Pass>,
    free: Vec<usize>,
    /// The open passes of each unit, the newest last.
    open: BTreeMap<usize, Vec<usize>>,
    /// The pass of the last observation.
    current: usize,
    last_id: u32,
    /// For each open jump into a function, the index and the id of the pass that it began.
    calls: Vec<Option<(usize, u32)>>,
    /// The `require` or `assert` to which the last observation belongs as a whole.
    check: Option<usize>,
    /// Whether the frame has ended with revert data that tells which steps have not reverted.
    has_data: bool,
    /// The number of passes of each unit whose direct caller is unknown.
    orphans: BTreeMap<usize, usize>,
    /// How often each step ran.
    counts: BTreeMap<usize, u64>,
    position: Position,
    listener: Option<Listener<'a>>,
}

impl<'a> Walk<'a> {
    /// Follows a frame that began with a unit. `calls` has the places of its external calls, and whether they succeeded.
    pub(super) fn follow(
        (program, marks): (&'a Program, &'a Marks),
        entry: usize,
        stretches: impl Iterator<Item = RangeInclusive<u32>>,
        calls: &[(Position, bool)],
        allowed: Option<&'a BTreeSet<usize>>,
        listener: Option<Listener<'a>>,
    ) -> Self {
        let mut walk = Self {
            allowed,
            program,
            marks,
            passes: Vec::new(),
            free: Vec::new(),
            open: BTreeMap::new(),
            current: 0,
            last_id: 0,
            calls: Vec::new(),
            check: None,
            has_data: false,
            orphans: BTreeMap::new(),
            counts: BTreeMap::new(),
            position: Position { jumps: 0, pc: 0 },
            listener,
        };
        walk.begin(entry, None);
        walk.read(stretches, calls);
        walk
    }

    fn read(
        &mut self,
        stretches: impl Iterator<Item = RangeInclusive<u32>>,
        calls: &[(Position, bool)],
    ) {
        // For each jump target, the step whose code goes on there with the spans of a twin, as of the target's last push.
        let mut merged = BTreeMap::new();
        // For each return address, the number of open calls at each of its pushes. The optimizer removes a jump to the
        // next instruction, so jumps in and out do not always come in pairs.
        let mut kept = BTreeMap::<u32, Vec<usize>>::new();
        let (marks, mut is_called, mut is_returned) = (self.marks, false, false);
        for (jumps, pcs) in stretches.enumerate() {
            let mut disguised: Option<usize> = merged.get(pcs.start()).copied().flatten();
            let is_call = mem::take(&mut is_called);
            if mem::take(&mut is_returned)
                && let Some(depth) = kept.get_mut(pcs.start()).and_then(Vec::pop)
            {
                self.leave(depth);
            }
            for (index, pc, sign) in marks.within(&pcs) {
                self.position = Position { jumps, pc };
                match sign {
                    Sign::Entry(unit) if is_call && pc == *pcs.start() => {
                        disguised = None;
                        self.enter(unit);
                    }
                    Sign::Step {
                        step,
                        shape,
                        is_check,
                        ..
                    } => {
                        disguised.take_if(|own| self.program.can_follow(*own, step));
                        if disguised.is_none()
                            && self.allows(step)
                            && self.observe(step, index, shape)
                        {
                            self.check = is_check.then_some(step);
                        }
                    }
                    Sign::Attempt(step) if disguised.is_none() => {
                        let found =
                            calls.binary_search_by_key(&(jumps, pc), |(at, _)| (at.jumps, at.pc));
                        if let Ok(call) = found {
                            self.attempted(step, calls[call].1);
                        }
                    }
                    Sign::Push { target, from, to } => {
                        let own = disguised.unwrap_or(from);
                        merged.insert(target, (!self.program.can_follow(own, to)).then_some(own));
                    }
                    Sign::Call => {
                        self.calls.push(None);
                        is_called = true;
                    }
                    Sign::Return => is_returned = true,
                    Sign::Keep(target) => kept.entry(target).or_default().push(self.calls.len()),
                    Sign::Entry(_) | Sign::Attempt(_) => {}
                }
            }
        }
    }

    /// Notes which sides the call of a `try` allows. An empty one has no instruction that would show it.
    fn attempted(&mut self, step: usize, has_succeeded: bool) {
        let step = &self.program.steps[step];
        let Some(pass) = self.newest(step.unit) else {
            return;
        };
        for (number, side) in step.clauses.iter().enumerate() {
            self.passes[pass].seen[side - step.unit] = if (number == 0) == has_succeeded {
                Seen::Perhaps
            } else {
                Seen::Excluded
            };
        }
    }

    fn allows(&self, step: usize) -> bool {
        self.allowed.is_none_or(|allowed| allowed.contains(&step))
    }

    fn newest(&self, unit: usize) -> Option<usize> {
        self.open.get(&unit)?.last().copied()
    }

    /// Returns a pass and its callers.
    fn chain(&self, pass: usize) -> impl Iterator<Item = usize> + use<'_, 'a> {
        std::iter::successors(Some(pass), |pass| Some(self.passes[*pass].caller?.0))
    }

    fn is_running(&self, pass: usize) -> bool {
        self.chain(self.current).any(|running| running == pass)
    }

    /// Handles a jump into a function.
    fn enter(&mut self, unit: usize) {
        // The IR pipeline splits a function with modifiers into several.
        let known = self.newest(unit).filter(|pass| self.is_running(*pass));
        let is_inner = known.is_some_and(|pass| {
            let at = &self.program.steps[self.passes[pass].at];
            self.marks.build == Build::Ir && matches!(at.kind, Kind::Function | Kind::Invocation)
        });
        let pass = if is_inner { None } else { self.call(unit) };
        let pass = pass.or_else(|| self.adopt(unit).filter(|_| !is_inner));
        if let Some(pass) = pass {
            self.passes[pass].is_entered = true;
            if let Some(call) = self.calls.last_mut() {
                *call = Some((pass, self.passes[pass].id));
            }
            self.check = None;
        }
        self.current = pass.or(known).unwrap_or(self.current);
    }

    /// Handles a jump out of a function, after which `depth` calls are open.
    fn leave(&mut self, depth: usize) {
        while self.calls.len() > depth {
            if let Some((pass, id)) = self.calls.pop().flatten()
                && self.passes[pass].id == id
            {
                self.close(pass, End::Left);
            }
        }
    }

    /// Handles an instruction of a step. Returns whether it is believed.
    fn observe(&mut self, step: usize, sign: usize, shape: usize) -> bool {
        let unit = self.program.steps[step].unit;
        let is_iteration = self.program.steps[unit].kind == Kind::Iteration;
        let key = if is_iteration { sign } else { shape };
        // In a recursion, the open iteration may be that of an outer call.
        let around = self.program.steps[unit]
            .parent
            .and_then(|statement| self.newest(self.program.steps[statement].unit));
        let is_own = |pass: &usize| {
            around.is_none_or(|around| self.passes[around].id < self.passes[*pass].id)
        };
        let pass = match self.newest(unit).filter(is_own) {
            Some(pass) if self.passes[pass].observed.contains(&key) => {
                self.repeat(pass, step).or(Some(pass))
            }
            Some(pass) => Some(pass),
            None => self.call(unit).or_else(|| self.adopt(unit)),
        };
        let Some(index) = pass else {
            return false;
        };
        let pass = &mut self.passes[index];
        (pass.at, pass.seen[step - unit]) = (step, Seen::Yes);
        if !pass.is_entered && !pass.observed.contains(&key) {
            pass.observed.push(key);
        }
        self.current = index;
        true
    }

    /// Begins another pass if an instruction that was observed before shows that a unit runs again.
    fn repeat(&mut self, index: usize, step: usize) -> Option<usize> {
        let pass = &self.passes[index];
        let (unit, caller) = (pass.unit, pass.caller);
        if self.program.steps[unit].kind == Kind::Iteration {
            // Within a statement, a repeated instruction belongs to a loop of the compiler or of assembly.
            let is_again = (step != pass.at || step == unit) && self.calls.len() <= pass.depth;
            return is_again.then(|| {
                self.close(index, End::Again);
                self.begin(unit, caller)
            });
        }
        let is_again =
            !self.is_running(index) || (step < pass.at && !self.program.contains(step, pass.at));
        if is_again { self.call(unit) } else { None }
    }

    /// Begins a pass without a call by name, where that is no sign of merged code.
    fn adopt(&mut self, unit: usize) -> Option<usize> {
        let is_believed = self.marks.build == Build::Plain
            || !self.program.is_whole
            || self.program.unnamed.contains(&unit);
        (is_believed && self.has_room()).then(|| {
            *self.orphans.entry(unit).or_default() += 1;
            self.begin(unit, Some((self.current, self.passes[self.current].at)))
        })
    }

    fn has_room(&self) -> bool {
        self.passes.len() - self.free.len() < PASSES_MAX
    }

    /// Begins a pass through a unit, and through the inlined functions that lead to it, if a call explains it.
    fn call(&mut self, unit: usize) -> Option<usize> {
        let callers = self.program.callers(unit).filter(|_| self.has_room())?;
        let mut best: Option<Found> = None;
        for pass in self.chain(self.current) {
            let found = self.find(pass, callers, u8::MAX);
            best = best.into_iter().chain(found).min_by_key(|found| found.cost);
            if best.is_some_and(|found| found.cost == 0) {
                break;
            }
        }
        // The IR pipeline moves a caller's instructions into its inlined functions, which then seem to have ended.
        if self.marks.build == Build::Ir && best.is_none_or(|found| found.cost > 1) {
            let open = (0..self.passes.len()).filter(|pass| self.passes[*pass].id != 0);
            let others = open.filter_map(|pass| self.find(pass, callers, u8::MAX));
            let others = others.map(|found| Found {
                cost: found.cost + 1,
                ..found
            });
            best = best
                .into_iter()
                .chain(others)
                .min_by_key(|found| found.cost);
        }
        let cost_max = if self.marks.build == Build::Ir {
            usize::from(DISTANCE_MAX)
        } else {
            2
        };
        let mut found = best.filter(|found| found.cost <= cost_max)?;
        loop {
            let Found {
                pass,
                site: (step, call),
                is_only,
                ..
            } = found;
            let units = self.program.steps[step].calls[call].units.iter();
            let distance = |unit: &usize| callers.get(unit).copied();
            let nearest = units.clone().filter_map(distance).min();
            let mut leading = units.filter(|unit| distance(unit) == nearest);
            let next = leading.next().copied().filter(|_| leading.next().is_none());
            let caller = &mut self.passes[pass];
            let seen = &mut caller.seen[step - caller.unit];
            *seen = (*seen).max(if is_only {
                Seen::Implied
            } else {
                Seen::Perhaps
            });
            caller.at = caller.at.max(step);
            // Overloads that all lead to the unit cannot be told apart.
            let Some(next) = next else {
                *self.orphans.entry(unit).or_default() += 1;
                return Some(self.begin(unit, Some((pass, step))));
            };
            caller.made.push((step, call));
            let begun = self.begin(next, Some((pass, step)));
            if next == unit {
                return Some(begun);
            }
            found = self.find(begun, callers, nearest?)?;
        }
    }

    /// Returns the nearest call of a pass that leads to a unit with these callers, and was not made yet. Fewer than
    /// `below` functions may be in between.
    fn find(&self, index: usize, callers: &HashMap<usize, u8>, below: u8) -> Option<Found> {
        let (pass, program) = (&self.passes[index], self.program);
        if !callers.contains_key(&pass.unit) {
            return None;
        }
        // For each step, the fewest marked steps on a way to it that were not observed.
        let mut skipped = vec![usize::MAX; pass.seen.len()];
        let mut best: Option<Found> = None;
        for (at, step) in program.steps_of(pass.unit) {
            let (local, is_seen) = (at - pass.unit, pass.seen[at - pass.unit] >= Seen::Implied);
            let before = match skipped[local] {
                _ if program.contains(at, pass.at) => 0,
                usize::MAX if is_seen => 1,
                usize::MAX => continue,
                before => before + usize::from(self.marks.is_marked[at] && !is_seen),
            };
            let mut leads = false;
            for (call, target) in step.calls.iter().enumerate() {
                let distance = target
                    .units
                    .iter()
                    .filter_map(|unit| callers.get(unit))
                    .min();
                let is_open =
                    !target.is_value && self.allows(at) && !pass.made.contains(&(at, call));
                let Some(distance) = distance.filter(|distance| is_open && **distance < below)
                else {
                    continue;
                };
                let (cost, site) = (before + usize::from(*distance), (at, call));
                leads |= *distance == 0;
                match &mut best {
                    Some(best) if best.cost < cost => {}
                    Some(best) if best.cost == cost => best.is_only &= best.site.0 == at,
                    _ => {
                        best = Some(Found {
                            cost,
                            pass: index,
                            site,
                            is_only: true,
                        });
                    }
                }
            }
            for &next in step.next.iter().filter(|next| **next < AGAIN) {
                if at >= pass.at && !leads {
                    let known = &mut skipped[next - pass.unit];
                    *known = before.min(*known);
                }
            }
        }
        best
    }

    /// Begins a pass. An earlier one through the same function ends, unless it has led to this one.
    fn begin(&mut self, unit: usize, caller: Option<(usize, usize)>) -> usize {
        let first = &self.program.steps[unit];
        // A modifier waits at its `_` while its function runs, so it can be open twice.
        if let (Some(earlier), Some((caller, _))) = (self.newest(unit), caller)
            && first.kind != Kind::Modifier
            && self.chain(caller).all(|pass| pass != earlier)
        {
            self.close(earlier, End::Left);
        }
        self.last_id += 1;
        let mut seen = vec![Seen::No; first.end - unit];
        seen[0] = Seen::Implied;
        let is_around = |pass: &usize| self.program.contains(self.passes[*pass].unit, unit);
        let around = first
            .parent
            .and(caller)
            .and_then(|(caller, _)| self.chain(caller).find(is_around));
        let pass = Pass {
            begun: self.position,
            run: around.map_or(self.last_id, |pass| self.passes[pass].run),
            id: self.last_id,
            unit,
            caller,
            called: Vec::new(),
            at: unit,
            seen,
            observed: Vec::new(),
            made: Vec::new(),
            depth: self.calls.len(),
            is_entered: false,
        };
        let index = self.free.pop().unwrap_or(self.passes.len());
        match self.passes.get_mut(index) {
            Some(closed) => *closed = pass,
            None => self.passes.push(pass),
        }
        if let Some((caller, _)) = caller {
            self.passes[caller].called.push(index);
        }
        self.open.entry(unit).or_default().push(index);
        self.current = index;
        index
    }
}
