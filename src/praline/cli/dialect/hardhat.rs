//! Accepts the flags of `hardhat node`, and warns about what only Hardhat itself can do.

use super::split;
use praline_chain::l2::FamilyName;
use std::{env, path::Path};

/// The flags that concern Hardhat's own process, or that turn off what Praline does not do anyway.
/// A flag that ends in `=` has a value.
const WITHOUT_EFFECT: &str = "node --no-deploy --no-compile --no-reset --show-accounts --emoji \
    --show-stack-traces --typecheck --flamegraph --tsconfig= --max-memory= --build-profile=";
/// The flags that ask for the work of Hardhat or of hardhat-deploy.
const NEED_HARDHAT: &str = "--watch --write= --tags= --export= --export-all= --deploy-scripts= \
    --as-network= --gasprice= --maxfee= --priorityfee= --gas-stats --gas-stats-json=";
const ADVICE: &str = "add the plugin `praline-node/hardhat` to your config and run `hardhat node`";

/// Returns whether a flag has a value, if it is in the list.
fn takes_value(list: &str, name: &str) -> Option<bool> {
    let flag = list
        .split(' ')
        .find(|flag| flag.trim_end_matches('=') == name)?;
    Some(flag.ends_with('='))
}

pub(super) fn rewrite(typed: &[&str], warnings: &mut Vec<String>) -> Vec<String> {
    let dir = env::current_dir().unwrap_or_default();
    let mut config = dir.ancestors().find_map(praline_solidity::hardhat_config);
    let (mut words, mut rest) = (Vec::new(), typed.iter().copied().peekable());
    while let Some(word) = rest.next() {
        let (name, attached) = split(word);
        let mut value = || attached.or_else(|| rest.next_if(|next| !next.starts_with('-')));
        if let Some(has_value) = takes_value(WITHOUT_EFFECT, name) {
            has_value.then(value);
            continue;
        }
        if let Some(has_value) = takes_value(NEED_HARDHAT, name) {
            has_value.then(value);
            warnings.push(format!("`{name}` changes nothing; to use it, {ADVICE}"));
            continue;
        }
        match (name, value()) {
            ("--chain-type", Some("l1" | "generic"))
            | ("--network", Some("hardhat" | "localhost" | "node" | "default")) => {}
            ("--chain-type", Some("op")) => words.push("--optimism".to_owned()),
            ("--network", Some(network)) if network.parse::<FamilyName>().is_err() => {
                warnings.push(format!(
                    "`--network {network}` changes nothing; to use it, {ADVICE}"
                ));
            }
            ("--config", Some(path)) if is_program(path) => config = Some(path.into()),
            (_, value) => {
                words.push(word.to_owned());
                words.extend(value.filter(|_| attached.is_none()).map(str::to_owned));
            }
        }
    }
    warnings.extend(config.map(|path| {
        format!(
            "`{}` is not read, so its accounts, chain id, mining, fork and deployments do not apply; \
             to use them, {ADVICE}",
            path.display()
        )
    }));
    words
}

/// Tells a config of Hardhat from Praline's own, which the same flag names.
fn is_program(path: &str) -> bool {
    let extension = Path::new(path).extension().and_then(|text| text.to_str());
    extension.is_some_and(|text| text.ends_with("js") || text.ends_with("ts"))
}
