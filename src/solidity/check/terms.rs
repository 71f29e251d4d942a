//! Follows a word back through the stack and the memory to the values from which it was computed.

use super::Site;
use alloy::primitives::U256;
use praline_chain::evm::trace::operations::{
    FORGOTTEN, GAP, Operation, Operations,
    opcode::{self as op},
};
use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    rc::Rc,
};

/// The limits on the terms of an explanation, and on their nesting. A sum over a long loop has
/// more.
const TERMS_MAX: usize = 1_000;
const DEPTH_MAX: usize = 48;

/// A word with its history.
pub(super) struct Term {
    /// The index of its operation.
    pub(super) index: usize,
    pub(super) value: U256,
    pub(super) kind: Kind,
    /// Whether only constants of the code have gone into it, as for the counter of a loop.
    pub(super) is_constant: bool,
    /// The bits of a stored word that it consists of.
    pub(super) bits: Option<Bits>,
}

pub(super) enum Kind {
    /// A constant, or a word of unknown origin.
    Plain,
    /// The word at an offset of the arguments.
    Argument(usize),
    /// The word at an offset of what the call with an index has returned.
    Returned(usize, usize),
    /// The result of an instruction that reads the state or the environment, or makes a call.
    Read(u8),
    Computed(u8, Vec<Rc<Term>>),
}

/// What is left of a stored word after shifts and masks.
#[derive(Clone, Copy)]
pub(super) struct Bits {
    /// The index of the `SLOAD`.
    pub(super) read: usize,
    /// The bits at their place in the slot.
    pub(super) mask: U256,
    /// How far they have moved to the left.
    shift: isize,
}

impl Term {
    pub(super) fn operation(&self) -> (u8, &[Rc<Self>]) {
        match &self.kind {
            Kind::Computed(opcode, operands) => (*opcode, operands),
            _ => (op::STOP, &[]),
        }
    }

    /// Returns the term that this one only converts or cleans, without changing its value.
    pub(super) fn uncleaned(&self) -> Option<&Rc<Self>> {
        let inner = match self.operation() {
            (op::AND, [mask, inner] | [inner, mask]) if mask.is_mask() => inner,
            (op::SIGNEXTEND, [_, inner]) => inner,
            (op::ADD, [zero, inner] | [inner, zero])
                if zero.is_constant && zero.value.is_zero() =>
            {
                inner
            }
            (op::SHR | op::SHL, [shift, inner]) if shift.is_constant && shift.value.is_zero() => {
                inner
            }
            (op::SHR, [_, outer]) if let (op::SHL, [_, inner]) = outer.operation() => inner,
            (op::ISZERO, [outer]) if let (op::ISZERO, [inner]) = outer.operation() => inner,
            _ => return None,
        };
        (inner.value == self.value).then_some(inner)
    }

    /// Returns this term and all that it only converts, the outermost first.
    pub(super) fn layers(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |term| term.uncleaned().map(AsRef::as_ref))
    }

    pub(super) fn bare(&self) -> &Self {
        self.layers().last().unwrap_or(self)
    }

    /// Returns the terms from which it was computed and that are not computed themselves, each
    /// once. Masks are left out.
    pub(super) fn inputs(&self) -> Vec<&Self> {
        let mut waiting = vec![self];
        let mut seen = HashSet::new();
        let mut inputs = Vec::new();
        while let Some(term) = waiting.pop() {
            match &term.kind {
                _ if !seen.insert(term.index) => {}
                Kind::Computed(op::AND, _) if let Some(inner) = term.uncleaned() => {
                    waiting.push(inner);
                }
                Kind::Computed(_, operands) => waiting.extend(operands.iter().map(AsRef::as_ref)),
                _ => inputs.push(term),
            }
        }
        inputs
    }

    /// Returns the bits of an operand on which some bits of this term depend. The optimizer takes a
    /// variable that was just written out of the slot's new word, to which its neighbours belong.
    pub(super) fn needed_of(&self, place: usize, needed: U256) -> U256 {
        let (opcode, [first, second]) = self.operation() else {
            return U256::MAX;
        };
        let other = if place == 0 { second } else { first };
        let (amount, power) = (
            usize::from(other.value.saturating_to::<u16>()),
            other.value.trailing_zeros(),
        );
        match (opcode, place) {
            (op::AND, _) if other.is_constant => needed & other.value,
            (op::OR | op::AND, _) => needed,
            (op::SHR, 1) => needed << amount,
            (op::SHL, 1) => needed >> amount,
            (op::SAR, 1) => U256::MAX << amount.min(255),
            (op::SIGNEXTEND, 1) => !(U256::MAX << (8 * amount + 8)),
            (op::DIV, 0) if other.value.is_power_of_two() => needed << power,
            (op::MUL, _) if other.is_constant && other.value.is_power_of_two() => needed >> power,
            _ => U256::MAX,
        }
    }

    /// Returns whether it is a constant that keeps whole bytes at one end of a word.
    pub(super) fn is_mask(&self) -> bool {
        let ones = self.value.count_ones();
        self.is_constant
            && ones > 0
            && ones.is_multiple_of(8)
            && ones == self.value.trailing_ones().max(self.value.leading_ones())
    }
}

