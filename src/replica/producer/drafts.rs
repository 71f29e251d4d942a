//! Lets a fork finish the blocks that lack facts, although other writes keep arriving.
//!
//! An attempt that lacks facts leaves a *draft*. The next attempt on the same parent gets the
//! draft's timestamp, and a mining request also keeps its transactions. That suffices unless the
//! chain changes meanwhile, and a transaction's [keys move](movement) with it.
//!
//! Only then does the fork *pause*: all attempts share one parent and one timestamp, and no block
//! is mined until the moved transactions have their facts, or the time is up. They are mined
//! together, and the writes that have waited follow before the next pause.

mod movement;

use super::{
    plan::{Leader, Node, Refusal},
    wanted::Wants,
};
use alloy::primitives::B256;
use movement::{Movement, Waiter, WaiterId};
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Action, Body, Command, Extension, Write},
    facts::{FactKey, Speculation},
    pool::Pool,
};
use praline_types::RequestId;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Once},
};

/// The length of a transaction's first pause. It doubles whenever it was too short.
const PAUSE_MS_FIRST: u64 = 15_000;
/// The longest pause, and the time after which an attempt is forgotten.
const PAUSE_MS_MAX: u64 = 120_000;
/// The length from which a pause is worth a warning.
const NOTICED_MS: u64 = 100;
/// The timeout for the retry of a request, counted from the arrival of its facts.
const RETURN_MS: u64 = 3_000;
/// The time between two searches for drafts and waiters that are no longer needed.
const CLEANING_MS: u64 = 1_000;
/// The number of drafts, and of waiters. Further ones get their turn later.
const RECORDS_MAX: usize = 4096;

/// A transaction's hash, and the keys of the facts that it lacks.
pub(super) type Lacking = (B256, Vec<FactKey>);

/// The input of a block that has lacked facts.
pub(super) struct Attempt {
    chain: Chain,
    pool: Pool,
    timestamp: u64,
    /// The value of [`Drafts::changes`] at the time.
    changes: u64,
    at_ms: u64,
}

/// Who has attempted a block. The node of a request fetches the facts, and sends it again. Without
/// a request, the leader's node fetches them.
#[derive(Clone, Copy)]
pub(super) enum Asker {
    /// A send that automine mines before it responds, with the hash of its transaction.
    Send(RequestId, B256),
    /// A mining request. Unless it names a time, it shares the timestamp of concurrent ones.
    Mining {
        request: RequestId,
        shares_time: bool,
    },
    /// An interval. An urgent block does not wait for a pause.
    Interval {
        is_urgent: bool,
    },
    Pool,
}

struct Draft {
    asker: Asker,
    first: Arc<Attempt>,
    last: Arc<Attempt>,
    /// The first fact that each transaction has lacked in the last attempt.
    keys: Vec<FactKey>,
    movement: Movement,
    /// The last time at which its request was seen to wait, for the provider or for a pause.
    active_ms: u64,
}

struct Pause {
    /// The attempt that has begun it.
    attempt: Arc<Attempt>,
    end_ms: u64,
    /// Whether writes wait, and not only interval blocks.
    holds_writes: bool,
    /// The transactions of the leader's own attempt, if the pause waits for that.
    pool: Option<Pool>,
    /// Whether only the pause's block is left to be mined.
    is_over: bool,
}

pub(super) struct Drafts {
    wants: Wants,
    of_requests: BTreeMap<RequestId, Draft>,
    /// The leader's own attempt at the pooled transactions.
    of_pool: Option<Draft>,
    waiters: BTreeMap<WaiterId, Waiter>,
    pause: Option<Pause>,
    /// Whether a pause has ended since the last review.
    has_pause_ended: bool,
    /// The pool at the end of the last pause.
    delayed: Pool,
    /// Whether the writes that have waited for a pause are being processed.
    pub(super) is_releasing: bool,
    /// The number of entries that this node has proposed, without facts and pooled transactions.
    changes: u64,
    /// The number of attempts at the pool since automine's last block.
    rounds: usize,
    next_cleaning_ms: u64,
}

