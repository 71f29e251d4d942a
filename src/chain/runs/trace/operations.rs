//! Records what a frame computes, and which earlier results each instruction takes. A reader can
//! then follow the condition of a failed check back to the values that decided it.
//!
//! *Invariant.* An operation refers only to earlier ones, so a long run can forget its middle.

use alloy::primitives::{Address, B256, Bytes, U256, map::B256Map};
use revm::{
    bytecode::opcode::{self as op, OPCODE_INFO},
    interpreter::{Interpreter, interpreter_types::Jumps as _},
    state::EvmState,
};
use std::collections::VecDeque;

pub use revm::bytecode::opcode;

/// The opcodes of a word whose origin was forgotten, and of the place where operations are missing.
/// The EVM uses neither number.
pub const FORGOTTEN: u8 = 0x0c;
#[allow(missing_docs)]
pub const GAP: u8 = 0x0d;

/// The operations that the outermost frame keeps. Deeper frames keep fewer, which bounds their sum.
const OPERATIONS_MAX: usize = 1 << 17;
/// A frame keeps its last calls, if their data is small.
const CALLS_MAX: usize = 64;
const CALL_BYTES_MAX: usize = 8 << 10;
/// The limits on the hashed inputs of a frame, and on the size of each.
const PREIMAGES_MAX: usize = 10_000;
const PREIMAGE_BYTES_MAX: usize = 320;

/// An instruction that does more than arrange the stack. `PUSH0` stands for any constant operand.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct Operation {
    pub opcode: u8,
    pub pc: u32,
    /// The indexes of the operations that made its operands, from the top of the stack down. An
    /// instruction with more than three has its last three. A second operand of `SLOAD` is the
    /// slot's value before the transaction.
    pub operands: [u32; 3],
    pub result: U256,
}

/// A call that a frame has made.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct InnerCall {
    /// The index of its operation.
    pub operation: usize,
    pub to: Address,
    pub input: Bytes,
    pub output: Bytes,
}

/// The origin of a word on the stack. Most constants are jump targets, which need no operation.
#[derive(Clone, Copy, Debug)]
enum Word {
    PushedAt(u32),
    ResultOf(u32),
    Forgotten,
}

/// The operations of one frame.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    /// All that are kept, in order.
    pub list: Vec<Operation>,
    /// The last calls, in order.
    pub calls: VecDeque<InnerCall>,
    /// The short inputs of `KECCAK256`, which lead from a slot to its variable.
    pub preimages: B256Map<Vec<u8>>,
    /// The account whose storage the frame uses.
    pub account: Address,
    stack: Vec<Word>,
    awaits_result: bool,
    limit: usize,
}

impl Operations {
    pub(super) fn new(account: Address, depth: usize) -> Self {
        Self {
            account,
            limit: OPERATIONS_MAX / depth.max(1),
            ..Self::default()
        }
    }

