//! Lets unused chains sleep, and ends those that have expired. One task does that for all chains of a member.
//!
//! A member tells the others which chains its clients use. A request postpones an expiry before it is served, and the
//! leader does so for open sockets and filters. Only the leader deletes a chain, by the cluster's time.

use super::{
    ChainError, Chains, NamedChain,
    expiry::{Fate, Watch, after_use},
};
use crate::{
    Replica,
    api::{Backend as _, WriteError},
    message::{self, Request},
    start::Inner,
};
use alloy::primitives::Bytes;
use futures::future::{FutureExt as _, pending, select, select_all};
use praline_chain::{
    catalogue::{CatalogueChange, Listing},
    policy::PolicyChange,
};
use std::{
    collections::BTreeMap,
    pin::pin,
    sync::{Arc, Weak, atomic::Ordering::Relaxed},
    time::Duration,
};

/// The time after its last entry at which a chain ends that its creator has not completed.
pub(super) const UNPUBLISHED_TTL_MS: u64 = 600_000;
/// The shortest time between two rounds.
const PERIOD_MS_MIN: u64 = 100;
/// The time after which an idle chain that was not stored yet is looked at again.
const SLEEP_RETRY_MS: u64 = 1_000;
/// How exactly the log records the last use of a chain that never expires.
const USE_RECORD_MS: u64 = 3_600_000;
/// The time limit of a report to another member.
const REPORT_LIMIT: Duration = Duration::from_secs(10);

impl Chains {
    /// Returns the time without use after which a chain ends, if it does.
    fn ttl_ms(&self, listing: &Listing) -> Option<u64> {
        if !listing.is_published {
            return Some(UNPUBLISHED_TTL_MS);
        }
        Some(listing.ttl_ms)
            .filter(|ttl_ms| *ttl_ms > 0 && !self.settings().configured.contains_key(&listing.name))
    }

    /// Postpones the expiry of a chain that a client uses now, unless it is far enough.
    pub(super) async fn store_use(&self, number: u64, listing: &Listing) {
        let now_ms = self.main.0.environment.now_ms();
        let left_ms = listing.expires_at_ms.saturating_sub(now_ms);
        if let Some(ttl_ms) = self.ttl_ms(listing).filter(|ttl_ms| left_ms < *ttl_ms) {
            // After an error, the leader still learns of the use by a report.
            drop(
                self.change(CatalogueChange::Renew(vec![(
                    number,
                    after_use(now_ms, ttl_ms),
                )]))
                .await,
            );
        }
    }

    /// Returns the names of the on-demand chains, beginning with the one that has been idle longest.
    pub fn idle_longest(&self) -> Vec<String> {
        let main = self.main.local();
        let settings = self.settings();
        let mut chains: Vec<_> = main.catalogue().iter().collect();
        chains.retain(|(_, listing)| {
            listing.is_published && !settings.configured.contains_key(&listing.name)
        });
        // The ledger orders the uses since this member's start, and the log has the earlier ones.
        chains.sort_by_cached_key(|(number, listing)| {
            let account = self.set.ledger.get(*number).unwrap_or_default();
            let logged_ms = listing
                .expires_at_ms
                .saturating_sub(after_use(0, listing.ttl_ms));
            (account.used_at, logged_ms)
        });
        let listings = chains.into_iter().map(|(_, listing)| listing);
        listings.map(|listing| listing.name.clone()).collect()
    }

    /// Sets a chain's `ttl`, which counts from now.
    pub(super) async fn write_lifetime(
        &self,
        number: u64,
        ttl_ms: u64,
        is_default: bool,
    ) -> Result<(), WriteError> {
        let expires_at_ms = after_use(self.main.0.environment.now_ms(), ttl_ms);
        self.main
            .write_policy(PolicyChange::Lifetime {
                number,
                ttl_ms,
                is_default,
                expires_at_ms,
            })
            .await
    }

    /// Gives a changed default to the chains that have no `ttl` of their own.
    async fn follow_default_ttl(&self) -> Result<(), WriteError> {
        let (catalogue, ttl_ms) = (
            Arc::clone(self.main.local().catalogue()),
            self.settings().ttl_ms,
        );
        for (number, listing) in catalogue.iter() {
            if listing.is_published && listing.ttl_ms != ttl_ms && catalogue.has_default_ttl(number)
            {
                self.write_lifetime(number, ttl_ms, true).await?;
            }
        }
        Ok(())
    }

