//! `evm_snapshot` and `evm_revert`. A snapshot is a clone of what a revert restores, so both cost O(1).
//!
//! A revert restores blocks, state, pool, the chain's clock and the settings of the next block. It removes its own
//! snapshot and all later ones. A revert to a removed snapshot returns `false` and changes nothing.
//!
//! A rollback and a reorg remove the snapshots that were taken after the block that stays. A reset and a loaded dump
//! remove all snapshots.
//!
//! A revert does not change mining modes, impersonations, limits, keys and values, or the outcomes of requests. It
//! restores the clock's *offset*, not its time: the clock then shows the time as if nothing had happened.

use super::settings::Settings;
use crate::{
    ApplyError, Head, Rejection,
    archive::{RevertPoint, StateChanges, StoreError},
    command::Outcome,
    history::History,
    persistent::take_above,
    pool::Pool,
    state::State,
};
use alloy::primitives::{Address, B256};
use std::sync::Arc;

/// The number of snapshots beyond which a plain `Cheat::Snapshot` removes the oldest, as old logs rely on. A leader
/// refuses it there; `Cheat::FurtherSnapshot` removes none.
pub const SNAPSHOTS_MAX: usize = 16_384;

/// The number of blocks, and of snapshots, that may follow a recent snapshot.
const RECENT_MAX: usize = 16;

/// The advice in each refusal of a snapshot.
pub const DROP_SNAPSHOTS: &str = "drop old ones with `evm_dropSnapshot(ID, {\"before\": true})` or `praline snapshot drop ID --before`";

/// The snapshots to which a revert is possible, by [key](super::snapshot_ids).
#[derive(Clone, Debug)]
pub(crate) struct Snapshots {
    pub(crate) live: imbl::OrdMap<u64, Snapshot>,
    pub(crate) next_id: u64,
    /// The sum of their pools, bytes.
    pub(crate) pool_bytes: usize,
}

impl Default for Snapshots {
    fn default() -> Self {
        Self::new(imbl::OrdMap::new(), 1)
    }
}

/// The parts of a chain that a revert restores.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub(crate) head: Arc<Head>,
    pub(crate) hashes: imbl::OrdMap<u64, B256>,
    /// `None` for a snapshot in pruned history. The archive has its state, so that memory does not grow with it.
    pub(crate) state: Option<State>,
    pub(crate) pool: Pool,
    pub(crate) next_block: NextBlock,
    pub(crate) version: u64,
}

/// The settings that apply to the next block only, and those that a revert restores with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct NextBlock {
    time_offset_seconds: i128,
    timestamp: Option<u64>,
    base_fee: Option<u64>,
    prev_randao: Option<B256>,
    coinbase: Address,
}

impl NextBlock {
    pub(crate) fn of(settings: &Settings) -> Self {
        Self {
            time_offset_seconds: settings.time_offset_seconds,
            timestamp: settings.next_block_timestamp,
            base_fee: settings.next_base_fee,
            prev_randao: settings.next_prev_randao,
            coinbase: settings.coinbase,
        }
    }

    pub(crate) fn restore(self, settings: &mut Settings) {
        settings.time_offset_seconds = self.time_offset_seconds;
        settings.next_block_timestamp = self.timestamp;
        settings.next_base_fee = self.base_fee;
        settings.next_prev_randao = self.prev_randao;
        settings.coinbase = self.coinbase;
    }
}

impl Snapshots {
    pub(crate) fn new(live: imbl::OrdMap<u64, Snapshot>, next_id: u64) -> Self {
        Self {
            pool_bytes: live
                .values()
                .map(|snapshot| pool_size(&snapshot.pool))
                .sum(),
            live,
            next_id,
        }
    }

