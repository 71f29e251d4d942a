//! Says in the banner which artifacts a node has found.

use crate::config::Config;
use praline_solidity::{DEFAULT_LIMIT, Directories};
use std::{
    env,
    path::{Path, PathBuf},
};

/// The directories of a config's artifacts at the start.
#[derive(Debug)]
pub(super) struct FoundArtifacts {
    /// Each directory with the number of its artifacts.
    counts: Vec<(PathBuf, usize)>,
    is_project: bool,
}

impl FoundArtifacts {
    /// Counts the artifacts, unless the config has no directory.
    pub(super) fn of(config: &Config) -> Option<Self> {
        let dir = config.files.artifacts.clone();
        let dir = dir.filter(|dir| !dir.as_os_str().is_empty())?;
        let directories = Directories::new(dir, DEFAULT_LIMIT);
        Some(Self {
            counts: directories.survey(),
            is_project: directories.is_project(),
        })
    }

    fn is_empty(&self) -> bool {
        self.counts.iter().all(|(_, count)| *count == 0)
    }

    /// Returns the banner's value, such as `12 in out`.
    pub(super) fn line(&self) -> String {
        let counts = self.counts.iter();
        let counts = counts.filter(|(_, count)| *count > 0 || self.is_empty());
        let parts = counts.map(|(dir, count)| format!("{count} in {}", shown(dir)));
        parts.collect::<Vec<_>>().join(", ")
    }

    /// Returns the warning about a directory that is absent or has no artifacts.
    pub(super) fn warning(&self) -> Option<String> {
        let (dir, _) = self.counts.first().filter(|_| self.is_empty())?;
        let problem = if dir.is_dir() {
            "has no artifacts"
        } else if self.is_project {
            "does not exist yet"
        } else {
            "is no directory"
        };
        let advice = if self.is_project {
            "contracts get their names once the project is compiled; if it compiles to another directory, name that with `--artifacts`"
        } else {
            "`--artifacts` takes a project, Foundry's out/, Hardhat's artifacts/ or Truffle's build/contracts/"
        };
        Some(format!("`{}` {problem}; {advice}", shown(dir)))
    }
}

/// Returns a path relative to the working directory, if it is below that.
fn shown(dir: &Path) -> String {
    let current = env::current_dir().unwrap_or_default();
    let below = dir.strip_prefix(current).ok();
    let below = below.filter(|path| !path.as_os_str().is_empty());
    below.unwrap_or(dir).display().to_string()
}
