//! Collects contracts for a cluster to remember, with each source once.

use super::{Bundle, Record};
use alloy::primitives::B256;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// The limit on the length of a contract's name or a source's path, bytes.
const NAME_BYTES_MAX: usize = 1_024;

/// Contracts with the texts of their sources: the parameter of `cluster_publish`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publication {
    /// The contracts.
    pub contracts: Vec<Record>,
    /// The texts of their sources, except those that the cluster has.
    #[serde(default)]
    pub sources: Vec<String>,
}

impl Publication {
    /// Adds a contract, and those of its sources whose hashes are not in `included` yet. Returns about how many bytes
    /// that has added.
    pub fn add(&mut self, bundle: Bundle, included: &mut HashSet<B256>) -> usize {
        let mut bytes = bundle.record.encode().len();
        for (hash, text) in bundle.texts {
            if included.insert(hash) {
                bytes += text.len();
                self.sources.push(text);
            }
        }
        self.contracts.push(bundle.record);
        bytes
    }
}

impl Bundle {
    /// The limit on one source or contract that a cluster remembers, bytes.
    pub const TEXT_BYTES_MAX: usize = 8 << 20;

    /// Returns whether a cluster would refuse it for its size, with all else in its publication.
    pub fn is_too_large(&self) -> bool {
        let sizes = || self.sources().map(|(_, text)| text.len());
        sizes().sum::<usize>() > Self::SOURCES_BYTES_MAX
            || (sizes().chain([self.record.encode().len()])).any(|size| size > Self::TEXT_BYTES_MAX)
    }
}

impl Record {
    /// Returns what is wrong with a record from elsewhere. Its names reach terminals.
    pub fn fault(&self) -> Option<&'static str> {
        let is_unfit =
            |name: &String| name.len() > NAME_BYTES_MAX || name.contains(char::is_control);
        let paths = self.sources.keys().chain(&self.source);
        let mut paths = paths.chain(self.paths.values());
        if self.name.is_empty() || is_unfit(&self.name) {
            Some("a contract's name is missing, too long, or has control characters")
        } else if paths.any(is_unfit) {
            Some("the path of a source is too long, or has control characters")
        } else if !self.abi.is_array() {
            Some("a contract's `abi` is not a list")
        } else if !self.templates().has_code() {
            Some("a contract has no code in hex")
        } else {
            None
        }
    }
}
