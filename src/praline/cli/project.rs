//! Completes a node's contracts and networks by the project in which it starts.

use super::{
    CliError,
    flags::{endpoints, env_file::EnvNeed},
};
use crate::config::{Config, Settings, chains::Network};
use praline_chain::catalogue::check_name;
use praline_solidity::{project_around, projects_below};
use std::{env, path::Path};

/// Uses the artifacts of the project around the working directory, unless the config names others or none.
pub(super) fn complete(config: &mut Config, settings: &Settings) -> Result<(), CliError> {
    if let (None, Ok(dir)) = (&config.files.artifacts, env::current_dir()) {
        config.files.artifacts = project_around(&dir)
            .or_else(|| is_monorepo(&dir, config).then_some(&dir))
            .map(ToOwned::to_owned);
    }
    let fork = &config.fork;
    if settings.get("fork.sources").is_some() && fork.urls.is_empty() && !fork.offline {
        return Err(CliError::Flag {
            flag: "--fork-sources",
            reason: "it needs `--fork-url`".to_owned(),
        });
    }
    add_networks(config)
}

/// Returns whether the projects below a directory belong to this chain. A chain keeps and shows the
/// sources of its contracts, so one that other machines reach takes them only from a repository.
fn is_monorepo(dir: &Path, config: &Config) -> bool {
    let general = [env::home_dir(), Some(env::temp_dir())]
        .into_iter()
        .flatten();
    let is_general = general
        .flat_map(std::fs::canonicalize)
        .any(|general| dir.canonicalize().is_ok_and(|dir| general.starts_with(dir)));
    let is_private =
        config.is_on_one_machine() && config.server.host.iter().all(std::net::IpAddr::is_loopback);
    !is_general && (is_private || dir.join(".git").exists()) && !projects_below(dir).is_empty()
}

/// Adds the networks of `foundry.toml` that the config does not name. One without a usable URL is left out, unless a
/// configured chain forks it.
fn add_networks(config: &mut Config) -> Result<(), CliError> {
    let chains = &mut config.chains;
    let mut forked = chains
        .configured
        .values()
        .filter_map(|chain| chain.recipe.network.as_ref());
    let need = if forked.any(|name| !chains.networks.contains_key(name)) {
        EnvNeed::Required
    } else {
        EnvNeed::Optional
    };

    let all = match endpoints::all(need) {
        Err(error) if need == EnvNeed::Required => {
            return Err(CliError::Flag {
                flag: "--chains",
                reason: error.to_string(),
            });
        }
        all => all.unwrap_or_default(),
    };
    for (name, urls) in all {
        let parse = |url: String| {
            url.parse()
                .map_err(|error| format!("`{name}` in foundry.toml: {error}"))
        };
        let urls = urls
            .map_err(|error| error.to_string())
            .and_then(|urls| urls.into_iter().map(parse).collect());
        let is_forked = chains
            .configured
            .values()
            .any(|chain| chain.recipe.network.as_ref() == Some(&name));
        match urls {
            _ if chains.networks.contains_key(&name) || check_name(&name).is_err() => {}
            Ok(urls) => drop(chains.networks.insert(name, Network(urls))),
            Err(reason) if is_forked => {
                return Err(CliError::Flag {
                    flag: "--chains",
                    reason,
                });
            }
            Err(_) => {}
        }
    }
    Ok(())
}
