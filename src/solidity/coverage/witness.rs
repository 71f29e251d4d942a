//! Finds the *witnesses* of steps: instructions of which one must run whenever the step does.
//!
//! Having the span of a step does not make an instruction its witness, because the optimizers do three things:
//!
//! - They move and remove computations. So only conditional jumps, calls and effects are witnesses.
//! - They merge blocks that are equal up to their end. So a witness is a *class* of instructions with one continuation.
//! - They copy a function, and fold each copy differently. So a step has witnesses only if each of its copies has one.

use super::{
    flow::Kind,
    gates::Gate,
    marks::{Build, JUMP, JUMPDEST, JUMPI, Placed},
    program::Program,
};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    ops::RangeInclusive,
};

/// The depth of calls up to which the copies of a function are counted.
const DEPTH_MAX: usize = 64;
/// 2⁶⁴ divided by the golden ratio.
const HASH_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// What a step cannot run without: one of some events of [`Witnesses::events`].
#[derive(Clone, Debug, Default)]
pub(super) struct Needs {
    pub(super) to_begin: Vec<usize>,
    pub(super) to_finish: Vec<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Witnesses {
    /// The program counter and the class of each instruction that can be a witness, in order.
    classes: Vec<(u32, usize)>,
    /// For each step.
    pub(super) needs: Vec<Needs>,
    /// The functions that have code, although no known call leads to them.
    pub(super) uncalled: Vec<usize>,
}

/// Returns the event that an instruction of a class has run, and has ended its stretch or not.
fn event(class: usize, is_taken: bool) -> usize {
    2 * class + usize::from(is_taken)
}

impl Witnesses {
    pub(super) fn new(code: &Code<'_>, gates: &[Gate], is_creation: bool) -> Self {
        let (steps, classes) = (&code.program.steps, code.classes());
        let mut copies = Copies::new(code, is_creation);
        let mut needs = vec![Needs::default(); steps.len()];
        for gate in gates {
            let class = classes.get(&gate.index);
            (needs[gate.step].to_begin).extend(class.map(|class| event(*class, gate.is_taken)));
        }
        for gate in gates {
            if needs[gate.step].to_begin.len() < copies.of(steps[gate.step].unit, 0) {
                needs[gate.step].to_begin.clear();
            }
        }
        for (&index, &class) in &classes {
            if let Some(step) = code.witnessed_by(index)
                && copies.of(steps[step].unit, 0) <= 1
            {
                (needs[step].to_finish).extend([event(class, false), event(class, true)]);
            }
        }
        let units = (code.all.iter()).filter_map(|placed| Some(steps[placed.step?].unit));
        let mut uncalled: Vec<_> = units
            .filter(|unit| !copies.callers.contains_key(unit))
            .collect();
        uncalled.sort_unstable();
        uncalled.dedup();
        let located = |(index, class): (usize, usize)| (code.all[index].instruction.pc, class);
        Self {
            classes: classes.into_iter().map(located).collect(),
            needs,
            uncalled,
        }
    }

    /// Returns for each event whether it has happened in some stretches of code.
    pub(super) fn events(&self, stretches: &[RangeInclusive<u32>]) -> Vec<bool> {
        let mut events = vec![false; event(self.classes.len(), false)];
        for pcs in stretches {
            let first = self.classes.partition_point(|(pc, _)| pc < pcs.start());
            for (pc, class) in self.classes[first..]
                .iter()
                .take_while(|(pc, _)| pc <= pcs.end())
            {
                events[event(*class, pc == pcs.end())] = true;
            }
        }
        events
    }
}

/// The instructions of a code with their steps.
pub(super) struct Code<'a> {
    pub(super) all: &'a [Placed],
    pub(super) program: &'a Program,
    pub(super) build: Build,
}

/// Returns whether an opcode never goes on to the next instruction.
pub(super) fn is_final(opcode: u8) -> bool {
    // `STOP`, `RETURN`, and from `REVERT` to `SELFDESTRUCT`.
    matches!(opcode, JUMP | 0x00 | 0xf3 | 0xfd..)
}

impl Code<'_> {
    /// Returns the index of the jump target that an instruction pushes.
    pub(super) fn pushed_by(&self, index: usize) -> Option<usize> {
        let pc = self.all[index].instruction.pushed?;
        let found = (self.all).binary_search_by_key(&pc, |placed| placed.instruction.pc);
        found
            .ok()
            .filter(|to| self.all[*to].instruction.opcode == JUMPDEST)
    }

    /// Returns the class of each instruction that stays in its place, by its index.
    fn classes(&self) -> BTreeMap<usize, usize> {
        let (mut classes, mut numbers) = (BTreeMap::new(), HashMap::new());
        // A hash of the instructions up to the next final one. A collision joins two classes, which only proves less.
        let mut rest = 0_u64;
        for (index, Placed { instruction, .. }) in self.all.iter().enumerate().rev() {
            let opcode = instruction.opcode;
            if opcode != JUMPDEST {
                let own = (u64::from(instruction.pushed.unwrap_or(0)) << 8) | u64::from(opcode);
                let after = if is_final(opcode) { 0 } else { rest };
                rest = (after.rotate_left(5) ^ own).wrapping_mul(HASH_FACTOR);
            }
            // A jump continues at its target, and a call also at its return address.
            let count = match (opcode, instruction.jump) {
                (JUMP, b'i') => 2,
                (JUMPI, _) => 1,
                // `SSTORE`, `TSTORE`, the logs, and from `CREATE` to `STATICCALL`.
                (0x55 | 0x5d | 0xa0..=0xa4 | 0xf0..=0xfa, _) => 0,
                _ => continue,
            };
            let before = (0..index).rev().take_while(|at| {
                !matches!(self.all[*at].instruction.opcode, JUMP | JUMPI | JUMPDEST)
            });
            let targets: Vec<_> = before
                .filter_map(|at| self.pushed_by(at))
                .take(count)
                .collect();
            // Without the optimizer, nothing is merged.
            let key = (rest, targets, (self.build == Build::Plain).then_some(index));
            let fresh = numbers.len();
            classes.insert(index, *numbers.entry(key).or_insert(fresh));
        }
        classes
    }

    /// Returns the step that cannot finish unless this instruction or another of its own has run.
    fn witnessed_by(&self, index: usize) -> Option<usize> {
        let at = self.all[index].step?;
        let (step, opcode) = (&self.program.steps[at], self.all[index].instruction.opcode);
        let has_parts =
            (self.program.steps.get(at + 1)).is_some_and(|next| next.parent == Some(at));
        let is_needed = match step.kind {
            Kind::Check => opcode == JUMPI,
            Kind::Plain | Kind::Ending if has_parts => opcode == JUMPI && !step.forks.is_empty(),
            Kind::Plain | Kind::Ending => true,
            _ => step.is_operand && !has_parts,
        };
        is_needed.then_some(at)
    }
}

