//! Finds the URLs of networks by their names in `[rpc_endpoints]` of `foundry.toml`.

use super::env_file::{self, EnvNeed};
use praline_solidity::FoundryConfig;
use praline_upstream::UpstreamUrl;
use std::{collections::BTreeMap, env, path::Path};

/// Why a name has no URL. The messages omit what the user typed, which may be a key.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum EndpointError {
    #[error(
        "the value is neither a URL that begins with http://, https://, ws:// or wss://, nor a name in `[rpc_endpoints]` of foundry.toml, which has {}",
        .0.join(", ")
    )]
    Unknown(Vec<String>),
    #[error(
        "pass a URL that begins with http://, https://, ws:// or wss://. To use a network name instead, define the name under `[rpc_endpoints]` in foundry.toml, and start Praline in that project"
    )]
    NoNames,
    #[error("`{name}` in foundry.toml needs the variable {variable}; set it, or add it to `.env`")]
    Variable { name: String, variable: String },
    #[error("Praline cannot fork from an IPC socket; pass that node's HTTP or WebSocket URL")]
    Socket,
    #[error("{0}")]
    Unreadable(String),
}

/// Returns the config of the project around the working directory, and the user's own.
fn configs(need: EnvNeed) -> Result<Vec<FoundryConfig>, EndpointError> {
    let read = |path: &Path, project: &Path| {
        FoundryConfig::read_with(path, project, |env_path| env_file::read(env_path, need))
    };

    let dir = env::current_dir().unwrap_or_default();
    let project = match env::var_os("FOUNDRY_CONFIG") {
        Some(path) => read(Path::new(&path), &dir),
        None => dir
            .ancestors()
            .find_map(|dir| read(&dir.join("foundry.toml"), dir)),
    };
    let home = env::home_dir().map(|home| home.join(".foundry"));
    // Its variables are in the `.env` of the working directory, or else in that beside it.
    let global = home
        .iter()
        .flat_map(|home| [&dir, home].map(|dir| read(&home.join("foundry.toml"), dir)));
    let configs: Vec<_> = project.into_iter().chain(global.flatten()).collect();
    match configs.iter().find_map(FoundryConfig::problem) {
        Some(problem) => Err(EndpointError::Unreadable(problem.to_owned())),
        None => Ok(configs),
    }
}

/// Adds the scheme that Foundry assumes for a port of this machine.
fn with_scheme(url: &str) -> String {
    let is_bare = ["localhost:", "127.0.0.1:"]
        .iter()
        .any(|host| url.starts_with(host));
    [if is_bare { "http://" } else { "" }, url].concat()
}

fn with_values(name: &str, url: &str, configs: &[FoundryConfig]) -> Result<String, EndpointError> {
    let value = |variable: &str| configs.iter().find_map(|config| config.variable(variable));
    // An empty variable is as good as none if it is the whole URL.
    let value =
        |variable: &str| value(variable).filter(|text| !text.is_empty() || url.contains("://"));
    with_variables(url, value)
        .map(|url| with_scheme(&url))
        .map_err(
            |variable| match configs.iter().find_map(FoundryConfig::env_problem) {
                Some(problem) => EndpointError::Unreadable(format!(
                    "`{name}` in foundry.toml needs the variable {variable}, but {problem}"
                )),
                None => EndpointError::Variable {
                    name: name.to_owned(),
                    variable: variable.to_owned(),
                },
            },
        )
}

/// The URLs of a network, or why it has none.
type Urls = Result<Vec<String>, EndpointError>;

/// Returns the URLs of all networks.
pub(in crate::cli) fn all(need: EnvNeed) -> Result<BTreeMap<String, Urls>, EndpointError> {
    let configs = configs(need)?;
    let named = configs.iter().rev().flat_map(FoundryConfig::endpoints);
    Ok(named
        .map(|(name, urls)| {
            (
                name.to_owned(),
                urls.into_iter()
                    .map(|url| with_values(name, url, &configs))
                    .collect(),
            )
        })
        .collect())
}

/// Returns the text of `--fork-url` with URLs in place of names. It has commas between its parts.
pub(super) fn resolve(text: &str) -> Result<String, EndpointError> {
    let text = with_scheme(text);
    if text.split(',').all(|part| part.contains("://")) {
        return Ok(text);
    }
    let configs = configs(EnvNeed::Required)?;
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
            if urls.is_empty() && !part.contains("://") && !part.is_empty() {
                let is_socket =
                    name.starts_with('/') || Path::new(name).extension() == Some("ipc".as_ref());
                return Err(if is_socket {
                    EndpointError::Socket
                } else if names.is_empty() {
                    EndpointError::NoNames
                } else {
                    EndpointError::Unknown(names)
                });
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
