//! Keeps the named chains within a member's budget of memory, and the cluster's budget of disk space.
//!
//! *Invariant.* Only a client's request is refused for lack of room. A committed entry always wakes its chain, which
//! may sleep again right after it.

use super::ChainSet;
use crate::{
    chains::{
        ledger::{ChainCost, RESERVE_SHARE},
        named::NamedChain,
    },
    environment::Environment,
    shared::Shared,
};
use parking_lot::MutexGuard;
use praline_chain::{Rejection, archive::StoreError};
use praline_types::task::block_in_place;
use std::sync::atomic::Ordering::Relaxed;
use std::{sync::Arc, time::Duration};

/// The spare memory of a chain that is worth a flush.
const SPARE_BYTES_MIN: usize = 256 << 10;

/// The time for which a report of a watched chain counts. Members repeat it each second.
const WATCH_TIME: Duration = Duration::from_secs(4);

const MEMORY: fn(&ChainCost) -> u64 = |cost| cost.memory_bytes;
const DISK: fn(&ChainCost) -> u64 = |cost| cost.disk_bytes;

impl ChainSet {
    fn exceeds_memory(&self, added: u64) -> bool {
        self.ledger.total().memory_bytes + added > self.memory_bytes_max.load(Relaxed)
    }

    /// Brings the chains back within the budget of memory, as far as that is possible while `kept` stays awake.
    pub(in crate::chains) fn trim(&self, kept: Option<u64>) {
        if self.exceeds_memory(0) {
            block_in_place(|| self.free_memory(&self.opening.lock(), 0, kept));
        }
    }

    /// Makes room for a sleeping chain, and returns whether it fits.
    pub(super) fn make_room_for(&self, opening: &MutexGuard<'_, ()>, number: u64) -> bool {
        let bytes = self.ledger.get(number).unwrap_or_default().waking_bytes;
        self.free_memory(opening, bytes, None);
        let budget = self.memory_bytes_max.load(Relaxed);
        // A chain that has outgrown the budget by itself can still be read and reset.
        self.ledger.fits(MEMORY, (bytes, bytes), budget)
            || self.ledger.total().memory_bytes <= budget / RESERVE_SHARE
    }

    /// Lets the least recently used chains sleep until there is room for `added` bytes, and then empties the caches of
    /// those that must stay.
    pub(super) fn free_memory(&self, opening: &MutexGuard<'_, ()>, added: u64, kept: Option<u64>) {
        if !self.exceeds_memory(added) {
            return;
        }
        let mut chains = self.all();
        chains
            .sort_by_cached_key(|chain| self.ledger.get(chain.number).unwrap_or_default().used_at);
        let while_short = || chains.iter().take_while(|_| self.exceeds_memory(added));
        let slept = while_short()
            .filter(|chain| Some(chain.number) != kept)
            .try_for_each(|chain| self.evict(opening, chain));
        let emptied = while_short()
            .filter(|chain| {
                !chain.store.is_closed() && chain.shared.archive.spare_bytes() >= SPARE_BYTES_MIN
            })
            .try_for_each(|chain| chain.shared.archive.free_spare().map(|()| chain.measure()));
        if let Err(error) = slept.and(emptied) {
            // The member's next flush stops it.
            tracing::warn!(%error, "cannot free the memory of a chain");
        }
    }

    /// Returns whether a client of this member has a request, a socket, a branch or a filter on a chain.
    pub(in crate::chains) fn is_in_use(&self, chain: &NamedChain) -> bool {
        chain.is_held() || self.host().is_some_and(|host| host.needs(chain))
    }

    /// Keeps a chain awake for a while, because another member's clients wait for its blocks.
    pub(crate) async fn watch(
        self: &Arc<Self>,
        main: &Arc<Shared>,
        number: u64,
        environment: &dyn Environment,
    ) {
        let Ok(chain) = self
            .wake(main, (number, super::Need::Always), environment)
            .await
        else {
            return;
        };
        chain.marks.is_used.store(true, Relaxed);
        chain.marks.watches.fetch_add(1, Relaxed);
        let (chain, pause) = (Arc::downgrade(&*chain), environment.sleep(WATCH_TIME));
        environment.spawn(Box::pin(async move {
            pause.await;
            if let Some(chain) = chain.upgrade() {
                chain.marks.watches.fetch_sub(1, Relaxed);
            }
        }));
    }

