//! Finds the codes that no kept state has. The leader frees them by an entry, so all members have the same codes.

use super::{
    Archive,
    encoding::decode_account,
    store::{StoreError, Table},
};
use crate::state::State;
use alloy::primitives::B256;
use std::ops::Bound;

/// The size of codes that is worth a search and an entry, bytes.
const WORTH_BYTES: u64 = 128 << 10;
/// The bytes of code that must come before the next search, for each account and old value that the last one read.
const BYTES_PER_READ: u64 = 16;
/// The number of codes in one entry.
const HASHES_MAX: usize = 65_536;

/// Searches for unused codes, so seldom that the cost of the searches is proportional to what is written.
#[derive(Debug, Default)]
pub struct UnusedCodes {
    /// The bytes of code that the archive had got at the last search.
    appended: u64,
    /// The number of values that the search read.
    reads: u64,
    /// The size of the codes that only old states had then, and the chain's version.
    held: (u64, u64),
}

impl UnusedCodes {
    /// Returns whether enough codes have come, or have left the kept history, since the last search.
    pub fn is_due(&self, archive: &Archive) -> bool {
        let (inner, worth) = (archive.read(), WORTH_BYTES.max(self.reads * BYTES_PER_READ));
        inner.code_bytes.abs_diff(self.appended) >= worth
            || (self.held.0 >= worth && inner.horizon.version >= self.held.1)
    }

    /// Returns the unused codes, or none if they are too few. `head` and `version` are those of the archive's last entry.
    pub fn search(
        &mut self,
        archive: &Archive,
        head: &State,
        version: u64,
    ) -> Result<Vec<B256>, StoreError> {
        let mut unused = head.orphaned_codes();
        let bytes =
            |codes: &alloy::primitives::map::B256Map<usize>| codes.values().sum::<usize>() as u64;
        let orphaned = bytes(&unused);
        *self = Self {
            appended: archive.read().code_bytes,
            reads: head.unordered_accounts().count() as u64,
            held: (0, version),
        };
        if orphaned < WORTH_BYTES {
            return Ok(Vec::new());
        }
        let pinned = archive.pinned()?;
        for layer in pinned.read().layers() {
            for account in layer
                .accounts
                .values()
                .flatten()
                .filter_map(|(_, before)| before.as_ref())
            {
                unused.remove(&account.code_hash);
            }
        }
        let all = (Bound::Unbounded, Bound::Unbounded);
        pinned.store.each(Table::AccountHistory, all, |_, value| {
            self.reads += 1;
            if let Some(account) = decode_account(Table::AccountHistory, value)? {
                unused.remove(&account.code_hash);
            }
            Ok(())
        })?;
        self.held.0 = orphaned - bytes(&unused);
        let mut hashes: Vec<_> = unused.into_keys().collect();
        hashes.sort_unstable();
        hashes.truncate(HASHES_MAX);
        Ok(hashes)
    }
}