    /// Adds a snapshot and returns its id.
    fn take(&mut self, snapshot: Snapshot) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.pool_bytes += pool_size(&snapshot.pool);
        self.live.insert(id, snapshot);
        id
    }

    /// Removes the snapshots that were taken after a version of the chain.
    pub(crate) fn remove_after(&mut self, version: u64) {
        // Later ids have later versions.
        let later = self.live.iter().rev();
        let later = later.take_while(|(_, snapshot)| snapshot.version > version);
        for id in later.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.remove(id);
        }
    }

    /// Frees the states of the snapshots whose block is below `number`.
    pub(crate) fn unload_below(&mut self, number: u64) {
        let below = self.live.iter();
        let below = below.take_while(|(_, snapshot)| snapshot.head.header.number < number);
        let loaded = below.filter(|(_, snapshot)| snapshot.state.is_some());
        for id in loaded.map(|(id, _)| *id).collect::<Vec<_>>() {
            if let Some(snapshot) = self.live.get_mut(&id) {
                snapshot.state = None;
            }
        }
    }

    /// Removes the snapshots with a higher key.
    fn remove_above(&mut self, key: u64) {
        for (_, later) in take_above(&mut self.live, key) {
            self.pool_bytes -= pool_size(&later.pool);
        }
    }

    pub(super) fn remove(&mut self, id: u64) -> Option<Snapshot> {
        let snapshot = self.live.remove(&id)?;
        self.pool_bytes -= pool_size(&snapshot.pool);
        Some(snapshot)
    }
}

/// The memory of a transaction besides its bytes. After a restart, the snapshots do not share their transactions.
const TRANSACTION_BYTES: usize = 1024;

fn pool_size(pool: &Pool) -> usize {
    pool.bytes() + pool.len() * TRANSACTION_BYTES
}

impl crate::Chain {
    /// Returns the key of the snapshot that clients know by this id, if that exists.
    pub(crate) fn snapshot_key(&self, id: u64) -> Option<u64> {
        let key = self.appendix.snapshot_ids.key_of(id);
        (self.snapshots.live.contains_key(&key) && Some(key) != self.baseline_key()).then_some(key)
    }

    pub(super) fn snapshot(&self, id: u64) -> Option<&Snapshot> {
        self.snapshots.live.get(&self.snapshot_key(id)?)
    }

    /// Returns the snapshots that clients know, with their keys.
    fn clients_snapshots(&self) -> impl Iterator<Item = (u64, &Snapshot)> {
        let live = self.snapshots.live.iter();
        live.map(|(key, snapshot)| (*key, snapshot))
            .filter(|(key, _)| Some(*key) != self.baseline_key())
    }

    /// Adds a snapshot of the chain, and returns its key.
    pub(super) fn take_snapshot(&mut self) -> u64 {
        self.snapshots.take(Snapshot {
            head: self.head.clone(),
            hashes: self.hashes.clone(),
            state: Some(self.state.clone()),
            pool: self.pool.clone(),
            next_block: NextBlock::of(&self.settings),
            version: self.version,
        })
    }

    pub(super) fn take_clients_snapshot(&mut self) -> Outcome {
        let key = self.take_snapshot();
        Outcome::Snapshot(self.appendix.snapshot_ids.id_of(key))
    }

    /// Evicts the oldest snapshot if a plain `Cheat::Snapshot` would exceed the limit.
    pub(super) fn make_room_for_snapshot(&mut self) {
        let oldest = self.clients_snapshots().next().map(|(key, _)| key);
        if self.snapshot_count() >= SNAPSHOTS_MAX
            && let Some(oldest) = oldest
        {
            self.snapshots.remove(oldest);
        }
    }