    /// Opens the configured chains, because a chain mines at intervals only in the leader's memory.
    async fn load_configured(&self) {
        for name in self.settings().configured.keys() {
            if let Err(error @ ChainError::Damaged(..)) = self.load(name).await {
                tracing::error!("{error}");
            }
        }
    }

    /// Returns the time between two reports of a chain's use, and between two looks at it.
    pub(super) fn period_ms(&self, listing: &Listing) -> u64 {
        (self
            .settings()
            .idle_ms
            .min(self.ttl_ms(listing).unwrap_or(u64::MAX))
            / 4)
        .max(PERIOD_MS_MIN)
    }

    /// Tells the leader which chains this member's clients watch, because only the leader mines at intervals.
    pub fn report_watched(&self) {
        let Inner {
            log, environment, ..
        } = &*self.main.0;
        let Some(leader) = log.view().leader.filter(|leader| *leader != log.id()) else {
            return;
        };
        for chain in self.set.all() {
            let mines = chain.shared.head().settings().interval_mining_ms > 0;
            if mines && chain.shared.policy.is_on_demand() && self.set.is_in_use(&chain) {
                let request = message::watch_report(chain.number);
                environment.spawn(log.call(leader, request, REPORT_LIMIT).map(drop).boxed());
            }
        }
    }

    /// Tells the other members that a chain is in use, unless they have just been told.
    pub(super) fn report_use(&self, chain: &NamedChain, listing: &Listing) {
        let Inner {
            log, environment, ..
        } = &*self.main.0;
        let now_ms = environment.monotonic_ms();
        {
            let mut reported_ms = chain.marks.reported_ms.lock();
            if reported_ms.is_some_and(|reported_ms| {
                now_ms.saturating_sub(reported_ms) < self.period_ms(listing)
            }) {
                return;
            }
            *reported_ms = Some(now_ms);
        }
        chain.marks.is_used_here.store(false, Relaxed);
        let request =
            message::encode(&Request::Chain(chain.number, Bytes::new())).unwrap_or_default();
        for member in log
            .status()
            .membership
            .members
            .into_keys()
            .filter(|id| *id != log.id() && log.reachable(*id))
        {
            environment.spawn(
                log.call(member, request.clone(), REPORT_LIMIT)
                    .map(drop)
                    .boxed(),
            );
        }
    }
}

#[derive(Debug, Default)]
struct Upkeep {
    /// When each chain in memory was last needed, on the monotonic clock.
    needed_ms: BTreeMap<u64, u64>,
    /// `None` unless this member leads.
    watch: Option<Watch>,
}

/// Runs until the member stops.
pub(super) async fn run(main: Weak<Inner>) {
    let mut upkeep = Upkeep::default();
    while let Some(chains) = main.upgrade().and_then(|main| Chains::of(&Replica(main))) {
        let Inner {
            log, environment, ..
        } = &*chains.main.0;
        let mut events = vec![pending().boxed()];
        if chains.main.local().catalogue().iter().next().is_some() {
            events.push(log.changed());
        }
        chains.set.clock.steady_since_ms(&**environment);
        chains.load_configured().await;
        chains.set.count_sleeping(&chains.main.0.shared);
        let (pause_ms, used) = upkeep.look(&chains);
        let pause_ms = pause_ms
            .into_iter()
            .chain(upkeep.expire(&chains, &used).await)
            .min();
        events.extend(
            pause_ms.map(|pause_ms| {
                environment.sleep(Duration::from_millis(pause_ms.max(PERIOD_MS_MIN)))
            }),
        );
        // A killed member must release its files.
        let Chains { set, main, .. } = chains;
        drop(main);
        select(pin!(set.changed.notified()), select_all(events)).await;
    }
}

