//! Rebuilds a frame's stack from its code and the words that it has computed.

use alloy::primitives::U256;
use praline_chain::evm::trace::{costs::Step, effects::computes};
use std::slice;

const PUSH0: u8 = 0x5f;
const PUSH32: u8 = 0x7f;
const DUP1: u8 = 0x80;
const DUP16: u8 = 0x8f;
pub(super) const SWAP1: u8 = 0x90;
pub(super) const SWAP16: u8 = 0x9f;
/// `DUPN`, `SWAPN` and `EXCHANGE` of EIP-8024.
const DEEP_ACCESS: std::ops::RangeInclusive<u8> = 0xe6..=0xe8;

/// A word on the stack.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Word {
    /// `None` if it was not recorded.
    pub(super) value: Option<U256>,
    /// The number of the `PUSH` that it comes from. It tells a return address from an equal number.
    pub(super) push: Option<usize>,
    /// The program counter of that `PUSH`.
    pub(super) pushed_at: Option<u32>,
}

pub(super) struct Stack<'a> {
    pub(super) words: Vec<Word>,
    code: &'a [u8],
    computed: slice::Iter<'a, U256>,
    pub(super) pushes: usize,
}

impl<'a> Stack<'a> {
    pub(super) fn new(code: &'a [u8], computed: &'a [U256]) -> Self {
        Self {
            words: Vec::new(),
            code,
            computed: computed.iter(),
            pushes: 0,
        }
    }

    pub(super) fn execute(&mut self, step: &Step) {
        let (words, opcode) = (&mut self.words, step.opcode);
        let height = words.len();
        match opcode {
            PUSH0..=PUSH32 => {
                let start = step.position.pc as usize + 1;
                let data = self.code.get(start..start + usize::from(opcode - PUSH0));
                self.pushes += 1;
                words.push(Word {
                    value: data.map(U256::from_be_slice),
                    push: Some(self.pushes),
                    pushed_at: Some(step.position.pc),
                });
            }
            DUP1..=DUP16 => words.extend(
                height
                    .checked_sub(usize::from(opcode - DUP1) + 1)
                    .map(|index| words[index]),
            ),
            SWAP1..=SWAP16 => {
                if let Some(index) = height.checked_sub(usize::from(opcode - SWAP1) + 2) {
                    words.swap(index, height - 1);
                }
            }
            _ => {
                words.resize(
                    height.saturating_add_signed(step.growth.into()),
                    Word::default(),
                );
                if DEEP_ACCESS.contains(&opcode) {
                    // Their operands are not followed, so any word may have moved.
                    words.fill(Word::default());
                }
                if computes(opcode)
                    && let Some(top) = words.last_mut()
                {
                    *top = Word {
                        value: self.computed.next().copied(),
                        ..Word::default()
                    };
                }
            }
        }
    }
}
