//! Finds the instructions of a code that show where in the source a run is.

use super::{
    File,
    flow::Kind,
    gates::Gate,
    program::Program,
    witness::{Code, Witnesses},
};
use crate::code_map::{Mapped, mapped};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{collections::HashMap, ops::RangeInclusive};

const POP: u8 = 0x50;
pub(super) const JUMP: u8 = 0x56;
pub(super) const JUMPI: u8 = 0x57;
pub(super) const JUMPDEST: u8 = 0x5b;
const PUSH0: u8 = 0x5f;
const DUP1: u8 = 0x80;
const SWAP16: u8 = 0x9f;
pub(super) const REVERT: u8 = 0xfd;
/// `CREATE`, `CALL`, `DELEGATECALL`, `CREATE2` and `STATICCALL`.
const CALLS: [u8; 5] = [0xf0, 0xf1, 0xf4, 0xf5, 0xfa];
/// The opcodes without operands whose result is the same throughout a frame, from `ADDRESS` to `BLOBBASEFEE`.
const CONSTANTS: [u8; 14] = [
    0x30, 0x32, 0x33, 0x34, 0x36, 0x3a, 0x41, 0x42, 0x43, 0x44, 0x45, 0x46, 0x48, 0x4a,
];

/// A kind of build.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Build {
    Plain,
    Optimized,
    Ir,
}

impl Build {
    /// Reads the kind from the compiler's metadata.
    pub(super) fn of_metadata(metadata: &str) -> Option<Self> {
        let metadata: Value = serde_json::from_str(metadata).ok()?;
        let settings = metadata.get("settings")?;
        let optimizer = &settings["optimizer"];
        let passes = ["deduplicate", "cse", "inliner"].map(|pass| &optimizer["details"][pass]);
        Some(if settings["viaIR"] == true {
            Self::Ir
        } else if optimizer["enabled"] == true || passes.contains(&&Value::Bool(true)) {
            Self::Optimized
        } else {
            Self::Plain
        })
    }

    /// Tells the kind from a code. Only the optimizer removes all jump targets that follow each other.
    pub(super) fn of_code(code: &[u8], map: &str, is_from_ir: bool) -> Self {
        let instructions = mapped(code, map).take(map.split(';').count());
        let opcodes: Vec<_> = instructions.map(|instruction| instruction.opcode).collect();
        match opcodes.windows(2).any(|pair| pair == [JUMPDEST; 2]) {
            _ if is_from_ir => Self::Ir,
            true => Self::Plain,
            false => Self::Optimized,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Plain => "without the optimizer",
            Self::Optimized => "with the optimizer",
            Self::Ir => "with viaIR",
        }
    }

    /// Returns whether the span of an instruction can be believed. The optimizers move and merge those that only
    /// arrange the stack; the IR pipeline also repeats constants where they are used, and shares the ends of reverts.
    pub(super) fn believes(self, opcode: u8) -> bool {
        match self {
            Self::Plain => opcode != JUMPDEST,
            Self::Optimized => !matches!(opcode, JUMPDEST | POP | DUP1..=SWAP16),
            Self::Ir => {
                !matches!(opcode, JUMPDEST | POP | PUSH0..=SWAP16 | REVERT)
                    && !CONSTANTS.contains(&opcode)
            }
        }
    }
}

/// What an instruction shows.
#[derive(Clone, Copy, Debug)]
pub(super) enum Sign {
    /// A step runs.
    Step {
        step: usize,
        /// The same for all instructions with one span and one opcode, as in the copies of an inlined function.
        shape: usize,
        /// Whether its span is that of a whole `require` or `assert`, not that of an argument.
        is_check: bool,
        /// For a conditional jump that leads to the step, whether it does so by being taken.
        if_taken: Option<bool>,
    },
    /// A function begins here, if a call has jumped here.
    Entry(usize),
    /// It is the external call of a `try`.
    Attempt(usize),
    /// It jumps into a function.
    Call,
    /// It jumps out of a function.
    Return,
    /// It pushes a jump target for later, such as the address to which a function returns.
    Keep(u32),
    /// It pushes a jump target for the step `from`. If the step `to` there cannot follow, the optimizer has merged blocks.
    Push { target: u32, from: usize, to: usize },
}

/// The signs of a code.
#[derive(Debug)]
pub(super) struct Marks {
    pub(super) build: Build,
    /// By program counter, in order.
    signs: Vec<(u32, Sign)>,
    /// For each step, whether any instruction shows it.
    pub(super) is_marked: Vec<bool>,
    pub(super) witnesses: Witnesses,
    /// The blocks that revert for several statements, and have the spans of just one; in order.
    pub(super) shared_reverts: Vec<u32>,
}

/// An instruction with the innermost step around its span.
pub(super) struct Placed {
    pub(super) instruction: Mapped,
    pub(super) step: Option<usize>,
    /// Whether the span is the whole step, perhaps without its semicolon.
    pub(super) is_whole: bool,
}

impl Placed {
    fn is_push(&self) -> bool {
        self.instruction.pushed.is_some()
    }

    /// Returns its step, unless that is a whole function.
    fn inner_step(&self, program: &Program) -> Option<usize> {
        (self.step)
            .filter(|step| !matches!(program.steps[*step].kind, Kind::Function | Kind::Modifier))
    }

    /// Returns the function that may begin with it.
    pub(super) fn entry(&self, program: &Program) -> Option<usize> {
        let is_entry = self.instruction.opcode == JUMPDEST
            && self.is_whole
            && self.inner_step(program).is_none();
        self.step.filter(|_| is_entry)
    }
}

