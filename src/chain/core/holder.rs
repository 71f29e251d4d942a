//! Derives the addresses to which the codes of mocked addresses move.

use alloy::primitives::{Address, keccak256};

/// The beginning of each holder's address.
const HOLDER_PREFIX: &[u8; 8] = b"mocked\0\0";

/// Returns the address that has the code of `address` while that is mocked.
pub fn holder(address: Address) -> Address {
    let mut holder = Address::from_word(keccak256(address));
    holder.0[..HOLDER_PREFIX.len()].copy_from_slice(HOLDER_PREFIX);
    holder
}

/// Returns whether an address is one of those to which the codes of mocked addresses move.
pub fn is_holder(address: Address) -> bool {
    address.as_slice().starts_with(HOLDER_PREFIX)
}
