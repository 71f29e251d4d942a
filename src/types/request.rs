//! Identifies a client's write.

use alloy::primitives::hex;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Identifies a write across all its retries, so that it is applied once. The caller generates the 16 bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId(pub [u8; 16]);

impl RequestId {
    /// The length of the prefix that all ids from one run of a native member share.
    pub const ORIGIN_BYTES: usize = 8;

    /// Returns whether both ids come from the same run of a native member.
    pub fn has_origin_of(&self, other: &Self) -> bool {
        self.0[..Self::ORIGIN_BYTES] == other.0[..Self::ORIGIN_BYTES]
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}