impl Upkeep {
    /// Reports the use of the chains in memory, and lets the idle ones sleep. Returns the time until the next look, and
    /// the chains that were used.
    fn look(&mut self, chains: &Chains) -> (Option<u64>, Vec<u64>) {
        let (main, now_ms) = (
            chains.main.local(),
            chains.main.0.environment.monotonic_ms(),
        );
        let leads = chains.main.0.log.view().leads();
        let (before, mut used, mut periods) =
            (std::mem::take(&mut self.needed_ms), Vec::new(), Vec::new());
        for chain in chains.set.all() {
            let Some(listing) = main.catalogue().get(chain.number) else {
                continue;
            };
            chain.measure();
            let marks = &chain.marks;
            if marks.is_used_here.load(Relaxed) {
                chains.report_use(&chain, listing);
            }
            let [is_woken, has_entries, is_used] =
                [&marks.is_woken, &marks.has_entries, &marks.is_used]
                    .map(|mark| mark.swap(false, Relaxed));
            if is_used || (has_entries && !listing.is_published) {
                used.push(chain.number);
            }
            // A leader's own blocks at intervals would keep the chain awake for ever.
            let is_needed = is_woken
                || is_used
                || (has_entries && !leads)
                || !listing.is_published
                || !chain.shared.policy.is_on_demand();
            let needed_ms = before
                .get(&chain.number)
                .filter(|_| !is_needed)
                .copied()
                .unwrap_or(now_ms);
            self.needed_ms.insert(chain.number, needed_ms);
            let is_idle = now_ms.saturating_sub(needed_ms) >= chains.settings().idle_ms;
            if listing.is_published {
                // The last block must be stored first, which takes a second.
                chain.shared.set_initializing(is_idle);
            }
            if is_idle {
                chains.set.put_to_sleep(&chain);
                periods.push(SLEEP_RETRY_MS);
            }
            periods.push(chains.period_ms(listing));
        }
        chains.set.trim(None);
        (periods.into_iter().min(), used)
    }

    /// Postpones the expiry of the used chains, and deletes the expired ones, if this member leads. Returns the time until
    /// the next look.
    async fn expire(&mut self, chains: &Chains, used: &[u64]) -> Option<u64> {
        let Inner {
            log,
            environment,
            shared,
            ..
        } = &*chains.main.0;
        let watch = Watch::at(self.watch, environment.now_ms(), environment.monotonic_ms());
        self.watch = (log.view().leads() && shared.policy.in_force().may_delete).then_some(watch);
        self.watch?;
        if chains.follow_default_ttl().await.is_err() {
            return Some(PERIOD_MS_MIN);
        }
        let main = chains.main.local();
        let (mut renewed, mut reprieved, mut ended, mut pauses) = (Vec::new(), 0, None, Vec::new());
        for (number, listing) in main.catalogue().iter() {
            let Some(ttl_ms) = chains.ttl_ms(listing) else {
                let now_ms = environment.now_ms();
                if used.contains(&number)
                    && now_ms > listing.expires_at_ms.saturating_add(USE_RECORD_MS)
                {
                    renewed.push((number, now_ms));
                }
                continue;
            };
            match watch.fate(listing.expires_at_ms, ttl_ms, used.contains(&number)) {
                Fate::Waits(pause_ms) => pauses.push(pause_ms),
                Fate::Renewed(at_ms) => renewed.push((number, at_ms)),
                Fate::Reprieved(at_ms) => {
                    renewed.push((number, at_ms));
                    reprieved += usize::from(listing.is_published);
                }
                Fate::Deleted => ended = Some((number, &listing.name)),
            }
        }
        // One change at a time, so that each deletion is decided by the newest uses.
        let (change, deleted) = match ended {
            _ if !renewed.is_empty() => (CatalogueChange::Renew(renewed), None),
            Some((number, name)) => (CatalogueChange::Delete(number), Some(name)),
            None => return pauses.into_iter().min(),
        };
        match (chains.change(change).await, deleted) {
            (Err(error), _) => tracing::debug!(%error, "cannot change the expiry of a chain"),
            (Ok(()), Some(name)) => tracing::info!("the unused chain `{name}` has expired"),
            (Ok(()), None) if reprieved > 0 => tracing::warn!(
                "{reprieved} of the named chains were due to expire during an outage or a jump of the clock, and end later \
                 instead: `praline chain list` shows when, and any request keeps one"
            ),
            (Ok(()), None) => {}
        }
        Some(PERIOD_MS_MIN)
    }
}
