//! Shortens the keys of the history that each block writes: that of the rings of EIP-2935 and EIP-4788.
//!
//! The beginnings of these keys divide all keys into five ranges. A stored key is the number of its range, followed by
//! what the range does not tell.
//!
//! *Invariant.* Stored keys have the order of the plain ones.

use crate::archive::Table;
use alloy::primitives::hex;
use std::borrow::Cow;

/// The addresses of the rings, ascending, each with the zeros before a slot's number. They are a part of the format.
const RINGS: [[u8; 50]; 2] = [
    hex!(
        "0000f90827f1c53a10cb7a02335b175320002935 000000000000000000000000000000000000000000000000000000000000"
    ),
    hex!(
        "000f3df6d732807ef1319fb7b8bb8522d0beac02 000000000000000000000000000000000000000000000000000000000000"
    ),
];

/// The form of the keys in a file, which it keeps for its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keys {
    Plain,
    Short,
}

impl Keys {
    fn shortens(self, table: Table) -> bool {
        self == Self::Short && table == Table::SlotHistory
    }

    /// Returns the bytes that the file has for a key.
    pub(super) fn pack(self, table: Table, key: &[u8]) -> Cow<'_, [u8]> {
        if !self.shortens(table) {
            return Cow::Borrowed(key);
        }
        let reached = RINGS.partition_point(|ring| &ring[..] <= key);
        let in_ring = RINGS[..reached]
            .last()
            .and_then(|ring| key.strip_prefix(ring));
        let range = 2 * reached as u8 - u8::from(in_ring.is_some());
        Cow::Owned([&[range], in_ring.unwrap_or(key)].concat())
    }

    /// Returns the key for the bytes in the file.
    pub(super) fn unpack(self, table: Table, stored: &[u8]) -> Cow<'_, [u8]> {
        match stored.split_first().filter(|_| self.shortens(table)) {
            Some((range @ (1 | 3), rest)) => {
                Cow::Owned([&RINGS[usize::from(range / 2)], rest].concat())
            }
            Some((_, key)) => Cow::Borrowed(key),
            None => Cow::Borrowed(stored),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloy::eips::{eip2935::HISTORY_STORAGE_ADDRESS, eip4788::BEACON_ROOTS_ADDRESS};
    use proptest::{collection::vec, prelude::*};

    /// Generates keys in and around the rings.
    fn key() -> impl Strategy<Value = Vec<u8>> {
        let (length, byte) = (
            prop_oneof![0..50_usize, 49..=50_usize],
            prop_oneof![0..2_u8, any::<u8>()],
        );
        (0..2_usize, length, vec(byte, 0..3))
            .prop_map(|(ring, length, rest)| [&RINGS[ring][..length], &rest].concat())
    }

    proptest! {
        #[test]
        fn short_keys_keep_their_order_and_their_bytes(one in key(), other in key()) {
            let [packed, other_packed] = [&one, &other].map(|key| Keys::Short.pack(Table::SlotHistory, key));
            prop_assert_eq!(packed.cmp(&other_packed), one.cmp(&other));
            prop_assert_eq!(&*Keys::Short.unpack(Table::SlotHistory, &packed), &one[..]);
        }
    }

    #[test]
    fn the_format_stays() {
        for (range, ring) in [(1, HISTORY_STORAGE_ADDRESS), (3, BEACON_ROOTS_ADDRESS)] {
            let key = [&ring[..], &[0; 30], &[7, 8]].concat();
            assert_eq!(*Keys::Short.pack(Table::SlotHistory, &key), [range, 7, 8]);
            assert_eq!(*Keys::Short.pack(Table::Slots, &key), key);
            assert_eq!(*Keys::Plain.pack(Table::SlotHistory, &key), key);
        }
        assert_eq!(*Keys::Short.pack(Table::SlotHistory, &[9]), [4, 9]);
    }
}
