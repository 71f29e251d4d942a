//! Limits the work that a leader has proposed and its followers have not applied, across all chains.
//!
//! Raft commits an entry when a majority has stored it, whether or not they have executed it. Each chain has its own
//! producer, but a follower has one applier, so it would fall behind without bound, and its reads wait for all that is
//! committed. Each entry therefore takes a share of a window until the followers have applied it.
//!
//! *Invariants.* Producers get their shares in the order of their requests, so chains take turns. A follower that is
//! stopped, frozen or catching up is waited for once, and then not until it is back in step.

use crate::{
    environment::Environment,
    log::ReplicatedLog,
    message::{self, Request, Response},
};
use futures::future::{BoxFuture, FutureExt as _, Shared, join_all};
use parking_lot::Mutex;
use praline_chain::{BuiltBlock, command::Body};
use praline_consensus::ProposeError;
use praline_types::{LogIndex, LogPosition, MemberId};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The sum of all shares. The followers are asked when half of it is taken, so most entries cost no further message.
const WINDOW: usize = 1024;
/// The share of the heaviest entries, such as a block of 8 million gas.
const SHARE_MAX: u64 = 256;
/// The least share of the main chain's entries. A full window of them still counts as ready (`/readyz`).
const MAIN_SHARE_MIN: u64 = 12;
/// The least share of a named chain's entries, which delay the reads of all other chains.
const NAMED_SHARE_MIN: u64 = 100;
const SHARE_PER_BLOCK: u64 = 4;
const GAS_PER_SHARE: u64 = 32_768;
/// The number of named chains that build an interval block at once. The others wait outside the queue for shares, so
/// that no number of them delays a client's write.
const INTERVAL_TURNS: usize = 2;
/// The number of entries by which a follower may be behind the window, and still count as in step.
const IN_STEP_ENTRIES: u64 = 16;
/// The time after which a follower reports how far it has come.
const REPORT_MS: u64 = 100;
/// The time after which a follower without a report counts as frozen.
const SILENCE: Duration = Duration::from_millis(500);

/// Resolves when an entry is committed and applied at the leader.
pub(crate) type Commit = Shared<BoxFuture<'static, Result<LogPosition, ProposeError>>>;
/// Resolves when a chain may build an interval block. The turn ends with the last clone.
pub(crate) type IntervalTurn = Shared<BoxFuture<'static, Option<Arc<OwnedSemaphorePermit>>>>;

/// The window of a member, which all its replicated chains share.
#[derive(derive_more::Debug)]
#[debug("Pace")]
pub(crate) struct Pace {
    /// The cluster's log. The reference is weak, because a killed member must release its files.
    log: Weak<dyn ReplicatedLog>,
    environment: Arc<dyn Environment>,
    /// The longest wait for a follower that responds.
    patience_ms: u64,
    window: Arc<Semaphore>,
    interval_turns: Arc<Semaphore>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The proposed entries with their shares, oldest first.
    proposed: VecDeque<(Commit, OwnedSemaphorePermit)>,
    /// The sum of those shares.
    taken: usize,
    is_releasing: bool,
    behind: BTreeMap<MemberId, Straggler>,
}

/// A follower for which the leader does not wait.
#[derive(Clone, Copy, Default)]
struct Straggler {
    applied: LogIndex,
    is_asked: bool,
}

impl Pace {
    pub(crate) fn new(
        log: &Arc<dyn ReplicatedLog>,
        environment: &Arc<dyn Environment>,
        patience_ms: u64,
    ) -> Arc<Self> {
        Arc::new(Self {
            log: Arc::downgrade(log),
            environment: Arc::clone(environment),
            patience_ms,
            window: Arc::new(Semaphore::new(WINDOW)),
            interval_turns: Arc::new(Semaphore::new(INTERVAL_TURNS)),
            state: Mutex::default(),
        })
    }

    pub(crate) fn interval_turn(&self) -> IntervalTurn {
        let turn = Arc::clone(&self.interval_turns).acquire_owned();
        turn.map(|turn| turn.ok().map(Arc::new)).boxed().shared()
    }