    /// Stores a chain and removes it from the memory, unless it is in use.
    fn evict(&self, _opening: &MutexGuard<'_, ()>, chain: &NamedChain) -> Result<(), StoreError> {
        let is_watched_elsewhere = chain.marks.watches.load(Relaxed) > 0;
        if !chain.shared.policy.is_on_demand() || is_watched_elsewhere || self.is_in_use(chain) {
            return Ok(());
        }
        let Some(_applier) = chain.applier.try_lock() else {
            return Ok(());
        };
        // A whole request may come and go during the flush, and leave a branch or a filter.
        let used_at = || self.ledger.get(chain.number).map(|account| account.used_at);
        let used_before = used_at();
        chain.flush()?;
        while chain.shared.archive.sweep()? {}
        self.remove_if(chain, || used_at() == used_before);
        Ok(())
    }

    /// Explains why a chain gets no memory.
    pub(in crate::chains) fn memory_shortage(&self) -> String {
        format!(
            "the chains in use take {} bytes of memory, and the limit is {} (`cluster.chains_memory_bytes_max`); `praline chain list` \
             shows the largest ones",
            self.ledger.total().memory_bytes,
            self.memory_bytes_max.load(Relaxed)
        )
    }

    fn disk_shortage(&self, bytes_max: u64) -> String {
        format!(
            "the named chains store {} bytes, and the limit is {bytes_max} (`cluster.chains_disk_bytes_max`); `praline chain list` \
             shows the largest ones",
            self.ledger.total().disk_bytes
        )
    }

    /// Describes the budgets that are exceeded.
    pub(crate) fn shortages(&self, main: &Shared) -> Vec<String> {
        let bytes_max = main.policy.in_force().chains_disk_bytes_max;
        let is_full = self.ledger.total().disk_bytes > bytes_max;
        let disk = is_full.then(|| self.disk_shortage(bytes_max));
        let memory = self.exceeds_memory(0).then(|| self.memory_shortage());
        disk.into_iter().chain(memory).collect()
    }

    /// Refuses to let a chain grow beyond a budget. Without a number, the growth may use the reserves.
    pub(in crate::chains) fn check_growth(
        &self,
        shared: &Shared,
        number: Option<u64>,
    ) -> Result<(), Rejection> {
        if number.is_some() {
            self.trim(number);
        }
        let own = number
            .and_then(|number| self.ledger.get(number))
            .unwrap_or_default()
            .cost;
        let disk_bytes_max = shared.policy.in_force().chains_disk_bytes_max;
        let shortage = if !self.ledger.fits(DISK, (own.disk_bytes, 0), disk_bytes_max) {
            self.disk_shortage(disk_bytes_max)
        } else if !self.ledger.fits(
            MEMORY,
            (own.memory_bytes, 0),
            self.memory_bytes_max.load(Relaxed),
        ) {
            self.memory_shortage()
        } else {
            return Ok(());
        };
        Err(Rejection::InvalidValue(format!(
            "{shortage}, which you can revert, reset or delete"
        )))
    }

    /// Gives the ledger the stored sizes of the chains that have not been awake since the start, or since a snapshot.
    pub(in crate::chains) fn count_sleeping(&self, main: &Shared) {
        let head = main.head();
        for (number, _) in head
            .catalogue()
            .iter()
            .filter(|(number, _)| self.ledger.get(*number).is_none())
        {
            // The applier may be opening or deleting this chain, and then wakes the upkeep again.
            let Some(_opening) = self.opening.try_lock() else {
                return;
            };
            if self.listing(main, number).is_some()
                && let Ok(store) = self.nest.store(number)
            {
                self.ledger.open(number);
                self.ledger
                    .change(number, |account| account.cost.disk_bytes = store.bytes());
            }
        }
    }
}
