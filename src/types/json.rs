//! Estimates the memory of parsed JSON, to refuse text that would take many times its size.

/// The memory of an object with one member, in bytes.
const OBJECT_BYTES: usize = 512;
/// The memory of an array with one element, in bytes. Its capacity is four.
const LIST_BYTES: usize = 320;
/// The memory of each additional value, in bytes.
const VALUE_BYTES: usize = 80;
/// The prefix of the keys that `serde_json` reserves. It parses the value of such a key as JSON again, with a fresh
/// recursion limit.
const RESERVED_KEY: &[u8] = b"$serde_json::private";
/// The length whose counts fit into a byte, which lets the compiler vectorize them.
const CHUNK_BYTES: usize = 224;

/// Returns an upper bound of the memory that JSON text takes as a tree of values; `usize::MAX` if there is no bound.
/// Untrusted text must be checked against a limit with this before it becomes a `serde_json::Value`.
#[must_use]
pub fn parsed_json_bytes(text: &[u8]) -> usize {
    let mut bytes = text.len();
    for (start, chunk) in (0..).step_by(CHUNK_BYTES).zip(text.chunks(CHUNK_BYTES)) {
        let count = |mark: u8| {
            let marks = chunk.iter().map(|byte| u8::from(*byte == mark));
            usize::from(marks.fold(0, u8::wrapping_add))
        };
        let is_reserved = |at| starts_with_reserved_key(&text[at..]);
        if count(b'$') + count(b'\\') > 0 && (start..start + chunk.len()).any(is_reserved) {
            return usize::MAX;
        }
        for (mark, size) in [
            (b'{', OBJECT_BYTES),
            (b'[', LIST_BYTES),
            (b',', VALUE_BYTES),
        ] {
            bytes = bytes.saturating_add(count(mark) * (size - 1));
        }
    }
    bytes
}

/// Returns whether the text starts with [`RESERVED_KEY`], of which any character may be escaped.
fn starts_with_reserved_key(text: &[u8]) -> bool {
    let rest = RESERVED_KEY.iter().try_fold(text, |text, wanted| {
        let (found, rest) = match text {
            [b'\\', b'u', b'0', b'0', high, low, rest @ ..] => {
                let digit = |byte: &u8| char::from(*byte).to_digit(16);
                (digit(high)? * 16 + digit(low)?, rest)
            }
            [byte, rest @ ..] => (u32::from(*byte), rest),
            [] => return None,
        };
        (found == u32::from(*wanted)).then_some(rest)
    });
    rest.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_with_a_reserved_key_has_no_bound_however_it_is_escaped() {
        let bytes = |key: &str| parsed_json_bytes(format!(r#"[{{"{key}":"[]"}}]"#).as_bytes());
        for key in [
            "$serde_json::private::RawValue",
            r"\u0024serde_json::private::RawValue",
            r"$serde\u005Fjson\u003a:private::RawValue",
        ] {
            assert_eq!(bytes(key), usize::MAX, "{key}");
        }
        for key in ["$serde_json", r"\u0024 \n \u00", "price in $"] {
            assert!(bytes(key) < 2_000, "{key}");
        }
    }
}