impl Attempt {
    pub(super) fn new(leader: &Leader<'_>, pool: &Pool, timestamp: u64) -> Arc<Self> {
        Arc::new(Self {
            chain: leader.chain.clone(),
            pool: pool.clone(),
            timestamp,
            changes: leader.notes.drafts.changes,
            at_ms: leader.node.monotonic_ms(),
        })
    }

    /// Returns the timestamp, if the next block of `chain` can still have it.
    fn timestamp_on(&self, chain: &Chain) -> Option<u64> {
        let is_same_parent = self.chain.head().hash == chain.head().hash;
        (is_same_parent && self.chain.settings() == chain.settings()).then_some(self.timestamp)
    }
}

impl Asker {
    fn request(self) -> Option<RequestId> {
        match self {
            Self::Send(request, _) | Self::Mining { request, .. } => Some(request),
            Self::Interval { .. } | Self::Pool => None,
        }
    }
}

impl Draft {
    fn can_continue(&self, chain: &Chain) -> bool {
        self.keys.iter().any(|key| !chain.state().lacks(key))
    }
}

/// The attempts of blocks.
impl Drafts {
    pub(super) fn new(wants: Wants) -> Self {
        Self {
            wants,
            of_requests: BTreeMap::new(),
            of_pool: None,
            waiters: BTreeMap::new(),
            pause: None,
            has_pause_ended: false,
            delayed: Pool::default(),
            is_releasing: false,
            changes: 0,
            rounds: 0,
            next_cleaning_ms: 0,
        }
    }

    pub(super) fn clear(&mut self) {
        self.of_requests.clear();
        self.of_pool = None;
        self.waiters.clear();
        self.delayed = Pool::default();
        self.has_pause_ended |= self.pause.take().is_some();
    }

    /// Returns the timestamp that the next block keeps from a pause, or from one of its requests.
    pub(super) fn timestamp(
        &self,
        chain: &Chain,
        requests: impl IntoIterator<Item = RequestId>,
    ) -> Option<u64> {
        if let Some(pause) = &self.pause {
            return pause.attempt.timestamp_on(chain);
        }
        let drafts = requests.into_iter();
        let drafts = drafts.filter_map(|request| self.of_requests.get(&request));
        drafts.filter_map(|it| it.last.timestamp_on(chain)).min()
    }

    /// Does the same for a mining request. Concurrent ones take the same transactions, so a common
    /// timestamp spares them fetches.
    pub(super) fn timestamp_of(&self, node: &Node, chain: &Chain, asker: Asker) -> Option<u64> {
        let shares_time = |asker| matches!(asker, Asker::Mining { shares_time, .. } if shares_time);
        if !shares_time(asker) {
            return self
                .of_requests
                .get(&asker.request()?)?
                .last
                .timestamp_on(chain);
        }
        self.timestamp(chain, asker.request()).or_else(|| {
            let is_concurrent = |draft: &&Draft| {
                shares_time(draft.asker)
                    && node.monotonic_ms() < draft.last.at_ms + RETURN_MS
                    && !node.shared.provider_fails()
            };
            let mut drafts = self.of_requests.values().filter(is_concurrent);
            drafts.find_map(|draft| draft.last.timestamp_on(chain))
        })
    }

    /// Returns the pool without the transactions that have arrived since the asker's first attempt.
    /// A replacement takes the place of its predecessor, so that the sender's later ones can stay.
    pub(super) fn kept_pool(&self, asker: Asker, pool: &Pool) -> Pool {
        let first = match asker.request() {
            Some(request) => self.of_requests.get(&request).map(|it| &it.first.pool),
            None => self.pause.as_ref().and_then(|pause| pause.pool.as_ref()),
        };
        let mut kept = pool.clone();
        if let Some(first) = first {
            for transaction in pool.iter() {
                if first
                    .by_nonce(transaction.sender, transaction.nonce())
                    .is_none()
                {
                    kept.remove(transaction.hash());
                }
            }
        }
        kept
    }

