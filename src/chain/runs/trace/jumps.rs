//! Records the jumps of one frame. With its code they give all instructions that it executed.

use revm::{
    bytecode::opcode::OPCODE_INFO,
    interpreter::{Gas, Interpreter, interpreter_types::Jumps as _},
};
use std::{mem, ops::RangeInclusive};

/// A jump that was taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Jump {
    /// The program counter of the jump.
    pub from: u32,
    /// The program counter of its target.
    pub to: u32,
    /// The gas that the frame had used after the jump. It falls where state gas is given back.
    pub gas: u64,
}

/// A moment of a frame's execution.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The number of jumps before it.
    pub jumps: usize,
    /// The program counter.
    pub pc: u32,
}

/// The way of a running frame so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Way {
    pub(super) jumps: Vec<Jump>,
    /// The gas at the frame's start, if it has code.
    pub(super) gas: Option<u64>,
    pc: u32,
    /// The program counter that follows unless the last instruction jumps.
    next_pc: u32,
}

impl Way {
    pub(super) fn begin(&mut self, interpreter: &Interpreter) {
        self.gas = Some(available(&interpreter.gas));
    }

    /// Follows the frame to its next instruction, and returns the bytes that this has added.
    pub(super) fn step(&mut self, interpreter: &Interpreter) -> usize {
        let to = interpreter.bytecode.pc() as u32;
        let from = mem::replace(&mut self.pc, to);
        let info = OPCODE_INFO[usize::from(interpreter.bytecode.opcode())];
        let next_pc = to + 1 + info.map_or(0, |info| u32::from(info.immediate_size()));
        if mem::replace(&mut self.next_pc, next_pc) == to {
            return 0;
        }
        let at_start = self.gas.unwrap_or_default();
        let gas = at_start.saturating_sub(available(&interpreter.gas));
        self.jumps.push(Jump { from, to, gas });
        size_of::<Jump>()
    }

    /// Returns the last instruction.
    pub(super) fn position(&self) -> Position {
        Position {
            jumps: self.jumps.len(),
            pc: self.pc,
        }
    }
}

/// Returns the stretches of code that ran without a jump, in order. Each but the last ends with a jump.
pub(super) fn stretches(
    jumps: &[Jump],
    last_pc: u32,
) -> impl DoubleEndedIterator<Item = RangeInclusive<u32>> {
    (0..=jumps.len()).map(move |index| {
        let first = index.checked_sub(1).map_or(0, |before| jumps[before].to);
        first..=jumps.get(index).map_or(last_pc, |jump| jump.from)
    })
}

/// Returns the gas that a frame can still use.
pub(super) fn available(gas: &Gas) -> u64 {
    gas.remaining().saturating_add(gas.reservoir())
}
