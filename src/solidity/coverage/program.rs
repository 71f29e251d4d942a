//! Joins the flows of a contract's sources into one graph, in which calls lead to units.

use super::{
    File,
    flow::{AGAIN, Kind, RETURN, Reason, Visibility},
    names::Names,
};
use crate::{Compiled, abi::Item, types::NamedTypes};
use std::collections::{HashMap, HashSet, VecDeque};

/// The limit on the calls between a statement and a function whose instructions show that it ran.
pub(super) const DISTANCE_MAX: u8 = 4;

/// A node, with indexes that hold in all files of a program.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) kind: Kind,
    pub(super) parent: Option<usize>,
    pub(super) unit: usize,
    /// For the first step of a unit, the index after its last one.
    pub(super) end: usize,
    pub(super) next: Vec<usize>,
    pub(super) calls: Vec<Target>,
    /// The sides of a `try`.
    pub(super) clauses: Vec<usize>,
    /// The sides of each of its forks.
    pub(super) forks: Vec<Vec<usize>>,
    /// Whether it is a side of `?:`.
    pub(super) is_operand: bool,
    /// The offset after its last byte, if it is a side to which the IR pipeline jumps.
    pub(super) jump_end: Option<usize>,
    /// Whether the revert data shows it.
    pub(super) has_reason: bool,
}

impl Step {
    /// Returns the units that it may call.
    pub(super) fn callees(&self) -> impl Iterator<Item = usize> {
        self.calls.iter().flat_map(|target| &target.units).copied()
    }
}

/// The units that a call may run.
#[derive(Debug, Default)]
pub(super) struct Target {
    pub(super) units: Vec<usize>,
    /// Whether its step always runs the one unit.
    pub(super) is_certain: bool,
    /// Whether the function is only used as a value.
    pub(super) is_value: bool,
    /// The offset of the called name in its file, if the text names a function or a modifier.
    pub(super) name_at: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Program {
    /// The nodes of all files, and then units of one step: reasons, and entries, which stand for the dispatcher.
    pub(super) steps: Vec<Step>,
    /// The index of each file's first step.
    pub(super) offsets: Vec<usize>,
    /// The entries by the name of the function and its number of parameters.
    entries: HashMap<String, HashMap<usize, usize>>,
    /// For each reason a unit of one step, which the steps that revert with it call.
    pub(super) reasons: HashMap<Reason, usize>,
    /// The entry of a creation.
    pub(super) creation: usize,
    /// The entry for a selector that the ABI lacks, as for a library's function with a storage parameter.
    pub(super) unknown: usize,
    /// For each unit, the number of calls in between from each unit that leads to it.
    distances: HashMap<usize, HashMap<usize, u8>>,
    /// The units that run without a call by name: operators, and functions that are used as values.
    pub(super) unnamed: Vec<usize>,
    /// Whether a frame can call a function that an earlier frame has stored.
    pub(super) stores_functions: bool,
    /// Whether any statement can end a frame with success.
    pub(super) has_endings: bool,
    /// Whether the contract and all its bases are among the sources.
    pub(super) is_whole: bool,
}

impl Program {
    /// Creates the program of a contract, by its name and the index of its file.
    pub(super) fn new<'a>(
        files: &'a [File],
        types: NamedTypes<'a>,
        name: &str,
        own: Option<usize>,
    ) -> Self {
        let mut program = Self::default();
        let mut count = 0;
        for file in files {
            program.offsets.push(count);
            count += file.source.flow().nodes.len();
        }
        let names = Names::new(files, types, &program.offsets, name, own);
        program.is_whole = names.is_whole;
        for (number, file) in files.iter().enumerate() {
            program.add_file(file, number, &names);
        }
        for (step, reason) in names.reasons() {
            program.add_reason(step, reason);
        }
        program.has_endings = program.steps.iter().any(|step| step.kind == Kind::Ending);
        program.stores_functions = files.iter().any(|file| file.source.flow().stores_functions);
        let operators = names.operators();
        let values = program.steps.iter().flat_map(|step| &step.calls);
        let values = values
            .filter(|target| target.is_value)
            .flat_map(|target| &target.units);
        program.unnamed = values.chain(operators).copied().collect();
        let optional = |units: &[usize]| Target {
            units: units.to_vec(),
            is_value: true,
            ..Target::default()
        };
        let mut public = Vec::new();
        for (function, target) in names.dispatched() {
            if names.is_library && function.visibility != Visibility::Internal {
                public.extend(&target.units);
            }
            let entry = program.add_entry(vec![target, optional(operators)]);
            let overloads = program.entries.entry(function.name.clone()).or_default();
            overloads.insert(function.parameters.len(), entry);
        }
        let mut created = names.created();
        created.push(optional(operators));
        program.creation = program.add_entry(created);
        let any = Target {
            is_value: false,
            ..optional(&public)
        };
        program.unknown = program.add_entry(vec![any]);
        program.measure();
        program
    }

