//! Names the entry of a mapping without a layout, by the hashes that have led to its slot.

use super::{Preimages, Type};
use alloy::primitives::{B256, U256};
use std::sync::LazyLock;

/// The limit on the nesting of mappings.
const DEPTH_MAX: usize = 8;
/// A slot is a member of an entry if it is less than this far behind it.
const MEMBERS_MAX: u64 = 256;
/// Slots below this are those of declared variables.
const DECLARED_MAX: u64 = 10_000;

static NUMBER: LazyLock<Type> = LazyLock::new(|| Type::sized("uint256", 32));
static ADDRESS: LazyLock<Type> = LazyLock::new(|| Type::sized("address", 20));
static WORD: LazyLock<Type> = LazyLock::new(|| Type::sized("bytes32", 32));

/// An entry of a mapping, or a later slot of that entry.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) mapping: U256,
    pub(super) key: U256,
    pub(super) offset: u64,
}

impl Entry {
    /// Returns the type in which the key is easiest to recognize, as its own is unknown.
    pub(super) fn key_type(&self) -> &'static Type {
        match self.key.bit_len() {
            ..=128 => &NUMBER,
            129..=160 => &ADDRESS,
            _ => &WORD,
        }
    }
}

/// Returns the entries that lead to a slot of a code, the outermost first.
pub(super) fn entries(slot: U256, code: &[u8], preimages: &Preimages) -> Vec<Entry> {
    // Solidity hashes the key before the slot, and Vyper behind it. Only Solidity begins with
    // `PUSH1 0x40`, the place of its memory pointer.
    let is_solidity = code.windows(2).take(32).any(|bytes| bytes == [0x60, 0x40]);
    let entry_at = |slot: U256| {
        let (hash, input) = preimages.range(..=B256::from(slot)).next_back()?;
        let offset = u64::try_from(slot - U256::from_be_bytes(hash.0)).ok()?;
        let (&[first, second], []) = input.as_chunks::<32>() else {
            return None;
        };
        let (key, mapping) = if is_solidity {
            (first, second)
        } else {
            (second, first)
        };
        (offset < MEMBERS_MAX).then(|| Entry {
            mapping: U256::from_be_bytes(mapping),
            key: U256::from_be_bytes(key),
            offset,
        })
    };

    let outwards = std::iter::successors(entry_at(slot), |entry| entry_at(entry.mapping));
    let mut entries: Vec<_> = outwards.take(DEPTH_MAX).collect();
    entries.reverse();
    let is_declared = |entry: &Entry| entry.mapping < U256::from(DECLARED_MAX);
    if !is_solidity && !entries.first().is_some_and(is_declared) {
        entries.clear();
    }
    entries
}
