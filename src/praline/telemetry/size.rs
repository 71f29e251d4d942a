//! Formats sizes for people.

/// Returns a size as one word, such as `1.5GiB`, so that it fills one column of a table.
pub(crate) fn bytes_text(bytes: u64) -> String {
    bytesize::ByteSize(bytes).to_string().replace(' ', "")
}