    fn add_file<'a>(&mut self, file: &'a File, number: usize, names: &Names<'a>) {
        let offset = self.offsets[number];
        let nodes = &file.source.flow().nodes;
        for (index, node) in nodes.iter().enumerate() {
            let caller = node.contract.map(|contract| (number, contract));
            let calls = node
                .calls
                .iter()
                .map(|call| names.target(call, number, caller));
            let local = node.local_calls.iter().map(|units| Target {
                units: units.iter().map(|unit| unit + offset).collect(),
                is_certain: units.len() == 1 && node.kind != Kind::Iteration,
                ..Target::default()
            });
            let moved = |next: &usize| if *next < AGAIN { next + offset } else { *next };
            self.steps.push(Step {
                kind: node.kind,
                parent: node.parent.map(|parent| parent + offset),
                unit: node.unit + offset,
                end: 0,
                jump_end: node.is_jumped_to.then_some(node.bytes.end),
                forks: Vec::new(),
                is_operand: node.is_operand,
                has_reason: false,
                next: node.next.iter().map(moved).collect(),
                clauses: node.clauses.iter().map(moved).collect(),
                calls: calls
                    .chain(local)
                    .filter(|target| !target.units.is_empty())
                    .collect(),
            });
            self.steps[node.unit + offset].end = index + offset + 1;
            if let (Kind::Iteration, Some(statement)) = (node.kind, node.parent) {
                self.steps[statement + offset].calls.push(Target {
                    units: vec![index + offset],
                    is_certain: true,
                    ..Target::default()
                });
            }
        }
        for sides in &file.source.flow().forks {
            if let Some(parent) = sides.first().and_then(|side| nodes[*side].parent) {
                self.steps[parent + offset]
                    .forks
                    .push(sides.iter().map(|side| side + offset).collect());
            }
        }
    }

    fn add_reason(&mut self, step: usize, reason: Reason) {
        let known = self.reasons.get(&reason).copied();
        let unit = known.unwrap_or_else(|| self.add_entry(Vec::new()));
        self.steps[unit].next.clear();
        self.reasons.insert(reason, unit);
        self.steps[step].has_reason = true;
        self.steps[step].calls.push(Target {
            units: vec![unit],
            ..Target::default()
        });
    }

    fn add_entry(&mut self, calls: Vec<Target>) -> usize {
        let unit = self.steps.len();
        self.steps.push(Step {
            kind: Kind::Bases,
            parent: None,
            unit,
            end: unit + 1,
            next: vec![RETURN],
            calls,
            clauses: Vec::new(),
            forks: Vec::new(),
            is_operand: false,
            jump_end: None,
            has_reason: false,
        });
        unit
    }

    /// Finds the distances between units.
    fn measure(&mut self) {
        let mut callers = HashMap::<usize, Vec<usize>>::new();
        for step in &self.steps {
            let called = step.calls.iter().filter(|target| !target.is_value);
            for unit in called.flat_map(|target| &target.units) {
                callers.entry(*unit).or_default().push(step.unit);
            }
        }
        for &unit in callers.keys() {
            let mut distances = HashMap::from([(unit, 0)]);
            let mut pending = VecDeque::from([(unit, 1)]);
            while let Some((callee, distance)) = pending.pop_front() {
                for &caller in callers.get(&callee).into_iter().flatten() {
                    if distance <= DISTANCE_MAX && !distances.contains_key(&caller) {
                        distances.insert(caller, distance);
                        pending.push_back((caller, distance + 1));
                    }
                }
            }
            self.distances.insert(unit, distances);
        }
    }

    /// Returns the units that lead to a unit, itself too, with the number of calls in between.
    pub(super) fn callers(&self, unit: usize) -> Option<&HashMap<usize, u8>> {
        self.distances.get(&unit)
    }

    /// Returns some units, and all to which they lead.
    pub(super) fn reached(&self, mut pending: Vec<usize>) -> HashSet<usize> {
        let mut reached = HashSet::new();
        while let Some(unit) = pending.pop() {
            if reached.insert(unit) {
                pending.extend(self.steps_of(unit).flat_map(|(_, step)| step.callees()));
            }
        }
        reached
    }

    /// Returns the units with which a frame of the init code, or of the deployed code, can begin.
    pub(super) fn all_entries(&self, is_creation: bool) -> Vec<usize> {
        if is_creation {
            return vec![self.creation];
        }
        let named = self.entries.values().flat_map(HashMap::values);
        named.copied().chain([self.unknown]).collect()
    }

    /// Returns whether a unit stands for a reason.
    pub(super) fn is_reason(&self, unit: usize) -> bool {
        self.steps[unit].kind == Kind::Bases && self.steps[unit].next.is_empty()
    }

    /// Returns a step, and the sides of `?:` with which it begins.
    pub(super) fn with_operands(&self, step: usize) -> impl Iterator<Item = usize> {
        (step..self.steps.len()).take_while(move |at| {
            *at == step || (self.steps[*at].is_operand && self.contains(step, *at))
        })
    }

    /// Returns each `_` of a unit, if it is a modifier.
    pub(super) fn placeholders(&self, unit: usize) -> impl Iterator<Item = usize> {
        let is_inside =
            move |at: &usize| self.steps[unit].kind == Kind::Modifier && self.contains(unit, *at);
        let inside = (unit..self.steps.len()).take_while(is_inside);
        inside.filter(|at| self.steps[*at].kind == Kind::Placeholder)
    }

    /// Returns whether the code of a step can go on with that of another: one around it, or a later one of its function.
    pub(super) fn can_follow(&self, step: usize, next: usize) -> bool {
        let function = std::iter::successors(Some(step), |step| self.steps[*step].parent).last();
        self.contains(next, step)
            || (next > step && function.is_some_and(|function| self.contains(function, next)))
    }

    /// Returns the unit with which a frame begins.
    pub(super) fn entry_of(&self, contract: &Compiled, is_creation: bool, input: &[u8]) -> usize {
        if is_creation {
            return self.creation;
        }
        let entry = |item: &Item| {
            self.entries
                .get(item.name())?
                .get(&item.parameters())
                .copied()
        };
        contract
            .abi
            .called(input)
            .and_then(entry)
            .unwrap_or(self.unknown)
    }

    /// Returns the steps of a unit, without those of its loops' iterations.
    pub(super) fn steps_of(&self, unit: usize) -> impl DoubleEndedIterator<Item = (usize, &Step)> {
        let all = (unit..self.steps[unit].end).map(|index| (index, &self.steps[index]));
        all.filter(move |(_, step)| step.unit == unit)
    }

    /// Returns whether a step is another one, or contains it.
    pub(super) fn contains(&self, outer: usize, inner: usize) -> bool {
        let around = std::iter::successors(Some(inner), |step| self.steps[*step].parent);
        around
            .take_while(|step| *step >= outer)
            .any(|step| step == outer)
    }

    /// Returns whether a modifier in the header before this step can end without its `_`.
    pub(super) fn can_skip(&self, skipped: usize) -> bool {
        let header = &self.steps[self.steps[skipped].unit..skipped];
        let invoked = header.iter().flat_map(|step| &step.calls);
        let mut units = invoked.flat_map(|target| &target.units);
        units.any(|unit| self.steps[*unit].kind == Kind::Modifier && self.can_avoid_body(*unit))
    }

    fn can_avoid_body(&self, modifier: usize) -> bool {
        let mut reached = vec![modifier];
        for (index, step) in self.steps_of(modifier) {
            if step.kind != Kind::Placeholder && reached.contains(&index) {
                reached.extend(&step.next);
            }
        }
        reached.contains(&RETURN)
    }
}
