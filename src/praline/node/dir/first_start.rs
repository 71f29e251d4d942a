//! Stores what a directory's chain began with, so that a later start can refuse other flags.

use super::data_dir::write_durably;
use serde::{Deserialize, Serialize};
use std::{fs, path::Path};

pub(super) const FIRST_START_FILE: &str = "first-start.json";

/// A property of a fork that a flag can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Property {
    /// That the chain is a fork.
    Fork,
    /// The chain id of its network.
    Network,
    /// The digest of a URL that is known to serve that network.
    Provider,
    Block,
    Transaction,
    ChainId,
}

/// A directory lacks this record if an earlier version has made it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FirstStart {
    /// The values of the first start's flags and chain, followed by those of later flags that
    /// matched the chain. It is empty until a start has succeeded.
    pub(crate) accepted: Vec<(Property, String)>,
    /// Whether the chain has taken its rules from a dump.
    pub(crate) has_dumped_rules: bool,
}

impl FirstStart {
    pub(crate) fn read(dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(FIRST_START_FILE)).ok()?).ok()
    }

    /// After a failure, later starts only warn about other flags.
    pub(crate) fn store(&self, dir: &Path) {
        let text = serde_json::to_vec(self).unwrap_or_default();
        if let Err(error) = write_durably(&dir.join(FIRST_START_FILE), &text) {
            tracing::warn!(%error, "cannot store the flags of this start");
        }
    }
}
