//! Generates the code of a mocked address, and reads the mocks back from it.
//!
//! | part | content |
//! | --- | --- |
//! | header | `PUSH32` of [`MAGIC`], the [`Original`], the table's offset and the mocked address; `POP` |
//! | search | for each length of a prefix, longest first: the hash of so much call data against those of the prefixes |
//! | fallback | the mock with the empty prefix, or `DELEGATECALL` of the holder, or `STOP` for an address without code |
//! | responses | for each mock, `CODECOPY` from the table, and `RETURN` or `REVERT` |
//! | table | for each mock: whether it reverts, two lengths, the prefix and the output |
//!
//! *Invariants.* The bytes are a format: members compute them when they apply an entry, and dumps have them. The code
//! uses no storage and not its own address, so it also works under `DELEGATECALL`. It runs from Byzantium on.

use super::{Mock, holder};
use alloy::primitives::{Address, Bytes, keccak256};
use revm::bytecode::opcode::{
    CALLDATACOPY, CALLDATASIZE, CODECOPY, DELEGATECALL, DUP1, DUP2, DUP3, EQ, GAS, ISZERO, JUMP,
    JUMPDEST, JUMPI, KECCAK256, LT, POP, PUSH1, PUSH4, PUSH20, PUSH32, RETURN, RETURNDATACOPY,
    RETURNDATASIZE, REVERT, STOP,
};
use std::cmp::Reverse;

/// The first bytes of a dispatcher: `PUSH32`, and a text with the format's number.
const MAGIC: &[u8; 8] = b"\x7fmocks 1";

/// What an address was before its first mock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Original {
    /// It had no code.
    Empty = 0,
    /// It had a delegation of EIP-7702.
    Delegation = 1,
    /// It had other code.
    Contract = 2,
}

/// The beginning of a dispatcher.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Header {
    pub(crate) original: Original,
    /// The address that was mocked. `anvil_setCode` may have copied the code to another one.
    pub(super) address: Address,
    table: usize,
}

impl Header {
    /// Reads the header of a code, if it is a dispatcher.
    pub(crate) fn of(code: &[u8]) -> Option<Self> {
        let (original, rest) = code.strip_prefix(MAGIC)?.split_first()?;
        let (table, rest) = split_number(rest)?;
        let originals = [Original::Empty, Original::Delegation, Original::Contract];
        Some(Self {
            original: *originals.get(usize::from(*original))?,
            address: Address::from(*rest.first_chunk::<20>()?),
            table,
        })
    }
}

/// The mocks of an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Dispatcher {
    address: Address,
    pub(super) original: Original,
    /// The longest prefix first, so that the code does not depend on the order of the calls.
    mocks: Vec<Mock>,
}

impl Dispatcher {
    pub(super) fn new(address: Address, original: Original) -> Self {
        Self {
            address,
            original,
            mocks: Vec::new(),
        }
    }

    /// Reads the code at an address, if it is that address's dispatcher.
    pub(super) fn parse(address: Address, code: &[u8]) -> Option<Self> {
        let header = Header::of(code).filter(|header| header.address == address)?;
        let mut dispatcher = Self::new(address, header.original);
        let mut table = code.get(header.table..)?;
        while let Some((reverts, rest)) = table.split_first() {
            let (prefix_bytes, rest) = split_number(rest)?;
            let (output_bytes, rest) = split_number(rest)?;
            let (prefix, rest) = rest.split_at_checked(prefix_bytes)?;
            let (output, rest) = rest.split_at_checked(output_bytes)?;
            dispatcher.mocks.push(Mock {
                prefix: Bytes::copy_from_slice(prefix),
                output: Bytes::copy_from_slice(output),
                reverts: *reverts != 0,
            });
            table = rest;
        }
        Some(dispatcher)
    }

    pub(super) fn mocks(&self) -> &[Mock] {
        &self.mocks
    }

    /// Adds a mock, or replaces the one with the same prefix.
    pub(super) fn insert(&mut self, mock: Mock) {
        let order = (Reverse(mock.prefix.len()), &mock.prefix);
        let is_before = |other: &Mock| (Reverse(other.prefix.len()), &other.prefix) < order;
        let index = self.mocks.partition_point(is_before);
        match self.mocks.get_mut(index) {
            Some(other) if other.prefix == mock.prefix => *other = mock,
            _ => self.mocks.insert(index, mock),
        }
    }

