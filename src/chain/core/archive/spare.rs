//! Measures and frees the memory that an archive can do without.

use super::{Archive, rewound::Rewound, store::StoreError, traces::TraceCache};

/// The nodes of a trie that a recent state keeps for each key that has changed since.
const RECENT_KEY_BYTES: usize = 512;

impl Archive {
    /// Returns the approximate memory of the caches and of the unflushed data, bytes.
    pub fn spare_bytes(&self) -> usize {
        let recent_keys: usize = self
            .read()
            .recent
            .iter()
            .skip(1)
            .map(|recent| recent.changed_keys)
            .sum();
        let cached = self.cache.lock().bytes + self.trace_cache.lock().bytes;
        self.pending_bytes() + recent_keys * RECENT_KEY_BYTES + cached
    }

    /// Flushes, and empties the caches. Reads of earlier blocks are slower afterwards.
    pub fn free_spare(&self) -> Result<(), StoreError> {
        self.flush()?;
        self.cache.lock().clear();
        *self.trace_cache.lock() = TraceCache::default();
        let mut inner = self.write();
        let older = inner.recent.len().saturating_sub(1);
        inner.recent.drain(..older);
        inner.rewound = Rewound::default();
        Ok(())
    }
}
