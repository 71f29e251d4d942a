//! Reads the metadata in a member's directory, once for each start. [`super::data_dir`] lists the files.

use super::data_dir::{Identity, NodeDir, RESTORED, RESTORING_FILE, RULES_FILE, SETTINGS_FILE};
use super::first_start::FirstStart;
use crate::{config::Config, node::NodeError};
use alloy::primitives::Address;
use praline_chain::{
    Chain,
    archive::Archive,
    disk::{ChainStore, FILE_NAME},
    spec::ChainSpec,
};
use praline_consensus::{AppliedState, disk::LogReader};
use praline_replica::backup::stored_chain;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The metadata of a directory at one time. Each file may be missing, independently of the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct DirSurvey {
    pub(crate) path: PathBuf,
    pub(crate) content: Content,
    /// `cluster.json`.
    pub(crate) identity: Option<Identity>,
    /// `rules.json`: the initial chain spec.
    pub(crate) spec: Option<String>,
    /// `settings.json`.
    pub(crate) settings: Option<StoredSettings>,
    /// `first-start.json`.
    pub(crate) first_start: Option<FirstStart>,
}

/// The kind of data in a directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Content {
    /// No chain and no log.
    #[default]
    Empty,
    /// A backup that was not restored completely.
    HalfRestored,
    /// A backup that was restored, and whose mark is still there.
    Restored,
    /// A chain, or the beginning of one.
    Used,
}

/// The configs of earlier starts, without keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StoredSettings {
    /// The accounts of the first start.
    pub(crate) first_accounts: Vec<Address>,
    /// Those of the last start.
    pub(crate) accounts: Vec<Address>,
    /// The chain spec of the last start, without accounts and genesis state.
    pub(crate) rules: Value,
}

impl Content {
    pub(crate) fn of(dir: &Path) -> Self {
        let names = [super::data_dir::IDENTITY_FILE, FILE_NAME, "log"];
        match fs::read(dir.join(RESTORING_FILE)) {
            Ok(mark) if mark == RESTORED => Self::Restored,
            Ok(_) => Self::HalfRestored,
            Err(_) if names.iter().any(|name| dir.join(name).exists()) => Self::Used,
            Err(_) => Self::Empty,
        }
    }
}

impl DirSurvey {
    /// Reads a directory. It may be in use, because its files are replaced as a whole.
    pub(crate) fn read(path: &Path) -> Result<Self, NodeError> {
        let settings = fs::read(path.join(SETTINGS_FILE)).ok();
        Ok(Self {
            path: path.to_owned(),
            content: Content::of(path),
            identity: Identity::read(path)?,
            spec: fs::read_to_string(path.join(RULES_FILE)).ok(),
            settings: settings.and_then(|bytes| serde_json::from_slice(&bytes).ok()),
            first_start: FirstStart::read(path),
        })
    }

    /// Reads the directories of a config's members in `root`, as far as they can be read.
    pub(crate) fn of_members(config: &Config, root: &Path) -> Vec<Self> {
        let paths = config
            .members
            .iter()
            .map(|member| root.join(&member.member.name));
        paths.filter_map(|path| Self::read(&path).ok()).collect()
    }

    /// Reads a locked directory, after removing the chain spec and the genesis block of a start that joined no cluster.
    /// So the config of such a start may be corrected.
    ///
    /// A member stores its cluster's id before it votes or accepts an entry. That file may have been lost and made
    /// again, so the log and the chain must prove to be empty, too. The log stays in any case, with its vote and the
    /// recovery marker.
    pub(crate) fn of_locked(dir: &NodeDir) -> Result<Self, NodeError> {
        let survey = Self::read(dir.path())?;
        let is_unjoined = survey
            .identity
            .is_some_and(|identity| !identity.has_chain());
        if !(is_unjoined && survey.has_empty_log() && survey.has_empty_chain()) {
            return Ok(survey);
        }
        dir.remove_chain()?;
        Self::read(dir.path())
    }

    pub(crate) fn is_used(&self) -> bool {
        self.content == Content::Used
    }

    /// Returns the time of the chain's genesis block.
    pub(crate) fn genesis_time(&self) -> Option<u64> {
        let of_spec = || {
            let spec: Value = serde_json::from_str(self.spec.as_ref()?).ok()?;
            spec["genesis"]["timestamp"].as_u64()
        };
        self.identity
            .map(|identity| identity.genesis_timestamp)
            .or_else(of_spec)
    }

    /// Returns the id with which the chain began.
    pub(crate) fn first_chain_id(&self) -> Option<u64> {
        let spec: ChainSpec = serde_json::from_str(self.spec.as_ref()?).ok()?;
        Some(spec.chain_id)
    }

    /// Returns the id that the stored chain has now. This reads its whole state.
    pub(crate) fn chain_id_in_force(&self) -> Option<u64> {
        let (chain, _) = self.stored_chain()??;
        Some(chain.settings().chain_id)
    }

    /// Reads the store, which may have no chain; `None` if it cannot be read.
    #[expect(
        clippy::option_option,
        reason = "no caller needs the reason of a failure"
    )]
    fn stored_chain(&self) -> Option<Option<(Chain, AppliedState)>> {
        let spec = Arc::new(serde_json::from_str(self.spec.as_ref()?).ok()?);
        let archive = Archive::new(Arc::new(ChainStore::open_read_only(&self.path).ok()?));
        stored_chain(&spec, &archive).ok()
    }

    /// Returns whether the log has never had an entry; `false` if it cannot be read.
    fn has_empty_log(&self) -> bool {
        let path = self.path.join("log");
        let is_empty = |log: LogReader| log.last().is_none() && log.purged().is_none();
        matches!(path.try_exists(), Ok(false)) || LogReader::open(&path).is_ok_and(is_empty)
    }

    /// Returns whether the stored chain has applied no entry; `false` if it cannot be read.
    fn has_empty_chain(&self) -> bool {
        let is_empty = || {
            let stored = self.stored_chain()?;
            Some(stored.is_none_or(|(_, applied)| applied.position.is_none()))
        };
        matches!(self.path.join(FILE_NAME).try_exists(), Ok(false)) || is_empty() == Some(true)
    }
}