/// Counts how often the compiler may have copied each unit.
struct Copies<'a> {
    code: &'a Code<'a>,
    /// For each unit, the unit of each of its calls.
    callers: HashMap<usize, Vec<usize>>,
    /// For each function, the indexes of each jump into it and of the jump's target.
    jumps: HashMap<usize, Vec<(usize, usize)>>,
    counted: HashMap<usize, usize>,
}

impl<'a> Copies<'a> {
    fn new(code: &'a Code<'a>, is_creation: bool) -> Self {
        let program = code.program;
        let (mut callers, mut jumps) = (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
        let mut roots = program.all_entries(is_creation);
        // The deployed code can call a function that only the constructor names.
        roots.extend(program.unnamed.iter().filter(|_| program.stores_functions));
        for unit in program.reached(roots) {
            for called in program.steps_of(unit).flat_map(|(_, step)| step.callees()) {
                callers.entry(called).or_default().push(unit);
            }
        }
        let calls = (1..code.all.len()).filter(|at| code.all[*at].instruction.jump == b'i');
        for (call, target) in calls.filter_map(|at| Some((at, code.pushed_by(at - 1)?))) {
            let entered = code.all[target].entry(program);
            // The code of a modifier contains the body of the function that jumps into it.
            let modified = (code.all[call].step).filter(|step| {
                program.steps[*step].kind == Kind::Function
                    && entered.is_some_and(|unit| program.steps[unit].kind == Kind::Modifier)
            });
            for unit in entered.into_iter().chain(modified) {
                jumps.entry(unit).or_default().push((call, target));
            }
        }
        Self {
            code,
            callers,
            jumps,
            counted: HashMap::new(),
        }
    }

    /// Returns how many different calls of a unit some jumps into it are at least. The optimizer also sends the calls of
    /// an equal function there, and it repeats a jump, but not its return address.
    fn calls_among(&self, unit: usize, jumps: &[(usize, usize)]) -> usize {
        let (Code { all, program, .. }, mut addresses) = (self.code, HashMap::<_, usize>::new());
        for &(jump, _) in jumps {
            let is_own = all[jump]
                .step
                .map(|at| &program.steps[at])
                .is_none_or(|step| {
                    matches!(step.kind, Kind::Function | Kind::Placeholder)
                        || step.callees().any(|called| called == unit)
                });
            let span = &all[jump].instruction.span;
            let has_address = all
                .get(jump + 1)
                .is_some_and(|next| next.instruction.span == *span);
            if is_own {
                *addresses.entry(span).or_default() += usize::from(has_address);
            }
        }
        addresses.into_values().map(|count| count.max(1)).sum()
    }

    fn of(&mut self, unit: usize, depth: usize) -> usize {
        let Code { program, build, .. } = *self.code;
        let first = &program.steps[unit];
        match self.counted.get(&unit) {
            // Without the optimizer, all copies are alike.
            _ if build == Build::Plain => return 1,
            Some(count) => return *count,
            None if depth > DEPTH_MAX => return usize::MAX,
            None => {}
        }
        let jumps = self.jumps.remove(&unit).unwrap_or_default();
        let bodies: HashSet<_> = jumps.iter().map(|(_, target)| target).collect();
        // For a recursion, which cannot be inlined.
        self.counted.insert(unit, bodies.len().max(1));
        let own = if build == Build::Optimized
            && first.kind == Kind::Function
            && first.parent.is_none()
        {
            1
        } else if program.unnamed.contains(&unit) {
            usize::MAX
        } else {
            // Each call that is no jump has been inlined.
            let callers = self.callers.get(&unit).cloned().unwrap_or_default();
            let calls = callers.into_iter().map(|caller| self.of(caller, depth + 1));
            calls
                .fold(0, usize::saturating_add)
                .saturating_sub(self.calls_among(unit, &jumps))
                .saturating_add(bodies.len())
                .max(1)
        };
        // Each `_` of a modifier has a copy of the function's body.
        let called = program.steps_of(unit).flat_map(|(_, step)| step.callees());
        let places = called.map(|called| program.placeholders(called).count().max(1));
        let count = places.fold(own, usize::saturating_mul);
        self.counted.insert(unit, count);
        count
    }
}