    /// Waits for the share of an entry.
    pub(crate) fn share(
        &self,
        body: &Body,
        blocks: &[BuiltBlock],
        is_named: bool,
    ) -> impl Future<Output = Option<OwnedSemaphorePermit>> + use<> {
        let least = match body {
            Body::Load(_) => SHARE_MAX,
            Body::KvPut { .. } => 1,
            _ if is_named => NAMED_SHARE_MIN,
            _ => MAIN_SHARE_MIN,
        };
        let work = blocks
            .iter()
            .map(|built| SHARE_PER_BLOCK + built.block.header.gas_used / GAS_PER_SHARE);
        let share = work.sum::<u64>().clamp(least, SHARE_MAX);
        Arc::clone(&self.window)
            .acquire_many_owned(share as u32)
            .map(Result::ok)
    }

    /// Keeps the share of a proposed entry until the followers have applied it.
    pub(crate) fn hold(self: &Arc<Self>, commit: Commit, share: OwnedSemaphorePermit) {
        let mut state = self.state.lock();
        state.taken += share.num_permits();
        state.proposed.push_back((commit, share));
        if state.taken >= WINDOW / 2 && !std::mem::replace(&mut state.is_releasing, true) {
            drop(state);
            self.environment.spawn(Box::pin(Arc::clone(self).release()));
        }
    }

    async fn release(self: Arc<Self>) {
        while let Some(entries) = self.older_half() {
            let (mut first, mut last) = (LogIndex::MAX, 0);
            for (commit, _) in &entries {
                if let Ok(at) = commit.clone().await {
                    (first, last) = (first.min(at.index), last.max(at.index));
                }
            }
            if first <= last {
                let in_step = first.saturating_sub(IN_STEP_ENTRIES);
                join_all(
                    self.followers()
                        .into_iter()
                        .map(|id| self.wait_for(id, in_step, last)),
                )
                .await;
            }
        }
    }

    /// Takes the oldest entries that fill half of the window, if there are so many.
    fn older_half(&self) -> Option<Vec<(Commit, OwnedSemaphorePermit)>> {
        let (mut state, mut entries) = (self.state.lock(), Vec::new());
        let rest = state.taken.checked_sub(WINDOW / 2);
        state.is_releasing = rest.is_some();
        while state.taken > rest?
            && let Some(entry) = state.proposed.pop_front()
        {
            state.taken -= entry.1.num_permits();
            entries.push(entry);
        }
        Some(entries)
    }

    fn followers(&self) -> Vec<MemberId> {
        let Some(log) = self.log.upgrade() else {
            return Vec::new();
        };
        let members = log.status().membership.members;
        self.state
            .lock()
            .behind
            .retain(|id, _| members.contains_key(id));
        members.into_keys().filter(|id| *id != log.id()).collect()
    }

    /// Waits until a follower has applied the entry `last`, unless it has not even come to `in_step`.
    async fn wait_for(self: &Arc<Self>, id: MemberId, in_step: LogIndex, last: LogIndex) {
        let straggler = (self.state.lock().behind.get_mut(&id))
            .map(|known| std::mem::replace(&mut known.is_asked, true));
        if let Some(was_asked) = straggler {
            if !was_asked {
                self.environment
                    .spawn(Box::pin(Arc::clone(self).look_after(id, in_step)));
            }
            return;
        }
        let mut applied = 0;
        for _ in 0..self.patience_ms.div_ceil(REPORT_MS) {
            let Some(reported) = self.applied_by(id, last).await else {
                break;
            };
            applied = reported;
            if !(in_step..last).contains(&applied) {
                break;
            }
        }
        if applied < last {
            self.state.lock().behind.insert(
                id,
                Straggler {
                    applied,
                    is_asked: false,
                },
            );
        }
    }

    /// Finds out whether a straggler is moving, and back in step.
    async fn look_after(self: Arc<Self>, id: MemberId, in_step: LogIndex) {
        let reported = self.applied_by(id, in_step).await;
        let behind = &mut self.state.lock().behind;
        let before = behind.remove(&id).unwrap_or_default().applied;
        let applied = reported.unwrap_or(before);
        if applied <= before || applied < in_step {
            behind.insert(
                id,
                Straggler {
                    applied,
                    is_asked: false,
                },
            );
        }
    }

    /// Returns the last entry that a member has applied, after a short wait for `index`; `None` if it does not respond.
    async fn applied_by(&self, id: MemberId, index: LogIndex) -> Option<LogIndex> {
        let request = message::encode(&Request::Applied {
            index,
            limit_ms: REPORT_MS,
        })
        .ok()?;
        let response = self
            .log
            .upgrade()
            .filter(|log| log.reachable(id))?
            .call(id, request, SILENCE);
        match message::decode(&response.await.ok()?) {
            Ok(Response::Applied(applied)) => applied,
            _ => None,
        }
    }
}
