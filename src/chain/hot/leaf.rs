//! Values in the leaves of the state's tries (Yellow Paper 4.1).

use super::{
    account_info::AccountInfo,
    trie::{Trie, TrieValue},
};
use alloy::primitives::{Address, B256, U256, utils::keccak256_cached};
use alloy_rlp::Encodable;
use alloy_trie::TrieAccount;

/// An account with its storage, and with its address, since the trie's key is only a hash.
#[derive(Clone, Debug)]
pub struct Account {
    /// The address.
    pub address: Address,
    /// The nonce, the balance and the hash of the code.
    pub info: AccountInfo,
    /// The slots that are not zero.
    pub storage: Trie<Slot>,
}

impl TrieValue for Account {
    fn encode_value(&self, out: &mut Vec<u8>) {
        TrieAccount {
            nonce: self.info.nonce,
            balance: self.info.balance,
            storage_root: self.storage.root(),
            code_hash: self.info.code_hash,
        }
        .encode(out);
    }
}

/// A slot that is not zero, with its number, since the trie's key is only a hash.
#[derive(Clone, Copy, Debug)]
pub struct Slot {
    /// The number of the slot.
    pub slot: U256,
    /// The stored word.
    pub value: U256,
}

impl TrieValue for Slot {
    fn encode_value(&self, out: &mut Vec<u8>) {
        self.value.encode(out);
    }
}

/// The number of hashes in the cache, of 128 bytes each.
#[cfg(feature = "native-crypto")]
const CACHED_HASHES: usize = 8192;

/// Limits the cache of hashed addresses and slots to 1 MB. It takes 16 MB if this call does not precede all others.
pub fn limit_hash_cache() {
    #[cfg(feature = "native-crypto")]
    let _ = alloy_primitives::init_keccak_cache(CACHED_HASHES);
}

/// Returns the key of an account in the trie. Most blocks and reads concern the same few addresses, so hashes are
/// cached.
pub fn hashed_address(address: impl AsRef<[u8]>) -> B256 {
    cached_hash(address.as_ref())
}

/// Returns the key of a slot in a storage trie.
pub fn hashed_slot(slot: U256) -> B256 {
    cached_hash(&slot.to_be_bytes::<32>())
}

/// Hashes a key through the cache. It is not generic, so that this crate compiles it.
fn cached_hash(key: &[u8]) -> B256 {
    keccak256_cached(key)
}
