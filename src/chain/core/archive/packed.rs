//! Compresses the values that are mostly zeros and constants, inside a store: blocks, and the lists of changed keys.
//!
//! A packed value is [`MARK`], its length as four little-endian bytes, and an LZ4 block. No plain value of these tables
//! has ever begun with that mark, so stores have both kinds. Peers and backups get plain values.

use super::{
    encoding::corrupt,
    store::{StoreError, Table},
};
use alloy::primitives::hex;
use lz4_flex::block::{compress_prepend_size_with_dict, decompress_with_dict};
use std::borrow::Cow;

const MARK: u8 = 0xfe;
/// The largest number of bytes for which one byte of LZ4 stands.
const RATIO_MAX: usize = 255;

/// What most values contain. It is a part of the format.
const DICTIONARY: &[u8] = &hex!(
    // The hashes of no ommers, of an empty trie and of no requests.
    "a01dcc4de8dec75d7aab85b567b6ccd41ad312451b948a7413f0a142fd40d49347"
    "a056e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421"
    "a0e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    // The contracts of EIP-2935 and EIP-4788.
    "0000f90827f1c53a10cb7a02335b175320002935"
    "000f3df6d732807ef1319fb7b8bb8522d0beac02"
    "0000000000000000000000000000000000000000000000000000000000000000"
);

fn is_packed(table: Table) -> bool {
    matches!(table, Table::Blocks | Table::Changes)
}

/// Returns the bytes that a store keeps of a value.
pub(crate) fn pack(table: Table, value: &[u8]) -> Cow<'_, [u8]> {
    if !is_packed(table) {
        return Cow::Borrowed(value);
    }
    let packed = compress_prepend_size_with_dict(value, DICTIONARY);
    Cow::Owned([&[MARK], &packed[..]].concat())
}

/// Returns the value for the bytes that a store keeps.
pub(crate) fn unpack(table: Table, stored: &[u8]) -> Result<Cow<'_, [u8]>, StoreError> {
    let Some(packed) = stored.strip_prefix(&[MARK]).filter(|_| is_packed(table)) else {
        return Ok(Cow::Borrowed(stored));
    };
    let value = packed.split_first_chunk().and_then(|(length, block)| {
        // A damaged length must not allocate gigabytes.
        let length = Some(u32::from_le_bytes(*length) as usize);
        let length = length.filter(|length| length / RATIO_MAX <= block.len())?;
        let value = decompress_with_dict(block, length, DICTIONARY).ok()?;
        (value.len() == length).then_some(value)
    });
    let value = value.ok_or_else(|| corrupt(table, "a value cannot be decompressed"))?;
    Ok(Cow::Owned(value))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use alloy::primitives::keccak256;
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #[test]
        fn a_value_is_unpacked_as_it_was(runs in vec((prop_oneof![Just(MARK), Just(0), any::<u8>()], 0..3_000_usize), 0..8)) {
            let value: Vec<_> = runs.iter().flat_map(|(byte, count)| vec![*byte; *count]).collect();
            for table in [Table::Blocks, Table::Codes] {
                let packed = pack(table, &value);
                prop_assert_eq!(&*unpack(table, &packed).unwrap(), &value[..]);
            }
        }
    }

    #[test]
    fn the_format_stays() {
        // One match that copies the whole dictionary, and a last literal.
        let stored = hex!("fe ac000000 0f ab00 98 10 07");
        let value = unpack(Table::Changes, &stored).unwrap();
        assert_eq!(*value, [DICTIONARY, &[7]].concat());
        assert_eq!(
            keccak256(DICTIONARY),
            hex!("f058a76b5bf48c138dd9f7320057dfd6d099b8db92a3b9dcb0b5e653c40e9549")
        );
    }

    #[test]
    fn a_damaged_value_is_an_error() {
        let packed = pack(Table::Blocks, &[0; 600]).into_owned();
        assert!(packed.len() < 30);
        let with_length = |length: u32| [&[MARK], &length.to_le_bytes()[..], &packed[5..]].concat();
        let damaged = [599, 601, u32::MAX].map(with_length);
        let cut = [&packed[..3], &packed[..packed.len() - 1]];
        for stored in damaged.iter().map(Vec::as_slice).chain(cut) {
            let error = unpack(Table::Blocks, stored).unwrap_err();
            assert!(matches!(error, StoreError::Corrupt { .. }), "{error}");
        }
    }
}