    /// Records an attempt that has lacked facts, which may begin a pause. Returns the refusal for
    /// its request. Without a request, it has the facts fetched.
    pub(super) fn record(
        &mut self,
        node: &Node,
        attempt: &Arc<Attempt>,
        asker: Asker,
        lacking: &[Lacking],
    ) -> Refusal {
        let mut lists = Vec::new();
        let mut movement = Movement::None;
        let mut pause_ms = PAUSE_MS_FIRST;
        for (hash, keys) in lacking {
            let (keys, moved) = self.follow_transaction(node, attempt, asker, hash, keys);
            if let Some(waiter) = moved {
                movement = movement.max(waiter.movement);
                pause_ms = pause_ms.max(waiter.pause_ms);
            }
            lists.push(keys);
        }

        let earlier = asker.request().and_then(|it| self.of_requests.remove(&it));
        let draft = Draft {
            asker,
            first: Arc::clone(earlier.as_ref().map_or(attempt, |it| &it.first)),
            last: Arc::clone(attempt),
            keys: lists.iter().filter_map(|it| it.first()).copied().collect(),
            movement: earlier.map_or(movement, |it| it.movement.max(movement)),
            active_ms: attempt.at_ms,
        };
        if movement > Movement::None {
            self.pause_for(node, &draft, pause_ms);
        }

        let Some(request) = asker.request() else {
            self.of_pool = Some(draft);
            for keys in lists {
                self.want(keys);
            }
            return Refusal::Unavailable;
        };
        if self.of_requests.len() < RECORDS_MAX {
            self.of_requests.insert(request, draft);
        }
        // The order stays, because later keys rest on more guesses.
        let mut seen = BTreeSet::new();
        let keys = lists.into_iter().flatten().filter(|key| seen.insert(*key));
        Rejection::MissingFacts(keys.collect()).into()
    }

    /// Updates what is known about a transaction. Returns the keys to fetch for it, and its waiter
    /// if it needs a pause.
    fn follow_transaction(
        &mut self,
        node: &Node,
        attempt: &Arc<Attempt>,
        asker: Asker,
        hash: &B256,
        keys: &[FactKey],
    ) -> (Vec<FactKey>, Option<&Waiter>) {
        let id = match asker {
            Asker::Send(request, own) if own == *hash => WaiterId::Request(request),
            _ => WaiterId::Pooled(*hash),
        };
        let earlier = self.waiters.get(&id);
        let movement = match earlier {
            // Blocks that come faster than the provider's answers must not each ask for more.
            Some(earlier) if asker.request().is_none() && !earlier.can_continue(&attempt.chain) => {
                return (earlier.keys.clone(), None);
            }
            Some(earlier) if earlier.movement == Movement::Seen => Movement::Seen,
            Some(earlier) if earlier.has_moved(node, attempt, hash) => Movement::Seen,
            Some(earlier) => earlier.movement,
            None if self.waiters.len() >= RECORDS_MAX => return (keys.to_vec(), None),
            None if matches!(asker, Asker::Interval { .. })
                && movement::depends_on_time(node, attempt, hash) =>
            {
                Movement::Expected
            }
            None => Movement::None,
        };

        // The block is mined without the transaction, which then has no use for these facts.
        let is_in_vain = movement > Movement::None
            && matches!(asker, Asker::Interval { is_urgent: true })
            && !node.shared.provider_fails();
        let keys = if is_in_vain { &[] } else { keys };
        let waiter = Waiter {
            attempt: Arc::clone(attempt),
            hash: *hash,
            keys: keys.to_vec(),
            movement,
            since_ms: earlier.map_or(attempt.at_ms, |it| it.since_ms),
            pause_ms: earlier.map_or(PAUSE_MS_FIRST, |it| it.pause_ms),
        };
        let waiter = &*self.waiters.entry(id).insert_entry(waiter).into_mut();
        let needs_pause = movement > Movement::None && !is_in_vain;
        (keys.to_vec(), needs_pause.then_some(waiter))
    }

    /// Has this node fetch the first of these facts.
    pub(super) fn want(&mut self, mut keys: Vec<FactKey>) {
        keys.truncate(Speculation::FIRST_KEYS);
        self.wants.add(keys);
    }

    /// Follows an entry that this node has proposed. `chain` is the one after it.
    pub(super) fn note_entry(&mut self, body: &Body, chain: &Chain) {
        let is_pooled = matches!(body, Body::Admit(transactions) if !transactions.is_empty());
        self.changes += u64::from(!is_pooled && !matches!(body, Body::Facts(_)));
        self.follow(chain, false);
    }
}

