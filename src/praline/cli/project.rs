//! Completes a node's sources of contracts by the project in which it starts.

use super::CliError;
use crate::config::{ClusterConfig, Settings};
use praline_solidity::project_around;
use std::env;

/// Uses the artifacts of the project around the working directory, unless the config names others or none.
pub(super) fn complete(config: &mut ClusterConfig, settings: &Settings) -> Result<(), CliError> {
    if let (None, Ok(dir)) = (&config.files.artifacts, env::current_dir()) {
        config.files.artifacts = project_around(&dir).map(ToOwned::to_owned);
    }
    let fork = &config.fork;
    if settings.get("fork.sources").is_some() && fork.urls.is_empty() && !fork.offline {
        return Err(CliError::Flag {
            flag: "--fork-sources",
            reason: "it needs `--fork-url`".to_owned(),
        });
    }
    Ok(())
}
