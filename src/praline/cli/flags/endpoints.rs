//! Finds the URLs of networks by their names in `[rpc_endpoints]` of `foundry.toml`.

use praline_solidity::FoundryConfig;
use praline_upstream::UpstreamUrl;
use std::{collections::BTreeMap, env};

/// Why a name has no URL. The messages omit what the user typed, which may be a key.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum EndpointError {
    #[error(
        "it is neither a URL that begins with http://, https://, ws:// or wss://, nor a name in `[rpc_endpoints]` of foundry.toml, which has {}",
        .0.join(", ")
    )]
    Unknown(Vec<String>),
    #[error("`{name}` in foundry.toml needs the variable {variable}; set it, or add it to `.env`")]
    Variable { name: String, variable: String },
}

/// Returns the config of the project around the working directory, and the user's own.
fn configs() -> Vec<FoundryConfig> {
    let dir = env::current_dir().unwrap_or_default();
    let project = dir.ancestors().find_map(FoundryConfig::read);
    let global = env::home_dir().and_then(|home| FoundryConfig::read(&home.join(".foundry")));
    project.into_iter().chain(global).collect()
}

fn with_values(name: &str, url: &str, configs: &[FoundryConfig]) -> Result<String, EndpointError> {
    let value = |variable: &str| configs.iter().find_map(|config| config.variable(variable));
    with_variables(url, value).map_err(|variable| EndpointError::Variable {
        name: name.to_owned(),
        variable: variable.to_owned(),
    })
}

/// Returns the URLs of all networks.
pub(in crate::cli) fn all() -> BTreeMap<String, Result<Vec<String>, EndpointError>> {
    let configs = configs();
    let named = configs.iter().rev().flat_map(FoundryConfig::endpoints);
    named
        .map(|(name, urls)| {
            (
                name.to_owned(),
                urls.into_iter()
                    .map(|url| with_values(name, url, &configs))
                    .collect(),
            )
        })
        .collect()
}

/// Returns the text of `--fork-url` with URLs in place of names. It has commas between its parts.
pub(super) fn resolve(text: &str) -> Result<String, EndpointError> {
    if text.split(',').all(|part| part.contains("://")) {
        return Ok(text.to_owned());
    }
    let configs = configs();
    let mut urls = Vec::new();
    for part in text.split(',') {
        let (name, block) = UpstreamUrl::split_block(part);
        let Some(found) = configs
            .iter()
            .find_map(|config| config.endpoints().remove(name))
        else {
            let names = configs
                .iter()
                .flat_map(|config| config.endpoints().into_keys());
            let names: Vec<_> = names.map(str::to_owned).collect();
            // A later part may belong to the URL before it.
            if urls.is_empty() && !part.contains("://") && !names.is_empty() {
                return Err(EndpointError::Unknown(names));
            }
            urls.push(part.to_owned());
            continue;
        };
        for url in found {
            let url = with_values(name, url, &configs)?;
            urls.push(block.map_or_else(|| url.clone(), |block| format!("{url}@{block}")));
        }
    }
    Ok(urls.join(","))
}

/// Replaces each `${NAME}`, or returns the first name that has no value.
fn with_variables(mut text: &str, value: impl Fn(&str) -> Option<String>) -> Result<String, &str> {
    let mut filled = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((name, after)) = rest.split_once('}')
    {
        filled += before;
        filled += &value(name.trim()).ok_or(name)?;
        text = after;
    }
    Ok(filled + text)
}