impl Marks {
    pub(super) fn new(
        (code, map): (&[u8], &str),
        is_creation: bool,
        build: Build,
        files: &[File],
        program: &Program,
    ) -> Self {
        let numbered = files.iter().zip(&program.offsets);
        let numbered: HashMap<_, _> = numbered
            .filter_map(|pair| Some((pair.0.id?, pair)))
            .collect();
        let place = |instruction: Mapped| {
            let found = instruction.span.as_ref().and_then(|(id, bytes)| {
                let (file, offset) = numbered.get(id)?;
                let flow = file.source.flow();
                let node = flow.node_at(bytes)?;
                let whole = &flow.nodes[node].bytes;
                let rest = file.source.text.get(bytes.end..whole.end);
                let is_end = rest.is_some_and(|rest| matches!(rest.trim_start(), "" | ";"));
                Some((*offset + node, bytes.start == whole.start && is_end))
            });
            Placed {
                instruction,
                step: found.map(|(step, _)| step),
                is_whole: found.is_some_and(|(_, is_whole)| is_whole),
            }
        };
        let placed: Vec<_> = mapped(code, map).map(place).collect();
        let code = Code {
            all: &placed,
            program,
            build,
        };
        let gates = code.gates();
        let mut marks = Self {
            witnesses: Witnesses::new(&code, &gates, is_creation),
            build,
            shared_reverts: code.shared_reverts(),
            signs: Vec::new(),
            is_marked: vec![false; program.steps.len()],
        };
        marks.read(&code, &gates);
        marks
    }

    fn read(&mut self, code: &Code<'_>, gates: &[Gate]) {
        let Code { all, program, .. } = *code;
        let mut gates = gates.iter().peekable();
        let mut shapes = HashMap::new();
        // The last sign of a step since the last place where a jump can begin or end.
        let mut last = None;
        for (index, placed) in all.iter().enumerate() {
            let Mapped { pc, opcode, .. } = placed.instruction;
            let next = all.get(index + 1).map(|next| next.instruction.opcode);
            if let Some(unit) = placed.entry(program) {
                self.signs.push((pc, Sign::Entry(unit)));
            }
            let mut show = |step: usize, is_check, if_taken| {
                let count = shapes.len();
                let shape = *shapes
                    .entry((&placed.instruction.span, opcode, step))
                    .or_insert(count);
                self.signs.push((
                    pc,
                    Sign::Step {
                        step,
                        shape,
                        is_check,
                        if_taken,
                    },
                ));
                self.is_marked[step] = true;
            };
            let is_believed =
                code.build.believes(opcode) && !(placed.is_push() && next == Some(JUMPI));
            if let Some(step) = placed.inner_step(program).filter(|_| is_believed) {
                let is_check = placed.is_whole && program.steps[step].kind == Kind::Check;
                if last.replace((step, is_check)) != Some((step, is_check)) {
                    show(step, is_check, None);
                }
            }
            while let Some(gate) = gates.next_if(|gate| gate.index == index) {
                // The end of the frame tells the side of a check.
                let fork = program.steps[gate.step].parent;
                if fork.is_some_and(|fork| program.steps[fork].kind != Kind::Check) {
                    show(gate.step, false, Some(gate.is_taken));
                }
            }
            let attempt = placed
                .step
                .filter(|step| CALLS.contains(&opcode) && !program.steps[*step].clauses.is_empty());
            self.signs
                .extend(attempt.map(|step| (pc, Sign::Attempt(step))));
            self.read_jumps(code, index, next);
            if matches!(opcode, JUMP | JUMPI | JUMPDEST) {
                last = None;
            }
        }
    }

    /// Adds the signs of an instruction that jumps, or pushes a jump's target.
    fn read_jumps(&mut self, code: &Code<'_>, index: usize, next: Option<u8>) {
        let placed = &code.all[index];
        let Mapped {
            pc, opcode, jump, ..
        } = placed.instruction;
        match (opcode, jump) {
            (JUMP, b'i') => self.signs.push((pc, Sign::Call)),
            (JUMP, b'o') => self.signs.push((pc, Sign::Return)),
            _ => {}
        }
        let Some(to) = code.pushed_by(index).map(|index| &code.all[index]) else {
            return;
        };
        let target = to.instruction.pc;
        if !matches!(next, Some(JUMP | JUMPI)) {
            self.signs.push((pc, Sign::Keep(target)));
        }
        if self.build == Build::Optimized
            && let (Some(from), Some(to)) = (placed.step, to.inner_step(code.program))
        {
            self.signs.push((pc, Sign::Push { target, from, to }));
        }
    }

    /// Returns the signs in a stretch of code, each with its index and its program counter.
    pub(super) fn within(
        &self,
        pcs: &RangeInclusive<u32>,
    ) -> impl Iterator<Item = (usize, u32, Sign)> {
        let first = self.signs.partition_point(|(pc, _)| pc < pcs.start());
        let signs = (first..).zip(&self.signs[first..]);
        let signs = signs.map(|(index, (pc, sign))| (index, *pc, *sign));
        let signs = signs.take_while(|(_, pc, _)| pc <= pcs.end());
        signs.filter(|(_, pc, sign)| match sign {
            Sign::Step {
                if_taken: Some(is_taken),
                ..
            } => *is_taken == (pc == pcs.end()),
            _ => true,
        })
    }
}