    /// Returns an upper estimate of their memory.
    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.list[..])
            + self.preimages.len() * PREIMAGE_BYTES_MAX
            + self.calls.len() * CALL_BYTES_MAX
    }

    /// Returns the value of an operation's operand.
    pub fn operand(&self, operation: &Operation, index: usize) -> U256 {
        let made = self.list.get(operation.operands[index] as usize);
        made.map_or(U256::ZERO, |made| made.result)
    }

    /// Follows the frame to its next instruction.
    #[inline]
    pub(super) fn step(&mut self, interpreter: &Interpreter, state: &EvmState) {
        if self.awaits_result {
            self.complete(interpreter, state);
        }
        let (opcode, pc) = (
            interpreter.bytecode.opcode(),
            interpreter.bytecode.pc() as u32,
        );
        let height = self.stack.len();
        match opcode {
            op::PUSH0..=op::PUSH32 => self.stack.push(Word::PushedAt(pc)),
            op::DUP1..=op::DUP16 => {
                if let Some(index) = height.checked_sub(usize::from(opcode - op::DUP1) + 1) {
                    self.stack.push(self.stack[index]);
                }
            }
            op::SWAP1..=op::SWAP16 => {
                if let Some(index) = height.checked_sub(usize::from(opcode - op::SWAP1) + 2) {
                    self.stack.swap(index, height - 1);
                }
            }
            op::POP | op::JUMP => self.stack.truncate(height.saturating_sub(1)),
            op::JUMPDEST => {}
            // Their operands are not followed, so any word may have moved.
            op::DUPN | op::SWAPN | op::EXCHANGE => {
                self.stack = vec![Word::Forgotten; height + usize::from(opcode == op::DUPN)];
            }
            _ => self.begin(opcode, pc, interpreter.stack.data()),
        }
    }

    fn begin(&mut self, opcode: u8, pc: u32, values: &[U256]) {
        let Some(info) = OPCODE_INFO[usize::from(opcode)] else {
            return;
        };
        let rest = values.len().checked_sub(info.inputs().into());
        let Some(rest) = rest.filter(|_| values.len() == self.stack.len()) else {
            return;
        };
        if self.list.len() >= self.limit {
            self.forget_middle();
        }
        let mut operands = [u32::MAX; 3];
        for (operand, place) in operands
            .iter_mut()
            .zip((rest..values.len().min(rest + 3)).rev())
        {
            *operand = match self.stack[place] {
                Word::ResultOf(index) => index,
                Word::PushedAt(pc) => self.add_word(op::PUSH0, pc, values[place]),
                Word::Forgotten => self.add_word(FORGOTTEN, pc, values[place]),
            };
        }
        if opcode == op::SLOAD {
            operands[1] = self.add_word(FORGOTTEN, pc, U256::ZERO);
        }
        self.stack.truncate(rest);
        self.awaits_result = info.outputs() > 0;
        if self.awaits_result {
            self.stack.push(Word::ResultOf(self.list.len() as u32));
        }
        self.list.push(Operation {
            opcode,
            pc,
            operands,
            result: U256::ZERO,
        });
    }

    #[inline]
    fn add_word(&mut self, opcode: u8, pc: u32, result: U256) -> u32 {
        self.list.push(Operation {
            opcode,
            pc,
            operands: [u32::MAX; 3],
            result,
        });
        self.list.len() as u32 - 1
    }

    /// Gives the last operation its result. That of a call is on the stack only at the next step.
    fn complete(&mut self, interpreter: &Interpreter, state: &EvmState) {
        self.awaits_result = false;
        let (Some(last), Some(result)) = (self.list.last_mut(), interpreter.stack.data().last())
        else {
            return;
        };
        last.result = *result;
        if matches!(last.opcode, op::SLOAD | op::KECCAK256) {
            let last = *last;
            self.add_inputs(&last, interpreter, state);
        }
    }

    /// Records what an operation has read outside of the stack.
    fn add_inputs(&mut self, last: &Operation, interpreter: &Interpreter, state: &EvmState) {
        let [first, second] = [0, 1].map(|index| self.operand(last, index));
        if last.opcode == op::SLOAD {
            let slot = state
                .get(&self.account)
                .and_then(|account| account.storage.get(&first));
            self.list[last.operands[1] as usize].result =
                slot.map_or(last.result, |slot| slot.original_value);
        } else if let length @ 1..=PREIMAGE_BYTES_MAX = second.saturating_to() {
            // The latest keys matter most.
            if self.preimages.len() == PREIMAGES_MAX {
                self.preimages.clear();
            }
            let input = || {
                interpreter
                    .memory
                    .slice_len(first.saturating_to(), length)
                    .to_vec()
            };
            self.preimages
                .entry(B256::from(last.result))
                .or_insert_with(input);
        }
    }

    /// Makes room. The first operations stay, because they have read the arguments.
    fn forget_middle(&mut self) {
        let kept = self.limit / 8;
        self.list.truncate(kept);
        self.calls.retain(|call| call.operation < kept);
        for word in &mut self.stack {
            if matches!(*word, Word::ResultOf(index) if index as usize >= kept) {
                *word = Word::Forgotten;
            }
        }
        self.add_word(GAP, 0, U256::ZERO);
    }

    /// Records the call that the last operation has made.
    pub(super) fn add_call(&mut self, to: Address, input: &Bytes, output: &Bytes) {
        if self.calls.len() == CALLS_MAX {
            self.calls.pop_front();
        }
        if input.len() + output.len() <= CALL_BYTES_MAX {
            self.calls.push_back(InnerCall {
                operation: self.list.len().saturating_sub(1),
                to,
                input: input.clone(),
                output: output.clone(),
            });
        }
    }
}
