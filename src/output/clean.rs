//! Removes control sequences from text for a terminal or a log.
//!
//! Contracts, clients and peers choose names, messages and reasons. [`quoted`] escapes the control characters of such a
//! text and indents its further lines, so that none looks like a line of this program. [`printable`] checks all output
//! in the end. It keeps only colours, and the sequence that moves a progress bar to its own line.

use std::{borrow::Cow, fmt::Write as _};

/// The prefix for further lines of a quoted text.
const INDENT: &str = "    ";
/// Moves up one line and clears it.
pub const LINE_AGAIN: &str = "\u{1b}[1A\u{1b}[2K";

/// Formats a text of another program for the output.
pub fn quoted(text: &str) -> Cow<'_, str> {
    if is_plain(text) && !text.contains('\n') {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        match c {
            '\n' => {
                out.push('\n');
                out.push_str(INDENT);
            }
            c => push(&mut out, c),
        }
    }
    Cow::Owned(out)
}

/// Escapes control characters in all output.
pub(super) fn printable(text: String) -> String {
    if is_plain(&text) {
        return text;
    }
    let mut out = String::with_capacity(text.len() + 16);
    let mut rest = text.as_str();
    if let Some(after) = rest.strip_prefix(LINE_AGAIN) {
        out.push_str(LINE_AGAIN);
        rest = after;
    }
    while let Some(c) = rest.chars().next() {
        let length = color_len(rest).unwrap_or(0);
        if length > 0 {
            out.push_str(&rest[..length]);
            rest = &rest[length..];
            continue;
        }
        if c == '\n' {
            out.push(c);
        } else {
            push(&mut out, c);
        }
        rest = &rest[c.len_utf8()..];
    }
    out
}

/// Returns whether the text needs no escapes. For ASCII, the bytes suffice.
fn is_plain(text: &str) -> bool {
    let is_plain_byte = |b: u8| matches!(b, b' '..=b'~' | b'\n' | b'\t');
    text.bytes().all(is_plain_byte) || !text.chars().any(|c| c != '\n' && is_obeyed(c))
}

/// Returns whether a terminal acts on this character, or reorders others.
fn is_obeyed(c: char) -> bool {
    (c.is_control() && c != '\t') || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn push(out: &mut String, c: char) {
    if is_obeyed(c) {
        // The escape is also valid in JSON strings.
        let _ = write!(out, "\\u{:04x}", u32::from(c));
    } else {
        out.push(c);
    }
}

/// Returns the length of a leading colour sequence (ECMA-48, SGR: `ESC [`, numbers, `m`).
fn color_len(text: &str) -> Option<usize> {
    let numbers = text.strip_prefix("\u{1b}[")?;
    let end = numbers.find(|c: char| !c.is_ascii_digit() && c != ';')?;
    numbers[end..].starts_with('m').then_some(end + 3)
}

#[cfg(test)]
mod tests;