/// Returns the stored bits that an operation passes on.
fn bits_after(opcode: u8, operands: &[Rc<Term>]) -> Option<Bits> {
    let [first, second] = operands else {
        return None;
    };
    let power = |term: &Term| {
        term.value
            .is_power_of_two()
            .then(|| term.value.trailing_zeros())
    };
    let amount = || usize::from(first.value.saturating_to::<u16>());
    let (stored, other) = match opcode {
        op::AND | op::MUL if first.bits.is_none() => (second, first),
        op::AND | op::MUL | op::DIV => (first, second),
        _ => (second, first),
    };
    // The shift for an item of a packed array depends on the index, so it need not be constant.
    let (kept, left, right) = match opcode {
        op::AND if other.is_constant => (other.value, 0, 0),
        op::SIGNEXTEND => (!(U256::MAX << (8 * amount() + 8)), 0, 0),
        op::SHR | op::SAR => (U256::MAX, 0, amount()),
        op::SHL => (U256::MAX, amount(), 0),
        op::DIV => (U256::MAX, 0, power(other)?),
        op::MUL if other.is_constant => (U256::MAX, power(other)?, 0),
        _ => return None,
    };
    let bits = stored.bits.filter(|_| (left + right).is_multiple_of(8))?;
    let shift = bits.shift + left.cast_signed() - right.cast_signed();
    let kept = if shift < 0 {
        kept << shift.unsigned_abs()
    } else {
        kept >> shift.unsigned_abs()
    };
    Some(Bits {
        mask: bits.mask & kept,
        shift,
        ..bits
    })
}

pub(super) fn is_call(opcode: u8) -> bool {
    matches!(
        opcode,
        op::CALL | op::CALLCODE | op::DELEGATECALL | op::STATICCALL
    )
}

/// Returns the last operation before an index that has written some of these bytes of memory, with
/// all that it has written.
pub(super) fn last_write(
    operations: &Operations,
    before: usize,
    bytes: &Range<usize>,
) -> Option<(usize, Range<usize>)> {
    let mut earlier = operations.list[..before].iter().enumerate().rev();
    earlier.find_map(|(index, operation)| {
        let operand = |place| {
            operations
                .operand(operation, place)
                .saturating_to::<usize>()
        };
        let (start, length) = match operation.opcode {
            op::MSTORE => (operand(0), 32),
            op::MSTORE8 => (operand(0), 1),
            op::CALLDATACOPY | op::CODECOPY | op::EXTCODECOPY | op::RETURNDATACOPY | op::MCOPY => {
                (operand(0), operand(2))
            }
            opcode if is_call(opcode) => (operand(1), operand(2)),
            GAP => (0, usize::MAX),
            _ => return None,
        };
        let end = start.saturating_add(length);
        (start.max(bytes.start) < end.min(bytes.end)).then_some((index, start..end))
    })
}

/// Builds the terms of a frame, each once.
pub(super) struct Terms<'a> {
    site: &'a Site<'a>,
    known: HashMap<usize, Rc<Term>>,
}

impl<'a> Terms<'a> {
    pub(super) fn new(site: &'a Site<'a>) -> Self {
        Self {
            site,
            known: HashMap::new(),
        }
    }

    /// Returns the condition of the `JUMPI` with an index, without its negations.
    pub(super) fn condition(&mut self, jump: usize) -> Rc<Term> {
        let mut term = self.term(self.site.operations.list[jump].operands[1] as usize, 0);
        while let (op::ISZERO, [inner]) = term.operation() {
            term = Rc::clone(inner);
        }
        term
    }

