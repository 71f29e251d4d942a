//! Defines all that is known of a contract, in one form for every tool.
//!
//! *Invariant.* The JSON of a [`Record`] is a format: clusters store it, and `cluster_publish` takes it.

use super::templates::Templates;
use crate::abi::Abi;
use alloy::primitives::{B256, hex, keccak256};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A compiled contract, with the hashes of its sources.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Record {
    /// The name of the contract.
    pub name: String,
    /// The path of its source file in the project.
    pub source: Option<String>,
    /// The ABI as the compiler wrote it.
    pub abi: Value,
    /// The init code as hex, with placeholders for libraries.
    pub bytecode: String,
    /// The deployed code as hex, with placeholders for libraries and zeros for immutables.
    pub deployed_bytecode: String,
    /// The source map of the init code.
    pub source_map: Option<String>,
    /// The source map of the deployed code.
    pub deployed_source_map: Option<String>,
    /// The storage layout as the compiler wrote it, or `null`.
    pub storage_layout: Value,
    /// The compiler's metadata as its exact text, whose hash is at the end of the code. If the build has none, the
    /// compiler's version and settings in the same form.
    pub metadata: Option<String>,
    /// The contract's file and all that it imports, by the paths that the compiler saw.
    pub sources: BTreeMap<String, SourceFile>,
    /// The path from the project's root of each source for which its name does not tell it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub paths: BTreeMap<String, String>,
    /// The signatures of a library's functions, by their selectors in hex. Its ABI lacks those that change state.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub signatures: BTreeMap<String, String>,
    /// Whether it is a contract of a forked network, and so no part of the project.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_live: bool,
}

/// A source of a [`Record`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFile {
    /// Its number in the source maps, if that is known.
    pub id: Option<u32>,
    /// The Keccak-256 of its text.
    pub hash: B256,
}

/// A record with the texts of its sources.
#[derive(Clone, Debug, Default)]
pub struct Bundle {
    /// The contract.
    pub record: Record,
    /// The texts, by hash.
    pub texts: BTreeMap<B256, String>,
    /// Whether it has the source maps, and every source that was compiled.
    pub is_complete: bool,
    /// The paths of Foundry's sources that were edited or removed since the compilation.
    pub edited: Vec<String>,
}

impl Record {
    /// Returns the stored form.
    pub fn encode(&self) -> String {
        // All keys are strings, so this cannot fail.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Keeps those of the compiler's `methodIdentifiers` that the ABI does not give.
    pub(super) fn add_signatures(&mut self, identifiers: BTreeMap<String, String>) {
        let abi = Abi::new(&self.abi);
        let known: BTreeSet<_> = abi
            .functions()
            .map(|function| hex::encode(function.selector()))
            .collect();
        let further = identifiers
            .into_iter()
            .filter(|(_, selector)| !known.contains(selector));
        self.signatures
            .extend(further.map(|(signature, selector)| (selector, signature)));
    }

    pub(super) fn templates(&self) -> Templates {
        Templates::new([self.bytecode.as_str(), self.deployed_bytecode.as_str()])
    }

    /// Returns the numbers of the sources in the maps: the third field of their entries (`start:length:source:jump`).
    pub(super) fn mapped_ids(&self) -> BTreeSet<u32> {
        let maps = [&self.source_map, &self.deployed_source_map];
        let entries = maps.into_iter().flatten().flat_map(|map| map.split(';'));
        entries
            .filter_map(|entry| entry.split(':').nth(2)?.parse().ok())
            .collect()
    }
}

impl Bundle {
    /// The limit on the sum of a contract's sources, bytes. A text counts for each of its paths.
    pub const SOURCES_BYTES_MAX: usize = 16 << 20;

    /// Joins a record with the texts that `text` finds by their hashes; with none if they exceed the limit.
    pub fn new(record: Record, mut text: impl FnMut(&B256) -> Option<String>) -> Self {
        let (mut texts, mut bytes) = (BTreeMap::new(), 0);
        for file in record.sources.values() {
            let found = texts.remove(&file.hash).or_else(|| text(&file.hash));
            bytes += found.as_ref().map_or(0, String::len);
            if bytes > Self::SOURCES_BYTES_MAX {
                texts.clear();
                break;
            }
            texts.extend(found.map(|found| (file.hash, found)));
        }
        let has_texts = (record.sources.values()).all(|file| texts.contains_key(&file.hash));
        Self {
            is_complete: has_texts && record.deployed_source_map.is_some(),
            record,
            texts,
            edited: Vec::new(),
        }
    }

    /// Adds a source.
    pub fn add_source(&mut self, path: String, id: Option<u32>, text: String) {
        let hash = keccak256(&text);
        self.record.sources.insert(path, SourceFile { id, hash });
        self.texts.insert(hash, text);
    }

    /// Returns the path and the text of each source.
    pub fn sources(&self) -> impl Iterator<Item = (&str, &str)> {
        let files = self.record.sources.iter();
        files.filter_map(|(path, file)| Some((path.as_str(), self.texts.get(&file.hash)?.as_str())))
    }

    /// Returns the number, path, hash and text of each source that the maps refer to.
    pub(super) fn mapped(&self) -> impl Iterator<Item = (u32, &str, B256, &str)> {
        let used = self.record.mapped_ids();
        self.record.sources.iter().filter_map(move |(path, file)| {
            let id = file.id.filter(|id| used.contains(id))?;
            let text = self.texts.get(&file.hash)?;
            Some((id, path.as_str(), file.hash, text.as_str()))
        })
    }
}
