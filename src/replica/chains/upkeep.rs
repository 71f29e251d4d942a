//! Lets unused chains sleep, and ends those that have expired. One task does that for all chains of a member.
//!
//! A member tells the others which chains its clients use. Only the leader postpones an expiry or deletes a chain, by an
//! entry, so no member's own clock decides that.

use super::{Chains, NamedChain};
use crate::{
    Replica,
    api::Backend as _,
    message::{self, Request},
    start::Inner,
};
use alloy::primitives::Bytes;
use futures::future::{FutureExt as _, pending, select, select_all};
use praline_chain::catalogue::{CatalogueChange, Listing};
use std::{
    collections::BTreeMap,
    pin::pin,
    sync::{Weak, atomic::Ordering::Relaxed},
    time::Duration,
};

/// The time after its last entry at which a chain ends that its creator has not completed.
pub(super) const UNPUBLISHED_TTL_MS: u64 = 600_000;
/// The time for which a member leads before it deletes a chain with a longer `ttl`. After an outage, clients return first.
const GRACE_MS: u64 = 600_000;
/// The shortest time between two rounds.
const PERIOD_MS_MIN: u64 = 100;
/// The time after which an idle chain that was not stored yet is looked at again.
const SLEEP_RETRY_MS: u64 = 1_000;
/// The time limit of a report to another member.
const REPORT_LIMIT: Duration = Duration::from_secs(10);

/// Returns the expiry of a chain that was just used. It is an eighth later than needed, so that few uses need an entry.
pub(super) fn expiry(now_ms: u64, ttl_ms: u64) -> u64 {
    now_ms.saturating_add(ttl_ms).saturating_add(ttl_ms / 8)
}

impl Chains {
    /// Returns the time without use after which a chain ends, if it does.
    fn ttl_ms(&self, listing: &Listing) -> Option<u64> {
        if !listing.is_published {
            return Some(UNPUBLISHED_TTL_MS);
        }
        Some(listing.ttl_ms)
            .filter(|ttl_ms| *ttl_ms > 0 && !self.settings.configured.contains_key(&listing.name))
    }

    /// Returns the time between two reports of a chain's use, and between two looks at it.
    fn period_ms(&self, listing: &Listing) -> u64 {
        (self
            .settings
            .idle_ms
            .min(self.ttl_ms(listing).unwrap_or(u64::MAX))
            / 4)
        .max(PERIOD_MS_MIN)
    }

    /// Tells the other members that a chain is in use, unless they have just been told. Returns whether it did.
    pub(super) fn report_use(&self, chain: &NamedChain, listing: &Listing) -> bool {
        let Inner {
            log, environment, ..
        } = &*self.main.0;
        let now_ms = environment.monotonic_ms();
        {
            let mut reported_ms = chain.marks.reported_ms.lock();
            if reported_ms.is_some_and(|reported_ms| {
                now_ms.saturating_sub(reported_ms) < self.period_ms(listing)
            }) {
                return false;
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
        true
    }
}

#[derive(Debug, Default)]
struct Upkeep {
    /// When each chain in memory was last needed, on the monotonic clock.
    needed_ms: BTreeMap<u64, u64>,
    /// Since when this member leads, on that clock.
    leads_since_ms: Option<u64>,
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
        self.leads_since_ms = leads.then(|| self.leads_since_ms.unwrap_or(now_ms));
        let (before, mut used, mut periods) =
            (std::mem::take(&mut self.needed_ms), Vec::new(), Vec::new());
        for chain in chains.set.all() {
            let Some(listing) = main.catalogue().get(chain.number) else {
                continue;
            };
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
                || !chain.shared.may_sleep.load(Relaxed);
            let needed_ms = before
                .get(&chain.number)
                .filter(|_| !is_needed)
                .copied()
                .unwrap_or(now_ms);
            self.needed_ms.insert(chain.number, needed_ms);
            let is_idle = now_ms.saturating_sub(needed_ms) >= chains.settings.idle_ms;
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
        (periods.into_iter().min(), used)
    }

    /// Postpones the expiry of the used chains, and deletes the expired ones, if this member leads. Returns the time until
    /// the next expiry.
    async fn expire(&self, chains: &Chains, used: &[u64]) -> Option<u64> {
        let (main, environment) = (chains.main.local(), &chains.main.0.environment);
        let (now_ms, led_ms) = (
            environment.now_ms(),
            environment
                .monotonic_ms()
                .saturating_sub(self.leads_since_ms?),
        );
        let (mut renewed, mut changes, mut pauses) = (Vec::new(), Vec::new(), Vec::new());
        for (number, listing) in main.catalogue().iter() {
            let Some(ttl_ms) = chains.ttl_ms(listing) else {
                continue;
            };
            let left_ms = listing.expires_at_ms.saturating_sub(now_ms);
            let pause_ms = left_ms.max(ttl_ms.min(GRACE_MS).saturating_sub(led_ms));
            if used.contains(&number) {
                renewed.extend((left_ms < ttl_ms).then(|| (number, expiry(now_ms, ttl_ms))));
            } else if pause_ms == 0 {
                changes.push(CatalogueChange::Delete(number));
            }
            // The wall clock may jump, and a laptop may sleep.
            pauses.push(pause_ms.min(GRACE_MS));
        }
        changes.extend((!renewed.is_empty()).then_some(CatalogueChange::Renew(renewed)));
        // One change at a time, so that each deletion is decided by the newest uses.
        if let Some(change) = changes.pop()
            && let Err(error) = chains.change(change).await
        {
            tracing::debug!(%error, "cannot change the expiry of a chain");
        }
        pauses.into_iter().min()
    }
}