/// The leader's own attempts at the pool.
impl Drafts {
    pub(super) fn pool_can_continue(&self, chain: &Chain) -> bool {
        (self.of_pool.as_ref()).is_some_and(|draft| draft.can_continue(chain))
    }

    pub(super) fn keys_of_pool(&self) -> Vec<FactKey> {
        (self.of_pool.as_ref()).map_or_else(Vec::new, |draft| draft.keys.clone())
    }

    /// Ends the last attempt at the pool, because another one begins. Returns its timestamp if the
    /// next block can use its facts.
    pub(super) fn resume_pool(&mut self, node: &Node, chain: &Chain) -> Option<u64> {
        let draft = self.of_pool.take()?;
        self.rounds += 1;
        let is_recent = node.monotonic_ms() < draft.last.at_ms + PAUSE_MS_MAX;
        let timestamp = draft.last.timestamp_on(chain)?;
        (is_recent && draft.can_continue(chain)).then_some(timestamp)
    }

    /// Returns whether the pool gets another attempt. A transaction may lack other facts each time.
    pub(super) fn may_retry(&self, node: &Node) -> bool {
        self.rounds < node.limits.fork_facts.value
    }

    pub(super) fn note_block(&mut self) {
        self.rounds = 0;
    }

    /// Returns whether a send may wait for pooled transactions. It does so for no longer than a
    /// pause, and not for those that the leader has taken care of.
    pub(super) fn may_wait_for_pool(&self, node: &Node, request: RequestId) -> bool {
        let is_recent = |draft: &Draft| node.monotonic_ms() < draft.first.at_ms + PAUSE_MS_FIRST;
        self.of_pool.is_none()
            && self.pause.as_ref().is_none_or(|pause| !pause.is_over)
            && !self.is_releasing
            && !node.shared.provider_fails()
            && self.of_requests.get(&request).is_none_or(is_recent)
    }
}

/// Pauses.
impl Drafts {
    /// Begins a pause for a draft whose keys have moved, or lets the present one wait for it.
    fn pause_for(&mut self, node: &Node, draft: &Draft, length_ms: u64) {
        let attempt = &draft.last;
        // The work of a chaos URL holds up all writes anyway.
        if node.shared.provider_fails() || attempt.chain.due_chaos().is_some() {
            return;
        }
        let pause = self.pause.get_or_insert_with(|| Pause {
            attempt: Arc::clone(attempt),
            end_ms: attempt.at_ms + length_ms,
            holds_writes: false,
            pool: None,
            is_over: false,
        });
        pause.end_ms = pause.end_ms.max(pause.attempt.at_ms + length_ms);
        pause.holds_writes |= draft.movement == Movement::Seen;
        if draft.asker.request().is_none() {
            pause.pool.get_or_insert_with(|| attempt.pool.clone());
        }
    }

    pub(super) fn holds_blocks(&self) -> bool {
        self.pause.as_ref().is_some_and(|pause| !pause.is_over)
    }

    pub(super) fn holds_writes(&self) -> bool {
        let holds_writes = |pause: &Pause| pause.holds_writes && !pause.is_over;
        !self.is_releasing && self.pause.as_ref().is_some_and(holds_writes)
    }

    /// Returns whether a write waits for the pause, because it could move keys again.
    pub(super) fn holds(&self, request: RequestId, command: &Command, chain: &Chain) -> bool {
        let can_move_keys = || match command.as_write() {
            Some(Write::Transaction(_) | Write::Unsigned(_) | Write::Permitted { .. }) => {
                chain.settings().automine
            }
            Some(Write::Cheat(_) | Write::Mine { .. } | Write::MineRange { .. }) => true,
            _ => {
                command.has_steps()
                    || matches!(
                        command.action,
                        Action::Extension(Extension::AccountCheats(_))
                    )
            }
        };
        self.holds_writes() && can_move_keys() && !self.has_moved(request)
    }

    pub(super) fn has_moved(&self, request: RequestId) -> bool {
        (self.of_requests.get(&request)).is_some_and(|draft| draft.movement > Movement::None)
    }

    pub(super) fn has_paused_for_pool(&self) -> bool {
        (self.pause.as_ref()).is_some_and(|pause| pause.is_over && pause.pool.is_some())
    }

