//! Rewrites the flags and values that anvil reads differently.

use super::{interval, split};
use praline_chain::spec::Hardfork;

/// The highest value of `--max-transactions` that Praline accepts, while anvil accepts any.
const TRANSACTIONS_MAX: u64 = 1_000_000;

pub(super) fn rewrite(typed: &[&str], warnings: &mut Vec<String>) -> Vec<String> {
    let (mut words, mut rest) = (Vec::new(), typed.iter().copied());
    let (mut gas_price, mut has_base_fee) = (None, true);
    let has = |names: &[&str]| typed.iter().any(|word| names.contains(&split(word).0));
    while let Some(word) = rest.next() {
        let (name, attached) = split(word);
        let mut value = || attached.or_else(|| rest.next()).unwrap_or_default();
        let rewritten = match name {
            "--chain" => format!("--chain-id={}", value()),
            "--format-json" => "--json".to_owned(),
            "--markdown" => "--md".to_owned(),
            "--mixed-mining" if has(&["--no-mining", "--no-mine"]) => continue,
            "--order" => format!("--order={}", value().to_lowercase()),
            "-b" | "--block-time" | "--blockTime" => format!("--block-time={}", interval(value())),
            "--gas-price" => {
                gas_price = Some(value());
                continue;
            }
            "--hardfork" | "-k" => {
                let fork = value();
                has_base_fee = !fork
                    .parse()
                    .is_ok_and(|fork: Hardfork| fork < Hardfork::London);
                format!("--hardfork={fork}")
            }
            "-n" if attached.is_some() => format!("--network={}", value()),
            "--max-transactions" => match value() {
                text if let Ok(count) = text.parse() => {
                    format!("{name}={}", TRANSACTIONS_MAX.min(count))
                }
                text => format!("{name}={text}"),
            },
            _ => word.to_owned(),
        };
        words.push(rewritten);
    }
    match gas_price {
        Some(price) if has_base_fee && price.parse::<u128>().is_ok_and(|price| price > 0) => {
            warnings.push(
                "`--gas-price` changes nothing: as in anvil, it needs a `--hardfork` before london"
                    .to_owned(),
            );
        }
        price => words.extend(price.map(|price| format!("--gas-price={price}"))),
    }
    words
}