    pub(super) fn code(&self) -> Bytes {
        let mut code = Assembler(MAGIC.to_vec());
        code.put(&[self.original as u8]);
        let table = code.blank();
        code.put(self.address.as_slice());
        code.put(&[POP]);
        let mut responses = self.write_search(&mut code);
        if self.mocks.last().is_some_and(|mock| mock.prefix.is_empty()) {
            responses.push(code.jump(JUMP));
        } else if self.original == Original::Empty {
            code.put(&[STOP]);
        } else {
            code.delegate_to(holder(self.address));
        }
        let write = |(mock, response): (&Mock, Blank)| {
            code.land(response);
            code.push(mock.output.len());
            code.put(&[DUP1, PUSH4]);
            let output = code.blank();
            let end = if mock.reverts { REVERT } else { RETURN };
            code.put(&[PUSH1, 0, CODECOPY, PUSH1, 0, end]);
            output
        };
        let outputs: Vec<Blank> = self.mocks.iter().zip(responses).map(write).collect();
        code.fill(table);
        for (mock, output) in self.mocks.iter().zip(outputs) {
            code.put(&[u8::from(mock.reverts)]);
            code.put(&number(mock.prefix.len()));
            code.put(&number(mock.output.len()));
            code.put(&mock.prefix);
            code.fill(output);
            code.put(&mock.output);
        }
        code.0.into()
    }

    /// Writes the search, and returns the jump to the response of each mock with a prefix.
    fn write_search(&self, code: &mut Assembler) -> Vec<Blank> {
        // A transfer has only 2,300 gas, however many mocks there are.
        code.put(&[CALLDATASIZE, ISZERO]);
        let fallback = code.jump(JUMPI);
        let mut responses = Vec::new();
        let is_as_long = |one: &Mock, other: &Mock| one.prefix.len() == other.prefix.len();
        for group in self.mocks.chunk_by(is_as_long) {
            let length = group[0].prefix.len();
            if length == 0 {
                continue;
            }
            // `CALLDATACOPY` would fill shorter call data with zeros.
            code.push(length);
            code.put(&[CALLDATASIZE, LT]);
            let shorter = code.jump(JUMPI);
            code.push(length);
            code.put(&[DUP1, PUSH1, 0, DUP1, CALLDATACOPY, PUSH1, 0, KECCAK256]);
            for mock in group {
                code.put(&[DUP1, PUSH32]);
                code.put(keccak256(&mock.prefix).as_slice());
                code.put(&[EQ]);
                responses.push(code.jump(JUMPI));
            }
            code.put(&[POP]);
            code.land(shorter);
        }
        code.land(fallback);
        responses
    }
}

/// Encodes a length or an offset. An entry of the log is far shorter than the largest one.
fn number(value: usize) -> [u8; 4] {
    u32::try_from(value).unwrap_or(u32::MAX).to_be_bytes()
}

fn split_number(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let (number, rest) = bytes.split_first_chunk::<4>()?;
    Some((usize::try_from(u32::from_be_bytes(*number)).ok()?, rest))
}

/// The place of an offset that is not known yet.
#[derive(Clone, Copy)]
struct Blank(usize);

struct Assembler(Vec<u8>);

impl Assembler {
    fn put(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn push(&mut self, value: usize) {
        self.put(&[PUSH4]);
        self.put(&number(value));
    }

    fn blank(&mut self) -> Blank {
        let blank = Blank(self.0.len());
        self.put(&number(0));
        blank
    }

    /// Writes the offset of the next byte into a blank.
    fn fill(&mut self, Blank(start): Blank) {
        let offset = number(self.0.len());
        self.0[start..start + offset.len()].copy_from_slice(&offset);
    }

    /// Writes `JUMP` or `JUMPI` to a later [`Self::land`].
    fn jump(&mut self, opcode: u8) -> Blank {
        self.put(&[PUSH4]);
        let target = self.blank();
        self.put(&[opcode]);
        target
    }

    fn land(&mut self, jump: Blank) {
        self.fill(jump);
        self.put(&[JUMPDEST]);
    }

    /// Passes the call to the code of another address, and ends as that does.
    fn delegate_to(&mut self, address: Address) {
        self.put(&[CALLDATASIZE, PUSH1, 0, DUP1, CALLDATACOPY]);
        self.put(&[PUSH1, 0, DUP1, CALLDATASIZE, DUP2, PUSH20]);
        self.put(address.as_slice());
        self.put(&[GAS, DELEGATECALL]);
        self.put(&[RETURNDATASIZE, PUSH1, 0, DUP1, RETURNDATACOPY]);
        self.put(&[RETURNDATASIZE, PUSH1, 0, DUP3]);
        let success = self.jump(JUMPI);
        self.put(&[REVERT]);
        self.land(success);
        self.put(&[RETURN]);
    }
}
