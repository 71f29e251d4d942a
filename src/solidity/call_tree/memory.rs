//! Rebuilds a frame's memory, and reads the values to which words of the stack refer.

use super::Doubt;
use crate::{Value, values::decode_at};
use alloy::{
    dyn_abi::DynSolType,
    primitives::{Address, B256, I256, U256},
};
use praline_chain::evm::trace::effects::FrameEffects;
use std::{cell::Cell, iter::repeat_n, ops::Range};

const WORD: usize = 32;
/// The limits on the size of one compound value, and of all in a tree. `docs/limits.md` states
/// them.
const VALUE_BYTES_MAX: usize = 32 << 10;
pub(super) const TREE_BYTES_MAX: usize = 8 << 20;

/// Reads a word as an elementary type. As in Solidity, the bits outside of the type do not count.
pub(super) fn value_of(kind: &DynSolType, word: U256) -> Option<Value> {
    Some(match *kind {
        DynSolType::Bool => Value::Bool(!word.is_zero()),
        DynSolType::Address => Value::Address(Address::from_word(word.into())),
        DynSolType::FixedBytes(bytes) => Value::Bytes(B256::from(word)[..bytes].to_vec()),
        DynSolType::Uint(bits) => Value::Number((word << (256 - bits) >> (256 - bits)).to_string()),
        DynSolType::Int(bits) => Value::Number(
            I256::from_raw(word << (256 - bits))
                .asr(256 - bits)
                .to_string(),
        ),
        _ => return None,
    })
}

/// The memory and the calldata of a frame at one instruction.
pub(super) struct Memory<'a> {
    /// `None` once a write has not been recorded.
    bytes: Option<Vec<u8>>,
    calldata: &'a [u8],
    later_writes: &'a [(usize, Range<usize>)],
    later_bytes: &'a [u8],
    /// What is left of [`TREE_BYTES_MAX`].
    tree_room: &'a Cell<usize>,
}

impl<'a> Memory<'a> {
    pub(super) fn new(
        recorded: &'a FrameEffects,
        calldata: &'a [u8],
        tree_room: &'a Cell<usize>,
    ) -> Self {
        Self {
            bytes: Some(Vec::new()),
            calldata,
            later_writes: &recorded.memory_writes,
            later_bytes: &recorded.written_bytes,
            tree_room,
        }
    }

    /// Applies the write of the instruction that makes this many, if it has one.
    pub(super) fn execute(&mut self, instructions: usize) {
        let Some(((_, range), rest)) = self
            .later_writes
            .split_first()
            .filter(|(next, _)| next.0 == instructions)
        else {
            return;
        };
        self.later_writes = rest;
        match (&mut self.bytes, self.later_bytes.split_off(..range.len())) {
            (Some(bytes), Some(written)) => {
                bytes.resize(bytes.len().max(range.end), 0);
                bytes[range.clone()].copy_from_slice(written);
            }
            _ => self.bytes = None,
        }
    }

    /// Returns a part of the memory, which is zero where it was never written.
    pub(super) fn copy(&self, start: U256, length: usize) -> Option<Vec<u8>> {
        let written = self
            .bytes
            .as_ref()?
            .get(u32::try_from(start).ok()? as usize..)
            .unwrap_or_default();
        Some(
            written
                .iter()
                .copied()
                .chain(std::iter::repeat(0))
                .take(length)
                .collect(),
        )
    }

    pub(super) fn in_memory(&self, kind: &DynSolType, pointer: U256) -> Result<Value, Doubt> {
        self.bytes.as_ref().ok_or(Doubt::TooLate)?;
        self.within_limits(|room| self.read(kind, pointer, room))
    }

    /// Reads a value of the calldata. One of a dynamic length has that length on the stack.
    pub(super) fn in_calldata(
        &self,
        kind: &DynSolType,
        offset: U256,
        length: Option<U256>,
    ) -> Result<Value, Doubt> {
        self.within_limits(|room| {
            let data = self
                .calldata
                .get(offset.saturating_to::<usize>()..)
                .unwrap_or_default();
            decode_at(
                kind,
                data,
                length.map(|length| length.saturating_to()),
                room,
            )
        })
    }

    fn within_limits(
        &self,
        read: impl FnOnce(&mut usize) -> Option<Value>,
    ) -> Result<Value, Doubt> {
        let others = self
            .tree_room
            .get()
            .checked_sub(VALUE_BYTES_MAX)
            .ok_or(Doubt::TooLate)?;
        let mut room = VALUE_BYTES_MAX;
        let value = read(&mut room);
        self.tree_room.set(others + room);
        value.ok_or(Doubt::Unreadable)
    }

    /// In memory, each item or field takes one word, which is a pointer unless it is of a value
    /// type.
    fn read(&self, kind: &DynSolType, word: U256, room: &mut usize) -> Option<Value> {
        *room = room.checked_sub(WORD)?;
        let at = |index: usize| word.saturating_add(U256::from(index * WORD));
        let load = |index| Some(U256::from_be_slice(&self.copy(at(index), WORD)?));
        let length = || usize::try_from(load(0)?).ok();
        let mut list = |kinds: &mut dyn ExactSizeIterator<Item = &DynSolType>, first: usize| {
            let kinds = Some(kinds).filter(|kinds| kinds.len() <= *room / WORD)?;
            let items = kinds
                .zip(first..)
                .map(|(kind, index)| self.read(kind, load(index)?, room));
            items.collect::<Option<_>>().map(Value::List)
        };
        match kind {
            DynSolType::Array(item) => list(&mut repeat_n(&**item, length()?), 1),
            DynSolType::FixedArray(item, count) => list(&mut repeat_n(&**item, *count), 0),
            DynSolType::Tuple(fields) | DynSolType::CustomStruct { tuple: fields, .. } => {
                list(&mut fields.iter(), 0)
            }
            DynSolType::Bytes | DynSolType::String => {
                let bytes = self.copy(at(1), length().filter(|length| length <= room)?)?;
                decode_at(kind, &bytes, Some(bytes.len()), room)
            }
            _ => value_of(kind, word),
        }
    }
}
