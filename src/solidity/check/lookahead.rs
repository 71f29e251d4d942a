//! Follows code without running it, to see where the side of a jump that was not taken would lead.

use praline_chain::evm::trace::operations::opcode::{self as op, OPCODE_INFO};
use std::collections::HashSet;

/// The limits on the instructions that are followed up to the next decision, and on all ways.
const STRAIGHT_MAX: usize = 600;
const ALL_MAX: usize = 60_000;
/// The words below the start that a walk may use.
const UNKNOWN_WORDS: usize = 64;

/// A place in a code, with the targets of jumps that the way there has pushed.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Walk {
    pc: usize,
    stack: Vec<Option<u32>>,
}

/// An instruction on a way. The optimizer shares equal code among functions, so the number of calls
/// that have begun on the way tells the function's own instruction from that of a callee.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Passed {
    pub(super) pc: usize,
    calls: usize,
}

/// Why a walk has stopped.
enum Stop {
    /// At an instruction that ends the frame, or at a `JUMPI` with its target.
    At(u8, Option<u32>),
    /// At a jump to a target that was pushed before the start, so the function returns.
    Return,
}

impl Walk {
    fn new(pc: usize) -> Self {
        Self {
            pc,
            stack: vec![None; UNKNOWN_WORDS],
        }
    }

    /// Counts the return addresses on the stack. A small number may equal a target by chance.
    fn open_calls(&self) -> usize {
        let targets = self.stack.iter().flatten();
        targets
            .filter(|target| **target > u32::from(u8::MAX))
            .count()
    }

    /// Goes on to the next decision, and notes the instructions on the way.
    fn advance(&mut self, code: &[u8], passed: &mut Vec<Passed>) -> Option<Stop> {
        for _ in 0..STRAIGHT_MAX {
            let opcode = code.get(self.pc).copied().unwrap_or(op::STOP);
            let info = OPCODE_INFO[usize::from(opcode)]?;
            let height = self.stack.len();
            let lowest = height.checked_sub(info.inputs().into())?;
            let size = usize::from(info.immediate_size());
            let data = code
                .get(self.pc + 1..self.pc + 1 + size)
                .unwrap_or_default();
            passed.push(Passed {
                pc: self.pc,
                calls: self.open_calls(),
            });
            self.pc += 1 + size;

            match opcode {
                op::PUSH1..=op::PUSH3 => {
                    let number = data.iter().fold(0, |all, byte| all << 8 | u32::from(*byte));
                    let is_target = code.get(number as usize) == Some(&op::JUMPDEST);
                    self.stack.push(is_target.then_some(number));
                }
                op::DUP1..=op::DUP16 => self.stack.push(self.stack[lowest]),
                op::SWAP1..=op::SWAP16 => self.stack.swap(lowest, height - 1),
                op::JUMP => match self.stack.pop()? {
                    Some(target) => self.pc = target as usize,
                    None => return Some(Stop::Return),
                },
                _ if opcode == op::JUMPI || info.is_terminating() => {
                    let top = self.stack.drain(lowest..).next_back();
                    return Some(Stop::At(opcode, top.flatten()));
                }
                _ => {
                    self.stack.truncate(lowest);
                    self.stack
                        .resize(lowest + usize::from(info.outputs()), None);
                }
            }
        }
        None
    }
}

fn is_failure(opcode: u8) -> bool {
    matches!(opcode, op::REVERT | op::INVALID)
}

/// Returns whether the code from a place on reverts without another decision.
pub(super) fn fails_at_once(code: &[u8], pc: usize) -> bool {
    let stop = Walk::new(pc).advance(code, &mut Vec::new());
    matches!(stop, Some(Stop::At(opcode, _)) if is_failure(opcode))
}

/// Returns the instructions from a place up to the next decision, or to its function's return.
pub(super) fn straight_from(code: &[u8], pc: usize) -> Vec<Passed> {
    let mut passed = Vec::new();
    Walk::new(pc).advance(code, &mut passed);
    passed
}

/// Returns all instructions that can follow a place before its function returns. There is no
/// result if every way reverts, or if they are too many.
pub(super) fn reachable_from(code: &[u8], pc: usize) -> Option<Vec<Passed>> {
    let mut waiting = vec![Walk::new(pc)];
    let mut seen = HashSet::new();
    let mut passed = Vec::new();
    let mut may_succeed = false;
    while let Some(mut walk) = waiting.pop() {
        if passed.len() > ALL_MAX {
            return None;
        }
        if !seen.insert(walk.clone()) {
            continue;
        }

        match walk.advance(code, &mut passed)? {
            Stop::At(op::JUMPI, target) => {
                waiting.extend(target.map(|target| Walk {
                    pc: target as usize,
                    stack: walk.stack.clone(),
                }));
                waiting.push(walk);
            }
            Stop::At(opcode, _) => may_succeed |= !is_failure(opcode),
            Stop::Return => may_succeed = true,
        }
    }
    may_succeed.then_some(passed)
}