    /// Returns the word at an offset of what a frame that has succeeded has returned.
    pub(super) fn result(&mut self, offset: usize) -> Option<Rc<Term>> {
        let Site {
            operations, frame, ..
        } = self.site;
        let index = operations.list.len().checked_sub(1)?;
        let last = &operations.list[index];
        let word = frame.output.get(offset..)?.first_chunk::<32>()?;
        if last.opcode != op::RETURN {
            return None;
        }

        let mut term = Term {
            index,
            value: U256::from_be_bytes(*word),
            kind: Kind::Plain,
            is_constant: false,
            bits: None,
        };
        let start = operations.operand(last, 0).saturating_to::<usize>();
        Some(
            match self.in_memory(start.checked_add(offset)?, &mut term) {
                Some(stored) => self.term(stored, 0),
                None => Rc::new(term),
            },
        )
    }

    fn term(&mut self, index: usize, depth: usize) -> Rc<Term> {
        if let Some(known) = self.known.get(&index) {
            return Rc::clone(known);
        }
        let operation = &self.site.operations.list[index];
        let Operation {
            opcode,
            result: value,
            ..
        } = *operation;
        let offset = || self.site.operations.operand(operation, 0).saturating_to();
        let mut term = Term {
            index,
            value,
            kind: Kind::Plain,
            is_constant: false,
            bits: None,
        };
        match opcode {
            op::PUSH0 => term.is_constant = true,
            FORGOTTEN => {}
            op::ADD..=op::CLZ | op::MLOAD if depth > DEPTH_MAX || self.known.len() > TERMS_MAX => {
                return Rc::new(term);
            }
            op::ADD..=op::CLZ => {
                let operands = operation
                    .operands
                    .iter()
                    .take_while(|index| **index != u32::MAX);
                let operands: Vec<_> = operands
                    .map(|index| self.term(*index as usize, depth + 1))
                    .collect();
                term.is_constant = operands.iter().all(|operand| operand.is_constant);
                term.bits = bits_after(opcode, &operands);
                term.kind = Kind::Computed(opcode, operands);
            }
            op::CALLDATALOAD => self.in_input(offset(), &mut term),
            op::MLOAD => {
                if let Some(stored) = self.in_memory(offset(), &mut term) {
                    let stored = self.term(stored, depth + 1);
                    self.known.insert(index, Rc::clone(&stored));
                    return stored;
                }
            }
            _ => {
                term.kind = Kind::Read(opcode);
                term.bits = (opcode == op::SLOAD).then_some(Bits {
                    read: index,
                    mask: U256::MAX,
                    shift: 0,
                });
            }
        }
        Rc::clone(self.known.entry(index).or_insert(Rc::new(term)))
    }

    fn in_input(&self, offset: usize, term: &mut Term) {
        match offset.checked_sub(4) {
            // The compiler clears memory by copying from behind the input.
            _ if offset >= self.site.frame.input.len() => term.is_constant = true,
            Some(offset) => term.kind = Kind::Argument(offset),
            None => {}
        }
    }

    /// Returns the operation whose result was stored at an offset, or else describes the word
    /// there.
    fn in_memory(&self, mut offset: usize, term: &mut Term) -> Option<usize> {
        let (operations, mut before) = (self.site.operations, term.index);
        loop {
            let word = offset..offset.checked_add(32)?;
            let (index, written) = last_write(operations, before, &word)?;
            let inside = offset
                .checked_sub(written.start)
                .filter(|_| word.end <= written.end)?;
            let write = &operations.list[index];
            let source = operations
                .operand(write, 1)
                .saturating_to::<usize>()
                .saturating_add(inside);
            match write.opcode {
                op::MSTORE => return Some(write.operands[1] as usize),
                op::MCOPY => {
                    (offset, before) = (source, index);
                    continue;
                }
                op::CALLDATACOPY => self.in_input(source, term),
                op::CODECOPY if self.site.frame.address.is_some() => term.is_constant = true,
                op::CODECOPY => match source.checked_sub(self.site.contract?.creation_bytes()) {
                    Some(offset) => term.kind = Kind::Argument(offset),
                    None => term.is_constant = true,
                },
                op::RETURNDATACOPY => {
                    let call = operations.list[..index].iter().rposition(|earlier| {
                        is_call(earlier.opcode)
                            || matches!(earlier.opcode, op::CREATE | op::CREATE2 | GAP)
                    });
                    term.kind = Kind::Returned(call?, source);
                }
                opcode if is_call(opcode) => term.kind = Kind::Returned(index, inside),
                _ => {}
            }
            return None;
        }
    }
}
