//! Reads entries without a running consensus.

use crate::type_config::{Entry, EntryContent};
use praline_types::{LogPosition, Payload};

/// Returns an entry's position and payload. Raft's own entries (a membership, a new leader's blank entry) have no
/// payload.
pub fn payload_of(entry: &Entry) -> (LogPosition, Option<&Payload>) {
    let position = LogPosition {
        term: entry.log_id.leader_id.term,
        index: entry.log_id.index,
    };
    let payload = match &entry.payload {
        EntryContent::Normal(payload) => Some(payload),
        EntryContent::Blank | EntryContent::Membership(_) => None,
    };
    (position, payload)
}
