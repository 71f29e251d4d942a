//! Defines the fields of an account, which the state and the facts of a fork share.

use alloy::primitives::{B256, KECCAK256_EMPTY, U256};
use serde::{Deserialize, Serialize};

/// An account without its storage (Yellow Paper 4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountInfo {
    /// The number of transactions sent, or of contracts created.
    pub nonce: u64,
    /// Wei.
    pub balance: U256,
    /// Keccak-256 of the code; `KECCAK256_EMPTY` without code.
    pub code_hash: B256,
}

impl Default for AccountInfo {
    /// Returns an account that does not exist, which EIP-161 does not distinguish from an empty one.
    fn default() -> Self {
        Self {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: KECCAK256_EMPTY,
        }
    }
}
