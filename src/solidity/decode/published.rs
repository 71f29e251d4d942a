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
    use crate::abi::Item;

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
        assert!(declaring(&hex!("12345678")).next().is_none());
    }

    /// The selectors are those of deployed contracts. A Safe fails with texts such as `GS013`.
    const PROTOCOLS: [(&str, [(&str, &str); 2]); 8] = [
        (
            "OpenZeppelin",
            [
                ("2f2ff15d", "grantRole"),
                ("e450d38c", "ERC20InsufficientBalance"),
            ],
        ),
        (
            "Solady",
            [
                ("f04e283e", "completeOwnershipHandover"),
                ("7939f424", "TransferFromFailed"),
            ],
        ),
        (
            "Permit2",
            [("2b67b570", "permit"), ("d81b2f2e", "AllowanceExpired")],
        ),
        (
            "ERC-4337",
            [("1fad948c", "handleOps"), ("220266b6", "FailedOp")],
        ),
        (
            "Safe",
            [
                ("6a761202", "execTransaction"),
                ("1688f0b9", "createProxyWithNonce"),
            ],
        ),
        (
            "Multicall3",
            [("82ad56cb", "aggregate3"), ("bce38bd7", "tryAggregate")],
        ),
        (
            "Uniswap",
            [
                ("04e45aaf", "exactInputSingle"),
                ("5212cba1", "CurrencyNotSettled"),
            ],
        ),
        (
            "Aave's pool",
            [
                ("a415bcad", "borrow"),
                ("6679996d", "HealthFactorLowerThanLiquidationThreshold"),
            ],
        ),
    ];

    #[test]
    fn each_protocol_that_the_manual_names_is_known() {
        let manual = include_str!("../../../docs/contracts.md");
        let claim = manual.split("the functions and errors of ").nth(1);
        let claim = claim.and_then(|rest| rest.split(", except").next());
        let named = claim.unwrap_or_default().replace(" and ", ", ");
        assert_eq!(named, PROTOCOLS.map(|(name, _)| name).join(", "));

        for (selector, name) in PROTOCOLS.into_iter().flat_map(|(_, items)| items) {
            let data = hex::decode(selector).unwrap_or_default();
            let found = declaring(&data).find_map(|abi| abi.function(&data).or(abi.error(&data)));
            assert_eq!(found.map(Item::name), Some(name));
        }
    }
}