    pub(super) fn revert(
        &mut self,
        id: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<Outcome, ApplyError> {
        let Some(key) = self.snapshot_key(id) else {
            return Ok(Outcome::Flag(false));
        };
        self.return_to_snapshot(key, history, changes)?;
        self.snapshots.remove(key);
        self.restore_block_gas_limit(id);
        if self.appendix.habits.reuses_snapshot_ids {
            self.reuse_snapshot_id(id);
        }
        Ok(Outcome::Flag(true))
    }

    /// Restores a snapshot, and removes the later ones. The snapshot itself stays, with its state
    /// in memory.
    pub(super) fn return_to_snapshot(
        &mut self,
        key: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<RevertPoint, ApplyError> {
        self.snapshots.remove_above(key);
        let kept = self.snapshots.live.get_mut(&key).ok_or(StoreError::Stale)?;
        let state = if let Some(state) = &kept.state {
            state.clone()
        } else {
            let state = history.snapshot_state(&self.state, self.version - 1, kept.version)?;
            kept.pool.follow_all(&state);
            kept.state.insert(state).clone()
        };
        let snapshot = kept.clone();

        let point = RevertPoint {
            block_number: snapshot.head.header.number,
            version: snapshot.version,
        };
        changes.revert = Some(point);
        changes.add_later_facts(&self.state, snapshot.version);
        self.head = snapshot.head;
        self.hashes = snapshot.hashes;
        self.state = state.informed_by(&self.state);
        self.state.settle();
        // The price bump is a setting, which a revert leaves alone.
        let price_bump = self.pool.changed_price_bump;
        self.pool = snapshot.pool;
        self.pool.changed_price_bump = price_bump;
        self.drop_orphans();
        snapshot.next_block.restore(&mut self.settings);
        self.appendix.last_busy_block = None;
        Ok(point)
    }

    /// Returns whether a return to a snapshot has little to remove, as after a usual test.
    pub(crate) fn is_recent_snapshot(&self, key: u64) -> bool {
        let live = &self.snapshots.live;
        live.get(&key).is_some_and(|snapshot| {
            let blocks = (self.head.header.number).abs_diff(snapshot.head.header.number);
            snapshot.state.is_some()
                && blocks <= RECENT_MAX as u64
                && live.range(key..).nth(RECENT_MAX).is_none()
        })
    }

    /// Checks that a snapshot with the current pool fits into the checkpoints.
    pub fn check_snapshot_room(&self, limit: crate::limits::Limit) -> Result<(), Rejection> {
        if pool_size(&self.pool) == 0 {
            return Ok(());
        }
        let held = self.snapshots.pool_bytes;
        let what = "bytes of transactions that wait in snapshots";
        let checked = limit.check(held + pool_size(&self.pool), what);
        Ok(checked.map_err(|exceeded| exceeded.advising(DROP_SNAPSHOTS))?)
    }

    /// Removes the snapshots with the ids from `first` to `last`.
    pub(crate) fn drop_snapshots(&mut self, first: u64, last: u64) {
        // Snapshots of an older version are then written once more, and never again.
        self.appendix.separate_snapshots = true;
        let [first, last] = [first, last].map(|id| self.appendix.snapshot_ids.key_of(id));
        let keys = self.snapshots.live.range(first..).map(|(key, _)| *key);
        for key in keys.take_while(|key| *key <= last).collect::<Vec<_>>() {
            if Some(key) != self.baseline_key() {
                self.snapshots.remove(key);
            }
        }
    }

    /// Returns the number of snapshots to which a revert is possible.
    pub fn snapshot_count(&self) -> usize {
        self.snapshots.live.len() - usize::from(self.baseline().is_some())
    }

    /// Returns the snapshots to which a revert is possible: id, and number and hash of the newest block.
    pub fn live_snapshots(&self) -> impl Iterator<Item = (u64, u64, B256)> + '_ {
        let ids = &self.appendix.snapshot_ids;
        self.clients_snapshots()
            .map(|(key, Snapshot { head, .. })| (ids.id_of(key), head.header.number, head.hash))
    }
}

#[cfg(test)]
mod tests {
    use super::{RECENT_MAX, SNAPSHOTS_MAX};
    use crate::{
        command::{Cheat, Outcome},
        spec::Hardfork,
        testing::{TestNode, spec},
    };

    #[test]
    fn a_snapshot_is_recent_until_many_follow_it() {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        for _ in 0..=RECENT_MAX {
            node.cheat(Cheat::Snapshot);
        }
        let recent = [1, 2, 100].map(|id| node.chain.is_recent_snapshot(id));
        assert_eq!(recent, [false, true, false]);
    }

    #[test]
    fn no_snapshot_is_dropped_to_make_room() {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        for _ in 0..SNAPSHOTS_MAX {
            node.cheat(Cheat::Snapshot);
        }
        assert!(node.chain.resolve_cheat(Cheat::Snapshot, 0).is_err());
        assert!(node.chain.resolve_cheat(Cheat::FurtherSnapshot, 0).is_ok());
        node.cheat(Cheat::FurtherSnapshot);
        assert_eq!(node.cheat(Cheat::Revert { id: 1 }), Outcome::Flag(true));
    }
}
