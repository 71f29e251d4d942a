//! Formats sizes for people.

/// Returns a size as one word, such as `1.5GiB`.
pub(crate) fn bytes_text(bytes: u64) -> String {
    let (mut tenths, mut unit) = (u128::from(bytes) * 10 / 1024, "KiB");
    for larger in ["MiB", "GiB", "TiB"] {
        if tenths >= 10 * 1024 {
            (tenths, unit) = (tenths / 1024, larger);
        }
    }
    format!("{}.{}{unit}", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_size_has_its_largest_unit() {
        let texts = [0, 1536, 1 << 20, 3 << 29, 1 << 50].map(super::bytes_text);
        assert_eq!(texts, ["0.0KiB", "1.5KiB", "1.0MiB", "1.5GiB", "1024.0TiB"]);
    }
}
