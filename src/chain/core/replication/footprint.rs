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

/// The memory of the old states that a chain's snapshots hold. Each snapshot is compared once, with the one before it.
#[derive(Debug, Default)]
pub struct SnapshotSizes {
    /// The snapshots before this id belong to another chain.
    first_id: u64,
    by_id: std::collections::BTreeMap<u64, usize>,
    total: usize,
    /// The number of snapshots, the next id and the first block with a state, at the last measurement.
    measured: (usize, u64, u64),
}

impl SnapshotSizes {
    /// Counts only the snapshots that this chain does not have yet.
    pub fn after(chain: &Chain) -> Self {
        Self {
            first_id: chain.snapshots.next_id,
            ..Self::default()
        }
    }

    /// Returns the bytes. Snapshots before `first_state_block` have given up their states.
    pub fn measure(&mut self, chain: &Chain, first_state_block: u64) -> usize {
        let (live, (count, next_id, horizon)) = (&chain.snapshots.live, self.measured);
        if live.len() != count + live.range(next_id..).count() || first_state_block != horizon {
            self.by_id.retain(|id, _| {
                live.get(id)
                    .is_some_and(|snapshot| snapshot.state.is_some())
            });
            self.total = self.by_id.values().sum();
        }
        for (id, snapshot) in live.range(next_id.max(self.first_id)..) {
            let older = live
                .range(..*id)
                .next_back()
                .and_then(|(_, older)| older.state.as_ref());
            if let Some((older, newer)) = older.zip(snapshot.state.as_ref()) {
                let bytes = crate::state::unshared_bytes(older, newer);
                self.total += bytes;
                self.by_id.insert(*id, bytes);
            }
        }
        self.measured = (live.len(), chain.snapshots.next_id, first_state_block);
        self.total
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
