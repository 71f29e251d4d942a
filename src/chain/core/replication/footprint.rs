//! Estimates the memory of the parts of a chain that its archive does not count.

use crate::Chain;

/// The memory of a pooled transaction beside its bytes, which take twice their size with the buffers of their request.
const TRANSACTION_BYTES: usize = 1024;
/// The memory of a snapshot, with the nodes of persistent maps that the next change copies.
const SNAPSHOT_BYTES: usize = 8 << 10;
/// The memory of a small entry in a persistent map.
const ENTRY_BYTES: usize = 256;

/// The approximate memory of a chain's pool, snapshots, pushed values, outcomes of requests and lists of accounts.
#[derive(Clone, Copy, Debug)]
pub struct Footprint([usize; 5]);

impl Footprint {
    /// Returns the sum of the parts.
    #[doc(hidden)]
    pub fn bytes(&self) -> usize {
        self.0.iter().sum()
    }

    /// Returns the bytes by which the parts have grown since `earlier`. A part that has shrunk frees nothing, because
    /// the earlier chain still has it.
    pub fn growth_since(&self, earlier: &Self) -> usize {
        let parts = self.0.iter().zip(earlier.0);
        parts.map(|(now, then)| now.saturating_sub(then)).sum()
    }
}

impl Chain {
    /// Returns the memory of everything but blocks and state, in constant time.
    pub fn footprint(&self) -> Footprint {
        let settings = &self.settings;
        let accounts =
            settings.impersonated.len() + settings.signatures.len() + settings.keyring.count();
        Footprint([
            2 * self.pool.bytes() + self.pool.len() * TRANSACTION_BYTES,
            self.snapshots.pool_bytes + self.snapshot_count() * SNAPSHOT_BYTES,
            self.kv_bytes() + self.kv_len() * ENTRY_BYTES,
            self.sessions.count() * ENTRY_BYTES,
            accounts * ENTRY_BYTES,
        ])
    }
}
