//! Finds the functions and errors of the standards and of common libraries by their selectors.
//!
//! `scripts/signatures.mjs` writes the table. Each line is parsed at its first use.

use crate::abi::Abi;
use alloy::primitives::hex;
use std::sync::{LazyLock, OnceLock};

/// The lines `SELECTOR DECLARATION`, sorted. A tab does without them, to load sooner.
const TABLE: &str = if cfg!(target_family = "wasm") {
    ""
} else {
    include_str!("signatures.txt")
};

/// The length of a selector in hex.
const DIGITS: usize = 8;

static LINES: LazyLock<Vec<(&str, OnceLock<Abi>)>> =
    LazyLock::new(|| TABLE.lines().map(|line| (line, OnceLock::new())).collect());

/// Returns the function and the error whose selector begins the data, each as an ABI.
pub(crate) fn declaring<'a>(data: &[u8]) -> impl Iterator<Item = &'a Abi> + use<'a> {
    let selector = data.first_chunk::<4>().map(hex::encode);
    selector.into_iter().flat_map(|selector| {
        let first = LINES.partition_point(|(line, _)| line[..DIGITS] < *selector);
        let lines = LINES[first..].iter();
        lines
            .take_while(move |(line, _)| line.starts_with(&selector))
            .map(|(line, abi)| abi.get_or_init(|| Abi::of_signatures(&line[DIGITS + 1..])))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_found_and_has_its_selector() {
        for line in TABLE.lines() {
            let selector = hex::decode(&line[..DIGITS]).unwrap_or_default();
            let found = declaring(&selector).find_map(|abi| match &line[DIGITS + 1..] {
                declaration if declaration.starts_with("error") => abi.error(&selector),
                _ => abi.function(&selector),
            });
            assert!(
                found.is_some_and(|item| line.contains(item.name())),
                "{line}"
            );
        }
        assert!(declaring(&hex!("fb8f41b2")).next().is_some());
        assert!(declaring(&hex!("12345678")).next().is_none());
    }
}