    /// Returns whether an interval block must not wait: it ends a pause, or has a transaction that
    /// has waited for the last one.
    pub(super) fn is_urgent(&self, built: &BuiltBlock) -> bool {
        let mut transactions = built.block.transactions.iter();
        self.pause.is_some() || transactions.any(|it| self.delayed.get(it.hash()).is_some())
    }

    pub(super) fn needs_review(&self) -> bool {
        self.pause.is_some() || self.has_pause_ended
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiters.is_empty() && self.of_requests.is_empty() && !self.needs_review()
    }

    /// Returns whether the writes that wait for a pause can go on. `parked` are their requests.
    pub(super) fn review(
        &mut self,
        node: &Node,
        chain: &Chain,
        parked: &BTreeSet<RequestId>,
    ) -> bool {
        let now_ms = node.monotonic_ms();
        if now_ms >= self.next_cleaning_ms {
            self.next_cleaning_ms = now_ms + CLEANING_MS;
            self.clean(chain, now_ms);
        }
        self.follow(chain, false);
        let has_ended = std::mem::take(&mut self.has_pause_ended);
        let Some(pause) = &mut self.pause else {
            return has_ended || !parked.is_empty();
        };

        let mut waits = pause.pool.is_some() && self.of_pool.is_some();
        let mut waits_for_mining = false;
        for (request, draft) in &mut self.of_requests {
            let is_parked = parked.contains(request);
            if is_parked || !draft.can_continue(chain) {
                draft.active_ms = now_ms;
            }
            if draft.movement > Movement::None
                && !is_parked
                && now_ms < draft.active_ms + RETURN_MS
                && draft.last.timestamp_on(chain).is_some()
            {
                waits = true;
                waits_for_mining |= matches!(draft.asker, Asker::Mining { .. });
            }
        }

        let began_ms = pause.attempt.at_ms;
        if waits && now_ms >= began_ms + NOTICED_MS {
            warn_of_pause();
        }
        let is_too_short = waits && now_ms >= pause.end_ms;
        pause.is_over = !waits || is_too_short || node.shared.provider_fails();
        if is_too_short {
            tracing::warn!(
                "the provider has not sent the values for some transactions in time, so the chain \
                 goes on without them, and will pause for them again"
            );
            // A pause that has got further in a row of transactions was long enough for each.
            for waiter in self.waiters.values_mut() {
                if waiter.since_ms <= began_ms && (waits_for_mining || !waiter.can_continue(chain))
                {
                    waiter.pause_ms = (2 * waiter.pause_ms).min(PAUSE_MS_MAX);
                }
            }
        }
        has_ended || pause.is_over
    }

    /// Ends the pause if its block has been mined or has become impossible. With `ends_if_over`, it
    /// also ends one that had no block to mine.
    pub(super) fn follow(&mut self, chain: &Chain, ends_if_over: bool) {
        let has_ended = |pause: &mut Pause| {
            (ends_if_over && pause.is_over) || pause.attempt.timestamp_on(chain).is_none()
        };
        if let Some(pause) = self.pause.take_if(has_ended) {
            self.has_pause_ended = !pause.is_over;
            self.delayed = chain.pool().clone();
        }
    }

    /// Forgets the requests and transactions that no longer wait.
    fn clean(&mut self, chain: &Chain, now_ms: u64) {
        let is_open = |request: &RequestId, last: &Attempt| {
            chain.sessions().outcome(request).is_none() && now_ms < last.at_ms + 2 * PAUSE_MS_MAX
        };
        self.of_requests
            .retain(|request, draft| is_open(request, &draft.last));
        self.waiters.retain(|id, waiter| match id {
            WaiterId::Request(request) => is_open(request, &waiter.attempt),
            WaiterId::Pooled(hash) => chain.pool().get(hash).is_some(),
        });
        if chain.pool().is_empty() {
            self.of_pool = None;
            self.delayed = Pool::default();
        }
    }
}

fn warn_of_pause() {
    static SAID: Once = Once::new();
    SAID.call_once(|| {
        tracing::warn!(
            "a transaction has other storage keys in each block, so mining pauses while Praline \
             fetches them; later pauses are not reported"
        );
    });
}
