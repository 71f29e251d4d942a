//! Lets a fork mine a transaction whose storage keys depend on its block, or on other writes.
//!
//! The next attempt on the same parent gets the same timestamp. If the chain has changed so that
//! the transaction needs other facts than those that were fetched, its keys have *moved*. After one
//! move, interval blocks wait for the transaction, and after two, so do other writes. Such a *hold*
//! has a time limit. Transactions whose keys stay never cause one.

use super::{Producer, Submission, Submitted, mine::MiningPlan, transactions::Accepted};
use alloy::primitives::B256;
use futures::future::{BoxFuture, FutureExt as _, pending};
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Command, Extension, Write},
    facts::FactKey,
    pool::Pool,
};
use praline_types::{RequestId, task::block_in_place};
use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Once},
    time::Duration,
};

/// The number of moves from which other writes wait.
const MOVES_TO_HOLD_WRITES: u32 = 2;
/// The length of a transaction's first hold. It doubles whenever it was too short.
const HOLD_MS_FIRST: u64 = 15_000;
const HOLD_MS_MAX: u64 = 120_000;
/// The timeout for the retry of a request, counted from the arrival of its facts.
const RETURN_MS: u64 = 3_000;
/// The time between two looks at a hold.
const CHECK_MS: u64 = 100;
/// The number of transactions that are followed. Further ones get their turn later.
const WAITERS_MAX: usize = 256;

/// Identifies a transaction. Before it is in the pool, each attempt may sign another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum WaiterId {
    Request(RequestId),
    Pooled(B256),
}

/// The input of a block that has lacked facts.
struct Attempt {
    chain: Chain,
    pool: Pool,
    timestamp: u64,
    /// The value of [`Retries::changes`] at the time.
    changes: u64,
}

/// A transaction that has lacked facts in its last attempt.
struct Waiter {
    attempt: Arc<Attempt>,
    hash: B256,
    keys: Vec<FactKey>,
    /// The requests that fetch the facts and then return. Without any, this node does both.
    askers: Vec<RequestId>,
    attempted_ms: u64,
    moves: u32,
    hold_ms: u64,
}

impl Waiter {
    /// Returns whether its first fact has arrived. The later keys rest on guesses.
    fn can_continue(&self, chain: &Chain) -> bool {
        self.keys
            .first()
            .is_none_or(|key| !chain.state().lacks(key))
    }
}

struct Hold {
    id: WaiterId,
    end_ms: u64,
    /// The last time at which the holder was seen to wait for the network.
    fetching_ms: u64,
}

#[derive(Default)]
pub(super) struct Retries {
    waiters: BTreeMap<WaiterId, Waiter>,
    hold: Option<Hold>,
    /// The writes that wait for the hold, each with the time of its arrival.
    parked: Vec<(Submission, u64)>,
    /// The requests that are being processed, unless they only bring facts.
    pub(super) acting: Vec<RequestId>,
    /// The number of entries other than facts that this node has proposed.
    pub(super) changes: u64,
}

impl Retries {
    fn holder(&self) -> Option<&Waiter> {
        self.waiters.get(&self.hold.as_ref()?.id)
    }

    pub(super) fn holds_blocks(&self) -> bool {
        self.holder().is_some()
    }

    /// Returns the timestamp of an earlier attempt at the block that is about to be built.
    pub(super) fn timestamp(&self, chain: &Chain) -> Option<u64> {
        let is_resumed = |waiter: &&Waiter| {
            waiter.askers == self.acting
                || waiter
                    .askers
                    .iter()
                    .any(|asker| self.acting.contains(asker))
        };
        let waiters = self.holder().into_iter().chain(self.waiters.values());
        let mut attempts = waiters.filter(is_resumed).map(|waiter| &waiter.attempt);
        let same = attempts.find(|attempt| {
            attempt.chain.head().hash == chain.head().hash
                && attempt.chain.settings() == chain.settings()
        });
        same.map(|attempt| attempt.timestamp)
    }

    /// Returns the requests that now wait for a transaction. Those of earlier attempts at the same
    /// block stay, because two clients that mine would otherwise replace each other's timestamp.
    fn askers_of(&self, id: WaiterId, chain: &Chain) -> Vec<RequestId> {
        let earlier = self.waiters.get(&id).filter(|waiter| {
            !self.acting.is_empty() && waiter.attempt.chain.head().hash == chain.head().hash
        });
        let others = earlier
            .into_iter()
            .flat_map(|waiter| &waiter.askers)
            .filter(|asker| !self.acting.contains(asker))
            .take(WAITERS_MAX);
        self.acting.iter().chain(others).copied().collect()
    }

