//! Identifies a client's write.

use alloy::primitives::hex;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Identifies a write over all its retries, so that it is applied once: 16 bytes from the program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId(pub [u8; 16]);

impl RequestId {
    /// The size of the part that all requests of one start of a native member have in common.
    pub const ORIGIN_BYTES: usize = 8;

    /// Returns whether both requests come from the same start of a native member.
    pub fn has_origin_of(&self, other: &Self) -> bool {
        self.0[..Self::ORIGIN_BYTES] == other.0[..Self::ORIGIN_BYTES]
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}
