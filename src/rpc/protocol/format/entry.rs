//! Writes log entries.

use super::{Json, Object};
use praline_chain::command::EntryInfo;

/// Writes the fields of an entry.
pub(crate) fn entry_fields(o: &mut Object<'_>, entry: &EntryInfo) {
    o.number("index", entry.index);
    o.number("term", entry.term);
    o.data("hash", entry.hash);
    o.number("createdAt", entry.created_at_ms);
}

/// Returns an entry, and the index up to which the log is committed.
pub(crate) fn entry(entry: &EntryInfo, committed_index: u64) -> Json {
    Json::object(|o| {
        entry_fields(o, entry);
        o.number("committedIndex", committed_index);
    })
}