    /// Gives the hold to the transaction of this attempt that has moved most, unless another has
    /// it.
    fn begin_hold(&mut self, attempt: &Arc<Attempt>, now_ms: u64) {
        if let Some(hold) = &mut self.hold
            && let Some(holder) = self.waiters.get(&hold.id)
        {
            hold.fetching_ms = hold.fetching_ms.max(holder.attempted_ms);
            return;
        }
        let moved = self
            .waiters
            .iter()
            .filter(|(_, waiter)| waiter.moves > 0 && Arc::ptr_eq(&waiter.attempt, attempt));
        if let Some((id, waiter)) = moved.max_by_key(|(_, waiter)| waiter.moves) {
            static SAID: Once = Once::new();
            SAID.call_once(|| {
                tracing::warn!(
                    "transaction {} has other storage keys in each block, so mining pauses while \
                     Praline fetches them; later pauses are not reported",
                    waiter.hash
                );
            });

            // The transactions of one block share a limit.
            let end_ms = self
                .hold
                .as_ref()
                .map_or(now_ms + waiter.hold_ms, |hold| hold.end_ms);
            self.hold = Some(Hold {
                id: *id,
                end_ms,
                fetching_ms: now_ms,
            });
        }
    }

    /// Forgets the transactions that no longer wait, and ends a hold that is over.
    fn expire(&mut self, chain: Option<&Chain>, now_ms: u64) {
        self.waiters.retain(|id, waiter| {
            let is_open = |chain: &Chain| match id {
                WaiterId::Request(request) => chain.sessions().outcome(request).is_none(),
                WaiterId::Pooled(hash) => chain.pool().get(hash).is_some(),
            };
            chain.is_some_and(is_open) && now_ms < waiter.attempted_ms + HOLD_MS_MAX
        });

        let Some((mut hold, chain)) = self.hold.take().zip(chain) else {
            return;
        };
        let Some(holder) = self.waiters.get_mut(&hold.id) else {
            return;
        };
        if !holder.can_continue(chain) {
            hold.fetching_ms = now_ms;
        }
        if now_ms >= hold.end_ms {
            tracing::warn!(
                "transaction {} needs other values of the live network in each block, and they have \
                 not arrived in time; the chain goes on, and will wait for it again",
                holder.hash
            );
            holder.moves = 0;
            holder.hold_ms = (2 * holder.hold_ms).min(HOLD_MS_MAX);
        } else if now_ms < hold.fetching_ms + RETURN_MS {
            self.hold = Some(hold);
        }
    }
}

/// Returns whether a command is one of the everyday writes that can move a transaction's keys.
pub(super) fn can_move_keys(command: &Command) -> bool {
    command.has_steps()
        || matches!(command, Command::Extension(Extension::AccountCheats(_)))
        || matches!(
            command.as_write(),
            Some(
                Write::Transaction(_)
                    | Write::Unsigned(_)
                    | Write::Permitted { .. }
                    | Write::Cheat(_)
                    | Write::Mine { .. }
                    | Write::MineRange { .. }
            )
        )
}

