//! Keys and values that clients write through the log (`cluster_push`).

use crate::command::EntryInfo;
use serde::{Deserialize, Serialize};

pub use crate::limits::defaults::{KV_BYTES_MAX, KV_ENTRIES_MAX, KV_ENTRY_BYTES_MAX};

/// The values of a chain, by key.
#[derive(Clone, Debug, Default)]
pub(crate) struct KvEntries {
    /// Each value with the version of the chain that wrote it; 0 if it was restored.
    entries: imbl::OrdMap<String, (u64, KvEntry)>,
    /// The highest of these versions.
    version: u64,
    /// The sum of all keys and values.
    bytes: usize,
}

impl KvEntries {
    pub(crate) fn get(&self, key: &str) -> Option<&KvEntry> {
        self.entries.get(key).map(|(_, entry)| entry)
    }

    pub(crate) fn insert(&mut self, key: String, entry: KvEntry, version: u64) {
        let size = key.len() + entry.value.len();
        let old = self.get(&key).map(|old| key.len() + old.value.len());
        self.bytes = self.bytes + size - old.unwrap_or_default();
        self.entries.insert(key, (version, entry));
        self.version = version;
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &KvEntry)> {
        self.written_after(None)
    }

    /// Returns the values that are newer than a version of the chain; all of them for `None`.
    pub(crate) fn written_after(
        &self,
        version: Option<u64>,
    ) -> impl Iterator<Item = (&String, &KvEntry)> {
        let has_newer = Some(self.version) > version;
        let entries = self.entries.iter().take_while(move |_| has_newer);
        entries
            .filter_map(move |(key, (own, entry))| (Some(*own) > version).then_some((key, entry)))
    }
}

impl FromIterator<(String, KvEntry)> for KvEntries {
    fn from_iter<I: IntoIterator<Item = (String, KvEntry)>>(entries: I) -> Self {
        let mut all = Self::default();
        for (key, entry) in entries {
            all.insert(key, entry, 0);
        }
        all
    }
}

/// A value and the log entry that wrote it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KvEntry {
    /// The value, JSON text.
    pub value: String,
    /// The log entry that wrote it.
    pub entry: EntryInfo,
}
