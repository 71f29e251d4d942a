//! Follows code without running it, to see where the side of a jump that was not taken would lead.

use praline_chain::evm::trace::operations::opcode::{self as op, OPCODE_INFO};
use std::collections::{HashMap, HashSet};

/// The limits on the instructions that are followed up to the next decision, and on all ways.
const STRAIGHT_MAX: usize = 600;
const ALL_MAX: usize = 60_000;
/// The words below the start that a walk may use.
const UNKNOWN_WORDS: usize = 64;

/// A place in a code, with the targets of jumps that the way there has pushed.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Walk {
    pc: usize,
    stack: Vec<Word>,
    /// The place of the initial word that the last `MSTORE` has written, if it was one.
    stored: Option<usize>,
}

/// What a walk knows of a word on the stack.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Word {
    Unknown,
    Target(u32),
    /// The word that was at this place when the walk began.
    Initial(usize),
}

impl Word {
    fn target(self) -> Option<u32> {
        match self {
            Self::Target(target) => Some(target),
            Self::Unknown | Self::Initial(_) => None,
        }
    }

    fn initial(self) -> Option<usize> {
        match self {
            Self::Initial(place) => Some(place),
            Self::Unknown | Self::Target(_) => None,
        }
    }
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
    /// Where its caller has ended it.
    Asked,
}

impl Walk {
    fn new(pc: usize) -> Self {
        Self {
            pc,
            stack: vec![Word::Unknown; UNKNOWN_WORDS],
            stored: None,
        }
    }

    fn with_initial_words(pc: usize) -> Self {
        let stack = (0..UNKNOWN_WORDS).map(Word::Initial).collect();
        Self {
            stack,
            ..Self::new(pc)
        }
    }

    fn targets(&self) -> impl Iterator<Item = Option<u32>> {
        self.stack.iter().map(|word| word.target())
    }

    /// Counts the return addresses on the stack. A small number may equal a target by chance.
    fn open_calls(&self) -> usize {
        let targets = self.targets().flatten();
        targets
            .filter(|target| *target > u32::from(u8::MAX))
            .count()
    }

    fn passed(&self) -> Passed {
        Passed {
            pc: self.pc,
            calls: self.open_calls(),
        }
    }

    /// Goes on to the next decision, or up to the first instruction at which `goes_on` says no.
    fn advance(&mut self, code: &[u8], mut goes_on: impl FnMut(&Self) -> bool) -> Option<Stop> {
        for _ in 0..STRAIGHT_MAX {
            if !goes_on(self) {
                return Some(Stop::Asked);
            }
            let opcode = code.get(self.pc).copied().unwrap_or(op::STOP);
            let info = OPCODE_INFO[usize::from(opcode)]?;
            let height = self.stack.len();
            let lowest = height.checked_sub(info.inputs().into())?;
            let size = usize::from(info.immediate_size());
            let data = code
                .get(self.pc + 1..self.pc + 1 + size)
                .unwrap_or_default();
            self.pc += 1 + size;

            match opcode {
                op::PUSH1..=op::PUSH3 => {
                    let number = data.iter().fold(0, |all, byte| all << 8 | u32::from(*byte));
                    let is_target = code.get(number as usize) == Some(&op::JUMPDEST);
                    self.stack.push(if is_target {
                        Word::Target(number)
                    } else {
                        Word::Unknown
                    });
                }
                op::DUP1..=op::DUP16 => self.stack.push(self.stack[lowest]),
                op::SWAP1..=op::SWAP16 => self.stack.swap(lowest, height - 1),
                // A mask only cleans a value.
                op::AND => {
                    let initial = self.stack.drain(lowest..).find_map(Word::initial);
                    self.stack
                        .push(initial.map_or(Word::Unknown, Word::Initial));
                }
                op::MSTORE => self.stored = self.stack.drain(lowest..).next()?.initial(),
                op::JUMP => match self.stack.pop()?.target() {
                    Some(target) => self.pc = target as usize,
                    None => return Some(Stop::Return),
                },
                _ if opcode == op::JUMPI || info.is_terminating() => {
                    let top = self.stack.drain(lowest..).next_back();
                    return Some(Stop::At(opcode, top.and_then(Word::target)));
                }
                _ => {
                    self.stack.truncate(lowest);
                    self.stack
                        .resize(lowest + usize::from(info.outputs()), Word::Unknown);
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
    let stop = Walk::new(pc).advance(code, |_| true);
    matches!(stop, Some(Stop::At(opcode, _)) if is_failure(opcode))
}

/// Returns the instructions from a place up to the next decision, or to its function's return.
pub(super) fn straight_from(code: &[u8], pc: usize) -> Vec<Passed> {
    let mut passed = Vec::new();
    Walk::new(pc).advance(code, |walk| {
        passed.push(walk.passed());
        true
    });
    passed
}

/// Follows all ways until their function returns, or `goes_on` ends them. Returns whether any that
/// it has not ended succeeds, unless the ways are too many.
fn explore(code: &[u8], start: Walk, mut goes_on: impl FnMut(&Walk) -> bool) -> Option<bool> {
    let mut waiting = vec![start];
    let mut seen = HashSet::new();
    let mut steps = 0;
    let mut may_succeed = false;
    while let Some(mut walk) = waiting.pop() {
        if steps > ALL_MAX {
            return None;
        }
        if !seen.insert(walk.clone()) {
            continue;
        }

        let counting = |walk: &Walk| {
            steps += 1;
            goes_on(walk)
        };
        match walk.advance(code, counting)? {
            Stop::At(op::JUMPI, target) => {
                waiting.extend(target.map(|target| Walk {
                    pc: target as usize,
                    ..walk.clone()
                }));
                waiting.push(walk);
            }
            Stop::At(opcode, _) => may_succeed |= !is_failure(opcode),
            Stop::Return => may_succeed = true,
            Stop::Asked => {}
        }
    }
    Some(may_succeed)
}

/// Returns all instructions that can follow a place before its function returns. There is no
/// result if every way reverts, or if they are too many.
pub(super) fn reachable_from(code: &[u8], pc: usize) -> Option<Vec<Passed>> {
    let mut passed = Vec::new();
    let may_succeed = explore(code, Walk::new(pc), |walk| {
        passed.push(walk.passed());
        true
    });
    may_succeed?.then_some(passed)
}

/// Returns whether the other side of a jump can leave other values in the local variables than the
/// taken one, or can end the function with a result of its own.
pub(super) fn sides_differ(code: &[u8], [taken, other]: [usize; 2]) -> bool {
    let mut way = HashMap::<usize, Vec<Walk>>::new();
    let mut result = None;
    let result_of = |walk: &Walk| {
        if code.get(walk.pc) == Some(&op::RETURN) {
            walk.stored
        } else {
            None
        }
    };
    Walk::with_initial_words(taken).advance(code, |walk| {
        way.entry(walk.pc).or_default().push(walk.clone());
        result = result_of(walk);
        true
    });

    let mut has_changed = false;
    let ends_apart = explore(code, Walk::with_initial_words(other), |walk| {
        // Both sides may call one function, and then their return addresses differ.
        let mut visits = way.get(&walk.pc).into_iter().flatten();
        let joined = visits.find(|visit| visit.targets().eq(walk.targets()));
        has_changed |= joined.is_some_and(|visit| visit.stack != walk.stack);
        // The optimizer may give each side its own copy of the function's end.
        joined.is_none() && (result.is_none() || result_of(walk) != result)
    });
    has_changed || ends_apart == Some(true)
}
