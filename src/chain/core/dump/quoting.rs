//! Bounds what a wrong value in a dump costs. A parser's error quotes the whole value.

use praline_types::{
    memory::{BUDGET, MemoryReservation, Shortage, User},
    parsed_json_bytes,
};
use std::fmt::{self, Display, Write as _};

/// The most bytes of the beginning of a message, and of its end, that an excerpt keeps.
const KEPT_BYTES: usize = 200;
/// How often an error may hold a value while its message grows and is passed on.
const QUOTED_COPIES: usize = 4;
/// The length of an escape such as `\u{7f}`.
const ESCAPE_BYTES: usize = 6;

/// Reserves the memory for parsing a text, including that of an error about its longest string.
pub(super) fn reserve_parse(text: &[u8]) -> Result<MemoryReservation, Shortage> {
    let error_bytes = longest_quote(text).saturating_mul(QUOTED_COPIES);
    let bytes = parsed_json_bytes(text).saturating_add(error_bytes);
    BUDGET.reserve_small_objects(User::Dumps, bytes)
}

/// Returns an upper bound of the length with which an error quotes a string of a JSON text.
fn longest_quote(text: &[u8]) -> usize {
    let mut longest = 0;
    let mut length = 0_usize;
    let mut is_escaped = false;
    for byte in text {
        length = match byte {
            b'"' if !is_escaped => 0,
            b'\\' | ..b' ' | 0x7f.. => length.saturating_add(ESCAPE_BYTES),
            _ => length.saturating_add(1),
        };
        is_escaped = *byte == b'\\' && !is_escaped;
        longest = longest.max(length);
    }
    longest
}

/// Returns a message without the middle of a long one, and makes no copy of the whole.
pub(super) fn excerpt(message: &dyn Display) -> String {
    let mut ends = Ends::default();
    // Writing into memory cannot fail.
    let _ = write!(ends, "{message}");
    let gap = if ends.has_gap { "…" } else { "" };
    [&ends.first, gap, &ends.last].concat()
}

/// The beginning and the end of a text.
#[derive(Default)]
struct Ends {
    first: String,
    last: String,
    has_gap: bool,
}

impl fmt::Write for Ends {
    fn write_str(&mut self, mut text: &str) -> fmt::Result {
        if self.last.is_empty() {
            let (first, rest) =
                text.split_at(text.floor_char_boundary(KEPT_BYTES - self.first.len()));
            self.first.push_str(first);
            text = rest;
        }
        let excess = |text: &str| text.ceil_char_boundary(text.len().saturating_sub(KEPT_BYTES));
        self.has_gap |= self.last.len() + text.len() > KEPT_BYTES;
        self.last.push_str(&text[excess(text)..]);
        self.last.drain(..excess(&self.last));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_keeps_both_ends() {
        let short = "ä".repeat(KEPT_BYTES);
        assert_eq!(excerpt(&short), short);

        let value = "ä".repeat(100_000);
        let shown = excerpt(&format_args!("invalid `{value}`, expected {}", "hex"));
        assert!(shown.starts_with("invalid `ää") && shown.ends_with("ää`, expected hex"));
        assert!(shown.contains("ä…ä") && shown.len() <= 2 * KEPT_BYTES + "…".len());
    }

    #[test]
    fn no_quote_is_longer_than_its_bound() -> serde_json::Result<()> {
        for unit in ["a", "\"", "a\\", "\u{7f}", "\u{1}", "\n", "\u{200b}"] {
            let value = unit.repeat(1_000);
            let text = serde_json::to_string(&["b", &value, "c"])?;
            let quoted = format!("{value:?}").len() - 2;
            assert!(longest_quote(text.as_bytes()) >= quoted, "{unit:?}");
        }
        assert_eq!(longest_quote(br#"["ab","cdef","g"]"#), 4);
        Ok(())
    }
}
