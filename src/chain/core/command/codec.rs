//! Encodes log entries: a format byte, then postcard. Ethereum's own objects inside are RLP.
//!
//! *Rule for changes.* New kinds of entries are variants of [`Extension`](super::Extension), and new fields of an entry
//! go to the end of [`Trailer`]. Release 9bdc5ad writes no trailer and ignores it, so members of all versions read each
//! other's entries. An entry's digest covers all bytes.

use super::Entry;
use crate::ChainPoint;
use serde::{Deserialize, Serialize};

/// The format of this version. A node stops at an unknown format.
const FORMAT: u8 = 2;

/// An entry that cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// Another version of the program wrote the entry.
    #[error(
        "log entry has format {0}, this version of praline reads format {FORMAT}; use the version that wrote the log"
    )]
    Format(u8),
    /// The bytes are damaged.
    #[error("log entry cannot be read: {0}")]
    Malformed(String),
}

/// Fields after an [`Entry`], which release 9bdc5ad does not read.
#[derive(Default, Serialize, Deserialize)]
struct Trailer {
    applied: Option<ChainPoint>,
}

impl Entry {
    /// Encodes the entry.
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        let bytes = postcard::serialize_with_flavor(self, vec![FORMAT]).map_err(malformed)?;
        if self.applied.is_none() {
            return Ok(bytes);
        }
        let trailer = Trailer {
            applied: self.applied,
        };
        postcard::serialize_with_flavor(&trailer, bytes).map_err(malformed)
    }

    /// Decodes an entry.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let (format, rest) = bytes
            .split_first()
            .ok_or_else(|| malformed("it is empty"))?;
        if *format != FORMAT {
            return Err(CodecError::Format(*format));
        }
        let (entry, rest): (Self, _) = postcard::take_from_bytes(rest).map_err(malformed)?;
        let trailer = if rest.is_empty() {
            Trailer::default()
        } else {
            postcard::from_bytes(rest).map_err(malformed)?
        };
        Ok(Self {
            applied: trailer.applied,
            ..entry
        })
    }
}

fn malformed(error: impl std::fmt::Display) -> CodecError {
    CodecError::Malformed(error.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::{super::Body, *};
    use alloy::primitives::B256;

    #[test]
    fn version_0_1_0_and_this_one_read_each_other_s_entries() {
        let old = Entry {
            base: B256::repeat_byte(1),
            proposed_at_ms: 5,
            answers: Vec::new(),
            body: Body::KvPut {
                key: "key".to_owned(),
                value: "value".to_owned(),
            },
            applied: None,
        };
        let old_bytes = old.encode().unwrap();
        assert_eq!(Entry::decode(&old_bytes).unwrap(), old);
        let new = Entry {
            applied: Some(ChainPoint {
                index: 300,
                position: B256::repeat_byte(2),
            }),
            ..old
        };
        let new_bytes = new.encode().unwrap();
        assert_eq!(Entry::decode(&new_bytes).unwrap(), new);
        // Release 9bdc5ad reads up to the trailer.
        let rest = new_bytes.strip_prefix(&old_bytes[..]).unwrap();
        assert!(!rest.is_empty());
        let (read, _): (Entry, _) = postcard::take_from_bytes(&new_bytes[1..]).unwrap();
        assert_eq!(read.base, new.base);
    }
}