impl Producer {
    /// Records which transactions of a new block have lacked facts.
    pub(super) fn note_attempt(
        &mut self,
        chain: &Chain,
        pool: &Pool,
        built: &mut BuiltBlock,
        accepted: &Accepted,
    ) {
        let id_of = |hash: &B256| {
            accepted
                .get(hash)
                .map_or(WaiterId::Pooled(*hash), |(_, submission)| {
                    WaiterId::Request(submission.request)
                })
        };
        for mined in &built.block.transactions {
            self.retries.waiters.remove(&id_of(mined.hash()));
        }
        if built.missing_facts.is_empty() {
            return;
        }

        let now_ms = self.environment.monotonic_ms();
        let attempt = Arc::new(Attempt {
            chain: chain.clone(),
            pool: pool.clone(),
            timestamp: built.block.header.timestamp,
            changes: self.retries.changes,
        });
        let mut repeated = BTreeMap::new();
        let is_on_timer = self.retries.acting.is_empty() && chain.settings().interval_mining_ms > 0;
        for (hash, keys) in &mut built.missing_facts {
            let id = id_of(hash);
            let askers = match id {
                WaiterId::Request(request) if self.retries.acting.contains(&request) => {
                    vec![request]
                }
                _ => self.retries.askers_of(id, chain),
            };
            let earlier = self.retries.waiters.get(&id);
            let mut differs_from = |other: &Arc<Attempt>, timestamp, hash: &B256| {
                let lacked = repeated
                    .entry(Arc::as_ptr(other))
                    .or_insert_with(|| self.repeat(other, timestamp, chain));
                let lacked = lacked.get(hash).map_or(&[][..], Vec::as_slice);
                keys.first().is_some_and(|key| !lacked.contains(key))
            };
            let has_moved = match earlier {
                None if self.retries.waiters.len() >= WAITERS_MAX => continue,
                // The next interval block is certain to have another time.
                None => {
                    is_on_timer && differs_from(&attempt, attempt.timestamp.saturating_add(1), hash)
                }
                Some(earlier) if earlier.can_continue(chain) => {
                    let Attempt {
                        changes, timestamp, ..
                    } = *earlier.attempt;
                    (changes, timestamp) != (attempt.changes, attempt.timestamp)
                        && differs_from(&earlier.attempt, timestamp, &earlier.hash)
                }
                // Blocks that come faster than the network's answers must not each ask for more.
                Some(earlier)
                    if askers.is_empty() && earlier.attempt.chain.informed_by(chain).is_some() =>
                {
                    keys.clone_from(&earlier.keys);
                    continue;
                }
                Some(_) => false,
            };
            let waiter = Waiter {
                attempt: Arc::clone(&attempt),
                hash: *hash,
                keys: keys.clone(),
                askers,
                attempted_ms: now_ms,
                moves: earlier.map_or(0, |earlier| earlier.moves) + u32::from(has_moved),
                hold_ms: earlier.map_or(HOLD_MS_FIRST, |earlier| earlier.hold_ms),
            };
            self.retries.waiters.insert(id, waiter);
        }
        self.retries.begin_hold(&attempt, now_ms);
    }

    /// Returns what the transactions of an attempt would lack with the facts of `chain`.
    fn repeat(
        &self,
        attempt: &Attempt,
        timestamp: u64,
        chain: &Chain,
    ) -> BTreeMap<B256, Vec<FactKey>> {
        let is_over = self.time_to_build();
        let limit = Some(self.block_limit(&is_over));
        let built = block_in_place(|| {
            let informed = attempt.chain.informed_by(chain)?;
            informed
                .build_block_within(&attempt.pool, timestamp, limit)
                .ok()
        });
        built
            .into_iter()
            .flat_map(|built| built.missing_facts)
            .collect()
    }

    /// Returns a write, unless it has to wait for a hold.
    pub(super) fn unless_held(&mut self, submission: Submission) -> Option<Submission> {
        let is_held = self.retries.holder().is_some_and(|holder| {
            holder.moves >= MOVES_TO_HOLD_WRITES && !holder.askers.contains(&submission.request)
        });
        if !is_held || !can_move_keys(&submission.command) {
            return Some(submission);
        }
        self.retries
            .parked
            .push((submission, self.environment.monotonic_ms()));
        None
    }

    pub(super) fn hold_timer(&self) -> BoxFuture<'static, ()> {
        if self.retries.hold.is_none() && self.retries.parked.is_empty() {
            return pending().boxed();
        }
        self.environment.sleep(Duration::from_millis(CHECK_MS))
    }

    /// Continues the interval block of a hold, and afterwards the writes that have waited for it.
    pub(super) async fn attend_to_hold(&mut self) {
        if self.retries.waiters.is_empty()
            && self.retries.hold.is_none()
            && self.retries.parked.is_empty()
        {
            return;
        }
        let has_block =
            self.retries
                .holder()
                .zip(self.tip_chain())
                .is_some_and(|(holder, chain)| {
                    holder.askers.is_empty()
                        && holder.can_continue(chain)
                        && chain.settings().interval_mining_ms > 0
                });
        if has_block && self.leads_a_majority().await {
            self.mine(None, MiningPlan::new(1, None, None)).await;
        }

        let now_ms = self.environment.monotonic_ms();
        self.retries
            .expire(self.tip.as_ref().map(super::Tip::chain), now_ms);
        if self.retries.hold.is_some() {
            // The sender repeats such a write at once, and its timeout begins anew.
            let is_late =
                |(_, arrived_ms): &mut (Submission, u64)| now_ms >= *arrived_ms + self.build_ms / 2;
            for (submission, _) in self.retries.parked.extract_if(.., is_late) {
                submission
                    .reply
                    .send(Submitted::Rejected(Rejection::MissingFacts(Vec::new())));
            }
        } else if !self.retries.parked.is_empty() {
            let parked = mem::take(&mut self.retries.parked);
            self.process(
                parked
                    .into_iter()
                    .map(|(submission, _)| submission)
                    .collect(),
            )
            .await;
        }
    }
}
