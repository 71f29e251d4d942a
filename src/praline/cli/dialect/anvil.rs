//! Rewrites the flags and values that anvil reads differently.

use super::{interval, split};
use praline_chain::spec::Hardfork;

/// The upgrades of the OP Stack, with the hardfork of Ethereum whose EVM they have.
const OP_UPGRADES: [(&str, &str); 5] = [
    ("bedrock regolith", "paris"),
    ("canyon", "shanghai"),
    ("ecotone fjord granite holocene", "cancun"),
    ("isthmus jovian interop", "prague"),
    ("karst", "osaka"),
];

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
                let evm = evm_of_op_upgrade(fork, warnings);
                if evm.is_some() && !has(&["--optimism", "--network", "-n"]) {
                    words.push("--optimism".to_owned());
                }
                format!("--hardfork={}", evm.unwrap_or(fork))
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

fn evm_of_op_upgrade(upgrade: &str, warnings: &mut Vec<String>) -> Option<&'static str> {
    let upgrade = upgrade.to_lowercase();
    let (_, evm) = OP_UPGRADES
        .iter()
        .find(|(names, _)| names.split(' ').any(|name| name == upgrade))?;
    if upgrade != "isthmus" {
        warnings.push(format!(
            "`--hardfork {upgrade}` selects the EVM of {evm}; L1 fees follow Isthmus, or the forked network"
        ));
    }
    Some(evm)
}
